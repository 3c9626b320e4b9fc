//! The fitted lines of a sweep in words.

use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::slope_doubt::SlopeDoubt;
use bench_analysis::{Conclusions, Series};
use bench_data::record::{Metric, Quantile};

use bench_harness::plural::count;

use super::equation;
use crate::plot::{MetricSelection, Selection};

/// The most series whose lines are explained.
const MAX_SERIES: usize = 3;

/// With more fitted series, their slopes say more than their rows.
const MAX_FEW_LINES: usize = 4;

/// The fitted lines of one series, and what explains them.
pub(crate) struct Lines<'a> {
    pub(crate) series: &'a str,
    /// The equations of the median and the maximum.
    pub(crate) equations: Vec<String>,
    pub(crate) cause: Option<String>,
}

impl<'a> Lines<'a> {
    /// `has_others` says that the sweep has lines, so that no warning explains a missing one.
    fn new(curve: &'a Curve<'_>, has_others: bool) -> Lines<'a> {
        let series = curve.series();
        let line = |latency: Metric| match curve.line(latency) {
            Some(fit) => Some(format!(
                "{}; {}",
                equation::equation(series, latency.label(), fit),
                equation::quality(fit)
            )),
            None if has_others => equation::no_line(curve, latency),
            None => equation::constant(series, latency),
        };
        let latencies = MetricSelection::default().latencies(curve);
        let mut equations: Vec<String> = if latencies.is_empty() {
            Vec::from_iter(equation::of_cost(curve, Metric::MsgsPerOp))
        } else {
            latencies.into_iter().filter_map(line).collect()
        };
        equations.dedup();
        // A reader who stops at the first line must see the range too.
        if let Some((first, range)) = equations.first_mut().zip(equation::range_of_lines(curve)) {
            *first = format!("{first}; {range}");
        }

        Lines {
            series: &series.name,
            equations,
            cause: curve.cause(),
        }
    }
}

/// Returns whether any series has a line of its median, or of another quantile if its table lacks the median.
pub(crate) fn has_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.curves().iter().any(|curve| {
        curve
            .lines()
            .any(|(quantile, _)| quantile == Quantile::P50 || curve.series().lacks(Quantile::P50))
    })
}

/// Describes the series, or returns `None` if they are so many that a table must show their lines.
pub(crate) fn lines<'a>(conclusions: &'a Conclusions<'_>) -> Option<Vec<Lines<'a>>> {
    let has_lines = has_lines(conclusions);
    let mut all: Vec<Lines<'a>> = conclusions
        .curves()
        .iter()
        .map(|curve| Lines::new(curve, has_lines))
        .collect();
    all.retain(|lines| !lines.equations.is_empty() || lines.cause.is_some());
    (all.len() <= MAX_SERIES).then_some(all)
}

/// Returns whether the sweep has no line because of `--answer-only`.
pub(crate) fn has_skipped_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.runs().is_only_answer() && !has_lines(conclusions.with_lines())
}

pub(crate) fn has_many_lines<'c>(curves: impl IntoIterator<Item = &'c Curve<'c>>) -> bool {
    curves
        .into_iter()
        .filter(|curve| curve.lines().next().is_some())
        .count()
        > MAX_FEW_LINES
}

/// Says how to read the equations: which slope to quote, and which runs they leave out.
pub(crate) fn explanations(selection: &Selection<'_>) -> Vec<String> {
    let mut sentences = Vec::from_iter(on_steady_state(selection));
    let spoiled: usize = (selection.shown.iter())
        .map(|shown| shown.curve.spoiled_runs().count())
        .sum();
    if spoiled > 0 {
        sentences.push(format!(
            "The lines leave out {} that a busy machine has spoiled.",
            count(spoiled, "run")
        ));
    }
    sentences
}

/// Explains the steady state, if its slope differs from that of a median. It is the one to quote, unless it is uncertain,
/// or a remark doubts it.
pub(crate) fn on_steady_state(selection: &Selection<'_>) -> Option<String> {
    const MEANING: &str = "leaves out the last values, whose latencies are cut off";
    let mut with_line = Vec::from_iter(&selection.shown);
    with_line.retain(|shown| shown.curve.shown_steady_fit().is_some());
    if with_line.is_empty() || !selection.metrics().allows(Metric::P50) {
        return None;
    }

    let quotable: Vec<&Series<'_>> = (with_line.iter())
        .filter(|shown| SlopeDoubt::find(&shown.curve).is_none())
        .filter(|shown| {
            (shown.curve.steady_fit())
                .is_some_and(|fit| Rounded::shows_margins(fit) && !fit.is_uncertain())
        })
        .map(|shown| &shown.series)
        .collect();
    let metrics = selection.metrics_of_slopes();
    let subject = if metrics.allows(Metric::SteadyP50) {
        "The steady state"
    } else {
        "The steady state (--y steady)"
    };
    let quoted = match quotable.len() {
        0 => return Some(format!("{subject} {MEANING}.")),
        count if count == with_line.len() => String::new(),
        _ => selection.for_series(&quotable),
    };
    Some(format!(
        "{subject} has the slope to quote{quoted}. It {MEANING}."
    ))
}
