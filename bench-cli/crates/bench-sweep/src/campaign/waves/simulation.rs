//! The sweep in simulated time that precedes a search under Maelstrom. It is a whole sweep, in a subfolder.

use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use bench_analysis::check::FRESH_RUNS;
use bench_analysis::conclusions::SupportingRuns;
use bench_analysis::plan::{NextSteps, PlanningOptions, SkipReason, SweepRequest, plan};
use bench_analysis::runs::{NodeVariant, Purpose};
use bench_analysis::{SweepRuns, View, conclude};
use bench_data::spec::SweepSpec;
use bench_data::spec::backend::Backend;
use bench_evidence::options::engine::EngineKind;
use bench_runner::runner::probe;

use super::{LastWave, Narrator, SweepStage, attempts_so_far, batches, plan_loop, store};
use crate::campaign::sweep::wave_folders::Preflight;
use crate::campaign::sweep::{
    End, Existing, MeasuredJobs, Options, PreflightError, expected_duration,
};
use crate::engine::Engine;
use crate::store::Snapshot;
use crate::store::copy::copy_atomically;
use crate::store::folder;
use crate::store::manifest::{self, Manifest};
use crate::supervise::stop::Stop;

pub struct SimulatedSearch {
    request: SweepRequest,
    options: Options,
}

impl SimulatedSearch {
    /// Returns `None` unless Maelstrom is about to search for the answer to `request`, or to go on checking it.
    pub fn before(
        stored: &Snapshot,
        request: &SweepRequest,
        options: &Options,
    ) -> anyhow::Result<Option<SimulatedSearch>> {
        let spec = SweepSpec {
            engine: EngineKind::Simulated,
            ..request.spec.clone()
        };
        let may_search =
            request.spec.engine == EngineKind::Maelstrom && request.supports_answer_only();
        if !may_search
            || spec.ensure_settings_exist().is_err()
            || !is_of_use(stored, request, options)?
        {
            return Ok(None);
        }

        let options = Options {
            directory: options.directory.join(NodeVariant::SIMULATED_FOLDER),
            measured_jobs: MeasuredJobs::default(),
            ..options.clone()
        };
        let planning = PlanningOptions {
            answer_only: true,
            ..request.planning
        };
        let part = stored.read_part(&options.directory)?;
        let mut simulated =
            super::request(&part, &spec, request.limits.clone(), planning, &options)?;
        if !options.directory.exists() {
            simulated.earlier_answer_ms = request.earlier_answer_ms;
        }

        Ok(Some(SimulatedSearch {
            request: simulated,
            options: after_opening(&options),
        }))
    }

    /// Tries the node in the cluster of the sweep, and says why it cannot run in simulated time.
    pub(super) fn find_obstacle(&self, stored: &Snapshot) -> anyhow::Result<Option<String>> {
        #[cfg(any(test, feature = "test-support"))]
        if crate::engine::stand_in::is_active() {
            return Ok(None);
        }

        if self.request.spec.backend() == Backend::InProcess {
            return Ok(None);
        }
        let obstacle = self.try_cluster(stored);
        // Ctrl-C also kills the build and the nodes, so their errors are not real failures.
        if self.options.stop.current() == Stop::No {
            obstacle
        } else {
            Ok(None)
        }
    }

    fn try_cluster(&self, stored: &Snapshot) -> anyhow::Result<Option<String>> {
        let Options {
            kept_node,
            programs,
            ..
        } = &self.options;
        let obstacle = kept_node.find_obstacle(programs, &self.request.spec, Some(stored))?;
        Ok(probe::can_simulate()
            .err()
            .or(obstacle.map(|obstacle| obstacle.reason)))
    }

    /// Makes the simulated runs, and then those that `request` needs of Maelstrom.
    pub(super) fn run_before_maelstrom(
        &self,
        stored: Snapshot,
        request: &SweepRequest,
        options: &Options,
        narrator: &mut dyn Narrator,
    ) -> anyhow::Result<(LastWave, Snapshot)> {
        const UNCHECKED: &str = "Maelstrom could not check the simulated result";

        // A sweep that cannot start must not remove the one that it replaces.
        options.programs.maelstrom()?;
        let checks_first = options.preflight && options.existing == Existing::Replace;
        let preflight = if checks_first {
            Preflight::Check
        } else {
            Preflight::Skip
        };
        let (mut ended, stored) = batches::open(stored, request, options, preflight, narrator)?;
        if ended.sweep.stopped {
            let next_steps = NextSteps::default();
            return Ok((LastWave { ended, next_steps }, stored));
        }

        let options = &after_opening(options);
        Manifest::update(&options.directory, |_| ())?;
        let stored = store_progress(stored, request, options)?;

        narrator.begins(SweepStage::Simulation)?;
        let part = Snapshot::read(&self.options.directory)?;
        let (simulated, _) = plan_loop::run(part, &self.request, &self.options, narrator)?;
        if matches!(simulated.ended.end, End::Interrupted) {
            ended.sweep.stopped = true;
            ended.end = End::Interrupted;
        } else {
            take_over_partitions(&self.options.directory, &options.directory)?;
        }
        let mut stored = store_progress(stored.read_again()?, request, options)?;
        let attempts = attempts_so_far(&stored, options);
        let next_steps = simulated.next_steps;
        if ended.sweep.stopped || next_steps.skip_reason == Some(SkipReason::Storm) {
            return Ok((LastWave { ended, next_steps }, stored));
        }

        // Only a check that can begin is announced.
        if options.preflight && !checks_first {
            (_, stored) = batches::open(stored, request, options, Preflight::Check, narrator)
                .context(UNCHECKED)?;
        }
        let (runs, duration) = cost_of_check(request, &attempts, options)?;
        narrator.begins(SweepStage::Check {
            attempts: &attempts,
            runs,
            duration,
        })?;
        plan_loop::run(stored, request, options, narrator).map_err(|error| {
            if error.is::<PreflightError>() {
                error.context(UNCHECKED)
            } else {
                error
            }
        })
    }
}

fn is_of_use(stored: &Snapshot, request: &SweepRequest, options: &Options) -> anyhow::Result<bool> {
    let attempts = attempts_so_far(stored, options);
    let next_steps = plan(request, &attempts)?;

    let is_resumed =
        attempts.simulated().is_some() && attempts.missing_data().unfinished_search.is_some();
    let next = next_steps
        .wave
        .as_ref()
        .and_then(|wave| wave.batches.first());
    let needs_maelstrom = next.is_some_and(|batch| batch.purpose != Purpose::Partitions);
    Ok(!next_steps.is_answered && (is_resumed || needs_maelstrom))
}

/// Returns the options for the runs after the folder was opened, which has replaced what was to be replaced.
fn after_opening(options: &Options) -> Options {
    let existing = if options.existing == Existing::Replace {
        Existing::Resume
    } else {
        options.existing
    };
    Options {
        existing,
        ..options.clone()
    }
}

/// Stores the patches of the simulated part in the sweep's own folder.
fn store_progress(
    stored: Snapshot,
    request: &SweepRequest,
    options: &Options,
) -> anyhow::Result<Snapshot> {
    let mut attempts = attempts_so_far(&stored, options);
    let next_steps = plan(request, &attempts)?;
    store(stored, request, &next_steps, &mut attempts, false, options)
}

/// Copies the runs with partitions into the folder of the `sweep`, which would only repeat them with the same seeds.
fn take_over_partitions(simulated: &Path, sweep: &Path) -> anyhow::Result<()> {
    const FOLDERS: [(&str, &str); 2] = [
        (
            NodeVariant::LONG_PARTITION_FOLDER,
            NodeVariant::LONG_PARTITION_FOLDER,
        ),
        (
            NodeVariant::PARTITIONS_FOLDER,
            NodeVariant::SHORT_PARTITIONS_FOLDER,
        ),
    ];

    for variant in [NodeVariant::ORIGINAL, NodeVariant::BATCHER] {
        for (from, to) in FOLDERS {
            let from = simulated.join(variant.folder()).join(from);
            let to = sweep.join(variant.folder()).join(to);
            if folder::has_rows(&from) && !to.exists() {
                manifest::claim_folders(sweep, &to)?;
                copy_atomically(&from, &to, sweep)
                    .with_context(|| format!("cannot write {}", to.display()))?;
            }
        }
    }
    Ok(())
}

/// Returns how many runs Maelstrom needs to confirm the simulated answers, and how long they take.
fn cost_of_check(
    request: &SweepRequest,
    attempts: &SweepRuns,
    options: &Options,
) -> anyhow::Result<(usize, Duration)> {
    let conclusions = conclude(attempts, View::new(&request.limits));
    let mut unchecked = conclusions.answers();
    unchecked.retain(|answer| {
        let is_open = matches!(
            answer.basis,
            SupportingRuns::AwaitsMaelstrom | SupportingRuns::Unchecked(_)
        );
        is_open
            && answer
                .value()
                .is_some_and(|(_, best)| best.confirmation.is_some())
    });

    let wave = plan(request, attempts)?.wave.unwrap_or_default();
    let in_first_wave = wave
        .runs()
        .filter(|(_, run)| run.engine == EngineKind::Maelstrom)
        .count();
    let in_checks = FRESH_RUNS as usize * unchecked.len() + usize::from(attempts.grid().is_empty());
    let count = in_first_wave.max(in_checks);

    let engine = Engine::new(EngineKind::Maelstrom, &options.programs)?;
    let runs = vec![request.spec.first_run()?; count];
    let each = expected_duration(&engine, &runs);
    let jobs = options.jobs_of(&engine, &request.spec.node);
    Ok((
        count,
        jobs.duration(count, options.interval(&engine, &runs, each))
            .max(each),
    ))
}
