//! Where a sweep stores the list of its node's files.
//!
//! | files | stored in |
//! |---|---|
//! | those of the project | the table `[node_files]` of `sweep.toml`, which also serves the sweep's subfolders |
//! | those of the project, for shards, merged sweeps and a submission to Slurm | `origin.toml` |
//! | all others | `.node-files`, which git ignores, since it has paths of this machine |

use std::path::{Path, PathBuf};

use bench_data::spec::file::SPEC_FILE;
use bench_source::NodeFiles;
use serde::{Deserialize, Serialize};

use super::folder::{CONFIRM_FOLDER, read_toml, read_toml_cached, replace_file};
use super::origin::{Origin, digest_in_spec};
use super::{ANSWER_FOLDER, attempts_table};

pub(crate) const OUTSIDE_FILE: &str = ".node-files";
pub(super) const TABLE: &str = "node_files";

#[derive(Clone, Default, Serialize, Deserialize)]
struct Listed {
    #[serde(skip_serializing_if = "Option::is_none")]
    node_digest: Option<String>,
    node_files: Option<NodeFiles>,
}

/// Returns the sweep of which `folder` is a subfolder, such as `answer/probes` or `check-1`.
pub(crate) fn enclosing_sweep(folder: &Path) -> Option<&Path> {
    let is_part = |path: &&Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        [ANSWER_FOLDER, CONFIRM_FOLDER].contains(&&*name) || name.starts_with("check-")
    };
    let sweeps = folder.ancestors().filter(is_part).filter_map(Path::parent);
    sweeps.filter(|sweep| sweep.join(SPEC_FILE).exists()).last()
}

/// Returns the folder that has the list for the runs in `folder`.
pub(super) fn holder(folder: &Path) -> PathBuf {
    let sweep =
        enclosing_sweep(folder).filter(|sweep| digest_in_spec(sweep) == digest_in_spec(folder));
    sweep.unwrap_or(folder).to_owned()
}

/// Reads the list of the whole sweep in `folder`. Earlier releases stored none.
pub(super) fn read(folder: &Path) -> Option<NodeFiles> {
    let holder = holder(folder);
    let mut files = in_spec(&holder)?;
    files.include(outside_project(&holder).unwrap_or_default());
    Some(files)
}

/// Reads the list of the sweep around `folder`, if that has measured the same node.
pub(crate) fn of_enclosing_sweep(folder: &Path) -> Option<NodeFiles> {
    if holder(folder) == folder {
        None
    } else {
        read(folder)
    }
}

fn in_spec(folder: &Path) -> Option<NodeFiles> {
    let listed: Listed = read_toml_cached(&folder.join(SPEC_FILE)).ok()??;
    Some(listed.node_files?.in_project())
}

/// Returns `None` in a clone, and if git has replaced the sweep to which the file belongs.
pub(super) fn outside_project(folder: &Path) -> Option<NodeFiles> {
    let listed: Listed = read_toml(&folder.join(OUTSIDE_FILE)).ok()??;
    if listed.node_digest == digest_in_spec(folder) {
        listed.node_files
    } else {
        None
    }
}

/// Returns the table to keep when the `sweep.toml` in `folder` is written again, for the node with `node_digest`.
pub(super) fn table_to_keep(folder: &Path, node_digest: Option<&str>) -> anyhow::Result<String> {
    match in_spec(folder) {
        Some(files) if digest_in_spec(folder).as_deref() == node_digest => as_table(files),
        _ => Ok(String::new()),
    }
}

fn as_table(files: NodeFiles) -> anyhow::Result<String> {
    let listed = Listed {
        node_digest: None,
        node_files: Some(files),
    };
    Ok(format!("\n{}", toml::to_string(&listed)?))
}

/// Stores `files` for the runs in `folder`. It writes only what has changed.
pub(crate) fn write(folder: &Path, files: &NodeFiles) -> anyhow::Result<()> {
    let (in_project, outside) = (files.in_project(), files.outside_project());
    if let Some(origin) = Origin::read(folder)?.filter(|origin| !origin.is_whole) {
        if origin.files.as_ref() == Some(&in_project) {
            return Ok(());
        }
        return Origin {
            files: Some(in_project),
            ..origin
        }
        .write(folder);
    }

    // The project's files go last, so that a crash cannot leave a list that looks like that of a clone.
    let holder = holder(folder);
    if outside_project(&holder).as_ref() != Some(&outside) {
        let listed = Listed {
            node_digest: digest_in_spec(&holder),
            node_files: Some(outside),
        };
        replace_file(&holder.join(OUTSIDE_FILE), &toml::to_string(&listed)?)?;
    }
    if in_spec(&holder).as_ref() != Some(&in_project) {
        attempts_table::replace_table_before(&holder, TABLE, &as_table(in_project)?)?;
    }
    Ok(())
}
