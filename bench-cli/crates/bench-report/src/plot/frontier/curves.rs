//! The measured runs: a small point per run, a large one for the median of each configuration. Lines join the
//! medians in order of the sweep's x parameter, and a few medians are labelled.

use bench_analysis::Series;
use bench_data::record::{Metric, RunRecord};
use bench_data::stats::median::Spread;
use bench_evidence::spacing::evenly_spaced;

use super::{FrontierPanel, place};
use crate::plot::canvas::RADIUS;
use crate::plot::recommended::Recommended;
use crate::plot::runs::{RunPoint, note};
use crate::plot::shapes::Point;
use crate::plot::style::Look;
use crate::plot::{runs, shapes, style};

/// The radius of a single run's marker.
const RUN_RADIUS: f64 = 1.8;
/// The maximum number of labels per curve. More would hide the curve.
const MAX_LABELS: usize = 5;

/// The runs of one series.
pub(super) struct FrontierCurve<'a> {
    pub(super) series: &'a Series<'a>,
    pub(super) look: Look,
    /// The ok runs that sent messages, sorted by the sweep's x parameter.
    pub(super) runs: Vec<&'a RunRecord>,
}

impl<'a> FrontierCurve<'a> {
    /// Takes the runs that have a place in the charts of all `latencies`.
    pub(super) fn new(
        series: &'a Series<'_>,
        look: Look,
        latencies: &[Metric],
    ) -> FrontierCurve<'a> {
        let is_drawn = |record: &&RunRecord| {
            let has_latencies = latencies.iter().all(|latency| latency.of(record).is_some());
            // A logarithmic axis cannot show 0 messages.
            let has_messages = Metric::MsgsPerOp
                .of(record)
                .is_some_and(|messages| messages > 0.0);
            has_latencies && has_messages && series.x(record).is_some()
        };
        FrontierCurve {
            series,
            look,
            runs: series.records.iter().copied().filter(is_drawn).collect(),
        }
    }

    /// Returns whether any run has a `latency` below 1 ms.
    pub(super) fn has_zero(&self, latency: Metric) -> bool {
        self.runs.iter().any(|run| latency.of(run) < Some(1.0))
    }

    /// Returns whether all runs in the configuration of `run` were correct.
    fn is_correct(&self, run: &RunRecord) -> bool {
        (self.series.x(run)).is_some_and(|x| self.series.at(x).all(RunRecord::is_ok))
    }

    /// Returns each configuration's first run and its median `(latency, messages)`, in order of the sweep's x
    /// parameter.
    fn medians(&self, which: Metric) -> Vec<(&'a RunRecord, Point)> {
        let median = |values: Vec<f64>| Spread::of(values).map(|one| one.median);
        let configuration = |runs: &[&'a RunRecord]| {
            let (latencies, messages) = runs.iter().map(|run| place(which, run)).unzip();
            Some((runs[0], (median(latencies)?, median(messages)?)))
        };
        self.runs
            .chunk_by(|a, b| self.series.x(a) == self.series.x(b))
            .filter_map(configuration)
            .collect()
    }

    pub(super) fn median_points(&self, which: Metric) -> Vec<Point> {
        self.medians(which).into_iter().map(|(_, at)| at).collect()
    }
}

/// Draws the medians of other panels' series in grey, as background.
pub(super) fn draw_pale(panel: &mut FrontierPanel<'_>, curves: &[FrontierCurve<'_>]) {
    let medians: Vec<Point> = curves
        .iter()
        .flat_map(|curve| curve.median_points(panel.which))
        .collect();
    let medians = panel.chart.thin(&medians, panel.max_points);
    for &at in &medians {
        panel.chart.avoid_run(at, RUN_RADIUS);
    }
    panel
        .chart
        .markers(medians, Look::solid(style::PALE), RUN_RADIUS);
}

/// Returns each recommended configuration of `curves`, with its median.
pub(super) fn stars<'r>(
    which: Metric,
    curves: &[FrontierCurve<'_>],
    all: &'r [Recommended],
) -> Vec<(&'r Recommended, Point)> {
    let mut stars = Vec::new();
    for curve in curves {
        for (record, at) in curve.medians(which) {
            stars.extend(
                Recommended::at(all, curve.series, curve.series.x(record)).map(|one| (one, at)),
            );
        }
    }
    stars
}

/// Labels a few medians of each curve with their x parameter. Skips recommended configurations, which already
/// have a label.
pub(super) fn label(
    panel: &mut FrontierPanel<'_>,
    curves: &[FrontierCurve<'_>],
    recommended: &[Recommended],
) {
    /// The maximum label distance in pixels for a curve's end points, which matter most, and for the others.
    const REACH: [f64; 2] = [48.0, 26.0];
    for curve in curves {
        let medians = curve.medians(panel.which);
        let colour = style::darker(curve.look.colour);
        for index in evenly_spaced(medians.len(), MAX_LABELS) {
            let (record, at) = medians[index];
            if Recommended::at(recommended, curve.series, curve.series.x(record)).is_some() {
                continue;
            }
            let label = &curve.series.label(record);
            let reach = REACH[usize::from(index > 0 && index + 1 < medians.len())];
            panel.chart.label(at, reach, label, 13, colour);
        }
    }
}

/// Draws every curve, and marks it as an obstacle that labels must not cover.
pub(super) fn draw(
    panel: &mut FrontierPanel<'_>,
    curves: &[FrontierCurve<'_>],
    recommended: &[Recommended],
    front: &[Point],
) {
    let (chart, which, max_points) = (&mut panel.chart, panel.which, panel.max_points);
    for curve in curves {
        let line = curve.median_points(which);
        chart.curve(&line, curve.look, 1.4);
    }
    for curve in curves {
        let points: Vec<_> = curve
            .runs
            .iter()
            .map(|&record| RunPoint {
                at: place(which, record),
                record,
            })
            .collect();
        runs::draw(
            chart,
            (curve.look, RUN_RADIUS, max_points),
            &points,
            |run| note(curve.series, run),
        );
    }
    for curve in curves {
        let medians = chart.thin(&curve.median_points(which), max_points);
        chart.markers(medians.iter().copied(), curve.look, RADIUS);
        medians.into_iter().for_each(|at| chart.avoid(at, 6.0));
        let has_star = |run: &RunRecord| {
            Recommended::at(recommended, curve.series, curve.series.x(run)).is_some()
        };
        // A star takes the place of the ring, which would cross it.
        let mut ringed = curve.medians(which);
        ringed.retain(|(run, at)| front.contains(at) && curve.is_correct(run) && !has_star(run));
        let ringed: Vec<Point> = ringed.into_iter().map(|(_, at)| at).collect();
        let front = chart.thin(&ringed, max_points);
        chart.draw(front.iter().copied().map(shapes::ring));
        front.into_iter().for_each(|at| chart.avoid(at, 8.0));
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;

    use super::*;

    #[test]
    fn large_points_are_the_medians_of_the_tables() {
        let run = |msgs, max| {
            with_max(100, 1, max).with(|record| record.metrics_mut().msgs_per_op = Some(msgs))
        };
        let records = [run(1.0, 300), run(2.0, 310), run(9.0, 900)];
        let series = Series::group(&records);
        let look = style::of_series(&series)[0];
        let medians = FrontierCurve::new(&series[0], look, &[]).medians(Metric::Max);
        assert_eq!(
            medians.into_iter().map(|(_, at)| at).collect::<Vec<_>>(),
            [(310.0, 2.0)]
        );
    }
}
