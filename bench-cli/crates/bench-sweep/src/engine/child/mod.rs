//! Executes a run in a child process: `maelstrom test` or `bench-cli test`.
//!
//! | module | job |
//! |---|---|
//! | `spawn_maelstrom` | spawns the child with its `arguments`, and reads its result |
//! | `monitor` | watches the running child: its `phases`, its `heartbeat` and its `deadline` |
//! | `footprint`, `fixed_resource` | measure its cores and memory, and find a port or a file that two runs could not share |
//! | `exit_outcome`, `messages`, `lost_replies` | read the files that it leaves |
//! | `logged_settings` | checks that a user's script has passed the settings on |
//! | `without_results` | decides who is to blame if it leaves no readable results |

mod arguments;
mod deadline;
mod exit_outcome;
mod fixed_resource;
pub(crate) mod footprint;
mod heartbeat;
mod logged_settings;
mod lost_replies;
mod messages;
mod monitor;
mod phases;
mod spawn_maelstrom;
pub(crate) mod stored;
mod without_results;

use std::path::{Path, PathBuf};

pub(crate) use self::exit_outcome::silent_exit_in;
pub(super) use self::spawn_maelstrom::default_deadline;

/// The file in a run's directory that captures the child's stdout and stderr.
pub(crate) const LOG_FILE: &str = "log.txt";

/// The folder in a run's directory where nodes keep state that must survive a kill.
pub(crate) const DATA_FOLDER: &str = "data";
/// The folder in a run's directory where the engine writes the history and results.
pub(crate) const STORE_FOLDER: &str = "store";

/// Returns the folder with the history and results of the finished run in `directory`.
pub(crate) fn latest_store(directory: &Path) -> PathBuf {
    directory.join(STORE_FOLDER).join("latest")
}

/// Returns the folder into which the engine writes while the run in `directory` is in progress.
fn current_store(directory: &Path) -> PathBuf {
    directory.join(STORE_FOLDER).join("current")
}
