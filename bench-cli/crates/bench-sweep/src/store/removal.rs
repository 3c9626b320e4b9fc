//! Removes parts of a sweep, each in one step, and tells whether its answer has files that the user has put there.

use std::path::{Path, PathBuf};
use std::sync::Once;
use std::{fs, io};

use anyhow::Context as _;
use bench_analysis::runs::NodeVariant;
use bench_data::spec::SweepSpec;
use bench_evidence::errln;
use bench_evidence::listing::free_folder_beside;

use super::folder::{self, IGNORE_FILE, files_in};
use super::manifest::{FILE, FOLDER, is_claimed};
use super::{LEFTOVERS_FOLDER, Snapshot};

/// The subfolder of [`LEFTOVERS_FOLDER`] in which folders are deleted.
const TRASH_FOLDER: &str = "removed";

const PARTS: [&str; 7] = [
    NodeVariant::CONTROLS_FOLDER,
    NodeVariant::PROBES_FOLDER,
    NodeVariant::SEARCH_FOLDER,
    NodeVariant::PARTITIONS_FOLDER,
    NodeVariant::SHORT_PARTITIONS_FOLDER,
    NodeVariant::LONG_PARTITION_FOLDER,
    NodeVariant::TREE_FOLDER,
];

/// Lists the files in the answer of `sweep` that no sweep wrote.
pub(crate) fn foreign_files(sweep: &Path) -> Vec<PathBuf> {
    if !is_claimed(sweep) {
        return Vec::new();
    }
    let mut foreign = Vec::new();
    for entry in files_in(&sweep.join(FOLDER)) {
        if [NodeVariant::BATCHER_FOLDER, NodeVariant::SIMULATED_FOLDER]
            .iter()
            .any(|part| entry == sweep.join(part))
        {
            let mut others = folder::foreign_files_of_part(&entry);
            others.retain(|file| *file != entry.join(FOLDER));
            foreign.extend(others);
            foreign.extend(foreign_files(&entry));
        } else if PARTS.iter().any(|part| entry == sweep.join(part)) {
            let checks = folder::check_folders(&entry);
            let mut others = folder::foreign_files_of_part(&entry);
            others.retain(|file| !checks.contains(file));
            foreign.extend(others);
            foreign.extend(
                checks
                    .iter()
                    .flat_map(|check| folder::foreign_files_of_part(check)),
            );
        } else if entry == sweep.join(NodeVariant::PATCHES_FOLDER) {
            let stored = Snapshot::read(sweep).ok();
            let spec = stored.as_ref().and_then(Snapshot::intact_spec);
            foreign.extend(
                files_in(&entry)
                    .into_iter()
                    .filter(|file| !is_stored_patch(file, spec)),
            );
        } else if entry != sweep.join(FILE) && entry != sweep.join(format!("{FILE}.new")) {
            foreign.push(entry);
        }
    }
    foreign
}

/// Returns whether `file` is named like the patch of a configuration: it begins with a parameter of the sweep.
fn is_stored_patch(file: &Path, spec: Option<&SweepSpec>) -> bool {
    let Some(stem) = file
        .file_name()
        .and_then(|name| name.to_str()?.strip_suffix(".patch"))
    else {
        return false;
    };
    // A sweep is often replaced because its description is damaged.
    let Some(spec) = spec else {
        return true;
    };
    spec.grid.axes.iter().any(|(parameter, _)| {
        stem.starts_with(&bench_data::spec::names::plain_name(parameter.name()))
    })
}

/// Removes the answer of `sweep`. The caller has checked that it has no [`foreign_files`].
pub(crate) fn remove(sweep: &Path) -> anyhow::Result<()> {
    if is_claimed(sweep) {
        remove_entry(&sweep.join(FOLDER))?;
    }
    Ok(())
}

/// Removes a file or a folder, if it exists. A folder is renamed before it is deleted, so that neither a kill nor a file
/// of another user leaves half of it at `path`. What cannot be deleted stays in `.leftovers`, with a warning.
///
/// # Errors
/// If `path` still exists.
pub fn remove_entry(path: &Path) -> anyhow::Result<()> {
    let cannot_remove = || format!("cannot remove {}", path.display());
    match path.symlink_metadata() {
        Ok(metadata) if metadata.is_dir() => {}
        Ok(_) => return fs::remove_file(path).with_context(cannot_remove),
        Err(_) => return Ok(()),
    }

    let parent = path.with_file_name("");
    let trash = parent.join(LEFTOVERS_FOLDER).join(TRASH_FOLDER);
    let aside = free_folder_beside(&trash.join(path.file_name().unwrap_or_default()));
    let is_aside = fs::create_dir_all(&trash)
        .and_then(|()| fs::rename(path, &aside))
        .inspect_err(|error| log::debug!("{} is not moved aside: {error}", path.display()))
        .is_ok();
    if is_aside && let Err(error) = fs::remove_dir_all(&aside) {
        warn_once(&format!(
            "cannot delete all of {}: {error}; the rest is now in {}",
            path.display(),
            trash.display()
        ));
    }
    empty_trash(&parent);

    // A full disk has no room for the trash folder.
    if !is_aside {
        fs::remove_dir_all(path).with_context(cannot_remove)?;
    }
    Ok(())
}

/// Removes the directory of a run, or leaves it with a warning, since no result depends on it.
pub(crate) fn remove_logs(directory: &Path) {
    if let Err(error) = remove_entry(directory) {
        warn_once(&format!("{error:#}"));
    }
}

/// Deletes what [`remove_entry`] has left of the entries of `parent`, as far as that is possible.
pub(super) fn empty_trash(parent: &Path) {
    let leftovers = parent.join(LEFTOVERS_FOLDER);
    let trash = leftovers.join(TRASH_FOLDER);
    if trash.exists()
        && let Err(error) = fs::remove_dir_all(&trash)
    {
        log::debug!("{} is not removed: {error}", trash.display());
        if let Err(error) = fs::write(trash.join(IGNORE_FILE), "*\n") {
            log::debug!("{} is not hidden from git: {error}", trash.display());
        }
    }
    // This fails if the folder has anything else.
    let _ = fs::remove_dir(leftovers);
}

/// Removes a file that does no harm if it stays.
pub(crate) fn try_remove_file(file: &Path) {
    log_failed_removal(file, fs::remove_file(file));
}

/// Removes a folder with its contents, which do no harm if they stay.
pub(crate) fn try_remove_folder(folder: &Path) {
    log_failed_removal(folder, fs::remove_dir_all(folder));
}

fn log_failed_removal(path: &Path, result: io::Result<()>) {
    if let Err(error) = result
        && error.kind() != io::ErrorKind::NotFound
    {
        log::debug!("{} is not removed: {error}", path.display());
    }
}

/// Prints only the first warning, since the cause is usually the same for every run.
fn warn_once(problem: &str) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        errln!(
            "warning: {problem}. If a container has written these files, start it with --user \"$(id -u):$(id -g)\""
        );
    });
}
