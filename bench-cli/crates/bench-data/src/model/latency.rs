//! Predicts the line latency = k · batch timeout + b for each strategy.
//!
//! `W` is the batch timeout, `L` the one-way latency between nodes. A value that a node accepts at a random
//! moment waits for the next flush of a period, for a time that is uniform on `0..W`. So the quantile `q` of
//! one wait is `q·W`.
//!
//! Stable latencies are observed through reads, and Maelstrom delivers a node's messages in order. A read
//! that arrives while a flush is in flight to the node waits for the flush, and sees its values. This hides
//! up to one `L`, so every intercept is a range.

use std::ops::RangeInclusive;
use std::time::Duration;

use bench_evidence::options::durations::milliseconds;
use node::{StrategyKind, TreeGrid};

use super::Cluster;
use crate::record::Quantile;

/// A predicted line. Slope and intercept are ranges, since they depend on timer phases and on when reads
/// happen.
#[derive(Clone, Debug, PartialEq)]
pub struct LatencyModel {
    /// The slope k in `latency = k · timeout + b`.
    pub slope: RangeInclusive<f64>,
    /// The intercept b in milliseconds.
    pub intercept_ms: RangeInclusive<f64>,
}

impl LatencyModel {
    /// Predicts the line of `quantile` for batch timeouts up to `longest_timeout`. Returns `None` if latency
    /// is not linear in that range, for `gossip`, whose hops follow the topology, and for `auto`, which chooses its own timeout.
    pub fn of(
        strategy: StrategyKind,
        cluster: &Cluster,
        longest_timeout: Duration,
        quantile: Quantile,
    ) -> Option<LatencyModel> {
        let latency_ms = milliseconds(cluster.latency);
        let share = share(quantile);
        match strategy {
            // A value takes two hops but waits only once, because a leaf times its batch to reach the hub
            // just before the hub flushes.
            StrategyKind::Hub => Some(LatencyModel {
                slope: share..=share,
                intercept_ms: latency_ms..=2.0 * latency_ms,
            }),
            // The first value of a batch waits for the whole window, and later values wait less. With long
            // windows, later values are so common that they determine the quantile, which then grows more
            // slowly than the window.
            StrategyKind::Direct => {
                let wait = cluster.one_hop_wait(longest_timeout, share);
                (wait == 1.0).then_some(LatencyModel {
                    slope: wait..=wait,
                    intercept_ms: 0.0..=latency_ms,
                })
            }
            // A value waits before each hop. If timers have random phases, each wait is uniform and averages
            // half a period. If timers are in step, every wait but the first is a whole period, which
            // includes the hop's latency.
            StrategyKind::Tree => {
                let hops = tree_hops(cluster.node_count);
                let in_step = hops - 1.0 + share;
                let slope = if quantile == Quantile::Max {
                    hops..=hops
                } else {
                    hops / 2.0..=in_step
                };
                Some(LatencyModel {
                    slope,
                    intercept_ms: latency_ms..=hops * latency_ms,
                })
            }
            StrategyKind::Gossip | StrategyKind::Auto(_) => None,
        }
    }
}

/// Returns a quantile as a fraction, such as 0.95 for p95.
fn share(quantile: Quantile) -> f64 {
    match quantile {
        Quantile::P50 => 0.50,
        Quantile::P95 => 0.95,
        Quantile::P99 => 0.99,
        Quantile::Max => 1.00,
    }
}

/// Returns the longest path in the tutorial's tree: one hop to the leader, then down to the deepest node.
/// This is 5 for 25 nodes.
fn tree_hops(nodes: usize) -> f64 {
    let grid = TreeGrid::new(u32::try_from(nodes).unwrap_or(u32::MAX));
    f64::from(1 + grid.depth())
}

impl Cluster {
    /// Returns the `q`-quantile of a value's wait, as a fraction of `window`, for the one-hop protocol.
    ///
    /// The first pending value opens a window and waits for all of it; later values wait a uniform fraction.
    /// With `λ` values per second at a node, `1 / (1 + λ·W)` of all values open a window. So the result is 1
    /// up to `W = q / (1 − q) / λ`. For the median that is `n/b`, with `b` broadcasts per second over `n`
    /// nodes.
    pub(crate) fn one_hop_wait(&self, window: Duration, q: f64) -> f64 {
        let values_per_second = self.broadcast_rate() / self.node_count as f64;
        let others = 1.0 - 1.0 / (1.0 + values_per_second * window.as_secs_f64());
        if others <= q { 1.0 } else { q / others }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const C: Cluster = Cluster::CHALLENGE;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn one_two_and_five_hops() {
        let line = |strategy, quantile| LatencyModel::of(strategy, &C, ms(200), quantile);
        let model = |slope, intercept_ms| {
            Some(LatencyModel {
                slope,
                intercept_ms,
            })
        };
        assert_eq!(
            line(StrategyKind::Hub, Quantile::P50),
            model(0.5..=0.5, 100.0..=200.0)
        );
        assert_eq!(
            line(StrategyKind::Hub, Quantile::Max),
            model(1.0..=1.0, 100.0..=200.0)
        );
        assert_eq!(
            line(StrategyKind::Direct, Quantile::Max),
            model(1.0..=1.0, 0.0..=100.0)
        );
        assert_eq!(
            line(StrategyKind::Tree, Quantile::P50),
            model(2.5..=4.5, 100.0..=500.0)
        );
        assert_eq!(
            line(StrategyKind::Tree, Quantile::Max),
            model(5.0..=5.0, 100.0..=500.0)
        );
    }

    #[test]
    fn a_window_of_many_values_is_no_line_below_its_maximum() {
        // 25 nodes and 50 broadcasts per second: up to 500 ms half of the values are the first ones of their
        // windows.
        let at = |timeout, quantile| {
            LatencyModel::of(StrategyKind::Direct, &C, ms(timeout), quantile).is_some()
        };
        assert!(at(500, Quantile::P50) && !at(501, Quantile::P50));
        // 0.95 / 0.05 · 500 ms
        assert!(at(9_500, Quantile::P95) && !at(9_600, Quantile::P95));
        assert!(at(60_000, Quantile::Max));
    }

    #[test]
    fn the_tree_s_depth_follows_its_grid() {
        // With 26 nodes the last row has two cells. The spine must meet it, and so lies off the middle.
        assert_eq!(
            [1, 2, 4, 9, 25, 26, 100].map(tree_hops),
            [1.0, 2.0, 3.0, 3.0, 5.0, 7.0, 11.0]
        );
    }
}
