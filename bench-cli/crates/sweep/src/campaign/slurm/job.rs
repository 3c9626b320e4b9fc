//! `slurm/job.toml` in the folder of a sweep: which jobs execute it.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::client::{self, Task};
use crate::campaign::sweep::folder::{files_in, read_toml, replace_file};

/// The jobs of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlurmJobs {
    /// The number of shards that the sweep is divided into.
    pub shards: u32,
    /// The array; task I executes shard I.
    pub array: u32,
    /// The job that merges the shards.
    pub merge: u32,
    /// The cluster that they are on, unless it is the one of this machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
}

impl SlurmJobs {
    /// The jobs of the sweep in `folder`, if it ever had any.
    ///
    /// # Errors
    /// If their file cannot be read.
    pub fn read(folder: &Path) -> anyhow::Result<Option<SlurmJobs>> {
        read_toml(&SlurmPaths(folder).jobs())
    }

    /// Writes them.
    ///
    /// # Errors
    /// If they cannot be written.
    pub(super) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        replace_file(&SlurmPaths(folder).jobs(), &toml::to_string(self)?)
    }

    /// Their tasks, those that have ended some time ago excepted.
    ///
    /// # Errors
    /// If Slurm does not say.
    pub(super) fn tasks(&self) -> anyhow::Result<Vec<Task>> {
        client::tasks(&[self.array, self.merge], self.cluster.as_deref())
    }

    /// Their numbers.
    pub fn shown(&self) -> String {
        format!("{} {}", self.array, self.merge)
    }

    /// The command that cancels them.
    pub fn cancelling(&self) -> String {
        let cluster = client::on(self.cluster.as_deref()).map(|option| format!("{option} "));
        format!("scancel {}{}", cluster.unwrap_or_default(), self.shown())
    }
}

/// Where things are in the folder of a sweep.
#[derive(Clone, Copy, Debug)]
pub struct SlurmPaths<'a>(pub &'a Path);

impl SlurmPaths<'_> {
    /// The folder of what belongs to Slurm.
    pub fn slurm(self) -> PathBuf {
        self.0.join("slurm")
    }

    /// The file with the numbers of the submitted jobs.
    pub fn jobs(self) -> PathBuf {
        self.slurm().join("job.toml")
    }

    /// The script of the array.
    pub fn array_script(self) -> PathBuf {
        self.slurm().join("shards.sh")
    }

    /// The script of the merge.
    pub fn merge_script(self) -> PathBuf {
        self.slurm().join("merge.sh")
    }

    /// The files that a sweep has there.
    pub fn of_slurm(self) -> Vec<PathBuf> {
        let is_log = |file: &PathBuf| file.extension().is_some_and(|extension| extension == "log");
        let logs = files_in(&self.slurm()).into_iter().filter(is_log);
        [self.jobs(), self.array_script(), self.merge_script()].into_iter().chain(logs).collect()
    }
}
