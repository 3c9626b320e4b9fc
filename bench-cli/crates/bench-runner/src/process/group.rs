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
        for member in self.members()? {
            if member.handles(Signal::QUIT) == Some(true) {
                kill_process(member.pid, Signal::QUIT)?;
            }
        }
        Ok(())
    }

    /// Adds up the processor time of all processes but the leader, in clock ticks. Those that have ended count too.
    pub(crate) fn ticks_of_children(&self) -> u64 {
        let ticks = |member: &Member| {
            let own = if member.pid == self.0 {
                0
            } else {
                member.own_ticks
            };
            own + member.reaped_ticks
        };
        self.members().unwrap_or_default().iter().map(ticks).sum()
    }

    fn members(&self) -> io::Result<Vec<Member>> {
        let entries = std::fs::read_dir(system::procfs().ok_or(io::ErrorKind::Unsupported)?)?;
        let processes = entries
            .flatten()
            .filter_map(|entry| Member::read(entry.path()));
        let group = u64::from(self.0.as_raw_nonzero().get().unsigned_abs());
        Ok(processes.filter(|process| process.group == group).collect())
    }

    /// Returns whether the group still has a process. Zombies count.
    pub fn exists(&self) -> bool {
        test_kill_process_group(self.0).is_ok()
    }
}

/// A process, as its folder in `/proc` describes it.
struct Member {
    folder: std::path::PathBuf,
    pid: Pid,
    /// Not from rustix's `getpgid`, which assumes a positive result. Kernel threads are in group 0.
    group: u64,
    own_ticks: u64,
    /// The processor time of the children that it has waited for.
    reaped_ticks: u64,
}

impl Member {
    fn read(folder: std::path::PathBuf) -> Option<Member> {
        let pid = Pid::from_raw(folder.file_name()?.to_str()?.parse().ok()?)?;
        let stat = std::fs::read_to_string(folder.join("stat")).ok()?;
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        // The numbers are those of proc_pid_stat(5).
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        Some(Member {
            pid,
            group: field(5)?,
            own_ticks: field(14)? + field(15)?,
            reaped_ticks: field(16)? + field(17)?,
            folder,
        })
    }

    fn handles(&self, signal: Signal) -> Option<bool> {
        let status = std::fs::read_to_string(self.folder.join("status")).ok()?;
        let caught = status
            .lines()
            .find_map(|line| line.strip_prefix("SigCgt:"))?;
        let caught = u64::from_str_radix(caught.trim(), 16).ok()?;
        Some(caught & (1 << (signal.as_raw() - 1)) != 0)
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
        if let Err(error) = self.signal(Signal::KILL) {
            log::debug!("{self} is not killed: {error}");
        }
        guard::report('-', self.0);
    }
}
