//! The runs, the fitted lines and the legend of one series.

use bench_analysis::conclusions::{Curve, Row};
use bench_analysis::rounding::Rounded;
use bench_analysis::{Fit, Series};
use bench_data::record::{Metric, RunRecord};
use bench_harness::plural::count;

use super::caption::Equation;
use super::{Scales, line};
use crate::plot::PlotInput;
use crate::plot::axes::Axes;
use crate::plot::canvas::Note;
use crate::plot::chart::Chart;
use crate::plot::clipping::ViewRange;
use crate::plot::key::{KeyEntry, KeySymbol};
use crate::plot::limits::LimitLine;
use crate::plot::recommended::{Guide, LABEL_SIZE, Recommended};
use crate::plot::runs::{self, RunPoint};
use crate::plot::shapes::{self, Element, Point, RADIUS};
use crate::plot::style::{self, INK, Look, MUTED};
use crate::sentences::equation;

/// Pixels by which a marker is larger than the one that lies on it.
const OPEN_MARKER_STEP: f64 = 2.4;
/// Further rings are a third as wide, so that the outermost stays clear of an axis's labels.
const WIDE_RINGS: u32 = 2;

/// Labels stay this many pixels away from the centre of the cross for a failed run.
const CROSS_CLEARANCE: f64 = 7.0;

/// The dashes and gaps of the line that joins unfitted runs, in pixels.
const DOTS: (i32, i32) = (2, 4);
const SIDE_LINE_WIDTH: f64 = 1.5;

/// How the runs of a series are drawn.
#[derive(Clone, Copy)]
pub(in crate::plot) struct Markers<'m> {
    pub(crate) look: Look,
    pub(crate) radius: f64,
    pub(crate) open: &'m [OpenMarker],
    pub(crate) max_points: usize,
}

/// A parameter value at which the markers of several series coincide. This series is drawn there larger, and
/// beneath the other markers, so that all of them stay visible.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::plot) struct OpenMarker {
    pub(crate) x: f64,
    /// The number of other markers inside.
    pub(crate) level: u32,
}

impl Markers<'_> {
    pub(crate) fn new(look: Look, max_points: usize) -> Markers<'static> {
        Markers {
            look,
            radius: RADIUS,
            open: &[],
            max_points,
        }
    }

    fn open_at(self, x: f64) -> Option<OpenMarker> {
        self.open.iter().copied().find(|open| open.x == x)
    }

    fn radius_at(self, x: f64) -> f64 {
        let level = self.open_at(x).map_or(0, |open| open.level);
        let narrow = level.saturating_sub(WIDE_RINGS);
        self.radius + OPEN_MARKER_STEP * (f64::from(level - narrow) + f64::from(narrow) / 3.0)
    }

    fn shape(self, at: Point, is_hollow: bool) -> Element {
        let radius = self.radius_at(at.0);
        if is_hollow {
            shapes::open_marker(at, self.look, radius - shapes::OUTLINE / 2.0)
        } else {
            shapes::rimless_marker(at, self.look, radius)
        }
    }
}

pub(in crate::plot) struct LatencyPanel<'a> {
    /// The series of `curve`, perhaps under another name.
    pub(crate) series: &'a Series<'a>,
    pub(crate) curve: &'a Curve<'a>,
    /// In ascending order.
    pub(crate) latencies: Vec<Metric>,
    /// The costs that the user has named, and that have a fitted line. The points of any other are joined.
    pub(crate) fitted_costs: Vec<Metric>,
    pub(crate) recommended: Vec<Recommended>,
    x_range: ViewRange,
}

impl<'a> LatencyPanel<'a> {
    /// Creates a panel for each series of `content`, whose lines are in `curves`.
    pub(super) fn all(content: PlotInput<'a>, curves: &'a [Curve<'a>]) -> Vec<LatencyPanel<'a>> {
        let mut panels = Vec::new();
        for (series, curve) in content.series.iter().zip(curves) {
            let latencies = content.page.latencies(curve);
            let mut recommended = content.recommended.to_vec();
            recommended.retain(|star| star.series == series.name && !star.is_unclear);
            let mut fitted_costs = content.page.metrics.chosen().unwrap_or_default();
            fitted_costs.retain(|&metric| {
                !metric.is_latency()
                    && curve.fit(metric).is_ok()
                    && !curve.is_hidden_by_faults(metric)
            });
            panels.push(LatencyPanel {
                series,
                curve,
                latencies,
                fitted_costs,
                recommended,
                x_range: content.page.x_range,
            });
        }
        panels
    }

    /// Iterates over the runs of the sweep's grid, and then over the follow-up runs that were made after the grid.
    pub(crate) fn records(&self) -> impl Iterator<Item = &'a RunRecord> {
        self.series
            .records
            .iter()
            .chain(self.curve.further())
            .copied()
    }

    pub(crate) fn has_runs(&self) -> bool {
        self.latencies_within(ViewRange::ALL).next().is_some()
    }

    /// Iterates over the x of every mark, including those of failed runs.
    pub(crate) fn xs(&self) -> impl Iterator<Item = f64> {
        self.records().filter_map(|record| self.series.x(record))
    }

    /// Iterates over the latencies within `x_range` that the y axis must cover. Outliers are left out, since they would
    /// squeeze the other points into a narrow strip.
    pub(super) fn latencies_within(&self, x_range: ViewRange) -> impl Iterator<Item = f64> {
        self.latencies.iter().flat_map(move |&latency| {
            let mut runs = self.runs(latency);
            runs.retain(|run| {
                x_range.contains(run.at.0) && !self.outliers(latency).contains(&run.at)
            });
            runs.into_iter().map(|run| run.at.1)
        })
    }

    /// Returns the fitted line that is drawn for `metric`.
    pub(crate) fn line(&self, metric: Metric) -> Option<&'a Fit> {
        if self.fitted_costs.contains(&metric) {
            self.curve.fit(metric).ok()
        } else if self.curve.is_hidden_by_faults(metric) {
            None
        } else {
            self.curve.line(metric)
        }
    }

    /// Draws the fitted line of `metric`, or else a line through its medians.
    pub(crate) fn draw_line(&self, chart: &mut Chart<'_>, metric: Metric, look: Look) {
        match self.line(metric) {
            Some(fit) => line::draw(chart, fit, look),
            None if self.curve.is_hidden_by_faults(metric) && metric.is_latency() => {}
            None => chart.curve(&runs::medians(&self.runs(metric)), look, 2.0),
        }
        self.join_unfitted_runs(chart, metric, look);
    }

    /// Returns the value of `metric` at the right end of its line, or else of its runs.
    pub(crate) fn end_of_line(&self, metric: Metric) -> Option<f64> {
        match self.line(metric) {
            Some(fit) => Some(fit.at(fit.range().end().min(self.x_range.to))),
            None => runs::medians(&self.runs(metric)).last().map(|(_, y)| *y),
        }
    }

    /// Returns the latency whose slope the manual says to quote: the steady state if it is shown, and else the lowest.
    pub(crate) fn latency_to_quote(&self) -> Option<Metric> {
        let steady = Metric::SteadyP50;
        if self.latencies.contains(&steady) && self.line(steady).is_some() {
            Some(steady)
        } else {
            self.latencies.first().copied()
        }
    }

    /// Returns whether `latency` is the steady state, and shares a chart with the median.
    pub(crate) fn is_beside_median(&self, latency: Metric) -> bool {
        latency == Metric::SteadyP50 && self.latencies.contains(&Metric::P50)
    }

    /// Returns the look of `metric`, given the `usual` one in its chart.
    pub(crate) fn look(&self, metric: Metric, usual: Look) -> Look {
        if self.is_beside_median(metric) {
            style::of_steady_state(usual.colour)
        } else {
            usual
        }
    }

    /// Returns a point for each correct run that has `metric`. Beside the median, the steady state has only those of its line.
    pub(crate) fn runs(&self, metric: Metric) -> Vec<RunPoint<'a>> {
        if !self.is_beside_median(metric) {
            return self.points(self.records(), metric);
        }
        let mut runs = self.points(self.series.records.iter().copied(), metric);
        let median = self.curve.line(Metric::P50);
        runs.retain(|run| median.is_none_or(|fit| fit.has_run(run.at.0, run.record)));
        runs
    }

    fn points(
        &self,
        records: impl Iterator<Item = &'a RunRecord>,
        metric: Metric,
    ) -> Vec<RunPoint<'a>> {
        records
            .filter_map(|record| {
                Some(RunPoint {
                    at: (self.series.x(record)?, metric.of(record)?),
                    record,
                })
            })
            .collect()
    }

    /// Names the series, and counts its runs. If the lines leave out runs, counts only the others, and names their range.
    pub(crate) fn title(&self) -> String {
        let mut records: Vec<&RunRecord> = self.records().collect();
        if let Some(fit) = self.shown_fits().find(|fit| fit.left_out() > 0) {
            records.clone_from(&self.series.records);
            records.retain(|record| {
                self.series
                    .x(record)
                    .is_some_and(|x| fit.has_run(x, record))
            });
        }

        let total = records.len();
        let correct = records.iter().filter(|record| record.is_ok()).count();
        let mut runs = if correct == total {
            count(total, "run")
        } else {
            format!("{correct} of {} correct", count(total, "run"))
        };

        if let Some(range) = self.partial_range() {
            runs += &format!(" at {range}");
        }

        let name = &self.series.name;
        if name.ends_with(')') {
            format!("{name}, {runs}")
        } else {
            format!("{name} ({runs})")
        }
    }

    /// Draws the limits, the fitted lines, the runs, and the stars that mark recommended values.
    pub(crate) fn draw(&self, chart: &mut Chart<'_>, scales: &Scales) {
        // Each layer covers those before it: lines, then runs, then labels.
        for limit in &scales.lines {
            limit.draw(chart);
        }
        for guide in self.guides() {
            guide.draw_line(chart);
        }
        let look = |latency| self.look(latency, style::of(latency));
        for &latency in &self.latencies {
            if let Some(fit) = self.banded_line(latency, &chart.axes) {
                line::draw_band(chart, fit, look(latency));
            }
            if let Some(fit) = self.line(latency) {
                line::draw(chart, fit, look(latency));
            }
            self.join_unfitted_runs(chart, latency, look(latency));
        }

        let markers = |latency| Markers::new(look(latency), scales.max_points);
        for &latency in &self.latencies {
            self.draw_rims(chart, latency, markers(latency));
        }
        for &latency in &self.latencies {
            self.draw_runs(chart, latency, markers(latency));
        }
        self.draw_failures(chart);
        for guide in self.guides() {
            guide.draw_star(chart);
        }

        for &latency in &self.latencies {
            self.label_outliers(chart, latency, style::of(latency));
        }
        LimitLine::label_all(&scales.lines, chart);
    }

    /// Returns the line of `latency`, if it has a band in the chart of one series. That of the median would hide a second one.
    fn banded_line(&self, latency: Metric, axes: &Axes) -> Option<&'a Fit> {
        let fit = self.line(latency).filter(|fit| self.is_visible(fit))?;
        (line::has_band(fit, axes) && !self.is_beside_median(latency)).then_some(fit)
    }

    /// Returns whether a part of the line is within the user's range of x.
    fn is_visible(&self, fit: &Fit) -> bool {
        self.x_range.overlaps(fit.range())
    }

    /// Draws a dotted line through the runs outside the range of the fit.
    pub(crate) fn join_unfitted_runs(&self, chart: &mut Chart<'_>, latency: Metric, look: Look) {
        let Some(fit) = self.line(latency) else {
            return;
        };
        if self.is_beside_median(latency) {
            return;
        }

        let mut runs = self.points(self.series.records.iter().copied(), latency);
        runs.retain(|run| !run.record.is_spoiled() && !self.outliers(latency).contains(&run.at));
        let medians = runs::medians(&runs);
        let below = &medians[..medians.partition_point(|(x, _)| x <= fit.range().start())];
        let above = &medians[medians.partition_point(|(x, _)| x < fit.range().end())..];
        for points in [below, above].into_iter().filter(|points| points.len() > 1) {
            chart.curve(
                points,
                Look {
                    dash: Some(DOTS),
                    ..look
                },
                SIDE_LINE_WIDTH,
            );
        }
    }

    /// Returns the recommended values, for a chart that has only this series.
    pub(crate) fn guides(&self) -> Vec<Guide> {
        Guide::all(self.recommended.iter().map(|star| (star, INK)))
    }

    /// Draws the white rims that set the runs off from the lines. All rims of a chart must come before its first marker,
    /// or they cut the markers of nearby runs into fragments.
    pub(crate) fn draw_rims(&self, chart: &mut Chart<'_>, metric: Metric, markers: Markers<'_>) {
        let points: Vec<Point> = self.runs(metric).iter().map(|run| run.at).collect();
        let mut points = chart.thin(&points, markers.max_points);
        points.retain(|at| markers.open_at(at.0).is_none());
        chart.draw(
            points
                .into_iter()
                .map(|at| shapes::rim(at, markers.look, markers.radius)),
        );
    }

    /// Draws a point for each run, which is hollow if the line leaves it out, and a frame around each late one. Call
    /// [`LatencyPanel::draw_rims`] first.
    pub(crate) fn draw_runs(&self, chart: &mut Chart<'_>, metric: Metric, markers: Markers<'_>) {
        let runs = &self.runs(metric);
        let hollow = self.hollow_points(metric);
        let max_points = markers.max_points;
        let points = runs::add_tooltips(chart, runs, max_points, |record| self.tooltip(record));
        for &at in &points {
            chart.avoid_run(at, markers.radius_at(at.0));
        }
        chart.draw(
            points
                .into_iter()
                .map(|at| markers.shape(at, hollow.contains(&at))),
        );

        let late: Vec<Point> = runs
            .iter()
            .filter(|run| run.record.is_late())
            .map(|run| run.at)
            .collect();
        let late = chart.thin(&late, max_points);
        for &at in &late {
            chart.avoid(at, shapes::FRAME_RADIUS);
        }
        chart.draw(late.into_iter().map(shapes::frame));
    }

    /// Describes a run. Runs of different sweeps can have the same settings, so a renamed series adds its name.
    fn tooltip(&self, record: &RunRecord) -> Note {
        let mut note = runs::note(self.series, record);
        if self.series.name != self.curve.series().name {
            note.text = format!("{}\n{}", self.series.name, note.text);
        }
        note
    }

    /// Draws a cross on the x axis for each configuration with a failed run, since a failed run has no value to plot.
    pub(crate) fn draw_failures(&self, chart: &mut Chart<'_>) {
        for row in self.failed_rows() {
            let at = (row.point.x, chart.axes.y.start);
            chart.draw([shapes::failure(at)]);
            chart.avoid(at, CROSS_CLEARANCE);
        }
    }

    /// Labels each recommended parameter value below its star. The value that the user's source code has is labelled
    /// at its point on the highest latency shown, unless it is a recommended value.
    pub(crate) fn label_values(&self, chart: &mut Chart<'_>) {
        if let Some(&highest) = self.latencies.last() {
            self.label_values_on(chart, &self.runs(highest));
        }
    }

    /// Like [`LatencyPanel::label_values`], on the points of any metric.
    pub(crate) fn label_values_on(&self, chart: &mut Chart<'_>, runs: &[RunPoint<'_>]) {
        let as_written = self.curve.as_written();
        let own_x = as_written.and_then(|record| self.series.x(record));

        for star in &self.recommended {
            let owner = if own_x == Some(star.x) { "your " } else { "" };
            let label = format!("{owner}{}", star.label);
            let top = (star.x, chart.axes.y.end);
            if !chart.label(top, f64::INFINITY, &label, LABEL_SIZE, INK) {
                let entry = KeyEntry::new(KeySymbol::Star(INK), label);
                chart.canvas.move_to_legend(entry);
            }
        }

        if let Some(record) = as_written
            && self.recommended.iter().all(|star| own_x != Some(star.x))
            && let Some(median) = runs::medians(runs)
                .into_iter()
                .find(|at| own_x == Some(at.0))
        {
            let value = self.series.axis.label(&record.run);
            // A label that finds no room in the chart goes into the legend.
            if !chart.label(
                median,
                f64::INFINITY,
                &format!("your {value}"),
                LABEL_SIZE,
                MUTED,
            ) {
                chart.canvas.move_to_legend(KeyEntry {
                    symbol: None,
                    text: format!("your code has {value}"),
                });
            }
        }
    }

    pub(crate) fn failed_rows(&self) -> impl Iterator<Item = &'a Row<'a>> {
        self.curve.rows().iter().filter(|row| row.has_failed_run())
    }

    /// Returns the points of the runs that were not used in the fit.
    fn hollow_points(&self, latency: Metric) -> Vec<Point> {
        let Some(fit) = self.line(latency) else {
            return Vec::new();
        };

        let mut unfitted = self.points(self.series.records.iter().copied(), latency);
        unfitted.retain(|run| !fit.has_run(run.at.0, run.record));
        unfitted.extend(self.points(self.curve.further().iter().copied(), latency));
        unfitted.iter().map(|run| run.at).collect()
    }

    /// Returns the equation of a line with its R², or says why the latency has no line.
    pub(crate) fn equation(&self, latency: Metric) -> Equation {
        match self.line(latency) {
            Some(fit) if self.is_visible(fit) => self.equation_of(latency, fit),
            None if self.curve.is_hidden_by_faults(latency) => Equation {
                text: "no line, since the faults hide the slope".to_owned(),
                quality: String::new(),
            },
            Some(_) => Equation {
                text: format!("{}: the line is outside this range", latency.label()),
                quality: String::new(),
            },
            None => Equation {
                text: equation::constant(self.series, latency)
                    .or_else(|| equation::why_no_line(self.curve, latency))
                    .unwrap_or_default(),
                quality: String::new(),
            },
        }
    }

    fn equation_of(&self, metric: Metric, fit: &Fit) -> Equation {
        let text = equation::of_metric(self.series, metric, fit);
        if Rounded::shows_margins(fit) {
            Equation {
                text,
                quality: equation::quality(fit),
            }
        } else {
            Equation {
                text: equation::with_few_runs(text, fit),
                quality: String::new(),
            }
        }
    }

    /// Explains the symbols of a chart with these `axes`.
    pub(crate) fn symbols(&self, axes: &Axes) -> Vec<(KeySymbol, String)> {
        let mut entries = Vec::new();
        if let Some(star) = Recommended::entry(&self.recommended, [self.series]) {
            entries.push((KeySymbol::Star(INK), star.name));
        }
        entries.extend(self.symbol_of_bands(axes));
        entries.extend(self.symbols_of_runs());
        if self.failed_rows().next().is_some() {
            entries.push((KeySymbol::Failed, self.meaning_of_cross().to_owned()));
        }
        entries
    }

    /// Explains the bands, if any is drawn.
    fn symbol_of_bands(&self, axes: &Axes) -> Option<(KeySymbol, String)> {
        let mut banded = self.latencies.clone();
        banded.retain(|&latency| self.banded_line(latency, axes).is_some());
        let colour = match banded[..] {
            [] => return None,
            [only] => style::of(only).colour,
            _ => MUTED,
        };
        Some((KeySymbol::Band(colour), "95 % confidence band".to_owned()))
    }

    /// Iterates over the latencies, and the costs that are drawn with an equation.
    pub(crate) fn metrics(&self) -> impl Iterator<Item = Metric> {
        self.latencies.iter().chain(&self.fitted_costs).copied()
    }

    /// Iterates over the lines that the panel draws.
    pub(crate) fn shown_fits(&self) -> impl Iterator<Item = &Fit> {
        self.metrics().filter_map(|metric| self.line(metric))
    }

    /// Formats the range of the lines, if they leave out runs.
    pub(crate) fn partial_range(&self) -> Option<String> {
        let fit = self.shown_fits().find(|fit| fit.left_out() > 0)?;
        Some(equation::range_with_unit(self.series, fit))
    }

    /// Explains the hollow and the framed markers, if there are any.
    pub(crate) fn symbols_of_runs(&self) -> Vec<(KeySymbol, String)> {
        let mut entries = Vec::new();
        if self
            .metrics()
            .any(|metric| !self.hollow_points(metric).is_empty())
        {
            entries.push((KeySymbol::Hollow, "not fitted".to_owned()));
        }
        if self
            .records()
            .any(|record| record.is_ok() && record.is_late())
        {
            entries.push((KeySymbol::Late, "late run".to_owned()));
        }
        entries
    }

    pub(crate) fn meaning_of_cross(&self) -> &'static str {
        if self.records().all(RunRecord::is_result) {
            "a run failed"
        } else {
            "a run failed or gave no result"
        }
    }

    pub(crate) fn remarks(&self, scales: &Scales) -> Vec<String> {
        let mut remarks = Vec::from_iter(self.outlier_remarks());
        remarks.extend(scales.remarks());
        remarks
    }
}
