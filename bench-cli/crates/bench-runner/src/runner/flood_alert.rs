//! Lets a short run tell its sweep of a flood while the run goes on. No result depends on this.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use super::budget::Tally;

const FILE: &str = "flood.json";

/// Fewer messages may be a greeting among all nodes, or a burst at the start.
const MIN_MESSAGES: u64 = 7_500;

/// The rate that counts as a flood. It is over three times the highest limit of a challenge.
pub const MESSAGES_PER_OPERATION: f64 = 100.0;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns whether the messages so far are a flood, for clients that make `rate` operations per second.
pub(super) fn is_plain(tally: Tally, rate: f64) -> bool {
    let operations = rate * tally.elapsed_ms as f64 / 1e3;
    tally.messages >= MIN_MESSAGES && tally.messages as f64 >= MESSAGES_PER_OPERATION * operations
}

pub(super) fn raise(directory: &Path, tally: Tally) -> std::io::Result<()> {
    std::fs::write(directory.join(FILE), serde_json::to_vec(&tally)?)
}

/// Waits for a flood in one of the `directories` of runs. Returns `None` once the sender of `end` is dropped.
pub fn wait(directories: impl Fn() -> Vec<PathBuf>, end: &Receiver<()>) -> Option<Tally> {
    while end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if let Some(tally) = directories().iter().find_map(|directory| read(directory)) {
            return Some(tally);
        }
    }
    None
}

fn read(directory: &Path) -> Option<Tally> {
    serde_json::from_slice(&std::fs::read(directory.join(FILE)).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_greeting_nor_a_plain_miss_is_a_flood() {
        for (messages, elapsed_ms, is_flood) in [
            (1_200, 1, false),
            (18_000, 3_000, false),
            (8_000, 400, true),
        ] {
            assert_eq!(
                is_plain(
                    Tally {
                        messages,
                        elapsed_ms,
                        ..Tally::default()
                    },
                    100.0
                ),
                is_flood
            );
        }
    }
}
