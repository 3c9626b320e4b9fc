//! The choice of engine and clock.

use bench_harness::named;
use serde::{Deserialize, Serialize};

/// The engine of a sweep: the value of `--engine` and of the `engine` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineKind {
    /// `maelstrom test`.
    Maelstrom,
    /// `bench-cli test` with real processes and the real clock.
    Embedded,
    /// Simulated time. The bundled node runs inside this process; any other program runs with a simulated
    /// clock.
    Simulated,
}

named!(EngineKind, "engine", Maelstrom => "maelstrom", Embedded => "embedded", Simulated => "simulated");

/// The clock that a run uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClockKind {
    /// The machine's clock: waiting takes real time.
    #[default]
    Real,
    /// A clock that jumps to the next event (`simtime`).
    Simulated,
}

named!(ClockKind, "clock", Real => "real", Simulated => "simulated");

impl EngineKind {
    /// Returns the clock that this engine's runs use unless they fall back to real time.
    pub const fn clock(self) -> ClockKind {
        match self {
            EngineKind::Simulated => ClockKind::Simulated,
            EngineKind::Maelstrom | EngineKind::Embedded => ClockKind::Real,
        }
    }

    /// Returns whether the engine accepts a seed. In simulated time, a seed reproduces a run exactly. In real
    /// time, it reproduces only the clients' operations.
    pub const fn takes_seed(self) -> bool {
        !matches!(self, EngineKind::Maelstrom)
    }
}
