//! Predicts how many messages each protocol sends. The `auto` strategy and the analysis tools share these
//! formulas.
//!
//! `n` nodes accept `b` values per second in the whole cluster. `W` is the time for which values are
//! collected, called a *window* if the first pending value opens it, and a *period* if it repeats. All
//! functions return messages between nodes per second in the whole cluster; divide by the operations per
//! second to get messages per operation.
//!
//! - **One hop.** The origin sends to the n − 1 others at the end of a window. If a node sends `s(W)` times
//!   per second to the same peer, the cluster sends (n − 1) · Σ s(W) messages per second, summed over all
//!   nodes.
//! - **Two hops on a period.** In each period a leaf sends one message to the hub if it accepted a value, and
//!   the hub sends one to each leaf if anyone did: (n − 1) · (P(leaf accepts a value) + P(anyone does)) / W.
//! - **Two hops on first values.** The first pending value opens a window `u` at the leaf, and the first one
//!   that arrives a window `v` at the hub: (n − 1) · (s(u) + 1 / (v + 1/b)).
//!
//! All nodes together accept values nearly as a Poisson process. So some node accepts one in a period with
//! probability 1 − e^(−W·b). From the end of a window at the hub to the next value, 1/b seconds pass. What a
//! single node accepts depends on its clients, which [`Arrivals`] describes. For [`Poisson`] arrivals at rate
//! b/n, a leaf accepts a value in a period with probability 1 − e^(−W·b/n), and `s(W) = 1/(W + n/b)`.
//!
//! A node must receive at least one message per window in which anyone accepted a value. Deeper trees
//! therefore save no messages over two hops, and add latency. 2·n − 2 one-way messages per round are the
//! known optimum of all-to-all dissemination.

use std::time::Duration;

/// A model of how clients' values arrive at the nodes of a cluster.
pub trait Arrivals {
    /// Returns the number of nodes.
    fn nodes(&self) -> u32;

    /// Returns the rate of new values in the whole cluster.
    fn values_per_second(&self) -> f64;

    /// Returns the probability that a given leaf (a node other than the hub) receives at least one value from
    /// its clients within `period`.
    fn leaf_accepts_in(&self, period: Duration) -> f64;

    /// Returns how many batches per second a leaf (a node other than the hub) sends to one peer, if it sends
    /// each batch `window` after receiving the batch's first value.
    fn leaf_sends(&self, window: Duration) -> f64;

    /// Returns the sum of [`Arrivals::leaf_sends`] over all nodes.
    fn all_nodes_send(&self, window: Duration) -> f64 {
        f64::from(self.nodes()) * self.leaf_sends(window)
    }
}

/// Independent arrivals, at the same rate on every node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Poisson {
    /// The number of nodes.
    pub nodes: u32,
    /// New values per second in the whole cluster.
    pub values_per_second: f64,
}

impl Arrivals for Poisson {
    fn nodes(&self) -> u32 {
        self.nodes
    }

    fn values_per_second(&self) -> f64 {
        self.values_per_second
    }

    fn leaf_accepts_in(&self, period: Duration) -> f64 {
        -(-period.as_secs_f64() * self.values_per_second / f64::from(self.nodes)).exp_m1()
    }

    fn leaf_sends(&self, window: Duration) -> f64 {
        1.0 / (window.as_secs_f64() + f64::from(self.nodes) / self.values_per_second)
    }
}

/// Predicts the cluster's messages per second if each node sends its clients' values directly to all others,
/// `window` after receiving the first value of a batch. A zero `window` sends each value separately.
pub fn one_hop(arrivals: &impl Arrivals, window: Duration) -> f64 {
    others(arrivals) * arrivals.all_nodes_send(window)
}

/// Predicts the cluster's messages per second if values are relayed by one hub node. Once per `period`, every
/// other node sends its new values to the hub, and the hub sends all new values to every other node. A zero
/// `period` sends each value separately.
pub fn two_hops_on_a_period(arrivals: &impl Arrivals, period: Duration) -> f64 {
    if period.is_zero() {
        return two_hops_on_first_values(arrivals, Duration::ZERO, Duration::ZERO);
    }
    let seconds = period.as_secs_f64();
    let up = arrivals.leaf_accepts_in(period);
    let down = -(-seconds * arrivals.values_per_second()).exp_m1();
    others(arrivals) * ((up + down) / seconds)
}

/// Predicts the cluster's messages per second if values are relayed by one hub node, and each batch is sent a
/// fixed delay after its first value arrived: `at_hub` on the hub, and `at_leaf` on the other nodes. A zero
/// delay sends at once.
pub fn two_hops_on_first_values(
    arrivals: &impl Arrivals,
    at_leaf: Duration,
    at_hub: Duration,
) -> f64 {
    let up = arrivals.leaf_sends(at_leaf);
    let down = 1.0 / (at_hub.as_secs_f64() + 1.0 / arrivals.values_per_second());
    others(arrivals) * (up + down)
}

/// Returns the fan-out, n − 1: the number of an origin's peers, or of the hub's leaves.
fn others(arrivals: &impl Arrivals) -> f64 {
    f64::from(arrivals.nodes().saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const CHALLENGE: Poisson = Poisson {
        nodes: 25,
        values_per_second: 50.0,
    };

    fn close(actual: f64, expected: f64) {
        assert!(
            (actual - expected).abs() < 1e-9,
            "{actual} is not {expected}"
        );
    }

    #[test]
    fn without_a_window_each_value_is_sent_by_itself() {
        close(one_hop(&CHALLENGE, Duration::ZERO), 24.0 * 50.0);
        // Each value of a leaf goes to the hub, and each value to all leaves.
        let each_by_itself = 24.0 * (2.0 + 50.0);
        close(
            two_hops_on_first_values(&CHALLENGE, Duration::ZERO, Duration::ZERO),
            each_by_itself,
        );
        close(
            two_hops_on_a_period(&CHALLENGE, Duration::ZERO),
            each_by_itself,
        );
        assert!(
            (two_hops_on_a_period(&CHALLENGE, Duration::from_nanos(1)) - each_by_itself).abs()
                < 1e-3
        );
    }

    #[test]
    fn a_period_costs_what_the_derivation_says() {
        let up = 1.0 - (-0.4f64 * 2.0).exp();
        close(
            two_hops_on_a_period(&CHALLENGE, MS * 400),
            24.0 * (up + 1.0 - (-20.0f64).exp()) / 0.4,
        );
    }

    #[test]
    fn a_silent_cluster_and_a_single_node_cost_nothing() {
        let silent = Poisson {
            values_per_second: 0.0,
            ..CHALLENGE
        };
        let alone = Poisson {
            nodes: 1,
            ..CHALLENGE
        };
        for arrivals in [silent, alone] {
            assert_eq!(one_hop(&arrivals, MS), 0.0);
            assert_eq!(two_hops_on_a_period(&arrivals, MS), 0.0);
            assert_eq!(two_hops_on_first_values(&arrivals, MS, MS), 0.0);
        }
    }
}
