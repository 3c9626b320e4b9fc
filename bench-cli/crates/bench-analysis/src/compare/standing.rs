//! Compares two sweeps against limits: finds the best passing configuration of each, and the configurations
//! whose verdict changed.

use std::collections::HashMap;

use bench_data::spec::{Limits, RunSpec};

use super::{by_settings, name, pairs};
use crate::advice::{Assessed, LimitVerdict};
use crate::conclusions::{Candidate, Decision, Grade, RowVerdict};
use crate::{Conclusions, Series, SweepRuns, View, conclude};

/// The results of two sweeps against one set of limits, for one combination of settings.
#[derive(Clone, Debug, PartialEq)]
pub struct ComparedResults {
    pub limits: Limits,
    /// The settings that these results apply to. Empty if each sweep has only one combination of settings.
    pub settings: String,
    /// The passing configuration with the fewest messages, in the baseline and in the other sweep.
    pub best: [Option<Assessed>; 2],
    /// The shared configurations whose verdicts differ.
    pub changes: Vec<VerdictChange>,
}

/// A configuration with different verdicts in two sweeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerdictChange {
    /// A display name such as `hub at 100 ms`.
    pub configuration: String,
    pub before: LimitVerdict,
    pub after: LimitVerdict,
}

/// Returns a standing for each of `limits` and each combination of settings. The `series` only say which rows are
/// counterparts; every result is the one that its sweep shows.
pub fn standings(
    limits: &[Limits],
    series: [&[Series<'_>]; 2],
    sweeps: [&SweepRuns; 2],
) -> Vec<ComparedResults> {
    let conclusions = sweeps.map(|sweep| conclude(sweep, View::new(limits)));
    let groups = by_settings(series);

    let mut standings = Vec::new();
    for (index, limits) in limits.iter().enumerate() {
        let verdicts = conclusions.each_ref().map(|sweep| verdicts(sweep, index));
        for (settings, series) in &groups {
            standings.push(ComparedResults {
                limits: limits.clone(),
                settings: settings.clone(),
                best: [0, 1].map(|side| best(&conclusions[side], index, &series[side])),
                changes: changes(series, &verdicts),
            });
        }
    }
    standings
}

/// The verdict on the configuration of each run.
type Verdicts<'a> = HashMap<&'a RunSpec, LimitVerdict>;

/// Collects the verdicts within the limits at `index`.
fn verdicts<'a>(conclusions: &Conclusions<'a>, index: usize) -> Verdicts<'a> {
    let mut verdicts = Verdicts::new();
    for (_, decision) in conclusions.decisions_on(index) {
        for candidate in decision.candidates() {
            let verdict = verdict(candidate, decision, conclusions);
            verdicts.extend(candidate.runs.iter().map(|record| (&record.run, verdict)));
        }
    }
    verdicts
}

/// Returns what the sweep's result says of `candidate`, or else what its table says.
fn verdict<'a>(
    candidate: &Candidate<'a>,
    decision: &Decision<'a>,
    conclusions: &Conclusions<'a>,
) -> LimitVerdict {
    let row = RowVerdict::new(candidate, decision);
    let is_as_written = conclusions.runs().has_source_values(candidate.run());
    if row.is_recommended {
        RowVerdict::of_subject(candidate, decision, &conclusions.result_of(decision)).verdict()
    } else if is_as_written && candidate.grade() == Grade::Passed {
        LimitVerdict::Pass
    } else {
        row.verdict()
    }
}

/// Finds the sweep's answer at the settings of `series`. If they cross settings, as with `--x node_count`, finds the cheapest.
fn best(conclusions: &Conclusions<'_>, index: usize, series: &[Series<'_>]) -> Option<Assessed> {
    let mut answers = Vec::new();
    for (scenario, decision) in conclusions.decisions_on(index) {
        let mut rows = series.iter().flat_map(|series| &series.records);
        if rows.any(|row| row.run.settings == scenario.run().settings)
            && let Some(answer) = conclusions.result_of(decision).passed()
        {
            answers.push(answer.best.clone());
        }
    }
    let cheapest = answers
        .into_iter()
        .min_by(|a, b| a.messages().total_cmp(&b.messages()))?;
    Some(cheapest.assessed)
}

fn changes(
    [baseline, other]: &[Vec<Series<'_>>; 2],
    [earlier, later]: &[Verdicts<'_>; 2],
) -> Vec<VerdictChange> {
    let mut changes = Vec::new();
    for (old, new) in pairs(baseline, other) {
        for point in new.by_x() {
            let before = old.at(point.x).find_map(|row| earlier.get(&row.run));
            let after = new.at(point.x).find_map(|row| later.get(&row.run));
            if let Some((&before, &after)) = before.zip(after)
                && before != after
            {
                changes.push(VerdictChange {
                    configuration: format!("{} at {}", name(old, new), point.label),
                    before,
                    after,
                });
            }
        }
    }
    changes
}
