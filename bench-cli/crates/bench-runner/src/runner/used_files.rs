//! The files that the nodes of a simulated run have used. They tell a sweep what its node consists of.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use bench_evidence::optional_file;
use serde::{Deserialize, Serialize};

/// The file in which a run leaves its [`UsedFiles`] for its sweep.
const FILE: &str = "used-files.json";

/// Regular files outside the run's own folders, by the absolute paths that the nodes gave.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedFiles {
    /// Files that existed before the run, and that a node opened, executed or called `stat` on.
    pub found: BTreeSet<PathBuf>,
    /// Files that a node has looked up, and has also modified, renamed or removed. A write-only file cannot affect the node's behaviour.
    pub written: BTreeSet<PathBuf>,
}

impl UsedFiles {
    pub(super) fn extend(&mut self, other: UsedFiles) {
        self.found.extend(other.found);
        self.written.extend(other.written);
    }

    pub(super) fn leave_in(&self, directory: &Path) -> io::Result<()> {
        fs::write(directory.join(FILE), serde_json::to_vec(self)?)
    }

    /// Reads and removes what a run has left in its `directory`. A run in real time leaves nothing.
    pub fn take_from(directory: &Path) -> Option<UsedFiles> {
        let path = directory.join(FILE);
        let bytes = optional_file::read(&path, fs::read)?;
        if let Err(error) = fs::remove_file(&path) {
            log::debug!("{} is not removed: {error}", path.display());
        }
        optional_file::parsed(&path, serde_json::from_slice(&bytes))
    }
}
