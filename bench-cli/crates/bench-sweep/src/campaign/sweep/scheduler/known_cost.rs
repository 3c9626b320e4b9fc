//! What a run of Maelstrom with some settings has cost on this machine, so that a later sweep can begin with a full group.

use std::time::Duration;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct KnownCost {
    /// The time from the start of a run to its first operation.
    pub(super) launch: Duration,
    pub(super) memory_bytes: u64,
    /// The share of its planned operations that a run makes alone.
    pub(super) share_of_operations: f64,
    pub(super) timeouts: Vec<CostAtTimeout>,
}

impl KnownCost {
    /// Returns whether this has a higher share of operations than `earlier`, which may come from a busy machine.
    pub(crate) fn corrects(&self, earlier: &KnownCost) -> bool {
        self.share_of_operations > earlier.share_of_operations
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct CostAtTimeout {
    pub(super) timeout: Option<Duration>,
    pub(super) cores: f64,
}
