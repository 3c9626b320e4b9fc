//! The log file of a node's stderr. Its size is limited, so that a node cannot fill the disk.

use std::fs::File;
use std::io;
use std::io::{BufWriter, Write as _};
use std::path::PathBuf;

use bench_evidence::error::with_path;

/// The maximum size of a node's log, in bytes. The beginning is kept, since it shows how a failure started.
pub(crate) const MAX_LOG_BYTES: u64 = 64 << 20;

/// The note at the end of a truncated file.
const TRUNCATION_NOTE: &str =
    "\n[bench-cli keeps the first 64 MiB of a node's stderr; the rest is missing here]\n";

/// The log of one node.
#[derive(Debug)]
pub(crate) struct NodeLog {
    file: BufWriter<File>,
    path: PathBuf,
    room: u64,
    is_truncated: bool,
}

/// How much of a write the log kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogWrite {
    /// All of the bytes were written.
    Complete,
    /// This write reached the size limit and was cut short. Later writes are discarded.
    Truncated,
    /// Nothing was written, because an earlier write reached the size limit.
    Skipped,
}

impl NodeLog {
    /// Opens or creates the log for appending, so that a restarted node continues its earlier log.
    pub(crate) fn open(path: PathBuf, buffer_bytes: usize) -> io::Result<NodeLog> {
        let file = File::options().append(true).create(true).open(&path)?;
        let length = file.metadata()?.len();
        let is_truncated = length > MAX_LOG_BYTES;
        let file = BufWriter::with_capacity(buffer_bytes, file);
        Ok(NodeLog {
            file,
            path,
            room: MAX_LOG_BYTES.saturating_sub(length),
            is_truncated,
        })
    }

    /// Appends `bytes` unchanged, up to [`MAX_LOG_BYTES`] in total.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> io::Result<LogWrite> {
        if self.is_truncated {
            return Ok(LogWrite::Skipped);
        }
        let fitting = usize::try_from(self.room)
            .unwrap_or(usize::MAX)
            .min(bytes.len());
        self.file
            .write_all(&bytes[..fitting])
            .map_err(|error| with_path("write", &self.path, &error))?;
        self.room -= fitting as u64;
        if fitting == bytes.len() {
            return Ok(LogWrite::Complete);
        }
        self.is_truncated = true;
        self.file
            .write_all(TRUNCATION_NOTE.as_bytes())
            .map_err(|error| with_path("write", &self.path, &error))?;
        Ok(LogWrite::Truncated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_ends_at_its_limit_and_says_so() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let mut log = NodeLog::open(folder.path().join("n0.log"), 0).expect("a log");
        log.room = 10;
        let mut write = |text: &str| log.write(text.as_bytes()).expect("a written log");
        assert_eq!(
            [write("1234\x1b6"), write("7890AB"), write("more")],
            [LogWrite::Complete, LogWrite::Truncated, LogWrite::Skipped]
        );
        let text = std::fs::read_to_string(&log.path).expect("the log");
        assert_eq!(text, format!("1234\x1b67890{TRUNCATION_NOTE}"));
    }
}
