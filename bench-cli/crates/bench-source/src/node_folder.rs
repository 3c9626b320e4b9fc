//! Names and hashes the files of a node, from the folder of its program or source.

use std::borrow::Cow;
use std::fs;
use std::path::{Component, Path, PathBuf};

use bench_evidence::copies::COPY;
use bench_runner::program::is_in_runtime_cache;
use memchr::memmem;

use super::cache::{checksum, digest};
use super::source_files::without_values;
use super::tokens::Language;
use super::tree::{self, parent};
use super::{Anchor, File, Source, kinds, relative};

/// A larger file gets a faster checksum, and keeps any paths that it contains.
pub(crate) const MAX_SMALL_BYTES: u64 = 1 << 20;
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

/// The folder of a node's program or source, from which its files are named.
#[derive(Clone, Debug)]
pub struct NodeFolder<'a> {
    /// All paths here are canonical.
    folder: PathBuf,
    /// The top of the project around `folder`.
    root: PathBuf,
    /// The constants whose values are no part of a digest, so that a sweep resumes after its patch is applied.
    pub(crate) varied: Vec<Anchor>,
    /// Present if the node runs from copies of this source.
    pub(crate) source: Option<&'a Source>,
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
        // The node may have removed the file.
        let in_folder = || Some(parent(used).canonicalize().ok()?.join(used.file_name()?));
        let file = self.original_of(used.canonicalize().ok().or_else(in_folder)?)?;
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
            || folders.any(|folder| folder.ends_with(".git") || kinds::is_of_sweep(folder))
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

    /// Returns whether the runs use a copy of the file `name`, which an edit does not reach.
    pub fn is_copied(&self, name: &Path) -> bool {
        let entry = (self.source)
            .and_then(|source| source.project.snapshot.entries.get(&self.path_of(name)));
        matches!(entry, Some(super::snapshot::Entry::File { .. }))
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
                || {
                    checksum(&path)
                        .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
                        .ok()
                },
                |bytes| Some(crc32fast::hash(bytes)),
            )?;
            return Some(format!("{length}-{checksum:08x}"));
        }

        let mut bytes = match copied {
            Some(bytes) => Cow::Borrowed(bytes),
            None => Cow::Owned(
                fs::read(&path)
                    .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
                    .ok()?,
            ),
        };
        if is_varied && let Some(file) = File::new(name.to_owned(), bytes.to_vec()) {
            bytes = without_values(&[file], &self.varied).pop()?.into();
        }
        Some(digest(self.split_at_own_paths(&bytes)))
    }

    /// Leaves out the paths of the project and of the home folder. Otherwise each clone's virtual environment would differ.
    pub(crate) fn split_at_own_paths<'b>(&self, bytes: &'b [u8]) -> Vec<&'b [u8]> {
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
    use crate::{FileChange, NodeFiles};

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
            "beside-a-copy/node.py",
            "beside-a-copy/runs/settings",
            "without-source.pyc",
        ];
        let skipped = [
            "README.md",
            "node.log",
            "__pycache__/a.pyc",
            "elsewhere/a.cpython-313.pyc",
            ".cargo/.global-cache",
            "beside-a-copy/sweep.csv",
            "out/sweep.csv",
            "out/sweep.toml",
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
        for name in skipped.into_iter().chain(["/bin/sh", "missing/file"]) {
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
            files.changes(&files.hashed_again(&folder, &NodeFiles::default())),
            [
                FileChange::Edited("edited".into()),
                FileChange::Gone("gone".into())
            ]
        );
    }
}
