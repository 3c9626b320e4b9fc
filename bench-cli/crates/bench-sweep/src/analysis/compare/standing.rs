//! Compares two sweeps against limits: finds the best passing configuration of each, and the configurations
//! whose verdict changed.

use super::{name, pairs};
use crate::analysis::advice::{Assessed, Verdict, assess};
use crate::analysis::runs::Attempt;
use crate::analysis::{Advice, Metric, Series};
use crate::analysis::{SweepRuns, View, conclude};
use crate::spec::Limits;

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
pub fn standings(
    limits: &[Limits],
    baseline: &[Series<'_>],
    other: &[Series<'_>],
) -> Vec<Standing> {
    let combinations = [baseline, other].map(Series::by_settings);
    if combinations.iter().all(|of_sweep| of_sweep.len() <= 1) {
        return limits
            .iter()
            .map(|limits| Standing::new(*limits, "", baseline, other))
            .collect();
    }
    let [before, after] = &combinations;
    let mut standings = Vec::new();
    for limits in limits {
        for before in before {
            let settings = &before[0].settings;
            let after = after.iter().find(|after| after[0].settings == *settings);
            standings.extend(after.map(|after| Standing::new(*limits, settings, before, after)));
        }
    }
    standings
}

impl Standing {
    /// Replaces the best configuration of each of the two `sweeps` that went on after its grid with its recommendation.
    #[doc(hidden)]
    pub fn use_answers(&mut self, sweeps: [&SweepRuns; 2]) {
        for (best, sweep) in self.best.iter_mut().zip(sweeps) {
            let has_only_rows = sweep.attempts().into_iter().all(Attempt::is_row);
            if has_only_rows && sweep.source_values.is_empty() && !sweep.has_script_lost_parameter()
            {
                continue;
            }
            let conclusions = conclude(sweep, View::new(std::slice::from_ref(&self.limits)));
            let is_only = conclusions.scenarios().len() == 1;
            let mut decisions = conclusions.decisions();
            if let Some((_, decision)) =
                decisions.find(|(scenario, _)| is_only || scenario.name() == self.settings)
            {
                *best = decision
                    .outcome()
                    .passed()
                    .map(|answer| answer.best.assessed.clone());
            }
        }
    }

    fn new(
        limits: Limits,
        settings: &str,
        baseline: &[Series<'_>],
        other: &[Series<'_>],
    ) -> Standing {
        let mut changes = Vec::new();
        for (before, after) in pairs(baseline, other) {
            let later = assess(after, &limits);
            for earlier in assess(before, &limits) {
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
        let best = [baseline, other]
            .map(|series| Advice::on(series, limits).best(Metric::MsgsPerOp).cloned());
        Standing {
            limits,
            settings: settings.to_owned(),
            best,
            changes,
        }
    }
}
