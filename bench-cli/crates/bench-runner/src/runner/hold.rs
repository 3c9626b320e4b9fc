//! Lets a sweep hold a run in real time between its set-up and its first operation.
//!
//! Launching a cluster takes all of two cores. Beside the operations of other runs, nodes start up to 45 ms further
//! apart. Their timers keep these offsets, which can add a whole period to a hop although no message is late. So a
//! sweep launches all clusters of a launch group before any of them begins.

use std::path::Path;
use std::time::{Duration, Instant};

use bench_harness::settings::Settings;

use crate::process::orphans;
use crate::signals;

/// The run waits while its directory has this file.
pub const FILE: &str = "hold";

const POLL: Duration = Duration::from_millis(2);

/// Ends the wait for a sweep that has died.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// Returns how long a run should wait at most. A node that sends while it is idle sends during the wait, too.
pub fn patience(settings: &Settings) -> Duration {
    const MAX_SHARE: f64 = 1.0 / 30.0;
    // Short trial runs should get launch groups as large as those of full runs.
    (settings.time_limit + settings.recovery)
        .mul_f64(MAX_SHARE)
        .max(Duration::from_secs(1))
}

/// Waits until the sweep releases the run in `directory`. Returns how long that took.
pub(super) fn wait(directory: &Path) -> Duration {
    let (file, begin) = (directory.join(FILE), Instant::now());
    while orphans::is_marked()
        && file.exists()
        && begin.elapsed() < MAX_WAIT
        && !signals::has_arrived()
    {
        std::thread::sleep(POLL);
    }
    begin.elapsed()
}
