//! Finds the commit that introduced the code which a sweep has measured, by comparing digests of files.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Component, Path, PathBuf};

use super::blobs::Blobs;
use super::cache::digest;
use super::node_folder::MAX_SMALL_BYTES;
use super::source_files::without_values;
use super::tokens::Language;
use super::{Anchor, File, NodeFiles};
use crate::NodeFolder;
use crate::git::{Query, git};
use crate::source_files::code_names;

const MAX_COMMITS: &str = "--max-count=500";
/// With more files, all commits are searched, so that git's command line stays short.
const MAX_PATHS: usize = 200;
/// The current branch comes first, since other branches may still have the originals of rebased commits.
const REVISIONS: [&[&str]; 2] = [
    &["HEAD"],
    &[
        "--branches",
        "--tags",
        "--remotes",
        "--glob=refs/jj/*",
        "^HEAD",
    ],
];

/// The commits that have changed the files of a node.
#[derive(Debug)]
pub struct GitLog {
    /// Hashes and subjects. Parents come before their children.
    commits: Vec<(String, String)>,
    /// The path in the repository of each file that can be compared, by its name in a [`NodeFiles`].
    paths: BTreeMap<PathBuf, String>,
    /// The paths that any commit has.
    tracked: HashSet<String>,
    blobs: Blobs,
    folder: NodeFolder<'static>,
    digests: HashMap<CommittedFile, Option<[String; 3]>>,
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct CommittedFile {
    /// An index into [`GitLog::commits`].
    commit: usize,
    name: PathBuf,
    /// The code of the constants that are varied in it.
    varied: Vec<String>,
}

impl GitLog {
    /// Reads the log for these `versions` of the source in `folder`. Returns `None` outside a repository.
    pub fn read(folder: &Path, versions: &[&NodeFiles]) -> Option<GitLog> {
        let top = PathBuf::from(
            git(folder, Query::RevParse, &["--show-toplevel"])?.trim_end_matches('\n'),
        );
        let folder = folder.canonicalize().ok()?;
        let names: HashSet<&Path> = versions
            .iter()
            .flat_map(|version| version.inputs())
            .map(|(name, _)| name)
            .collect();
        let paths: BTreeMap<PathBuf, String> = names
            .into_iter()
            .filter_map(|name| Some((name.to_owned(), comparable_path(&folder.join(name), &top)?)))
            .collect();

        let mut commits = Vec::new();
        let mut tracked =
            git(&top, Query::LsTree, &["-rz", "--name-only", "HEAD"]).unwrap_or_default();
        for revisions in REVISIONS {
            for line in log(&top, &["--format=%H %s"], revisions, &paths).split('\0') {
                if let Some((hash, subject)) = line.split_once(' ')
                    && !subject.is_empty()
                {
                    commits.push((hash.to_owned(), subject.to_owned()));
                }
            }
            tracked += &log(&top, &["--format=", "--name-only"], revisions, &paths);
        }

        Some(GitLog {
            commits,
            paths,
            tracked: tracked.split('\0').map(str::to_owned).collect(),
            blobs: Blobs::open(&top)?,
            folder: NodeFolder::new(&folder, &[]),
            digests: HashMap::new(),
        })
    }

    /// Returns the subject of the first commit that has the code of `version`, with any values of the `varied` constants.
    pub fn subject_of(&mut self, version: &NodeFiles, varied: &[Anchor]) -> Option<String> {
        let mut found = None;
        for commit in 0..self.commits.len() {
            if !self.has_code(commit, version, varied) {
                continue;
            }
            // If the edit has only deleted a file, the commit before it has all the code too.
            if !self.has_other_files(commit, version) {
                found = Some(commit);
                break;
            }
            found.get_or_insert(commit);
        }
        Some(self.commits[found?].1.clone())
    }

    fn has_code(&mut self, commit: usize, version: &NodeFiles, varied: &[Anchor]) -> bool {
        let mut has_any = false;
        for (name, measured) in version.inputs() {
            let Some(path) = self.paths.get(name) else {
                continue;
            };
            // Files such as `.env` or a scratch script are never committed.
            if !self.tracked.contains(path) && !varied.iter().any(|anchor| is_in(anchor, name)) {
                continue;
            }
            if !self
                .digests_of(commit, name, version, varied)
                .is_some_and(|digests| digests.iter().any(|digest| digest == measured))
            {
                return false;
            }
            has_any |= may_be_code(name);
        }
        has_any
    }

    fn has_other_files(&mut self, commit: usize, version: &NodeFiles) -> bool {
        let measured: HashSet<&Path> = version.names().collect();
        self.paths.iter().any(|(name, path)| {
            !measured.contains(name.as_path())
                && self.blobs.read(&self.commits[commit].0, path).is_some()
        })
    }

    /// Hashes a file as it was committed, as `core.autocrlf` would check it out, and as a traced list has it.
    fn digests_of(
        &mut self,
        commit: usize,
        name: &Path,
        version: &NodeFiles,
        varied: &[Anchor],
    ) -> Option<[String; 3]> {
        let anchors = varied.iter().filter(|anchor| is_in(anchor, name));
        let file = CommittedFile {
            commit,
            name: name.to_owned(),
            varied: anchors.map(|anchor| anchor.code.clone()).collect(),
        };
        if let Some(known) = self.digests.get(&file) {
            return known.clone();
        }

        let content = if file.varied.is_empty() {
            self.content(commit, name)
        } else {
            self.content_without_values(commit, name, version, varied)
        };
        let digests = content.map(|bytes| {
            let without_paths = digest(self.folder.split_at_own_paths(&bytes));
            [digest([&bytes]), digest([with_crlf(&bytes)]), without_paths]
        });
        self.digests.insert(file, digests.clone());
        digests
    }

    fn content(&mut self, commit: usize, name: &Path) -> Option<Vec<u8>> {
        self.blobs
            .read(&self.commits[commit].0, self.paths.get(name)?)
    }

    fn content_without_values(
        &mut self,
        commit: usize,
        name: &Path,
        version: &NodeFiles,
        varied: &[Anchor],
    ) -> Option<Vec<u8>> {
        // Another file may give a constant its unit.
        let code: Vec<File> = code_names(version, varied)
            .filter_map(|name| File::new(name.into(), self.content(commit, name)?))
            .collect();
        match code.iter().position(|file| file.path == name) {
            Some(index) => Some(without_values(&code, varied).swap_remove(index)),
            None => self.content(commit, name),
        }
    }
}

fn may_be_code(file: &Path) -> bool {
    Language::from_path(file).is_some() || file.extension().is_none()
}

fn is_in(anchor: &Anchor, name: &Path) -> bool {
    anchor.file.file_name() == name.file_name()
}

fn log(
    top: &Path,
    format: &[&str],
    revisions: &[&str],
    paths: &BTreeMap<PathBuf, String>,
) -> String {
    let command = [
        "-z",
        "--no-follow",
        "--no-renames",
        "--full-history",
        "--date-order",
        "--reverse",
        MAX_COMMITS,
    ];
    let mut arguments = [&command[..], format, revisions, &["--"]].concat();
    if paths.len() <= MAX_PATHS {
        arguments.extend(paths.values().map(String::as_str));
    }
    git(top, Query::Log, &arguments).unwrap_or_default()
}

/// Returns the path of `file` relative to `top`, or `None` for links and large files, which are hashed differently.
fn comparable_path(file: &Path, top: &Path) -> Option<String> {
    if file
        .symlink_metadata()
        .is_ok_and(|file| !file.is_file() || file.len() > MAX_SMALL_BYTES)
    {
        return None;
    }

    // The file may no longer exist, so it cannot be canonicalized.
    let mut plain = PathBuf::new();
    for component in file.components() {
        if component == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(component);
        }
    }
    Some(plain.strip_prefix(top).ok()?.to_str()?.to_owned())
}

fn with_crlf(bytes: &[u8]) -> Vec<u8> {
    Vec::from_iter(bytes.split(|byte| *byte == b'\n')).join(&b"\r\n"[..])
}
