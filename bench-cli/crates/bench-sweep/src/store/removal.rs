//! Removes the answer of a sweep whose runs are replaced, but no file that the user has put there.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::folder::{self, files_in};
use super::manifest::{FILE, FOLDER, is_claimed};
use crate::analysis::runs::NodeVariant;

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
            foreign.extend(
                files_in(&entry)
                    .into_iter()
                    .filter(|file| !is_stored_patch(file, sweep)),
            );
        } else if entry != sweep.join(FILE) && entry != sweep.join(format!("{FILE}.new")) {
            foreign.push(entry);
        }
    }
    foreign
}

/// Returns whether `file` is named like the patch of a configuration: it begins with a parameter of the sweep.
fn is_stored_patch(file: &Path, sweep: &Path) -> bool {
    let Some(stem) = file
        .file_name()
        .and_then(|name| name.to_str()?.strip_suffix(".patch"))
    else {
        return false;
    };
    // A sweep is often replaced because its description is damaged.
    let Ok(Some(spec)) = folder::spec_in(sweep) else {
        return true;
    };
    spec.grid
        .axes
        .iter()
        .any(|(parameter, _)| stem.starts_with(&crate::spec::names::plain_name(parameter.name())))
}

/// Removes the answer of `sweep`. The caller has checked that it has no [`foreign_files`].
pub(crate) fn remove(sweep: &Path) -> anyhow::Result<()> {
    let folder = sweep.join(FOLDER);
    if is_claimed(sweep) {
        fs::remove_dir_all(&folder)
            .with_context(|| format!("cannot remove {}", folder.display()))?;
    }
    Ok(())
}
