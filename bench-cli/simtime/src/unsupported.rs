//! Where no program can be simulated.

use std::process::{Command, ExitStatus};

use crate::{Error, Output};

/// There is none here.
#[derive(Debug)]
pub enum Program {}

/// Whether programs can be simulated here.
///
/// # Errors
/// Always.
pub fn check() -> Result<(), Error> {
    Err(Error::NotSimulated("it needs Linux on x86-64 with glibc".to_owned()))
}

/// Whether programs run at the same addresses in each run.
pub fn has_fixed_addresses() -> bool {
    false
}

#[allow(missing_docs, clippy::missing_errors_doc)]
impl Program {
    pub fn start(_: Command, _: u64, _: u64, _: bool) -> Result<Program, Error> {
        Err(check().expect_err("there is no simulation here"))
    }

    pub fn kill_after(&mut self, _: Option<u64>) {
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
