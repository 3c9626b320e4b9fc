//! The metrics of a run that verdicts and warnings depend on.

use bench_harness::checker::Report;
use bench_harness::checker::set_full::Quantiles;
use bench_harness::network::counts::MessageCounts;
use bench_harness::settings::{Settings, WorkloadKind};

/// The metrics from `results.edn`, as typed values. They are all zero if the run has no results.
#[derive(Clone, Copy, Debug, Default)]
pub struct Measurements {
    /// The number of operations that clients invoked.
    pub operations: u64,
    /// The number of messages between nodes, and between nodes and services.
    pub(crate) server_messages: u64,
    /// How long values took to become visible to all reads, in milliseconds. Only set workloads measure this.
    pub stable_latencies: Option<Quantiles>,
}

impl Measurements {
    pub fn new(report: &Report, counts: &MessageCounts) -> Measurements {
        let set = report.workload.set.as_ref();
        Measurements {
            operations: report.stats.invocations,
            server_messages: counts.servers.sent,
            stable_latencies: set.and_then(|set| set.stable_latencies),
        }
    }

    pub fn msgs_per_op(&self) -> Option<f64> {
        (self.operations > 0).then(|| self.server_messages as f64 / self.operations as f64)
    }

    /// Returns whether the workload requires the nodes to share state, but the nodes of a multi-node cluster
    /// sent no messages to each other or to a service.
    pub fn never_communicated(&self, settings: &Settings) -> bool {
        let shares_state = !matches!(
            settings.workload,
            WorkloadKind::Echo | WorkloadKind::UniqueIds
        );
        shares_state && settings.node_count > 1 && self.server_messages == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_matters_only_for_several_nodes_with_shared_state() {
        let silent = |workload, node_count, server_messages| {
            Measurements {
                server_messages,
                ..Measurements::default()
            }
            .never_communicated(&Settings {
                workload,
                node_count,
                ..Settings::default()
            })
        };
        assert!(silent(WorkloadKind::TxnRwRegister, 2, 0));
        assert!(!silent(WorkloadKind::TxnRwRegister, 2, 1));
        assert!(!silent(WorkloadKind::TxnRwRegister, 1, 0));
        assert!(!silent(WorkloadKind::UniqueIds, 3, 0));
    }
}
