//! Checks the best configuration found so far (the leader) by running it again with new seeds. Each check
//! writes to its own `check-N` folder.

use std::path::{Path, PathBuf};

use super::progress::Measured;
use super::{Recommendation, Tuner};
use crate::analysis::advice::describe::describe;
use crate::analysis::advice::{Assessed, PROOF, Verdict};
use crate::analysis::{Advice, MetricDef, Series, Warning};
use crate::campaign::answer::manifest::Manifest;
use crate::campaign::sweep::{self, Event, Observer, Options, StoredSweep, folder};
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
        let candidate = self.race.candidates[leader].clone();
        let Some(found) = &candidate.assessed else { return Ok(Check::Refuted) };
        self.report(0, Some(leader), observer)?;
        let name = if self.race.follows_grid { self.name(leader) } else { describe(found) };
        observer.on(Event::Noted(&format!("check: {name}")))?;
        let mut sweep =
            self.race.space.sweep_of(std::iter::once(&candidate.point), self.spec.sweep.grid.repetitions);
        sweep.engine = self.spec.sweep.engine;
        // Use seeds that differ from those of the race and of earlier checks.
        let earlier = u64::from(sweep.grid.repetitions) * (self.checks.len() as u64 + 1);
        sweep.seed = sweep.seed.wrapping_sub(earlier);
        let options =
            Options { directory: check_folder(&self.options.directory, &sweep)?, ..self.options.clone() };
        let limits = self.spec.limits;
        let keep = |records: &[RunRecord]| are_within(&limits, records);
        // Start with a few runs and keep doubling, since a bad configuration usually fails early.
        let all = sweep.grid.repetitions;
        sweep.grid.repetitions = all.min(FIRST_CHECK_RUNS);
        let is_other_engine = sweep.engine != self.outlook.engine;
        let each = self
            .run_duration(candidate.records.iter())
            .or_else(|| self.run_duration(self.race.records()))
            .filter(|_| !is_other_engine);
        let observer = &mut Measured { observer, each };
        let mut ended = sweep::run(&sweep, &options, observer)?;
        while sweep.grid.repetitions < all && !ended.stopped && keep(&ended.records) {
            sweep.grid.repetitions = all.min(2 * sweep.grid.repetitions);
            ended = sweep::run(&sweep, &options, observer)?;
        }
        // A candidate with headroom must keep it. Any other needs a verdict, and so more runs if it is close to a limit.
        let had_headroom = self.race.is_safe(leader);
        let most = (PROOF as u32).min(self.unspent(0).try_into().unwrap_or(u32::MAX));
        let is_unclear = |records: &[RunRecord]| {
            are_within(&limits, records)
                && assess(records, limits).is_some_and(|one| one.verdict == Verdict::Unclear)
        };
        while !had_headroom && sweep.grid.repetitions < most && !ended.stopped && is_unclear(&ended.records) {
            sweep.grid.repetitions = most.min(sweep.grid.repetitions + FIRST_CHECK_RUNS);
            ended = sweep::run(&sweep, &options, observer)?;
        }
        if ended.stopped {
            return Ok(Check::Interrupted);
        }
        let is_cut = ended.records.len() < sweep.grid.repetitions as usize;
        for warning in Warning::timing(&Series::group(&ended.records)) {
            observer.on(Event::Warned(&format!("warning: {warning}")))?;
        }
        let assessed = assess(&ended.records, limits);
        let assessed = assessed.map(|one| named_as_searched(one, self.race.records(), &ended.records[0]));
        let missed = self.missed_by(&ended.records);
        let is_undecided = is_cut && (ended.records.is_empty() || keep(&ended.records));
        self.race.checked += ended.records.len();
        let has_headroom = self.race.take_fresh(leader, &ended.records) && !is_cut;
        self.checks.push(ended.records);
        let Some(assessed) = assessed else {
            return Ok(if is_undecided { Check::Unfinished } else { Check::Refuted });
        };
        if has_headroom || !had_headroom && assessed.verdict == Verdict::Pass {
            let assessed = Assessed { verdict: Verdict::Pass, ..assessed };
            sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
            return Ok(Check::Confirmed(Box::new(Recommendation { configuration: assessed, sweep })));
        }
        if is_undecided {
            return Ok(Check::Unfinished);
        }
        let why = if missed > 0.0 { "a run missed a limit" } else { "it is too close to a limit" };
        observer
            .on(Event::Noted(&format!("the check does not confirm {}: {why}", assessed.configuration())))?;
        self.race.refute(leader, missed);
        Ok(Check::Refuted)
    }

    /// Returns the largest fraction by which a run exceeds a limit: 0 if none does, and infinite if a run
    /// failed.
    fn missed_by(&self, records: &[RunRecord]) -> f64 {
        let over = |record: &RunRecord| {
            let ratio = |(metric, limit): (&MetricDef, f64)| {
                metric.of(record).map_or(f64::INFINITY, |value| value / limit - 1.0)
            };
            let failed = if record.is_ok() { 0.0 } else { f64::INFINITY };
            self.spec.limits.goal().bounds.into_iter().map(ratio).fold(failed, f64::max)
        };
        records.iter().filter(|record| record.is_result()).map(over).fold(0.0, f64::max)
    }
}

/// Lists the `check-N` folders of the search in `directory`.
pub(crate) fn check_folders(directory: &Path) -> Vec<PathBuf> {
    (1..)
        .map(|number| directory.join(folder_name(number)))
        .take_while(|check| check.join(SPEC_FILE).exists())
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

/// Returns whether there is evidence, and all of it meets the limits.
fn are_within(limits: &Limits, records: &[RunRecord]) -> bool {
    let evidence = limits.evidence(records);
    !evidence.is_empty() && evidence.iter().all(|record| limits.are_met_by(record))
}

/// Assesses whether a configuration meets the limits. Only the runs of its check count: those of the search made it
/// the winner, and so are luckier than the next run.
fn assess(checked: &[RunRecord], limits: Limits) -> Option<Assessed> {
    Advice::on(&Series::group(checked), limits).assessed.into_iter().next()
}

/// Names the configuration of a check by the parameters that varied in the search.
fn named_as_searched<'a>(
    assessed: Assessed,
    searched: impl Iterator<Item = &'a RunRecord>,
    checked: &'a RunRecord,
) -> Assessed {
    let searched = searched.map(|record| &record.run).filter(|run| run.engine == checked.run.engine);
    let (run, names) = (&checked.run, Names::among(searched.chain([&checked.run]).collect::<Vec<_>>()));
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

pub(super) fn folder_name(number: u32) -> String {
    format!("check-{number}")
}
