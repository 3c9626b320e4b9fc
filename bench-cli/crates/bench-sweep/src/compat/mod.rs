//! Methods of earlier releases, which nothing in this workspace may use, conversions to released types, and rules for
//! the folders that those releases have written.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bench_runner::runner::budget::{Ending, MessageCount};
use bench_runner::spacing::evenly_spaced;

use crate::analysis::advice::{Assessed, Predicted};
use crate::analysis::pareto::FrontLatency;
use crate::analysis::parity::Tolerance;
use crate::analysis::plan::{Missing, NextSteps};
use crate::analysis::runs::PartitionKind;
use crate::analysis::{Conclusions, FitRange, Goal, Metric, MetricDef, Series, SweepRuns, Warning};
use crate::engine::in_process::SimulatedRun;
use crate::record::{Distribution, Metrics, Outcome, RunRecord};
use crate::spec::file::SpecFile;
use crate::spec::{Grid, Limits, SweepSpec};
use crate::stats::groups::Groups;
use crate::stats::lack_of_fit::LackOfFit;
use crate::stats::least_squares::Line;

/// The contents that earlier releases gave the `.gitignore` of a sweep.
pub(crate) const EARLIER_IGNORE_FILES: [&str; 3] = [
    "/runs/\n",
    "/runs/\n/answer/\n/check-[0-9]*/\n/confirm/\n/.measuring\n",
    "# The working material and the reports of a sweep of bench-cli.\n\
     /runs/\n/answer/\n/check-[0-9]*/\n/confirm/\n/.measuring\n\
     /.gitignore\n/.written\n/report.html\n/summary.md\n/summary.csv\n/fits.csv\n/*.svg\n/*.png\n",
];

pub mod extension;
pub(crate) mod versions;

/// Returns whether `reason` begins with the words that earlier releases had for invalid output. They stored no cause for it.
pub(crate) fn tells_of_invalid_output(reason: &str) -> bool {
    // What follows a colon may be the node's own words.
    let finding = reason.split([':', ';']).next().unwrap_or_default();
    finding.contains(" printed ") && finding.contains(" to STDOUT")
}

/// Returns whether an earlier release has finished `sweep`, for which `plan` would only gather more evidence.
pub(crate) fn has_ended_by_its_own_rules(
    sweep: &SweepRuns,
    limits: &[Limits],
    next_steps: &NextSteps,
) -> bool {
    let bounds = |limits: &Limits| limits.goal().bounds;
    let has_same_limits = sweep
        .spec
        .as_ref()
        .is_some_and(|spec| spec.limits.iter().map(bounds).eq(limits.iter().map(bounds)));
    // A release that writes `freedom` into the manifest also marks an unfinished sweep.
    let has_ended = sweep.planning.is_some()
        || next_steps.missing == [Missing::Partitions]
            && has_ended_without_long_partition(sweep, limits);
    has_ended
        && has_same_limits
        && sweep.missing_data.unfinished_grid.is_none()
        && next_steps.revisions.is_empty()
}

/// Earlier releases made one run with partitions, and none of a node that missed its limits for want of batches.
fn has_ended_without_long_partition(sweep: &SweepRuns, limits: &[Limits]) -> bool {
    let has_forecast = sweep
        .forecasts
        .iter()
        .any(SweepRuns::has_run_with_partitions);
    (sweep.has_run_with_partitions() || has_forecast) && limits.len() == 1
}

/// Returns whether `sweep` was finished by a release whose challenges required no run with a long partition.
pub(crate) fn has_ended_before_long_partitions(sweep: &SweepRuns) -> bool {
    sweep.missing_data.unfinished_search.is_none() && !sweep.has_tried(PartitionKind::Long)
}

impl Assessed {
    #[doc(hidden)]
    #[deprecated(note = "use `configuration`")]
    pub fn setting(&self) -> String {
        self.configuration()
    }
}

impl Warning {
    /// Returns all warnings for `series`, with lines that are fitted to all runs.
    pub fn on(series: &[Series<'_>]) -> Vec<Warning> {
        Conclusions::from_series(series.to_vec(), FitRange::ALL, &[])
            .warnings()
            .to_vec()
    }
}

impl Outcome {
    /// Appends `detail` to the reason.
    #[doc(hidden)]
    pub fn explained(self, detail: &str) -> Outcome {
        self.with_detail(detail)
    }
}

impl Tolerance {
    #[doc(hidden)]
    #[deprecated(note = "use `SIMULATED_TIME`")]
    pub const VIRTUAL_TIME: Tolerance = Tolerance::SIMULATED_TIME;

    #[doc(hidden)]
    #[deprecated(note = "use the field `messages` or `latency`")]
    pub fn of(self, metric: Metric) -> f64 {
        if metric == Metric::MsgsPerOp {
            self.messages
        } else {
            self.latency
        }
    }
}

impl SpecFile {
    #[doc(hidden)]
    #[deprecated(note = "use the field `limits`")]
    pub fn limits(&self) -> anyhow::Result<Vec<Limits>> {
        Ok(self.limits.clone())
    }
}

impl SweepSpec {
    #[doc(hidden)]
    #[deprecated(note = "set the field `grid`; a run's seed does not depend on the grid")]
    pub fn extended_to(&self, grid: Grid) -> SweepSpec {
        SweepSpec {
            grid,
            ..self.clone()
        }
    }
}

impl Assessed {
    #[doc(hidden)]
    #[deprecated(note = "use `predicted`")]
    pub fn figure(&self, metric: Metric) -> Option<Predicted> {
        self.predicted(metric)
    }
}

impl FrontLatency {
    #[doc(hidden)]
    #[deprecated(note = "use `metric`")]
    pub const fn figure(self) -> Metric {
        self.metric()
    }
}

impl Series<'_> {
    #[doc(hidden)]
    #[deprecated(note = "use `values`")]
    pub fn figures(&self, metric: Metric) -> Vec<(f64, f64)> {
        self.values(metric)
    }
}

/// [`Limits`] can get no field for bytes, so its released `name` ends with this and the bound.
const BYTES_IN_NAME: &str = "max-bytes-per-op=";

impl From<Limits> for Goal {
    fn from(limits: Limits) -> Goal {
        let (label, bytes) = limits
            .name
            .split_once(BYTES_IN_NAME)
            .unwrap_or((limits.name, ""));
        let (name, deviations) = label.split_once(" at ").unwrap_or((label, ""));
        let goal = Goal {
            challenge: Some(name.trim_end()).filter(|name| !name.is_empty()),
            deviations: deviations.trim_end().to_owned(),
            bounds: limits
                .bounds()
                .into_iter()
                .map(|(metric, limit)| (metric.def(), limit))
                .collect(),
        };
        goal.with(MetricDef::BYTES_PER_OP, bytes.parse().ok())
    }
}

impl From<Goal> for Limits {
    fn from(goal: Goal) -> Limits {
        let bytes = goal
            .bound(MetricDef::BYTES_PER_OP)
            .map(|limit| format!("{BYTES_IN_NAME}{limit}"));
        let time = |metric| {
            goal.bound(metric)
                .map(|ms| Duration::from_nanos((ms * 1e6).round() as u64))
        };
        Limits {
            name: interned(
                format!("{} {}", released_label(&goal), bytes.unwrap_or_default()).trim(),
            ),
            msgs_per_op: goal.bound(MetricDef::MSGS_PER_OP),
            median: time(MetricDef::MEDIAN),
            max: time(MetricDef::MAX),
        }
    }
}

/// Names the challenge as `Limits::name` and the JSON of `compare` do: `3d at 5 nodes`.
fn released_label(
    Goal {
        challenge,
        deviations,
        ..
    }: &Goal,
) -> String {
    let name = challenge.unwrap_or_default();
    if name.is_empty() || deviations.is_empty() {
        name.to_owned()
    } else {
        format!("{name} at {deviations}")
    }
}

/// Returns a text that lives for ever, as the name of [`Limits`] must. A process has only a few of them.
fn interned(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let text = texts
        .get(text)
        .copied()
        .unwrap_or_else(|| text.to_owned().leak());
    texts.insert(text);
    text
}

impl Limits {
    /// Like [`Limits::short`], in the words that files have.
    #[doc(hidden)]
    pub fn stored_label(&self) -> String {
        let goal = self.goal();
        goal.title()
            .replacen(&goal.label(), &released_label(&goal), 1)
    }

    #[doc(hidden)]
    #[deprecated(note = "use `bounds`")]
    pub fn figures(&self) -> Vec<(Metric, f64)> {
        self.bounds()
    }
}

impl RunRecord {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Option<&Metrics> {
        self.metrics()
    }
}

impl Outcome {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Option<&Metrics> {
        self.metrics()
    }
}

impl SimulatedRun {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Metrics {
        self.metrics()
    }
}

/// The maximum number of distinct x that [`longest_fit`] uses, since the number of ranges is quadratic.
/// Larger inputs are thinned out evenly.
const MAX_XS: usize = 40;

/// The share of the variance that lack of fit may cause in a part. It is small because the longest range tends to
/// extend into the curved part of the data, which distorts the slope.
const SMALL_SHARE_OF_PART: f64 = 0.005;

/// Finds the range with the most distinct x (at least three) over which a line fits, and returns the range
/// and its line. Ties go to the widest range. Returns `None` if there is no such range, or there are no
/// repetitions.
pub fn longest_fit(points: &[(f64, f64)]) -> Option<(RangeInclusive<f64>, Line)> {
    let groups = Groups::of(points);
    let groups = groups.as_slice();
    let xs: Vec<f64> = evenly_spaced(groups.len(), MAX_XS)
        .into_iter()
        .map(|index| groups[index].x)
        .collect();
    let is_used = |p: &&(f64, f64)| xs.binary_search_by(|x| x.total_cmp(&p.0)).is_ok();
    let points: Vec<(f64, f64)> = points.iter().filter(is_used).copied().collect();
    let fits = |first: usize, last: usize| {
        let inside = |p: &&(f64, f64)| (xs[first]..=xs[last]).contains(&p.0);
        let part: Vec<(f64, f64)> = points.iter().filter(inside).copied().collect();
        let line = Line::fit(&part).ok()?;
        let test = LackOfFit::test(&part, &line)?;
        let is_linear =
            test.is_linear(&line) && (test.accepts() || test.share(&line) <= SMALL_SHARE_OF_PART);
        is_linear.then(|| (xs[first]..=xs[last], line))
    };
    (3..=xs.len()).rev().find_map(|count| {
        let accepted = (0..=xs.len() - count).filter_map(|first| fits(first, first + count - 1));
        let width = |range: &RangeInclusive<f64>| range.end() - range.start();
        accepted.max_by(|a, b| width(&a.0).total_cmp(&width(&b.0)))
    })
}

impl RunRecord {
    /// Leaves only the count of messages to a row whose clients f8b020d3 stopped early. That release marked it by a
    /// warning: `it was cut short after 5.6 of 10 s, since its 7500 messages already miss the limit`.
    pub(crate) fn void_if_cut_short(&mut self) {
        let warning = self.warning().unwrap_or_default().to_lowercase();
        let Some((_, rest)) = warning.split_once("it was cut short after ") else {
            return;
        };
        let seconds: f64 = rest
            .split(' ')
            .next()
            .and_then(|seconds| seconds.parse().ok())
            .unwrap_or_default();
        let messages = self
            .metrics()
            .and_then(|metrics| Some(metrics.msgs_per_op? * metrics.operations as f64));
        let message_count = messages.map(|messages| MessageCount {
            ending: Ending::OverBudget,
            messages: messages.round() as u64,
            messages_before_recovery: 0,
            elapsed_ms: (1e3 * seconds) as u64,
        });
        Distribution::set_message_count(&mut self.measured.distribution, message_count);
        self.measured.status = crate::record::Status::RunnerFailed;
        "an earlier release cut it short; resuming repeats it"
            .clone_into(&mut self.measured.reason);
    }

    /// Returns whether this is such a row. A run that a later release has stopped has no metrics.
    pub(crate) fn was_cut_short(&self) -> bool {
        self.storm().is_some() && self.metrics().is_some()
    }
}
