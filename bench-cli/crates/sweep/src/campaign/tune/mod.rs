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

mod budget;
mod race;
mod space;

use std::fs;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use bench_harness::plural::count;
use bench_test::options::engine::EngineKind;
use bench_test::options::usage::UsageError;
use bench_test::parallel::cores;

pub use self::budget::Budget;
use self::budget::busy_time;
use self::race::{Next, Race};
use self::space::Space;
use super::sweep;
use super::sweep::{CSV_FILE, Event, Existing, Observer, Options, StoredSweep, SweepResult, folder};
use crate::analysis::advice::describe::describe;
use crate::analysis::advice::{Assessed, PROOF, Verdict, is_evidence};
use crate::analysis::{Advice, Metric, Series, Warning};
use crate::engine::Engine;
use crate::record::{RunRecord, csv_file};
use crate::spec::{Limits, Node, RunSpec, SweepSpec};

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
    /// No further run would find a better configuration.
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
    /// The search as a sweep, with every value tried and every run of the race.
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
    /// The engine for the race, which may differ from the engine for checks.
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

/// The number of runs in the first batch of a check.
const FIRST_CHECK_RUNS: u32 = 4;
/// The number of checks to reserve budget for, since the first may fail. At most half of the budget is
/// reserved.
const RESERVED_CHECKS: usize = 2;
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
    /// Returns the sweep for the race. It uses the simulated engine if the bundled node can run in process.
    fn search(&self) -> SweepSpec {
        let mut search = self.sweep.clone();
        if search.node == Node::Bundled && search.args.is_empty() && search.env.is_empty() {
            search.engine = EngineKind::Simulated;
        }
        search.limits = vec![self.limits];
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
        let runs = self.budget.map_or(usize::MAX, |budget| budget.runs(jobs, each));
        let least = 2 * check;
        ensure!(
            runs >= least,
            UsageError::new(format!(
                "--budget is enough for {}, but half of it is for checks of {} each; give a budget of at least {least} \
                 runs, or fewer --repetitions",
                count(runs, "run"),
                count(check, "run"),
            ))
        );
        // The CPU cost of a user's node is not known yet, so assume one core per run.
        let likely = parallel.now.map_or(jobs.min(cores().get()), NonZeroUsize::get);
        let first_look = |budget: Budget| (FIRST_ROUND_SHARE * budget.runs(likely, each) as f64) as usize;
        let most = self.budget.map_or(FIRST_CONFIGURATIONS, first_look).max(1);
        let first = Space::new(&search).coarse(most).len();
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

/// Runs the search. Replacing an earlier search also removes its checks.
///
/// # Errors
/// If a run cannot be executed, or the folder holds a different search.
pub fn run(spec: &TuneSpec, options: &Options, observer: &mut impl Observer) -> anyhow::Result<TuneResult> {
    // Validate first, so that problems with the final check surface before the race.
    let outlook = spec.outlook(options)?;
    // In simulated time repetitions cost next to nothing.
    let most = if outlook.engine.leaves_files(&spec.sweep.node) { 8 } else { 20 };
    let race = Race::new(Space::new(&spec.search()), spec.limits, spec.minimize, most);
    let mut search = Tuner { spec, options: options.clone(), outlook, race, checks: Vec::new(), ends: None };
    if let Some(Budget::Time(time)) = spec.budget {
        search.ends = Some(Instant::now() + time.saturating_sub(search.spent_before()?));
    }
    let mut ending = search.race(observer)?;
    let mut recommended = None;
    while ending != Ending::Interrupted && search.checks.len() < MAX_CHECKS {
        let Some(leader) = search.race.leader() else { break };
        if search.unspent(0) == 0 {
            ending = Ending::Budget;
            break;
        }
        match search.check(leader, observer)? {
            Check::Confirmed(one) => {
                recommended = Some(*one);
                break;
            }
            Check::Refuted => ending = search.race(observer)?,
            Check::Unfinished => {
                ending = Ending::Budget;
                break;
            }
            Check::Interrupted => ending = Ending::Interrupted,
        }
    }
    Ok(TuneResult {
        recommended,
        ending,
        tried: search.race.candidates.len(),
        checks: search.checks.iter().map(Vec::len).sum(),
        searched: search.ended(ending)?,
    })
}

/// A search in progress.
struct Tuner<'a> {
    spec: &'a TuneSpec,
    options: Options,
    outlook: Outlook,
    race: Race,
    /// The runs of each check.
    checks: Vec<Vec<RunRecord>>,
    /// The instant at which a time budget runs out.
    ends: Option<Instant>,
}

/// How a check ended.
enum Check {
    Confirmed(Box<Recommendation>),
    Refuted,
    /// The budget ran out before the check reached a verdict.
    Unfinished,
    Interrupted,
}

impl Tuner<'_> {
    /// Executes rounds of the race until it settles, the budget runs out, or the user stops it.
    fn race(&mut self, observer: &mut impl Observer) -> anyhow::Result<Ending> {
        loop {
            let is_first = self.race.candidates.is_empty();
            let next = match is_first {
                true => Next::Try(self.race.space.coarse(self.outlook.most)),
                false => self.race.next(),
            };
            let mut runs = self.runs_of(next, observer)?;
            if runs.is_empty() {
                return Ok(Ending::Settled);
            }
            let left = self.unspent(RESERVED_CHECKS);
            if left == 0 {
                return Ok(Ending::Budget);
            }
            runs.truncate(left);
            if !self.measure(runs, observer)? {
                return Ok(Ending::Interrupted);
            }
            if is_first {
                // Warn now, while the user can still avoid wasting the rest of the search.
                let records: Vec<RunRecord> = self.race.records().cloned().collect();
                for warning in Series::group(&records).iter().filter_map(Warning::flat) {
                    observer.on(Event::Warned(&format!("warning: {warning}")))?;
                }
            }
        }
    }

    /// Expands the next round of the race into runs, entering any new candidates.
    fn runs_of(&mut self, next: Next, observer: &mut impl Observer) -> anyhow::Result<Vec<RunSpec>> {
        let wanted: Vec<(usize, u32)> = match next {
            Next::Settled => Vec::new(),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let points = count(entered.len(), "configuration");
                observer.on(Event::Noted(&format!("search: try {points} once")))?;
                entered.into_iter().map(|index| (index, 1)).collect()
            }
            Next::Repeat(wanted) => {
                let points = count(wanted.len(), "configuration");
                observer.on(Event::Noted(&format!("race: repeat {points} that may be best")))?;
                wanted
            }
        };
        let mut runs = Vec::new();
        for (index, most) in wanted {
            let one = &self.race.candidates[index];
            for repetition in one.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&one.point, repetition)?);
            }
        }
        Ok(runs)
    }

    /// Returns how many more runs the budget allows, after reserving up to half of it for `checks` checks.
    /// With a time budget, also sets the latest time at which a run may start.
    fn unspent(&mut self, checks: usize) -> usize {
        // Reserve no time for checks while there is no leader to check.
        let is_idle = self.ends.is_some() && self.race.leader().is_none();
        let kept = if is_idle { 0 } else { checks * self.spec.sweep.grid.repetitions as usize };
        let spent = || self.race.records().chain(self.checks.iter().flatten());
        match (self.spec.budget, self.ends) {
            (Some(Budget::Runs(runs)), _) => runs.saturating_sub(spent().count() + kept.min(runs / 2)),
            (Some(Budget::Time(time)), Some(ends)) => {
                let measured: Duration = spent().map(|record| record.measured.duration).sum();
                let each = measured.checked_div(spent().count() as u32).unwrap_or(self.outlook.each);
                let jobs = self.options.measured_jobs.get();
                let jobs = jobs.and_then(|jobs| jobs.now).map_or(self.outlook.jobs, NonZeroUsize::get);
                let kept = each.saturating_mul(kept.div_ceil(jobs) as u32).min(time / 2);
                let left = ends.saturating_duration_since(Instant::now()).saturating_sub(kept);
                self.options.latest_start = Some(Instant::now() + left.saturating_sub(each));
                if left < each { 0 } else { Budget::Time(left).runs(jobs, each).max(1) }
            }
            _ => usize::MAX,
        }
    }

    /// Returns the time that earlier invocations spent on this search, or zero if it is not being resumed.
    fn spent_before(&self) -> anyhow::Result<Duration> {
        if !self.resumes() {
            return Ok(Duration::ZERO);
        }
        let mut records = Vec::new();
        for folder in [vec![self.options.directory.clone()], self.earlier_checks()?].concat() {
            if folder.join(CSV_FILE).exists() {
                records.extend(csv_file::read_to_extend(&folder.join(CSV_FILE))?.records);
            }
        }
        Ok(busy_time(records.iter()))
    }

    /// Executes those of `runs` that are not on disk, and passes all their records to the race. Returns false
    /// if the user stopped the search.
    fn measure(&mut self, runs: Vec<RunSpec>, observer: &mut impl Observer) -> anyhow::Result<bool> {
        let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
        let earlier = if self.resumes() { Vec::new() } else { self.earlier_checks()? };
        if !self.resumes() {
            folder::ensure_owned_by_sweep(&self.options.directory, &earlier)?;
        }
        let ended = sweep::run_chosen(&self.tried()?, Some(runs), &self.options, observer)?;
        // Only the first sweep needs to run the preflight checks and replace an earlier search.
        self.options.preflight = false;
        if !self.resumes() {
            self.options.existing = Existing::Resume;
            for check in earlier {
                fs::remove_dir_all(&check).with_context(|| format!("cannot remove {}", check.display()))?;
            }
        }
        if ended.stopped {
            return Ok(false);
        }
        let of_race = |record: &RunRecord| wanted.contains(&record.run.identity());
        self.race.take(ended.records.into_iter().filter(of_race));
        Ok(true)
    }

    /// Returns a spec with every value that was given or tried, including those from before a resume.
    fn tried(&self) -> anyhow::Result<SweepSpec> {
        let points = self.race.candidates.iter().map(|one| &one.point);
        let mut tried = self.race.space.sweep_of(points, 1);
        tried.grid.include(&self.spec.sweep.grid);
        if self.resumes()
            && let Some(there) = folder::spec_in(&self.options.directory)?
        {
            tried.grid.include(&there.grid);
        }
        Ok(tried)
    }

    /// Returns whether the records in the folder are kept, as opposed to replaced.
    fn resumes(&self) -> bool {
        self.options.existing != Existing::Replace
    }

    /// Lists the existing `check-N` folders.
    fn earlier_checks(&self) -> anyhow::Result<Vec<PathBuf>> {
        let mut checks = Vec::new();
        for directory in (1..).map(|number| self.numbered_check(number)) {
            if folder::spec_in(&directory)?.is_none() {
                break;
            }
            checks.push(directory);
        }
        Ok(checks)
    }

    fn numbered_check(&self, number: u32) -> PathBuf {
        self.options.directory.join(format!("check-{number}"))
    }

    /// Checks the leader by running it with fresh seeds on the engine that the user asked for.
    fn check(&mut self, leader: usize, observer: &mut impl Observer) -> anyhow::Result<Check> {
        let candidate = self.race.candidates[leader].clone();
        let Some(found) = &candidate.assessed else { return Ok(Check::Refuted) };
        observer.on(Event::Noted(&format!("check: {}", describe(found))))?;
        let mut sweep =
            self.race.space.sweep_of(std::iter::once(&candidate.point), self.spec.sweep.grid.repetitions);
        sweep.engine = self.spec.sweep.engine;
        // Use seeds that differ from those of the race and of earlier checks.
        let earlier = u64::from(sweep.grid.repetitions) * (self.checks.len() as u64 + 1);
        sweep.seed = sweep.seed.wrapping_sub(earlier);
        let options = Options { directory: self.check_folder(&sweep)?, ..self.options.clone() };
        let keep = |records: &[RunRecord]| {
            records.iter().all(|record| !is_evidence(record) || self.spec.limits.are_met_by(record))
        };
        // Start with a few runs and keep doubling, since a bad configuration usually fails early.
        let all = sweep.grid.repetitions;
        sweep.grid.repetitions = all.min(FIRST_CHECK_RUNS);
        let mut ended = sweep::run(&sweep, &options, observer)?;
        while sweep.grid.repetitions < all && !ended.stopped && keep(&ended.records) {
            sweep.grid.repetitions = all.min(2 * sweep.grid.repetitions);
            ended = sweep::run(&sweep, &options, observer)?;
        }
        if ended.stopped {
            return Ok(Check::Interrupted);
        }
        let is_cut = ended.records.len() < sweep.grid.repetitions as usize;
        for warning in Warning::timing(&Series::group(&ended.records)) {
            observer.on(Event::Warned(&format!("warning: {warning}")))?;
        }
        let is_other_engine = sweep.engine != self.outlook.engine;
        let assessed = self.assess(&ended.records, is_other_engine);
        let evidence = ended.records.iter().filter(|record| is_evidence(record)).count();
        let is_proof = evidence >= PROOF && keep(&ended.records);
        let missed = self.missed_by(&ended.records);
        let is_undecided = is_cut && keep(&ended.records);
        self.checks.push(ended.records);
        let Some(assessed) = assessed else {
            return Ok(if is_undecided { Check::Unfinished } else { Check::Refuted });
        };
        if assessed.verdict == Verdict::Pass || is_proof {
            sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
            return Ok(Check::Confirmed(Box::new(Recommendation { configuration: assessed, sweep })));
        }
        if is_undecided {
            return Ok(Check::Unfinished);
        }
        observer.on(Event::Noted(&format!("the check does not confirm {}", describe(&assessed))))?;
        self.race.refute(leader, missed);
        Ok(Check::Refuted)
    }

    /// Returns the largest fraction by which a run exceeds a limit: 0 if none does, and infinite if a run
    /// failed.
    fn missed_by(&self, records: &[RunRecord]) -> f64 {
        let over = |record: &RunRecord| {
            let ratio = |(figure, limit): (Metric, f64)| {
                figure.of(record).map_or(f64::INFINITY, |value| value / limit - 1.0)
            };
            let failed = if record.is_ok() { 0.0 } else { f64::INFINITY };
            self.spec.limits.figures().into_iter().map(ratio).fold(failed, f64::max)
        };
        records.iter().filter(|record| is_evidence(record)).map(over).fold(0.0, f64::max)
    }

    /// Assesses a checked configuration. Includes the runs of the race, unless the check used another engine.
    fn assess(&self, checked: &[RunRecord], is_other_engine: bool) -> Option<Assessed> {
        let searched = self.race.records().filter(|_| !is_other_engine).cloned();
        // The race and the check use different seeds, so no run is counted twice.
        let records: Vec<RunRecord> = searched.chain(checked.iter().cloned()).collect();
        let run = &checked.first()?.run;
        Series::group(&records).into_iter().find_map(|series| {
            let is_own = |record: &&RunRecord| record.run == *run;
            let x = series.records.iter().copied().find(is_own).and_then(|own| series.x(own))?;
            let assessed = Advice::on(std::slice::from_ref(&series), self.spec.limits).assessed;
            assessed.into_iter().find(|one| one.x == x)
        })
    }

    /// Returns the first `check-N` folder that is unused or already holds this check.
    fn check_folder(&self, sweep: &SweepSpec) -> anyhow::Result<PathBuf> {
        let mut number = 1;
        loop {
            let directory = self.numbered_check(number);
            let Some(mut there) = folder::spec_in(&directory)? else { return Ok(directory) };
            (there.grid.repetitions, there.limits) = (sweep.grid.repetitions, sweep.limits.clone());
            there.axis.clone_from(&sweep.axis);
            if there == *sweep {
                return Ok(directory);
            }
            number += 1;
        }
    }

    /// Loads the runs of the race as a [`SweepResult`].
    fn ended(&self, ending: Ending) -> anyhow::Result<SweepResult> {
        let stopped = ending == Ending::Interrupted;
        let spec = self.tried()?;
        let records = match self.resumes() && self.options.directory.join(CSV_FILE).exists() {
            true => StoredSweep::read(&self.options.directory)?.records,
            false => Vec::new(),
        };
        Ok(SweepResult { planned: records.len(), spec, records, stopped })
    }
}
