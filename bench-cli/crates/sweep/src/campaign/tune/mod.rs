//! Finds the best configuration within limits: a race among configurations, then a check of the winner by
//! fresh runs.
//!
//! ```text
//! SweepSpec ─► Space ─► Race ── next runs ──► sweep::run_chosen ──► DIR/sweep.csv ──► Race …
//!                        └──── winner ──► sweep::run ──► DIR/check-1 ──► confirmed, or back to the race
//! ```
//!
//! What to run next depends on the records alone. So the same command resumes a search that was interrupted:
//! it asks for the same runs again, and those that are on disk are not repeated.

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
use crate::engine::{Backend, Engine};
use crate::record::{RunRecord, csv_file};
use crate::spec::{Limits, Node, RunSpec, SweepSpec};

/// What is to be tuned.
#[derive(Clone, Debug)]
pub struct TuneSpec {
    /// Node, engine of the check, and the values to choose from. Each configuration is checked by as many
    /// runs as its repetitions say.
    pub sweep: SweepSpec,
    /// What runs must stay below.
    pub limits: Limits,
    /// The figure to minimise within the limits.
    pub minimize: Metric,
    /// What the runs may cost, those of checks included; `None` for as much as it takes.
    pub budget: Option<Budget>,
}

/// Why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// No further run would find a better configuration.
    Settled,
    /// The budget is used up.
    Budget,
    /// The user stopped it.
    Interrupted,
}

/// What a search found.
#[derive(Clone, Debug)]
pub struct TuneResult {
    /// The configuration that its own runs confirm; `None` if there is none.
    pub recommended: Option<Recommendation>,
    /// Why the search ended.
    pub ending: Ending,
    /// How many configurations were tried.
    pub tried: usize,
    /// The search as a sweep: all values that it tried, and all of its runs.
    pub searched: SweepResult,
    /// Runs of checks.
    pub checks: usize,
}

/// A configuration that meets the limits.
#[derive(Clone, Debug)]
pub struct Recommendation {
    /// The configuration, by the runs that decided.
    pub configuration: Assessed,
    /// The sweep of this configuration alone.
    pub sweep: SweepSpec,
}

/// What a search is about to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outlook {
    /// What executes the runs of the search.
    pub engine: EngineKind,
    /// The most configurations to run first.
    most: usize,
    /// The configurations that are run first.
    pub first: usize,
    /// About how long those take.
    pub duration: Duration,
    /// The configurations that the values make, none between them.
    pub grid: usize,
    /// How many runs execute in parallel.
    pub jobs: usize,
    /// About how long one run takes.
    pub each: Duration,
}

/// Runs of a check before all others.
const FIRST_OF_CHECK: u32 = 4;
/// Checks that are kept back from a budget, of which they take at most half: the first may fail.
const CHECKS_KEPT: usize = 2;
/// Configurations to check before giving up.
const CHECKS: usize = 4;

/// Runs of a check, unless somebody says how many. In real time four cost enough.
pub const fn check_runs(engine: EngineKind) -> u32 {
    match engine {
        EngineKind::Simulated => PROOF as u32,
        EngineKind::Embedded | EngineKind::Maelstrom => 4,
    }
}

// The largest part of a budget for the first look at everything.
const FIRST_LOOK: f64 = 0.33;
/// Configurations of the first look without a budget, unless words alone make more.
const FIRST_CONFIGURATIONS: usize = 120;

impl TuneSpec {
    /// The sweep to search: simulated if the node can be.
    fn search(&self) -> SweepSpec {
        let mut search = self.sweep.clone();
        if search.node == Node::Bundled && search.args.is_empty() && search.env.is_empty() {
            search.engine = EngineKind::Simulated;
        }
        search.limits = vec![self.limits];
        search
    }

    /// What a search would do.
    ///
    /// # Errors
    /// If something that it needs does not exist, or the budget is too small for a search ([`UsageError`]).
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
        // What a user's node costs is not known yet; it may need a core.
        let likely = parallel.now.map_or(jobs.min(cores().get()), NonZeroUsize::get);
        let first_look = |budget: Budget| (FIRST_LOOK * budget.runs(likely, each) as f64) as usize;
        let most = self.budget.map_or(FIRST_CONFIGURATIONS, first_look).max(1);
        let first = Space::of(&search).coarse(most).len();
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

/// Tunes. If the options replace an earlier search, its checks are removed, too.
///
/// # Errors
/// If a run cannot be executed, or what is in the folder is of another search.
pub fn run(spec: &TuneSpec, options: &Options, observer: &mut impl Observer) -> anyhow::Result<TuneResult> {
    // What would fail after the search had better fail before.
    let outlook = spec.outlook(options)?;
    // In simulated time repetitions cost next to nothing.
    let most = if Backend::new(outlook.engine, &spec.sweep.node).spawns_process() { 8 } else { 20 };
    let race = Race::new(Space::of(&spec.search()), spec.limits, spec.minimize, most);
    let mut search = Tuner { spec, options: options.clone(), outlook, race, checks: Vec::new(), ends: None };
    if let Some(Budget::Time(time)) = spec.budget {
        search.ends = Some(Instant::now() + time.saturating_sub(search.spent_before()?));
    }
    let mut ending = search.race(observer)?;
    let mut recommended = None;
    while ending != Ending::Interrupted && search.checks.len() < CHECKS {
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
    /// When a budget of time is used up.
    ends: Option<Instant>,
}

/// How a check ended.
enum Check {
    Confirmed(Box<Recommendation>),
    Refuted,
    /// The budget was used up before it was decided.
    Unfinished,
    Interrupted,
}

impl Tuner<'_> {
    /// Runs what the race asks for, until it settles.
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
            let left = self.unspent(CHECKS_KEPT);
            if left == 0 {
                return Ok(Ending::Budget);
            }
            runs.truncate(left);
            if !self.measure(runs, observer)? {
                return Ok(Ending::Interrupted);
            }
            if is_first {
                // Early enough to save the rest of the search.
                let records: Vec<RunRecord> = self.race.records().cloned().collect();
                for warning in Series::group(&records).iter().filter_map(Warning::flat) {
                    observer.on(Event::Warned(&format!("warning: {warning}")))?;
                }
            }
        }
    }

    /// The runs that a step of the race takes.
    fn runs_of(&mut self, next: Next, observer: &mut impl Observer) -> anyhow::Result<Vec<RunSpec>> {
        let wanted: Vec<(usize, u32)> = match next {
            Next::Settled => Vec::new(),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let points = count(entered.len(), "configuration");
                observer.on(Event::Noted(&format!("search: try {points} once")))?;
                entered.into_iter().map(|place| (place, 1)).collect()
            }
            Next::Repeat(wanted) => {
                let points = count(wanted.len(), "configuration");
                observer.on(Event::Noted(&format!("race: repeat {points} that may be best")))?;
                wanted
            }
        };
        let mut runs = Vec::new();
        for (place, most) in wanted {
            let one = &self.race.candidates[place];
            for repetition in one.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&one.point, repetition)?);
            }
        }
        Ok(runs)
    }

    /// How many more runs the budget is enough for, if `checks` checks are to follow, for which at most
    /// half of it is kept. None of these runs starts too late.
    fn unspent(&mut self, checks: usize) -> usize {
        // Time that is kept for checks would be lost as long as there is nothing to check.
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

    /// How long earlier processes searched in the same folder, if this one resumes.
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

    /// Executes runs of the search, those that are not on disk. Says whether all were done.
    fn measure(&mut self, runs: Vec<RunSpec>, observer: &mut impl Observer) -> anyhow::Result<bool> {
        let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
        let earlier = if self.resumes() { Vec::new() } else { self.earlier_checks()? };
        if !self.resumes() {
            folder::ensure_owned_by_sweep(&self.options.directory, &earlier)?;
        }
        let ended = sweep::run_chosen(&self.tried()?, Some(runs), &self.options, observer)?;
        // The first sweep in the folder has looked at the node, and replaced an earlier search.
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

    /// The sweep over all values that were given or tried, in an earlier search into the same folder, too.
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

    /// Whether the records in the folder are of this search.
    fn resumes(&self) -> bool {
        self.options.existing != Existing::Replace
    }

    /// The folders of the checks of an earlier search.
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

    /// Runs the leader on the engine asked for, with seeds of their own.
    fn check(&mut self, leader: usize, observer: &mut impl Observer) -> anyhow::Result<Check> {
        let candidate = self.race.candidates[leader].clone();
        let Some(found) = &candidate.assessed else { return Ok(Check::Refuted) };
        observer.on(Event::Noted(&format!("check: {}", describe(found))))?;
        let mut sweep =
            self.race.space.sweep_of(std::iter::once(&candidate.point), self.spec.sweep.grid.repetitions);
        sweep.engine = self.spec.sweep.engine;
        // Another seed than the search and earlier checks had, so that the runs are fresh.
        let earlier = u64::from(sweep.grid.repetitions) * (self.checks.len() as u64 + 1);
        sweep.seed = sweep.seed.wrapping_sub(earlier);
        let options = Options { directory: self.check_folder(&sweep)?, ..self.options.clone() };
        let keep = |records: &[RunRecord]| {
            records.iter().all(|record| !is_evidence(record) || self.spec.limits.are_met_by(record))
        };
        // A configuration that does not keep the limits shows it in few runs.
        let all = sweep.grid.repetitions;
        sweep.grid.repetitions = all.min(FIRST_OF_CHECK);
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
        let is_elsewhere = sweep.engine != self.outlook.engine;
        let assessed = self.assess(&ended.records, is_elsewhere);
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

    /// The fraction by which the worst of some runs is over a limit: 0 if none is, infinite if one failed.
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

    /// The verdict on a checked configuration: by the runs of the check alone if they are of another engine,
    /// else by all runs.
    fn assess(&self, checked: &[RunRecord], is_elsewhere: bool) -> Option<Assessed> {
        let searched = self.race.records().filter(|_| !is_elsewhere).cloned();
        // Repetitions of the search have other numbers, so that no two runs are the same.
        let records: Vec<RunRecord> = searched.chain(checked.iter().cloned()).collect();
        let run = &checked.first()?.run;
        Series::group(&records).into_iter().find_map(|series| {
            let is_own = |record: &&RunRecord| record.run == *run;
            let x = series.records.iter().copied().find(is_own).and_then(|own| series.x(own))?;
            let assessed = Advice::on(std::slice::from_ref(&series), self.spec.limits).assessed;
            assessed.into_iter().find(|one| one.x == x)
        })
    }

    /// The folder of a check: the first that is free, or has runs of the same check.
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

    /// The search as a sweep that has ended.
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
