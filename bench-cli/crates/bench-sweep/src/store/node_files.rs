//! Where a sweep stores the list of its node's files.
//!
//! | files | stored in |
//! |---|---|
//! | those that may be committed | the table `[node_files]` of `sweep.toml`, which also serves the sweep's subfolders |
//! | the same, for shards, merged sweeps and a submission to Slurm | `origin.toml` |
//! | those that are [local](NodeFolder::local_names), and the note of the witness | [`.node-files`](local_list), which git ignores |
//!
//! `.node-files` also has a copy of the committed list, since git may replace `sweep.toml` by that of another branch.
//!
//! A complete `source.toml` is read as a list, and is removed once that list is stored.

use std::fs;
use std::path::{Path, PathBuf};

use bench_data::spec::file::SPEC_FILE;
use bench_source::{NodeFiles, NodeFolder, SourceToml};
use serde::{Deserialize, Serialize};

use super::folder::{
    CONFIRM_FOLDER, SHARDS_FOLDER, SOURCE_FILE, files_in, read_toml, read_toml_cached,
};
use super::origin::{Origin, digest_in_spec};
use super::witness_note::WitnessNote;
use super::{ANSWER_FOLDER, attempts_table, is_hidden_from_git, local_list, receipts};

pub(super) const TABLE: &str = "node_files";

/// What a folder stores about its node.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct StoredList {
    pub(crate) committed: NodeFiles,
    /// `None` in a clone, and if git has replaced the sweep to which `.node-files` belongs.
    pub(crate) local: Option<NodeFiles>,
    pub(crate) witness: Option<WitnessNote>,
}

impl StoredList {
    /// Divides `files` into the two parts.
    pub(crate) fn new(mut files: NodeFiles, folder: &NodeFolder<'_>) -> StoredList {
        let local = folder.local_names(files.names(), &files);
        StoredList {
            local: Some(files.split_off(|name| local.contains(name))),
            committed: files,
            witness: None,
        }
    }

    pub(crate) fn all(&self) -> NodeFiles {
        let mut files = self.committed.clone();
        files.include(self.local.clone().unwrap_or_default());
        files
    }

    /// Adds the files of another shard.
    pub(crate) fn include(&mut self, other: StoredList) {
        self.committed.include(other.committed);
        if let Some(more) = other.local {
            self.local.get_or_insert_default().include(more);
        }
    }
}

/// The content of `.node-files`, and the same keys of `sweep.toml`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Tables {
    #[serde(skip_serializing_if = "Option::is_none")]
    node_digest: Option<String>,
    node_files: Option<NodeFiles>,
    #[serde(skip_serializing_if = "Option::is_none")]
    committed: Option<NodeFiles>,
    #[serde(skip_serializing_if = "Option::is_none")]
    witness: Option<WitnessNote>,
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
pub(crate) fn holder(folder: &Path) -> PathBuf {
    let key = |folder: &Path| Origin::claimed(folder).ok()??.key;
    // A forecast gets its key with its first row, but the runs of its search may come before that.
    let is_unclaimed = key(folder).is_none() && !super::folder::has_rows(folder);
    let sweep = enclosing_sweep(folder).filter(|sweep| is_unclaimed || key(sweep) == key(folder));
    sweep.unwrap_or(folder).to_owned()
}

/// Reads the list for the runs in `folder`. Returns `None` if it has none, or one of another node than it claims.
pub(crate) fn read(folder: &Path) -> Option<StoredList> {
    let holder = holder(folder);
    let origin = Origin::claimed(&holder).ok()??;
    let local = read_local(&holder).filter(|tables| tables.node_digest == origin.key);
    let mut committed = if origin.is_whole {
        if digest_in_spec(&holder) == origin.key {
            in_spec(&holder)
        } else {
            local.as_ref().and_then(|tables| tables.committed.clone())
        }
    } else {
        origin.files.clone()
    };

    // In these two formats, the committed list had all files. Only a clone lacks the sweep's `.gitignore`.
    let had_no_local_file = committed.is_none() || !origin.is_whole;
    let no_local_files =
        (had_no_local_file && is_hidden_from_git(&holder)).then(NodeFiles::default);
    match (&mut committed, source_toml(&holder, &origin)) {
        (Some(list), Some(source)) => {
            list.source_folder = list.source_folder.take().or(source.folder)
        }
        (None, Some(source)) => committed = source.into_list(),
        (_, None) => {}
    }

    let Tables {
        node_files,
        witness,
        ..
    } = local.unwrap_or_default();
    Some(StoredList {
        committed: committed?,
        local: node_files.or(no_local_files),
        witness,
    })
}

/// Fails if a file that says which node has made the runs in `folder` is damaged.
pub(crate) fn ensure_readable(folder: &Path) -> anyhow::Result<()> {
    Origin::read(folder)?;
    read_toml::<SourceToml>(&folder.join(SOURCE_FILE))?;
    Ok(())
}

fn in_spec(folder: &Path) -> Option<NodeFiles> {
    let tables: Tables = read_toml_cached(&folder.join(SPEC_FILE)).ok()??;
    let mut files = tables.node_files?;
    // A sweep stores no absolute name here, so one must not make it read a file of this machine.
    let _ = files.split_off(Path::is_absolute);
    Some(files)
}

fn read_local(folder: &Path) -> Option<Tables> {
    read_toml(&local_list::path(folder)).ok()?
}

/// Reads the `source.toml` of the sweep with this `origin`, unless git has brought that of another. A merged sweep has
/// that of its shards.
fn source_toml(folder: &Path, origin: &Origin) -> Option<SourceToml> {
    let read = |folder: &Path| read_toml::<SourceToml>(&folder.join(SOURCE_FILE)).ok()?;
    let is_own_shard =
        |shard: &&PathBuf| matches!(Origin::read(shard), Ok(Some(own)) if own.key == origin.key);
    let of_shards = || {
        files_in(&folder.join(SHARDS_FOLDER))
            .iter()
            .filter(is_own_shard)
            .find_map(|shard| read(shard))
    };

    let source = read(folder).or_else(of_shards)?;
    let receipts = origin
        .node_digest()
        .and_then(|key| receipts::read(folder, &key));
    receipts
        .is_none_or(|known| known.contains(&source.key()))
        .then_some(source)
}

/// Returns the table to keep when the `sweep.toml` in `folder` is written again, for the node with `node_digest`.
pub(super) fn table_to_keep(folder: &Path, node_digest: Option<&str>) -> anyhow::Result<String> {
    match in_spec(folder) {
        Some(files) if digest_in_spec(folder).as_deref() == node_digest => as_table(files),
        _ => Ok(String::new()),
    }
}

fn as_table(files: NodeFiles) -> anyhow::Result<String> {
    let tables = Tables {
        node_files: Some(files),
        ..Tables::default()
    };
    Ok(format!("\n{}", toml::to_string(&tables)?))
}

/// Stores `list` for the runs in `folder`, whose origin is written already. It writes only what has changed.
pub(crate) fn write(folder: &Path, list: &StoredList) -> anyhow::Result<()> {
    let holder = holder(folder);
    let Some(origin) = Origin::claimed(&holder)? else {
        return Ok(());
    };

    let mut local = Tables {
        node_digest: origin.key.clone(),
        node_files: list.local.clone(),
        committed: origin.is_whole.then(|| list.committed.clone()),
        witness: list.witness.clone(),
    };
    if let Some(files) = local.node_files.as_mut().filter(|_| !origin.is_whole) {
        // Shards run on several machines, each with its own packages.
        let _ = files.split_off(Path::is_absolute);
    }
    if read_local(&holder).as_ref() != Some(&local) {
        if !holder.join(super::folder::IGNORE_FILE).exists() {
            super::hide_from_git(&holder);
        }
        local_list::write(&holder, &toml::to_string(&local)?)?;
    } else {
        local_list::hide(&holder)?;
    }

    // The committed files go last, so that a crash cannot leave a list that looks like that of a clone.
    let committed = Some(list.committed.clone());
    if origin.is_whole && in_spec(&holder) != committed {
        attempts_table::replace_table_before(&holder, TABLE, &as_table(list.committed.clone())?)?;
    } else if !origin.is_whole && origin.files != committed {
        Origin {
            files: committed,
            ..origin
        }
        .write(&holder)?;
    }

    for converted in [folder, &holder].map(|folder| folder.join(SOURCE_FILE)) {
        if let Ok(Some(_)) = read_toml::<SourceToml>(&converted) {
            fs::remove_file(converted)?;
        }
    }
    Ok(())
}
