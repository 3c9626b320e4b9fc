//! The commit of git that a source is at.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::Source;
use crate::git::{compare_files, git};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Commit {
    pub commit: String,
    pub subject: String,
    /// Whether any of the node's files differs from the commit.
    pub modified: bool,
}

impl Source {
    /// Returns `None` outside a repository, before its first commit, or without git.
    pub fn commit(&self) -> Option<Commit> {
        let folder = &self.project.folder;
        let head = git(
            folder,
            &["log", "-1", "--no-show-signature", "--format=%H %s"],
        )?;
        let (commit, subject) = head.trim_end_matches('\n').split_once(' ')?;
        let top =
            PathBuf::from(git(folder, &["rev-parse", "--show-toplevel"])?.trim_end_matches('\n'));
        let provenance = self.provenance();
        let files: BTreeSet<PathBuf> = provenance
            .names()
            .filter_map(|name| folder.join(name).canonicalize().ok())
            .collect();
        // Git is kept from looking into submodules, so each is asked by itself.
        let above_files = files.iter().flat_map(|file| file.ancestors());
        let submodules =
            above_files.filter(|above| above.starts_with(&top) && above.join(".git").exists());
        let mut changed = Vec::new();
        for repository in BTreeSet::from_iter(submodules.chain([top.as_path()])) {
            changed.extend(changed_paths(repository)?);
        }
        let modified = changed
            .iter()
            .any(|path| files.iter().any(|file| file.starts_with(path)));
        Some(Commit {
            commit: commit.to_owned(),
            subject: subject.to_owned(),
            modified,
        })
    }
}

/// Lists the files of the repository at `top` that differ from its commit, and its untracked folders.
fn changed_paths(top: &Path) -> Option<Vec<PathBuf>> {
    let status = compare_files(top, "status", &["--porcelain", "-z", "--no-renames"])?;
    // An entry has two letters and a space before its path.
    let paths = status.split('\0').filter_map(|entry| entry.get(3..));
    Some(paths.map(|path| top.join(path)).collect())
}

/// The names of the files below a folder that git tracks.
#[derive(Debug, Default)]
pub struct TrackedFiles {
    /// Those that are as they were committed.
    pub unchanged: BTreeSet<String>,
    pub changed: BTreeSet<String>,
}

impl TrackedFiles {
    /// Returns `None` outside a repository, before its first commit, or without git.
    pub fn in_folder(folder: &Path) -> Option<TrackedFiles> {
        // On macOS, starting a git that is not installed opens a dialogue.
        folder
            .canonicalize()
            .ok()?
            .ancestors()
            .find(|above| above.join(".git").exists())?;

        let tracked = names_in(&git(folder, &["ls-files", "-z"])?);
        let changed = names_in(&compare_files(
            folder,
            "diff",
            &[
                "--name-only",
                "--relative",
                "--no-renames",
                "-z",
                "HEAD",
                "--",
                ".",
            ],
        )?);
        Some(TrackedFiles {
            unchanged: &tracked - &changed,
            changed,
        })
    }
}

fn names_in(output: &str) -> BTreeSet<String> {
    output.split_terminator('\0').map(str::to_owned).collect()
}
