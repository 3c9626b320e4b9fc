//! Reads the log of the original Maelstrom, and states its causes as our own runner does.

mod crash;
mod refusals;

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

pub(super) use crash::crash_status;
pub use crash::{
    LaunchFailure, SilentExit, blames_node, crash_in, crash_in_text, exception_in, is_slow_start,
    launch_failure, silent_exit,
};
pub(crate) use crash::{node_crash_in, reported_crash};
pub(crate) use refusals::refusals;

/// The log's name in a run's folder.
pub(crate) const FILE: &str = "jepsen.log";

/// How many bytes at the end of a log are searched for the reason of a failure.
const TAIL_BYTES: u64 = 256 << 10;

/// Reads the end of a log. Replaces invalid UTF-8, because a node may print anything.
pub fn tail(log: &Path) -> io::Result<String> {
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy_owned(bytes))
}

/// Strips the class name from a report such as "clojure.lang.ExceptionInfo: Node n1 crashed with …".
fn without_class(report: &str) -> &str {
    match report.split_once(": ") {
        Some((class, message)) if class.contains('.') && !class.contains(char::is_whitespace) => {
            message
        }
        _ => report,
    }
}
