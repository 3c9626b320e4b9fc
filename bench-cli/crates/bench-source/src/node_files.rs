//! The list of the user's files that a node consists of, and the one comparison of two such lists.
//!
//! There are three ways to make a list: tracing the node, reading its scripts, and building its source.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::cache::digest;
use super::{NodeFolder, shown};

/// Stands among the names of files for the build command. Each list that a build has made has this entry.
pub(crate) const BUILD_COMMAND: &str = "--build";

const WRITTEN: &str = "written by the node";
const NAMED: &str = "named ";
const NEARBY: &str = "nearby ";
const OPTIONAL: &str = "optional ";

/// A digest of each file of a node. A file of the project is named by its path from the [`NodeFolder`], and any other
/// by its absolute path, which means something only on this machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFiles {
    /// The folder of a source, from the directory of the sweep's command.
    #[serde(rename = "--source", default, skip_serializing_if = "Option::is_none")]
    pub source_folder: Option<PathBuf>,
    /// Whether the list has every file that the scripts of a `--bin` name, so that a further one is a change. If not, it
    /// is the list of a simulated sweep, or of a release that did not look for such files.
    #[serde(
        rename = "--named-files",
        default,
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub has_named_files: bool,
    #[serde(flatten)]
    pub(crate) entries: BTreeMap<PathBuf, Entry>,
}

/// How a file counts, and its digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(crate) enum Entry {
    /// The node uses the file, or its build names it.
    Used(String),
    /// A script names the file, but no run is known to have read it. It may be the node's state.
    Named(String),
    /// The file is in the copy in which the node is built, although nothing names it.
    Nearby(String),
    /// The user's own build may write the file. An edit counts, but not that it comes and goes.
    Optional(String),
    /// The node or the command writes the file, so that it does not count.
    Written,
}

impl Entry {
    pub(crate) fn digest(&self) -> Option<&str> {
        match self {
            Entry::Used(digest)
            | Entry::Named(digest)
            | Entry::Nearby(digest)
            | Entry::Optional(digest) => Some(digest),
            Entry::Written => None,
        }
    }

    fn is_required(&self) -> bool {
        matches!(self, Entry::Used(_) | Entry::Named(_) | Entry::Nearby(_))
    }
}

impl From<String> for Entry {
    fn from(text: String) -> Entry {
        if text == WRITTEN {
            Entry::Written
        } else if let Some(digest) = text.strip_prefix(NAMED) {
            Entry::Named(digest.to_owned())
        } else if let Some(digest) = text.strip_prefix(NEARBY) {
            Entry::Nearby(digest.to_owned())
        } else if let Some(digest) = text.strip_prefix(OPTIONAL) {
            Entry::Optional(digest.to_owned())
        } else {
            Entry::Used(text)
        }
    }
}

impl From<Entry> for String {
    fn from(entry: Entry) -> String {
        match entry {
            Entry::Used(digest) => digest,
            Entry::Named(digest) => format!("{NAMED}{digest}"),
            Entry::Nearby(digest) => format!("{NEARBY}{digest}"),
            Entry::Optional(digest) => format!("{OPTIONAL}{digest}"),
            Entry::Written => WRITTEN.to_owned(),
        }
    }
}

/// How a file differs from the one that was measured.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileChange {
    Edited(PathBuf),
    /// The node did not use it before.
    New(PathBuf),
    Gone(PathBuf),
}

impl NodeFiles {
    /// Returns whether a build has made the list. It is then complete, whereas a traced list grows with the runs.
    pub fn is_of_build(&self) -> bool {
        self.contains(Path::new(BUILD_COMMAND))
    }

    pub fn contains(&self, name: &Path) -> bool {
        self.entries.contains_key(name)
    }

    /// Returns `None` also for a file that the node writes itself.
    pub fn digest_of(&self, name: &Path) -> Option<&str> {
        self.entries.get(name)?.digest()
    }

    /// Iterates over the names of all files.
    pub fn names(&self) -> impl Iterator<Item = &Path> {
        let names = self.entries.keys().map(PathBuf::as_path);
        names.filter(|name| *name != BUILD_COMMAND)
    }

    /// Iterates over the names and digests of the files that the node does not write itself.
    pub fn inputs(&self) -> impl Iterator<Item = (&Path, &str)> {
        self.names()
            .filter_map(|name| Some((name, self.digest_of(name)?)))
    }

    /// Iterates over the project's files that the node uses, or that its build names.
    pub fn used_names(&self) -> impl Iterator<Item = &Path> {
        self.names()
            .filter(|name| name.is_relative() && matches!(self.entries[*name], Entry::Used(_)))
    }

    /// Returns whether `folder` has any of the [used files](NodeFiles::used_names).
    pub fn has_code_in(&self, folder: &Path) -> bool {
        self.used_names().any(|name| folder.join(name).is_file())
    }

    pub fn insert(&mut self, name: &Path, digest: &str) {
        self.entries
            .insert(name.to_owned(), Entry::Used(digest.to_owned()));
    }

    /// Notes that a file is listed only because a script names it.
    pub fn mark_as_named(&mut self, name: &Path) {
        if let Some(Entry::Used(digest)) = self.entries.get(name) {
            self.entries
                .insert(name.to_owned(), Entry::Named(digest.clone()));
        }
    }

    /// Reverses [`NodeFiles::mark_as_named`].
    pub fn mark_as_used(&mut self, name: &Path) {
        if let Some(Entry::Named(digest)) = self.entries.get(name) {
            self.entries
                .insert(name.to_owned(), Entry::Used(digest.clone()));
        }
    }

    pub fn is_only_named(&self, name: &Path) -> bool {
        matches!(self.entries.get(name), Some(Entry::Named(_)))
    }

    /// Notes that the node writes the file itself, so that its content does not count.
    pub fn mark_as_written(&mut self, name: &Path) {
        self.entries.insert(name.to_owned(), Entry::Written);
    }

    /// Goes on ignoring what an `earlier` command has written, such as the file that took its output.
    pub fn keep_ignoring(&mut self, earlier: &NodeFiles) {
        for name in earlier
            .names()
            .filter(|name| earlier.digest_of(name).is_none())
        {
            self.mark_as_written(name);
        }
    }

    /// Adds the files of `other` that this list lacks.
    pub fn include(&mut self, other: NodeFiles) {
        self.source_folder = self.source_folder.take().or(other.source_folder);
        self.has_named_files |= other.has_named_files;
        for (name, entry) in other.entries {
            self.entries.entry(name).or_insert(entry);
        }
    }

    /// Removes the files for which `is_taken` holds, and returns them.
    #[must_use]
    pub fn split_off(&mut self, is_taken: impl Fn(&Path) -> bool) -> NodeFiles {
        NodeFiles {
            source_folder: None,
            has_named_files: false,
            entries: self
                .entries
                .extract_if(.., |name, _| is_taken(name))
                .collect(),
        }
    }

    /// Identifies the list in one word.
    pub fn digest(&self) -> String {
        let required = self.entries.iter().filter(|(_, entry)| entry.is_required());
        digest(required.flat_map(|(name, entry)| {
            [
                name.as_os_str().as_encoded_bytes(),
                entry.digest().unwrap_or_default().as_bytes(),
            ]
        }))
    }

    /// Returns the listed files as they are now. This starts nothing. The digests in `known` stand for their files.
    #[must_use]
    pub fn hashed_again(&self, folder: &NodeFolder<'_>, known: &NodeFiles) -> NodeFiles {
        if self.is_of_build() {
            return folder.hash_as_build(self);
        }
        let mut now = NodeFiles::default();
        for (name, _) in self.inputs() {
            let known = known.digest_of(name).map(str::to_owned);
            if let Some(digest) = known.or_else(|| folder.digest(name)) {
                now.insert(name, &digest);
            }
        }
        now
    }

    /// Lists how the `later` list differs from this one, edits first.
    pub fn changes(&self, later: &NodeFiles) -> Vec<FileChange> {
        let mut changes = Vec::new();
        for (name, entry) in &self.entries {
            match later.entries.get(name) {
                Some(now)
                    if entry
                        .digest()
                        .zip(now.digest())
                        .is_some_and(|(old, new)| old != new) =>
                {
                    changes.push(FileChange::Edited(name.clone()));
                }
                None if entry.is_required() => changes.push(FileChange::Gone(name.clone())),
                _ => {}
            }
        }
        for (name, entry) in &later.entries {
            if entry.is_required() && !self.contains(name) {
                changes.push(FileChange::New(name.clone()));
            }
        }
        changes.sort();
        changes
    }
}

impl FileChange {
    pub fn name(&self) -> &Path {
        let (FileChange::Edited(name) | FileChange::Gone(name) | FileChange::New(name)) = self;
        name
    }

    pub fn is_edit(&self) -> bool {
        matches!(self, FileChange::Edited(_))
    }

    /// Describes the change for the screen, with the path that the user would type.
    pub fn for_screen(&self, folder: &NodeFolder<'_>) -> String {
        if self.name() == BUILD_COMMAND {
            return self.describe(self.name());
        }
        self.describe(&shown(&folder.path_of(self.name())))
    }

    /// Describes the change for a report, which may be committed, and so names no file that `is_local`.
    pub fn for_report(&self, is_local: bool) -> String {
        if self.name().is_absolute() {
            self.describe(Path::new("a file outside the project"))
        } else if is_local {
            self.describe(Path::new("a file that git ignores"))
        } else {
            self.describe(self.name())
        }
    }

    fn describe(&self, file: &Path) -> String {
        let file = file.display();
        match self {
            FileChange::Edited(_) => file.to_string(),
            FileChange::Gone(_) => format!("{file} is gone"),
            FileChange::New(_) => format!("{file} is new"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> NodeFiles {
        toml::from_str(&text.replace("; ", "\n")).unwrap()
    }

    #[test]
    fn a_list_is_stored_as_a_table_of_texts() {
        let text = "--source = \"3e\"\n--named-files = true\na = \"1\"\nb = \"nearby 2\"\nc = \"optional 3\"\nd = \"written by the node\"\ne = \"named 4\"\n";
        assert_eq!(list(text).names().count(), 5);
        assert_eq!(toml::to_string(&list(text)).unwrap(), text);
    }

    #[test]
    fn an_optional_file_may_come_and_go_and_a_written_one_may_do_anything() {
        let written = format!("{WRITTEN:?}");
        let edited = [FileChange::Edited("a".into())];
        for (before, after, changes) in [
            ("a = '1'", "a = '1'", &[][..]),
            ("a = '1'", "a = 'nearby 2'", &edited),
            ("a = '1'", "", &[FileChange::Gone("a".into())]),
            ("", "a = 'nearby 1'", &[FileChange::New("a".into())]),
            ("a = 'optional 1'", "b = 'optional 1'", &[]),
            ("a = 'optional 1'", "a = 'optional 2'", &edited),
            (&format!("a = {written}"), "a = '2'", &[]),
            ("a = '1'", &format!("a = {written}; b = {written}"), &[]),
        ] {
            assert_eq!(
                list(before).changes(&list(after)),
                changes,
                "{before} → {after}"
            );
        }
    }
}
