//! The guard, which kills the nodes if this process is killed by SIGKILL.
//!
//! A killed process cannot clean up, so a second instance of this program does. The guard reads a pipe on
//! which this process reports the start and end of each process group. End of file means that this process is
//! gone, and the guard then kills the remaining groups.
//!
//! Reuse of group IDs is not a practical risk. An ID becomes free only when this process has reaped the
//! group's leader, just before it reports the end. If this process dies, the guard acts within milliseconds.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Write as _};
use std::os::unix::process::{CommandExt as _, parent_id};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Mutex, PoisonError};

use rustix::process::{Pid, Signal, kill_process_group};

use super::orphans;
use crate::system;

/// The hidden command that makes this program a guard.
pub const COMMAND: &str = "guard";

/// The pipe to the guard, if one runs. One guard serves the whole process.
static PIPE: Mutex<Option<ChildStdin>> = Mutex::new(None);

/// A handle to the guard process, which exits when the handle is dropped.
#[derive(Debug)]
#[must_use = "the guard ends when this is dropped"]
pub struct Guard(Child);

impl Guard {
    /// Spawns the guard. `program` is the path of the current executable.
    pub fn start(program: &Path) -> io::Result<Guard> {
        let mut guard = Command::new(program)
            .arg(COMMAND)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // Leave the current directory, so that the guard does not prevent its file system from being
            // unmounted.
            .current_dir("/")
            // Signals to this process's group (Ctrl-C, a supervisor) must not reach the guard.
            .process_group(0)
            .spawn()?;
        *lock() = guard.stdin.take();
        Ok(Guard(guard))
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        *lock() = None;
        // The guard exits at end of file. If the wait fails, it is already gone.
        let _ = self.0.wait();
    }
}

/// Tells the guard that a process group has begun (`+`) or ended (`-`). If this process dies in between, the
/// guard kills the group.
pub(crate) fn report(change: char, group: Pid) {
    if let Some(pipe) = lock().as_mut() {
        // Write each line in one call. An error means that the guard was killed, which only matters if this
        // process gets SIGKILL too.
        let line = format!("{change}{}\n", group.as_raw_nonzero());
        if let Err(error) = pipe.write_all(line.as_bytes()) {
            log::debug!("the guard cannot be reached: {error}");
        }
    }
}

fn lock() -> std::sync::MutexGuard<'static, Option<ChildStdin>> {
    PIPE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs the guard until the process that it guards is gone.
pub fn main() {
    // Rename the process, so that `pkill bench-cli` spares the guard. This only works on Linux.
    if let Some(procfs) = system::procfs() {
        let _ = std::fs::write(procfs.join("self/comm"), "bench-guard");
    }
    let guarded = orphans::identity(parent_id());
    for group in remaining_groups(io::stdin().lock()) {
        // Ignore errors: ESRCH means that the group has already exited.
        let _ = kill_process_group(group, Signal::KILL);
    }
    if let Some(guarded) = guarded {
        orphans::end_all_of(&guarded);
    }
}

/// Reads `changes` to the end, and returns the groups that started but did not end.
fn remaining_groups(changes: impl BufRead) -> Vec<Pid> {
    let mut groups = BTreeSet::new();
    for line in changes.lines().map_while(Result::ok) {
        let Some((change, number)) = line.split_at_checked(1) else {
            continue;
        };
        // Never accept group 1: killing it means `kill(-1)`, which signals all of this user's processes.
        let Some(group) = number.parse::<i32>().ok().filter(|&number| number > 1) else {
            continue;
        };
        match change {
            "+" => drop(groups.insert(group)),
            "-" => drop(groups.remove(&group)),
            _ => {}
        }
    }
    groups.into_iter().filter_map(Pid::from_raw).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_that_started_and_have_not_ended_are_left() {
        let left = |text: &str| {
            remaining_groups(text.as_bytes())
                .iter()
                .map(|group| group.as_raw_nonzero().get())
                .collect::<Vec<_>>()
        };
        assert_eq!(left("+7\n+8\n+9\n-8\n"), [7, 9]);
        assert_eq!(left("+7\n-7\n+7\n"), [7]);
        assert_eq!(left(""), Vec::<i32>::new());
    }

    #[test]
    fn invalid_group_numbers_are_ignored() {
        assert!(
            remaining_groups("+1\n+0\n+-1\n+-7\n+x\n\n+\n7\n*7\n+99999999999\né7\n".as_bytes())
                .is_empty()
        );
    }
}
