//! Finds the best configuration within limits. Configurations race against each other, and the winner is then
//! checked with fresh runs.
//!
//! ```text
//! SweepSpec ─► Space ─► Race ── next runs ──► sweep::run_chosen ──► DIR/sweep.csv ──► Race …
//!                        └──── winner ──► sweep::run ──► DIR/check-1 ──► confirmed, or back to the race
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
//! | `rounds` | executes the runs that the race asks for |
//! | `reuse` | starts from the runs of an earlier sweep |
//! | `progress` | reports the runs so far and the best result |
//! | `check` | confirms or refutes the leader |
//! | `confirmed` | keeps what an earlier command has confirmed, until something better is |
//! | `edge` | notices a winner at the end of its range |
//! | `budget` | tracks the runs or time that remain |

mod budget;
mod check;
mod confirmed;
mod edge;
mod progress;
mod race;
mod reuse;
mod rounds;
mod scenarios;
mod space;

use std::collections::HashSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::ensure;
use bench_harness::plural::count;
use bench_test::options::engine::EngineKind;
use bench_test::options::usage::UsageError;
use bench_test::parallel::cores;

pub use self::budget::Budget;
use self::check::Check;
pub use self::check::{StoredCheck, stored_checks};
pub(super) use self::check::{check_folder, check_folders};
use self::confirmed::ConfirmedBefore;
#[doc(hidden)]
pub use self::edge::Edge;
use self::race::{Cost, Race};
#[doc(hidden)]
pub use self::scenarios::{Scenario, Searches, run_each};
use self::space::Space;
use super::sweep;
use super::sweep::ledger;
use super::sweep::{Existing, Observer, Options, StoredSweep, SweepResult};
use crate::analysis::advice::{Assessed, PROOF};
use crate::analysis::passing::Judge;
use crate::analysis::runs::{Purpose, Searcher};
use crate::analysis::{Metric, SweepRuns};
use crate::campaign::sweep::guest::Waiting;
use crate::engine::{Backend, Engine};
use crate::record::RunRecord;
use crate::spec::{Grid, Limits, Node, RunSpec, SweepSpec};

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
    pub each: Duration,
}

/// The maximum number of configurations to check before giving up.
const MAX_CHECKS: usize = 4;

/// Returns the default number of runs per check. Runs in real time are slow, so they get only four.
pub const fn check_runs(engine: EngineKind) -> u32 {
    match engine {
        EngineKind::Simulated => PROOF as u32,
        EngineKind::Embedded | EngineKind::Maelstrom => 4,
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
        search.limits = vec![self.limits];
        search
    }

    fn space(&self, options: &Options) -> Space {
        Space::new(&self.search(), &options.kept_node.own_values())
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
        let runs = self.budget.map_or(usize::MAX, |budget| budget.runs(jobs, each));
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
        let likely = parallel.now.map_or(jobs.min(cores().get()), NonZeroUsize::get);
        let first_look = |budget: Budget| (FIRST_ROUND_SHARE * budget.runs(likely, each) as f64) as usize;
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
pub fn run(spec: &TuneSpec, options: &Options, observer: &mut impl Observer) -> anyhow::Result<TuneResult> {
    run_from(spec, None, options, observer)
}

/// Like [`run`], but reuses the runs of the earlier sweep `given` that have the same settings and the same
/// build of the node. Reused runs do not count against the budget.
///
/// # Errors
/// As [`run`].
pub fn run_from(
    spec: &TuneSpec,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<TuneResult> {
    search(spec, &spec.sweep.grid, given, options, observer)
}

/// Runs a search in a folder that it may share with other searches of the grid `whole`.
fn search(
    spec: &TuneSpec,
    whole: &Grid,
    given: Option<&StoredSweep>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<TuneResult> {
    let mut search = Tuner::new(spec, whole, options)?;
    if search.resumes() {
        search.recall(&check::confirmed_folders(&options.directory, spec.limits))?;
    }
    if let Some(given) = given {
        search.reuse(given, observer)?;
    }
    search.read_failures()?;
    if let Some(Budget::Time(time)) = spec.budget {
        search.ends = Some(Instant::now() + time.saturating_sub(search.spent_before()?));
    }
    let result = finish(search, observer)?;
    let unfinished = (result.ending == Ending::Interrupted).then_some(Searcher::Tune);
    ledger::update(&options.directory, |runs| runs.gaps.search = unfinished)?;
    Ok(result)
}

/// What a search after a grid starts from.
pub(super) struct Start<'a> {
    pub folder: &'a Path,
    pub grid: &'a Grid,
    /// The runs of the grid, and of the source as it is written.
    pub runs: &'a [RunRecord],
    /// Whether the search may try batch timeouts beyond the grid's.
    pub is_open: bool,
    /// The folders of the checks that have confirmed a configuration, oldest first.
    pub confirmed: &'a [PathBuf],
    pub beside_check: Option<BesideCheck<'a>>,
}

/// Makes one further run of a configuration whose check has room for it in its wave.
pub(super) type BesideCheck<'a> = &'a (dyn Fn(&RunSpec, &Options, &mut Waiting) + Sync);

/// Continues from the runs of a grid along the batch timeout.
pub(super) fn follow_line(
    spec: &TuneSpec,
    start: &Start<'_>,
    options: &Options,
    observer: &mut impl Observer,
) -> anyhow::Result<TuneResult> {
    let mut search = Tuner::new(spec, start.grid, options)?;
    search.race.space.is_open = start.is_open;
    search.beside_check = start.beside_check;
    search.root = start.folder.to_owned();
    search.read_failures()?;
    search.recall(start.confirmed)?;
    search.follow(start.runs)?;
    finish(search, observer)
}

/// Races and checks in turn, until a check confirms the leader.
fn finish(mut search: Tuner<'_>, observer: &mut impl Observer) -> anyhow::Result<TuneResult> {
    let mut ending = search.race(observer)?;
    let mut confirmed = None;
    while ending != Ending::Interrupted && search.checks.len() < MAX_CHECKS {
        let Some(leader) = search.next_to_check(ending) else { break };
        if search.unspent(0) == 0 {
            ending = Ending::Budget;
            break;
        }
        match search.check(leader, observer)? {
            Check::Confirmed(recommendation) => {
                confirmed = Some(*recommendation);
                break;
            }
            Check::Refuted => {
                search.after_refutation(leader);
                ending = search.race(observer)?;
            }
            Check::Unfinished => {
                ending = Ending::Budget;
                break;
            }
            Check::Interrupted => ending = Ending::Interrupted,
        }
    }
    Ok(TuneResult {
        recommended: confirmed.or_else(|| search.still_confirmed()),
        ending,
        tried: search.race.candidates.len(),
        checks: search.checks.iter().map(Vec::len).sum(),
        searched: search.ended(ending)?,
    })
}

/// Returns whether `sweep` was written by a `tune` search. Such a sweep has a `check-1` folder, or more
/// repetitions than its spec asks for.
pub fn is_search(sweep: &StoredSweep) -> bool {
    let repetitions = sweep.spec.as_ref().map_or(u32::MAX, |spec| spec.grid.repetitions);
    sweep.csv.with_file_name(check::folder_name(1)).is_dir()
        || sweep.records.iter().any(|record| record.run.repetition > repetitions)
}

/// A search in progress.
struct Tuner<'a> {
    spec: &'a TuneSpec,
    /// The values of all searches that share the folder.
    whole: &'a Grid,
    options: Options,
    outlook: Outlook,
    race: Race,
    /// Whether the first round, a coarse grid over the search space, has been started.
    has_begun: bool,
    /// The identities of the runs that come from an earlier sweep.
    reused: HashSet<RunSpec>,
    /// The runs of each check.
    checks: Vec<Vec<RunRecord>>,
    confirmed_before: Option<ConfirmedBefore>,
    beside_check: Option<BesideCheck<'a>>,
    /// The folder of the sweep that the search belongs to.
    root: PathBuf,
    /// The instant at which a time budget runs out.
    ends: Option<Instant>,
}

impl<'a> Tuner<'a> {
    fn new(spec: &'a TuneSpec, whole: &'a Grid, options: &Options) -> anyhow::Result<Tuner<'a>> {
        // Validate first, so that a problem that would prevent the final check is reported before the search.
        let outlook = spec.outlook(options)?;
        let spawns_process = Backend::new(outlook.engine, &spec.sweep.node).spawns_process();
        let cost = if spawns_process { Cost::Seconds } else { Cost::Milliseconds };
        Ok(Tuner {
            spec,
            whole,
            options: options.clone(),
            outlook,
            race: Race::new(spec.space(options), spec.limits, spec.minimize, cost),
            has_begun: false,
            reused: HashSet::new(),
            checks: Vec::new(),
            confirmed_before: None,
            beside_check: None,
            root: options.directory.clone(),
            ends: None,
        })
    }

    /// Returns the index of the candidate to check, after the race has ended as `ending` says.
    fn next_to_check(&self, ending: Ending) -> Option<usize> {
        let leader = match ending {
            // A small budget may end the race before any candidate has a verdict. The check then gives one.
            Ending::Budget => self.race.best_so_far()?,
            Ending::Settled | Ending::Interrupted => self.race.leader()?,
        };
        self.is_worth_a_check(leader).then_some(leader)
    }

    /// Tells the race of the failures that it does not meet among its own runs.
    fn read_failures(&mut self) -> anyhow::Result<()> {
        if self.resumes() {
            let runs = SweepRuns::read_so_far(&self.root)?;
            let mut failures = runs.failures();
            failures.retain(|failure| {
                failure.attempt.retried.is_some()
                    || !matches!(failure.attempt.purpose, Purpose::Search | Purpose::Check)
            });
            self.race.judge = Judge::new(&failures);
        }
        Ok(())
    }

    /// Returns whether the records in the folder are kept, as opposed to replaced.
    fn resumes(&self) -> bool {
        self.options.existing != Existing::Replace
    }
}
