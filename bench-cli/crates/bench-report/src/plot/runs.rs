//! Runs as points with tooltips.

use bench_analysis::{Series, names};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::names::run_name;
use bench_data::stats::groups::{Group, Groups};
use bench_data::stats::median::Spread;

use super::canvas::Note;
use super::chart::Chart;
use super::shapes::Point;
use super::style::Look;

/// The approximate maximum number of points per plot. More would take a browser seconds to render, and would
/// overlap anyway.
const MAX_POINTS: usize = 1500;

#[derive(Clone, Copy, Debug)]
pub(crate) struct RunPoint<'a> {
    /// The run's data coordinates.
    pub(crate) at: Point,
    pub(crate) record: &'a RunRecord,
}

impl<'a> RunPoint<'a> {
    /// Returns the runs of a series whose `metric` is positive, as a logarithmic axis requires.
    pub(crate) fn all(series: &'a Series<'_>, metric: Metric) -> Vec<RunPoint<'a>> {
        // A batcher changes no body, so its bytes are not those of a node that batches.
        if metric == Metric::BytesPerOp && series.is_forecast() {
            return Vec::new();
        }
        let runs = series.runs(|record| metric.of(record).filter(|&value| value > 0.0));
        runs.map(|(at, record)| RunPoint { at, record }).collect()
    }
}

/// Divides [`MAX_POINTS`] among `groups` groups of points.
pub(crate) fn points_per_group(groups: usize) -> usize {
    (MAX_POINTS / groups.max(1)).max(10)
}

/// Returns a subtitle line saying that some points are omitted, if any size in `groups` exceeds `max_points`.
/// Otherwise returns an empty string.
pub(crate) fn thinning_notice(
    groups: impl IntoIterator<Item = usize>,
    max_points: usize,
) -> &'static str {
    if groups.into_iter().any(|points| points > max_points) {
        "Too many runs to draw: nearby runs share one point."
    } else {
        ""
    }
}

/// Returns the median of the runs at each x value.
pub(crate) fn medians(runs: &[RunPoint<'_>]) -> Vec<Point> {
    let points: Vec<Point> = runs.iter().map(|run| run.at).collect();
    let median = |group: &Group| Some((group.x, Spread::of(group.ys.iter().copied())?.median));
    Groups::of(&points)
        .as_slice()
        .iter()
        .filter_map(median)
        .collect()
}

/// Draws a marker with a tooltip for each run, thinned to `max_points`, and keeps later labels off the markers.
pub(crate) fn draw(
    chart: &mut Chart<'_>,
    (look, radius, max_points): (Look, f64, usize),
    runs: &[RunPoint<'_>],
    note: impl Fn(&RunRecord) -> Note,
) {
    let shown = add_tooltips(chart, runs, max_points, note);
    for &at in &shown {
        chart.avoid_run(at, radius);
    }
    chart.markers(shown, look, radius);
}

/// Gives up to `max_points` of the runs a tooltip, and returns their points.
pub(super) fn add_tooltips(
    chart: &mut Chart<'_>,
    runs: &[RunPoint<'_>],
    max_points: usize,
    note: impl Fn(&RunRecord) -> Note,
) -> Vec<Point> {
    let points: Vec<Point> = runs.iter().map(|run| run.at).collect();
    let mut shown = Vec::new();
    for index in chart.thin_indices(&points, max_points) {
        chart.tooltip(points[index], &note(runs[index].record));
        shown.push(points[index]);
    }
    shown
}

/// Returns the tooltip of a run.
pub(crate) fn note(series: &Series<'_>, record: &RunRecord) -> Note {
    let Series {
        axis,
        subject,
        settings,
        ..
    } = series;
    Note {
        run: Some(run_name(axis, subject, settings, &record.run)),
        text: names::describe(settings, record),
    }
}

/// Returns the error message for series without any drawable run.
pub(crate) fn nothing_to_draw<'a>(series: impl IntoIterator<Item = &'a Series<'a>>) -> String {
    let records: Vec<&RunRecord> = series
        .into_iter()
        .flat_map(|series| series.records.iter().copied())
        .collect();
    match records.iter().filter(|record| record.is_ok()).count() {
        0 => format!(
            "there is nothing to draw: none of the {} runs passed",
            records.len()
        ),
        ok => format!(
            "there is nothing to draw: none of the {ok} passed runs has values for both axes \
             (a logarithmic axis cannot show 0)"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_subtitle_mentions_thinning_only_if_it_happens() {
        assert!(
            !thinning_notice([10, 51], 50).is_empty() && thinning_notice([10, 50], 50).is_empty()
        );
    }
}
