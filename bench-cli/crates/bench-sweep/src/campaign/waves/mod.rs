//! Executes the runs that the [planner](bench_analysis::plan) asks for, in *waves* of runs that do not depend on each
//! other. A plain grid is one wave. With limits, more follow until the sweep has its *answer*: the configuration to
//! recommend, or the finding that none meets the limits.
//!
//! The extra runs that the answer needs are stored in the subfolder `answer`, so `sweep.csv` and the fitted lines
//! contain only the runs of the grid.

pub(crate) mod batches;
mod patches;

pub(crate) mod plan_loop;
pub mod simulation;

use std::time::Duration;

use bench_analysis::SweepRuns;
use bench_analysis::plan::{NextSteps, PlanningOptions, SweepRequest};
pub use bench_analysis::runs::patch_file;
use bench_analysis::runs::{Length, Searcher};
use bench_data::record::Metric;
use bench_data::spec::parameter::Parameter;
use bench_data::spec::{Limits, SweepSpec};
use bench_evidence::listing::relative;
use bench_evidence::options::engine::EngineKind;
use bench_source::Source;

pub use self::patches::PatchState;
use self::simulation::SimulatedSearch;
use super::sweep::{Ended, Existing, Observer, Options, SweepResult};
use super::tune::{Searches, TuneSpec};
use crate::campaign::sweep::in_session;
use crate::store::manifest::{self, Confirmed, Manifest};
use crate::store::{Session, Snapshot, attempts_table, reader};

/// An observer that also hears what the planner has decided.
pub trait Narrator: Observer {
    /// Announces the start of a stage. Only sweeps on the Maelstrom engine have stages.
    fn begins(&mut self, _stage: SweepStage<'_>) -> anyhow::Result<()> {
        Ok(())
    }

    /// Announces the next wave. `attempts` is `None` for the first wave, because the runs stored in the folder have
    /// not yet been checked to belong to this sweep.
    fn planned(
        &mut self,
        _next_steps: &NextSteps,
        _attempts: Option<&SweepRuns>,
    ) -> anyhow::Result<()> {
        Ok(())
    }
}

impl Narrator for () {}

/// How the runs of a command have ended.
#[derive(Debug)]
pub struct LastWave {
    pub ended: Ended,
    /// The planner's last decision, which says which runs remain and which were skipped.
    pub next_steps: NextSteps,
}

/// The parts of a sweep under Maelstrom.
#[derive(Clone, Copy, Debug)]
pub enum SweepStage<'a> {
    /// The search in simulated time. The sweep's folder exists by now.
    Simulation,
    /// Maelstrom's check of the simulated result.
    Check {
        attempts: &'a SweepRuns,
        runs: usize,
        duration: Duration,
    },
    /// Maelstrom makes all runs. If it also has to search, `obstacle` says why the node cannot be simulated.
    OnlyMaelstrom { obstacle: Option<&'a str> },
}

/// Builds the request for a sweep of `spec`. A flag that an earlier command gave still restricts the planner.
pub fn request(
    stored: &Snapshot,
    spec: &SweepSpec,
    limits: Vec<Limits>,
    mut planning: PlanningOptions,
    options: &Options,
) -> anyhow::Result<SweepRequest> {
    let stored = if options.existing == Existing::Replace {
        None
    } else {
        stored.folder().manifest()?
    };
    let stored = stored.unwrap_or_default();
    let always_searches = options.kept_node.source().is_some() || spec.has_batcher;
    let has_timeouts = !spec.grid.values(&Parameter::BatchTimeout).is_empty();
    planning.wants_search = planning.answer_only && has_timeouts && !always_searches;
    if let Some(earlier) = stored.planning {
        planning.wants_search |= earlier.wants_search;
        // `--answer-only` asks for a search, whatever list an earlier command gave.
        planning.may_choose_timeouts &= earlier.may_choose_timeouts || planning.answer_only;
        planning.may_choose_runs &= earlier.may_choose_runs;
        planning.may_choose_topology &= earlier.may_choose_topology;
    }

    Ok(SweepRequest {
        spec: spec.clone(),
        wants_whole_grid: true,
        plan_change: None,
        limits,
        planning,
        source_values: options.kept_node.source_values(),
        can_search: always_searches || planning.wants_search,
        spec_with_batcher: options.kept_node.spec_behind_batcher(spec)?,
        ends_at_failure: options.preflight,
        earlier_answer_ms: stored.earlier_answer_ms,
        trial: options
            .kept_node
            .source()
            .and_then(Source::correct_trial)
            .map(|trial| (Length::of(&trial.settings), trial.seed)),
    })
}

/// Returns the `stored` attempts that a sweep with these `options` builds on.
pub fn attempts_so_far(stored: &Snapshot, options: &Options) -> SweepRuns {
    let mut attempts = match options.existing {
        Existing::Replace => SweepRuns::default(),
        // A read error is ignored here, because the first wave reports it when it opens the folder.
        _ => stored.runs().unwrap_or_default(),
    };
    attempts.notes_mut().source_values = options.kept_node.source_values();
    attempts
}

/// Makes the runs that `request` needs. A search for the user's node under Maelstrom runs in simulated time first.
///
/// # Errors
/// As [`super::sweep::run`]. The folder then holds an unfinished sweep.
pub fn run(
    stored: Snapshot,
    request: &SweepRequest,
    options: &Options,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<(LastWave, Snapshot)> {
    in_session(stored, options, |stored| {
        run_on_engines(stored, request, options, narrator)
    })
}

fn run_on_engines(
    stored: Snapshot,
    request: &SweepRequest,
    options: &Options,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<(LastWave, Snapshot)> {
    if request.spec.engine != EngineKind::Maelstrom {
        return plan_loop::run(stored, request, options, narrator);
    }

    let mut obstacle = None;
    if let Some(simulation) = SimulatedSearch::before(&stored, request, options)? {
        match simulation.find_obstacle(&stored)? {
            None => return simulation.run_before_maelstrom(stored, request, options, narrator),
            found => obstacle = found,
        }
    }

    narrator.begins(SweepStage::OnlyMaelstrom {
        obstacle: obstacle.as_deref(),
    })?;
    plan_loop::run(stored, request, options, narrator)
}

fn runs_with(grid: &SweepResult, stored: &Snapshot) -> SweepRuns {
    stored.runs_with_grid(Some(&grid.spec), &grid.records)
}

/// Stores the state that `sweep.csv` does not hold: the confirmations, the patches, the failures, and whether the
/// search is unfinished.
fn store(
    stored: Snapshot,
    request: &SweepRequest,
    next_steps: &NextSteps,
    attempts: &mut SweepRuns,
    has_skipped_timeouts: bool,
    options: &Options,
) -> anyhow::Result<Snapshot> {
    let directory = &options.directory;
    // If nothing is confirmed, a timeout at which the node failed to build may be the one that meets the limits. The
    // search then stays unfinished, so that the next command tries that timeout again.
    let may_have_skipped_answer = has_skipped_timeouts
        && attempts.confirmations().is_empty()
        && next_steps.revisions.is_empty();
    let has_ended = next_steps.wave.is_none() && !next_steps.is_blocked && !may_have_skipped_answer;

    for revision in &next_steps.revisions {
        attempts.revise(revision);
        Manifest::update(&directory.join(revision.variant.folder()), |manifest| {
            manifest.revise(revision)
        })?;
    }

    store_patches(attempts, options)?;
    attempts.notes_mut().patch_base = Manifest::read(directory)?
        .and_then(|manifest| manifest.source)
        .map(|source| reader::patch_base(&stored.working_material(), &source));

    if !request.limits.is_empty()
        && (!has_ended || directory.join(manifest::FILE).exists())
        && next_steps.has_runs_beyond_grid
    {
        Manifest::update(directory, |manifest| {
            manifest.planning = Some(request.planning);
            manifest.earlier_answer_ms = request.earlier_answer_ms;
        })?;
    }

    // The runs that `--answer-only` has left out may yet contradict the search.
    if has_ended && !request.planning.answer_only {
        for variant in next_steps
            .searched
            .iter()
            .filter(|variant| attempts.of_variant(**variant).is_some())
        {
            Manifest::update(&directory.join(variant.folder()), |manifest| {
                manifest.end_search(&request.limits)
            })?;
        }
    }

    let is_unfinished = !has_ended && next_steps.has_runs_beyond_grid;
    attempts.missing_data_mut().unfinished_search = is_unfinished.then_some(Searcher::Sweep);
    attempts.missing_data_mut().skip_reason = if has_ended {
        next_steps.skip_reason
    } else {
        None
    };
    attempts.missing_data_mut().may_lack_answer = false;
    attempts
        .notes_mut()
        .former_timeouts_ms
        .retain(|ms| !request.lists_timeout(*ms));

    if let Some(source) = options.kept_node.source()
        && let [timer] = &source.varied()[..]
        && request.is_one_series_of_users_node()
    {
        attempts.notes_mut().timer = Some(timer.to_string());
        attempts.set_batching(attempts.measure_batching().or(attempts.notes().batches));
    }

    attempts_table::write(stored, attempts)
}

/// Stores what `tune` has found as the answer.
///
/// # Errors
/// If a file cannot be written.
pub fn adopt(
    stored: Snapshot,
    searches: &Searches,
    spec: &TuneSpec,
    options: &Options,
) -> anyhow::Result<Snapshot> {
    let (session, stored) = Session::begin(stored)?;
    let attempts = runs_with(&searches.searched, &stored);
    store_patches(&attempts, options)?;
    Manifest::update(&options.directory, |manifest| {
        let limits = &spec.limits;
        manifest.tuned = Some(limits.clone());
        manifest.minimized =
            (spec.minimize != Metric::MsgsPerOp).then(|| spec.minimize.word().to_owned());
        manifest.confirmed.clear();
        for (scenario, result) in &searches.found {
            manifest
                .confirmed
                .extend(result.recommended.as_ref().map(|answer| Confirmed {
                    check: answer.check.clone(),
                    scenario: scenario.flags.clone(),
                    limits: answer.sweep.limits[0].clone(),
                }));
        }
    })?;

    let attempts = runs_with(&searches.searched, &stored);
    session.save(attempts_table::write(stored, &attempts)?)
}

/// Stores a patch for each measured configuration of the user's source. Forecasts get no patch.
///
/// # Errors
/// If a file cannot be written.
pub fn store_patches(attempts: &SweepRuns, options: &Options) -> anyhow::Result<()> {
    let Options {
        kept_node,
        directory,
        ..
    } = options;
    let Some(source) = kept_node
        .source()
        .filter(|source| !source.varied().is_empty())
    else {
        return Ok(());
    };

    let base = relative(&source.patch_base()?, &directory.canonicalize()?);
    Manifest::update(directory, |manifest| manifest.source = Some(base))?;
    let sweeps = [attempts].into_iter().chain(attempts.simulated());
    patches::write_patches(
        directory,
        source,
        sweeps.flat_map(|sweep| sweep.grid().iter().chain(sweep.further())),
    )
}
