//! Where a sweep stores the list of its node's files.
//!
//! | files | stored in |
//! |---|---|
//! | those that may be committed | the table `[node_files]` of `sweep.toml`, which also serves the sweep's subfolders |
//! | the same, for shards, merged sweeps and a submission to Slurm | `origin.toml` |
//! | those that are [local](NodeFolder::local_names), and the note of the witness | [`.node-files`](local_list), which git ignores |
//!
//! `.node-files` also has a copy of the committed list, since git may replace `sweep.toml` by that of another branch.

use std::path::Path;

use bench_data::spec::file::SPEC_FILE;
use bench_source::{NodeFiles, NodeFolder, SourceToml};
use serde::{Deserialize, Serialize};

use super::folder::{CONFIRM_FOLDER, SOURCE_FILE, read_toml};
use super::origin::Origin;
use super::witness_note::WitnessNote;
use super::{ANSWER_FOLDER, Snapshot, attempts_table, is_hidden_from_git, local_list, upgrade};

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
    let sweeps = folder
        .ancestors()
        .filter(|path| is_named_as_part_of_sweep(path))
        .filter_map(Path::parent);
    sweeps.filter(|sweep| sweep.join(SPEC_FILE).exists()).last()
}

fn is_named_as_part_of_sweep(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    [ANSWER_FOLDER, CONFIRM_FOLDER].contains(&&*name) || name.starts_with("check-")
}

impl Snapshot {
    /// Returns the sweep around this folder, if that has the list for the runs here.
    pub(crate) fn lender_of_list(&self) -> Option<&Snapshot> {
        let key = key_of(self);
        // A forecast gets its key with its first row, but the runs of its search may come before that.
        let is_unclaimed = key.is_none() && !self.has_rows();
        self.enclosing()
            .filter(|sweep| is_unclaimed || key_of(sweep) == key)
    }

    /// Returns the folder that has the list for the runs here.
    pub(crate) fn holder_of_list(&self) -> &Snapshot {
        self.lender_of_list().unwrap_or(self)
    }
}

fn key_of(stored: &Snapshot) -> Option<String> {
    stored.claimed_origin().ok()??.key
}

/// See [`Snapshot::node_files`].
pub(super) fn read(stored: &Snapshot) -> Option<StoredList> {
    let holder = stored.holder_of_list();
    let origin = holder.claimed_origin().ok()??;
    let local = read_local(holder.path()).filter(|tables| tables.node_digest == origin.key);
    let committed = if !origin.is_whole {
        origin.files.clone()
    } else if holder.digest_in_spec() == origin.key.as_deref() {
        holder.file().node_files().cloned()
    } else {
        local.as_ref().and_then(|tables| tables.committed.clone())
    };

    // In these two formats, the committed list had all files. Only a clone lacks the sweep's `.gitignore`.
    let had_no_local_file = committed.is_none() || !origin.is_whole;
    let no_local_files =
        (had_no_local_file && is_hidden_from_git(holder.path())).then(NodeFiles::default);
    let committed = upgrade::node::complete_list(committed, holder.path(), &origin);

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

/// Fails if a file that says which node has made the `stored` runs is damaged.
pub(crate) fn ensure_readable(stored: &Snapshot) -> anyhow::Result<()> {
    stored.origin()?;
    read_toml::<SourceToml>(&stored.path().join(SOURCE_FILE))?;
    Ok(())
}

fn read_local(folder: &Path) -> Option<Tables> {
    read_toml(&local_list::path(folder)).ok()?
}

/// Returns the table to keep when `sweep.toml` is written again, for the node with `node_digest`.
pub(super) fn table_to_keep(
    stored: &Snapshot,
    node_digest: Option<&str>,
) -> anyhow::Result<String> {
    match stored.file().node_files() {
        Some(files) if stored.digest_in_spec() == node_digest => as_table(files.clone()),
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

/// Stores `list` for the `stored` runs, whose origin is written already. It writes only what has changed.
pub(crate) fn write(stored: Snapshot, list: &StoredList) -> anyhow::Result<Snapshot> {
    let Some(sweep) = stored.lender_of_list() else {
        return write_own(stored, list);
    };
    write_own(Snapshot::read(sweep.path())?, list)?;
    upgrade::node::remove_source_toml(stored.path())?;
    Ok(stored.with_other_files_changed())
}

fn write_own(mut stored: Snapshot, list: &StoredList) -> anyhow::Result<Snapshot> {
    let holder = stored.path().to_owned();
    let Some(origin) = stored.claimed_origin()? else {
        return Ok(stored);
    };

    let mut local = Tables {
        node_digest: origin.key.clone(),
        node_files: list.local.clone(),
        committed: origin.is_whole.then(|| list.committed.clone()),
        witness: list.witness.clone(),
    };
    if !origin.is_whole
        && let Some(files) = &mut local.node_files
    {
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
    if origin.is_whole && stored.file().node_files() != committed.as_ref() {
        stored = attempts_table::replace_table_before(
            stored,
            TABLE,
            &as_table(list.committed.clone())?,
        )?;
    } else if !origin.is_whole && origin.files != committed {
        stored = Origin {
            files: committed,
            ..origin
        }
        .write(stored)?;
    }

    upgrade::node::remove_source_toml(&holder)?;
    Ok(stored.with_other_files_changed())
}
