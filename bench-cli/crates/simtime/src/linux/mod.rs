//! [`Program`] on Linux.

mod arch;
mod backtrace;
mod breakpoints;
mod clock;
mod descriptor;
mod executable_cache;
mod filter;
mod image;
mod kernel;
mod memory;
mod obstacle;
mod procfs;
mod runtimes;
mod scm_rights;
mod sites;
mod slowdown;
mod stdio;
mod sys;
mod syscall;
mod syscall_buffer;
mod tracee;
mod waiter_table;
mod watchdog;

use std::fmt;
use std::process::{Command, ExitStatus};

use nix::sys::personality::{self, Persona};

use self::kernel::Kernel;
use crate::{
    Input, LaunchOptions, Lookahead, LookaheadProgress, Output, SimulationError, Stack, Stall,
    StallEvent,
};

/// A program under a simulated clock. Dropping it kills it.
///
/// All calls must come from the thread that started it, since that thread is the tracer.
pub struct Program(Box<Kernel>);

/// Checks whether programs can be simulated here.
///
/// # Errors
/// Fails if this system does not allow tracing.
pub fn check() -> Result<(), SimulationError> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", "read line"]);
    let mut program = Program::start(shell, 0, 0, false)?;
    program.run(0)?;
    program.write(b"\n");
    program.run(0)?;
    match program.status() {
        Some(_) => Ok(()),
        None => Err(SimulationError::NotSimulated(
            "a traced shell did not exit".to_owned(),
        )),
    }
}

/// Returns whether address space randomization can be switched off. Some containers refuse that, and runs of
/// programs whose behaviour depends on addresses are then not reproducible.
pub fn has_fixed_addresses() -> bool {
    // `personality` affects only the calling thread, so try it on a temporary one.
    std::thread::spawn(|| personality::set(Persona::ADDR_NO_RANDOMIZE).is_ok())
        .join()
        .unwrap_or(false)
}

impl Program {
    /// Starts a program on a machine of its own. [`LaunchOptions`] describes the arguments.
    ///
    /// # Errors
    /// If the program cannot be run, or this system does not allow tracing it.
    pub fn start(
        command: Command,
        now: u64,
        seed: u64,
        counts_outputs: bool,
    ) -> Result<Program, SimulationError> {
        Program::with_options(
            command,
            LaunchOptions {
                now,
                seed,
                counts_outputs,
                ..LaunchOptions::default()
            },
        )
    }

    /// Starts a program, and holds it before its first instruction.
    ///
    /// # Errors
    /// If the program cannot be run, or this system does not allow tracing it.
    pub fn with_options(
        command: Command,
        options: LaunchOptions,
    ) -> Result<Program, SimulationError> {
        Kernel::start(command, options).map(|kernel| Program(Box::new(kernel)))
    }

    /// Writes to the program's standard input. The program reads the bytes when it next [runs](Program::run).
    pub fn write(&mut self, bytes: &[u8]) {
        self.0.write_input(bytes);
    }

    /// Returns how many bytes of input did not fit into the pipe yet.
    pub fn unread(&self) -> usize {
        self.0.stdio.backlog()
    }

    /// Returns when the program next needs to run, in simulated nanoseconds, or `None` if it waits for input.
    pub fn next_deadline(&self) -> Option<u64> {
        self.0.next_deadline()
    }

    /// Sets the time, and runs the program until all its threads block. Returns what it wrote.
    ///
    /// # Errors
    /// If the program does something that is not simulated, or its machine is cancelled.
    pub fn run(&mut self, now: u64) -> Result<Vec<Output>, SimulationError> {
        self.0.run(now)?;
        Ok(self.0.stdio.take_output())
    }

    /// Like [`Program::run`], but first writes the first input if it is due at `now`.
    ///
    /// Where that is faster, the program goes on to later inputs and deadlines. The result is the same as if it had
    /// been run for each of them.
    ///
    /// # Errors
    /// As for [`Program::run`].
    pub fn run_ahead<'a>(
        &mut self,
        now: u64,
        ahead: Lookahead<'_, impl Iterator<Item = Input<'a>>>,
    ) -> Result<LookaheadProgress, SimulationError> {
        self.0.run_ahead(now, ahead)
    }

    /// Lets the program make this many more outputs, and kills it before the next one. An output is a write to
    /// standard output, or a change of a file. `None` removes the limit.
    pub fn kill_after(&mut self, outputs: Option<u64>) {
        self.0.outputs_left = outputs;
    }

    /// Sends SIGQUIT to the processes that handle it. Go and the JVM print their stacks when they next run.
    pub fn request_thread_dump(&mut self) {
        self.0.request_thread_dump();
    }

    /// Returns where the blocked threads wait, in executables that have the user's lines in DWARF.
    pub fn stacks(&self) -> Vec<Stack> {
        self.0.stacks()
    }

    /// Queues a stall, which needs [`LaunchOptions::has_stalls`]. `index` identifies it in its [`StallEvent`].
    ///
    /// Stalls at one location begin in the order of their start times. Threads are stalled for at most half of
    /// any second in total; further stalls are postponed.
    pub fn add_stall(&mut self, index: usize, stall: Stall) {
        if self.0.options.has_stalls {
            self.0.stalls.add(index, stall);
        }
    }

    /// Returns the stalls that have begun since the last call.
    pub fn take_stall_events(&mut self) -> Vec<StallEvent> {
        std::mem::take(&mut self.0.stall_events)
    }

    /// Sets how far the program's `CLOCK_REALTIME` is ahead of the machine's. That moves absolute timers on this
    /// clock, so [`Program::next_deadline`] may change.
    pub fn set_wall_clock_offset(&mut self, nanos: i64) {
        self.0.set_wall_clock_offset(nanos);
    }

    /// Returns the exit status of the first process, if it has ended.
    pub fn status(&self) -> Option<ExitStatus> {
        self.0.status
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Program")
            .field("status", &self.0.status)
            .field("threads", &self.0.threads)
            .finish()
    }
}
