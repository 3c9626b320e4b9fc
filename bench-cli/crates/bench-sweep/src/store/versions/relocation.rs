//! Moves a sweep to a folder beside its own. Only the files that bench-cli has written move, so the user's files and
//! other sweeps stay where they are, and the locked folder stays the same.
//!
//! An earlier version comes back as a copy, since scripts and links may name its folder.
//!
//! The move is first written down in the locked folder. If it is killed halfway, the next command completes it.
//! If it fails, it is taken back.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use bench_data::record::csv_file;
use bench_data::spec::file::SPEC_FILE;
use serde::{Deserialize, Serialize};

use super::{VERSION_FILE, Version};
use crate::store::copy::{STAGING_FOLDER, copy_atomically};
use crate::store::folder::{
    self, CONFIRM_FOLDER, CSV_FILE, IGNORE_FILE, RUNS_FOLDER, read_toml, replace_file,
};
use crate::store::{is_own_ignore_file, manifest, remove_entry};

const JOURNAL_FILE: &str = ".moving";

/// Tells whether an entry of a sweep's folder is one of its reports, plots or patches.
pub type IsReport = fn(&Path) -> bool;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Relocation {
    /// The names of the two folders. One of them is the locked one.
    from: PathBuf,
    to: PathBuf,
    entries: Vec<PathBuf>,
    #[serde(default)]
    is_copy: bool,
    /// What the sweep is after the move.
    version: Version,
    /// The version that is to begin in the vacated folder.
    #[serde(default)]
    successor: Option<Version>,
}

impl Relocation {
    pub(crate) fn new(from: &Path, to: &Path, version: Version, is_report: IsReport) -> Relocation {
        let name = |path: &Path| PathBuf::from(path.file_name().unwrap_or_default());
        let entries = own_entries(from, is_report)
            .iter()
            .map(|entry| name(entry))
            .collect();
        Relocation {
            from: name(from),
            to: name(to),
            entries,
            is_copy: false,
            version,
            successor: None,
        }
    }

    /// Makes the move reserve the vacated folder for `successor`; see `History::version_being_replaced`.
    pub(crate) fn with_successor(self, successor: Version) -> Relocation {
        Relocation {
            successor: Some(successor),
            ..self
        }
    }

    pub(crate) fn with_entries(self, entries: Vec<PathBuf>) -> Relocation {
        Relocation { entries, ..self }
    }

    pub(crate) fn into_copy(self) -> Relocation {
        Relocation {
            is_copy: true,
            ..self
        }
    }

    /// Completes the move that a killed command has begun in the `locked` folder, if there is one.
    pub fn complete(locked: &Path) -> anyhow::Result<()> {
        if !locked.join(JOURNAL_FILE).exists() {
            return Ok(());
        }
        let Some(begun) = read_toml::<Relocation>(&locked.join(JOURNAL_FILE))? else {
            return Ok(());
        };
        match begun.finish(locked) {
            // The move was taken back, and this command may not need it.
            Err(error) if !locked.join(JOURNAL_FILE).exists() => {
                log::debug!("an earlier move is taken back: {error:#}");
                Ok(())
            }
            finished => finished,
        }
    }

    pub(crate) fn execute(mut self, locked: &Path) -> anyhow::Result<()> {
        // What is there already is neither replaced nor taken back.
        let [_, to] = self.folders(locked)?;
        self.entries
            .retain(|entry| to.join(entry).symlink_metadata().is_err());
        self.finish(locked)
    }

    fn finish(&self, locked: &Path) -> anyhow::Result<()> {
        let [from, to] = self.folders(locked)?;
        let moved = self
            .begin(locked, self.entries.len())
            .and_then(|()| self.version.write(&to));
        if moved.is_err() {
            // If this fails too, the journal stays, and the next command tries again.
            if let Err(error) = self.take_back(locked) {
                log::debug!("the move to {} is not taken back: {error:#}", to.display());
            }
        }
        moved.with_context(|| {
            format!(
                "cannot {} {} to {}; give another --out or --name",
                if self.is_copy { "copy" } else { "move" },
                from.display(),
                to.display()
            )
        })?;
        if let Some(successor) = &self.successor {
            successor.store_as_latest(&from)?;
        }
        let _ = fs::remove_dir(to.join(STAGING_FOLDER));
        fs::remove_file(locked.join(JOURNAL_FILE))?;
        if from != locked.canonicalize()? {
            // The user's files keep it.
            let _ = fs::remove_dir(from);
        }
        Ok(())
    }

    /// Writes the move down, and moves its first `count` entries. Tests stop it after each.
    pub fn begin(&self, locked: &Path, count: usize) -> anyhow::Result<()> {
        let [from, to] = self.folders(locked)?;
        replace_file(&locked.join(JOURNAL_FILE), &toml::to_string(self)?)?;
        fs::create_dir_all(&to)?;
        if self.version.archive {
            // Not even half of an archive may pass for a sweep.
            self.version.write(&to)?;
        }
        for entry in self.entries.iter().take(count) {
            if from.join(entry).symlink_metadata().is_err()
                || to.join(entry).symlink_metadata().is_ok()
            {
                continue;
            }
            if self.is_copy {
                copy_atomically(&from.join(entry), &to.join(entry), &to)?;
            } else {
                fs::rename(from.join(entry), to.join(entry))?;
            }
        }
        Ok(())
    }

    /// Puts back the entries that have moved, or removes their copies.
    fn take_back(&self, locked: &Path) -> anyhow::Result<()> {
        let [from, to] = self.folders(locked)?;
        for entry in self.entries.iter().rev() {
            let (original, new) = (from.join(entry), to.join(entry));
            if original.symlink_metadata().is_err() && new.symlink_metadata().is_ok() {
                fs::rename(new, original)?;
            } else if self.is_copy {
                remove_entry(&new)?;
            }
        }
        if self.version.archive {
            remove_entry(&to.join(VERSION_FILE))?;
        }

        if from == locked.canonicalize()? {
            let _ = fs::remove_dir(to);
        }
        remove_entry(&locked.join(JOURNAL_FILE))
    }

    pub fn entry_count(&self) -> usize {
        self.entries.len()
    }

    fn folders(&self, locked: &Path) -> anyhow::Result<[PathBuf; 2]> {
        let locked = locked.canonicalize()?;
        // Only the names count, whatever the journal says.
        Ok([&self.from, &self.to]
            .map(|folder| locked.with_file_name(folder.file_name().unwrap_or_default())))
    }
}

/// Fails if a command is writing to the sweep in `directory`, or the user's files lie among its runs.
pub(crate) fn ensure_movable(directory: &Path, is_report: IsReport) -> anyhow::Result<()> {
    folder::ensure_owned_with_reports(directory, &[], is_report)?;
    let tables = [
        directory.join(CSV_FILE),
        directory.join(CONFIRM_FOLDER).join(CSV_FILE),
    ];
    ensure!(
        !tables.iter().any(|table| csv_file::is_being_written(table)),
        "another sweep is writing to {}; wait for it, or give another --out or --name",
        directory.display()
    );
    Ok(())
}

/// Removes the files of a sweep that has no finished run.
pub(crate) fn discard(directory: &Path, is_report: IsReport) -> anyhow::Result<()> {
    // While these files remain, what a kill leaves is a sweep of this machine that lacks nothing.
    const LAST: [&str; 3] = [CSV_FILE, SPEC_FILE, IGNORE_FILE];
    let mut entries = own_entries(directory, is_report);
    entries.sort_by_key(|entry| LAST.iter().position(|name| entry.ends_with(name)));
    entries.iter().try_for_each(|entry| remove_entry(entry))
}

/// Lists the entries of `directory` that belong to its sweep. `sweep.toml` comes last, since it marks the others as ours.
fn own_entries(directory: &Path, is_report: IsReport) -> Vec<PathBuf> {
    let checks = folder::check_folders(directory);
    let mut entries = folder::files_in(directory);
    entries.retain(|entry| {
        match entry
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .as_ref()
        {
            IGNORE_FILE => is_own_ignore_file(entry),
            manifest::FOLDER => manifest::is_claimed(directory),
            CONFIRM_FOLDER => entry.join(SPEC_FILE).exists() || entry.join(RUNS_FOLDER).exists(),
            VERSION_FILE => Version::is_stored_in(directory),
            _ => folder::is_named_like_ours(entry) || checks.contains(entry) || is_report(entry),
        }
    });
    entries.sort_by_key(|entry| entry.ends_with(SPEC_FILE));
    entries
}
