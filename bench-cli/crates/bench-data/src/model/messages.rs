//! Predicts the messages between nodes per operation that are needed to deliver every value within a
//! deadline.
//!
//! `D` is the longest time from a broadcast's acceptance until every node has the value, `L` the one-way
//! latency.
//!
//! - **One hop** (`D ≥ L`): the origin sends to all others. Its first pending value opens a window
//!   `W = D − L`.
//! - **Two hops** (`D ≥ 2·L`): through a hub, in the better of two ways. Either everything runs on one period
//!   `W = D − 2·L`: a leaf times its batch to arrive just before the hub's flush, so its two waits do not add
//!   up. Or first pending values open the windows, `u` at the leaf and `W − u` at the hub, which is cheaper
//!   for short `W`.
//!
//! The formulas are in [`node::cost_model`]. This module evaluates them for Maelstrom's clients, which take
//! turns.
//!
//! **The model is not a lower bound on measurements.** Maelstrom delivers a node's messages in order.
//! Requests that arrive while a message is in flight to the node wait for that message, and then arrive
//! together. The node thus gets batches without waiting, which the model ignores. With windows up to about
//! `L`, a node can send far fewer messages than predicted; with longer windows, hardly any fewer.

use std::time::Duration;

use node::{StrategyKind, cost_model};

use super::Cluster;

impl Cluster {
    /// Returns the messages per operation if each node sends its values directly to all other nodes. Each
    /// batch is sent `window` after its first value arrived, so a window of zero means no batching.
    pub(crate) fn one_hop(&self, window: Duration) -> f64 {
        cost_model::one_hop(self, window) / self.rate
    }

    /// Returns the messages per operation if values pass through a hub (the first node), and all nodes flush
    /// once per `period`.
    pub(crate) fn two_hops_on_a_period(&self, period: Duration) -> f64 {
        cost_model::two_hops_on_a_period(self, period) / self.rate
    }

    /// Returns the messages per operation if values pass through a hub, and each node sends a batch a fixed
    /// delay after its first value arrived. `window` is the sum of the delays at the leaf and at the hub, and
    /// is split between them so as to minimise messages.
    pub(crate) fn two_hops_on_first_values(&self, window: Duration) -> f64 {
        // Try evenly spaced splits, because the cost has many local minima: one for each client turn that
        // fits in the leaf's window.
        const STEPS: u32 = 200;
        let cost = |step: u32| {
            let at_leaf = window.mul_f64(f64::from(step) / f64::from(STEPS));
            cost_model::two_hops_on_first_values(self, at_leaf, window.saturating_sub(at_leaf))
                / self.rate
        };
        (0..=STEPS).map(cost).fold(f64::INFINITY, f64::min)
    }

    /// Returns the messages per operation if values pass through a hub. This is the lower of
    /// `two_hops_on_a_period` and `two_hops_on_first_values`.
    pub(crate) fn two_hops(&self, window: Duration) -> f64 {
        self.two_hops_on_a_period(window)
            .min(self.two_hops_on_first_values(window))
    }
}

/// Messages per operation of one of this repository's strategies, as a function of its batch timeout.
#[derive(Clone, Copy, Debug)]
pub struct MessageModel {
    cluster: Cluster,
    /// What the model assumes, in a few words.
    pub name: &'static str,
    cost: fn(&Cluster, Duration) -> f64,
}

impl MessageModel {
    /// Returns the model of a strategy. `tree` and `gossip` have none, and neither does `auto`, whose number of hops
    /// varies.
    pub fn of(strategy: StrategyKind, cluster: Cluster) -> Option<MessageModel> {
        let (name, cost): (_, fn(&Cluster, Duration) -> f64) = match strategy {
            StrategyKind::Direct => ("one hop, windows opened by first values", Cluster::one_hop),
            StrategyKind::Hub => ("two hops, one period for all", Cluster::two_hops),
            StrategyKind::Tree | StrategyKind::Gossip | StrategyKind::Auto(_) => return None,
        };
        Some(MessageModel {
            cluster,
            name,
            cost,
        })
    }

    /// Predicts the messages per operation at `batch_timeout`.
    pub fn msgs_per_op(&self, batch_timeout: Duration) -> f64 {
        (self.cost)(&self.cluster, batch_timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const C: Cluster = Cluster::CHALLENGE;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn close(actual: f64, expected: f64, tolerance: f64) {
        assert!(
            (actual - expected).abs() <= tolerance,
            "{actual} is not {expected} ± {tolerance}"
        );
    }

    #[test]
    fn unbatched_one_hop_sends_each_value_to_everyone() {
        close(C.one_hop(Duration::ZERO), 12.0, 1e-9);
    }

    #[test]
    fn a_common_period_costs_what_the_derivation_says() {
        for (period, expected) in
            // W/c = 0.192, 1.92 and 6.15 operations of a node: it is silent in 0.904, 0.270 and 0.0144 of the
            // periods.
            [(50, 4.87), (500, 0.83), (1600, 0.298)]
        {
            close(C.two_hops_on_a_period(ms(period)), expected, 0.006);
        }
    }

    #[test]
    fn windows_opened_by_first_values_beat_a_period_when_short() {
        assert!(C.two_hops_on_first_values(ms(50)) < C.two_hops_on_a_period(ms(50)));
        assert!(C.two_hops_on_first_values(ms(800)) > C.two_hops_on_a_period(ms(800)));
        // Leaves that send at once are one of the splits.
        assert!(C.two_hops_on_first_values(ms(100)) <= 2.48 + 0.006);
    }

    #[test]
    fn one_node_sends_nothing() {
        let alone = Cluster { node_count: 1, ..C };
        assert_eq!(
            (alone.one_hop(ms(500)), alone.two_hops(ms(500))),
            (0.0, 0.0)
        );
    }
}
