//! The programs of Slurm that a sweep calls: `sbatch`, `squeue` and `scancel`. A cluster without accounting
//! has these, too.

use std::env;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};

/// A program of Slurm refuses what it was asked to do, in its own words.
#[derive(Debug, thiserror::Error)]
#[error("{program} refuses: {words}")]
pub struct SlurmError {
    program: &'static str,
    /// The words, in one line.
    pub words: String,
}

/// A task of an array, or a job without an array.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// The number of its job; all tasks of an array share it.
    pub job: u32,
    /// Where it has come to, by Slurm's word for it.
    pub state: String,
}

/// The states of tasks that have ended. Others run, or wait: held, suspended, requeued, being configured.
const OVER: [&str; 12] = [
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

/// The program that submits.
const SBATCH: &str = "sbatch";

/// What `squeue` is to print of a task, in the order in which [`Task::parse`] reads it.
const FIELDS: &str = "ArrayJobID:|,JobID:|,State:|";

impl Task {
    fn parse(line: &str) -> Option<Task> {
        let mut fields = line.split('|').map(str::trim);
        // For a job that is not an array, some versions of Slurm print no array number, and others its own.
        let [array, own] = [fields.next()?, fields.next()?].map(|field| field.parse::<u32>().ok());
        Some(Task { job: array.filter(|&array| array != 0).or(own)?, state: fields.next()?.to_owned() })
    }

    /// Whether it has ended.
    pub fn is_over(&self) -> bool {
        OVER.contains(&self.state.as_str())
    }
}

/// A job that Slurm has accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Submitted {
    /// Its number.
    pub job: u32,
    /// The cluster that it is on, if Slurm names it: the user's choice by `--clusters`, or a federation's.
    pub cluster: Option<String>,
}

/// Submits a batch script. It starts after the job `after` has ended in whichever way, on the same cluster.
///
/// # Errors
/// If there is no `sbatch`, or it refuses the script.
pub fn submit(script: &Path, after: Option<&Submitted>) -> anyhow::Result<Submitted> {
    let mut sbatch = Command::new(SBATCH);
    sbatch.arg("--parsable");
    if let Some(Submitted { job, cluster }) = after {
        sbatch.args(on(cluster.as_deref())).arg(format!("--dependency=afterany:{job}"));
    }
    let said = output(SBATCH, sbatch.arg(script))?;
    let (job, cluster) = said.trim().split_once(';').unwrap_or((said.trim(), ""));
    let cluster = Some(cluster.to_owned()).filter(|cluster| !cluster.is_empty());
    let refused = |_| SlurmError { program: SBATCH, words: one_line(&said) };
    Ok(Submitted { job: job.parse().map_err(refused)?, cluster })
}

/// The option that chooses a cluster, if it is not the one of this machine.
pub(super) fn on(cluster: Option<&str>) -> Option<String> {
    cluster.map(|cluster| format!("--clusters={cluster}"))
}

/// Looks for `sbatch`, and submits nothing.
///
/// # Errors
/// If it is not there, or cannot be started.
pub fn find_sbatch() -> anyhow::Result<()> {
    match output(SBATCH, Command::new(SBATCH).arg("--version")) {
        // Whether it accepts a script is seen when it gets one.
        Err(error) if !error.is::<SlurmError>() => Err(error),
        _ => Ok(()),
    }
}

/// The tasks of these jobs on a cluster. Slurm forgets a job some minutes after its end.
///
/// # Errors
/// If there is no `squeue`, or the controller does not answer it.
pub fn tasks(jobs: &[u32], cluster: Option<&str>) -> anyhow::Result<Vec<Task>> {
    const PROGRAM: &str = "squeue";
    let jobs = jobs.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    let mut squeue = Command::new(PROGRAM);
    squeue.args(["--states=all", "--array", "--noheader", "--Format", FIELDS, "--jobs", &jobs]);
    squeue.args(on(cluster));
    match output(PROGRAM, &mut squeue) {
        Ok(said) => Ok(said.lines().filter_map(Task::parse).collect()),
        Err(error) if error.to_string().contains("Invalid job id") => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Cancels a job that nobody would know of.
pub fn cancel(Submitted { job, cluster }: &Submitted) {
    const PROGRAM: &str = "scancel";
    let mut scancel = Command::new(PROGRAM);
    if let Err(error) = output(PROGRAM, scancel.args(on(cluster.as_deref())).arg(job.to_string())) {
        log::warn!("job {job} is left: {error}");
    }
}

/// The beginnings of variables with which users change what Slurm's programs do.
const DEFAULTS: [&[u8]; 4] = [b"SBATCH_", b"SQUEUE_", b"SCANCEL_", b"SLURM_CLUSTERS"];

/// What a program prints. The user's defaults do not apply to it: they could hide jobs, or choose others.
fn output(program: &'static str, command: &mut Command) -> anyhow::Result<String> {
    for (name, _) in env::vars_os() {
        if DEFAULTS.iter().any(|beginning| name.as_bytes().starts_with(beginning)) {
            command.env_remove(name);
        }
    }
    // In a group of its own, so that the Ctrl-C that detaches does not end it.
    let output = command.stdin(Stdio::null()).process_group(0).output().with_context(|| {
        format!(
            "{program} is not on PATH; run this on a machine from which jobs are submitted, or divide the sweep by hand \
             with --shard I/N"
        )
    })?;
    log::debug!("{:?} has ended: {}", command.get_args().collect::<Vec<&OsStr>>(), output.status);
    let words = || one_line(&String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), SlurmError { program, words: words() });
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Text without line ends and without the program's name in front of each line.
fn one_line(text: &str) -> String {
    let said = text.lines().map(|line| line.rsplit_once(" error: ").map_or(line, |(_, said)| said).trim());
    said.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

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
