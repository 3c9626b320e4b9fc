//! Options of a run that are not in its [`TestConfig`](bench_evidence::config::TestConfig): a plan to follow, and the
//! collection of line coverage.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bench_evidence::page::HeldThread;
use bench_evidence::store::journal::Journal;
use bench_harness::address::NodeId;
use bench_harness::history::History;
use bench_harness::network::counts::MessageCounts;
use bench_harness::network::traffic::Traffic;
use bench_harness::schedule::{FiredFault, Plan, PlanOption};
use simtime::{Coverage, StallEvent};

use super::driver::EarlyEnd;

#[derive(Clone, Default)]
pub struct RunControl {
    /// A fixed schedule of operations and faults to use instead of randomly generated ones.
    pub plan: Option<Arc<Plan>>,
    /// Records which lines of the node's source code are executed.
    pub coverage: Option<Coverage>,
    /// Whether the run fails instead of falling back to real time.
    pub keeps_clock: bool,
    /// Whether a deadlock fails the command, so that the liveness check is worth its wait in real time, too.
    pub is_strict: bool,
    /// Whether nobody will read the run's history, results or log, so that writing them would be wasted.
    pub is_disposable: bool,
    /// Where a short run ends.
    pub early_end: Option<EarlyEnd>,
    /// Unless this is 0, simulated nodes get other random numbers, and their clock starts up to a second later. The
    /// operations stay the same, so the variations of a run show how much a node differs by chance.
    pub variation: u64,
}

/// Returns the folders of the dependencies in which a plan has stalls. Only their files have long names.
pub fn stalled_dependencies(plan: &Plan) -> Vec<String> {
    let folders = plan
        .stalls
        .iter()
        .filter_map(|stall| Some(stall.location.rsplit_once('/')?.0));
    folders
        .filter(|folder| folder.contains('/'))
        .map(str::to_owned)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

impl RunControl {
    /// Returns how much later the simulated clock starts. Steps of the golden ratio spread these delays evenly.
    pub(super) fn clock_delay(&self) -> Duration {
        Duration::from_nanos(self.variation.wrapping_mul(618_033_989) % 1_000_000_000)
    }

    /// Returns the dependencies whose code has sites in this run.
    pub(super) fn dependencies(&self) -> Vec<String> {
        let planned = || {
            self.plan
                .as_deref()
                .map(stalled_dependencies)
                .unwrap_or_default()
        };
        self.coverage
            .as_ref()
            .map_or_else(planned, Coverage::included)
    }

    pub(super) fn has(&self, option: PlanOption) -> bool {
        self.plan
            .as_ref()
            .is_some_and(|plan| plan.options.contains(&option))
    }

    pub(super) fn cuts_power(&self) -> bool {
        self.plan
            .iter()
            .flat_map(|plan| &plan.faults)
            .any(|fault| fault.action.is_power_loss())
    }
}

/// The entries of a plan that took effect.
#[derive(Clone, Debug, Default)]
pub struct Injections {
    pub faults: Vec<FiredFault>,
    /// The stalls that took effect, in time order. Times are relative to the start of the history.
    pub stalls: Vec<(NodeId, StallEvent)>,
}

impl Injections {
    /// Lists the stalls as the page of the run shows them.
    pub fn held_threads(&self) -> Vec<HeldThread> {
        let stalls = self.stalls.iter();
        stalls
            .map(|(node, stall)| HeldThread {
                node: *node,
                location: stall.location.to_string(),
                period: stall.at..stall.at + stall.duration,
            })
            .collect()
    }
}

impl Injections {
    /// Returns the indices in the plan of the faults, and those of the stalls.
    pub fn indices(&self) -> (BTreeSet<usize>, BTreeSet<usize>) {
        (
            self.faults.iter().map(|fault| fault.index).collect(),
            self.stalls.iter().map(|(_, stall)| stall.index).collect(),
        )
    }
}

/// The data that the driver records during a run. It is available even if the run fails.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) history: History,
    /// The journal of a run that has failed with an error.
    pub(super) journal: Journal,
    pub(super) counts: MessageCounts,
    pub(super) traffic: Traffic,
    pub(super) injections: Injections,
    pub(super) power: super::driver::PowerLog,
}
