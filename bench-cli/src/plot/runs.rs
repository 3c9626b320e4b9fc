//! Runs as points with a note that says which run it is.

use super::canvas::Note;
use super::chart::Chart;
use super::shapes::Point;
use super::style::Look;
use crate::analysis::{Figure, Series, names};
use crate::record::RunRecord;
use crate::spec::names::run_name;
use crate::stats::groups::{Group, Groups};
use crate::stats::median::Spread;

/// A plot has at most about so many points. More take a browser seconds, and cover each other anyway.
const MOST: usize = 1500;

/// A run as a point.
#[derive(Clone, Copy, Debug)]
pub struct RunPoint<'a> {
    /// Its place on the axes.
    pub at: Point,
    /// The run.
    pub record: &'a RunRecord,
}

impl<'a> RunPoint<'a> {
    /// The runs of a series that have this value, for a logarithmic axis, which has no 0.
    pub fn all(series: &'a Series<'_>, figure: Figure) -> Vec<RunPoint<'a>> {
        let runs = series.runs(|record| figure.of(record).filter(|&value| value > 0.0));
        runs.map(|(at, record)| RunPoint { at, record }).collect()
    }
}

/// How many points each of several groups of them may have.
pub fn room(groups: usize) -> usize {
    (MOST / groups.max(1)).max(10)
}

/// What the text above a plot says if a group of points is larger than its room; else empty.
pub fn summarised(groups: impl IntoIterator<Item = usize>, room: usize) -> &'static str {
    if groups.into_iter().any(|points| points > room) {
        "There are too many runs for a point each: of runs that are close together, one is drawn."
    } else {
        ""
    }
}

/// Returns the median of the runs at each x value.
pub fn medians(runs: &[RunPoint<'_>]) -> Vec<Point> {
    let points: Vec<Point> = runs.iter().map(|run| run.at).collect();
    let median = |group: &Group| Some((group.x, Spread::of(group.ys.iter().copied())?.median));
    Groups::of(&points).as_slice().iter().filter_map(median).collect()
}

/// Draws a marker with a tooltip for each run, thinned to `max_points`. Returns the points drawn.
pub fn draw(
    chart: &mut Chart<'_>,
    (look, radius, max_points): (Look, f64, usize),
    runs: &[RunPoint<'_>],
    note: impl Fn(&RunRecord) -> Note,
) -> Vec<Point> {
    let points: Vec<Point> = runs.iter().map(|run| run.at).collect();
    let mut shown = Vec::new();
    for index in chart.thin_indices(&points, max_points) {
        chart.tooltip(points[index], &note(runs[index].record));
        shown.push(points[index]);
    }
    chart.markers(shown.iter().copied(), look, radius);
    shown
}

/// The note on a run.
pub fn note(series: &Series<'_>, record: &RunRecord) -> Note {
    let Series { axis, subject, settings, .. } = series;
    Note {
        run: Some(run_name(axis, subject, settings, &record.run)),
        text: names::describe(settings, record),
    }
}

/// Why there is no plot.
pub fn nothing_to_draw<'a>(series: impl IntoIterator<Item = &'a Series<'a>>) -> String {
    let records: Vec<&RunRecord> =
        series.into_iter().flat_map(|series| series.records.iter().copied()).collect();
    match records.iter().filter(|record| record.is_ok()).count() {
        0 => format!("there is nothing to draw: none of the {} runs is ok", records.len()),
        ok => format!(
            "there is nothing to draw: none of the {ok} ok runs has figures for both axes (a logarithmic one has no 0)"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_subtitle_mentions_thinning_only_if_it_happens() {
        assert!(summarised([10, 51], 50).contains("too many") && summarised([10, 50], 50).is_empty());
    }
}
