//! Lets a sweep hold a run in real time between its set-up and its first operation.
//!
//! Launching a cluster takes all of two cores. Beside the operations of other runs, nodes start up to 45 ms further
//! apart. Their timers keep these offsets, which can add a whole period to a hop although no message is late. So a
//! sweep launches all clusters of a wave before any of them begins.

use std::path::Path;
use std::time::{Duration, Instant};

use bench_harness::settings::Settings;

use crate::process::orphans;
use crate::signals;

/// The run waits while its directory has this file.
pub const FILE: &str = "hold";

const POLL: Duration = Duration::from_millis(2);

/// A node that sends while it is idle sends during the wait, too. This bounds the wait as a share of the run.
const MAX_SHARE: f64 = 1.0 / 30.0;

/// Waits until the sweep releases the run in `directory`. Returns how long that took.
pub(super) fn wait(directory: &Path, settings: &Settings) -> Duration {
    let (file, begin) = (directory.join(FILE), Instant::now());
    let longest = (settings.time_limit + settings.recovery).mul_f64(MAX_SHARE);
    while orphans::is_marked() && file.exists() && begin.elapsed() < longest && !signals::has_arrived() {
        std::thread::sleep(POLL);
    }
    begin.elapsed()
}
