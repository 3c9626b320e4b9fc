//! The API on systems without a simulated clock.

use std::process::{Command, ExitStatus};

use crate::{
    Input, LaunchOptions, Lookahead, LookaheadProgress, Output, SimulationError, Stack, Stall,
    StallEvent,
};

/// A stand-in for a simulated program. It has no values, since no program can be simulated on this system.
#[derive(Debug)]
pub enum Program {}

/// Checks whether programs can be simulated here.
///
/// # Errors
/// Always fails, since this system is not supported.
pub fn check() -> Result<(), SimulationError> {
    Err(SimulationError::NotSimulated(
        "simulated time needs Linux with glibc, on x86-64 or aarch64".to_owned(),
    ))
}

/// Returns false: address space randomization stays on.
pub fn has_fixed_addresses() -> bool {
    false
}

#[allow(missing_docs, clippy::missing_errors_doc)]
impl Program {
    /// Fails, since programs cannot be simulated on this system.
    pub fn start(_: Command, _: u64, _: u64, _: bool) -> Result<Program, SimulationError> {
        Err(check().expect_err("there is no simulation here"))
    }

    /// Fails, since programs cannot be simulated on this system.
    pub fn with_options(_: Command, _: LaunchOptions) -> Result<Program, SimulationError> {
        Err(check().expect_err("there is no simulation here"))
    }

    /// Asks the runtime to print the stacks of its threads.
    pub fn request_thread_dump(&mut self) {
        match *self {}
    }

    pub fn stacks(&self) -> Vec<Stack> {
        match *self {}
    }

    /// Limits how many more outputs the program may make before it is killed.
    pub fn kill_after(&mut self, _: Option<u64>) {
        match *self {}
    }

    /// Queues a stall.
    pub fn add_stall(&mut self, _: usize, _: Stall) {
        match *self {}
    }

    /// Returns the stalls that have begun.
    pub fn take_stall_events(&mut self) -> Vec<StallEvent> {
        match *self {}
    }

    /// Offsets the wall clock.
    pub fn set_wall_clock_offset(&mut self, _: i64) {
        match *self {}
    }

    /// Writes to the program's standard input.
    pub fn write(&mut self, _: &[u8]) {
        match *self {}
    }

    /// Returns how many bytes of input did not fit into the pipe yet.
    pub fn unread(&self) -> usize {
        match *self {}
    }

    /// Returns when the program next needs to run, in simulated nanoseconds.
    pub fn next_deadline(&self) -> Option<u64> {
        match *self {}
    }

    /// Sets the time, runs the program until all its threads block, and returns what it wrote.
    pub fn run(&mut self, _: u64) -> Result<Vec<Output>, SimulationError> {
        match *self {}
    }

    /// Like [`Program::run`], but may go on to later inputs and deadlines.
    pub fn run_ahead<'a>(
        &mut self,
        _: u64,
        _: Lookahead<'_, impl Iterator<Item = Input<'a>>>,
    ) -> Result<LookaheadProgress, SimulationError> {
        match *self {}
    }

    /// Returns the exit status of the first process, if it has ended.
    pub fn status(&self) -> Option<ExitStatus> {
        match *self {}
    }
}
