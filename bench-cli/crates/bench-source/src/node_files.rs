//! The list of the user's files that a node consists of, and how each of them is named and hashed.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use bench_runner::copies::COPY;
use bench_runner::program::is_in_runtime_cache;
use memchr::memmem;
use serde::{Deserialize, Serialize};

use super::cache::{checksum, digest};
use super::provenance::without_values;
use super::tokens::Language;
use super::tree::{self, parent};
use super::{Anchor, File, Source, kinds, relative, shown};

/// Stands in place of the digest of a file that the node writes itself.
const WRITTEN: &str = "written by the node";
/// A larger file gets a faster checksum, and keeps any paths that it contains.
const MAX_SMALL_BYTES: u64 = 1 << 20;
/// The entries by which the top folder of a project is known.
const ROOT_MARKERS: [&str; 5] = [
    ".git",
    "pyproject.toml",
    "package.json",
    "go.mod",
    "Cargo.toml",
];
/// The folders of the operating system and its packages. `/usr/local` is the user's.
const SYSTEM_FOLDERS: [&str; 18] = [
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
    "/etc",
    "/proc",
    "/sys",
    "/nix",
    "/snap",
    "/System",
    "/Library",
    "/var/cache",
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/share",
];

/// A digest of each file of a node. A file of the project is named by its path from the [`NodeFolder`], and any other
/// by its absolute path, which means something only on this machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeFiles(BTreeMap<PathBuf, String>);

/// How a file differs from the one that was measured.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileChange {
    Edited(PathBuf),
    /// The node did not use it before.
    New(PathBuf),
    Gone(PathBuf),
}

impl NodeFiles {
    pub fn contains(&self, name: &Path) -> bool {
        self.0.contains_key(name)
    }

    /// Returns `None` also for a file that the node writes itself.
    pub fn digest_of(&self, name: &Path) -> Option<&str> {
        let digest = self.0.get(name)?;
        (digest != WRITTEN).then_some(digest)
    }

    pub fn names(&self) -> impl Iterator<Item = &Path> {
        self.0.keys().map(PathBuf::as_path)
    }

    /// Iterates over the names and digests of the files that the node does not write itself.
    pub fn inputs(&self) -> impl Iterator<Item = (&Path, &str)> {
        self.names()
            .filter_map(|name| Some((name, self.digest_of(name)?)))
    }

    pub fn insert(&mut self, name: &Path, digest: &str) {
        self.0.insert(name.to_owned(), digest.to_owned());
    }

    /// Notes that the node writes the file itself, so that its content does not count.
    pub fn mark_as_written(&mut self, name: &Path) {
        self.insert(name, WRITTEN);
    }

    /// Adds the files of `other` that this list lacks.
    pub fn include(&mut self, other: NodeFiles) {
        for (name, digest) in other.0 {
            self.0.entry(name).or_insert(digest);
        }
    }

    /// Returns the part of the list that may be committed.
    #[must_use]
    pub fn in_project(&self) -> NodeFiles {
        self.select(Path::is_relative)
    }

    #[must_use]
    pub fn outside_project(&self) -> NodeFiles {
        self.select(Path::is_absolute)
    }

    fn select(&self, is_wanted: fn(&Path) -> bool) -> NodeFiles {
        let mut selected = self.clone();
        selected.0.retain(|name, _| is_wanted(name));
        selected
    }

    /// Identifies the project's files in one word.
    pub fn digest(&self) -> String {
        let inputs = self.inputs().filter(|(name, _)| name.is_relative());
        digest(
            inputs.flat_map(|(name, digest)| {
                [name.as_os_str().as_encoded_bytes(), digest.as_bytes()]
            }),
        )
    }

    /// Returns whether the files that both lists have are equal.
    pub fn agrees_with(&self, other: &NodeFiles) -> bool {
        self.inputs()
            .all(|(name, digest)| other.digest_of(name).is_none_or(|theirs| theirs == digest))
    }

    /// Returns whether `other` has each of the project's files that this list has.
    pub fn is_part_of(&self, other: &NodeFiles) -> bool {
        self.inputs()
            .all(|(name, _)| name.is_absolute() || other.contains(name))
    }

    /// Hashes the listed files again, and returns those that differ. This starts nothing. The digests in `known`
    /// stand for their files.
    pub fn changes(&self, folder: &NodeFolder<'_>, known: &NodeFiles) -> Vec<FileChange> {
        let mut changes = Vec::new();
        for (name, stored) in self.inputs() {
            let now = known.digest_of(name).map(str::to_owned);
            match now.or_else(|| folder.digest(name)) {
                Some(now) if now == stored => {}
                Some(_) => changes.push(FileChange::Edited(name.to_owned())),
                None => changes.push(FileChange::Gone(name.to_owned())),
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

    /// Describes the change for the screen, with the path that the user would type.
    pub fn for_screen(&self, folder: &NodeFolder<'_>) -> String {
        self.describe(&shown(&folder.path_of(self.name())))
    }

    /// Describes the change for a report, which may be committed.
    pub fn for_report(&self) -> String {
        if self.name().is_absolute() {
            self.describe(Path::new("a file outside the project"))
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

/// The folder of a node's program or source, from which its files are named.
#[derive(Clone, Debug)]
pub struct NodeFolder<'a> {
    /// All paths here are canonical.
    folder: PathBuf,
    /// The top of the project around `folder`.
    root: PathBuf,
    /// The constants whose values are no part of a digest, so that a sweep resumes after its patch is applied.
    varied: Vec<Anchor>,
    /// Present if the node runs from copies of this source.
    source: Option<&'a Source>,
}

impl<'a> NodeFolder<'a> {
    /// Returns the folder of the executable or script `file`.
    pub fn of_program(file: &Path) -> NodeFolder<'a> {
        NodeFolder::new(&Path::new(".").join(parent(file)), &[])
    }

    pub fn of_source(source: &'a Source, varied: &[Anchor]) -> NodeFolder<'a> {
        NodeFolder {
            source: Some(source),
            ..NodeFolder::new(&source.project.folder, varied)
        }
    }

    pub fn new(folder: &Path, varied: &[Anchor]) -> NodeFolder<'a> {
        let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        NodeFolder {
            root: tree::project_root(&folder, &ROOT_MARKERS).to_owned(),
            folder,
            varied: varied.to_vec(),
            source: None,
        }
    }

    pub fn path_of(&self, name: &Path) -> PathBuf {
        let mut path = self.folder.clone();
        for component in name.components() {
            match component {
                Component::ParentDir => drop(path.pop()),
                _ => path.push(component),
            }
        }
        path
    }

    /// Names a file that the node has used. Returns `None` if it is not the user's, or is known to be no part of a node.
    pub fn name_of(&self, used: &Path) -> Option<PathBuf> {
        let file = self.original_of(used.canonicalize().ok()?)?;
        file.to_str()?;

        // The folders that contain the node itself say nothing about a file.
        let mut folders =
            (file.ancestors().skip(1)).take_while(|above| !self.folder.starts_with(above));
        let common = file
            .ancestors()
            .find(|above| self.folder.starts_with(above))?;
        let is_bench_cli = std::env::current_exe().is_ok_and(|own| own == file);
        if is_of_system(&file)
            || is_bench_cli
            || is_in_runtime_cache(file.strip_prefix(common).ok()?)
            || kinds::is_harmless(&file)
            || folders.any(|folder| folder.ends_with(".git") || folder.join("sweep.csv").exists())
        {
            return None;
        }

        Some(if self.is_in_project(&file) {
            relative(&file, &self.folder)
        } else {
            file
        })
    }

    /// Returns the user's file of which `file` is a copy, if it lies among the builds of the source.
    fn original_of(&self, file: PathBuf) -> Option<PathBuf> {
        let Some(in_builds) = self
            .source
            .and_then(|source| file.strip_prefix(&source.folder).ok())
        else {
            return Some(file);
        };
        let in_build: PathBuf = in_builds.iter().skip(1).collect();
        Some(Path::new("/").join(in_build.strip_prefix(COPY).ok()?))
    }

    /// Without a marker at its top, the project is the folder in which the user works.
    fn is_in_project(&self, file: &Path) -> bool {
        let here = std::env::current_dir().unwrap_or_default();
        let mut roots = [&self.root, &here].into_iter();
        parent(file) == self.folder
            || roots.any(|root| {
                file.starts_with(root) && self.folder.starts_with(root) && !tree::is_shared(root)
            })
    }

    /// Lists the files of the project that may matter to a node, for want of better knowledge.
    pub fn whole_project(&self) -> Vec<PathBuf> {
        let here = std::env::current_dir().unwrap_or_default();
        let is_wider = self.root.starts_with(&here) && !tree::is_shared(&here);
        tree::files_below(if is_wider { &here } else { &self.root })
    }

    /// Returns whether a person has written the file in a programming language.
    pub fn is_source_code(name: &Path) -> bool {
        Language::from_path(name).is_some()
    }

    /// Hashes the file `name`. Returns `None` if there is none.
    pub fn digest(&self, name: &Path) -> Option<String> {
        let path = self.path_of(name);
        let copied = self
            .source
            .and_then(|source| source.project.snapshot.bytes(&path));
        let length = match copied {
            Some(bytes) => bytes.len() as u64,
            None => path.metadata().ok().filter(fs::Metadata::is_file)?.len(),
        };
        let is_varied = self.varied.iter().any(|anchor| anchor.file == name);
        if length > MAX_SMALL_BYTES && !is_varied {
            let checksum = copied.map_or_else(
                || checksum(&path).ok(),
                |bytes| Some(crc32fast::hash(bytes)),
            )?;
            return Some(format!("{length}-{checksum:08x}"));
        }

        let mut bytes = match copied {
            Some(bytes) => Cow::Borrowed(bytes),
            None => Cow::Owned(fs::read(&path).ok()?),
        };
        if is_varied && let Some(file) = File::new(name.to_owned(), bytes.to_vec()) {
            bytes = without_values(&[file], &self.varied).pop()?.into();
        }
        Some(digest(self.split_at_own_paths(&bytes)))
    }

    /// Leaves out the paths of the project and of the home folder. Otherwise each clone's virtual environment would differ.
    fn split_at_own_paths<'b>(&self, bytes: &'b [u8]) -> Vec<&'b [u8]> {
        let mut parts = vec![bytes];
        for own in std::iter::once(self.root.clone()).chain(std::env::home_dir()) {
            if own.parent().is_some() {
                let own = own.as_os_str().as_encoded_bytes();
                parts = parts
                    .into_iter()
                    .flat_map(|part| split(part, own))
                    .collect();
            }
        }
        parts
    }
}

fn split<'b>(bytes: &'b [u8], separator: &[u8]) -> Vec<&'b [u8]> {
    let (mut parts, mut start) = (Vec::new(), 0);
    for end in memmem::find_iter(bytes, separator) {
        parts.push(&bytes[start..end]);
        start = end + separator.len();
    }
    parts.push(&bytes[start..]);
    parts
}

pub(crate) fn is_of_system(file: &Path) -> bool {
    SYSTEM_FOLDERS.iter().any(|folder| file.starts_with(folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a project with the program `bin/node`, and with `files`. `ROOT` in a text stands for its folder.
    fn project(files: &[(&str, &str)]) -> (tempfile::TempDir, NodeFolder<'static>) {
        let place = tempfile::tempdir().unwrap();
        let root = place.path().canonicalize().unwrap().join("project");
        for (name, text) in [("bin/node", ""), (".git/HEAD", "")].iter().chain(files) {
            fs::create_dir_all(parent(&root.join(name))).unwrap();
            fs::write(
                root.join(name),
                text.replace("ROOT", root.to_str().unwrap()),
            )
            .unwrap();
        }
        (place, NodeFolder::of_program(&root.join("bin/node")))
    }

    #[test]
    fn a_used_file_counts_unless_it_is_a_document_a_cache_a_result_or_the_systems() {
        let counted = [
            "config.json",
            ".env",
            ".venv/lib/site-packages/a.py",
            "target/release/x",
        ];
        let skipped = [
            "README.md",
            "node.log",
            "__pycache__/a.pyc",
            "out/sweep.csv",
            "out/node-copy/x",
            ".git/config",
        ];
        let files: Vec<_> = counted
            .iter()
            .chain(&skipped)
            .chain(&["../library.py"])
            .map(|name| (*name, ""))
            .collect();
        let (_place, folder) = project(&files);
        let name_of = |name: &str| folder.name_of(&folder.root.join(name));

        for name in counted {
            assert_eq!(name_of(name), Some(Path::new("..").join(name)));
        }
        for name in skipped.into_iter().chain(["/bin/sh", "missing"]) {
            assert_eq!(name_of(name), None, "{name}");
        }
        assert!(name_of("../library.py").unwrap().is_absolute());
    }

    #[test]
    fn a_clone_has_the_same_digest_although_a_file_has_its_path() {
        let digest = |text| {
            project(&[("bin/a.pth", text)])
                .1
                .digest(Path::new("a.pth"))
                .unwrap()
        };
        assert_eq!(digest("ROOT/src"), digest("ROOT/src"));
        assert_ne!(digest("ROOT/src"), digest("ROOT/lib"));
        assert_ne!(digest("ROOT/src"), digest("/src"));
    }

    #[test]
    fn an_edit_or_a_removal_is_a_change_unless_the_node_writes_the_file() {
        let names = ["edited", "gone", "same", "state"];
        let paths = names.map(|name| format!("bin/{name}"));
        let (_place, folder) = project(&paths.each_ref().map(|path| (path.as_str(), "1")));
        let mut files = NodeFiles::default();
        for name in names.map(Path::new) {
            files.insert(name, &folder.digest(name).unwrap());
        }
        files.mark_as_written(Path::new("state"));

        for name in ["edited", "state"] {
            fs::write(folder.path_of(Path::new(name)), "2").unwrap();
        }
        fs::remove_file(folder.path_of(Path::new("gone"))).unwrap();
        assert_eq!(
            files.changes(&folder, &NodeFiles::default()),
            [
                FileChange::Edited("edited".into()),
                FileChange::Gone("gone".into())
            ]
        );
    }
}
