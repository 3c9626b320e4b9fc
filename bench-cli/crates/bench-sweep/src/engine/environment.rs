//! The environment of a run. Nodes inherit their variables through Maelstrom's JVM, which reads them too.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use bench_evidence::options::node::NodeCommand;

/// The variables of this process, and those that a run sets on top of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Environment {
    pub(crate) of_node: Vec<(String, String)>,
}

impl Environment {
    pub(crate) fn from_node(node: &NodeCommand) -> Environment {
        Environment {
            of_node: node.env.to_vec(),
        }
    }

    pub(crate) fn get(&self, name: &str) -> Option<OsString> {
        self.node_value(name)
            .map(OsString::from)
            .or_else(|| env::var_os(name))
    }

    /// Returns the value that the run sets. The last one counts, as in the child process.
    pub(crate) fn node_value(&self, name: &str) -> Option<&str> {
        let (_, value) = self.of_node.iter().rfind(|(key, _)| key == name)?;
        Some(value)
    }

    /// Searches the run's `PATH` for `program`.
    pub(crate) fn on_path(&self, program: &str) -> Option<PathBuf> {
        which::which_in_global(program, self.get("PATH"))
            .ok()?
            .next()
    }
}
