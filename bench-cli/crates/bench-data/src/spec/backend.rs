//! How a run is executed.

use bench_evidence::options::engine::{ClockKind, EngineKind};

use crate::spec::Node;

/// How a run is executed.
///
/// [`EngineKind`] is what the user selects with `--engine` and what the `engine` column records. It does not
/// determine the mechanism: `--engine simulated` runs the bundled node in this process, and any other node
/// in a child process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// `maelstrom test` in a child process, in real time.
    Maelstrom,
    /// `bench-cli test` in a child process, with this clock.
    Runner(ClockKind),
    /// The bundled node's state machine in this process, in simulated time.
    InProcess,
}

impl Backend {
    /// Resolves the backend that `engine` uses for `node`.
    pub const fn new(engine: EngineKind, node: &Node) -> Backend {
        match (engine, node) {
            (EngineKind::Maelstrom, _) => Backend::Maelstrom,
            (EngineKind::Embedded, _) => Backend::Runner(ClockKind::Real),
            (EngineKind::Simulated, Node::Program(_)) => Backend::Runner(ClockKind::Simulated),
            (EngineKind::Simulated, Node::Bundled) => Backend::InProcess,
        }
    }

    /// Returns the clock that a run starts with. A runner may later fall back to real time.
    pub const fn clock(self) -> ClockKind {
        match self {
            Backend::Maelstrom => ClockKind::Real,
            Backend::Runner(clock) => clock,
            Backend::InProcess => ClockKind::Simulated,
        }
    }

    /// Returns whether each run is a child process, which leaves a log and a store in its own directory.
    pub const fn spawns_process(self) -> bool {
        !matches!(self, Backend::InProcess)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolves_every_engine_and_node() {
        let program = Node::Program("./node".into());
        for (engine, node, expected) in [
            (EngineKind::Maelstrom, &Node::Bundled, Backend::Maelstrom),
            (EngineKind::Maelstrom, &program, Backend::Maelstrom),
            (
                EngineKind::Embedded,
                &Node::Bundled,
                Backend::Runner(ClockKind::Real),
            ),
            (
                EngineKind::Embedded,
                &program,
                Backend::Runner(ClockKind::Real),
            ),
            (EngineKind::Simulated, &Node::Bundled, Backend::InProcess),
            (
                EngineKind::Simulated,
                &program,
                Backend::Runner(ClockKind::Simulated),
            ),
        ] {
            let backend = Backend::new(engine, node);
            assert_eq!(backend, expected, "{engine} with {node:?}");
            // The public methods of `EngineKind` must agree with the backend.
            assert_eq!(backend.clock(), engine.clock());
        }
    }
}
