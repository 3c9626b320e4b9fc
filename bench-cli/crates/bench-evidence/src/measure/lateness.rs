//! How long after their due times messages were delivered. High values indicate an overloaded machine.

use std::time::Duration;

use bench_harness::checker::set_full::quantile;
use bench_harness::settings::{Latency, LatencyDistribution};
use rustc_hash::FxHashMap;

use crate::options::durations::milliseconds;
use crate::store::journal::Journal;

/// How long after their due times the delayed messages of a run were delivered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lateness {
    /// The number of delayed messages.
    pub count: usize,
    pub p50: Duration,
    pub p99: Duration,
    pub max: Duration,
}

/// The lateness (p99) that the runner allows itself: that of real Maelstrom on the machine that the runner was
/// calibrated on.
const MAELSTROM_P99: Duration = Duration::from_micros(2_700);

/// An upper bound on the number of messages in a row that a value or an operation needs.
pub const MAX_HOPS: u32 = 20;

/// Returns whether the runner's deliveries were late enough to distort the run's metrics: `p99` exceeds both 2.7 ms
/// and 2.7 % of the mean network `latency`.
///
/// The second limit allows more on a slow network, where the same delay is a smaller share of the measured latencies.
pub fn is_late(p99: Duration, latency: Duration) -> bool {
    p99 > MAELSTROM_P99.max(latency.mul_f64(0.027))
}

impl Lateness {
    /// Summarises the lateness of individual deliveries.
    pub fn from_samples(mut late: Vec<Duration>) -> Lateness {
        late.sort_unstable();
        let at = |point| quantile(&late, point).unwrap_or_default();
        Lateness {
            count: late.len(),
            p50: at(0.5),
            p99: at(0.99),
            max: at(1.0),
        }
    }

    /// Measures how much longer than `latency` the nodes' messages took. Returns `None` without such messages, and
    /// for a random latency, since a journal lacks the latency that was drawn.
    pub fn from_journal(journal: &Journal, latency: Latency) -> Option<Lateness> {
        let mut by_recipient: FxHashMap<_, Vec<Duration>> = FxHashMap::default();
        for message in journal.messages() {
            if let Some(delay) = message
                .delivered
                .and_then(|at| at.checked_sub(message.sent))
            {
                by_recipient
                    .entry(message.dest)
                    .or_default()
                    .push(Duration::from_nanos(delay).saturating_sub(latency.mean));
            }
        }
        let late = without_stalled_nodes(by_recipient.into_values().collect());
        (latency.distribution == LatencyDistribution::Constant && !late.is_empty())
            .then(|| Lateness::from_samples(late))
    }

    /// Returns whether deliveries were late enough to make a client's request time out.
    pub fn can_time_out_clients(&self) -> bool {
        const MIN_CLIENT_TIMEOUT: Duration = Duration::from_secs(1);
        self.p99 * MAX_HOPS >= MIN_CLIENT_TIMEOUT
    }

    /// Returns a warning if deliveries were too late for a network with this mean latency. See [`is_late`].
    pub fn warning(&self, latency: Duration) -> Option<String> {
        is_late(self.p99, latency).then(|| {
            format!(
                "WARN messages were delivered up to {:.1} ms late (p99; {:.1} ms at most): this machine is too busy, \
                 so measured latencies are too high. The cause is other programs, or the nodes' own bursts of work.",
                milliseconds(self.p99),
                milliseconds(self.max)
            )
        })
    }
}

/// Joins the lateness of the messages to each node, without that of nodes which are far later than the typical one.
///
/// Maelstrom cannot deliver to a node that does not read its input. That delay is the node's, since a busy machine
/// would delay the other nodes too.
fn without_stalled_nodes(by_recipient: Vec<Vec<Duration>>) -> Vec<Duration> {
    const MIN_FACTOR: u32 = 10;
    const MIN_STALL: Duration = Duration::from_millis(100);
    let mut nodes: Vec<_> = by_recipient
        .into_iter()
        .map(|late| (Lateness::from_samples(late.clone()).p99, late))
        .collect();
    nodes.sort_by_key(|(p99, _)| *p99);
    let Some(&(typical, _)) = nodes.get(nodes.len().saturating_sub(1) / 2) else {
        return Vec::new();
    };

    nodes.retain(|(p99, _)| *p99 < MIN_STALL.max(MIN_FACTOR * typical));
    nodes.into_iter().flat_map(|(_, late)| late).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lateness_is_flagged_where_real_maelstrom_is_not_as_late() {
        let warning = |us, latency_ms| {
            let lateness = Lateness {
                p99: Duration::from_micros(us),
                ..Lateness::default()
            };
            lateness.warning(Duration::from_millis(latency_ms))
        };
        assert_eq!(warning(2_700, 100), None);
        assert_eq!(warning(2_700, 0), None);
        assert_eq!(warning(4_200, 200), None);
        let text = warning(4_200, 100).expect("a warning");
        assert!(text.contains("4.2 ms late"), "{text}");
    }

    #[test]
    fn quantiles_of_a_hundred() {
        let us = Duration::from_micros;
        let late = (1..=100).rev().map(us).collect();
        assert_eq!(
            Lateness::from_samples(late),
            Lateness {
                count: 100,
                p50: us(51),
                p99: us(100),
                max: us(100)
            }
        );
        assert_eq!(Lateness::from_samples(Vec::new()), Lateness::default());
    }

    #[test]
    fn one_stalled_node_is_no_busy_machine() {
        for (of_nodes, of_machine) in [
            ([2100, 16, 5], 16),
            ([2100, 900, 5], 2100),
            ([60, 2, 1], 60),
        ] {
            let late = without_stalled_nodes(
                of_nodes
                    .map(|ms| vec![Duration::from_millis(ms); 10])
                    .into(),
            );
            assert_eq!(Lateness::from_samples(late).p99.as_millis(), of_machine);
        }
    }
}
