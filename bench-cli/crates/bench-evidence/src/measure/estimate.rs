//! Estimates the figures of a full run from a short one.

use std::time::Duration;

use bench_harness::address::Address;
use bench_harness::settings::Settings;

use super::budget::MessageCount;
use super::early_count::EarlyCount;
use crate::store::journal::Journal;

/// What a short run says about a full one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Estimate {
    /// The run is still going on.
    Early(EarlyCount),
    /// The run was stopped, because the nodes sent too many messages.
    Flood(MessageCount),
    Figures {
        msgs_per_op: f64,
        median_ms: Option<f64>,
        /// The longest latency in the short run. That of a full run is usually higher.
        max_ms: Option<f64>,
        is_valid: bool,
    },
}

/// Returns how many times higher the latencies would be with the `full` time limit than with the `short` one.
///
/// Clients stop reading at the time limit, so values that are still spreading then appear faster than they are. For
/// published nodes, the median drops by about 1 % for every 4 % of the values that are affected.
pub fn latency_factor(median_ms: f64, short: Duration, full: Duration) -> f64 {
    let median = median_ms / 1000.0;
    let excess_share = median / short.as_secs_f64() - median / full.as_secs_f64();
    1.0 + excess_share.min(1.0) / 4.0
}

/// Returns how many messages per second the nodes sent each other in the second half of the recovery.
pub fn idle_rate(journal: &Journal, recovery: Duration) -> f64 {
    let window = recovery / 2;
    if window.is_zero() {
        return 0.0;
    }

    // The final reads mark the end of the recovery.
    let end = journal.others().last().map_or(0, |message| message.sent);
    let start = end.saturating_sub(window.as_nanos() as u64);
    let idle_messages = journal
        .messages()
        .iter()
        .filter(|message| message.sent > start && matches!(message.dest, Address::Node(_)))
        .count();
    idle_messages as f64 / window.as_secs_f64()
}

/// Estimates the msgs/op of a `full` run from a `short` one with this many `operations`, including its final reads.
///
/// The messages before the recovery grow with the operations, and the [`idle_rate`] fills the longer recovery.
pub fn msgs_per_op(
    message_count: MessageCount,
    operations: u64,
    idle_rate: f64,
    short: &Settings,
    full: &Settings,
) -> f64 {
    let growth = full.time_limit.div_duration_f64(short.time_limit) - 1.0;
    let further_recovery = full.recovery.saturating_sub(short.recovery);
    let messages = message_count.messages as f64
        + growth * message_count.messages_before_recovery as f64
        + idle_rate * further_recovery.as_secs_f64();

    let before_final_reads = operations.saturating_sub(short.client_count() as u64);
    messages / (operations as f64 + growth * before_final_reads as f64)
}

#[cfg(test)]
mod tests {
    use bench_harness::address::{ClientId, NodeId};
    use node::Time;

    use super::*;

    #[test]
    fn nodes_that_fall_silent_before_the_final_reads_have_no_idle_rate() {
        let node = Address::Node(NodeId(0));
        for (last_message_ms, expected) in [(3500, 0.0), (4500, 1.0)] {
            let mut journal = Journal::default();
            for (src, ms) in [
                (node, last_message_ms),
                (Address::Client(ClientId(0)), 5000),
            ] {
                let at = Time::ZERO + Duration::from_millis(ms);
                journal.deliver((src, node), (at, at), "{}".into(), None);
            }
            assert_eq!(idle_rate(&journal, Duration::from_secs(2)), expected);
        }
    }

    #[test]
    fn a_ticker_goes_on_during_the_recovery_and_forwarding_does_not() {
        let full = Settings::default();
        let short = Settings {
            time_limit: Duration::from_secs(2),
            recovery: Duration::from_secs(2),
            ..full.clone()
        };

        // Both nodes send 1,000 messages per second during the operations.
        for (messages, idle_rate, in_full_run) in [(4000, 1000.0, 30_000.0), (2000, 0.0, 20_000.0)]
        {
            let message_count = MessageCount {
                messages,
                messages_before_recovery: 2000,
                ..MessageCount::default()
            };
            assert_eq!(
                msgs_per_op(message_count, 225, idle_rate, &short, &full),
                in_full_run / 2025.0
            );
        }
    }
}
