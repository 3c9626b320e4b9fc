//! Executes a run in a child process: `maelstrom test` or `bench-cli test`.
//!
//! `spawn_maelstrom` starts the child with its `arguments`, and `phases` and `heartbeat` follow its logs until its
//! `deadline`. `footprint` measures what it takes of the machine, and `fixed_resource` what two runs could not share.
//! `exit_outcome`, `messages` and `lost_replies` read what it leaves.

mod arguments;
mod deadline;
mod exit_outcome;
mod fixed_resource;
pub(crate) mod footprint;
mod heartbeat;
mod lost_replies;
mod messages;
mod phases;
mod spawn_maelstrom;
pub(crate) mod stored;

pub(super) use self::spawn_maelstrom::default_deadline;

/// The file in a run's directory that captures the child's stdout and stderr.
pub const LOG_FILE: &str = "log.txt";

/// The folder in a run's directory where nodes keep state that must survive a kill.
pub const DATA_FOLDER: &str = "data";
/// The folder in a run's directory where the engine writes the history and results.
pub const STORE_FOLDER: &str = "store";
