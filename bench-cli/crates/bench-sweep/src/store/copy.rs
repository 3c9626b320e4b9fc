//! Copies a part of a sweep, so that an interruption leaves either all of it or nothing.

use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::{fs, io};

use super::LEFTOVERS_FOLDER;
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
    let copied = copy_tree(from, &copy, false).and_then(|()| fs::rename(copy, to));
    copied.and(fs::remove_dir_all(staging))
}

/// Copies the contents of a file. Unlike [`fs::copy`], this works on a drive that refuses to change modes and times.
pub(crate) fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut original = fs::File::open(from)?;
    let metadata = original.metadata()?;
    let mut copy = fs::File::options()
        .write(true)
        .create_new(true)
        .mode(metadata.mode())
        .open(to)?;
    io::copy(&mut original, &mut copy)?;

    if let Err(error) = copy.set_permissions(metadata.permissions()) {
        log::debug!("the mode of {} is not set: {error}", to.display());
    }
    if let Err(error) = metadata.modified().and_then(|time| copy.set_modified(time)) {
        log::debug!("the time of {} is not set: {error}", to.display());
    }
    Ok(())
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
            if name == LEFTOVERS_FOLDER {
                continue;
            }
            let is_of_run = is_of_run || from.ends_with(RUNS_FOLDER);
            match copy_tree(&from.join(&name), &to.join(&name), is_of_run) {
                // A container may have left logs that the user cannot read.
                Err(error) if is_of_run && error.kind() == io::ErrorKind::PermissionDenied => {}
                copied => copied?,
            }
        }
        return Ok(());
    }

    let is_linked = is_of_run && fs::hard_link(from, to).is_ok();
    if metadata.is_file() && !is_linked {
        copy_file(from, to)?;
    }
    Ok(())
}
