//! The file `origin.toml`, which says which node and which shard have made a folder's runs. It is written for shards,
//! merged sweeps, and sweeps of a user's node.

use std::path::Path;

use bench_data::spec::shard::Shard;
use bench_source::NodeFiles;
use serde::{Deserialize, Serialize};

use super::Snapshot;
use super::folder::{ORIGIN_FILE, read_toml, replace_file};
use super::upgrade::node::StoredOrigin;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "StoredOrigin")]
pub(crate) struct Origin {
    /// A word that links the files and the subfolders of one sweep of the user's node. It never changes, and only
    /// [`Code`](super::code::Code) says whether two nodes are the same.
    #[serde(rename = "node", skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<String>,
    /// A checksum of the bench-cli that has made a shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) build: Option<String>,
    /// The shard that the folder holds; `None` for an unsharded or merged sweep.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) shard: Option<Shard>,
    /// Whether the sweep was never divided into shards.
    pub(crate) is_whole: bool,
    /// The committed list of a sweep that is not whole; see [`node_files`](super::node_files).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) files: Option<NodeFiles>,
}

impl Origin {
    /// Reads the `origin.toml` in `folder`. Returns `None` if the file does not exist.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<Origin>> {
        read_toml(&folder.join(ORIGIN_FILE))
    }

    /// Returns the key that `sweep.toml` repeats. Shards and merged sweeps have none there.
    pub(crate) fn node_digest(&self) -> Option<String> {
        if self.is_whole {
            self.key.clone()
        } else {
            None
        }
    }

    /// Writes the `origin.toml` of the `stored` sweep, atomically.
    pub(crate) fn write(&self, stored: Snapshot) -> anyhow::Result<Snapshot> {
        replace_file(&stored.path().join(ORIGIN_FILE), &toml::to_string(self)?)?;
        Ok(stored.with_other_files_changed())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_stored_form_has_the_key_of_its_spec_and_survives_writing() {
        for (text, key) in [
            ("build = 'a'; is_whole = true", Some("a")),
            (
                "build = 'a'; node = 'a'; loaded = 'c'; is_whole = true",
                Some("a/c"),
            ),
            (
                "build = 'x'; node = 'a'; script = 'b'; loaded = 'c'; used = 'd'",
                Some("a+b/c~d"),
            ),
            ("build = 'x'; shard = '1/2'", None),
        ] {
            let origin: Origin = toml::from_str(&text.replace("; ", "\n")).unwrap();
            assert_eq!(origin.key.as_deref(), key);
            assert_eq!(
                toml::from_str(&toml::to_string(&origin).unwrap()),
                Ok(origin)
            );
        }
        assert!(toml::from_str::<Origin>("").is_err());
    }
}
