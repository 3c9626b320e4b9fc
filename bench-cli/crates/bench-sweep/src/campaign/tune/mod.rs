//! Finds the best configuration within limits. The [planner](bench_analysis::plan::tune) chooses the runs, and the loop
//! of `sweep` executes them.
//!
//! The runs of the race are the rows of `sweep.csv`, and each check has a folder `check-N`.
//!
//! | module | what it does |
//! |---|---|
//! | `scenarios` | gives each combination of settings its own search |
//! | `reuse` | starts from the runs of an earlier sweep |
//! | `progress` | reports what the planner does, and counts the time that a budget has used |
//! | `edge` | notices a winner at the end of its range |

mod edge;
mod progress;
mod reuse;
mod scenarios;

use std::collections::HashSet;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::ensure;
use bench_analysis::Proof;
use bench_analysis::SweepRuns;
use bench_analysis::advice::PROOF;
use bench_analysis::check::FRESH_RUNS;
pub use bench_analysis::plan::tune::{Budget, SearchEnd, TunedConfiguration};
use bench_analysis::plan::tune::{Space, TimeBudget, Tuner, Tuning};
use bench_analysis::plan::{NextSteps, SweepRequest};
use bench_analysis::runs::Searcher;
use bench_data::record::Metric;
use bench_data::spec::{Grid, Limits, Node, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::usage::UsageError;
use bench_evidence::parallel::cores;
use bench_harness::plural::count;

pub use self::edge::Edge;
use self::progress::{Progress, time_spent};
pub use self::scenarios::{ScenarioSearch, Searches, run_each};
use super::sweep::{self, EarlyStop, End, Existing, Observer, Options, StoredSweep, SweepResult};
use super::waves::attempts_so_far;
use super::waves::plan_loop::{self, Planning};
use crate::campaign::waves::LastWave;
use crate::engine::Engine;
use crate::store::Snapshot;
use crate::store::{attempts_table, folder, remove_entry};
use crate::supervise::stop::Stop;

/// The input to a search.
#[derive(Clone, Debug)]
pub struct TuneSpec {
    /// The node, and the parameter values to choose from. The engine and repetitions apply to the final
    /// check.
    pub sweep: SweepSpec,
    /// The limits that a configuration must meet.
    pub limits: Limits,
    /// The metric to minimise within the limits.
    pub minimize: Metric,
    /// The budget for all runs, including checks; `None` for no limit.
    pub budget: Option<Budget>,
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct TuneResult {
    /// The best configuration that passed its check, if any did.
    pub recommended: Option<TunedConfiguration>,
    pub ending: SearchEnd,
    /// How many configurations were tried.
    pub tried: usize,
    /// The results of the search in the form of a sweep, with every value tried and all runs except checks.
    pub searched: SweepResult,
    /// The total number of runs spent on checks.
    pub checks: usize,
}

/// The size and estimated cost of a search, computed before it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outlook {
    /// The engine that compares the candidates. The final checks may use a different one.
    pub engine: EngineKind,
    /// The target number of configurations in the first round.
    most: usize,
    /// The actual number of configurations in the first round.
    pub first: usize,
    /// The estimated duration of the first round.
    pub duration: Duration,
    /// The number of configurations in the user's grid, not counting interpolated values.
    pub grid: usize,
    /// How many runs execute in parallel.
    pub jobs: usize,
    /// The estimated duration of one run.
    pub(crate) each: Duration,
}

/// Returns the default number of runs per check. Runs in real time are slow, so they get only four.
pub const fn check_runs(engine: EngineKind) -> u32 {
    match engine {
        EngineKind::Simulated => PROOF as u32,
        EngineKind::Embedded | EngineKind::Maelstrom => FRESH_RUNS,
    }
}

/// The maximum fraction of the budget to spend on the first round.
const FIRST_ROUND_SHARE: f64 = 0.33;
/// The target size of the first round if there is no budget. Non-numeric parameters can force a larger round.
const FIRST_CONFIGURATIONS: usize = 120;

impl TuneSpec {
    /// Returns the sweep spec for comparing candidates. It uses the simulated engine if the bundled node can
    /// run in process.
    fn search(&self) -> SweepSpec {
        let mut search = self.sweep.clone();
        if search.node == Node::Bundled && search.args.is_empty() && search.env.is_empty() {
            search.engine = EngineKind::Simulated;
        }
        search.limits = vec![self.limits.clone()];
        search
    }

    /// Estimates the size and duration of the search, without running anything.
    ///
    /// # Errors
    /// If a required program is missing, or the budget is too small for a search ([`UsageError`]).
    pub fn outlook(&self, options: &Options) -> anyhow::Result<Outlook> {
        sweep::validate_chosen(&self.sweep, options)?;
        let search = self.search();
        let engine = Engine::new(search.engine, &options.programs)?;
        let mut once = search.clone();
        once.grid.repetitions = 1;
        let each = engine.expected_duration(&once.first_run()?);
        let parallel = options.jobs_of(&engine, &search.node);
        let jobs = parallel.most.get();
        let check = self.sweep.grid.repetitions as usize;
        let runs = self
            .budget
            .map_or(usize::MAX, |budget| budget.runs(jobs, each));
        let least = 2 * check;
        ensure!(
            runs >= least,
            UsageError::new(format!(
                "--for or --budget is enough for {} per search, but half of it is for checks of {} each; allow at least \
                 {least} runs for each combination of settings, or fewer --runs",
                count(runs, "run"),
                count(check, "run"),
            ))
        );
        // The CPU cost of a user's node is not known yet, so assume one core per run.
        let likely = parallel
            .now
            .map_or(jobs.min(cores().get()), NonZeroUsize::get);
        let first_look =
            |budget: Budget| (FIRST_ROUND_SHARE * budget.runs(likely, each) as f64) as usize;
        let most = self.budget.map_or(FIRST_CONFIGURATIONS, first_look).max(1);
        let first = Space::new(&search, &options.kept_node.source_values()).first_round_size(most);
        Ok(Outlook {
            engine: search.engine,
            most,
            first,
            duration: parallel.duration(first, each),
            grid: once.run_count(),
            jobs,
            each,
        })
    }
}

/// Runs a search in a folder that it may share with other searches of the grid `whole`. It reuses the runs of the
/// earlier sweep `given` that have the same settings and the same build of the node.
fn search(
    stored: Snapshot,
    spec: &TuneSpec,
    whole: &Grid,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<(TuneResult, Snapshot)> {
    let mut search = Search::new(&stored, spec, whole, options)?;
    let (reused, stored) = match given {
        Some(given) => search.reuse(stored, given, observer)?,
        None => (HashSet::new(), stored),
    };

    if let Some(Budget::Time(time)) = spec.budget {
        let spent = time_spent(spec, &attempts_so_far(&stored, &search.options), &reused);
        search.ends = Instant::now() + time.saturating_sub(spent);
    }

    let options = search.options.clone();
    let (LastWave { ended, .. }, stored) =
        plan_loop::run_with(stored, &mut search, &options, &mut Progress(observer))?;
    if let End::StoppedEarly(EarlyStop::Ignored(ignored)) = ended.end {
        return Err(ignored.into());
    }

    let tuner = &search.tuner;
    let ending = match tuner.ending() {
        Some(ending) => ending,
        None if search.is_stopped() => SearchEnd::Interrupted,
        None => SearchEnd::Settled,
    };
    let result = TuneResult {
        recommended: tuner.recommended.clone(),
        ending,
        tried: tuner.configurations_tried(),
        checks: tuner.runs_of_checks(),
        searched: SweepResult {
            spec: tuner.request().spec.clone(),
            planned: ended.sweep.records.len(),
            records: ended.sweep.records,
            stopped: ending == SearchEnd::Interrupted,
        },
    };
    Ok((result, stored))
}

/// Connects the planner to the folder and the clock.
struct Search {
    tuner: Tuner,
    options: Options,
    outlook: Outlook,
    /// The checks of the search that `--force` replaces.
    replaced_checks: Vec<PathBuf>,
    /// The instant at which a time budget runs out.
    ends: Instant,
}

impl Search {
    /// Fails now if a problem would prevent the final check.
    fn new(
        stored: &Snapshot,
        spec: &TuneSpec,
        whole: &Grid,
        options: &Options,
    ) -> anyhow::Result<Search> {
        let outlook = spec.outlook(options)?;
        if options.preflight
            && spec.sweep.engine == EngineKind::Maelstrom
            && outlook.engine != EngineKind::Maelstrom
        {
            sweep::ensure_maelstrom_works(&spec.sweep, options)?;
        }

        let mut replaced_checks = Vec::new();
        if options.existing == Existing::Replace {
            replaced_checks = folder::check_folders(&options.directory);
            folder::ensure_owned_by_sweep(&options.directory, &replaced_checks)?;
        }

        let tuning = Tuning {
            spec: spec.search(),
            whole: whole.clone(),
            source_values: options.kept_node.source_values(),
            check_engine: spec.sweep.engine,
            limits: spec.limits.clone(),
            minimize: spec.minimize,
            budget: spec.budget,
            first_round: outlook.most,
        };
        Ok(Search {
            tuner: Tuner::new(tuning, &attempts_so_far(stored, options)),
            options: options.clone(),
            outlook,
            replaced_checks,
            ends: Instant::now(),
        })
    }

    fn is_stopped(&self) -> bool {
        self.options.stop.current() != Stop::No
    }
}

impl Planning for Search {
    fn request(&self) -> &SweepRequest {
        self.tuner.request()
    }

    fn plan(&mut self, proof: Proof<'_>) -> anyhow::Result<NextSteps> {
        // The planner would take the part of an interrupted wave for all of it.
        if self.is_stopped() {
            return Ok(NextSteps::default());
        }

        let pacing = self.options.measured_jobs.get();
        let jobs = pacing.and_then(|pacing| pacing.jobs.now);
        let clock = TimeBudget {
            time_left: self.ends.saturating_duration_since(Instant::now()),
            jobs: jobs.map_or(self.outlook.jobs, NonZeroUsize::get),
            expected: self.outlook.each,
        };
        self.tuner.plan(proof, clock)
    }

    fn store(
        &self,
        stored: Snapshot,
        _next_steps: &NextSteps,
        attempts: &mut SweepRuns,
        _has_skipped_timeouts: bool,
        _options: &Options,
    ) -> anyhow::Result<Snapshot> {
        // Stored after every wave, so that a killed `tune` is not read as a finished sweep.
        let is_unfinished = self.tuner.ending().is_none();
        attempts.missing_data_mut().unfinished_search = is_unfinished.then_some(Searcher::Tune);
        attempts_table::write(stored, attempts)
    }

    fn remove_replaced(&mut self) -> anyhow::Result<()> {
        // The last check goes first, since no check is found behind a missing one.
        while let Some(check) = self.replaced_checks.pop() {
            remove_entry(&check)?;
        }
        Ok(())
    }
}
