//! Models when values arrive at each node, given that Maelstrom's clients take turns.
//!
//! There are `n` nodes and `r` operations per second, of which a fraction `β` are broadcasts. Arrivals at a
//! node are not a Poisson process. Each client has a turn every `c = (n + 1)/r` seconds, because Jepsen gives
//! the first client two turns per round. The only randomness in timing comes from the intervals between
//! operations, which are uniform on `0..2/r`. This has two consequences.
//!
//! - **Fewer periods are empty than with Poisson arrivals.** A node gets `x = W/c` operations in a period of
//!   `W` seconds. It accepts no value in a fraction `(1 − β)^x` of the periods, interpolated linearly between
//!   whole numbers of operations.
//! - **A window shorter than `c` almost never gets a second value.** The mean time between a node's sends is
//!   `c · (k + 1/β)`, where `k` is its expected number of operations in a window, and `1/β` the number until
//!   its next broadcast (Wald's equation).

use std::f64::consts::SQRT_2;
use std::time::Duration;

use node::cost_model::Arrivals;
use statrs::function::erf::erfc;

use super::cluster::{BROADCAST_FRACTION, Cluster};

/// The magnitude of the argument beyond which erfc is approximated as 0 or 2, since erfc(6) = 2 · 10⁻¹⁷. The
/// cutoff speeds up plots, which evaluate erfc about 100,000 times.
const ERFC_CUTOFF: f64 = 6.0;
/// From this many turns on, the scatter has blurred the single turns of any cluster of up to 10,000 nodes.
const LONG_WINDOW_TURNS: f64 = 1e4;

impl Cluster {
    /// Returns the number of operations in one round, in which the clients take turns. It is one more than
    /// the number of nodes, because the first node's client gets two turns.
    fn turn(&self) -> f64 {
        self.node_count as f64 + 1.0
    }

    /// Returns the messages per second from a node to one peer. The node receives one in every `turn`
    /// operations, and sends a batch `window` after the batch's first value arrived.
    fn sends_per_second(&self, window: Duration, turn: f64) -> f64 {
        let window = window.as_secs_f64();
        // The standard deviation of the time between two operations at this node. That time is the sum of
        // `turn` intervals, each uniform on `0..2/rate`.
        let scatter = (turn / 3.0).sqrt() / self.rate;
        let turn = turn / self.rate;
        if window > LONG_WINDOW_TURNS * turn {
            // Renewal theory gives the limit of the sum below, whose cost grows with the window.
            let operations = window / turn + ((scatter / turn).powi(2) - 1.0) / 2.0;
            return 1.0 / (turn * (operations + 1.0 / BROADCAST_FRACTION));
        }

        let late =
            |operation: f64| (operation * turn - window) / (scatter * operation.sqrt()) / SQRT_2;
        let probability_within = |late: f64| {
            if late < -ERFC_CUTOFF {
                1.0
            } else {
                0.5 * erfc(late)
            }
        };
        // Stop the sum at twice the window plus a few turns. Later operations almost never fall within the
        // window.
        let last = 2.0 * window / turn + 4.0;
        // The operations up to this one fall within the window for certain, so they are counted, not summed.
        let certain = ((window - ERFC_CUTOFF * SQRT_2 * scatter * (window / turn).sqrt()) / turn)
            .floor()
            .max(0.0);
        let operations = (1..)
            .map(|further| certain + f64::from(further))
            .take_while(|operation| *operation < last)
            .map(late);
        let operations: f64 = operations
            .take_while(|late| *late < ERFC_CUTOFF)
            .map(probability_within)
            .sum();
        1.0 / (turn * (certain + operations + 1.0 / BROADCAST_FRACTION))
    }
}

impl Arrivals for Cluster {
    fn nodes(&self) -> u32 {
        u32::try_from(self.node_count).unwrap_or(u32::MAX)
    }

    fn values_per_second(&self) -> f64 {
        self.broadcast_rate()
    }

    fn leaf_accepts_in(&self, period: Duration) -> f64 {
        let operations = period.as_secs_f64() * self.rate / self.turn();
        let none_of = |operations: f64| (1.0 - BROADCAST_FRACTION).powf(operations);
        let (fewer, part) = (operations.floor(), operations.fract());
        1.0 - ((1.0 - part) * none_of(fewer) + part * none_of(fewer + 1.0))
    }

    fn leaf_sends(&self, window: Duration) -> f64 {
        self.sends_per_second(window, self.turn())
    }

    fn all_nodes_send(&self, window: Duration) -> f64 {
        let leaves = self.node_count.saturating_sub(1) as f64;
        self.sends_per_second(window, self.turn() / 2.0) + leaves * self.leaf_sends(window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_formula_for_long_windows_continues_the_sum() {
        for node_count in [2, 25, 1000] {
            let cluster = Cluster {
                node_count,
                rate: 100.0,
                latency: Duration::ZERO,
            };
            let turn = cluster.turn() / cluster.rate;
            let turns_between_sends =
                |turns: f64| 1.0 / cluster.leaf_sends(Duration::from_secs_f64(turns * turn)) / turn;
            let [summed, computed] =
                [-0.5, 0.5].map(|more| turns_between_sends(LONG_WINDOW_TURNS + more));
            assert!(
                (computed - summed - 1.0).abs() < 1e-3,
                "{summed} {computed}"
            );
        }
    }
}
