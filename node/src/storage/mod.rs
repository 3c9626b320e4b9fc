//! The write-ahead log: a file in which a node stores each broadcast value before acknowledging it, so that
//! the node can recover its values after it is killed and restarted.
//!
//! # Guarantees
//!
//! A value is in the log before the node acknowledges it to a client or a node, and before the node sends it.
//! So a value that a client knows of survives `kill -9` of any number of nodes, all of them at once included.
//! The operating system keeps what a killed process has written. Only a power failure or a crash of the
//! system loses it, unless each write also waits for the disk (`--fsync`).
//!
//! # Write path
//!
//! ```text
//! stdin ─► a burst of lines ─► Node: new values wait ─► one record with all of them ─► write (fsync)
//! stdout ◄─ one write with all messages ◄─ their effects ◄─ on_logged ◄───────────────────┘
//! ```
//!
//! [`Node`](crate::Node) does no I/O: it says which values must be written
//! ([`Node::unlogged`](crate::Node::unlogged)) and continues when they are. The [runtime](crate::runtime)
//! writes all new values of a burst at once.
//!
//! # Cost
//!
//! A dense stream of broadcasts costs 3.3 % more instructions with a log (callgrind, 50,000 lines). A lone
//! broadcast costs a `write` of its own, since its client waits for the answer. The nodes of the challenge
//! (hub, 25 nodes, 100 op/s) take 7.3 % more CPU time: the median of 8 side-by-side runs on ext4, from the
//! 4th to the 24th second. Deferring the write of peers' values until the next message that acknowledges or
//! forwards them would cut that to 1.2 %, but a read could then return a value that the node's own log lacks.
//!
//! Appending a line takes 0.7 to 1.6 µs on ext4 if the code is in the processor's caches. Overwriting a part
//! of a file that was extended before takes 1.2 to 1.3 µs if that part is a hole, and 6 to 9 if it was
//! written as zeros. So the log is not extended in advance.
//!
//! # The file
//!
//! Each node has one file, such as `DIR/n3.log`, of human-readable lines ([`record`]):
//!
//! ```text
//! 5a0b9a05 life 1764230000123
//! 0f7d1c52 values [1000,1001,"any JSON"]
//! ```
//!
//! Each start of the process appends a `life` line with its [incarnation](Incarnation), and each write a
//! `values` line. A line's checksum covers the line and the previous checksum, and therefore the whole log so
//! far.
//!
//! # After a crash
//!
//! The last line may be torn, and a broken disk may return anything. The file is read up to the first line
//! that is incomplete, or whose checksum is wrong. The rest is cut off, with a message. What is left is a
//! prefix of what was written. A torn line was never acknowledged, because the write of it did not return.
//! A file that does not begin as a log belongs to someone else. The node leaves it as it is, and refuses to start.
//!
//! # Incarnations
//!
//! Peers must recognise a restarted node even if its disk is gone or its clock was set back. A new
//! incarnation is therefore the wall clock in milliseconds, but at least one more than the last in the log.
//!
//! # When the log cannot be written
//!
//! On a full disk the node removes the part of the line that was written, accepts nothing new, and says so to
//! its clients. It still answers reads. It works again when there is room. After a failed fsync the content
//! of the disk is unknown, so the node then accepts nothing until it is restarted.

pub mod record;

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use self::record::Checksum;
use crate::message::Incarnation;
use crate::node::{Recovery, Start};
use crate::values::Value;

/// Where a node keeps its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// The directory. Nodes may share it, since each has a file of its own.
    pub(crate) directory: PathBuf,
    /// Whether to call `fsync` after each write.
    pub(crate) fsync: bool,
}

/// A failed access to the log.
#[derive(Debug, thiserror::Error)]
#[error("{} {}: {error}", .action, .path.display())]
pub(crate) struct LogError {
    action: &'static str,
    path: PathBuf,
    error: io::Error,
}

/// An open log.
#[derive(Debug)]
pub(crate) struct Log {
    path: PathBuf,
    file: File,
    fsync: bool,
    /// The length in bytes of all complete lines.
    length: u64,
    checksum: Checksum,
    /// Whether a failed write may have left a partial line after `length`.
    is_torn: bool,
    /// Whether an fsync has failed, which makes all later writes fail.
    is_broken: bool,
}

/// The result of [`Log::open`].
#[derive(Debug)]
pub(crate) struct Opened {
    /// The log, ready for appending.
    pub(crate) log: Log,
    /// The recovered state, to pass to [`Node::recover`](crate::Node::recover).
    pub(crate) recovery: Recovery,
    /// A warning for the user, such as that a torn line was truncated.
    pub(crate) notice: Option<String>,
}

/// Returns the current Unix time in milliseconds as an [`Incarnation`], so that each restart gets a higher
/// number even without a log.
pub(crate) fn incarnation_by_clock() -> Incarnation {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    Incarnation(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

impl Log {
    /// Opens the log of the node `id`, truncates a torn or corrupt tail, and records a new incarnation.
    ///
    /// # Errors
    /// If the file cannot be read or written, is no log, or is locked by another process.
    pub(crate) fn open(disk: &Disk, id: &str) -> Result<Opened, LogError> {
        let path = disk.directory.join(file_name(id));
        let failed = |action| {
            let path = path.clone();
            move |error| LogError {
                action,
                path,
                error,
            }
        };
        fs::create_dir_all(&disk.directory).map_err(failed("cannot make the directory of"))?;
        let file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(&path);
        let mut file = file.map_err(failed("cannot open"))?;
        // The lock only guards against misconfiguration, so carry on if the file system has no locks.
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            let error = io::Error::other(
                "another process has it open; each cluster needs a directory of its own",
            );
            return Err(failed("cannot lock")(error));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)
            .map_err(failed("cannot read"))?;
        if !record::begins_as_log(&bytes) {
            let error = io::Error::other(
                "it is not a log of this node; give the node a directory of its own",
            );
            return Err(failed("cannot use")(error));
        }
        let held = record::read(&bytes);
        let torn = bytes.len() - held.length;
        let notice = (torn > 0).then(|| {
            let values = held.values.len();
            let values = if values == 1 {
                "1 value".to_owned()
            } else {
                format!("{values} values")
            };
            format!(
                "cut {torn} bytes off {}, which are torn or corrupt; it holds {values}",
                path.display()
            )
        });
        let mut log = Log {
            file,
            fsync: disk.fsync,
            length: held.length as u64,
            checksum: held.checksum,
            is_torn: torn > 0,
            is_broken: false,
            path,
        };
        let start = if held.incarnation.is_some() {
            Start::Restarted
        } else {
            Start::Unknown
        };
        let after_last = held
            .incarnation
            .map_or(0, |Incarnation(last)| last.saturating_add(1));
        let incarnation = incarnation_by_clock().max(Incarnation(after_last));
        log.append_line(&record::life(incarnation))?;
        if disk.fsync {
            // A new file is durable only once its directory has been synced.
            File::open(&disk.directory)
                .and_then(|directory| directory.sync_all())
                .map_err(|error| log.error("cannot sync the directory of", error))?;
        }
        Ok(Opened {
            log,
            recovery: Recovery {
                incarnation,
                start,
                log: Some(held.values),
            },
            notice,
        })
    }

    /// Adds values. They are in the log when this returns.
    ///
    /// # Errors
    /// If the log cannot be written. Then none of the values is in it.
    pub(crate) fn append(&mut self, values: &[Value]) -> Result<(), LogError> {
        self.append_line(&record::values(values))
    }

    fn append_line(&mut self, body: &str) -> Result<(), LogError> {
        if self.is_broken {
            return Err(self.error(
                "cannot write",
                io::Error::other("an earlier fsync failed; restart the node"),
            ));
        }
        if self.is_torn {
            self.file
                .set_len(self.length)
                .map_err(|error| self.error("cannot truncate", error))?;
            self.is_torn = false;
        }
        let mut checksum = self.checksum;
        let line = checksum.line(body);
        if let Err(error) = self.file.write_all(line.as_bytes()) {
            self.is_torn = self.file.set_len(self.length).is_err();
            return Err(self.error("cannot write", error));
        }
        if self.fsync
            && let Err(error) = self.file.sync_data()
        {
            self.is_broken = true;
            // The client gets an error, so the value should not reappear after a restart.
            let _ = self.file.set_len(self.length);
            return Err(self.error("cannot sync", error));
        }
        self.length += line.len() as u64;
        self.checksum = checksum;
        Ok(())
    }

    fn error(&self, action: &'static str, error: io::Error) -> LogError {
        LogError {
            action,
            path: self.path.clone(),
            error,
        }
    }
}

/// Returns the log's file name: the percent-encoded node ID and `.log`.
fn file_name(id: &str) -> String {
    let mut name = String::with_capacity(id.len() + 4);
    for byte in id.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' => name.push(char::from(byte)),
            _ => name.push_str(&format!("%{byte:02x}")),
        }
    }
    name + ".log"
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn disk(directory: &Path) -> Disk {
        Disk {
            directory: directory.to_owned(),
            fsync: false,
        }
    }

    fn known(opened: &Opened) -> Vec<Value> {
        opened
            .recovery
            .log
            .as_ref()
            .map_or_else(Vec::new, |values| values.as_slice().to_vec())
    }

    #[test]
    fn a_log_is_read_back_and_each_life_has_a_higher_incarnation() {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk {
            fsync: true,
            ..disk(folder.path())
        };
        let mut first = Log::open(&disk, "n0").unwrap();
        assert_eq!(
            (first.recovery.start, known(&first)),
            (Start::Unknown, vec![])
        );
        first
            .log
            .append(&[Value::Int(5), Value::from_json("\"a\\nb\"").unwrap()])
            .unwrap();
        first.log.append(&[Value::Int(6)]).unwrap();
        let (before, path) = (first.recovery.incarnation, first.log.path.clone());
        drop(first);
        let again = Log::open(&disk, "n0").unwrap();
        assert_eq!(again.recovery.start, Start::Restarted);
        assert!(again.recovery.incarnation > before && again.notice.is_none());
        assert_eq!(
            known(&again),
            [
                Value::Int(5),
                Value::from_json("\"a\\nb\"").unwrap(),
                Value::Int(6)
            ]
        );
        assert_eq!(path, folder.path().join("n0.log"));
    }

    #[test]
    fn a_torn_line_is_cut_off_and_the_log_continues_after_the_rest() {
        let folder = tempfile::tempdir().unwrap();
        let disk = disk(folder.path());
        let mut opened = Log::open(&disk, "n0").unwrap();
        opened.log.append(&[Value::Int(1)]).unwrap();
        opened.log.append(&[Value::Int(2)]).unwrap();
        let path = opened.log.path.clone();
        drop(opened);
        let length = fs::metadata(&path).unwrap().len();
        OpenOptions::new()
            .write(true)
            .open(&path)
            .unwrap()
            .set_len(length - 3)
            .unwrap();
        let mut opened = Log::open(&disk, "n0").unwrap();
        assert_eq!(known(&opened), [Value::Int(1)]);
        assert!(
            opened
                .notice
                .as_deref()
                .is_some_and(|notice| notice.contains("torn")),
            "{:?}",
            opened.notice
        );
        opened.log.append(&[Value::Int(3)]).unwrap();
        drop(opened);
        let opened = Log::open(&disk, "n0").unwrap();
        assert_eq!(
            (known(&opened), opened.notice),
            (vec![Value::Int(1), Value::Int(3)], None)
        );
    }

    #[test]
    fn a_torn_first_record_is_cut_off() {
        let folder = tempfile::tempdir().unwrap();
        let disk = disk(folder.path());
        let path = Log::open(&disk, "n0").unwrap().log.path;
        let first = fs::read(&path).unwrap();
        for length in 0..first.len() {
            for zeros in [0, first.len() - length] {
                fs::write(&path, [&first[..length], &vec![0; zeros]].concat()).unwrap();
                Log::open(&disk, "n0")
                    .unwrap()
                    .log
                    .append(&[Value::Int(1)])
                    .unwrap();
                assert_eq!(known(&Log::open(&disk, "n0").unwrap()), [Value::Int(1)]);
            }
        }
    }

    #[test]
    fn a_file_of_another_program_stays_as_it_is() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("n0.log");
        for text in [
            "a line\n",
            "no line break",
            "1234\n",
            "\nlater",
            "deadbeef life story\n",
        ] {
            fs::write(&path, text).unwrap();
            let error = Log::open(&disk(folder.path()), "n0").unwrap_err();
            assert!(error.to_string().contains("is not a log"), "{error}");
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
    }

    #[test]
    fn a_log_has_one_owner_and_a_file_name_that_stays_in_its_directory() {
        let folder = tempfile::tempdir().unwrap();
        let disk = disk(folder.path());
        let first = Log::open(&disk, "../n 0").unwrap();
        assert_eq!(first.log.path, folder.path().join("%2e%2e%2fn%200.log"));
        let error = Log::open(&disk, "../n 0").unwrap_err().to_string();
        assert!(error.contains("another process has it open"), "{error}");
    }
}
