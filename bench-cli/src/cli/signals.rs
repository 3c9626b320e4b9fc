//! Turns Ctrl-C, SIGTERM and SIGHUP into a request to stop.
//!
//! A SIGHUP that this process was started to ignore stays ignored, so that `nohup` protects a sweep.

use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use bench_sweep::supervise::stop::{Stop, StopSignal};
use bench_test::errln;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use tokio::sync::watch;

/// The exit status of an interrupted sweep: 128 + SIGINT.
pub(super) const INTERRUPTED: u8 = 130;

/// What a user reads after the first signal of a command that executes runs.
pub const STOPPING: &str = "stopping; finished runs are saved (press Ctrl-C again to quit now)";
/// The same of a command that follows runs elsewhere.
pub const DETACHING: &str = "detaching; nothing is stopped";

/// Whether every run has ended.
static NOTHING_RUNS: AtomicBool = AtomicBool::new(false);

/// Every run has ended, so from now on the second signal ends this process: plots can be drawn again.
pub(super) fn nothing_runs() {
    NOTHING_RUNS.store(true, Ordering::Relaxed);
}

/// From now on the first of these signals prints `notice` and asks runs to stop soon, the second to stop now.
///
/// # Errors
/// If the system refuses to have its signals handled.
pub fn listen(notice: &'static str) -> std::io::Result<StopSignal> {
    let stopping = [SIGINT, SIGTERM].into_iter().chain((!ignores_hang_ups()).then_some(SIGHUP));
    let mut signals = Signals::new(stopping)?;
    let (sender, receiver) = watch::channel(Stop::No);
    std::thread::spawn(move || {
        let mut stops = [Stop::Soon, Stop::Now].into_iter();
        for _ in signals.forever() {
            match stops.next() {
                Some(Stop::Soon) => {
                    errln!("{notice}");
                    log::info!("asked to stop");
                    sender.send_replace(Stop::Soon);
                }
                _ if NOTHING_RUNS.load(Ordering::Relaxed) => std::process::exit(i32::from(INTERRUPTED)),
                Some(stop) => {
                    log::info!("asked to stop at once");
                    sender.send_replace(stop);
                }
                None => {}
            }
        }
    });
    Ok(StopSignal::new(receiver))
}

/// Whether this process inherited that SIGHUP is ignored. A shell that sends it to itself inherits that, too,
/// and then survives.
fn ignores_hang_ups() -> bool {
    let shell = Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).status();
    shell.is_ok_and(|status| status.success())
}
