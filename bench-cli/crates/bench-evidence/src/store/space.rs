//! How much of the disk a run takes.

use std::io;
use std::path::Path;

use bench_harness::settings::Settings;
use indicatif::DecimalBytes;

use crate::options::usage::UsageError;

/// Estimates the size of a run's folder in bytes. The constants were measured on the echo, broadcast and
/// kafka workloads.
pub fn estimated_size(settings: &Settings, max_operations: Option<u64>) -> u64 {
    const BYTES_PER_RUN: f64 = 150e3;
    const BYTES_PER_OPERATION: f64 = 600.0;

    let operations = settings.rate * settings.time_limit.as_secs_f64();
    let operations = max_operations.map_or(operations, |max| operations.min(max as f64));
    // In a set workload, half of the operations are reads. On average, a read lists half of all values, and
    // it is written to two history files.
    let values = if settings.workload.is_set() {
        operations / 2.0
    } else {
        0.0
    };
    let reads = values * values * (values.max(1.0).log10() + 1.0);
    (BYTES_PER_RUN + BYTES_PER_OPERATION * operations + reads) as u64
}

/// Returns the free space in the file system of `directory`, which need not exist yet.
pub fn free_bytes(directory: &Path) -> io::Result<u64> {
    let directory = std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
    let existing = directory
        .ancestors()
        .find(|folder| folder.exists())
        .unwrap_or(Path::new("/"));
    let stat = rustix::fs::statvfs(existing)?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// Fails if a run of about `size` bytes cannot be stored in `directory`.
pub fn ensure_room(size: u64, directory: &Path) -> Result<(), UsageError> {
    ensure_within(size, free_bytes(directory).unwrap_or(u64::MAX))
}

fn ensure_within(size: u64, free: u64) -> Result<(), UsageError> {
    /// The size is only an estimate, so a run that is near the free space may start.
    const MAX_ERROR: u64 = 2;
    if size / MAX_ERROR <= free {
        return Ok(());
    }
    Err(UsageError::new(format!(
        "one run needs about {} on the disk, and {} are free; free some space, or lower --rate or --time-limit, which is \
         in seconds",
        DecimalBytes(size),
        DecimalBytes(free)
    )))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::challenge::maelstrom_defaults;

    #[test]
    fn estimates_are_near_measured_sizes() {
        for (workload, seconds, measured) in [
            ("echo", 5, 600e3),
            ("kafka", 5, 970e3),
            ("broadcast", 5, 1410e3),
            ("broadcast", 10, 5600e3),
            ("broadcast", 100, 441e6),
        ] {
            let settings = Settings {
                workload: workload.parse().unwrap(),
                rate: 200.0,
                time_limit: Duration::from_secs(seconds),
                ..maelstrom_defaults()
            };
            let ratio = estimated_size(&settings, None) as f64 / measured;
            assert!((0.7..1.4).contains(&ratio), "{workload} for {seconds} s");
        }
    }

    #[test]
    fn only_a_run_far_beyond_the_free_space_is_refused() {
        assert!(ensure_within(1_500, 1_000).is_ok());
        let refusal = ensure_within(7_000_000_000_000, 1_000_000_000).unwrap_err();
        assert!(
            refusal
                .to_string()
                .starts_with("one run needs about 7.00 TB")
        );
    }
}
