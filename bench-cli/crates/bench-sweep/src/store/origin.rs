//! The file `origin.toml`, which says which node and which shard have made a folder's runs. It is written for shards,
//! merged sweeps, and sweeps of a user's node.

use std::path::Path;

use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::shard::Shard;
use bench_source::NodeFiles;
use serde::{Deserialize, Serialize};

use super::folder::{ORIGIN_FILE, read_toml, read_toml_cached, replace_file};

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

/// All forms of the file. In some, the key is in up to four parts, which `sweep.toml` has as one word.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredOrigin {
    build: Option<String>,
    node: Option<String>,
    script: Option<String>,
    loaded: Option<String>,
    used: Option<String>,
    shard: Option<Shard>,
    is_whole: Option<bool>,
    files: Option<NodeFiles>,
}

impl TryFrom<StoredOrigin> for Origin {
    type Error = &'static str;

    fn try_from(stored: StoredOrigin) -> Result<Origin, &'static str> {
        let is_whole = match (stored.is_whole, &stored.build) {
            (Some(is_whole), _) => is_whole,
            (None, Some(_)) => false,
            (None, None) => return Err("missing field `is_whole`"),
        };
        let (mut key, build) = if is_whole {
            (stored.node.or(stored.build), None)
        } else {
            (stored.node, stored.build)
        };
        for (separator, part) in [
            ('+', stored.script),
            ('/', stored.loaded),
            ('~', stored.used),
        ] {
            if let (Some(key), Some(part)) = (&mut key, part) {
                *key += &format!("{separator}{part}");
            }
        }
        Ok(Origin {
            key,
            build,
            shard: stored.shard,
            is_whole,
            files: stored.files,
        })
    }
}

impl Origin {
    /// Reads the `origin.toml` in `folder`. Returns `None` if the file does not exist.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<Origin>> {
        read_toml(&folder.join(ORIGIN_FILE))
    }

    /// Like [`Origin::read`], but falls back on `sweep.toml`, which users commit without `origin.toml`.
    pub(crate) fn claimed(folder: &Path) -> anyhow::Result<Option<Origin>> {
        let from_spec = || {
            Some(Origin {
                key: Some(digest_in_spec(folder)?),
                is_whole: true,
                ..Origin::default()
            })
        };
        Ok(Origin::read(folder)?.or_else(from_spec))
    }

    /// Returns the key that `sweep.toml` repeats. Shards and merged sweeps have none there.
    pub(crate) fn node_digest(&self) -> Option<String> {
        if self.is_whole {
            self.key.clone()
        } else {
            None
        }
    }

    /// Writes `origin.toml` in `folder`, atomically.
    pub(crate) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        replace_file(&folder.join(ORIGIN_FILE), &toml::to_string(self)?)
    }
}

/// Reads the [`Origin::node_digest`] in the `sweep.toml` of `folder`, if it has one.
pub(crate) fn digest_in_spec(folder: &Path) -> Option<String> {
    #[derive(Clone, Deserialize)]
    struct Keys {
        node_digest: Option<String>,
    }
    read_toml_cached::<Keys>(&folder.join(SPEC_FILE))
        .ok()??
        .node_digest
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
