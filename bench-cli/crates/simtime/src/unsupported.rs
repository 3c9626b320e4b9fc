//! The API on systems without a simulated clock.

use std::process::{Command, ExitStatus};

use crate::{Error, Options, Output, Stall, StallEvent};

/// Uninhabited: no program can be started.
#[derive(Debug)]
pub enum Program {}

/// Checks whether programs can be simulated here.
///
/// # Errors
/// Always.
pub fn check() -> Result<(), Error> {
    Err(Error::NotSimulated("it needs Linux on x86-64 with glibc".to_owned()))
}

/// Returns false: address space randomization stays on.
pub fn has_fixed_addresses() -> bool {
    false
}

#[allow(missing_docs, clippy::missing_errors_doc)]
impl Program {
    pub fn start(_: Command, _: u64, _: u64, _: bool) -> Result<Program, Error> {
        Err(check().expect_err("there is no simulation here"))
    }

    pub fn with_options(_: Command, _: Options) -> Result<Program, Error> {
        Err(check().expect_err("there is no simulation here"))
    }

    pub fn kill_after(&mut self, _: Option<u64>) {
        match *self {}
    }

    pub fn add_stall(&mut self, _: usize, _: Stall) {
        match *self {}
    }

    pub fn take_stall_events(&mut self) -> Vec<StallEvent> {
        match *self {}
    }

    pub fn set_wall_clock_offset(&mut self, _: i64) {
        match *self {}
    }

    pub fn write(&mut self, _: &[u8]) {
        match *self {}
    }

    pub fn unread(&self) -> usize {
        match *self {}
    }

    pub fn next_deadline(&self) -> Option<u64> {
        match *self {}
    }

    pub fn run(&mut self, _: u64) -> Result<Vec<Output>, Error> {
        match *self {}
    }

    pub fn status(&self) -> Option<ExitStatus> {
        match *self {}
    }
}
