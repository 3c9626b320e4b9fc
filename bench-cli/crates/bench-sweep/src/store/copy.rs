//! Copies a part of a sweep, so that an interruption leaves either all of it or nothing.

use std::path::Path;
use std::{fs, io};

use super::folder::RUNS_FOLDER;

/// Holds an entry until its copy is complete.
pub(crate) const STAGING_FOLDER: &str = ".copying";

/// Copies `from` to `to`, which is below the folder `sweep`.
pub(crate) fn copy_atomically(from: &Path, to: &Path, sweep: &Path) -> io::Result<()> {
    let staging = sweep.join(STAGING_FOLDER);
    if staging.exists() {
        fs::remove_dir_all(&staging)?;
    }
    fs::create_dir(&staging)?;

    let copy = staging.join("entry");
    copy_tree(from, &copy, false)?;
    fs::rename(copy, to)?;
    fs::remove_dir(staging)
}

/// Copies a file, a link or a folder. The files of runs are large and never change, so they become hard links.
fn copy_tree(from: &Path, to: &Path, is_of_run: bool) -> io::Result<()> {
    let metadata = from.symlink_metadata()?;
    if metadata.is_symlink() {
        return std::os::unix::fs::symlink(fs::read_link(from)?, to);
    }

    if metadata.is_dir() {
        fs::create_dir(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy_tree(
                &from.join(&name),
                &to.join(&name),
                is_of_run || from.ends_with(RUNS_FOLDER),
            )?;
        }
        return Ok(());
    }

    let is_linked = is_of_run && fs::hard_link(from, to).is_ok();
    if metadata.is_file() && !is_linked {
        fs::copy(from, to)?;
        fs::File::open(to)?.set_modified(metadata.modified()?)?;
    }
    Ok(())
}
