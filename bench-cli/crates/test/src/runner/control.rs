//! What steers and observes a run beyond its [`TestConfig`](super::TestConfig): a scenario, and line coverage.

use std::sync::Arc;

use bench_harness::address::NodeId;
use bench_harness::history::History;
use bench_harness::scenario::{FaultAction, FiredFault, Scenario};
use simtime::{Coverage, StallEvent};

/// The file of a run that holds its scenario, for `test --replay`.
pub const PLAN_FILE: &str = "plan.txt";

#[derive(Clone, Default)]
pub struct RunControl {
    /// Replaces the generated operations and faults.
    pub scenario: Option<Arc<Scenario>>,
    /// Collects the lines of the node's code that run.
    pub coverage: Option<Coverage>,
    /// Whether the run fails instead of falling back to real time.
    pub keeps_clock: bool,
}

impl RunControl {
    pub(super) fn kills_nodes(&self) -> bool {
        let mut faults = self.scenario.iter().flat_map(|scenario| &scenario.faults);
        faults.any(|fault| matches!(fault.action, FaultAction::Kill { .. }))
    }
}

/// The entries of a scenario that took effect.
#[derive(Clone, Debug, Default)]
pub struct Injections {
    pub faults: Vec<FiredFault>,
    /// In time order. Times count from the history's origin.
    pub stalls: Vec<(NodeId, StallEvent)>,
}

/// What the driver records of a run, even of one that fails.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) history: History,
    pub(super) injections: Injections,
}
