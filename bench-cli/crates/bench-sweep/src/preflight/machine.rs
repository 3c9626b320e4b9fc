//! Checks disk space, cores, timers and the wall clock.

use std::num::NonZeroUsize;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use bench_evidence::parallel;
use bench_evidence::store::space::free_bytes;
use bench_harness::plural::count;
use bench_runner::system::IS_LINUX;

use super::{CheckResult, Severity};

/// The approximate size of the files that one Maelstrom run writes.
const BYTES_PER_RUN: u64 = 15 << 20;
/// The maximum median delay of a timer. Timers that fire later cannot deliver messages on time.
const MAX_TIMER_LATENESS: Duration = Duration::from_millis(2);

/// Checks that the file system of `directory`, which need not exist yet, has space for `runs` runs.
pub fn disk(directory: &Path, runs: usize) -> CheckResult {
    let shown = directory.display();
    let free = match free_bytes(directory) {
        Ok(free) => free,
        Err(error) => {
            let text = format!("cannot find out how much space {shown} has: {error}");
            return CheckResult::fault("disk", text, format!("df -h {shown}")).softened();
        }
    };
    let needed = BYTES_PER_RUN.saturating_mul(runs as u64);
    let need = if runs == 1 { "needs" } else { "need" };
    let runs = count(runs, "run");
    let text = format!(
        "{} MB free for {shown}; {runs} {need} up to {} MB",
        free >> 20,
        needed >> 20
    );
    if free < needed {
        CheckResult::fault(
            "disk",
            text,
            "free some space, or use another --out or --keep failed",
        )
    } else {
        CheckResult::fine("disk", text)
    }
}

/// Checks that the machine has a core for each parallel run.
pub fn cores(jobs: NonZeroUsize) -> CheckResult {
    let cores = parallel::cores().get();
    if jobs.get() > cores {
        let text = format!(
            "{} for {jobs} parallel runs, which would slow each other down",
            count(cores, "core")
        );
        CheckResult::fault("cores", text, format!("--jobs {cores}")).softened()
    } else {
        CheckResult::fine(
            "cores",
            format!("{cores} for {}", count(jobs.get(), "parallel run")),
        )
    }
}

/// Checks that timers fire on time, by measuring the median overshoot of 21 short sleeps.
pub fn timers() -> CheckResult {
    const SLEEP: Duration = Duration::from_millis(1);
    let mut lateness: Vec<Duration> = (0..21).map(|_| measure_overshoot(SLEEP)).collect();
    lateness.sort_unstable();
    assess_timers(lateness[lateness.len() / 2])
}

/// Sleeps for `duration`, and returns how much longer that took.
fn measure_overshoot(duration: Duration) -> Duration {
    let begun = Instant::now();
    std::thread::sleep(duration);
    begun.elapsed().saturating_sub(duration)
}

fn assess_timers(median: Duration) -> CheckResult {
    let text = format!("timers are {} µs late (median)", median.as_micros());
    if median <= MAX_TIMER_LATENESS {
        return CheckResult::fine("timers", text);
    }
    let text = format!("{text}; measured latencies include that delay");
    let remedy = match bench_runner::runner::probe::can_simulate() {
        Ok(()) => "stop other programs on this machine, or use --engine simulated",
        Err(_) => "stop other programs on this machine",
    };
    CheckResult {
        severity: Severity::Note,
        ..CheckResult::fault("timers", text, remedy)
    }
}

/// Checks that the wall clock shows a plausible date and advances as fast as the monotonic clock.
///
/// The wall clock timestamps rows and logs; latencies use the monotonic clock.
pub fn clock() -> CheckResult {
    const SAMPLE_PERIOD: Duration = Duration::from_millis(100);
    let (begun, wall) = (Instant::now(), SystemTime::now());
    std::thread::sleep(SAMPLE_PERIOD);
    // Read both clocks back to back: being descheduled in between would look like drift.
    let (now, elapsed) = (SystemTime::now(), begun.elapsed());
    assess_clock(elapsed, now.duration_since(wall).ok(), now)
}

/// Checks a sample of the wall clock. While the monotonic clock advanced by `elapsed`, the wall clock
/// advanced by `wall` (`None` if it went backwards) and ended at `now`.
fn assess_clock(elapsed: Duration, wall: Option<Duration>, now: SystemTime) -> CheckResult {
    /// The maximum difference between the two clocks. Gradual adjustment by NTP causes far less.
    const MAX_DRIFT: Duration = Duration::from_millis(10);
    /// The earliest plausible time: 2025-01-01 UTC, which is before this program was written.
    const MIN_UNIX_TIME: Duration = Duration::from_secs(1_735_689_600);
    let remedy = if IS_LINUX {
        "sudo timedatectl set-ntp true"
    } else {
        "sudo sntp -sS time.apple.com"
    };
    let fault = |text: String| CheckResult::fault("clock", text, remedy).softened();
    if now
        .duration_since(SystemTime::UNIX_EPOCH)
        .is_ok_and(|since| since < MIN_UNIX_TIME)
    {
        return fault(
            "the wall clock shows a time before 2025; logs will have wrong dates".to_owned(),
        );
    }
    match wall {
        Some(wall) if wall.abs_diff(elapsed) <= MAX_DRIFT => CheckResult::fine(
            "clock",
            "the wall clock is as fast as the monotonic clock".to_owned(),
        ),
        wall => {
            let went = wall.map_or("went backwards".to_owned(), |wall| {
                format!("advanced by {} ms", wall.as_millis())
            });
            fault(format!(
                "the wall clock {went} while {} ms passed; latencies are right, since the monotonic clock \
                 measures them, but the times in logs are not",
                elapsed.as_millis()
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_that_is_too_small_is_found_before_its_folder_exists() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("not/yet");
        assert_eq!(disk(&place, 0).severity, Severity::Fine);
        let full = disk(&place, usize::MAX);
        assert!(full.is_fault() && full.remedy.unwrap().contains("--keep failed"));
        assert!(!place.exists());
    }

    #[test]
    fn more_runs_than_cores_and_late_timers_are_noted() {
        assert_eq!(cores(NonZeroUsize::MIN).severity, Severity::Fine);
        assert_eq!(cores(NonZeroUsize::MAX).severity, Severity::Note);
        assert_eq!(
            assess_timers(Duration::from_micros(150)).severity,
            Severity::Fine
        );
        assert_eq!(
            assess_timers(Duration::from_millis(15)).severity,
            Severity::Note
        );
    }

    #[test]
    fn a_clock_that_jumps_or_is_not_set_is_noted_with_the_fix() {
        let ms = Duration::from_millis;
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
        assert_eq!(
            assess_clock(ms(100), Some(ms(101)), now).severity,
            Severity::Fine
        );
        for (wall, now, said) in [
            (
                Some(ms(3_600_100)),
                now,
                "advanced by 3600100 ms while 100 ms passed",
            ),
            (Some(ms(0)), now, "advanced by 0 ms"),
            (None, now, "went backwards"),
            (Some(ms(100)), SystemTime::UNIX_EPOCH, "before 2025"),
        ] {
            let finding = assess_clock(ms(100), wall, now);
            assert!(
                finding.severity == Severity::Note && finding.text.contains(said),
                "{finding}"
            );
            assert!(finding.remedy.unwrap().contains(if IS_LINUX {
                "timedatectl"
            } else {
                "sntp"
            }));
        }
    }
}
