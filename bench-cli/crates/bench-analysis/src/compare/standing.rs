//! Compares two sweeps against limits: finds the best passing configuration of each, and the configurations
//! whose verdict changed.

use std::collections::HashMap;

use bench_data::record::Metric;
use bench_data::spec::Limits;

use super::{name, pairs};
use crate::advice::{Assessed, Verdict, assess};
use crate::conclusions::Decision;
use crate::{Advice, Conclusions, Series, SweepRuns, View, conclude};

/// The results of two sweeps against one set of limits, for one combination of settings.
#[derive(Clone, Debug, PartialEq)]
pub struct Standing {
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
    pub before: Verdict,
    pub after: Verdict,
}

/// Returns a standing for each of `limits`. Results under different settings do not compete, so a sweep with
/// several combinations of settings gets a standing for each.
pub(crate) fn standings(
    limits: &[Limits],
    baseline: &[Series<'_>],
    other: &[Series<'_>],
) -> Vec<Standing> {
    all(limits, [baseline, other], [None, None])
}

/// Like [`standings`], for series of these `sweeps`. Their results overrule what the rows alone suggest.
pub fn standings_of_sweeps(
    limits: &[Limits],
    series: [&[Series<'_>]; 2],
    sweeps: [&SweepRuns; 2],
) -> Vec<Standing> {
    let conclusions = sweeps.map(|sweep| conclude(sweep, View::new(limits)));
    all(limits, series, conclusions.each_ref().map(Some))
}

fn all(
    limits: &[Limits],
    series: [&[Series<'_>]; 2],
    conclusions: [Option<&Conclusions<'_>>; 2],
) -> Vec<Standing> {
    let [before, after] = series.map(Series::by_settings);
    let mut standings = Vec::new();
    for (index, limits) in limits.iter().enumerate() {
        let mut add = |settings: &str, series: [&[Series<'_>]; 2]| {
            let sides = [0, 1].map(|side| Side::new(series[side], conclusions[side], index));
            standings.push(Standing::new(limits.clone(), settings, &sides));
        };

        if before.len() <= 1 && after.len() <= 1 {
            add("", series);
            continue;
        }
        for before in &before {
            let settings = &before[0].settings;
            if let Some(after) = after.iter().find(|after| after[0].settings == *settings) {
                add(settings, [before, after]);
            }
        }
    }
    standings
}

/// The series of one sweep at one combination of settings, and the sweep's decision on them.
struct Side<'s, 'a> {
    series: &'s [Series<'s>],
    decision: Option<&'s Decision<'a>>,
}

impl<'s, 'a> Side<'s, 'a> {
    /// Finds the decision on the limits at `index`. There is none for series that cross settings, as with `--x node_count`.
    fn new(
        series: &'s [Series<'s>],
        conclusions: Option<&'s Conclusions<'a>>,
        index: usize,
    ) -> Side<'s, 'a> {
        let mut decisions = conclusions
            .into_iter()
            .flat_map(|conclusions| conclusions.decisions_on(index));
        let decision = decisions.find_map(|(scenario, decision)| {
            let mut runs = series.iter().flat_map(|series| &series.records);
            runs.all(|record| record.run.settings == scenario.run().settings)
                .then_some(decision)
        });
        Side { series, decision }
    }

    fn best(&self, limits: &Limits) -> Option<Assessed> {
        match self.decision {
            Some(decision) => Some(decision.outcome().passed()?.best.assessed.clone()),
            None => Advice::on(self.series, limits)
                .best(Metric::MsgsPerOp)
                .cloned(),
        }
    }

    /// Assesses the rows of `series`. None passes unless its configuration does.
    fn assess(&self, series: &Series<'_>, limits: &Limits) -> Vec<Assessed> {
        let candidates = self.decision.into_iter().flat_map(Decision::candidates);
        let verdicts: HashMap<_, _> = candidates
            .map(|candidate| (candidate.run().configuration(), candidate.assessed.verdict))
            .collect();

        let mut rows = assess(series, limits);
        for row in rows.iter_mut().filter(|row| row.verdict == Verdict::Pass) {
            let run = series.at(row.x).next();
            if let Some(verdict) = run.and_then(|record| verdicts.get(&record.run.configuration()))
            {
                row.verdict = *verdict;
            }
        }
        rows
    }
}

impl Standing {
    fn new(limits: Limits, settings: &str, [baseline, other]: &[Side<'_, '_>; 2]) -> Standing {
        let mut changes = Vec::new();
        for (before, after) in pairs(baseline.series, other.series) {
            let later = other.assess(after, &limits);
            for earlier in baseline.assess(before, &limits) {
                let changed = later
                    .iter()
                    .find(|later| later.x == earlier.x && later.verdict != earlier.verdict);
                changes.extend(changed.map(|later| VerdictChange {
                    configuration: format!("{} at {}", name(before, after), later.label),
                    before: earlier.verdict,
                    after: later.verdict,
                }));
            }
        }
        let best = [baseline, other].map(|side| side.best(&limits));
        Standing {
            limits,
            settings: settings.to_owned(),
            best,
            changes,
        }
    }
}
