//! Lets a short run tell its sweep how many messages the nodes have sent, while the run goes on. No result depends on this.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::budget::MessageCount;

const FILE: &str = "early-count.json";

/// Fewer messages may be a greeting among all nodes, or a burst at the start.
const MIN_MESSAGES: u64 = 7_500;

/// The count is written again after this many further messages.
const MESSAGES_PER_REPORT: u64 = 500;

/// The rate that counts as a flood. It is over three times the highest limit of a challenge.
pub const FLOOD_MSGS_PER_OP: f64 = 100.0;

/// A complete short run gives a better estimate, so the sweep waits this long for it, unless the node floods.
const PATIENCE: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The messages between nodes in a run that is still going on.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct EarlyCount {
    pub messages: u64,
    /// The time since the first operation.
    pub elapsed_ms: u64,
    /// The operations per second that the clients are asked to make.
    pub rate: f64,
}

impl EarlyCount {
    /// Errs on the low side, since it assumes that clients keep their rate, even during the recovery.
    pub fn msgs_per_op(self) -> f64 {
        let operations = self.rate * self.elapsed_ms as f64 / 1e3;
        self.messages as f64 / operations.max(1.0)
    }

    pub fn is_flood(self) -> bool {
        self.msgs_per_op() >= FLOOD_MSGS_PER_OP
    }

    fn read(directory: &Path) -> Option<EarlyCount> {
        serde_json::from_slice(&std::fs::read(directory.join(FILE)).ok()?).ok()
    }
}

/// Writes the count of a run into its directory from time to time.
#[derive(Debug, Default)]
pub struct Reporter {
    reported: u64,
}

impl Reporter {
    pub fn update(
        &mut self,
        message_count: MessageCount,
        rate: f64,
        directory: &Path,
    ) -> io::Result<()> {
        if message_count.messages < MIN_MESSAGES.max(self.reported + MESSAGES_PER_REPORT) {
            return Ok(());
        }
        self.reported = message_count.messages;

        let count = EarlyCount {
            messages: message_count.messages,
            elapsed_ms: message_count.elapsed_ms,
            rate,
        };
        std::fs::write(directory.join(FILE), serde_json::to_vec(&count)?)
    }
}

/// Passes the count of a run in one of the `directories` to `on_count` again and again, until the sender of `end` is dropped.
pub fn watch(
    directories: impl Fn() -> Vec<PathBuf>,
    end: &Receiver<()>,
    on_count: impl Fn(EarlyCount),
) {
    let start = Instant::now();
    while end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if let Some(count) = directories().iter().find_map(|run| EarlyCount::read(run))
            && (count.is_flood() || start.elapsed() >= PATIENCE)
        {
            on_count(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_greeting_is_not_reported_and_a_plain_miss_is_no_flood() {
        let run = tempfile::tempdir().unwrap();
        let mut reporter = Reporter::default();

        for (messages, elapsed_ms, is_flood) in [
            (1_200, 1, None),
            (8_000, 400, Some(true)),
            (18_000, 3_000, Some(false)),
        ] {
            let message_count = MessageCount {
                messages,
                elapsed_ms,
                ..MessageCount::default()
            };
            reporter.update(message_count, 100.0, run.path()).unwrap();
            let count = EarlyCount::read(run.path());
            assert_eq!(count.map(EarlyCount::is_flood), is_flood, "{messages}");
        }
    }
}
