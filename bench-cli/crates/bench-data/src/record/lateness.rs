//! Whether a busy machine has delivered a run's messages late.
//!
//! A run is late if 1 % of its messages were delayed by more than 2.7 % of the network's latency, and by more than 20 ms
//! under Maelstrom or 2.7 ms in real time.

use std::time::Duration;

use bench_evidence::measure::lateness;
use bench_evidence::options::engine::EngineKind;

use super::{RunRecord, min_operations};
use crate::spec::RunSpec;

/// The lateness (p99) up to which Maelstrom's measurement is the result. Sixteen published runs from three users'
/// machines have up to 18 ms.
const MAX_USUAL_FOR_MAELSTROM: Duration = Duration::from_millis(20);

/// The lateness (p99) at which a machine is overloaded, unless the network is slower. It doubles a hop of the challenges.
const MIN_OVERLOAD: Duration = Duration::from_millis(100);

/// The share of its operations that a late run must make. Published runs from Macs have 83 % or more.
const MIN_SHARE_OF_OPERATIONS: f64 = 0.75;

fn is_usual(run: &RunSpec, p99: Duration) -> bool {
    run.engine == EngineKind::Maelstrom && p99 <= MAX_USUAL_FOR_MAELSTROM
}

/// Returns whether `run` is late, if 1 % of its messages were delayed by `p99` or more.
pub fn is_late(run: &RunSpec, p99: Duration) -> bool {
    lateness::is_late(p99, run.settings.latency.mean) && !is_usual(run, p99)
}

impl RunRecord {
    /// Returns whether a busy machine inflated the run's latencies. Older files also mark Maelstrom's usual lateness.
    pub fn is_late(&self) -> bool {
        self.measured.late == Some(true)
            && !self
                .measured
                .timer_p99
                .is_some_and(|p99| is_usual(&self.run, p99))
    }

    /// Returns whether resuming repeats this late run. A node that makes its own runs a little late must not be repeated for ever.
    pub fn awaits_idle_machine(&self) -> bool {
        const MAX_ATTEMPTS: u32 = 3;
        self.had_overloaded_machine()
            || self.is_ok() && self.is_late() && self.measured.attempts < MAX_ATTEMPTS
    }

    /// Returns whether an overloaded machine has spoiled the run's latencies, and not the node itself.
    ///
    /// A slow node lets the clients make few operations too. Its replies then take longer than the lateness explains:
    /// a request may wait for one message between nodes, and both it and its reply may be late.
    pub fn is_spoiled(&self) -> bool {
        let Some(p99) = self.measured.timer_p99 else {
            return false;
        };
        if !self.had_overloaded_machine() {
            return false;
        }

        let latency = self.settings().latency.mean;
        let reply = self
            .metrics()
            .and_then(|metrics| metrics.operation_latencies?.p50);
        let has_slow_node = reply.is_some_and(|reply| reply > latency + 2 * p99);
        p99 >= MIN_OVERLOAD.max(latency) || !has_slow_node
    }

    /// Returns whether the run was correct, but so late that its latencies and its number of operations mean nothing.
    pub fn had_overloaded_machine(&self) -> bool {
        let (Some(p99), Some(metrics)) = (self.measured.timer_p99, self.metrics()) else {
            return false;
        };
        if !self.is_ok() || !self.is_late() || p99 <= MAX_USUAL_FOR_MAELSTROM {
            return false;
        }

        let too_few = MIN_SHARE_OF_OPERATIONS * min_operations(self.settings());
        p99 >= MIN_OVERLOAD.max(self.settings().latency.mean)
            || metrics
                .operations
                .is_some_and(|operations| (operations as f64) < too_few)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::late;
    use crate::record::StableLatencies;

    /// Returns a run on a network of 100 ms, with these figures in milliseconds.
    fn run(timer_p99: u64, operations: u64, reply: u64) -> RunRecord {
        late(100, 1).with(|record| {
            record.measured.timer_p99 = Some(Duration::from_millis(timer_p99));
            record.metrics_mut().operations = Some(operations);
            record.metrics_mut().operation_latencies = Some(StableLatencies {
                p50: Some(Duration::from_millis(reply)),
                ..StableLatencies::default()
            });
        })
    }

    #[test]
    fn a_busy_machine_spoils_a_run() {
        assert!(run(3000, 2000, 10).is_spoiled());
        assert!(run(3000, 100, 9000).is_spoiled());
        assert!(run(80, 100, 150).is_spoiled());
    }

    #[test]
    fn a_little_lateness_or_a_slow_node_does_not() {
        assert!(!run(5, 2000, 1).is_spoiled());
        assert!(!run(80, 2000, 1).is_spoiled());

        let slow_node = run(80, 100, 4000);
        assert!(slow_node.had_overloaded_machine() && !slow_node.is_spoiled());
    }
}
