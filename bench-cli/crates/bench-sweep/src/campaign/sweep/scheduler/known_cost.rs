//! What a run of Maelstrom with some settings has cost on this machine, so that a later sweep can begin with a full group.

use std::time::Duration;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct KnownCost {
    /// The time from the start of a run to its first operation.
    pub(super) launch: Duration,
    pub(super) memory_bytes: u64,
    pub(super) timeouts: Vec<CostAtTimeout>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct CostAtTimeout {
    pub(super) timeout: Option<Duration>,
    pub(super) cores: f64,
}
