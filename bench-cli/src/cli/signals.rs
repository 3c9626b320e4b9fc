//! Turns Ctrl-C, SIGTERM and SIGHUP into a request to stop.
//!
//! If SIGHUP was ignored when this process started, it stays ignored, so that `nohup` protects a sweep.

use std::sync::atomic::{AtomicBool, Ordering};

use bench_evidence::errln;
use bench_runner::signals;
use bench_sweep::supervise::stop::{Stop, StopSignal};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use tokio::sync::watch;

/// The exit status of an interrupted sweep: 128 + SIGINT.
pub(super) const INTERRUPTED: u8 = 130;

/// The notice that a command executing runs prints when it receives the first signal.
pub const STOPPING: &str = "stopping; finished runs are saved (press Ctrl-C again to quit now)";
/// The notice that a command following cluster jobs prints when it receives the first signal.
pub const DETACHING: &str = "detaching; nothing is stopped";

/// Whether every run has ended.
static RUNS_FINISHED: AtomicBool = AtomicBool::new(false);

/// Records that all runs have ended. A second signal then exits at once, since plots can be redrawn later.
pub(super) fn mark_runs_finished() {
    RUNS_FINISHED.store(true, Ordering::Relaxed);
}

/// Installs the signal handlers. The first signal prints `notice` and requests [`Stop::Soon`]; the second
/// requests [`Stop::Now`].
pub fn listen(notice: &'static str) -> std::io::Result<StopSignal> {
    let stopping = [SIGINT, SIGTERM]
        .into_iter()
        .chain((!signals::is_hup_ignored()).then_some(SIGHUP));
    let mut signals = Signals::new(stopping)?;
    signals::take_over();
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
                _ if RUNS_FINISHED.load(Ordering::Relaxed) => {
                    bench_source::clean_up();
                    std::process::exit(i32::from(INTERRUPTED))
                }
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
