//! Kills and restarts the node that has a [`CrashPoint`](crate::runner::CrashPoint).

use bench_harness::address::NodeId;

use super::Driver;
use crate::runner::error::RunError;

impl Driver<'_> {
    /// Returns whether the run's crash point names `node`.
    pub(super) fn has_crash_point(&self, node: NodeId) -> bool {
        self.spec.output_kill.as_ref().is_some_and(|kill| kill.node == self.names.of(node))
    }

    /// Arms the crash point, which starts counting the node's outputs, or disarms it.
    pub(super) fn arm_crash_point(&mut self, is_armed: bool) -> Result<(), RunError> {
        let Some(kill) = &self.spec.output_kill else { return Ok(()) };
        for (node, process) in self.nodes.simulated() {
            if self.names.of(node) == kill.node {
                let result = process.kill_after(is_armed.then_some(kill.outputs));
                result.map_err(|error| RunError::of_node(&kill.node, error))?;
            }
        }
        Ok(())
    }

    /// Cleans up after a node that reached its crash point. The harness restarts it as after any other kill.
    pub(super) fn handle_crash_point(&mut self, node: NodeId) -> Result<(), RunError> {
        self.read_stderr(node)?;
        self.run.handle_killed(self.now(), node);
        self.nodes.kill(std::iter::once(node));
        Ok(())
    }
}
