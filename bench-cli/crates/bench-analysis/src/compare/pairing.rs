//! Finds the counterpart of each series and configuration of a baseline in another sweep.
//!
//! A series is paired with the series that has the same strategy (or node) and settings. Failing that, it is paired
//! with a series that differs only in strategy or node, or only in settings, provided that the match is unique. This
//! allows comparing two nodes, or one node on two networks.

use std::collections::HashMap;

use bench_data::record::{Metric, RunRecord};
use bench_data::stats::distribution::fisher_exact;
use bench_data::stats::groups::{Group, Groups};
use bench_evidence::options::engine::ClockKind;

use super::SIGNIFICANCE;
use crate::series::Series;

/// A configuration of the baseline, with its runs in both sweeps.
#[derive(Clone, Debug)]
pub struct Configuration<'a> {
    /// A display name such as `hub at 100 ms`.
    pub(crate) name: String,
    /// The runs of the baseline and of the other sweep, which may have none.
    pub(crate) runs: [Vec<&'a RunRecord>; 2],
}

/// The runs of a configuration that say something about the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) ok: usize,
    pub(crate) failed: usize,
}

impl Configuration<'_> {
    pub(crate) fn counts(&self) -> [Counts; 2] {
        self.runs.each_ref().map(|runs| Counts {
            ok: runs.iter().filter(|run| run.is_ok()).count(),
            failed: runs
                .iter()
                .filter(|run| run.is_result() && !run.is_ok())
                .count(),
        })
    }

    /// Returns whether the node fails where it never did, in all runs where some were ok, or significantly more often.
    pub(crate) fn fails_anew(&self) -> bool {
        let [before, after] = self.counts();
        let is_more_often =
            || fisher_exact((before.failed, before.ok), (after.failed, after.ok)) < SIGNIFICANCE;
        before.ok > 0
            && after.failed > 0
            && (before.failed == 0 || after.ok == 0 || is_more_often())
    }
}

/// Lists every configuration of `baseline`, whether or not `other` has it.
pub(crate) fn configurations<'r>(
    baseline: &[Series<'r>],
    other: &[Series<'r>],
) -> Vec<Configuration<'r>> {
    let pairs = pairs(baseline, other);
    let mut all = Vec::new();
    for before in baseline {
        let after = pairs
            .iter()
            .find(|(one, _)| one.name == before.name)
            .map(|(_, after)| *after);
        let series = after.map_or_else(|| before.name.clone(), |after| name(before, after));
        all.extend(before.by_x().into_iter().map(|point| Configuration {
            name: format!("{series} at {}", point.label),
            runs: [
                before.at(point.x).collect(),
                after.iter().flat_map(|after| after.at(point.x)).collect(),
            ],
        }));
    }
    all
}

/// A rule by which two series may be paired.
type Alike = fn(&Series<'_>, &Series<'_>) -> bool;

/// Pairs each baseline series with its counterpart, by the rules in the module documentation.
pub fn pairs<'a, 'r>(
    before: &'a [Series<'r>],
    after: &'a [Series<'r>],
) -> Vec<(&'a Series<'r>, &'a Series<'r>)> {
    const RULES: [Alike; 3] = [
        |one, other| one.name == other.name,
        |one, other| one.settings == other.settings,
        |one, other| one.subject == other.subject,
    ];
    let mut left: [Vec<&Series<'r>>; 2] = [before.iter().collect(), after.iter().collect()];
    let mut pairs = Vec::new();
    for alike in RULES {
        let found: Vec<_> = left[0]
            .iter()
            .filter_map(|one| {
                let other = only_match(alike, one, &left[1])?;
                only_match(alike, other, &left[0]).map(|_| (*one, other))
            })
            .collect();
        for (one, other) in &found {
            left[0].retain(|series| series.name != one.name);
            left[1].retain(|series| series.name != other.name);
        }
        pairs.extend(found);
    }
    // Restore the baseline's order.
    pairs.sort_by_key(|(one, _)| before.iter().position(|series| series.name == one.name));
    pairs
}

/// Returns the series in `among` that is like `series`, if there is exactly one.
fn only_match<'a, 'r>(
    alike: Alike,
    series: &Series<'_>,
    among: &[&'a Series<'r>],
) -> Option<&'a Series<'r>> {
    let mut matches = among
        .iter()
        .copied()
        .filter(|other| alike(series, other) && has_batcher(series) == has_batcher(other));
    let first = matches.next()?;
    matches.next().is_none().then_some(first)
}

/// Groups the series of two sweeps by the settings that both have, since results under different settings do not compete.
/// If each sweep has only one combination of settings, there is one group, without a name.
pub(crate) fn by_settings<'r>(series: [&[Series<'r>]; 2]) -> Vec<(String, [Vec<Series<'r>>; 2])> {
    let [before, after] = series.map(Series::by_settings);
    if before.len() <= 1 && after.len() <= 1 {
        return vec![(String::new(), series.map(<[_]>::to_vec))];
    }

    let mut groups = Vec::new();
    for before in before {
        let settings = before[0].settings.clone();
        if let Some(after) = after.iter().find(|after| after[0].settings == settings) {
            groups.push((settings, [before, after.clone()]));
        }
    }
    groups
}

/// A batcher's timeout is not the node's, so such runs are no counterparts of others.
fn has_batcher(series: &Series<'_>) -> bool {
    series.records.iter().any(|record| record.run.has_batcher())
}

/// Returns the display name of a pair of series, such as `hub → direct`.
pub fn name(before: &Series<'_>, after: &Series<'_>) -> String {
    if before.name == after.name {
        before.name.clone()
    } else if before.settings == after.settings {
        format!("{} → {}", before.subject, after.name)
    } else {
        format!("{} → {}", before.name, after.settings)
    }
}

/// The samples of both sweeps at one timeout.
pub(crate) struct Pair {
    pub(crate) before: Group,
    pub(crate) after: Group,
}

impl Pair {
    /// Pairs the samples of one metric at each timeout that both series have.
    pub(crate) fn all(before: &Series<'_>, after: &Series<'_>, metric: Metric) -> Vec<Pair> {
        let [before, after] = [before, after].map(|series| Groups::of(&series.values(metric)));
        before
            .as_slice()
            .iter()
            .filter_map(|before| {
                let after = after.as_slice().iter().find(|after| after.x == before.x)?;
                Some(Pair {
                    before: before.clone(),
                    after: after.clone(),
                })
            })
            .collect()
    }

    /// Collects the *twins* at `x`, in the same order on both sides: simulated runs with equal seeds, which meet the
    /// same operations and faults. Returns `None` if there are none.
    pub(crate) fn of_twins(
        before: &Series<'_>,
        after: &Series<'_>,
        metric: Metric,
        x: f64,
    ) -> Option<Pair> {
        let mut later: HashMap<_, _> = after
            .at(x)
            .filter_map(|run| keyed_by_seed(run, metric))
            .collect();
        let twins = before
            .at(x)
            .filter_map(|run| keyed_by_seed(run, metric))
            .filter_map(|(key, y)| Some((y, later.remove(&key)?)));
        let (before, after): (Vec<f64>, Vec<f64>) = twins.unzip();
        (!before.is_empty()).then_some(Pair {
            before: Group { x, ys: before },
            after: Group { x, ys: after },
        })
    }

    /// Returns the means of both sides; over several timeouts, the geometric means of the means.
    pub(crate) fn means(pairs: &[Pair], metric: Metric) -> [f64; 2] {
        let sides: [fn(&Pair) -> &Group; 2] = [|pair| &pair.before, |pair| &pair.after];
        sides.map(|side| match pairs {
            [pair] => side(pair).mean(),
            _ => {
                let logarithms = pairs
                    .iter()
                    .map(|pair| metric.above_zero(side(pair).mean()).ln());
                (logarithms.sum::<f64>() / pairs.len() as f64).exp()
            }
        })
    }

    /// Returns the change of the means, as a fraction of the first.
    pub(crate) fn change(pairs: &[Pair], metric: Metric) -> f64 {
        let [before, after] = Pair::means(pairs, metric).map(|mean| metric.above_zero(mean));
        after / before - 1.0
    }
}

/// Returns the seed and repetition that a simulated run shares with its twin, and its value of `metric`.
fn keyed_by_seed(run: &RunRecord, metric: Metric) -> Option<((u64, u32), f64)> {
    let is_simulated = run.run.backend().clock() == ClockKind::Simulated && !run.fell_back();
    if !is_simulated {
        return None;
    }
    Some(((run.run.seed?, run.run.repetition), metric.of(run)?))
}
