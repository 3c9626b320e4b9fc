//! The failure of a probe.

use bench_evidence::error::RunError;

/// Why a node did not answer `init`.
#[derive(Debug)]
pub struct InitFailure {
    pub error: RunError,
    /// The last warning about the node's output.
    pub warning: Option<String>,
    /// Whether the node sent messages to other nodes. A probe launches only one node, so that node may be
    /// waiting for replies that will never come.
    pub may_await_others: bool,
}
