//! Writes a program's system calls to a file, if `SIMTIME_TRACE` asks for that.
//!
//! The trace only observes. Threads are resumed with `PTRACE_SYSCALL`, so they also stop at the entry and exit of each
//! call, passed ones included. The rest of the kernel never sees those stops, so the run stays the same.

use std::collections::HashMap;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, Write as _};

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::Kernel;
use crate::platform::arch::Registers;
use crate::platform::memory::Memory;
use crate::platform::sys;
use crate::platform::syscall::format;
use crate::platform::tracee::{self, WaitEvent};

/// The event messages of the two kinds of syscall-stop, since Linux 5.3.
const SYSCALL_ENTRY: i64 = 1;
const SYSCALL_EXIT: i64 = 2;

/// The trace of one program.
pub struct Trace {
    /// Unbuffered, so that the trace is complete if the tracer hangs or is killed.
    file: File,
    /// The call that each thread is in.
    calls: HashMap<Pid, OpenCall>,
    /// The first write that failed.
    error: Option<io::Error>,
}

struct OpenCall {
    registers: Registers,
    /// Whether the call has been written as unfinished.
    is_shown: bool,
}

impl Trace {
    pub fn new(file: File) -> Trace {
        Trace {
            file,
            calls: HashMap::new(),
            error: None,
        }
    }

    /// Writes a line for a thread, which is given by its virtual ID.
    pub fn write(&mut self, now: u64, id: i32, text: impl Display) {
        let line = format!("{} {id} {text}\n", format::seconds(now));
        if self.error.is_none() {
            self.error = self.file.write_all(line.as_bytes()).err();
        }
    }

    /// Fails if a line could not be written.
    pub fn ensure_written(&self) -> io::Result<()> {
        self.error.as_ref().map_or(Ok(()), |error| {
            Err(io::Error::other(format!("cannot write its trace: {error}")))
        })
    }
}

impl Kernel {
    /// Resumes a thread, and delivers `signal` unless it is 0.
    pub(super) fn resume(&mut self, tid: Pid, signal: i32) -> nix::Result<()> {
        if signal != 0 {
            self.trace_event(tid, format_args!("--- signal {signal}"));
        }
        if self.trace.is_some() {
            sys::resume_until_syscall(tid, signal)
        } else {
            sys::resume(tid, signal)
        }
    }

    /// Like [`tracee::wait`], but records and skips the stops that only the trace needs.
    pub(super) fn wait_and_trace(&mut self, tid: Pid) -> Option<WaitEvent> {
        loop {
            let stop = tracee::wait(tid);
            if stop != Some(WaitEvent::Syscall) || self.trace.is_none() {
                return stop;
            }
            // If a request fails, the thread has been killed, which the next wait reports.
            match (ptrace::getevent(tid), Registers::get(tid)) {
                (Ok(SYSCALL_ENTRY), Ok(registers)) => self.trace_entry(tid, registers),
                (Ok(SYSCALL_EXIT), Ok(registers)) => self.trace_result(tid, registers.result()),
                _ => {}
            }
            let _ = self.resume(tid, 0);
        }
    }

    pub(super) fn trace_event(&mut self, tid: Pid, text: impl Display) {
        if let Some(trace) = &mut self.trace {
            trace.write(self.clock.now(), self.ids.to_virtual(tid.as_raw()), text);
        }
    }

    pub(super) fn trace_entry(&mut self, tid: Pid, registers: Registers) {
        let Some(trace) = &mut self.trace else { return };
        trace.calls.insert(
            tid,
            OpenCall {
                registers,
                is_shown: false,
            },
        );
        // These calls do not return to the memory that holds their arguments.
        if matches!(
            &*tracee::call_name(registers.number()),
            "execve" | "execveat" | "exit" | "exit_group"
        ) {
            self.trace_unfinished(tid);
        }
    }

    pub fn trace_result(&mut self, tid: Pid, result: i64) {
        if let Some(call) = self
            .trace
            .as_mut()
            .and_then(|trace| trace.calls.remove(&tid))
        {
            self.trace_event(tid, format::call(Memory(tid), call.registers, Some(result)));
        }
    }

    /// Writes the call that a thread is held in, if any, unless it has been written before.
    pub(super) fn trace_unfinished(&mut self, tid: Pid) {
        let call = self
            .trace
            .as_mut()
            .and_then(|trace| trace.calls.get_mut(&tid));
        if let Some(call) = call.filter(|call| !call.is_shown) {
            call.is_shown = true;
            let text = format::call(Memory(tid), call.registers, None);
            self.trace_event(tid, text);
        }
    }

    /// Writes `text` in place of the result of a thread's call, which the call never returns.
    pub(super) fn trace_replaced_call(&mut self, tid: Pid, text: impl Display) {
        self.trace
            .iter_mut()
            .for_each(|trace| _ = trace.calls.remove(&tid));
        self.trace_event(tid, text);
    }

    /// Records that a process has started a new executable.
    pub(super) fn trace_image(&mut self, pid: Pid) {
        if self.trace.is_none() {
            return;
        }
        let executable = std::fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
        let go = if self.process(pid).go.is_some() {
            ", a known version of Go"
        } else {
            ""
        };
        self.trace_replaced_call(pid, format_args!("--- runs {}{go}", executable.display()));
    }
}
