//! Checks the best configuration found so far (the leader) by running it again with new seeds. Each check
//! writes to its own `check-N` folder.

use std::path::{Path, PathBuf};

use super::{Recommendation, Tuner};
use crate::analysis::advice::describe::describe;
use crate::analysis::advice::{Assessed, Verdict};
use crate::analysis::passing::{Judgement, NextRun};
use crate::analysis::plan::check::{FRESH_RUNS, Room, Ruling, rule};
use crate::analysis::plan::{Batch, Wave};
use crate::analysis::runs::{self, Design, Purpose};
use crate::analysis::{Advice, Series, SweepRuns, Warning};
use crate::campaign::answer::manifest::Manifest;
use crate::campaign::sweep::{CSV_FILE, Event, Observer, StoredSweep};
use crate::record::RunRecord;
use crate::spec::file::SPEC_FILE;
use crate::spec::{Limits, Names, SweepSpec};

/// A check in progress.
pub(super) struct Check {
    pub leader: usize,
    /// Its repetitions are the runs that have been asked for so far.
    pub sweep: SweepSpec,
    folder: PathBuf,
    /// Where there is room, should the fresh runs show none here.
    other_room: Room,
}

/// What the runs of a check show so far.
pub(super) enum Checked {
    NeedsMoreRuns,
    Confirmed(Box<Recommendation>),
    Refuted,
    /// The budget ran out before the check reached a verdict.
    Unfinished,
}

impl Check {
    pub(super) fn wave(&self) -> anyhow::Result<Wave> {
        let batch = Batch::new(Design::OWN, Purpose::Check, self.sweep.clone(), self.sweep.runs()?);
        Ok(Wave::new("", Batch { folder: self.folder.clone(), ..batch }))
    }
}

impl Tuner<'_> {
    /// Plans runs of the leader on the engine that the user asked for. Their seeds differ from those of the race and of
    /// earlier checks.
    pub(super) fn begin_check(
        &self,
        leader: usize,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Check> {
        let candidate = &self.race.candidates[leader];
        self.report(0, Some(leader), observer)?;
        observer.on(Event::Noted(&format!(
            "check: {}",
            candidate.assessed.as_ref().map(describe).unwrap_or_default()
        )))?;
        let planned = self.spec.sweep.grid.repetitions;
        // Start with a few runs, since a bad configuration usually fails early.
        let mut sweep = self.race.space.sweep_of(std::iter::once(&candidate.point), planned.min(FRESH_RUNS));
        sweep.engine = self.spec.sweep.engine;
        sweep.seed = sweep.seed.wrapping_sub(u64::from(planned) * (self.checks.len() as u64 + 1));
        let folder = check_folder(&attempts.checks, &sweep);
        let other_room = if self.race.has_headroom(leader) { Room::Elsewhere } else { Room::Nowhere };
        Ok(Check { leader, sweep, folder, other_room })
    }

    /// Returns the number of runs that `check` should have next, unless its `fresh` ones are enough.
    fn more_runs(&mut self, check: &Check, fresh: &[RunRecord]) -> Option<u32> {
        let limits = self.spec.limits;
        let asked = check.sweep.grid.repetitions;
        let planned = self.spec.sweep.grid.repetitions;
        if asked < planned && self.judgement(fresh).is_within_limits() {
            return Some(planned.min(2 * asked));
        }
        let affordable = self.unspent(0).try_into().unwrap_or(u32::MAX);
        let is_open = fresh.len() >= asked as usize
            && rule(fresh, check.other_room, &limits, &self.race.judge) == Ruling::NeedsMoreRuns;
        (is_open && asked < affordable).then(|| affordable.min(asked + FRESH_RUNS))
    }

    /// Judges those of `records` that say something about the node. Further runs take the place of the others.
    fn judgement(&self, records: &[RunRecord]) -> Judgement {
        let results: Vec<&RunRecord> = records.iter().filter(|record| record.is_result()).collect();
        self.race.judge.judge(&self.spec.limits, &results, NextRun::Unknown)
    }

    /// Judges the runs that `check` has, and asks for more if they do not decide it.
    pub(super) fn examine(
        &mut self,
        check: &mut Check,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Checked> {
        let stored = attempts.checks.iter().find(|stored| stored.folder == check.folder);
        let fresh = stored.map(|stored| stored.runs.clone()).unwrap_or_default();
        if let Some(runs) = self.more_runs(check, &fresh) {
            check.sweep.grid.repetitions = runs;
            return Ok(Checked::NeedsMoreRuns);
        }
        for warning in Warning::timing(&Series::group(&fresh)) {
            observer.on(Event::Warned(&format!("warning: {warning}")))?;
        }
        self.race.take_fresh(check.leader, &fresh);
        self.checks.push(fresh.clone());

        let limits = self.spec.limits;
        let is_cut = fresh.len() < check.sweep.grid.repetitions as usize;
        let Some(assessed) = assess(&fresh, limits) else {
            return Ok(if is_cut { Checked::Unfinished } else { Checked::Refuted });
        };
        let room =
            if self.race.has_headroom(check.leader) && !is_cut { Room::Here } else { check.other_room };
        let judgement = self.judgement(&fresh);
        let assessed = named_as_searched(assessed, self.race.records(), &fresh[0]);
        if rule(&fresh, room, &limits, &self.race.judge) == Ruling::Confirmed {
            let mut sweep = check.sweep.clone();
            sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
            let configuration = Assessed { verdict: Verdict::Pass, ..assessed };
            return Ok(Checked::Confirmed(Box::new(Recommendation { configuration, sweep })));
        }
        if is_cut && judgement.is_within_limits() {
            return Ok(Checked::Unfinished);
        }
        let missed = largest_miss(&limits, &fresh);
        let why = match judgement {
            Judgement::Failed | Judgement::Flaky => "a run failed",
            _ if missed > 0.0 => "a run missed a limit",
            _ => "it is too close to a limit",
        };
        observer
            .on(Event::Noted(&format!("the check does not confirm {}: {why}", assessed.configuration())))?;
        self.race.refute(check.leader, missed);
        Ok(Checked::Refuted)
    }
}

/// Lists the `check-N` folders of the search in `directory`.
pub(crate) fn check_folders(directory: &Path) -> Vec<PathBuf> {
    (1..)
        .map(|number| directory.join(runs::Check::folder_name(number)))
        .take_while(|check| check.join(SPEC_FILE).exists() || check.join(CSV_FILE).exists())
        .collect()
}

/// Returns the folder of the one among the `stored` checks that is `sweep`, or else a new one.
pub(crate) fn check_folder(stored: &[runs::Check], sweep: &SweepSpec) -> PathBuf {
    let same = stored.iter().find(|check| {
        let mut spec = SweepSpec {
            limits: sweep.limits.clone(),
            axis: sweep.axis.clone(),
            label: sweep.label.clone(),
            ..check.spec.clone()
        };
        spec.grid.repetitions = sweep.grid.repetitions;
        spec == *sweep
    });
    same.map_or_else(|| runs::Check::folder_name(stored.len() + 1).into(), |check| check.folder.clone())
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
    let folders = (1..).map(runs::Check::folder_name).take_while(|name| directory.join(name).is_dir());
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
