//! The layout of a sweep's folder: its files, and a directory for each run.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use anyhow::{Context as _, ensure};
use bench_analysis::runs::Check;
use bench_data::record::attempts::ATTEMPTS_FILE;
pub use bench_data::record::csv_file::CSV_FILE;
use bench_data::record::{
    ALL_RUNS_FILE, CAUSES_FILE, LATENCIES_FILE, ROUTES_FILE, RunRecord, TALLIES_FILE, all_runs,
    csv_file, details,
};
use bench_data::spec::file::SPEC_FILE;
pub use bench_data::spec::shard::SHARDS_FOLDER;
use bench_data::spec::shard::Shard;
use bench_evidence::{listing, text};
use serde::de::DeserializeOwned;

use super::row_digests::ROW_DIGESTS_FILE;
use super::upgrade::extension::EXTENSION_FILE;
use super::versions::{IsReport, VERSION_FILE};
use super::{SESSION_FILE, Snapshot, add_recorded_figures, removal};
use crate::engine::child::{DATA_FOLDER, LOG_FILE, STORE_FOLDER};

/// The file that records which build and shard produced a folder's runs.
pub const ORIGIN_FILE: &str = "origin.toml";
/// The file that has a digest of each file of the node's source.
pub(crate) const SOURCE_FILE: &str = "source.toml";

/// The file that has the path of `--maelstrom`, for later commands on the sweep.
pub const MAELSTROM_FILE: &str = "maelstrom.toml";

/// The file that keeps the files of runs out of the user's repository.
pub(crate) const IGNORE_FILE: &str = ".gitignore";

/// The subfolder that holds one directory per run.
pub const RUNS_FOLDER: &str = "runs";

/// The subfolder of a sweep into which `confirm` writes by default.
pub const CONFIRM_FOLDER: &str = "confirm";

/// The subfolder that holds a copy of the user's node while the sweep is running.
pub(crate) const COPY_FOLDER: &str = "node-copy";

/// Returns the path of a sweep's CSV, given either the sweep's folder or one of its two tables of runs.
pub fn csv_of(path: &Path) -> PathBuf {
    if path.is_dir() {
        path.join(CSV_FILE)
    } else if is_table_of_all_runs(path) && path.with_file_name(CSV_FILE).exists() {
        path.with_file_name(CSV_FILE)
    } else {
        path.to_owned()
    }
}

pub(super) fn is_table_of_all_runs(path: &Path) -> bool {
    path.ends_with(ALL_RUNS_FILE)
        && path.is_file()
        && !all_runs::is_foreign(&path.with_file_name(""))
}

/// Lists the `check-N` folders of the search in `directory`.
pub fn check_folders(directory: &Path) -> Vec<PathBuf> {
    (1..)
        .map(|number| directory.join(Check::folder_name(number)))
        .take_while(|check| {
            [SPEC_FILE, CSV_FILE, RUNS_FOLDER]
                .iter()
                .any(|name| check.join(name).exists())
        })
        .collect()
}

/// Returns the folder for one shard of the sweep in `folder`.
pub fn shard_folder(folder: &Path, shard: Shard) -> PathBuf {
    folder.join(SHARDS_FOLDER).join(shard.folder_name())
}

/// Checks that replacing the sweep in `folder` would destroy only files that a sweep wrote. `parts` are
/// subfolders with their own sweeps, such as shards, that will be removed entirely.
///
/// # Errors
/// If the folder has files that no sweep wrote. The message names up to five of them.
pub fn ensure_owned_by_sweep(folder: &Path, parts: &[PathBuf]) -> anyhow::Result<()> {
    ensure_owned_with_reports(folder, parts, |_| false)
}

/// Like [`ensure_owned_by_sweep`], but accepts the reports that `plot` has written for a part of the answer.
pub(crate) fn ensure_owned_with_reports(
    folder: &Path,
    parts: &[PathBuf],
    is_report: IsReport,
) -> anyhow::Result<()> {
    let mut others = foreign_files(folder);
    others.extend(removal::foreign_files(folder));
    others.retain(|file| !(is_report(file) && file.with_file_name(CSV_FILE).exists()));

    for part in parts {
        if [CSV_FILE, SPEC_FILE, ORIGIN_FILE]
            .iter()
            .any(|name| part.join(name).is_file())
        {
            others.extend(foreign_files_of_part(part));
        } else {
            others.push(part.clone());
        }
    }
    others.sort();
    let shown: Vec<String> = others
        .iter()
        .take(5)
        .map(|file| format!("\n  {}", file.display()))
        .collect();
    ensure!(
        others.is_empty(),
        "{} in the way that no sweep wrote:{}\nMove {}, or give another --out",
        if others.len() == 1 {
            "a file is".to_owned()
        } else {
            format!("{} files are", others.len())
        },
        shown.concat(),
        if others.len() == 1 { "it" } else { "them" }
    );
    Ok(())
}

/// Lists the files that no sweep wrote in `part`, a subfolder with a sweep of its own and without reports.
pub(crate) fn foreign_files_of_part(part: &Path) -> Vec<PathBuf> {
    let mut others = foreign_files(part);
    others.extend(
        files_in(part)
            .into_iter()
            .filter(|file| !is_named_like_ours(file)),
    );
    others
}

pub fn is_named_like_ours(file: &Path) -> bool {
    const NAMES: [&str; 19] = [
        super::local_list::FOLDER,
        ALL_RUNS_FILE,
        SESSION_FILE,
        ROW_DIGESTS_FILE,
        VERSION_FILE,
        CSV_FILE,
        ATTEMPTS_FILE,
        SPEC_FILE,
        EXTENSION_FILE,
        ORIGIN_FILE,
        SOURCE_FILE,
        MAELSTROM_FILE,
        IGNORE_FILE,
        LATENCIES_FILE,
        ROUTES_FILE,
        CAUSES_FILE,
        TALLIES_FILE,
        RUNS_FOLDER,
        COPY_FOLDER,
    ];
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    if name == ALL_RUNS_FILE {
        return !all_runs::is_foreign(&file.with_file_name(""));
    }
    // `replace_file` may have left a temporary `.new` file.
    NAMES.contains(&name.trim_suffix(".new"))
}

/// Lists the entries of a folder, except `.leftovers`, `.DS_Store` and the like. Empty if the folder is missing or
/// unreadable.
pub fn files_in(folder: &Path) -> Vec<PathBuf> {
    let mut entries = listing::paths(folder);
    entries.retain(|entry| !entry.ends_with(super::LEFTOVERS_FOLDER));
    entries
}

/// Returns whether `folder` has one of the files that describe a sweep.
pub(crate) fn is_described(folder: &Path) -> bool {
    [SPEC_FILE, ORIGIN_FILE, ROW_DIGESTS_FILE]
        .iter()
        .any(|name| folder.join(name).exists())
}

/// Lists the files that replacing the sweep in `folder` would destroy, but that no sweep wrote.
fn foreign_files(folder: &Path) -> Vec<PathBuf> {
    let mut others: Vec<PathBuf> = Vec::new();
    for run in files_in(&folder.join(RUNS_FOLDER)) {
        match fs::metadata(run.join(LOG_FILE)).and_then(|log| log.modified()) {
            Ok(ended) => others.extend(
                files_in(&run)
                    .into_iter()
                    .filter(|file| is_added(file, ended)),
            ),
            Err(_) if files_in(&run).is_empty() && run.is_dir() => {}
            Err(_) => others.push(run),
        }
    }
    if !is_described(folder) && !csv_file::may_be_one(&folder.join(CSV_FILE)) {
        let tables = [CSV_FILE, LATENCIES_FILE].map(|name| folder.join(name));
        others.extend(tables.into_iter().filter(|file| file.exists()));
    }
    let attempts = folder.join(ATTEMPTS_FILE);
    if attempts.exists() && !super::replaced::is_ours(&attempts) {
        others.push(attempts);
    }
    others
}

/// Returns whether `file` was added to a run's directory after the run ended at `ended`. Older files do not
/// count, since the node may have written them.
fn is_added(file: &Path, ended: SystemTime) -> bool {
    const SLACK: Duration = Duration::from_secs(60);
    let is_known = file.file_name().is_some_and(|name| {
        [LOG_FILE, DATA_FOLDER, STORE_FOLDER]
            .iter()
            .any(|own| name == *own)
    });
    !is_known
        && file
            .symlink_metadata()
            .and_then(|file| file.modified())
            .is_ok_and(|at| at > ended + SLACK)
}

/// Reads the side tables of the `sweep`, and attaches their rows to `records`. Returns the number of unreadable lines.
pub(crate) fn add_details(records: &mut [RunRecord], sweep: &Snapshot) -> usize {
    let folder = sweep.path();
    let (mut stored, unread) = details::read_for(folder, records);
    for record in records.iter_mut() {
        let found = stored.remove(&record.run.identity()).unwrap_or_default();
        if record.is_ok() {
            record.measured.details = found;
        } else {
            record.measured.details.add_explanation(found);
        }
    }
    add_recorded_figures(records, folder);
    unread
}

pub fn has_rows(folder: &Path) -> bool {
    folder
        .join(CSV_FILE)
        .metadata()
        .is_ok_and(|csv| csv.len() > 0)
}

/// Makes the path of a record's log relative to `out` instead of `folder`. An absolute path would leak the user's folders.
pub(crate) fn relocate_log(record: &mut RunRecord, folder: &Path, out: &Path) {
    if record.measured.log.is_empty() {
        return;
    }
    if let Ok(below) = folder.strip_prefix(out) {
        return record.prefix_log(below);
    }

    let log = resolved(folder).join(&record.measured.log);
    record.measured.log = bench_evidence::listing::relative(&log, &resolved(out))
        .display()
        .to_string();
}

/// Makes `folder` absolute, and resolves its symlinks if it exists, since `..` follows the physical path.
fn resolved(folder: &Path) -> PathBuf {
    let path = Path::new(".").join(folder);
    path.canonicalize()
        .or_else(|_| std::path::absolute(&path))
        .unwrap_or(path)
}

/// Removes the temporary files that a killed command has left in the folder of a sweep.
pub(super) fn remove_temporary_files(folder: &Path) {
    removal::empty_trash(folder);
    removal::empty_trash(&folder.join(RUNS_FOLDER));
    if !is_described(folder) {
        return;
    }
    for file in files_in(folder) {
        if file.extension().is_some_and(|extension| extension == "new") && is_named_like_ours(&file)
        {
            // The next write replaces a file that cannot be removed.
            removal::try_remove_file(&file);
        }
    }
}

/// Reads a TOML file. Returns `None` if the file does not exist. Logs an error, since many callers do without the file.
pub(crate) fn read_toml<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    let text = match text::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text.map_err(anyhow::Error::from),
    };
    let read = text.and_then(|text| Ok(toml::from_str(&text)?));
    read.map(Some)
        .with_context(|| format!("{} cannot be read", path.display()))
        .inspect_err(|error| log::debug!("{error:#}"))
}

/// Reads a file that the caller can do without. Logs why it cannot be read, unless it is missing.
pub(crate) fn read_optional(path: &Path) -> Option<Vec<u8>> {
    match fs::read(path) {
        Ok(bytes) => Some(bytes),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => {
            log::debug!("{} cannot be read: {error}", path.display());
            None
        }
    }
}

/// Like [`read_optional`], and decodes the file as [`text::read_lossy`] does.
pub(crate) fn read_optional_text(path: &Path) -> Option<String> {
    read_optional(path).map(|bytes| text::decode_lossy(&bytes))
}

/// Returns the checksum of a program, or logs why it cannot be read.
pub(crate) fn optional_checksum(program: &Path) -> Option<u32> {
    bench_source::checksum(program)
        .inspect_err(|error| log::debug!("{} has no checksum: {error}", program.display()))
        .ok()
}

/// Replaces a file atomically, by writing a temporary file and renaming it.
pub fn replace_file(path: &Path, text: &str) -> anyhow::Result<()> {
    // Do not rewrite an unchanged file. Rewriting needs a temporary copy, which fails on a full disk.
    if fs::read_to_string(path).is_ok_and(|stored| stored == text) {
        return Ok(());
    }
    write_atomically(path, text)
}

pub(super) fn write_atomically(path: &Path, text: &str) -> anyhow::Result<()> {
    let mut fresh = path.as_os_str().to_owned();
    fresh.push(".new");
    let written: io::Result<()> = fs::write(&fresh, text).and_then(|()| fs::rename(&fresh, path));
    if written.is_err() {
        removal::try_remove_file(Path::new(&fresh));
    }
    written.with_context(|| format!("cannot write {}", path.display()))
}
