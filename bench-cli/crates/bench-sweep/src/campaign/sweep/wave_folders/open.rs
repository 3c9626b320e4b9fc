//! A wave whose folders are open: hands its jobs to the scheduler, and their results to the folders.

use std::cell::RefCell;
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_evidence::options::engine::ClockKind;

use super::first_run::FirstRun;
use super::recorders::{FolderRecorder, Owner, Recorders, Shared};
use super::{FolderRuns, WaveFolders};
use crate::campaign::sweep::open_folder::OpenFolder;
use crate::campaign::sweep::recorder::Recorder;
use crate::campaign::sweep::scheduler::{self, Events, Job, Schedule};
use crate::campaign::sweep::stopping::StoppingRule;
use crate::campaign::sweep::{
    EarlyStop, End, Ended, Event, Existing, Observer, PlannedWork, SweepResult, disk_warning,
    measured_duration, trial,
};
use crate::engine::{Engine, Execute as _};
use crate::store::manifest;
use crate::supervise::stop::Stop;

pub(super) struct OpenWave<'p> {
    main: OpenFolderRuns<'p>,
    others: Vec<OpenFolderRuns<'p>>,
}

struct OpenFolderRuns<'p> {
    folder_runs: &'p FolderRuns,
    folder: OpenFolder,
}

/// The jobs of all folders, in the order in which they are to start.
#[derive(Default)]
struct Queue {
    jobs: Vec<Job>,
    owners: Vec<Owner>,
    /// How often earlier commands have attempted each job.
    tried: Vec<u32>,
}

impl<'p> OpenWave<'p> {
    pub(crate) fn open(
        wave_folders: &'p WaveFolders,
        directory: &Path,
    ) -> anyhow::Result<OpenWave<'p>> {
        // The main folder comes first, since `--force` removes the subfolders when it is opened.
        let main = OpenFolderRuns::open(&wave_folders.main, directory)?;
        let others = wave_folders
            .others
            .iter()
            .map(|folder_runs| OpenFolderRuns::open(folder_runs, directory));
        Ok(OpenWave {
            main,
            others: others.collect::<anyhow::Result<_>>()?,
        })
    }

    pub(crate) async fn run(
        mut self,
        engine: &Arc<Engine>,
        first_run: Option<FirstRun>,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Ended> {
        let main = self.main.folder_runs;
        let has_warned_of_disk = self.announce(engine, observer)?;
        let Queue {
            jobs,
            owners,
            tried,
        } = self.queue()?;

        let observer: RefCell<&mut dyn Observer> = RefCell::new(observer);
        let spec = self.main.folder.pending.spec.clone();
        let ignored = self.main.folder.ignored.take();
        let mut recorders = Recorders {
            main: self.main.recorder(engine, &tried, Shared(&observer)),
            others: self
                .others
                .iter_mut()
                .map(|other| other.recorder(engine, &tried, Shared(&observer)))
                .collect(),
            owners,
            first_run,
        };
        if main.may_stop_early() {
            let recorder = &mut recorders.main.recorder;
            let mut rule = StoppingRule::new(&spec, &main.options);
            recorder.early_stop =
                rule.resume(ignored.as_ref(), &recorder.records, &mut recorder.observer)?;
            recorder.rule = Some(rule);
        }
        if !has_warned_of_disk {
            recorders.main.recorder.runs_for_space_check = jobs.len();
        }

        let scheduled = schedule(jobs, main, engine, &mut recorders).await;
        recorders.on(Event::Ended)?;
        let (records, early_stop) = recorders.into_main_result();
        // The finished rows go to disk even if the wave has ended in an error.
        let ended = self.close(records, early_stop)?;
        scheduled.map(|()| ended)
    }

    fn folders(&self) -> impl Iterator<Item = &OpenFolder> {
        std::iter::once(&self.main)
            .chain(&self.others)
            .map(|open| &open.folder)
    }

    /// Sends the warnings and the wave's plan to `observer`. Returns whether one of the warnings is about disk space.
    fn announce(&self, engine: &Engine, observer: &mut dyn Observer) -> anyhow::Result<bool> {
        let FolderRuns { spec, options, .. } = self.main.folder_runs;
        let runs: Vec<RunSpec> = self
            .folders()
            .flat_map(|folder| folder.pending.remaining.runs.clone())
            .collect();

        let too_large = disk_warning(&runs, options);
        for warning in self
            .folders()
            .flat_map(|folder| &folder.warnings)
            .chain(&too_large)
        {
            observer.on(Event::Warned(warning))?;
        }

        options.recall_cost(engine, spec, &runs);
        let each = measured_duration(engine, &runs, &self.main.folder.records);
        observer.on(Event::Planned(&PlannedWork {
            directory: &options.directory,
            runs: runs.len(),
            done: self.main.folder.pending.remaining.done,
            jobs: options.jobs_of(engine, &spec.node),
            expected: options.interval(engine, &runs, each),
            replaced: options.existing == Existing::Replace,
        }))?;
        Ok(too_large.is_some())
    }

    /// Queues the runs that lead to the result before those of the main folder, which only the plots need.
    fn queue(&mut self) -> anyhow::Result<Queue> {
        let mut queue = Queue::default();
        for (index, other) in self.others.iter_mut().enumerate() {
            other.add_to(&mut queue, Owner::Other(index))?;
        }
        self.main.add_to(&mut queue, Owner::Main)?;
        Ok(queue)
    }

    fn close(
        mut self,
        records: Vec<RunRecord>,
        early_stop: Option<EarlyStop>,
    ) -> anyhow::Result<Ended> {
        for open in std::iter::once(&mut self.main).chain(&mut self.others) {
            open.folder.csv.sync()?;
        }

        let stopped = self.main.folder_runs.options.stop.current() != Stop::No;
        let end = if stopped {
            End::Interrupted
        } else {
            early_stop.map_or(End::Finished, End::StoppedEarly)
        };
        let pending = self.main.folder.pending;
        Ok(Ended {
            sweep: SweepResult {
                spec: pending.spec,
                records,
                planned: pending.planned,
                stopped,
            },
            end,
        })
    }
}

impl<'p> OpenFolderRuns<'p> {
    fn open(folder_runs: &'p FolderRuns, directory: &Path) -> anyhow::Result<OpenFolderRuns<'p>> {
        manifest::claim_folders(directory, &folder_runs.options.directory)?;
        Ok(OpenFolderRuns {
            folder_runs,
            folder: folder_runs.open()?,
        })
    }

    fn add_to(&mut self, queue: &mut Queue, owner: Owner) -> anyhow::Result<()> {
        queue
            .jobs
            .extend(self.folder_runs.take_jobs(&mut self.folder)?);
        queue.owners.resize(queue.jobs.len(), owner);
        queue.tried.append(&mut self.folder.pending.remaining.tried);
        Ok(())
    }

    fn recorder<'a, O>(
        &'a mut self,
        engine: &Engine,
        tried: &'a [u32],
        observer: O,
    ) -> FolderRecorder<'a, O> {
        let recorder = Recorder {
            engine_version: engine.version_of(&self.folder_runs.spec),
            latencies: self.folder.latencies.take(),
            csv: &mut self.folder.csv,
            options: &self.folder_runs.options,
            node_digest: self.folder.node_digest.as_deref(),
            keeps_node_logs: self.folder_runs.keeps_node_logs,
            is_rebuilt: self.folder.pending.node.is_rebuilt,
            tried,
            runs_for_space_check: 0,
            records: std::mem::take(&mut self.folder.records),
            rule: None,
            early_stop: None,
            saved: HashSet::new(),
            observer,
        };
        FolderRecorder {
            role: self.folder_runs.role.clone(),
            recorder,
        }
    }
}

/// Executes `jobs`. After runs in real time, saves the scheduler's pacing (such as the number of parallel runs), so
/// that the next wave starts with it.
async fn schedule(
    mut jobs: Vec<Job>,
    main: &FolderRuns,
    engine: &Arc<Engine>,
    events: &mut impl Events,
) -> anyhow::Result<()> {
    if let [job] = &jobs[..]
        && let Some(trial) = trial::in_place_of(job, main)
    {
        return trial::adopt(trial, jobs.remove(0), events);
    }

    let FolderRuns { spec, options, .. } = main;
    let schedule = Schedule {
        pacing: options.pacing(engine, &spec.node),
        start_cost: options.measured_jobs.start_cost(),
        deadline: options.deadline,
        latest_start: options.latest_start,
    };
    let pacing = scheduler::execute(engine, &jobs, &schedule, options.stop.clone(), events).await?;
    if spec.backend().clock() == ClockKind::Real && spec.engine == engine.kind() {
        if let Some(cache) = options.cost_cache(engine, spec) {
            cache.remember(
                &Vec::from_iter(jobs.into_iter().map(|job| job.run)),
                &pacing,
            );
        }
        options.measured_jobs.set(pacing);
    }
    Ok(())
}
