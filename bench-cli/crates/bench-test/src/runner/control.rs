//! Options of a run that are not in its [`TestConfig`](crate::config::TestConfig): a plan to follow, and the
//! collection of line coverage.

use std::sync::Arc;

use bench_harness::address::NodeId;
use bench_harness::history::History;
use bench_harness::plan::{FaultAction, FiredFault, Plan};
use simtime::{Coverage, StallEvent};

/// The name of the file in a run's directory that holds its plan. `test --replay` reads this file.
pub const PLAN_FILE: &str = "plan.txt";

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
}

impl RunControl {
    pub(super) fn kills_nodes(&self) -> bool {
        let mut faults = self.plan.iter().flat_map(|plan| &plan.faults);
        faults.any(|fault| matches!(fault.action, FaultAction::Kill { .. }))
    }
}

/// The entries of a plan that took effect.
#[derive(Clone, Debug, Default)]
pub struct Injections {
    pub faults: Vec<FiredFault>,
    /// The stalls that took effect, in time order. Times are relative to the start of the history.
    pub stalls: Vec<(NodeId, StallEvent)>,
}

/// The data that the driver records during a run. It is available even if the run fails.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) history: History,
    pub(super) injections: Injections,
}
