//! Appends to a CSV file so that a crash loses no completed row. Serves `sweep.csv` and its side tables.

use std::fs::{File, OpenOptions};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, bail};
use bench_evidence::text;

/// A CSV file that is open for appending.
#[derive(Debug)]
pub(super) struct TableFile {
    path: PathBuf,
    file: File,
    /// The length in bytes to which the file is truncated after a failed write.
    length: u64,
    /// If the file was cut off, or saved by an earlier version or a spreadsheet, this holds its rows in the
    /// current format. The next append then replaces the file with these rows and the new ones.
    rewritten: Option<Vec<u8>>,
    /// Whether the file has a lock, which a replacement takes over.
    pub(super) is_locked: bool,
}

impl TableFile {
    /// Opens or creates the file. Call [`TableFile::read`] or [`TableFile::clear`] before appending.
    pub(super) fn open(path: &Path) -> anyhow::Result<TableFile> {
        let file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(path);
        let file = file.with_context(|| format!("cannot create or write {}", path.display()))?;
        Ok(TableFile {
            path: path.to_owned(),
            file,
            length: 0,
            rewritten: None,
            is_locked: false,
        })
    }

    pub(super) fn file(&self) -> &File {
        &self.file
    }

    pub(super) fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Reads the file. `convert` parses its text, and also returns that text in the current format.
    pub(super) fn read<T>(
        &mut self,
        convert: impl FnOnce(&str) -> anyhow::Result<(T, Vec<u8>)>,
    ) -> anyhow::Result<T> {
        // Read through the descriptor that holds the lock. On an SMB share, no other descriptor can read a
        // locked file, not even one in the same process.
        let mut bytes = Vec::new();
        let text = (&self.file)
            .read_to_end(&mut bytes)
            .and_then(|_| text::decode_appended(&bytes));
        let (parsed, own) =
            convert(&text.with_context(|| format!("cannot read {}", self.path.display()))?)?;
        self.length = bytes.len() as u64;
        self.rewritten = Some(own).filter(|own| !bytes.is_empty() && *own != bytes);
        Ok(parsed)
    }

    /// Discards the file's contents.
    pub(super) fn clear(&mut self) -> anyhow::Result<()> {
        (self.length, self.rewritten) = (0, None);
        self.truncate().with_context(|| self.cannot_write())
    }

    /// Truncates the file to `self.length`, dropping a partly written row.
    fn truncate(&self) -> io::Result<()> {
        if self.file.metadata()?.len() > self.length {
            self.file.set_len(self.length)
        } else {
            Ok(())
        }
    }

    /// Appends whole lines, and syncs them to disk if `durable`.
    ///
    /// # Errors
    /// If the write fails or the file was replaced. Earlier rows remain intact.
    pub(super) fn append(&mut self, lines: &[u8], durable: bool) -> anyhow::Result<()> {
        if !self.is_at_path() {
            bail!(
                "{} was replaced or removed; does another sweep write to it?",
                self.path.display()
            );
        }
        if let Some(rows) = &self.rewritten {
            return self.replace(&[rows.as_slice(), lines].concat());
        }
        // Use a single write, so that a crash can leave only the last line incomplete.
        let written = self.file.write_all(lines);
        let written = written.and_then(|()| {
            if durable {
                self.file.sync_data()
            } else {
                Ok(())
            }
        });
        if let Err(error) = written {
            // If truncating fails too, the incomplete line is detected when the file is next read.
            if let Err(error) = self.truncate() {
                log::debug!("{} is not truncated: {error}", self.path.display());
            }
            return Err(error).with_context(|| self.cannot_write());
        }
        self.length += lines.len() as u64;
        Ok(())
    }

    /// Replaces the contents atomically. After an error or a crash, the file has either the old or the new rows.
    pub(super) fn replace(&mut self, bytes: &[u8]) -> anyhow::Result<()> {
        let fresh = self.path.with_extension("csv.new");
        let written: io::Result<File> = (|| {
            let mut file = File::options()
                .append(true)
                .create(true)
                .truncate(false)
                .open(&fresh)?;
            file.set_len(0)?;
            file.write_all(bytes)?;
            file.sync_data()?;
            if self.is_locked {
                // Lock before the rename, so that the path is never unlocked.
                if let Err(error) = file.try_lock() {
                    log::debug!("{} is not locked: {error}", fresh.display());
                }
            }
            fs::rename(&fresh, &self.path)?;
            Ok(file)
        })();
        if written.is_err()
            && let Err(error) = fs::remove_file(&fresh)
        {
            log::debug!("{} is not removed: {error}", fresh.display());
        }
        self.file = written.with_context(|| format!("cannot write {}", fresh.display()))?;
        (self.length, self.rewritten) = (bytes.len() as u64, None);
        Ok(())
    }

    /// Replaces the file with a copy, so that another process that has it open no longer writes to this path.
    pub(super) fn detach(&mut self) -> anyhow::Result<()> {
        let rewritten = self.rewritten.take();
        self.replace(&fs::read(&self.path)?)?;
        self.rewritten = rewritten;
        Ok(())
    }

    pub(super) fn sync(&self) -> anyhow::Result<()> {
        self.file.sync_data().with_context(|| self.cannot_write())
    }

    /// Returns whether the path still refers to the open file. Assumes so if `stat` fails for any reason other
    /// than a missing file.
    pub(super) fn is_at_path(&self) -> bool {
        let identity = |of: fs::Metadata| (of.dev(), of.ino());
        match (self.file.metadata(), fs::metadata(&self.path)) {
            (Ok(opened), Ok(at_path)) => identity(opened) == identity(at_path),
            (_, Err(error)) => error.kind() != io::ErrorKind::NotFound,
            (Err(_), _) => true,
        }
    }

    fn cannot_write(&self) -> String {
        format!("cannot write to {}", self.path.display())
    }
}

/// Closing alone keeps the lock while a child, which another thread has forked, still has the descriptor.
impl Drop for TableFile {
    fn drop(&mut self) {
        if self.is_locked
            && let Err(error) = self.file.unlock()
        {
            log::debug!("{} is not unlocked: {error}", self.path.display());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inherited_descriptor_does_not_keep_the_lock() {
        let csv = tempfile::NamedTempFile::new().unwrap();
        let mut table = TableFile::open(csv.path()).unwrap();
        table.file.lock().unwrap();
        table.is_locked = true;
        let _inherited = table.file.try_clone().unwrap();
        assert!(csv.as_file().try_lock().is_err());
        drop(table);
        csv.as_file().try_lock().unwrap();
    }
}
