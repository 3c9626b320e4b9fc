//! A minimal init, for when this program is PID 1 of a container.
//!
//! PID 1 adopts orphaned processes. Unless it reaps them, they remain as zombies and keep their process
//! groups alive. So this program runs itself again as a child, and PID 1 only forwards signals and reaps.

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitCode};
use std::{env, io};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::signals::SIGNAL_EXIT_BASE;

/// If this process is PID 1, runs the program again as a child and returns the child's exit status. Returns
/// `None` otherwise, or if the child cannot be spawned.
pub fn run() -> Option<ExitCode> {
    if std::process::id() != 1 {
        return None;
    }
    let (child, signals) = start()
        .inspect_err(|error| log::warn!("cannot start a child: {error}"))
        .ok()?;
    let child = Pid::from_child(&child);
    std::thread::spawn(move || forward(signals, child));
    loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((pid, status))) if pid == child => {
                let signal = status
                    .terminating_signal()
                    .map(|signal| SIGNAL_EXIT_BASE + signal);
                let status = status
                    .exit_status()
                    .or(signal)
                    .and_then(|status| u8::try_from(status).ok());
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
    program
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments);
    // Give the child its own process group, so that it receives Ctrl-C only once, when this process forwards
    // it.
    let child = program.process_group(0).spawn()?;
    Ok((child, Signals::new([SIGINT, SIGTERM, SIGHUP])?))
}

fn forward(mut signals: Signals, child: Pid) {
    for signal in signals.forever() {
        // An error means that the child has just exited.
        let _ = Signal::from_named_raw(signal).map(|signal| kill_process(child, signal));
    }
}
