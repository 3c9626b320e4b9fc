//! What executes runs.

use bench_harness::named;
use serde::{Deserialize, Serialize};

use super::node::Node;

/// What executes a sweep's runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineKind {
    /// Real Maelstrom.
    Maelstrom,
    /// This program's own `test`, in place of Maelstrom: real processes and the real clock.
    Embedded,
    /// Simulated time: this repository's node in this process, any other program under a simulated clock.
    Simulated,
}

named!(EngineKind, "engine", Maelstrom => "maelstrom", Embedded => "embedded", Simulated => "simulated");

/// Which clock a run has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClockKind {
    /// The machine's clock: waiting takes real time.
    #[default]
    Real,
    /// A clock that jumps to the next event ([`simtime`]).
    Simulated,
}

named!(ClockKind, "clock", Real => "real", Simulated => "simulated");

impl EngineKind {
    /// The clock of its runs, unless they fall back to real time.
    pub const fn clock(self) -> ClockKind {
        match self {
            EngineKind::Simulated => ClockKind::Simulated,
            EngineKind::Maelstrom | EngineKind::Embedded => ClockKind::Real,
        }
    }

    /// Whether a run can be repeated exactly, or at least with the same operations, by its seed.
    pub const fn takes_seed(self) -> bool {
        !matches!(self, EngineKind::Maelstrom)
    }

    /// Whether its runs of this node are processes, which leave logs and stores in directories of their own.
    /// Runs that leave none are over so soon that repeating them costs less than forcing each record onto the
    /// disk.
    pub fn leaves_files(self, node: &Node) -> bool {
        self != EngineKind::Simulated || *node != Node::Bundled
    }
}
