//! The file `slurm/job.toml`, which records the Slurm jobs that execute a sweep.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::client::{self, Task};
use crate::store::folder::{files_in, read_toml, replace_file};

/// The Slurm jobs submitted for a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlurmJobs {
    /// The number of shards that the sweep is divided into.
    pub(crate) shards: u32,
    /// The ID of the job array. Each task executes the shard whose number equals the task's index.
    pub array: u32,
    /// The ID of the job that merges the shards.
    pub merge: u32,
    /// The cluster that runs the jobs; `None` for the local cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cluster: Option<String>,
}

impl SlurmJobs {
    /// Reads the jobs of the sweep in `folder`. Returns `None` if none were ever submitted.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<SlurmJobs>> {
        read_toml(&SlurmPaths(folder).jobs())
    }

    /// Writes `slurm/job.toml` in `folder`.
    pub(super) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        replace_file(&SlurmPaths(folder).jobs(), &toml::to_string(self)?)
    }

    /// Asks `squeue` for the tasks of both jobs. Tasks that ended a while ago are not listed.
    pub(super) fn tasks(&self) -> anyhow::Result<Vec<Task>> {
        client::tasks(&[self.array, self.merge], self.cluster.as_deref())
    }

    /// Returns both job IDs, separated by a space.
    pub fn shown(&self) -> String {
        format!("{} {}", self.array, self.merge)
    }

    /// Returns the `scancel` command that cancels both jobs.
    pub fn cancelling(&self) -> String {
        let cluster =
            client::cluster_option(self.cluster.as_deref()).map(|option| format!("{option} "));
        format!("scancel {}{}", cluster.unwrap_or_default(), self.shown())
    }
}

/// The paths of the Slurm files in a sweep's folder.
#[derive(Clone, Copy, Debug)]
pub struct SlurmPaths<'a>(pub &'a Path);

impl SlurmPaths<'_> {
    /// Returns the subfolder that holds all Slurm files.
    pub(crate) fn slurm(self) -> PathBuf {
        self.0.join("slurm")
    }

    /// Returns the path of the file with the submitted job IDs.
    pub(crate) fn jobs(self) -> PathBuf {
        self.slurm().join("job.toml")
    }

    /// Returns the path of the batch script that executes the shards.
    pub fn array_script(self) -> PathBuf {
        self.slurm().join("shards.sh")
    }

    /// Returns the path of the batch script that merges the shards.
    pub fn merge_script(self) -> PathBuf {
        self.slurm().join("merge.sh")
    }

    /// Lists the Slurm files of a sweep: the job file, both scripts, and any logs.
    pub fn of_slurm(self) -> Vec<PathBuf> {
        let is_log = |file: &PathBuf| file.extension().is_some_and(|extension| extension == "log");
        let logs = files_in(&self.slurm()).into_iter().filter(is_log);
        [self.jobs(), self.array_script(), self.merge_script()]
            .into_iter()
            .chain(logs)
            .collect()
    }
}
