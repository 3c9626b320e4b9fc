//! Process 1, as which a container starts its program.
//!
//! The system gives it the children of processes that have ended. If it does not wait for them, they never go
//! away, and neither do their process groups. So this program runs itself again as a child, and only waits.

use std::env;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitCode};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

/// The exit status of a process that a signal ended is the signal's number and this, as in shells.
const SIGNALLED: i32 = 128;

/// Runs this program as a child if this is process 1, and returns the child's exit status. `None` if it is
/// not, or if no child can be started.
pub fn run() -> Option<ExitCode> {
    if std::process::id() != 1 {
        return None;
    }
    let (child, signals) = start().inspect_err(|error| log::warn!("cannot start a child: {error}")).ok()?;
    let child = Pid::from_child(&child);
    std::thread::spawn(move || forward(signals, child));
    loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((pid, status))) if pid == child => {
                let signal = status.terminating_signal().map(|signal| SIGNALLED + signal);
                let status = status.exit_status().or(signal).and_then(|status| u8::try_from(status).ok());
                return Some(status.map_or(ExitCode::FAILURE, ExitCode::from));
            }
            Ok(_) | Err(Errno::INTR) => {}
            Err(_) => return Some(ExitCode::FAILURE),
        }
    }
}

fn start() -> io::Result<(Child, Signals)> {
    let mut arguments = env::args_os();
    let mut program = Command::new(env::current_exe()?);
    program.arg0(arguments.next().unwrap_or_default()).args(arguments);
    // In a group of its own, a Ctrl-C reaches the child once, by way of this process.
    let child = program.process_group(0).spawn()?;
    Ok((child, Signals::new([SIGINT, SIGTERM, SIGHUP])?))
}

fn forward(mut signals: Signals, child: Pid) {
    for signal in signals.forever() {
        // An error means that it has just ended.
        let _ = Signal::from_named_raw(signal).map(|signal| kill_process(child, signal));
    }
}
