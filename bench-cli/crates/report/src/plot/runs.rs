//! Runs as points with a note that says which run it is.

use std::collections::HashSet;

use bench_sweep::analysis::{Figure, Series, names};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::names::run_name;
use bench_sweep::stats::groups::{Group, Groups};
use bench_sweep::stats::median::Spread;

use super::axes::Axes;
use super::canvas::{Canvas, Note, Position};
use super::style::Look;

/// A plot has at most about so many points. More take a browser seconds, and cover each other anyway.
const MOST: usize = 1500;

/// A run as a point.
#[derive(Clone, Copy, Debug)]
pub struct RunPoint<'a> {
    /// Its place on the axes.
    pub at: (f64, f64),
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

/// The places of the points to draw: all if there is room for them, else one in each cell of a grid, so that
/// the outline of all of them stays.
pub fn apart(points: &[Position], room: usize) -> Vec<usize> {
    let mut kept: Vec<usize> = (0..points.len()).collect();
    let mut cell = 1.0;
    while kept.len() > room {
        let mut taken = HashSet::new();
        let cell_of = |(x, y): Position| ((x / cell) as i32, (y / cell) as i32);
        kept.retain(|&place| taken.insert(cell_of(points[place])));
        cell *= 2.0;
    }
    kept
}

/// The medians of runs at each place on the horizontal axis.
pub fn medians(axes: &Axes, runs: &[RunPoint<'_>]) -> Vec<Position> {
    let points: Vec<(f64, f64)> = runs.iter().map(|run| run.at).collect();
    let median = |group: &Group| Some(axes.at(group.x, Spread::of(group.ys.iter().copied())?.median));
    Groups::of(&points).as_slice().iter().filter_map(median).collect()
}

/// Draws a marker of this radius (pixels) for each run, as far as there is `room`.
pub fn draw(
    canvas: &mut Canvas,
    axes: &Axes,
    (look, radius, room): (Look, f64, usize),
    runs: &[RunPoint<'_>],
    note: impl Fn(&RunRecord) -> Note,
) {
    let points: Vec<Position> = runs.iter().map(|run| axes.at(run.at.0, run.at.1)).collect();
    for place in apart(&points, room) {
        canvas.marker(points[place], look, radius);
        canvas.note(points[place], &note(runs[place].record));
    }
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
    fn of_points_that_cover_each_other_one_stays_and_so_do_those_far_away() {
        let mut points: Vec<Position> =
            (0..10_000).map(|place| (f64::from(place % 100), f64::from(place / 100))).collect();
        points.push((40_000.0, 90_000.0));
        let kept = apart(&points, 50);
        assert!(kept.len() <= 50 && kept.contains(&10_000), "{kept:?}");
        assert_eq!(apart(&points[..50], 50).len(), 50);
        assert!(summarised([10, 51], 50).contains("too many") && summarised([10, 50], 50).is_empty());
    }
}
