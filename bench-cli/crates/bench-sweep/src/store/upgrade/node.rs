//! The files that say which node has made the runs, before the list of its files.

use std::path::{Path, PathBuf};

use bench_data::spec::shard::Shard;
use bench_source::{NodeFiles, SourceToml};
use serde::Deserialize;

use crate::store::folder::{SHARDS_FOLDER, SOURCE_FILE, files_in, read_toml};
use crate::store::origin::Origin;
use crate::store::row_digests;

/// All forms of the file. In some, the key is in up to four parts, which `sweep.toml` has as one word.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::store) struct StoredOrigin {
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

/// Completes the `committed` list of the sweep in `folder` from its `source.toml`, which may be a whole list.
pub(in crate::store) fn complete_list(
    committed: Option<NodeFiles>,
    folder: &Path,
    origin: &Origin,
) -> Option<NodeFiles> {
    match (committed, source_toml(folder, origin)) {
        (Some(mut list), Some(source)) => {
            list.source_folder = list.source_folder.or(source.folder);
            Some(list)
        }
        (None, Some(source)) => source.into_list(),
        (committed, None) => committed,
    }
}

/// Removes the `source.toml` in `folder`, once its list is stored.
pub(in crate::store) fn remove_source_toml(folder: &Path) -> std::io::Result<()> {
    let file = folder.join(SOURCE_FILE);
    match read_toml::<SourceToml>(&file) {
        Ok(Some(_)) => std::fs::remove_file(file),
        _ => Ok(()),
    }
}

/// Reads the `source.toml` of the sweep with this `origin`, unless git has brought that of another. A merged sweep has
/// that of its shards.
fn source_toml(folder: &Path, origin: &Origin) -> Option<SourceToml> {
    let source = read_source_toml(folder).or_else(|| source_toml_of_shards(folder, origin))?;
    let row_digests = origin
        .node_digest()
        .and_then(|key| row_digests::read(folder, &key));
    row_digests
        .is_none_or(|known| known.contains(&source.key()))
        .then_some(source)
}

fn source_toml_of_shards(folder: &Path, origin: &Origin) -> Option<SourceToml> {
    let is_own_shard =
        |shard: &&PathBuf| matches!(Origin::read(shard), Ok(Some(own)) if own.key == origin.key);
    files_in(&folder.join(SHARDS_FOLDER))
        .iter()
        .filter(is_own_shard)
        .find_map(|shard| read_source_toml(shard))
}

fn read_source_toml(folder: &Path) -> Option<SourceToml> {
    read_toml(&folder.join(SOURCE_FILE)).ok()?
}
