//! Finds the line at which a thread spins, once that has ended the simulation.

use std::path::Path;

use nix::libc;
use nix::unistd::Pid;

use super::Kernel;
use super::thread::State;
use crate::platform::arch::Registers;
use crate::platform::memory::Memory;
use crate::platform::sites::SiteTable;
use crate::platform::syscall::types::Siginfo;
use crate::platform::{procfs, sys, tracee};

/// Enough to return from the library calls of a loop that waits for a variable.
const MAX_STEPS: usize = 20_000;
const MAX_FRAMES: usize = 32;

impl Kernel {
    /// Returns a phrase such as ` at main.go:30` for the thread that polls or runs, or else nothing. The program cannot
    /// continue afterwards.
    pub(super) fn spinning_place(&self) -> String {
        let poller = self
            .threads
            .iter()
            .find(|thread| thread.polls.has_large_steps());
        let thread = poller.or_else(|| {
            self.threads
                .iter()
                .find(|it| matches!(it.state, State::Running))
        });
        let line = thread.and_then(|thread| self.own_line(thread.pid, thread.tid));
        line.map(|line| format!(" at {line}")).unwrap_or_default()
    }

    fn own_line(&self, pid: Pid, tid: Pid) -> Option<String> {
        let executable = format!("/proc/{pid}/exe");
        let table =
            SiteTable::from_file(Path::new(&executable), self.options.machine.dependencies())?;
        let bias = procfs::auxiliary_vector(pid)(libc::AT_ENTRY)?.wrapping_sub(table.entry);
        let line = |address: u64| table.line_at(address.wrapping_sub(bias)).map(str::to_owned);
        if Registers::get(tid).is_err() {
            sys::queue_signal(pid, Some(tid), &Siginfo::new(libc::SIGSTOP, libc::SI_QUEUE)).ok()?;
            tracee::expect_stop(tid).ok()?;
        }
        let registers = Registers::get(tid).ok()?;
        let mut callers = registers.callers(Memory(tid)).take(MAX_FRAMES);
        let caller = callers.find_map(|address| line(address.wrapping_sub(1)));
        let mut steps = 0;
        let stepped = tracee::step_until(tid, || {
            steps += 1;
            let line = line(Registers::get(tid)?.instruction_pointer());
            Ok((line.is_some() || steps == MAX_STEPS).then_some(line))
        });
        stepped.ok().flatten().or(caller)
    }
}
