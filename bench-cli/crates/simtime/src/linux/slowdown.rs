//! Stretches the limits in real time on a very slow machine, such as an emulated one.

use std::sync::LazyLock;
use std::time::Duration;

use nix::time::ClockId;

/// A machine whose probe takes at most this long keeps the usual limits.
const USUAL_PROBE: Duration = Duration::from_micros(40);
const PROBES: usize = 20;
const MAX_SLOWDOWN: f64 = 50.0;

static SLOWDOWN: LazyLock<f64> = LazyLock::new(|| {
    let used = || {
        ClockId::CLOCK_THREAD_CPUTIME_ID
            .now()
            .map(Duration::from)
            .unwrap_or_default()
    };
    let probe = |_| {
        let before = used();
        let _ = std::fs::read("/proc/self/stat");
        used().saturating_sub(before)
    };
    let fastest = (0..PROBES).map(probe).min().unwrap_or_default();
    // The threshold is generous, so scale against a quarter of it.
    if fastest > USUAL_PROBE {
        (4.0 * fastest.div_duration_f64(USUAL_PROBE)).min(MAX_SLOWDOWN)
    } else {
        1.0
    }
});

/// Returns how long this machine may take for what a usual one does within `limit`.
pub fn scaled(limit: Duration) -> Duration {
    limit.mul_f64(*SLOWDOWN)
}
