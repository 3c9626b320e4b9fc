//! The one rule by which fresh runs confirm a value, for `sweep`, its forecasts, `tune` and `confirm`.

use bench_data::record::RunRecord;
use bench_data::spec::Limits;

use crate::Series;
use crate::advice::assess;
use crate::lateness::{MachineEffect, machine_effect};
use crate::passing::{ConfigurationVerdict, Judge, NextRun};

/// A check begins with this many runs, and grows by as many.
pub const FRESH_RUNS: u32 = 4;
pub(crate) const MAX_FRESH_RUNS: usize = 12;
pub const MAX_CHECKS: usize = 5;

/// Which value leaves room below the limits, by all runs of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Room {
    Here,
    Elsewhere,
    /// The prediction interval of the fresh runs must decide.
    Nowhere,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ruling {
    Confirmed,
    NeedsMoreRuns,
    Rejected,
}

pub fn rule(fresh: &[RunRecord], room: Room, limits: &Limits, judge: &Judge) -> Ruling {
    let next_run = match (room, Series::group(fresh).first()) {
        (Room::Here, _) => NextRun::Within,
        (Room::Nowhere, Some(series)) => assess(series, limits)[0].verdict.into(),
        _ => NextRun::Unknown,
    };
    let results: Vec<&RunRecord> = fresh.iter().filter(|record| record.is_result()).collect();
    let verdict = judge.judge(limits, &results, next_run);
    log::debug!(
        "check of {:?} ms: {verdict:?} in {} runs, with room {room:?} and these shares of the limits: {:.3?}",
        fresh.first().and_then(RunRecord::batch_timeout_ms),
        results.len(),
        limits
            .loads(&results)
            .iter()
            .map(|(metric, load)| (metric.label(), load))
            .collect::<Vec<_>>()
    );
    match verdict {
        ConfigurationVerdict::Passed => Ruling::Confirmed,
        ConfigurationVerdict::WithinSoFar
            if room == Room::Nowhere && fresh.len() < MAX_FRESH_RUNS =>
        {
            Ruling::NeedsMoreRuns
        }
        _ => Ruling::Rejected,
    }
}

/// Returns whether the `fresh` runs of a check predict that the next one is within the limits.
pub(crate) fn predicts_next_run(fresh: &[RunRecord], limits: &Limits) -> bool {
    rule(fresh, Room::Nowhere, limits, &Judge::default()) == Ruling::Confirmed
}

/// Judges `fresh` runs by themselves, and predicts nothing.
pub(crate) fn verdict(fresh: &[&RunRecord], limits: &Limits) -> ConfigurationVerdict {
    Judge::default().judge(limits, fresh, NextRun::Unknown)
}

/// Returns whether the `runs` of a check so far have decided against its timeout.
pub fn has_lost(runs: &[RunRecord], limits: &Limits) -> bool {
    verdict(&in_order(runs), limits).is_ruled_out()
}

/// Returns the repetitions from the first on, up to one that is missing.
pub(crate) fn in_order(runs: &[RunRecord]) -> Vec<&RunRecord> {
    (1..)
        .map_while(|repetition| {
            runs.iter()
                .find(|record| record.run.repetition == repetition)
        })
        .collect()
}

/// Returns whether the machine has spoiled runs of a check that no other run has lost. The next command repeats them.
pub(crate) fn is_inconclusive(fresh: &[RunRecord], limits: &Limits) -> bool {
    let is_repeated = fresh.iter().any(|record| awaits_repetition(record, limits));
    is_repeated && !verdict(&Vec::from_iter(fresh), limits).is_ruled_out()
}

pub(crate) fn awaits_repetition(record: &RunRecord, limits: &Limits) -> bool {
    match machine_effect(limits, record) {
        MachineEffect::None => false,
        MachineEffect::MayExplainMiss => record.awaits_idle_machine(),
        MachineEffect::Spoiled | MachineEffect::NoResult => true,
    }
}
