//! The answer to whether two nodes are the same, and the one error for runs of two that are not.

use std::path::Path;

use bench_data::spec::names::first_names;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sameness {
    Same,
    /// The files differ. The list is empty if it is unknown which.
    OtherFiles(Vec<ChangedFile>),
    /// The files are the same, but the witness has other figures.
    OtherBehaviour,
    /// The files are the same, but another script for Maelstrom starts the node.
    OtherScript,
    /// A folder has no list of its node's files.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFile {
    pub for_screen: String,
    /// Names no file that is local, since a report may be committed.
    pub for_report: String,
}

/// When a command has met runs of another node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Occasion<'a> {
    Resuming,
    Running,
    /// The folder of another shard of the sweep.
    Shard(&'a Path),
    /// The folder of a sweep whose task has waited in Slurm's queue.
    Task(&'a Path),
    Merging(&'a Path, &'a Path),
}

impl Sameness {
    /// Returns whether the nodes are known to differ.
    pub fn is_other(&self) -> bool {
        matches!(
            self,
            Sameness::OtherFiles(_) | Sameness::OtherBehaviour | Sameness::OtherScript
        )
    }

    /// Says what has happened to the node. `since` is empty, or begins with a space.
    pub fn describe(&self, since: &str) -> String {
        match self {
            Sameness::Same => format!("the node has not changed{since}"),
            Sameness::OtherFiles(files) if files.is_empty() => {
                format!("the node has changed{since}")
            }
            Sameness::OtherFiles(files) => {
                let names: Vec<String> = files.iter().map(|file| file.for_screen.clone()).collect();
                format!("the node has changed{since} ({})", first_names(&names, 3))
            }
            Sameness::OtherBehaviour => {
                format!("the node behaves differently{since}, although its files are the same")
            }
            Sameness::OtherScript => format!("the script for Maelstrom has changed{since}"),
            Sameness::Unknown => {
                format!("the node may have changed{since}, because no list of its files is stored")
            }
        }
    }

    /// Names the changed files for a report.
    pub(crate) fn files_for_report(&self) -> Vec<String> {
        let Sameness::OtherFiles(files) = self else {
            return Vec::new();
        };
        let mut names: Vec<String> = files.iter().map(|file| file.for_report.clone()).collect();
        names.dedup();
        names
    }

    /// Fails unless the nodes are known to be the same.
    pub(crate) fn ensure_same(&self, occasion: Occasion<'_>) -> anyhow::Result<()> {
        if *self == Sameness::Same {
            return Ok(());
        }
        let since = match occasion {
            Occasion::Resuming => " since its first run".to_owned(),
            Occasion::Running => " while its sweep was running".to_owned(),
            Occasion::Shard(shard) => format!(" since the shard in {} began", shard.display()),
            Occasion::Task(sweep) => {
                format!(" since the sweep in {} was submitted", sweep.display())
            }
            Occasion::Merging(first, other) => {
                format!(" between {} and {}", first.display(), other.display())
            }
        };
        let remedy = match occasion {
            Occasion::Merging(..) => {
                "Merge only the parts of one node, or repeat the others with it"
            }
            _ if *self == Sameness::Unknown => "Give another --out",
            Occasion::Running => {
                "Finished runs are saved. Undo the change to resume, or give another --out"
            }
            Occasion::Task(_) => {
                "This task measures nothing. Undo the change and submit the sweep again, or give another --out"
            }
            Occasion::Resuming | Occasion::Shard(_) => {
                "Undo the change to resume, or give another --out"
            }
        };
        anyhow::bail!(
            "{}; runs of two builds are not one sweep\n{remedy}",
            self.describe(&since)
        )
    }

    /// Like [`Sameness::ensure_same`], but lets nodes pass that may be the same.
    pub(crate) fn ensure_not_other(&self, occasion: Occasion<'_>) -> anyhow::Result<()> {
        if self.is_other() {
            self.ensure_same(occasion)
        } else {
            Ok(())
        }
    }
}
