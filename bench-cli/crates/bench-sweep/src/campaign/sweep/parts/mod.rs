//! Executes the runs of several folders together. A plain sweep is a wave with one part.
//!
//! ```text
//! find the engine ─► build the nodes ─► preflight checks ─► open the folders ─► schedule the jobs ─► close the folders
//! ```

mod open;
mod part;
mod recorders;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Runtime;

use self::open::OpenParts;
pub(crate) use self::part::{Part, Role};
use super::checks::Passed;
use super::{Ended, Event, Observer, Options, checks};
use crate::engine::{Backend, Engine};
use crate::spec::RunSpec;
use crate::store::folder;
use crate::supervise::process::children_cpu;
use crate::supervise::stop::Stop;

/// The parts of one wave. All that have runs have the same engine.
pub(crate) struct Parts {
    /// The part whose rows the caller gets, and whose options set the pace. In a sweep, it has the sweep's own folder.
    pub main: Part,
    pub others: Vec<Part>,
}

/// Whether a wave begins with the checks for problems that would make every run fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Preflight {
    Check,
    Skip,
}

impl Preflight {
    pub fn from_options(options: &Options) -> Preflight {
        if options.preflight {
            Preflight::Check
        } else {
            Preflight::Skip
        }
    }
}

/// A part with the runs that it has yet to make.
struct Pending<'a> {
    part: &'a Part,
    runs: Vec<RunSpec>,
}

impl Parts {
    /// Executes the runs that are not done yet, and returns how the main part has ended. `directory` is the folder that
    /// the user has named.
    pub fn execute(
        &self,
        directory: &Path,
        preflight: Preflight,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Ended> {
        let pending = self.pending()?;
        let needs_engine = !pending.is_empty() || preflight == Preflight::Check;
        let kind = pending
            .first()
            .map_or(&self.main, |first| first.part)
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
                    return Ok(self.main.interrupted());
                }
                passed => passed?,
            };
        for note in notes {
            observer.on(Event::Noted(&note.to_string()))?;
        }

        let open = OpenParts::open(self, directory)?;
        if needs_engine || !folder::has_rows(directory) {
            self.remember_maelstrom()?;
        }
        runtime.block_on(open.run(&Arc::new(engine), unfinished, observer))
    }

    fn iter(&self) -> impl Iterator<Item = &Part> {
        std::iter::once(&self.main).chain(&self.others)
    }

    /// Validates all parts, and lists those that have runs to make.
    fn pending(&self) -> anyhow::Result<Vec<Pending<'_>>> {
        let mut pending = Vec::new();
        for part in self.iter() {
            let runs = part.pending()?;
            if !runs.is_empty() {
                pending.push(Pending { part, runs });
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
        pending: &[Pending<'_>],
        preflight: Preflight,
        engine: &Engine,
        runtime: &Runtime,
    ) -> anyhow::Result<Passed> {
        for Pending { part, runs } in pending {
            part.build(runs)?;
        }
        if preflight == Preflight::Skip {
            return Ok(Passed::default());
        }

        let without_runs = Pending {
            part: &self.main,
            runs: Vec::new(),
        };
        let Pending { part, runs } = pending.first().unwrap_or(&without_runs);
        let cpu_before = children_cpu();
        let passed = runtime.block_on(checks::check(&part.spec, runs, engine, &part.options))?;
        // On the embedded engine, the checks start exactly one node. Their CPU time is therefore the cost of a start.
        if part.spec.backend() != Backend::Maelstrom {
            self.main
                .options
                .measured_jobs
                .set_start_cost(children_cpu() - cpu_before);
        }
        Ok(passed)
    }

    /// Stores the path of `--maelstrom`, so that later commands on these folders find it.
    fn remember_maelstrom(&self) -> anyhow::Result<()> {
        for Part { spec, options, .. } in self.iter() {
            if let Some(maelstrom) = &options.programs.maelstrom
                && spec.backend() == Backend::Maelstrom
            {
                folder::write_maelstrom(&options.directory, maelstrom)?;
            }
        }
        Ok(())
    }
}

/// Returns whether a stop is requested, allowing for a signal that a child has handled sooner than this process.
async fn is_stopping(options: &Options) -> bool {
    tokio::time::sleep(Duration::from_millis(50)).await;
    options.stop.current() != Stop::No
}
