//! Executes the runs of several folders together. A plain sweep is one wave, and has one folder.
//!
//! ```text
//! find the engine ─► build the nodes ─► preflight checks ─► open the folders ─► schedule the jobs ─► close the folders
//! ```

mod first_run;
mod folder_runs;
mod open;
mod recorders;

use std::sync::Arc;
use std::time::Duration;

use bench_data::spec::RunSpec;
use bench_evidence::options::engine::EngineKind;
use tokio::runtime::Runtime;

use self::first_run::FirstRun;
pub(crate) use self::folder_runs::{FolderRuns, Role};
use self::open::OpenWave;
use super::checks::Passed;
use super::{Ended, Event, Observer, Options, Script, checks};
use crate::engine::{Backend, Engine};
use crate::store::{Snapshot, maelstrom_file};
use crate::supervise::process::children_cpu;
use crate::supervise::stop::Stop;

/// The folders in which one wave stores its runs. All of these runs have the same engine.
pub(crate) struct WaveFolders {
    /// The folder whose rows are returned to the caller, and whose options decide how many runs execute in parallel.
    /// In a sweep, this is the top folder.
    pub(crate) main: FolderRuns,
    pub(crate) others: Vec<FolderRuns>,
}

/// Whether a wave begins with the checks for problems that would make every run fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Preflight {
    Check,
    Skip,
}

impl Preflight {
    pub(crate) fn from_options(options: &Options) -> Preflight {
        if options.preflight {
            Preflight::Check
        } else {
            Preflight::Skip
        }
    }
}

/// A folder with the runs that it still lacks.
struct PendingFolder<'a> {
    folder_runs: &'a FolderRuns,
    runs: Vec<RunSpec>,
}

impl WaveFolders {
    /// Executes the runs that are not done yet, and returns how the main folder, which is `stored`, has ended.
    pub(crate) fn execute(
        &self,
        stored: Snapshot,
        preflight: Preflight,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<(Ended, Snapshot)> {
        let directory = &self.main.options.directory;
        let pending = self.pending(&stored)?;
        let needs_engine = !pending.is_empty() || preflight == Preflight::Check;
        let kind = pending
            .first()
            .map_or(&self.main, |first| first.folder_runs)
            .spec
            .engine;
        let engine = if needs_engine {
            Engine::new(kind, &self.main.options.programs)?
        } else {
            Engine::without_program(kind)
        };
        let runtime = self.runtime(&engine)?;

        // The folders are opened last, so that a sweep that cannot start does not remove an existing one.
        let Passed { notes, unfinished } =
            match self.build_and_check(&pending, preflight, &engine, &runtime) {
                // Ctrl-C also kills the compiler or the node being checked, so this error is no real failure.
                Err(_) if runtime.block_on(is_stopping(&self.main.options)) => {
                    return Ok((self.main.interrupted(), stored));
                }
                passed => passed?,
            };
        for note in notes {
            observer.on(Event::Noted(&note.to_string()))?;
        }

        let open = OpenWave::open(self, directory)?;
        self.remember_maelstrom()?;

        // Maelstrom's first run may be in a later wave than the preflight checks.
        let options = &self.main.options;
        let is_checked = preflight == Preflight::Check || options.preflight;
        let first_run = if is_checked && kind == EngineKind::Maelstrom && !pending.is_empty() {
            Some(FirstRun::new(
                options.programs.maelstrom()?,
                directory,
                unfinished,
            ))
        } else {
            None
        };
        let ended = runtime.block_on(open.run(&Arc::new(engine), first_run, observer))?;
        Ok((ended, stored.read_again()?))
    }

    fn iter(&self) -> impl Iterator<Item = &FolderRuns> {
        std::iter::once(&self.main).chain(&self.others)
    }

    /// Validates all folders, and lists those that have runs to make.
    fn pending(&self, stored: &Snapshot) -> anyhow::Result<Vec<PendingFolder<'_>>> {
        let mut pending = Vec::new();
        for folder_runs in self.iter() {
            let runs = folder_runs.pending(stored)?;
            if !runs.is_empty() {
                pending.push(PendingFolder { folder_runs, runs });
            }
        }
        Ok(pending)
    }

    fn runtime(&self, engine: &Engine) -> std::io::Result<Runtime> {
        let jobs = self.main.options.jobs_of(engine, &self.main.spec.node);
        // Use a single long-lived thread, since the OS ties child processes to the thread that spawned them.
        // Limit the blocking threads to one per parallel run, so that simulated runs find warm CPU caches.
        tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(jobs.most.get())
            .build()
    }

    /// Builds all nodes now, so that no build disturbs a measurement. Then runs the preflight checks.
    fn build_and_check(
        &self,
        pending: &[PendingFolder<'_>],
        preflight: Preflight,
        engine: &Engine,
        runtime: &Runtime,
    ) -> anyhow::Result<Passed> {
        // A spec may have any rate, since a stored sweep must open.
        for run in pending.iter().flat_map(|folder| &folder.runs) {
            run.ensure_size_can_run()?;
        }
        for PendingFolder { folder_runs, .. } in
            pending.iter().filter(|folder| !folder.runs.is_empty())
        {
            super::ensure_room(&folder_runs.spec, &folder_runs.options.directory)?;
        }

        for PendingFolder { folder_runs, runs } in pending {
            folder_runs.build(runs)?;
        }
        if preflight == Preflight::Skip {
            return Ok(Passed::default());
        }

        let without_runs = PendingFolder {
            folder_runs: &self.main,
            runs: Vec::new(),
        };
        let PendingFolder { folder_runs, runs } = pending.first().unwrap_or(&without_runs);
        let cpu_before = children_cpu();
        let passed = runtime.block_on(checks::check(
            &folder_runs.spec,
            runs,
            engine,
            &folder_runs.options,
        ))?;
        // On the embedded engine, the checks start exactly one node. Their CPU time is therefore the cost of a start.
        if folder_runs.spec.backend() != Backend::Maelstrom {
            self.main
                .options
                .measured_jobs
                .set_start_cost(children_cpu() - cpu_before);
        }
        Ok(passed)
    }

    /// Stores the path of `--maelstrom`, so that later commands on these folders find it, and the script that makes the runs.
    fn remember_maelstrom(&self) -> anyhow::Result<()> {
        for FolderRuns { spec, options, .. } in self.iter() {
            // A finished sweep does not need Maelstrom, so the flag may name one that is gone.
            if let Some(script) = Script::identify(spec, &options.programs) {
                let given = options.programs.maelstrom.as_deref();
                maelstrom_file::write(&options.directory, given, script)?;
            }
        }
        Ok(())
    }
}

/// Returns whether the user has requested a stop. Waits briefly first, because Ctrl-C may kill a child process before
/// this process has handled the same signal.
async fn is_stopping(options: &Options) -> bool {
    tokio::time::sleep(Duration::from_millis(50)).await;
    options.stop.current() != Stop::No
}
