//! Whether a node that has crashed was ended by a signal that only comes from outside its run.
//!
//! A supervisor that cancels a job signals each of its processes in turn, so such a crash may not be the node's.

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::ExitStatus;

use rustix::process::Signal;

use super::maelstrom_log;

/// An empty file beside the run's other files.
const FILE: &str = "terminated";
const SIGNALS: [Signal; 4] = [Signal::TERM, Signal::INT, Signal::HUP, Signal::KILL];

/// Shells and Java report signal N as the exit status 128 + N.
fn is_termination_code(code: i32) -> bool {
    SIGNALS.iter().any(|signal| code == 128 + signal.as_raw())
}

/// Notes in the run's `directory` that a node has ended with `status`, if that is a termination.
pub fn note(directory: &Path, status: ExitStatus) {
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    if code.is_some_and(is_termination_code) {
        let path = directory.join(FILE);
        // A failure to write must not hide the crash.
        if let Err(error) = fs::write(&path, "") {
            log::debug!("{} is not written: {error}", path.display());
        }
    }
}

/// Returns whether a node of the run in `directory` was terminated. Under Maelstrom, only the `log` tells.
pub fn has_happened(directory: &Path, log: &str) -> bool {
    directory.join(FILE).exists()
        || maelstrom_log::crash_status(log).is_some_and(is_termination_code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_signals_of_a_supervisor_terminate() {
        for (raw_status, expected) in [(15, true), (143 << 8, true), (11, false), (1 << 8, false)] {
            let run = tempfile::tempdir().unwrap();
            note(run.path(), ExitStatus::from_raw(raw_status));
            assert_eq!(has_happened(run.path(), ""), expected, "{raw_status}");
        }
        let log = |status| {
            format!("Test crashed!\nNode n1 crashed with exit status {status}. Before crashing")
        };
        assert!(has_happened(Path::new("none"), &log(143)));
        assert!(!has_happened(Path::new("none"), &log(1)));
    }
}
