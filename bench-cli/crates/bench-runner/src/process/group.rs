//! Process groups, which are killed as a whole.

use std::{fmt, io};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};

use super::guard;
use crate::system;

/// A process group that is killed when this value is dropped. If this process is killed first, the guard
/// process kills the group.
#[derive(Debug)]
pub struct ProcessGroup(Pid);

impl ProcessGroup {
    /// Takes ownership of the group of a child that was just spawned with `process_group(0)`.
    pub fn led_by(child: u32) -> ProcessGroup {
        let group =
            ProcessGroup(Pid::from_raw(child.cast_signed()).expect("no process has the number 0"));
        guard::report('+', group.0);
        log::debug!("started {group}");
        group
    }

    /// Sends a signal to every process in the group. An empty group is not an error.
    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        match kill_process_group(self.0, signal) {
            // No process is left. macOS reports that as "not permitted".
            Ok(()) | Err(Errno::SRCH | Errno::PERM) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Sends SIGQUIT to the processes that have a handler for it, such as Go programs and the JVM. Other
    /// processes are skipped, because the signal would make them dump core.
    ///
    /// # Errors
    /// If the system has no `/proc`.
    pub(crate) fn request_thread_dump(&self) -> io::Result<()> {
        let handler = |entry: std::fs::DirEntry| {
            let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
            // Not rustix's `getpgid`, which assumes a positive result. Kernel threads are in group 0.
            let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
            let group: i32 = stat.rsplit_once(") ")?.1.split(' ').nth(2)?.parse().ok()?;
            if group != self.0.as_raw_nonzero().get() {
                return None;
            }
            let status = std::fs::read_to_string(entry.path().join("status")).ok()?;
            let caught = status
                .lines()
                .find_map(|line| line.strip_prefix("SigCgt:"))?;
            let caught = u64::from_str_radix(caught.trim(), 16).ok()?;
            (caught & (1 << (Signal::QUIT.as_raw() - 1)) != 0).then_some(pid)
        };
        for pid in std::fs::read_dir(system::procfs().ok_or(io::ErrorKind::Unsupported)?)?
            .flatten()
            .filter_map(handler)
        {
            kill_process(pid, Signal::QUIT)?;
        }
        Ok(())
    }

    /// Returns whether the group still has a process. Zombies count.
    pub fn exists(&self) -> bool {
        test_kill_process_group(self.0).is_ok()
    }
}

impl fmt::Display for ProcessGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "process group {}", self.0.as_raw_nonzero())
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        log::debug!("ending {self}");
        let _ = self.signal(Signal::KILL);
        guard::report('-', self.0);
    }
}
