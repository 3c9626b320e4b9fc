//! Executes runs of several folders together. A plain sweep is a wave with one part.

use std::cell::RefCell;
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bench_harness::settings::{NodeCommand, node_names};
use bench_runner::options::engine::ClockKind;
use bench_runner::runner::probe;

use super::prepared::Prepared;
use super::recorder::Recorder;
use super::scheduler::{self, Completed, Events, Job, Schedule};
use super::stopping::StoppingRule;
use super::{
    End, Ended, Event, Existing, Observer, Options, Plan, Runs, SweepResult, checks, disk_warning,
    folder, list_jobs, measured_duration, resume, trial, validate, validate_chosen,
};
use crate::analysis::plan::has_lost;
use crate::campaign::answer::manifest;
use crate::engine::{Engine, Execute};
use crate::record::attempts::RetryReason;
use crate::spec::{Limits, RunSpec, SweepSpec};
use crate::supervise::process::children_cpu;
use crate::supervise::stop::Stop;

/// The runs of one folder. All parts of a wave have the same engine, but the first may have no runs and another.
pub(crate) struct Part {
    pub spec: SweepSpec,
    pub runs: Runs,
    pub options: Options,
    /// The number of messages at which a short run ends.
    pub max_messages: Option<u64>,
    /// Whether its runs follow [`Plan::long_cut`](bench_harness::schedule::Plan::long_cut).
    pub has_long_cut: bool,
    /// For a check: the limits whose first miss decides it.
    pub ends_at_miss: Option<Limits>,
    /// Whether its runs no longer start once a check has missed.
    pub needs_check: bool,
    /// Whether a run that is ok keeps the logs of its nodes, which may be most of its files.
    pub keeps_node_logs: bool,
    /// What tells its runs from those of other parts, as the end of their names.
    pub remark: String,
}

impl Part {
    /// Validates the part, and returns the runs that it asks for.
    fn planned(&self) -> anyhow::Result<Vec<RunSpec>> {
        let Part { spec, options, .. } = self;
        match &self.runs {
            Runs::Chosen(runs) => validate_chosen(spec, options).map(|()| runs.clone()),
            Runs::Among(runs) => validate(spec, options).map(|()| runs.clone()),
            Runs::All => validate(spec, options).and_then(|()| spec.runs_of(options.shard)),
        }
    }

    /// Returns the planned runs, but of a source only those that are not done, since each of the others costs a build.
    fn pending(&self) -> anyhow::Result<Vec<RunSpec>> {
        let Options {
            kept_node,
            existing,
            directory,
            ..
        } = &self.options;
        let planned = self.planned()?;
        if kept_node.source().is_none() || *existing == Existing::Replace || planned.is_empty() {
            return Ok(planned);
        }
        let records = folder::records_in(directory).unwrap_or_default();
        Ok(resume::remaining(planned, &records, *existing == Existing::RetryFailed).runs)
    }

    fn build(&self, pending: &[RunSpec]) -> anyhow::Result<()> {
        self.options.kept_node.build(pending)?;
        if self.options.kept_node.source().is_some()
            && self.spec.backend().clock() == ClockKind::Real
        {
            let nodes: Vec<_> = pending
                .iter()
                .filter_map(|run| self.options.node_command(run).ok())
                .collect();
            probe::warm_up(
                &nodes,
                &node_names(self.spec.first_run()?.settings.node_count),
            );
        }
        Ok(())
    }

    fn open(&self) -> anyhow::Result<Prepared> {
        let chosen = if let Runs::Chosen(runs) = &self.runs {
            Some(runs.clone())
        } else {
            None
        };
        let mut prepared = Prepared::open(&self.spec, chosen, &self.options)?;
        if let Runs::Among(wanted) = &self.runs {
            prepared
                .work
                .remaining
                .retain(&wanted.iter().map(RunSpec::slot).collect());
        }
        Ok(prepared)
    }

    fn interrupted(&self) -> Ended {
        let sweep = SweepResult {
            spec: self.spec.clone(),
            records: Vec::new(),
            planned: self.spec.run_count(),
            stopped: true,
        };
        Ended {
            sweep,
            end: End::Interrupted,
        }
    }
}

/// Executes the runs of `parts` that are not done yet, and returns how each part has ended. `directory` is the folder
/// that the user has named. The preflight checks come first if there are `checks`.
pub(crate) fn execute(
    parts: Vec<Part>,
    directory: &Path,
    checks: bool,
    observer: &mut dyn Observer,
) -> anyhow::Result<Vec<Ended>> {
    let pending: Vec<Vec<RunSpec>> = parts
        .iter()
        .map(Part::pending)
        .collect::<anyhow::Result<_>>()?;
    let first = &parts[0];
    let engine = Arc::new(Engine::new(
        parts[parts.len() - 1].spec.engine,
        &first.options.programs,
    )?);
    // Use a single long-lived thread, since the OS ties child processes to the thread that spawned them.
    // Limit the blocking threads to one per parallel run, so that simulated runs find warm CPU caches.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(first.options.jobs_of(&engine, &first.spec.node).most.get())
        .build()?;
    // All builds come before the first run, so that none disturbs a measurement.
    let built = parts
        .iter()
        .zip(&pending)
        .try_for_each(|(part, pending)| part.build(pending));
    let cpu_before = children_cpu();
    // Run the checks first, so that a sweep that cannot start does not remove an existing one.
    if checks || built.is_err() {
        let index = pending
            .iter()
            .position(|runs| !runs.is_empty())
            .unwrap_or(0);
        let Part { spec, options, .. } = &parts[index];
        let checked = built.and_then(|()| {
            runtime.block_on(checks::check(spec, &pending[index], &engine, options))
        });
        // Ctrl-C also ends the programs that the checks start, which says nothing about those.
        if checked.is_err() && runtime.block_on(is_stopping(options)) {
            return Ok(parts.iter().map(Part::interrupted).collect());
        }
        for note in checked? {
            observer.on(Event::Noted(&note.to_string()))?;
        }
        // On the embedded engine, the checks start exactly one node. Their CPU time is therefore the cost of a start.
        first
            .options
            .measured_jobs
            .set_start_cost(children_cpu() - cpu_before);
    }
    let mut prepared = Vec::new();
    for part in &parts {
        manifest::claim_folders(directory, &part.options.directory)?;
        prepared.push(part.open()?);
    }
    runtime.block_on(run(&parts, prepared, &engine, observer))
}

/// Returns whether a stop is requested, allowing for a signal that a child has handled sooner than this process.
async fn is_stopping(options: &Options) -> bool {
    tokio::time::sleep(Duration::from_millis(50)).await;
    options.stop.current() != Stop::No
}

async fn run(
    parts: &[Part],
    mut prepared: Vec<Prepared>,
    engine: &Arc<Engine>,
    observer: &mut dyn Observer,
) -> anyhow::Result<Vec<Ended>> {
    let Part { spec, options, .. } = &parts[0];
    let too_large = announce(&parts[0], &prepared, engine, observer)?;
    let mut jobs = Vec::new();
    let mut owners = Vec::new();
    let mut tried = Vec::new();
    // The first part is the sweep's own, whose runs are the least urgent.
    for index in (1..parts.len()).chain([0]) {
        let work = &mut prepared[index].work;
        let listed = list_jobs(
            &work.spec,
            std::mem::take(&mut work.remaining.runs),
            &parts[index].options,
        )?;
        owners.extend(std::iter::repeat_n(index, listed.len()));
        let Part {
            max_messages,
            has_long_cut,
            remark,
            ..
        } = &parts[index];
        jobs.extend(listed.into_iter().map(|job| Job {
            max_messages: *max_messages,
            has_long_cut: *has_long_cut,
            name: job.name + remark,
            ..job
        }));
        tried.append(&mut work.remaining.tried);
    }
    let observer: RefCell<&mut dyn Observer> = RefCell::new(observer);
    let mut recorders = Vec::new();
    for (
        part,
        Prepared {
            work,
            csv,
            latencies,
            records,
            ..
        },
    ) in parts.iter().zip(&mut prepared)
    {
        let may_stop = recorders.is_empty()
            && matches!(part.runs, Runs::Among(_))
            && part.ends_at_miss.is_none();
        recorders.push(Recorder {
            engine_version: engine.version_of(&part.spec),
            latencies: latencies.take(),
            csv,
            options: &part.options,
            keeps_node_logs: part.keeps_node_logs,
            tried: &tried,
            unsized_runs: if too_large || !recorders.is_empty() {
                0
            } else {
                jobs.len()
            },
            records: std::mem::take(records),
            rule: may_stop.then(|| StoppingRule::new(&work.spec, &part.options)),
            futility: None,
            saved: HashSet::new(),
            observer: Shared(&observer),
        });
    }
    let schedule = Schedule {
        pacing: options.pacing(engine, &spec.node),
        start_cost: options.measured_jobs.start_cost(),
        deadline: options.deadline,
        latest_start: options.latest_start,
    };
    let mut events = Recorders {
        parts,
        recorders,
        owners,
    };
    if let [job] = &jobs[..]
        && let Some(trial) = trial::in_place_of(job, &parts[0])
    {
        trial::adopt(trial, jobs.remove(0), &mut events)?;
    }
    let pacing =
        scheduler::execute(engine, &jobs, &schedule, options.stop.clone(), &mut events).await;
    events.on(Event::Ended)?;
    let results: Vec<_> = events
        .recorders
        .into_iter()
        .map(|recorder| (recorder.records, recorder.futility))
        .collect();
    prepared.iter_mut().try_for_each(|part| part.csv.sync())?;
    let pacing = pacing?;
    if spec.backend().clock() == ClockKind::Real && spec.engine == Execute::kind(&**engine) {
        options.measured_jobs.set(pacing);
    }
    let stopped = options.stop.current() != Stop::No;
    let mut ended = Vec::new();
    for (Prepared { work, .. }, (records, futility)) in prepared.into_iter().zip(results) {
        let end = if stopped {
            End::Interrupted
        } else {
            futility.map_or(End::Finished, End::Futile)
        };
        ended.push(Ended {
            sweep: SweepResult {
                spec: work.spec,
                records,
                planned: work.planned,
                stopped,
            },
            end,
        });
    }
    Ok(ended)
}

/// Tells the observer of the warnings and of the wave. Returns whether it has warned that the disk is too small.
fn announce(
    first: &Part,
    prepared: &[Prepared],
    engine: &Engine,
    observer: &mut dyn Observer,
) -> anyhow::Result<bool> {
    let options = &first.options;
    let runs: Vec<RunSpec> = prepared
        .iter()
        .flat_map(|part| part.work.remaining.runs.clone())
        .collect();
    let too_large = disk_warning(&runs, options);
    for warning in prepared
        .iter()
        .flat_map(|part| &part.warnings)
        .chain(&too_large)
    {
        observer.on(Event::Warned(warning))?;
    }
    observer.on(Event::Planned(&Plan {
        directory: &options.directory,
        runs: runs.len(),
        done: prepared[0].work.remaining.done,
        jobs: options.jobs_of(engine, &first.spec.node),
        expected: options.interval(
            engine,
            &runs,
            measured_duration(engine, &runs, &prepared[0].records),
        ),
        replaced: options.existing == Existing::Replace,
    }))?;
    Ok(too_large.is_some())
}

/// The one observer of all recorders.
struct Shared<'a, 'o>(&'a RefCell<&'o mut dyn Observer>);

impl Observer for Shared<'_, '_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.0.borrow_mut().on(event)
    }
}

/// Hands each job's events to the recorder of its part.
struct Recorders<'a, O> {
    parts: &'a [Part],
    recorders: Vec<Recorder<'a, O>>,
    /// The part of each job.
    owners: Vec<usize>,
}

impl<O: Observer> Events for Recorders<'_, O> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.recorders[0].observer.on(event)
    }

    fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand> {
        self.recorders[self.owners[index]].node(index, job)
    }

    fn is_of_one_build(&mut self, index: usize, is_ok: bool) -> bool {
        self.parts[self.owners[index]]
            .options
            .kept_node
            .was_one_build(index, is_ok)
    }

    fn keep_failed_files(&mut self, index: usize, job: &Job) -> anyhow::Result<()> {
        self.recorders[self.owners[index]].keep_failed_files(index, job)
    }

    fn discarded(
        &mut self,
        index: usize,
        job: &Job,
        completed: &Completed,
        reason: RetryReason,
    ) -> anyhow::Result<()> {
        self.recorders[self.owners[index]].discarded(index, job, completed, reason)
    }

    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()> {
        self.recorders[self.owners[index]].completed(index, job, completed)
    }

    fn is_futile(&self) -> bool {
        self.recorders[0].futility.is_some()
    }

    fn is_wanted(&self, index: usize) -> bool {
        let mut checks = self.parts.iter().zip(&self.recorders);
        !self.parts[self.owners[index]].needs_check
            || !checks.any(|(part, recorder)| {
                part.ends_at_miss
                    .is_some_and(|limits| has_lost(&recorder.records, &limits))
            })
    }
}
