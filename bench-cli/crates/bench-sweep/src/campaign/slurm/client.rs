//! Wrappers for `sbatch`, `squeue` and `scancel`, which work even on clusters without accounting.

use std::env;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail, ensure};
use bench_evidence::options::secrets;
use bench_evidence::quote::without_colours;

/// An error reported by a Slurm command.
#[derive(Debug, thiserror::Error)]
#[error("{program} refuses: {words}")]
pub(crate) struct SlurmError {
    program: &'static str,
    /// Slurm's error message, joined into one line.
    pub(crate) words: String,
}

/// One task of a job array, or a plain job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Task {
    /// The job ID, which all tasks of an array share.
    pub(crate) job: u32,
    /// The state that `squeue` reports, such as `RUNNING`.
    pub(crate) state: String,
    /// Why the task is pending, such as `Priority`.
    pub(crate) reason: String,
}

/// The terminal task states. In any other state, a task is running or waiting.
const TERMINAL_STATES: [&str; 12] = [
    "COMPLETED",
    "CANCELLED",
    "REVOKED",
    "FAILED",
    "TIMEOUT",
    "NODE_FAIL",
    "PREEMPTED",
    "OUT_OF_MEMORY",
    "BOOT_FAIL",
    "DEADLINE",
    "LAUNCH_FAILED",
    "RECONFIG_FAIL",
];

const SBATCH: &str = "sbatch";

/// The output format for `squeue`, in the order that [`Task::parse`] expects.
const FIELDS: &str = "ArrayJobID:|,JobID:|,State:|,Reason:|";

impl Task {
    fn parse(line: &str) -> Option<Task> {
        let mut fields = line.split('|').map(str::trim);
        // For a plain job, some Slurm versions print no array ID, and others print the job's own ID.
        let [array, own] = [fields.next()?, fields.next()?].map(|field| field.parse::<u32>().ok());
        Some(Task {
            job: array.filter(|&array| array != 0).or(own)?,
            state: fields.next()?.to_owned(),
            reason: fields.next().unwrap_or_default().to_owned(),
        })
    }

    /// Returns Slurm's reason for a task that waits.
    pub(crate) fn obstacle(&self) -> Option<&str> {
        Some(self.reason.as_str())
            .filter(|reason| self.state == "PENDING" && !["", "None"].contains(reason))
    }

    /// Returns whether the task asks for more than its partition, account or QOS allows for one job.
    pub(crate) fn cannot_start(&self) -> bool {
        const REASONS: [&str; 9] = [
            "PartitionTimeLimit",
            "PartitionNodeLimit",
            "PartitionConfig",
            "BadConstraints",
            "InvalidAccount",
            "InvalidQOS",
            "AccountNotAllowed",
            "QOSNotAllowed",
            "MaxMemPerLimit",
        ];
        self.obstacle().is_some_and(|reason| {
            // `QOSMaxCpuPerNode` is a limit on one job, and so is each minimum.
            REASONS.contains(&reason)
                || reason.contains("PerJob")
                || reason.ends_with("PerNode")
                || reason.starts_with("QOSMin")
        })
    }

    /// Returns whether the task has ended, successfully or not.
    pub(crate) fn is_over(&self) -> bool {
        TERMINAL_STATES.contains(&self.state.as_str())
    }
}

/// A job that Slurm has accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Submitted {
    /// The job ID.
    pub(crate) job: u32,
    /// The cluster, if `sbatch` printed one, as it does with `--clusters` or in a federation.
    pub(crate) cluster: Option<String>,
}

/// Submits a batch script. If `after` is given, the new job runs on the same cluster, and starts once `after`
/// has ended with any status.
///
/// # Errors
/// If `sbatch` is missing or rejects the script.
pub(crate) fn submit(script: &Path, after: Option<&Submitted>) -> anyhow::Result<Submitted> {
    let mut sbatch = Command::new(SBATCH);
    // Slurm passes this environment on to the tasks, so no script has a secret.
    sbatch.arg("--parsable").envs(secrets::all());
    if let Some(Submitted { job, cluster }) = after {
        sbatch
            .args(cluster_option(cluster.as_deref()))
            .arg(format!("--dependency=afterany:{job}"));
    }
    let said = output(SBATCH, sbatch.arg(script))?;
    let said = without_colours(&said);
    let mut ids: Vec<Submitted> = said.lines().filter_map(Submitted::parse).collect();
    ids.dedup();
    // A banner may have a number on a line of its own.
    if ids.len() > 1 {
        ids.retain(Submitted::is_in_queue);
    }
    match <[Submitted; 1]>::try_from(ids) {
        Ok([submitted]) => Ok(submitted),
        Err(_) => bail!(
            "sbatch has printed no job ID that can be told from its other output ({:?}), but may have submitted a job; look for it with: squeue --me",
            one_line(&said)
        ),
    }
}

impl Submitted {
    /// Reads `ID` or `ID;CLUSTER`. A site's `sbatch` may print other lines too.
    fn parse(line: &str) -> Option<Submitted> {
        // A wrapper may drop `--parsable`.
        let line = line.trim().trim_start_matches("Submitted batch job ");
        let (job, cluster) = line
            .split_once(';')
            .or(line.split_once(" on cluster "))
            .unwrap_or((line, ""));
        Some(Submitted {
            job: job.parse().ok()?,
            cluster: Some(cluster.to_owned()).filter(|cluster| !cluster.is_empty()),
        })
    }

    fn is_in_queue(&self) -> bool {
        let known = tasks(&[self.job], self.cluster.as_deref()).unwrap_or_default();
        known.iter().any(|task| task.job == self.job)
    }
}

/// Returns the `--clusters` option, or `None` for the local cluster.
pub(super) fn cluster_option(cluster: Option<&str>) -> Option<String> {
    cluster.map(|cluster| format!("--clusters={cluster}"))
}

/// Checks that `sbatch` can be started, without submitting anything.
pub fn find_sbatch() -> anyhow::Result<()> {
    match output(SBATCH, Command::new(SBATCH).arg("--version")) {
        // A nonzero exit status still shows that `sbatch` exists.
        Err(error) if !error.is::<SlurmError>() => Err(error),
        _ => Ok(()),
    }
}

/// Lists the tasks of `jobs`. Slurm forgets a job a few minutes after it ends.
///
/// # Errors
/// If `squeue` is missing or cannot reach the controller.
pub(crate) fn tasks(jobs: &[u32], cluster: Option<&str>) -> anyhow::Result<Vec<Task>> {
    const PROGRAM: &str = "squeue";
    let jobs = jobs
        .iter()
        .map(u32::to_string)
        .collect::<Vec<_>>()
        .join(",");
    let mut squeue = Command::new(PROGRAM);
    squeue.args([
        "--states=all",
        "--array",
        "--noheader",
        "--Format",
        FIELDS,
        "--jobs",
        &jobs,
    ]);
    squeue.args(cluster_option(cluster));
    match output(PROGRAM, &mut squeue) {
        Ok(said) => Ok(said.lines().filter_map(Task::parse).collect()),
        Err(error) if error.to_string().contains("Invalid job id") => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Cancels a job. A failure is only logged.
pub(crate) fn cancel(Submitted { job, cluster }: &Submitted) {
    const PROGRAM: &str = "scancel";
    let mut scancel = Command::new(PROGRAM);
    if let Err(error) = output(
        PROGRAM,
        scancel
            .args(cluster_option(cluster.as_deref()))
            .arg(job.to_string()),
    ) {
        log::warn!("cannot cancel job {job}: {error}");
    }
}

/// Prefixes of the environment variables that change the behaviour of Slurm commands.
const ENV_PREFIXES: [&[u8]; 4] = [b"SBATCH_", b"SQUEUE_", b"SCANCEL_", b"SLURM_CLUSTERS"];

/// Runs a Slurm command and returns its standard output. Removes the user's Slurm environment variables,
/// which could hide jobs or select others.
fn output(program: &'static str, command: &mut Command) -> anyhow::Result<String> {
    for (name, _) in env::vars_os() {
        if ENV_PREFIXES
            .iter()
            .any(|beginning| name.as_bytes().starts_with(beginning))
        {
            command.env_remove(name);
        }
    }
    // Start the command in its own process group. The user presses Ctrl-C to stop watching the sweep, and
    // that signal must not kill the command.
    let output = command.stdin(Stdio::null()).process_group(0).output().with_context(|| {
        format!(
            "{program} is not on PATH; run this on a machine from which jobs are submitted, or divide the sweep by hand \
             with --shard I/N"
        )
    })?;
    log::debug!(
        "{:?} has ended: {}",
        command.get_args().collect::<Vec<&OsStr>>(),
        output.status
    );
    let words = || one_line(&String::from_utf8_lossy(&output.stderr));
    ensure!(
        output.status.success(),
        SlurmError {
            program,
            words: words()
        }
    );
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

/// Joins Slurm's error lines with semicolons, dropping prefixes such as `sbatch: error: `.
fn one_line(text: &str) -> String {
    let said = text.lines().map(|line| {
        line.rsplit_once(" error: ")
            .map_or(line, |(_, said)| said)
            .trim()
    });
    said.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_reasons_never_end() {
        let task = |line| Task::parse(line).unwrap();
        assert!(task("17|19|PENDING|PartitionTimeLimit|").cannot_start());
        assert!(task("17|19|PENDING|QOSMaxWallDurationPerJobLimit|").cannot_start());
        assert!(task("17|19|PENDING|QOSMinCpuNotSatisfied|").cannot_start());
        assert!(!task("17|19|PENDING|QOSMaxJobsPerUserLimit|").cannot_start());
        assert_eq!(task("17|19|PENDING|Priority|").obstacle(), Some("Priority"));
        assert_eq!(task("17|19|RUNNING|None|").obstacle(), None);
    }

    #[test]
    fn the_id_is_found_among_the_lines_of_a_banner() {
        let said = "==== Cluster 3 ====\nchecking; ok\n701;north\nthank you";
        assert_eq!(
            Submitted::parse("Submitted batch job 701 on cluster north"),
            Submitted::parse("701;north")
        );
        let found: Vec<_> = said.lines().filter_map(Submitted::parse).collect();
        assert_eq!(
            found,
            [Submitted {
                job: 701,
                cluster: Some("north".to_owned())
            }]
        );
    }

    #[test]
    fn lines_of_squeue_are_tasks() {
        let task = |line| Task::parse(line).unwrap();
        let running = task("17|19|RUNNING|");
        assert_eq!((running.job, running.is_over()), (17, false));
        let merge = task("N/A|20|PENDING|");
        assert_eq!((merge.job, merge.is_over()), (20, false));
        assert!(task("17|21|NODE_FAIL|").is_over());
        assert_eq!(Task::parse("slurm_load_jobs"), None);
    }

    #[test]
    fn slurm_s_words_fit_one_line() {
        assert_eq!(
            one_line(
                "sbatch: error: invalid partition: nope\nsbatch: error: Batch job submission failed: Invalid\n"
            ),
            "invalid partition: nope; Batch job submission failed: Invalid"
        );
    }
}
