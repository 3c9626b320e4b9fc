//! The end of a node between two of its outputs.

use bench_harness::address::NodeId;

use super::Driver;
use crate::runner::error::RunError;

impl Driver<'_> {
    /// Whether the node may be killed between two outputs.
    pub(super) fn has_crash_point(&self, node: NodeId) -> bool {
        self.spec.output_kill.as_ref().is_some_and(|kill| kill.node == self.names.of(node))
    }

    /// Begins to count the outputs of the node that is killed by their number, or lets it live from now on.
    pub(super) fn count_outputs(&mut self, counts: bool) -> Result<(), RunError> {
        let Some(kill) = &self.spec.output_kill else { return Ok(()) };
        for (node, process) in self.nodes.simulated() {
            if self.names.of(node) == kill.node {
                let counted = process.kill_after(counts.then_some(kill.outputs));
                counted.map_err(|error| RunError::of_node(&kill.node, error))?;
            }
        }
        Ok(())
    }

    /// The node was killed. It starts again as after any other kill.
    pub(super) fn end_between_outputs(&mut self, node: NodeId) -> Result<(), RunError> {
        self.read_stderr(node)?;
        self.run.handle_killed(self.now(), node);
        self.nodes.kill(std::iter::once(node));
        Ok(())
    }
}
