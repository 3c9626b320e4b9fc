//! Runs a soak case. Beyond the findings of any run, it checks what only the bundled node's state shows.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use bench_evidence::judge::{Circumstance, Evidence, Findings, Policy, judge};
use bench_harness::checker;
use bench_harness::plural::{count, were};
use bench_harness::settings::Fault;
use bench_harness::workload::topology::neighbours;
use node::{StrategyKind, Value};
use rustc_hash::FxHashSet;

use super::Case;
use crate::engine::in_process::panic_message;
use crate::engine::in_process::{InProcessRun, SimulatedRun};

/// How long nodes may keep sending after the last final read, in simulated time. Standalone acknowledgements
/// are delayed by several seconds, and lost messages are retransmitted a few times.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);

/// A case that passed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Passed {
    /// The number of messages between nodes per operation, counted until all nodes stopped sending.
    pub msgs_per_op: f64,
    /// The simulated time from the last final read until all nodes stopped sending.
    pub silent_after: Duration,
}

/// What was wrong with a case.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum CaseFailure {
    /// A node did not answer during set-up.
    #[error("the nodes did not start: {0}")]
    SetUp(String),
    /// A node still lacks some values after all traffic has ended.
    #[error("{} {} lost permanently, the first on node n{node}", count(*missing, "value"), were(*missing))]
    Lost {
        /// How many values are missing, over all nodes.
        missing: usize,
        /// The index of the first node that lacks a value.
        node: usize,
    },
    /// The final reads, 10 s after all faults had ended, missed some values.
    #[error(
        "{} {} still missing from final reads, 10 s after all faults had ended",
        count(*values, "value"), were(*values)
    )]
    Late {
        /// The number of values that at least one final read missed.
        values: usize,
    },
    /// Nodes keep sending although nothing is left to send.
    #[error(
        "{} {} sending although nothing is left to send",
        count(*nodes, "node"), if *nodes == 1 { "keeps" } else { "keep" }
    )]
    NeverSilent {
        /// The number of nodes that are not idle.
        nodes: usize,
    },
    /// The nodes sent more messages than the protocol should ever need.
    #[error("{} between nodes; {budget} should be enough", count(*messages as usize, "message"))]
    OverBudget {
        /// Number of messages between nodes.
        messages: u64,
        /// The maximum number of messages allowed.
        budget: u64,
    },
    /// The node or the simulator panicked, with this message.
    #[error("the code panicked: {0}")]
    Panicked(String),
}

impl Case {
    /// Runs and checks the case. A panic is caught and returned as [`CaseFailure::Panicked`].
    pub fn check(&self) -> Result<Passed, CaseFailure> {
        catch_unwind(AssertUnwindSafe(|| self.run_and_check())).unwrap_or_else(|panic| {
            let message = panic_message(panic.as_ref()).map(str::to_owned);
            Err(CaseFailure::Panicked(
                message.unwrap_or_else(|| "no message".to_owned()),
            ))
        })
    }

    fn run_and_check(&self) -> Result<Passed, CaseFailure> {
        let mut simulation = self.simulation();
        simulation
            .run_to_end()
            .map_err(|error| CaseFailure::SetUp(error.to_string()))?;
        let ended = simulation.now();
        if !simulation.settle(SETTLE_TIMEOUT) {
            let nodes = simulation.nodes().filter(|node| !node.is_idle()).count();
            return Err(CaseFailure::NeverSilent { nodes });
        }
        let silent_after = simulation.now().saturating_since(ended);
        ensure_converged(&simulation)?;
        let messages = simulation.message_counts().servers.sent;
        let finished = simulation.finish(&self.settings);
        let SimulatedRun {
            history, report, ..
        } = &finished;
        let findings = Findings::from_history(
            history,
            &self.settings,
            report,
            &report.workload.stories,
            None,
        );
        // The nodes have converged by now, so a value that random losses kept from a final read was still in flight.
        let evidence = Evidence::completed(findings, report.validity(), history)
            .under(Circumstance::SmallRun, true)
            .under(
                Circumstance::SlowNetwork,
                self.settings.message_faults.loss > 0.0,
            );
        if !judge(&evidence, Policy::SEARCH).failures().is_empty() {
            return Err(CaseFailure::Late {
                values: checker::missed_by_final_reads(history).len(),
            });
        }
        let set = finished.report.workload.set.as_ref();
        let operations = finished.report.stats.all().count();
        let broadcasts = set.map_or(0, |set| set.attempts as u64);
        let needed = || self.message_bound(broadcasts, ended.as_nanos() / 1_000_000_000);
        let budget = self.budget.unwrap_or_else(needed);
        if messages > budget {
            return Err(CaseFailure::OverBudget { messages, budget });
        }
        Ok(Passed {
            msgs_per_op: messages as f64 / (operations.max(1)) as f64,
            silent_after,
        })
    }

    /// Returns a generous upper bound on the number of messages between nodes. The bound allows for sending
    /// every value to every node without batching, and for acknowledgements. With faults or high latency, it
    /// also allows for retransmissions and a few probes per second on each link.
    fn message_bound(&self, broadcasts: u64, seconds: u64) -> u64 {
        let nodes = self.settings.node_count as u64;
        let links = nodes * nodes.saturating_sub(1);
        let faultless = match self.config.strategy {
            // Every batch is acknowledged, and a value can reach a node from its parent and from its origin.
            StrategyKind::Tree => 4 * broadcasts * nodes,
            // A value crosses each link at most once in each direction, and every batch may be acknowledged by itself.
            StrategyKind::Gossip if self.settings.nemesis.faults.contains(Fault::Kill) => {
                2 * broadcasts * links
            }
            StrategyKind::Gossip => {
                let neighbours = neighbours(self.settings.topology, self.settings.node_count);
                2 * broadcasts * neighbours.iter().map(Vec::len).sum::<usize>() as u64
            }
            // Each value takes one message to the hub, one to each leaf, and a reply to the node that it came
            // from. Each link also carries one final acknowledgement.
            _ => broadcasts * (nodes + 2) * 21 / 20 + links + 4 * nodes,
        };
        let faults = !self.settings.nemesis.faults.is_empty() || self.settings.message_faults.any();
        let slow = self.settings.latency.mean >= Duration::from_millis(150);
        if faults || slow {
            6 * faultless + 3 * links * seconds
        } else {
            faultless
        }
    }
}

fn ensure_converged(simulation: &InProcessRun) -> Result<(), CaseFailure> {
    let on_nodes = simulation
        .nodes()
        .flat_map(|node| node.values().as_slice())
        .cloned();
    // Include the values that clients saw, since a value may have vanished from every node.
    let all: FxHashSet<Value> = on_nodes.chain(simulation.known_to_clients()).collect();
    let missing = |node: &node::Node| all.len() - node.values().len();
    let total: usize = simulation.nodes().map(missing).sum();
    match simulation.nodes().position(|node| missing(node) > 0) {
        Some(node) => Err(CaseFailure::Lost {
            missing: total,
            node,
        }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_count_one_thing_and_several() {
        let said = |failure: CaseFailure| failure.to_string();
        assert_eq!(
            said(CaseFailure::Lost {
                missing: 1,
                node: 3
            }),
            "1 value was lost permanently, the first on node n3"
        );
        assert_eq!(
            said(CaseFailure::Lost {
                missing: 2,
                node: 3
            }),
            "2 values were lost permanently, the first on node n3"
        );
        let after = "10 s after all faults had ended";
        let late = |values| said(CaseFailure::Late { values });
        assert_eq!(
            late(1),
            format!("1 value was still missing from final reads, {after}")
        );
        assert_eq!(
            late(2),
            format!("2 values were still missing from final reads, {after}")
        );
        let sending = |nodes| said(CaseFailure::NeverSilent { nodes });
        assert_eq!(
            sending(1),
            "1 node keeps sending although nothing is left to send"
        );
        assert_eq!(
            sending(2),
            "2 nodes keep sending although nothing is left to send"
        );
    }
}
