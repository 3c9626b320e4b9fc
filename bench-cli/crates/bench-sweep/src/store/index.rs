//! The table `[attempts.record]` of `sweep.toml`, which has what `all-runs.csv` does not say about the parts.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use bench_analysis::runs::NodeVariant;
use bench_data::spec::file::SPEC_FILE;
use serde::{Deserialize, Serialize};

use super::document::{Table, Value, quote_seed, unquote_seed};
use super::folder::{files_in, read_optional};
use super::sweep_file::SweepFile;
use super::upgrade::extension::EXTENSION_FILE;
use super::{SweepFolder, manifest};

/// The files that describe a part.
pub(super) const DESCRIPTIONS: [&str; 3] = [SPEC_FILE, EXTENSION_FILE, manifest::FILE];

/// The keys that a part keeps even if the sweep has the same value, since a later command may change the sweep's.
const OWN_KEYS: [&str; 4] = ["seed", "limits", "repetitions", "batch_timeout"];
/// Lists the keys of the sweep's table that the table of a part lacks. No parameter has such a name.
const LACKING: &str = "lacking-keys";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Index {
    /// Identifies the rows of the `all-runs.csv` that belongs to this file.
    pub(super) checksum: String,
    /// A checksum of each stored patch, by its file name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    patches: BTreeMap<String, u32>,
    /// The [`DESCRIPTIONS`], by their paths. A spec has only its differences from that of the sweep.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<PathBuf, Table>,
}

impl Index {
    /// A record may come from anywhere, and its files get written.
    pub(super) fn stays_inside_folder(&self) -> bool {
        self.paths().all(|file| {
            file.components()
                .all(|part| matches!(part, Component::Normal(_)))
                && DESCRIPTIONS.iter().any(|name| file.ends_with(name))
        })
    }

    /// Describes `root` and its `parts`, whose runs have this `checksum`.
    pub(super) fn new(
        root: &SweepFolder<'_>,
        parts: &[SweepFolder<'_>],
        checksum: String,
    ) -> anyhow::Result<Index> {
        let spec = spec_table(&*root.file()?)?;
        let mut files = BTreeMap::new();
        for part in parts.iter().chain([root]) {
            for name in DESCRIPTIONS {
                if part.is_root() && name == SPEC_FILE {
                    continue;
                }
                if let Some(table) = part.toml::<Table>(name)? {
                    let stored = if name == manifest::FILE {
                        table
                    } else {
                        quote_seed(differences(&spec, table))
                    };
                    files.insert(part.part.join(name), stored);
                }
            }
        }

        let stored_patches = files_in(&root.root().join(NodeVariant::PATCHES_FOLDER));
        let patches = stored_patches
            .iter()
            .filter_map(|file| Some((file_name(file), crc32fast::hash(&read_optional(file)?))))
            .collect();
        Ok(Index {
            checksum,
            patches,
            files,
        })
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.files.keys().map(PathBuf::as_path)
    }

    /// Iterates over the subfolders that have runs of their own.
    pub(super) fn parts(&self) -> impl Iterator<Item = &Path> {
        self.paths()
            .filter(|file| file.ends_with(SPEC_FILE))
            .filter_map(Path::parent)
    }

    /// Returns the content of `file`. `spec` is the sweep's [`spec_table`].
    pub(super) fn table(&self, file: &Path, spec: &Table) -> Option<Table> {
        let stored = self.files.get(file)?.clone();
        Some(if file.ends_with(manifest::FILE) {
            stored
        } else {
            with_differences(spec.clone(), unquote_seed(stored))
        })
    }

    /// Returns whether `patch` is what this sweep has stored in `file`.
    pub(super) fn has_patch(&self, file: &Path, patch: &[u8]) -> bool {
        self.patches.get(&file_name(file)) == Some(&crc32fast::hash(patch))
    }
}

fn file_name(file: &Path) -> String {
    file.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Returns the content of `file`, without its tables of attempts and of the node's files.
pub(super) fn spec_table(file: &SweepFile) -> anyhow::Result<Table> {
    let mut table: Table = file.parse()?;
    table.remove("attempts");
    table.remove(super::node_files::TABLE);
    Ok(table)
}

fn differences(base: &Table, table: Table) -> Table {
    let lacking: Vec<Value> = base
        .keys()
        .filter(|key| !table.contains_key(*key))
        .map(|key| Value::text(key))
        .collect();
    let mut changed = Table::new();
    if !lacking.is_empty() {
        changed.insert(LACKING.to_owned(), Value::Array(lacking));
    }

    for (key, value) in table {
        let difference = match (base.get(&key), value) {
            (Some(Value::Table(inner_base)), Value::Table(inner)) => {
                match differences(inner_base, inner) {
                    none if none.is_empty() => continue,
                    some => Value::Table(some),
                }
            }
            (Some(same), value) if *same == value && !OWN_KEYS.contains(&key.as_str()) => continue,
            (_, value) => value,
        };
        changed.insert(key, difference);
    }
    changed
}

/// Undoes [`differences`].
fn with_differences(mut base: Table, mut changed: Table) -> Table {
    if let Some(Value::Array(lacking)) = changed.remove(LACKING) {
        base.retain(|key, _| !lacking.contains(&Value::text(key)));
    }
    for (key, value) in changed {
        let merged = match (base.remove(&key), value) {
            (Some(Value::Table(inner_base)), Value::Table(inner)) => {
                Value::Table(with_differences(inner_base, inner))
            }
            (_, value) => value,
        };
        base.insert(key, merged);
    }
    base
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_spec_is_restored_from_its_differences() {
        let sweep: Table = toml::from_str(
            "seed = 1\naxis = 'k'\nnode = { bin = 'a' }\nparameters = { k = '1,2', rate = '9' }",
        )
        .unwrap();
        let part: Table =
            toml::from_str("seed = 1\nnode = { bin = 'a' }\nparameters = { k = '2', timer = '5' }")
                .unwrap();

        let stored = differences(&sweep, part.clone());
        assert_eq!(
            [stored.contains_key("seed"), stored.contains_key("node")],
            [true, false]
        );
        assert_eq!(with_differences(sweep, stored), part);
    }

    #[test]
    fn an_index_cannot_name_files_outside_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        for (path, is_read) in [
            ("answer/search/sweep.toml", true),
            ("../sweep.toml", false),
            ("Cargo.toml", false),
        ] {
            fs::write(
                folder.path().join(SPEC_FILE),
                format!("[attempts.record.files.{path:?}]"),
            )
            .unwrap();
            let stored = crate::store::Snapshot::read(folder.path()).unwrap();
            assert_eq!(stored.file().index().is_some(), is_read, "{path}");
        }
    }
}
