//! `origin.toml`: which build of the programs made the runs of a folder, and which shard they are. A shard's
//! folder has one, and so have what shards are merged into and a sweep of the user's node.

use std::fs;
use std::hash::Hasher as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use super::folder::{ORIGIN_FILE, read_toml, replace_file};
use crate::spec::shard::Shard;

/// Where the runs of a folder come from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// A digest of the programs that made them: bench-cli and the node. Whoever rebuilds one of them has
    /// another.
    pub build: String,
    /// A digest of the user's node alone, which stays the same if bench-cli is upgraded. Earlier versions
    /// did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// A digest of the script that the user's node is, if its program is an interpreter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
    /// Which shard it is; none if it is all of a sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Shard>,
    /// Whether its runs were never divided into shards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_whole: bool,
}

/// A digest of these programs. Folders keep it, so it must stay the same with every version of Rust.
pub(super) fn digest(programs: &[&Path]) -> anyhow::Result<String> {
    let mut digest = SipHasher13::new();
    for program in programs {
        let bytes = fs::read(program).with_context(|| format!("cannot read {}", program.display()))?;
        digest.write(&bytes);
    }
    Ok(format!("{:016x}", digest.finish()))
}

impl Origin {
    /// Of a whole sweep of the user's node.
    ///
    /// # Errors
    /// If the node cannot be read.
    pub fn of_node(node: &Path, script: Option<&Path>) -> anyhow::Result<Origin> {
        let build = digest(&[node])?;
        let script = script.map(|script| digest(&[script])).transpose()?;
        Ok(Origin { node: Some(build.clone()), script, build, shard: None, is_whole: true })
    }

    /// Of runs that bench-cli makes with this program as a node, if they start one. `users` is the origin of
    /// a whole sweep, if the node is the user's.
    ///
    /// # Errors
    /// If a program cannot be read.
    pub fn of(
        bench_cli: &Path,
        node: Option<&Path>,
        users: Option<Origin>,
        shard: Option<Shard>,
    ) -> anyhow::Result<Origin> {
        let programs: Vec<&Path> = std::iter::once(bench_cli).chain(node).collect();
        let (node, script) = users.map_or((None, None), |users| (users.node, users.script));
        Ok(Origin { build: digest(&programs)?, node, script, shard, is_whole: false })
    }

    /// The one in a folder, if there is one.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn read(folder: &Path) -> anyhow::Result<Option<Origin>> {
        read_toml(&folder.join(ORIGIN_FILE))
    }

    /// Writes it into a folder.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(&self, folder: &Path) -> anyhow::Result<()> {
        replace_file(&folder.join(ORIGIN_FILE), &toml::to_string(self)?)
    }

    /// Whether the same build of the user's node made both; `None` if they do not say.
    pub(crate) fn has_same_node(&self, other: &Origin) -> Option<bool> {
        // Earlier versions did not look at scripts.
        if self.script.as_ref().zip(other.script.as_ref()).is_some_and(|(own, other)| own != other) {
            return Some(false);
        }
        if self.build == other.build {
            return Some(true);
        }
        Some(self.node.as_ref()? == other.node.as_ref()?)
    }

    /// Refuses to add runs of `now` to those that a folder has of this origin.
    ///
    /// # Errors
    /// If they are of another shard, or of another build of the user's node.
    pub(super) fn refuse_other(&self, now: &Origin) -> anyhow::Result<()> {
        let shown = |shard: Option<Shard>| match shard {
            Some(shard) => format!("the shard {shard}"),
            None => "all of a sweep".to_owned(),
        };
        if self.shard != now.shard {
            bail!("its runs are {} there, {} now; give another --out", shown(self.shard), shown(now.shard));
        }
        if self.has_same_node(now) == Some(false) {
            bail!(
                "the node was built again since its first run; runs of two builds are not one sweep\nGive another \
                 --out to keep what is there, or --force to start over"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_those_of_the_first_release() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "a program").unwrap();
        assert_eq!(digest(&[file.path(), file.path()]).unwrap(), "9982fdc17bf57b9c");
    }
}
