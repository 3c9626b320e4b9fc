//! Runs a sweep on a Slurm cluster: a job array executes the shards, and another job merges them.
//!
//! | module | what it does |
//! |---|---|
//! | [`client`] | calls `sbatch`, `squeue` and `scancel` |
//! | [`script`] | generates the batch scripts |
//! | [`job`] | records the submitted job IDs, and locates the Slurm files |
//! | [`submitted_code`] | keeps tasks from measuring later edits |
//! | `rows` | polls the shards for new records |
//!
//! The jobs do not depend on the process that submitted them, which may detach and reattach.

pub mod client;
pub(crate) mod job;
mod rows;
pub mod script;
pub(crate) mod submitted_code;

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use bench_data::spec::description::Description;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Names, SweepSpec};
use bench_harness::plural::count;

use self::client::{SlurmError, Task};
pub use self::job::{SlurmJobs, SlurmPaths};
use self::rows::ShardRows;
use self::script::Scripts;
use super::sweep;
use super::sweep::{CSV_FILE, Event, Existing, Observer, Options, PlannedWork, ended_runs};
use crate::engine::Engine;
use crate::store::Snapshot;
use crate::store::attempts_table::AttemptsTable;
use crate::store::folder::replace_file;
use crate::store::origin::Origin;
use crate::store::spec_file::{Extras, SpecToStore};
use crate::store::typed_here;
use crate::supervise::stop::Stop;

/// The interval between polls of the shards' CSV files, as `(base interval, extra time per shard)`.
const ROWS_POLL_INTERVAL: (Duration, Duration) =
    (Duration::from_secs(1), Duration::from_millis(20));
/// The interval between `squeue` calls, as `(base interval, extra time per shard)`. The interval is long
/// because every call loads the Slurm controller, which all users of the cluster share.
const QUEUE_POLL_INTERVAL: (Duration, Duration) =
    (Duration::from_secs(4), Duration::from_millis(20));

/// Returns the jobs of the sweep in `folder`, if any of their tasks is still queued or running.
///
/// # Errors
/// If the job file cannot be read, or `squeue` fails.
pub fn active_jobs(folder: &Path) -> anyhow::Result<Option<SlurmJobs>> {
    let Some(jobs) = SlurmJobs::read(folder)? else {
        return Ok(None);
    };
    let tasks = jobs.tasks()?;
    Ok(tasks.iter().any(|task| !task.is_over()).then_some(jobs))
}

/// A sweep on a Slurm cluster, possibly already partly executed.
#[derive(Debug)]
pub struct ClusterSweep<'a> {
    folder: &'a Path,
    spec: &'a SweepSpec,
    extras: Extras,
    /// The number of shards.
    pub shards: u32,
    rows: ShardRows,
    /// The number of records seen so far, over all shards.
    pub known: usize,
    /// Each unfinished shard, with its number of pending runs.
    pub remaining: Vec<(Shard, usize)>,
}

impl<'a> ClusterSweep<'a> {
    /// Determines the pending runs of the sweep in `folder`, which must be absolute. With
    /// [`Existing::Replace`], existing records are ignored.
    ///
    /// # Errors
    /// If there are more shards than runs, or the sweep to resume is unsharded or has a different shard
    /// count.
    pub fn open(
        folder: &'a Path,
        spec: &'a SweepSpec,
        shards: u32,
        existing: Existing,
    ) -> anyhow::Result<ClusterSweep<'a>> {
        let runs = spec.run_count();
        let has = count(runs, "run");
        ensure!(
            shards as usize <= runs,
            "the sweep has {has}, too few for {shards} shards; give --shards {runs} or fewer"
        );
        let mut rows = ShardRows::new(folder, shards);
        let records = match existing {
            Existing::Replace => Vec::new(),
            Existing::Resume | Existing::RetryFailed => {
                ensure_shard_count(folder, shards)?;
                rows.new_rows()
            }
        };
        let mut remaining = Vec::new();
        let done = ended_runs(&records, existing == Existing::RetryFailed);
        for (shard, runs) in spec.shards(shards)? {
            let left = runs
                .iter()
                .filter(|run| !done.contains_key(&run.identity()))
                .count();
            if left > 0 {
                remaining.push((shard, left));
            }
        }
        let extras = if existing == Existing::Replace {
            Extras::default()
        } else {
            Snapshot::read(folder)?.intact_description().into()
        };
        Ok(ClusterSweep {
            folder,
            spec,
            extras,
            shards,
            rows,
            known: records.len(),
            remaining,
        })
    }

    /// Takes what `sweep.toml` stores beside the spec from `description`.
    pub fn with_description(self, description: Description) -> ClusterSweep<'a> {
        ClusterSweep {
            extras: (&description).into(),
            ..self
        }
    }

    /// Submits a job array for the unfinished shards, and a merge job that runs after the array.
    ///
    /// # Errors
    /// If Slurm rejects a script, or a file cannot be written. Jobs that were already submitted are
    /// cancelled.
    pub fn submit(&self, scripts: &Scripts, options: &Options) -> anyhow::Result<SlurmJobs> {
        let layout = SlurmPaths(self.folder);
        fs::create_dir_all(layout.slurm())
            .with_context(|| format!("cannot make the folder {}", layout.slurm().display()))?;
        let stored = Snapshot::read(self.folder)?;
        submitted_code::record(&stored, self.spec, options)?;
        typed_here::note_node(self.folder, self.spec, &self.extras.build);

        let attempts_table = stored.attempts_table().ok().flatten().cloned();
        let attempts_table = AttemptsTable::with_plan(attempts_table, None)?;
        let content = SpecToStore {
            spec: self.spec,
            extras: &self.extras,
            is_whole_grid: true,
            attempts_table: attempts_table.as_ref(),
            node_digest: None,
            has_converted_rows: false,
        };
        content.write(stored)?;
        replace_file(&layout.array_script(), &scripts.array(&self.numbers()))?;
        replace_file(&layout.merge_script(), &scripts.merge())?;
        let array = client::submit(&layout.array_script(), None)
            .map_err(|error| explain(error, &layout))?;
        let merge = client::submit(&layout.merge_script(), Some(&array))
            .map_err(|error| explain(error, &layout))
            .inspect_err(|_| client::cancel(&array))?;
        let cluster = array.cluster.clone();
        let jobs = SlurmJobs {
            shards: self.shards,
            array: array.job,
            merge: merge.job,
            cluster,
        };
        jobs.write(self.folder)
            .inspect_err(|_| [&merge, &array].into_iter().for_each(client::cancel))?;
        Ok(jobs)
    }

    /// Returns the numbers of the unfinished shards.
    pub fn numbers(&self) -> Vec<u32> {
        self.remaining
            .iter()
            .map(|(shard, _)| shard.index())
            .collect()
    }

    /// Reports progress to `observer` until the jobs end or a stop is requested. Returns whether the jobs
    /// ended.
    ///
    /// # Errors
    /// If the observer fails, or Slurm will never start a task.
    pub fn follow(
        &mut self,
        jobs: &SlurmJobs,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<bool> {
        let engine = Engine::new(self.spec.engine, &options.programs)?;
        let each = options.jobs_of(&engine, &self.spec.node).most;
        let tasks = NonZeroUsize::new(self.remaining.len()).unwrap_or(NonZeroUsize::MIN);
        let runs = self.remaining.iter().map(|(_, left)| left).sum();
        observer.on(Event::Planned(&PlannedWork {
            directory: self.folder,
            runs,
            done: self.spec.run_count() - runs,
            jobs: sweep::Jobs::fixed(each.saturating_mul(tasks)),
            expected: sweep::expected_duration(&engine, &self.spec.runs()?),
            replaced: false,
        }))?;
        let names = Names::among(&self.spec.outline()?);
        let mut states = String::new();
        let (mut rows_at, mut queue_at) = (Instant::now(), Instant::now());
        let mut answered = true;
        let mut is_over = false;
        while !is_over && options.stop.current() == Stop::No {
            let now = Instant::now();
            if now >= queue_at {
                match jobs.tasks() {
                    Ok(tasks) => {
                        answered = true;
                        is_over = tasks.iter().all(Task::is_over);
                        let now = count_states(tasks.iter().filter(|task| task.job == jobs.array));
                        if now != states && !now.is_empty() {
                            let logs = SlurmPaths(self.folder).slurm();
                            observer.on(Event::Noted(&format!(
                                "tasks: {now}; their logs: {}",
                                logs.display()
                            )))?;
                        }
                        if let Some(task) = tasks.iter().find(|task| task.cannot_start()) {
                            observer.on(Event::Ended)?;
                            bail!(
                                "Slurm will not start job {}: {}. Cancel the jobs, and then change --sbatch:\n  {}",
                                task.job,
                                task.reason,
                                jobs.cancelling()
                            );
                        }
                        states = now;
                    }
                    Err(error) => {
                        if answered {
                            let text =
                                format!("Slurm does not answer ({error:#}); its jobs keep running");
                            observer.on(Event::Warned(&text))?;
                        }
                        answered = false;
                    }
                }
                queue_at =
                    Instant::now() + QUEUE_POLL_INTERVAL.0 + QUEUE_POLL_INTERVAL.1 * self.shards;
            }
            // Tasks write their records before they end, so one last poll finds them all.
            if now >= rows_at || is_over {
                for record in self.rows.new_rows() {
                    observer.on(Event::Started(self.known, &names.run(&record.run)))?;
                    observer.on(Event::Completed(self.known, &record))?;
                    self.known += 1;
                }
                rows_at = now + ROWS_POLL_INTERVAL.0 + ROWS_POLL_INTERVAL.1 * self.shards;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        observer.on(Event::Ended)?;
        Ok(is_over)
    }
}

/// Summarises task states, such as `2 pending (Priority), 3 running`.
fn count_states<'a>(tasks: impl Iterator<Item = &'a Task>) -> String {
    let mut counts = BTreeMap::new();
    for task in tasks {
        let reason = task.obstacle().map(|reason| format!(" ({reason})"));
        *counts
            .entry(task.state.to_lowercase() + &reason.unwrap_or_default())
            .or_insert(0) += 1;
    }
    counts
        .iter()
        .map(|(state, count)| format!("{count} {state}"))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Fails if `folder` holds a sweep that is unsharded or has a different shard count.
fn ensure_shard_count(folder: &Path, shards: u32) -> anyhow::Result<()> {
    if folder.join(CSV_FILE).exists() && Origin::read(folder)?.is_none_or(|stored| stored.is_whole)
    {
        bail!(
            "{} has a sweep that was not made in shards; give another --out or --name",
            folder.display()
        );
    }
    if let Some(jobs) = SlurmJobs::read(folder)?.filter(|jobs| jobs.shards != shards) {
        bail!(
            "{} is divided into {}; give --shards {}, or another --out or --name",
            folder.display(),
            count(jobs.shards as usize, "shard"),
            jobs.shards
        );
    }
    Ok(())
}

/// Adds a suggested fix to an error from `sbatch`.
fn explain(error: anyhow::Error, layout: &SlurmPaths<'_>) -> anyhow::Error {
    let remedy = match error.downcast_ref::<SlurmError>() {
        None => return error,
        Some(SlurmError { words, .. }) if words.contains("array") => {
            "give fewer --shards; scontrol show config says how many an array may have (MaxArraySize - 1)"
                .to_owned()
        }
        Some(_) => format!("the script is {}; --sbatch sets its options", layout.array_script().display()),
    };
    anyhow::anyhow!("{error}\n{remedy}")
}
