//! Keeps the attempts that a later one replaces: their rows in `attempts.csv`, and the files of those that failed.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_data::record::attempts::{self, ATTEMPTS_FILE, Replaced, is_same_attempt};
use bench_data::record::{ALL_RUNS_FILE, all_runs};

use super::folder::replace_file;
use super::removal::try_remove_file;

const REPLACED_SUFFIX: &str = "-replaced";

/// Adds those of `replaced` to the file in `folder` that it does not have yet.
pub(crate) fn store(folder: &Path, replaced: Vec<Replaced>) -> anyhow::Result<()> {
    if replaced.is_empty() {
        return Ok(());
    }
    let mut stored = attempts::read(folder)?;
    for attempt in replaced {
        if !stored
            .iter()
            .any(|other| is_same_attempt(&other.record, &attempt.record))
        {
            stored.push(attempt);
        }
    }
    replace_file(&folder.join(ATTEMPTS_FILE), &attempts::to_csv(&stored))
}

/// Forgets the attempts and the row digests of a sweep whose runs are replaced.
pub(crate) fn remove(folder: &Path) -> anyhow::Result<()> {
    // Most folders have none.
    try_remove_file(&folder.join(super::row_digests::ROW_DIGESTS_FILE));

    if !all_runs::is_foreign(folder) {
        try_remove_file(&folder.join(ALL_RUNS_FILE));
    }
    let file = folder.join(ATTEMPTS_FILE);
    if is_ours(&file) {
        fs::remove_file(&file).with_context(|| format!("cannot remove {}", file.display()))?;
    }
    Ok(())
}

/// Returns whether `file` has the columns of a sweep.
pub(crate) fn is_ours(file: &Path) -> bool {
    bench_data::record::csv_file::may_be_one(file)
}

/// Renames the directory of an attempt to `NAME-failed`, or `NAME-failed-2` and so on. Returns the new path. For an
/// attempt that is ok, the word is `replaced`.
pub(crate) fn set_aside(directory: &Path, is_ok: bool) -> anyhow::Result<PathBuf> {
    let suffix = if is_ok { REPLACED_SUFFIX } else { "-failed" };
    let mut aside = with_suffix(directory, suffix);
    for number in 2.. {
        if !aside.exists() {
            break;
        }
        aside = with_suffix(directory, &format!("{suffix}-{number}"));
    }
    fs::rename(directory, &aside)
        .with_context(|| format!("cannot rename {}", directory.display()))?;
    Ok(aside)
}

/// Returns whether `aside` is where [`set_aside`] has put an attempt in `directory` that was ok.
pub(crate) fn is_replaced_attempt(aside: &Path, directory: &Path) -> bool {
    let name = directory.file_name().unwrap_or_default().to_string_lossy();
    let name_aside = aside.file_name().unwrap_or_default().to_string_lossy();
    aside.parent() == directory.parent()
        && name_aside.starts_with(&format!("{name}{REPLACED_SUFFIX}"))
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut path = path.as_os_str().to_owned();
    path.push(suffix);
    path.into()
}
