//! Tells a slow simulated run from a hung one. The runner touches its log while the simulated clock advances.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

/// Follows the modification time of a run's `jepsen.log`.
pub(super) struct Heartbeat {
    log: PathBuf,
    modified: Option<SystemTime>,
    /// When `modified` was last seen to change.
    seen: Instant,
}

impl Heartbeat {
    pub(super) fn new(log: PathBuf, now: Instant) -> Heartbeat {
        Heartbeat {
            log,
            modified: None,
            seen: now,
        }
    }

    /// Returns for how long the log has not changed.
    pub(super) fn silence(&mut self, now: Instant) -> Duration {
        let modified = self.log.metadata().and_then(|log| log.modified()).ok();
        if modified != self.modified {
            (self.modified, self.seen) = (modified, now);
        }
        now - self.seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_counts_from_the_last_change_of_the_log() {
        let folder = tempfile::tempdir().unwrap();
        let (path, start) = (folder.path().join("log"), Instant::now());
        let mut heartbeat = Heartbeat::new(path.clone(), start);
        let mut silence = |seconds| {
            heartbeat
                .silence(start + Duration::from_secs(seconds))
                .as_secs()
        };
        assert_eq!(silence(5), 5);
        let log = std::fs::File::create(path).unwrap();
        assert_eq!((silence(6), silence(100)), (0, 94));
        log.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        assert_eq!((silence(1000), silence(1001)), (0, 1));
    }
}
