//! Converts the stored format `source.toml`, in which a source had a list of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::NodeFiles;
use super::cache::digest;
use super::node_files::{BUILD_COMMAND, Entry};

#[derive(Debug, Default, Deserialize)]
pub struct SourceToml {
    pub folder: Option<PathBuf>,
    files: BTreeMap<String, String>,
    /// `None` if the file covers only the code, and so makes no list.
    others: Option<Others>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Others {
    ignored: BTreeSet<String>,
    inputs: BTreeMap<String, String>,
    derived: BTreeMap<String, String>,
}

impl SourceToml {
    /// Returns the file that a sweep of that format would have stored for the list of a build.
    pub fn from_list(list: &NodeFiles) -> SourceToml {
        let (mut files, mut others) = (BTreeMap::new(), Others::default());
        for (name, entry) in &list.entries {
            let (table, digest) = match entry {
                Entry::Used(digest) if name == BUILD_COMMAND && *digest == without_command() => {
                    continue;
                }
                Entry::Used(digest) => (&mut files, digest),
                Entry::Nearby(digest) => (&mut others.inputs, digest),
                Entry::Optional(digest) => (&mut others.derived, digest),
                Entry::Named(_) | Entry::Written => continue,
            };
            table.insert(name.display().to_string(), digest.clone());
        }
        SourceToml {
            folder: None,
            files,
            others: Some(others),
        }
    }

    /// Returns the word by which `sweep.toml` and the row digests name this file.
    pub fn key(&self) -> String {
        let others = self
            .others
            .iter()
            .flat_map(|others| others.inputs.iter().chain(&others.derived));
        digest(
            self.files
                .values()
                .chain(others.flat_map(|(name, digest)| [name, digest])),
        )
    }

    pub fn into_list(self) -> Option<NodeFiles> {
        let others = self.others?;
        let mut list = NodeFiles {
            source_folder: self.folder,
            ..NodeFiles::default()
        };
        list.insert(Path::new(BUILD_COMMAND), &without_command());

        let tables = [
            (self.files, Entry::Used as fn(String) -> Entry),
            (others.inputs, Entry::Nearby),
            (others.derived, Entry::Optional),
        ];
        for (table, entry) in tables {
            list.entries.extend(
                table
                    .into_iter()
                    .map(|(name, digest)| (name.into(), entry(digest))),
            );
        }
        others
            .ignored
            .iter()
            .for_each(|name| list.mark_as_written(Path::new(name)));
        Some(list)
    }
}

fn without_command() -> String {
    digest(None::<&str>)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complete_file_and_its_list_have_one_key() {
        for command in ["", "--build = '5'\n"] {
            let code = format!("folder = '3e'\n[files]\n{command}'a/b.go' = '1'\n'a.go' = '2'\n");
            let others = "[others]\nignored = ['out']\n[others.inputs]\nc = '3'\n[others.derived]\n'go.lock' = '4'\n";
            let stored: SourceToml = toml::from_str(&format!("{code}{others}")).unwrap();
            let key = stored.key();

            let list = stored.into_list().unwrap();
            assert!(list.is_of_build() && list.inputs().count() == 4);
            assert_eq!(SourceToml::from_list(&list).key(), key);
            assert_eq!(
                toml::from_str::<SourceToml>(&code).unwrap().into_list(),
                None
            );
        }
    }
}
