//! The commit of git that a source is at.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::Source;
use crate::git::{Query, changed_files, git, names_in};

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
        let head = git(folder, Query::Log, &["-1", "--format=%H %s"])?;
        let (commit, subject) = head.trim_end_matches('\n').split_once(' ')?;
        let top = PathBuf::from(
            git(folder, Query::RevParse, &["--show-toplevel"])?.trim_end_matches('\n'),
        );
        let files: BTreeSet<PathBuf> = self
            .files()
            .inputs()
            .filter_map(|(name, _)| folder.join(name).canonicalize().ok())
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
    let untracked = [
        "--others",
        "--exclude-standard",
        "--directory",
        "--no-empty-directory",
    ];
    let untracked = names_in(&git(top, Query::LsFiles, &untracked)?);
    let paths = changed_files(top)?.into_iter().chain(untracked);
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

        let tracked = names_in(&git(folder, Query::LsFiles, &[])?);
        let changed = changed_files(folder)?;
        Some(TrackedFiles {
            unchanged: &tracked - &changed,
            changed,
        })
    }
}
