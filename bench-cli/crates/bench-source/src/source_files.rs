//! The list of a node's files, as the build of its source makes it: every file of the node's copy, except those of a
//! [harmless kind](super::kinds). The varied constants are left out, so that a sweep resumes after its patch is applied.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bench_evidence::options::value::ParameterValue;

use super::cache::digest;
use super::constant::{self, Constant};
use super::node_files::{BUILD_COMMAND, Entry};
use super::other_files::{Survey, digest_of_link, digest_of_live_file};
use super::references::is_build_file;
use super::tokens::Language;
use super::tree::parent;
use super::vary::Varied;
use super::{Anchor, Edit, File, NodeFiles, NodeFolder, ParameterValues, Source, relative};

/// The folders of other people's code. Scanning it for constants would take far longer than the rest of a command.
const LIBRARY_FOLDERS: [&str; 3] = ["vendor", "node_modules", "site-packages"];

impl Source {
    /// Leaves the `file` that describes the sweep out of the list, so that the sweep can be extended in it.
    pub fn set_description(&mut self, file: Option<&Path>) {
        self.description = file.map(Path::to_owned);
    }

    pub fn files(&self) -> NodeFiles {
        let named = self.named_files();
        let mut files = self.survey(&named).files.clone();
        for (name, digest) in &named {
            files.insert(Path::new(name), digest);
        }
        files.insert(Path::new(BUILD_COMMAND), &digest(&self.command));
        files.source_folder = self.folder_from_here();
        files
    }

    /// Returns the source's folder, from the current directory.
    pub fn folder_from_here(&self) -> Option<PathBuf> {
        let here = std::env::current_dir().ok()?.canonicalize().ok()?;
        Some(relative(&self.project.folder, &here))
    }

    /// Says which folders [`Source::files`] does not cover, but only once.
    pub fn warn_of_unread_folders(&self) {
        let survey = self.survey(&self.named_files());
        self.warning_of_unread_folders
            .call_once(|| survey.warn_of_unread_folders());
    }

    fn survey(&self, named: &BTreeMap<String, String>) -> &Survey {
        self.survey
            .get_or_init(|| Survey::new(&self.project, named, self.description.as_deref()))
    }

    /// Returns the digests of the code, the files that it names, and its build files. Stored sweeps rely on exactly this
    /// selection.
    fn named_files(&self) -> BTreeMap<String, String> {
        let edits: Vec<Edit> = self
            .varied
            .iter()
            .flat_map(|varied| neutral(&varied.constant))
            .collect();
        let code: BTreeSet<&PathBuf> = self.project.code.iter().collect();
        let snapshot = &self.project.snapshot;
        let named: BTreeSet<PathBuf> = code
            .iter()
            .filter(|file| !is_build_file(file))
            .flat_map(|file| snapshot.named_by(file))
            .collect();
        let is_input = |file: &Path| {
            // The node, or the user's own build, writes these.
            let is_output = file.extension().is_some_and(|end| {
                ["log", "out", "lock", "sum", "pid"]
                    .iter()
                    .any(|own| end == *own)
            });
            let is_manifest =
                is_build_file(file) && code.iter().any(|own| own.starts_with(parent(file)));
            let is_code =
                Language::from_path(file).is_some() && !self.project.toolchain.is_output(file);
            is_code
                || self.project.toolchain.is_exact()
                || !is_output && (is_manifest || named.contains(file))
        };

        let others = snapshot
            .entries
            .keys()
            .filter(|file| !snapshot.unnamed.contains(*file) && is_input(file))
            .filter(|file| !file.canonicalize().is_ok_and(|own| code.contains(&own)));
        let others = others.filter_map(|file| Some((file, digest([snapshot.bytes(file)?]))));
        let all = others.chain(
            self.contents(&edits)
                .map(|(file, bytes)| (&file.path, digest([bytes]))),
        );
        all.map(|(file, digest)| {
            (
                relative(file, &self.project.folder).display().to_string(),
                digest,
            )
        })
        .collect()
    }
}

impl NodeFolder<'_> {
    /// Returns the list that a build would make now of the `listed` one. Without the source, it starts no toolchain, and so
    /// misses a new file.
    pub(crate) fn hash_as_build(&self, listed: &NodeFiles) -> NodeFiles {
        if let Some(source) = self.source {
            return source.files();
        }
        let code = self.code_among(listed);
        let contents = without_values(&code, &self.varied);
        let code: BTreeMap<&PathBuf, Vec<u8>> =
            code.iter().map(|file| &file.path).zip(contents).collect();

        let mut now = NodeFiles::default();
        for (name, entry) in &listed.entries {
            let path = self.path_of(name);
            let digest = match (entry, code.get(name)) {
                (Entry::Written, _) => None,
                _ if name == BUILD_COMMAND => entry.digest().map(str::to_owned),
                (_, Some(content)) => Some(digest([content])),
                (Entry::Used(_), None) => fs::read(&path)
                    .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
                    .ok()
                    .map(|bytes| digest([bytes])),
                (_, None) => digest_of_other_file(&path, entry),
            };
            if let Some(digest) = digest {
                now.insert(name, &digest);
            }
        }
        now
    }

    /// Reads the values that the varied constants have now, with the types of the `stored` ones. Returns `None` if the
    /// value of any constant cannot be read.
    pub fn values(
        &self,
        listed: &NodeFiles,
        stored: &ParameterValues,
    ) -> Option<Vec<(String, ParameterValue)>> {
        let code = self.code_among(listed);
        let constants = constant::scan(&code);

        let mut values = Vec::new();
        for (name, like) in stored {
            for anchor in self
                .varied
                .iter()
                .filter(|anchor| anchor.parameter == *name)
            {
                values.push((
                    name.clone(),
                    Varied::find_in(anchor, &code, &constants)?
                        .constant
                        .get(like)?,
                ));
            }
        }
        values.dedup();
        Some(values)
    }

    fn code_among(&self, listed: &NodeFiles) -> Vec<File> {
        code_names(listed, &self.varied)
            .filter_map(|name: &Path| {
                let path = self.path_of(name);
                let bytes = fs::read(&path)
                    .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
                    .ok()?;
                File::new(name.into(), bytes)
            })
            .collect()
    }
}

/// Iterates over the `listed` files in which the `varied` constants, and their units, are looked for.
pub(crate) fn code_names<'a>(
    listed: &'a NodeFiles,
    varied: &'a [Anchor],
) -> impl Iterator<Item = &'a Path> {
    listed.used_names().filter(|name| {
        let is_library = name
            .iter()
            .any(|part| LIBRARY_FOLDERS.iter().any(|folder| part == *folder));
        !is_library || varied.iter().any(|anchor| anchor.file == *name)
    })
}

/// Hashes a file that nothing names. A link is hashed by its target's path if it is copied, and else by its content.
fn digest_of_other_file(path: &Path, listed: &Entry) -> Option<String> {
    let mut unlimited = u64::MAX;
    let as_link = path
        .is_symlink()
        .then(|| Some(digest_of_link(path, &path.canonicalize().ok()?)));
    match as_link.flatten() {
        Some(digest) if listed.digest() == Some(&digest) || path.is_dir() => Some(digest),
        _ => digest_of_live_file(path, &mut unlimited)
            .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
            .ok(),
    }
}

/// Returns the content of each file of `code` as it is hashed: the same for any values of the `varied` constants.
pub(crate) fn without_values(code: &[File], varied: &[Anchor]) -> Vec<Vec<u8>> {
    let constants = constant::scan(code);
    let varied = varied
        .iter()
        .filter_map(|anchor| Varied::find_in(anchor, code, &constants));
    let edits: Vec<Edit> = varied
        .flat_map(|varied| neutral(&varied.constant))
        .collect();

    let mut contents = Vec::new();
    for (index, file) in code.iter().enumerate() {
        contents.push(file.edited(&Vec::from_iter(
            edits.iter().filter(|edit| edit.file == index),
        )));
    }
    contents
}

/// Returns the edits that make a constant the same whatever its value.
fn neutral(constant: &Constant) -> Vec<Edit> {
    // A patch may change the unit too, as from `from_secs` to `from_millis`.
    let edits = constant.ms().and_then(|_| {
        constant
            .set(&ParameterValue::Duration(Duration::from_millis(1)))
            .ok()
    });
    edits.unwrap_or_else(|| {
        vec![Edit {
            file: constant.file,
            span: constant.span.clone(),
            text: "{}".to_owned(),
        }]
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FileChange;

    #[test]
    fn a_vendored_file_is_compared_but_not_scanned() {
        let name = Path::new("vendor/log.go");
        let mut stored = NodeFiles::default();
        stored.insert(name, &digest(["const size = 1"]));
        stored.insert(Path::new(BUILD_COMMAND), "1");
        let place = tempfile::tempdir().unwrap();
        fs::create_dir(place.path().join("vendor")).unwrap();
        let folder = NodeFolder::new(place.path(), &[]);
        let changes = |text: &str| {
            fs::write(folder.path_of(name), text).unwrap();
            stored.changes(&stored.hashed_again(&folder, &NodeFiles::default()))
        };

        assert_eq!(changes("const size = 1"), []);
        assert!(folder.code_among(&stored).is_empty());
        assert_eq!(changes("const size = 2"), [FileChange::Edited(name.into())]);
    }
}
