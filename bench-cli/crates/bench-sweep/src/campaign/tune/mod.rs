//! Finds the best configuration within limits. Configurations race against each other, and the winner is then
//! checked with fresh runs.
//!
//! ```text
//! SweepSpec ─► Space ─► Race ── next runs ──► a wave ──► DIR/sweep.csv ──► Race …
//!                        └──── winner ──► a wave ──► DIR/check-1 ──► confirmed, or back to the race
//! ```
//!
//! The next runs depend only on the records so far. Repeating the command therefore resumes an interrupted
//! search: it requests the same runs, and skips those that are already on disk.
//!
//! | module | what it does |
//! |---|---|
//! | `scenarios` | gives each combination of settings its own search |
//! | `space` | defines the configurations to choose from |
//! | `race` | decides what to measure next |
//! | `rounds` | runs the race and checks its leader in turn |
//! | `reuse` | starts from the runs of an earlier sweep |
//! | `progress` | reports the runs so far and the best result |
//! | `check` | confirms or refutes the leader |
//! | `proof` | proves the confirmed leader correct, as `sweep` does |
//! | `confirmed` | keeps what an earlier command has confirmed, until something better is |
//! | `no_result` | ends a search whose runs say nothing about the node |
//! | `edge` | notices a winner at the end of its range |
//! | `budget` | tracks the runs or time that remain |

mod budget;
mod check;
mod confirmed;
mod edge;
mod no_result;
mod progress;
mod proof;
mod race;
mod reuse;
mod rounds;
mod scenarios;
mod space;

use std::collections::HashSet;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use anyhow::ensure;
use bench_analysis::SweepRuns;
use bench_analysis::advice::{Assessed, PROOF};
use bench_analysis::passing::Judge;
use bench_analysis::plan::check::FRESH_RUNS;
use bench_analysis::plan::{Batch, Wave};
use bench_analysis::runs::{Check, Purpose, Searcher};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Grid, Limits, Node, RunSpec, SweepSpec};
use bench_harness::plural::count;
use bench_runner::options::engine::EngineKind;
use bench_runner::options::usage::UsageError;
use bench_runner::parallel::cores;

pub use self::budget::Budget;
pub(super) use self::check::check_folder;
pub use self::edge::Edge;
use self::progress::Relay;
use self::race::{Cost, Race};
pub use self::scenarios::{Scenario, Searches, run_each};
use self::space::Space;
use super::answer::batches;
use super::sweep::{self, Existing, Observer, Options, StoredSweep, SweepResult};
use crate::campaign::sweep::in_session;
use crate::campaign::sweep::wave_folders::Preflight;
use crate::engine::{Backend, Engine};
use crate::store::{attempts_table, folder, read_runs_so_far, read_runs_with_grid};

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

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Further runs are unlikely to confirm a better configuration.
    Settled,
    /// The budget is used up.
    Budget,
    /// The user stopped the search.
    Interrupted,
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct TuneResult {
    /// The best configuration that passed its check, if any did.
    pub recommended: Option<Recommendation>,
    pub ending: Ending,
    /// How many configurations were tried.
    pub tried: usize,
    /// The results of the search in the form of a sweep, with every value tried and all runs except checks.
    pub searched: SweepResult,
    /// The total number of runs spent on checks.
    pub checks: usize,
}

/// A configuration that meets the limits.
#[derive(Clone, Debug)]
pub struct Recommendation {
    /// The configuration, with the predictions from the runs that confirmed it.
    pub configuration: Assessed,
    /// A sweep that runs only this configuration.
    pub sweep: SweepSpec,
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

    fn space(&self, options: &Options) -> Space {
        Space::new(&self.search(), &options.kept_node.source_values())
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
                "--for or --budget is enough for {}, but half of it is for checks of {} each; allow at least {least} \
                 runs, or fewer --runs",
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
        let first = self.space(options).coarse(most).len();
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

/// Runs one search, which chooses among all listed values, including those of settings. Replacing an earlier search
/// also removes its checks.
///
/// # Errors
/// If a run cannot be executed, or the folder holds a different search.
pub fn run(
    spec: &TuneSpec,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<TuneResult> {
    run_from(spec, None, options, observer)
}

/// Like [`run`], but reuses the runs of the earlier sweep `given` that have the same settings and the same
/// build of the node. Reused runs do not count against the budget.
///
/// # Errors
/// As [`run`].
pub(crate) fn run_from(
    spec: &TuneSpec,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<TuneResult> {
    in_session(options, || {
        search(spec, &spec.sweep.grid, given, options, observer)
    })
}

/// Runs a search in a folder that it may share with other searches of the grid `whole`.
fn search(
    spec: &TuneSpec,
    whole: &Grid,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<TuneResult> {
    let mut search = Tuner::new(spec, whole, options, observer)?;
    if search.resumes() {
        search.take_attempts(read_runs_so_far(&options.directory)?);
        search.confirmed_before = search.recall();
    }
    if let Some(given) = given {
        search.reuse(given)?;
    }
    if let Some(Budget::Time(time)) = spec.budget {
        search.ends = Some(Instant::now() + time.saturating_sub(search.spent_before()));
    }
    let ending = search.race_and_check()?;
    let ending = search.conclude(ending)?;
    let stopped = ending == Ending::Interrupted;
    search.attempts.missing_data.unfinished_search = stopped.then_some(Searcher::Tune);
    let records = search.attempts.grid().to_vec();
    // A search that is stopped during its first build has not opened its folder yet.
    if !stopped || !records.is_empty() {
        attempts_table::write(&options.directory, &search.attempts)?;
    }
    Ok(TuneResult {
        recommended: search.confirmed.take(),
        ending,
        tried: search.race.candidates.len(),
        checks: search.race.checked,
        searched: SweepResult {
            planned: records.len(),
            spec: search.tried(),
            records,
            stopped,
        },
    })
}

/// A search in progress.
struct Tuner<'a> {
    spec: &'a TuneSpec,
    /// The values of all searches that share the folder.
    whole: &'a Grid,
    options: Options,
    outlook: Outlook,
    race: Race,
    /// What the folder holds.
    attempts: SweepRuns,
    observer: &'a mut dyn Observer,
    confirmed: Option<Recommendation>,
    /// The identities of the runs that come from an earlier sweep.
    reused: HashSet<RunSpec>,
    /// The runs of each check.
    checks: Vec<Vec<RunRecord>>,
    confirmed_before: Option<Check>,
    ruled_out: Vec<proof::RuledOut>,
    /// The instant at which a time budget runs out.
    ends: Option<Instant>,
    /// Whether the first check needs preflight checks of its own, because the race does not start Maelstrom.
    is_maelstrom_unchecked: bool,
}

impl<'a> Tuner<'a> {
    fn new(
        spec: &'a TuneSpec,
        whole: &'a Grid,
        options: &Options,
        observer: &'a mut dyn Observer,
    ) -> anyhow::Result<Tuner<'a>> {
        // Validate first, so that a problem that would prevent the final check is reported before the search.
        let outlook = spec.outlook(options)?;
        let is_maelstrom_unchecked = options.preflight
            && spec.sweep.engine == EngineKind::Maelstrom
            && outlook.engine != EngineKind::Maelstrom;
        if is_maelstrom_unchecked {
            sweep::ensure_maelstrom_works(&spec.sweep, options)?;
        }

        let spawns_process = Backend::new(outlook.engine, &spec.sweep.node).spawns_process();
        let cost = if spawns_process {
            Cost::Seconds
        } else {
            Cost::Milliseconds
        };
        Ok(Tuner {
            spec,
            whole,
            options: options.clone(),
            outlook,
            race: Race::new(spec.space(options), &spec.limits, spec.minimize, cost),
            attempts: SweepRuns::default(),
            observer,
            confirmed: None,
            reused: HashSet::new(),
            checks: Vec::new(),
            confirmed_before: None,
            ruled_out: Vec::new(),
            ends: None,
            is_maelstrom_unchecked,
        })
    }

    /// Executes `batch`, whose runs are expected to take the time `each`. The first batch replaces an earlier search, if
    /// the user has asked for that. Returns whether the user has stopped the search.
    fn execute(&mut self, batch: Batch, each: Option<Duration>) -> anyhow::Result<bool> {
        let directory = self.options.directory.clone();
        let earlier = if self.resumes() {
            Vec::new()
        } else {
            folder::check_folders(&directory)
        };
        if !self.resumes() {
            folder::ensure_owned_by_sweep(&directory, &earlier)?;
        }
        let purpose = batch.purpose;
        let preflight = if purpose == Purpose::Check && self.is_maelstrom_unchecked {
            self.is_maelstrom_unchecked = false;
            Preflight::Check
        } else {
            Preflight::from_options(&self.options)
        };
        let mut relay = Relay {
            observer: self.observer,
            each,
            has_runs: !batch.runs.is_empty(),
        };
        let ended =
            batches::execute_for_tune(&Wave::new("", batch), &self.options, preflight, &mut relay)?
                .sweep;
        if ended.stopped && ended.records.is_empty() && !self.resumes() {
            return Ok(true);
        }
        self.options.existing = Existing::Resume;
        self.options.preflight = false;
        // The last check goes first, since no check is found behind a missing one.
        for check in earlier.iter().rev() {
            crate::store::remove_entry(check)?;
        }
        self.take_attempts(match purpose {
            Purpose::Check => read_runs_with_grid(
                &directory,
                self.attempts.spec.as_ref(),
                self.attempts.grid(),
            ),
            _ => read_runs_with_grid(&directory, Some(&ended.spec), &ended.records),
        });
        Ok(ended.stopped)
    }

    /// Stores `attempts`, and gives the race their failures, except the last attempts of checks.
    fn take_attempts(&mut self, attempts: SweepRuns) {
        let mut failures = attempts.failures();
        failures.retain(|failure| {
            failure.attempt.retried.is_some() || failure.attempt.purpose != Purpose::Check
        });
        self.race.judge = Judge::new(&failures).with_baseline(&attempts);
        self.attempts = attempts;
    }

    /// Returns whether the records in the folder are kept, as opposed to replaced.
    fn resumes(&self) -> bool {
        self.options.existing != Existing::Replace
    }
}
