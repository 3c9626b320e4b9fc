//! Checks the best configuration found so far (the leader) by running it again with new seeds. Each check
//! writes to its own `check-N` folder.

use std::path::PathBuf;

use bench_analysis::advice::describe::describe;
use bench_analysis::advice::{Assessed, Verdict};
use bench_analysis::passing::{ConfigurationVerdict, NextRun};
use bench_analysis::plan::Batch;
use bench_analysis::plan::check::{FRESH_RUNS, Room, Ruling, rule};
use bench_analysis::proof::{CLEAN_RUNS, CleanRuns, RareDelays};
use bench_analysis::runs::{Check, NodeVariant, Purpose};
use bench_analysis::{Series, Warning};
use bench_data::record::RunRecord;
use bench_data::spec::{Limits, SweepSpec};

use super::no_result::{ensure_results, is_spoiled};
use super::{Ending, Recommendation, Tuner};
use crate::campaign::sweep::Event;
use crate::store::checks::assess;

/// How a check has ended.
pub(super) enum Checked {
    Confirmed,
    Refuted,
    /// The budget or the user has ended it before its verdict.
    Unfinished(Ending),
}

impl Tuner<'_> {
    /// Runs the leader on the engine that the user asked for, with other seeds than the race and earlier checks.
    pub(super) fn check(&mut self, leader: usize) -> anyhow::Result<Checked> {
        if self.unspent(0) == 0 {
            return Ok(Checked::Unfinished(Ending::Budget));
        }
        self.report(0, Some(leader))?;
        let candidate = &self.race.candidates[leader];
        let description = candidate
            .assessed
            .as_ref()
            .map(describe)
            .unwrap_or_default();
        self.observer
            .on(Event::Noted(&format!("check: {description}")))?;
        let planned = self.spec.sweep.grid.repetitions;
        // Start with a few runs, since a bad configuration usually fails early.
        let mut sweep = self
            .race
            .space
            .sweep_of(std::iter::once(&candidate.point), planned.min(FRESH_RUNS));
        sweep.engine = self.spec.sweep.engine;
        sweep.seed = sweep
            .seed
            .wrapping_sub(u64::from(planned) * (self.checks.len() as u64 + 1));
        let folder = check_folder(&self.attempts.checks, &sweep);
        // Where there is room, should the fresh runs show none here.
        let other_room = if self.race.has_headroom(leader) {
            Room::Elsewhere
        } else {
            Room::Nowhere
        };
        loop {
            let batch = Batch::new(
                NodeVariant::ORIGINAL,
                Purpose::Check,
                sweep.clone(),
                sweep.runs()?,
            );
            if self.execute(
                Batch {
                    folder: folder.clone(),
                    ..batch
                },
                self.check_duration(leader),
            )? {
                return Ok(Checked::Unfinished(Ending::Interrupted));
            }
            let stored = self
                .attempts
                .checks
                .iter()
                .find(|stored| stored.folder == folder);
            let fresh = stored.map(|stored| stored.runs.clone()).unwrap_or_default();
            if fresh.iter().all(is_spoiled) {
                ensure_results("the check", &fresh)?;
            }
            match self.more_runs(sweep.grid.repetitions, &fresh, other_room) {
                Some(runs) => sweep.grid.repetitions = runs,
                None => return self.examine(leader, sweep, &fresh, other_room),
            }
        }
    }

    /// Returns the number of runs that a check should have after those `asked` for, unless its `fresh` ones are enough.
    fn more_runs(&mut self, asked: u32, fresh: &[RunRecord], room: Room) -> Option<u32> {
        let planned = self.spec.sweep.grid.repetitions;
        if asked < planned && self.judgement(fresh).is_within_limits() {
            return Some(planned.min(2 * asked));
        }
        let affordable = self.unspent(0).try_into().unwrap_or(u32::MAX);
        let is_open =
            fresh.len() >= asked as usize && self.ruling(fresh, room) == Ruling::NeedsMoreRuns;
        (is_open && asked < affordable).then(|| affordable.min(asked + FRESH_RUNS))
    }

    fn ruling(&self, fresh: &[RunRecord], room: Room) -> Ruling {
        let limits = &self.spec.limits;
        let ruling = rule(fresh, room, limits, &self.race.judge);
        if ruling != Ruling::Confirmed {
            return ruling;
        }

        let rare_delays = RareDelays::new(
            &self.attempts,
            self.attempts.variant,
            limits,
            &self.attempts.failures(),
        );
        match rare_delays.judge(&fresh[0].run) {
            CleanRuns::Enough => Ruling::Confirmed,
            CleanRuns::TooFew if fresh.len() < CLEAN_RUNS => Ruling::NeedsMoreRuns,
            CleanRuns::TooFew | CleanRuns::Refuted => Ruling::Rejected,
        }
    }

    /// Judges those of `records` that say something about the node. Further runs take the place of the others.
    fn judgement(&self, records: &[RunRecord]) -> ConfigurationVerdict {
        let results: Vec<&RunRecord> = records.iter().filter(|record| record.is_result()).collect();
        self.race
            .judge
            .judge(&self.spec.limits, &results, NextRun::Unknown)
    }

    /// Recommends or refutes `leader` by the `fresh` runs of its check, which was to be `sweep`.
    fn examine(
        &mut self,
        leader: usize,
        mut sweep: SweepSpec,
        fresh: &[RunRecord],
        other_room: Room,
    ) -> anyhow::Result<Checked> {
        self.warn(Warning::timing(&Series::group(fresh)))?;
        self.race.take_fresh(leader, fresh);
        self.checks.push(fresh.to_vec());

        let limits = &self.spec.limits;
        let is_cut = fresh.len() < sweep.grid.repetitions as usize;
        let Some(assessed) = assess(fresh, self.race.records(), limits) else {
            return Ok(if is_cut {
                Checked::Unfinished(Ending::Budget)
            } else {
                Checked::Refuted
            });
        };
        let room = if self.race.has_headroom(leader) && !is_cut {
            Room::Here
        } else {
            other_room
        };
        if self.ruling(fresh, room) == Ruling::Confirmed {
            match self.prove(&sweep)? {
                Checked::Confirmed => {}
                unproven => return Ok(unproven),
            }
        }
        // The proof may have added the first run of the code as it is written, with which the judge compares.
        if self.ruling(fresh, room) == Ruling::Confirmed {
            sweep.grid.repetitions = u32::try_from(assessed.runs).unwrap_or(u32::MAX);
            let configuration = Assessed {
                verdict: Verdict::Pass,
                ..assessed
            };
            self.confirmed = Some(Recommendation {
                configuration,
                sweep,
            });
            return Ok(Checked::Confirmed);
        }
        let missed = largest_miss(limits, fresh);
        let why = match self.judgement(fresh) {
            judgement if is_cut && judgement.is_within_limits() => {
                return Ok(Checked::Unfinished(Ending::Budget));
            }
            ConfigurationVerdict::Failed | ConfigurationVerdict::Flaky => "a run failed",
            ConfigurationVerdict::ServesLess => "it serves clients less than your code does",
            _ if missed > 0.0 => "a run missed a limit",
            _ => {
                // The runs without a result might have confirmed it.
                ensure_results("the check", fresh)?;
                "it is too close to a limit"
            }
        };
        let note = format!(
            "the check does not confirm {}: {why}",
            assessed.configuration()
        );
        self.observer.on(Event::Noted(&note))?;
        self.race.refute(leader, missed);
        Ok(Checked::Refuted)
    }
}

/// Returns the folder of the one among the `stored` checks that is `sweep`, or else a new one.
pub(crate) fn check_folder(stored: &[Check], sweep: &SweepSpec) -> PathBuf {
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
    same.map_or_else(
        || Check::folder_name(stored.len() + 1).into(),
        |check| check.folder.clone(),
    )
}

/// Returns the largest fraction by which a run exceeds a limit: 0 if none does, and infinite if a run failed or lacks
/// a limited metric.
fn largest_miss(limits: &Limits, records: &[RunRecord]) -> f64 {
    let mut largest = 0.0_f64;
    for record in records.iter().filter(|record| record.is_result()) {
        if !record.is_ok() {
            return f64::INFINITY;
        }
        for &(metric, limit) in &limits.bounds {
            largest = largest.max(
                metric
                    .of(record)
                    .map_or(f64::INFINITY, |value| value / limit - 1.0),
            );
        }
    }
    largest
}
