//! Which node a sweep runs.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::source_flags::SourceFlags;
use super::start_date::StartDate;

/// The program under test.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Node {
    /// The broadcast node that ships with bench-cli (the `node` crate).
    #[default]
    Bundled,
    /// Any other program, as the user gave it; a relative path is relative to the working directory.
    Program(PathBuf),
}

impl Node {
    /// Returns the text of the `node_bin` column: the program's path, or `node` for the bundled node.
    pub fn shown(&self) -> String {
        match self {
            Node::Bundled => "node".to_owned(),
            Node::Program(program) => program.display().to_string(),
        }
    }

    /// Returns the program's file name without its extension.
    pub fn program_name(&self) -> String {
        match self {
            Node::Bundled => self.shown(),
            Node::Program(program) => {
                let stem = Path::new(program).file_stem();
                stem.map_or_else(|| self.shown(), |stem| stem.to_string_lossy().into_owned())
            }
        }
    }
}

/// The command that starts a node: a program, its arguments and extra environment variables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeCommand {
    /// The program, resolved against the caller's directory; `PATH` is not searched.
    pub bin: PathBuf,
    /// The arguments, passed directly and never through a shell.
    pub args: Vec<String>,
    /// Variables added to the inherited environment.
    pub env: Vec<(String, String)>,
    /// Present if `--source` has built the program.
    pub source: Option<SourceFlags>,
    /// The timeout of the batcher, if the node runs behind one.
    pub batcher: Option<Duration>,
    /// The date on which the node's simulated clock starts, or `None` for the default of the workload.
    pub start_date: Option<StartDate>,
    /// Variables that the node does not inherit. `env` may still set them.
    pub withheld_variables: Vec<String>,
}
