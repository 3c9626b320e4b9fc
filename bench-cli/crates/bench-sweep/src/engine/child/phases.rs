//! Tracks the phase of a run by following its log.

use std::fs::File;
use std::io;
use std::io::Read as _;
use std::path::Path;

use bench_evidence::store::log::{OPERATIONS_BEGIN, RECOVERY_BEGINS};

use crate::engine::Phase;

/// Reads phases from a log as it grows.
pub(super) struct PhaseReader {
    log: File,
    /// The last line read, if it has no newline yet.
    partial: Vec<u8>,
}

impl PhaseReader {
    /// The maximum length of an incomplete line to buffer. Lines that announce a phase are much shorter.
    const MAX_LINE_BYTES: usize = 64 << 10;

    pub(super) fn open(log: &Path) -> io::Result<PhaseReader> {
        Ok(PhaseReader {
            log: File::open(log)?,
            partial: Vec::new(),
        })
    }

    /// Returns the latest phase announced since the previous call. Ignores read errors.
    pub(super) fn poll(&mut self) -> Option<Phase> {
        self.log.read_to_end(&mut self.partial).ok()?;
        let end = self
            .partial
            .iter()
            .rposition(|&byte| byte == b'\n')
            .map_or(0, |end| end + 1);
        let phase = String::from_utf8_lossy(&self.partial[..end])
            .lines()
            .filter_map(parse_phase)
            .next_back();
        self.partial.drain(..end);
        if self.partial.len() > Self::MAX_LINE_BYTES {
            self.partial.clear();
        }
        phase
    }
}

/// Returns the phase that a log line announces, if any.
fn parse_phase(line: &str) -> Option<Phase> {
    // The string literals are Maelstrom's log messages.
    if line.ends_with("Relative time begins now") || line.ends_with(OPERATIONS_BEGIN) {
        Some(Phase::Operations)
    } else if line.ends_with(RECOVERY_BEGINS) {
        Some(Phase::Recovery)
    } else if line.ends_with("Analyzing...") {
        Some(Phase::Checking)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn phases_are_read_as_the_log_grows() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        let mut log = File::create(&path).unwrap();
        let mut reader = PhaseReader::open(&path).unwrap();
        assert_eq!(reader.poll(), None);
        log.write_all(b"INFO - jepsen.core Relative time beg")
            .unwrap();
        assert_eq!(reader.poll(), None);
        log.write_all(b"ins now\nINFO :invoke\n").unwrap();
        assert_eq!(reader.poll(), Some(Phase::Operations));
        log.write_all(b"x Waiting for recovery...\nx Analyzing...\n")
            .unwrap();
        assert_eq!(reader.poll(), Some(Phase::Checking));
        assert_eq!(reader.poll(), None);
    }
}
