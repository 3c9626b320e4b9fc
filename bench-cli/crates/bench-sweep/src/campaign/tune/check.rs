//! Checks the best configuration found so far (the leader) by running it again with new seeds. Each check
//! writes to its own `check-N` folder.

use std::path::{Path, PathBuf};

use super::progress::Measured;
use super::{Recommendation, Tuner};
use crate::analysis::advice::describe::describe;
use crate::analysis::advice::{Assessed, PROOF, Verdict};
use crate::analysis::passing::{Judge, Judgement, NextRun};
use crate::analysis::{Advice, Series, Warning};
use crate::campaign::answer::manifest::Manifest;
use crate::campaign::sweep::SweepResult;
use crate::campaign::sweep::guest;
use crate::campaign::sweep::{self, CSV_FILE, Event, Observer, Options, StoredSweep, folder};
use crate::record::RunRecord;
use crate::spec::file::SPEC_FILE;
use crate::spec::{Limits, Names, SweepSpec};

/// The number of runs in the first batch of a check.
const FIRST_CHECK_RUNS: u32 = 4;

/// How a check ended.
pub(super) enum Check {
    Confirmed(Box<Recommendation>),
    Refuted,
    /// The budget ran out before the check reached a verdict.
    Unfinished,
    Interrupted,
}

impl Tuner<'_> {
    /// Checks the leader by running it with fresh seeds on the engine that the user asked for.
    pub(super) fn check(&mut self, leader: usize, observer: &mut impl Observer) -> anyhow::Result<Check> {
        let Some(predicted) = &self.race.candidates[leader].assessed else { return Ok(Check::Refuted) };
        let name = if self.race.follows_grid { self.name(leader) } else { describe(predicted) };
        self.report(0, Some(leader), observer)?;
        observer.on(Event::Noted(&format!("check: {name}")))?;
        let had_headroom = self.race.has_headroom(leader);
        let mut sweep = self.check_spec(leader);
        let ended = self.run_check(leader, &mut sweep, observer)?;
        if ended.stopped {
            return Ok(Check::Interrupted);
        }
        let fresh = ended.records;
        for warning in Warning::timing(&Series::group(&fresh)) {
            observer.on(Event::Warned(&format!("warning: {warning}")))?;
        }
        self.read_failures()?;
        self.race.take_fresh(leader, &fresh);
        self.checks.push(fresh.clone());

        let limits = self.spec.limits;
        let is_cut = fresh.len() < sweep.grid.repetitions as usize;
        let Some(assessed) = assess(&fresh, limits) else {
            return Ok(if is_cut { Check::Unfinished } else { Check::Refuted });
        };
        // A candidate that was chosen for its headroom must keep it. Any other needs its prediction interval.
        let next_run = if self.race.has_headroom(leader) && !is_cut {
            NextRun::Within
        } else if had_headroom {
            NextRun::Unknown
        } else {
            NextRun::from(assessed.verdict)
        };
        let judgement = judge_results(&self.race.judge, &limits, &fresh, next_run);
        let assessed = named_as_searched(assessed, self.race.records(), &fresh[0]);
        if judgement == Judgement::Passed {
            sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
            let configuration = Assessed { verdict: judgement.verdict(), ..assessed };
            return Ok(Check::Confirmed(Box::new(Recommendation { configuration, sweep })));
        }
        if is_cut && judgement.is_within_limits() {
            return Ok(Check::Unfinished);
        }
        let missed = largest_miss(&limits, &fresh);
        let why = match judgement {
            Judgement::Failed | Judgement::Flaky => "a run failed",
            _ if missed > 0.0 => "a run missed a limit",
            _ => "it is too close to a limit",
        };
        observer
            .on(Event::Noted(&format!("the check does not confirm {}: {why}", assessed.configuration())))?;
        self.race.refute(leader, missed);
        Ok(Check::Refuted)
    }

    /// Returns a sweep of the leader alone, whose seeds differ from those of the race and of earlier checks.
    fn check_spec(&self, leader: usize) -> SweepSpec {
        let point = &self.race.candidates[leader].point;
        let mut sweep = self.race.space.sweep_of(std::iter::once(point), self.spec.sweep.grid.repetitions);
        sweep.engine = self.spec.sweep.engine;
        let earlier = u64::from(sweep.grid.repetitions) * (self.checks.len() as u64 + 1);
        sweep.seed = sweep.seed.wrapping_sub(earlier);
        sweep
    }

    /// Executes the first runs of a check, and beside them the run that would otherwise need a round of its own.
    fn run_first_fresh(
        &self,
        sweep: &SweepSpec,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<SweepResult> {
        let run = sweep.first_run()?;
        let has_room = options
            .measured_jobs
            .get()
            .is_some_and(|pacing| pacing.has_room(run.batch_timeout, sweep.run_count() + 1));
        match self.beside_check.filter(|_| has_room && !options.directory.exists()) {
            Some(beside) => guest::share_wave(
                options,
                |options, waiting| beside(&run, options, waiting),
                |options| sweep::run(sweep, options, observer),
            ),
            None => sweep::run(sweep, options, observer),
        }
    }

    /// Executes the check `sweep`, and sets its repetitions to the number of runs that were asked for in the end.
    fn run_check(
        &mut self,
        leader: usize,
        sweep: &mut SweepSpec,
        observer: &mut impl Observer,
    ) -> anyhow::Result<SweepResult> {
        let limits = self.spec.limits;
        let options =
            Options { directory: check_folder(&self.options.directory, sweep)?, ..self.options.clone() };
        let each = if sweep.engine == self.outlook.engine {
            self.run_duration(self.race.candidates[leader].records.iter())
                .or_else(|| self.run_duration(self.race.records()))
        } else {
            None
        };
        let observer = &mut Measured { observer, each };
        // Start with a few runs and keep doubling, since a bad configuration usually fails early.
        let planned = sweep.grid.repetitions;
        sweep.grid.repetitions = planned.min(FIRST_CHECK_RUNS);
        let mut ended = self.run_first_fresh(sweep, &options, observer)?;
        while sweep.grid.repetitions < planned && !ended.stopped && are_within(&limits, &ended.records) {
            sweep.grid.repetitions = planned.min(2 * sweep.grid.repetitions);
            ended = sweep::run(sweep, &options, observer)?;
        }
        if self.race.has_headroom(leader) {
            return Ok(ended);
        }
        // Close to a limit, a prediction interval needs more runs.
        let most = (PROOF as u32).min(self.unspent(0).try_into().unwrap_or(u32::MAX));
        while sweep.grid.repetitions < most && !ended.stopped && needs_more_runs(&limits, &ended.records) {
            sweep.grid.repetitions = most.min(sweep.grid.repetitions + FIRST_CHECK_RUNS);
            ended = sweep::run(sweep, &options, observer)?;
        }
        Ok(ended)
    }
}

/// Lists the `check-N` folders of the search in `directory`.
pub(crate) fn check_folders(directory: &Path) -> Vec<PathBuf> {
    (1..)
        .map(|number| directory.join(folder_name(number)))
        .take_while(|check| check.join(SPEC_FILE).exists() || check.join(CSV_FILE).exists())
        .collect()
}

/// Returns the first `check-N` folder in `directory` that is unused, or already holds the check `sweep`.
pub(crate) fn check_folder(directory: &Path, sweep: &SweepSpec) -> anyhow::Result<PathBuf> {
    let used = check_folders(directory);
    for check in &used {
        let Some(mut there) = folder::spec_in(check)? else { continue };
        (there.grid.repetitions, there.limits) = (sweep.grid.repetitions, sweep.limits.clone());
        (there.axis, there.label) = (sweep.axis.clone(), sweep.label.clone());
        if there == *sweep {
            return Ok(check.clone());
        }
    }
    Ok(directory.join(folder_name(used.len() as u32 + 1)))
}

/// Judges those of `records` that say something about the node. Further runs take the place of the others.
fn judge_results(judge: &Judge, limits: &Limits, records: &[RunRecord], next_run: NextRun) -> Judgement {
    let results: Vec<&RunRecord> = records.iter().filter(|record| record.is_result()).collect();
    judge.judge(limits, &results, next_run)
}

fn are_within(limits: &Limits, records: &[RunRecord]) -> bool {
    judge_results(&Judge::default(), limits, records, NextRun::Unknown).is_within_limits()
}

fn needs_more_runs(limits: &Limits, records: &[RunRecord]) -> bool {
    are_within(limits, records)
        && assess(records, *limits).is_some_and(|assessed| assessed.verdict == Verdict::Unclear)
}

/// Returns the largest fraction by which a run exceeds a limit: 0 if none does, and infinite if a run failed or lacks
/// a limited metric.
fn largest_miss(limits: &Limits, records: &[RunRecord]) -> f64 {
    let mut largest = 0.0_f64;
    for record in records.iter().filter(|record| record.is_result()) {
        if !record.is_ok() {
            return f64::INFINITY;
        }
        for (metric, limit) in limits.goal().bounds {
            largest = largest.max(metric.of(record).map_or(f64::INFINITY, |value| value / limit - 1.0));
        }
    }
    largest
}

/// Assesses whether a configuration meets the limits. Only the runs of its check count: those of the search made it
/// the winner, and so are luckier than the next run.
pub(super) fn assess(checked: &[RunRecord], limits: Limits) -> Option<Assessed> {
    Advice::on(&Series::group(checked), limits).assessed.into_iter().next()
}

/// Names the configuration of a check by the parameters that varied in the search.
pub(super) fn named_as_searched<'a>(
    assessed: Assessed,
    searched: impl Iterator<Item = &'a RunRecord>,
    checked: &'a RunRecord,
) -> Assessed {
    let searched = searched.map(|record| &record.run).filter(|run| run.engine == checked.run.engine);
    let run = &checked.run;
    let names = Names::among(searched.chain([run]).collect::<Vec<_>>());
    let x = names.axis.number(run).unwrap_or(assessed.x);
    Assessed { series: names.series(run), x, label: names.axis.label(run), ..assessed }
}

/// A check that is stored in the folder of a search.
#[derive(Clone, Debug)]
pub struct StoredCheck {
    /// The name of the check's folder.
    pub folder: String,
    /// The configuration, with the predictions from the runs of the check.
    pub configuration: Assessed,
    pub is_confirmed: bool,
}

/// Reads the checks of the search in `directory`, whose own runs are `searched`, and assesses them as the
/// search did. A folder that holds no search has none.
pub fn stored_checks(directory: &Path, searched: &[RunRecord], limits: Limits) -> Vec<StoredCheck> {
    let folders = (1..).map(folder_name).take_while(|name| directory.join(name).is_dir());
    let manifest = Manifest::read(directory).ok().flatten();
    let read = |folder: String| {
        let checked = StoredSweep::read(&directory.join(&folder)).ok()?.records;
        let configuration = named_as_searched(assess(&checked, limits)?, searched.iter(), &checked[0]);
        let is_confirmed = match manifest.as_ref().filter(|manifest| manifest.tuned == Some(limits)) {
            Some(manifest) => manifest.confirmed.iter().any(|one| one.check == Path::new(&folder)),
            None => configuration.verdict == Verdict::Pass,
        };
        Some(StoredCheck { folder, configuration, is_confirmed })
    };
    folders.filter_map(read).collect()
}

/// Lists the folders of the checks that have confirmed a configuration of the search in `directory`, oldest first.
pub(super) fn confirmed_folders(directory: &Path, limits: Limits) -> Vec<PathBuf> {
    let checks = stored_checks(directory, &[], limits);
    checks.iter().filter(|check| check.is_confirmed).map(|check| directory.join(&check.folder)).collect()
}

pub(super) fn folder_name(number: u32) -> String {
    format!("check-{number}")
}
