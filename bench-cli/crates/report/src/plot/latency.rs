//! Latency against the x parameter (usually the batch timeout): a point per run, and a fitted line with its
//! confidence band per quantile.

use std::ops::Range;

use anyhow::{bail, ensure};

use super::Content;
use super::axes::{self, Axes, Axis};
use super::canvas::{Canvas, RADIUS, bold, regular};
use super::chart::Chart;
use super::layout::{self, Layout, MARGIN};
use super::legend::{Legend, sample};
use super::recommended::{self, Recommended};
use super::runs::{self, RunPoint, note, nothing_to_draw};
use super::shapes::Point;
use super::style::{self, INK, Look, MUTED};
use bench_harness::plural::count;
use bench_sweep::analysis::{Fit, FitError, Series};
use bench_sweep::record::{Quantile, RunRecord};
use bench_sweep::stats::least_squares::Line;
use bench_test::options::durations::milliseconds;

/// Highest first, matching the order of the curves. The 99th percentile is omitted because it would overlap
/// the maximum.
const QUANTILES: [Quantile; 3] = [Quantile::Max, Quantile::P95, Quantile::P50];
const MAX_COLUMNS: usize = 3;
/// Heights in pixels.
const LEGEND_ROW: i32 = 22;
const LEGEND: i32 = 40 + (QUANTILES.len() as i32 + 1) * LEGEND_ROW;
const SHORT_LEGEND: i32 = 56;
const CHART_HEIGHT: i32 = 382;
/// A single panel is wider than each of several.
const WIDE_PANEL: i32 = 800;
const NARROW_PANEL: i32 = 470;
/// Pixels to the right of a chart, for the end of its last label.
const CHART_RIGHT: i32 = 10;
/// Pixels between two rows of panels.
const ROW_GAP: i32 = 18;

/// Draws the plot as SVG, with a panel per series, all on the same axes.
///
/// # Errors
/// If no run is ok.
pub fn draw(Content { series, recommended, page, .. }: Content<'_>) -> anyhow::Result<String> {
    let panels: Vec<LatencyPanel<'_>> = series.iter().map(LatencyPanel::new).collect();
    if panels.iter().all(|panel| panel.curves.iter().all(|curve| curve.runs.is_empty())) {
        bail!(nothing_to_draw(series));
    }
    // The check above found a run, so `series` is not empty.
    let (words, x_title) = (series[0].axis.words(), series[0].axis_title());
    let latency = Series::latency_name(series);
    let title = format!("Latency against {words}");
    let line = format!(
        "Points are runs. Lines are least squares: latency = k · {words} + b; bands and ± are 95 % confidence."
    );
    let linear = match series[0].axis_unit() {
        "" => "linear".to_owned(),
        unit => format!("linear ({unit})"),
    };
    let max_points = runs::points_per_group(panels.len() * QUANTILES.len());
    let layout = Layout {
        page,
        title: &title,
        subtitle: &[
            &line,
            "Dashed: where the linear fit does not hold (lack-of-fit test on repetitions).",
            runs::thinning_notice(
                panels.iter().flat_map(|panel| &panel.curves).map(|curve| curve.runs.len()),
                max_points,
            ),
        ],
        footer: layout::settings(series),
    };
    let per_row = if page.width().is_some() { 1 } else { MAX_COLUMNS };
    let columns = panels.len().min(per_row) as i32;
    let rows = panels.len().div_ceil(per_row) as i32;
    let width = layout::width(page, if columns == 1 { WIDE_PANEL } else { NARROW_PANEL });
    let chart_height = layout::height(page, width - axes::LEFT, CHART_HEIGHT);
    // A paper's column is too narrow for the table of fits, which belongs in the figure's caption.
    let fits = if page.width().is_some() { SHORT_LEGEND } else { LEGEND };
    let legend = fits + Recommended::entry(recommended, series).map_or(0, |_| LEGEND_ROW);
    let height = legend + chart_height + axes::BELOW;
    let size = (columns * (width + MARGIN) - MARGIN, rows * (height + ROW_GAP) - ROW_GAP);
    ensure!(size.1 < 20_000, "{} series are too many for one plot", panels.len());
    let (x, y) = axes_around(&panels);
    Ok(layout.draw(size, |canvas, top| {
        for (index, panel) in panels.iter().enumerate() {
            let (column, row) = ((index % per_row) as i32, (index / per_row) as i32);
            let (left, top) = (MARGIN + column * (width + MARGIN), top + row * (height + ROW_GAP));
            // The panels of a row share a vertical axis, so one title is enough.
            let y = if column == 0 { y.clone().titled(format!("{latency} (ms)")) } else { y.clone() };
            match page.width() {
                Some(_) => panel.draw_short_legend(canvas, (left, top)),
                None => panel.draw_legend(canvas, (left, top), &linear),
            }
            let star = Recommended::entry(recommended, [panel.series]);
            Legend::column(star).draw(canvas, (left, top + fits - LEGEND_ROW / 2));
            let axes = Axes {
                left: left + axes::LEFT,
                top: top + legend,
                width: width - axes::LEFT - CHART_RIGHT,
                height: chart_height,
                x: x.clone().titled(x_title.as_str()),
                y,
            };
            let mut chart = Chart::new(canvas, axes);
            panel.draw_chart(&mut chart, max_points);
            let curves = || panel.curves.iter().map(|curve| &*curve.runs);
            curves().for_each(|runs| chart.avoid_line(&runs::medians(runs)));
            // Stars go on the first curve, the maximum, because the limits apply to it.
            let runs: Vec<_> = curves().map(|runs| (panel.series, runs)).collect();
            recommended::mark(&mut chart, recommended, &runs);
        }
    }))
}

/// Returns x and y axes from 0 that cover every run.
fn axes_around(panels: &[LatencyPanel<'_>]) -> (Axis, Axis) {
    let runs = || panels.iter().flat_map(|panel| &panel.curves).flat_map(|curve| &curve.runs);
    let x = runs().map(|run| run.at.0).fold(0.0, f64::max);
    let y = runs().map(|run| run.at.1).fold(0.0, f64::max);
    (Axis::linear(x), Axis::linear(y))
}

/// The curves of one series.
struct LatencyPanel<'a> {
    title: String,
    series: &'a Series<'a>,
    curves: Vec<FittedCurve<'a>>,
}

/// One quantile of one series.
struct FittedCurve<'a> {
    quantile: Quantile,
    runs: Vec<RunPoint<'a>>,
    fit: Result<Fit, FitError>,
}

impl<'a> LatencyPanel<'a> {
    fn new(series: &'a Series<'_>) -> LatencyPanel<'a> {
        let ok = series.records.iter().filter(|record| record.is_ok()).count();
        let runs = match series.records.len() {
            all if all == ok => count(all, "run"),
            all => format!("{ok} of {} ok", count(all, "run")),
        };
        let curves = QUANTILES.into_iter().map(|quantile| FittedCurve::new(series, quantile)).collect();
        LatencyPanel { title: format!("{} ({runs})", series.name), series, curves }
    }

    fn draw_chart(&self, chart: &mut Chart<'_>, max_points: usize) {
        for curve in &self.curves {
            curve.draw_band(chart);
        }
        for curve in &self.curves {
            curve.draw_line(chart);
        }
        // Draw the maximum last, so that the nearby 95th percentile does not cover it.
        for curve in self.curves.iter().rev() {
            let note = |record: &RunRecord| note(self.series, record);
            runs::draw(chart, (curve.look(), RADIUS, max_points), &curve.runs, note);
        }
    }

    /// Draws the series' name and a key to the quantiles above the chart.
    fn draw_short_legend(&self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        canvas.write((x, y + 10), &self.title, bold(14), INK);
        let mut at = x;
        for curve in &self.curves {
            sample(canvas, (at, y + 34), curve.look());
            canvas.write((at + 52, y + 34), curve.quantile.name(), regular(14), INK);
            at += 100;
        }
    }

    /// Draws the table of fits above the chart, where it cannot cover a point.
    fn draw_legend(&self, canvas: &mut Canvas, (x, y): (i32, i32), range: &str) {
        let [sample_x, name, k, b, r, linear] = [0, 54, 104, 214, 332, 396].map(|offset| x + offset);
        canvas.write((x, y + 14), &self.title, bold(17), INK);
        let header = y + 40;
        for (at, label) in [(k, "slope k"), (b, "intercept b (ms)"), (r, "R²"), (linear, range)] {
            canvas.write((at, header), label, regular(13), MUTED);
        }
        for (line, curve) in (1..).zip(&self.curves) {
            let middle = header + line * LEGEND_ROW;
            sample(canvas, (sample_x, middle), curve.look());
            canvas.write((name, middle), curve.quantile.name(), bold(14), INK);
            match &curve.fit {
                Ok(Fit { line: fit, .. }) => {
                    let slope = format!("{:.2} ± {:.2}", fit.slope, fit.slope_margin());
                    let intercept = format!("{:.0} ± {:.0}", fit.intercept, fit.intercept_margin());
                    canvas.write((k, middle), &slope, regular(14), INK);
                    canvas.write((b, middle), &intercept, regular(14), INK);
                    canvas.write((r, middle), &format!("{:.4}", fit.r_squared), regular(14), INK);
                    canvas.write((linear, middle), &curve.linear_range_text(), regular(14), INK);
                }
                Err(error) => canvas.write((k, middle), &error.to_string(), regular(13), MUTED),
            }
        }
    }
}

impl<'a> FittedCurve<'a> {
    fn new(series: &'a Series<'_>, quantile: Quantile) -> FittedCurve<'a> {
        let runs = series.runs(|record| record.latency(quantile).map(milliseconds));
        let runs = runs.map(|(at, record)| RunPoint { at, record }).collect();
        FittedCurve { quantile, runs, fit: Fit::of(series, quantile) }
    }

    fn look(&self) -> Look {
        style::of(self.quantile)
    }

    /// Returns the x range of the runs. The fitted line is not extrapolated beyond it.
    fn range(&self) -> Range<f64> {
        let xs = || self.runs.iter().map(|run| run.at.0);
        xs().fold(f64::INFINITY, f64::min)..xs().fold(0.0, f64::max)
    }

    /// Returns the x range in which the fit is linear. Without a lack-of-fit test, that is the whole range.
    fn linear_range(&self) -> Range<f64> {
        let Ok(fit) = &self.fit else { return self.range() };
        match &fit.linear {
            _ if fit.lack_of_fit.is_none_or(|test| test.accepts()) => self.range(),
            Some((range, _)) => *range.start()..*range.end(),
            None => 0.0..0.0,
        }
    }

    /// Formats the linear range for the table of fits.
    fn linear_range_text(&self) -> String {
        let tested = self.fit.as_ref().is_ok_and(|fit| fit.lack_of_fit.is_some());
        match self.linear_range() {
            _ if !tested => "–".to_owned(),
            Range { start, end } if start < end => format!("{start:.0}–{end:.0}"),
            _ => "nowhere".to_owned(),
        }
    }

    fn draw_band(&self, chart: &mut Chart<'_>) {
        const STEPS: i32 = 60;
        let Ok(Fit { line: fit, .. }) = &self.fit else { return };
        let Range { start, end } = self.range();
        let xs = || (0..=STEPS).map(|step| start + (end - start) * f64::from(step) / f64::from(STEPS));
        let edge =
            |sign: f64| -> Vec<Point> { xs().map(|x| (x, fit.at(x) + sign * fit.band_margin(x))).collect() };
        chart.band([&edge(1.0), &edge(-1.0)], self.look().colour, 0.16);
    }

    fn draw_line(&self, chart: &mut Chart<'_>) {
        const DASHED: Option<(i32, i32)> = Some((5, 4));
        let Ok(Fit { line: fit, .. }) = &self.fit else { return };
        let (all, linear_range) = (visible(self.range(), fit, &chart.axes), self.linear_range());
        let look = self.look();
        let dashed = Look { dash: DASHED, ..look };
        let segments = if linear_range.start < linear_range.end {
            vec![
                (all.start..linear_range.start.min(all.end), dashed),
                (linear_range.start.max(all.start)..linear_range.end.min(all.end), look),
                (linear_range.end.max(all.start)..all.end, dashed),
            ]
        } else {
            vec![(all, dashed)]
        };
        for (Range { start, end }, look) in
            segments.into_iter().filter(|(segment, _)| segment.start < segment.end)
        {
            chart.line(&[start, end].map(|x| (x, fit.at(x))), look, 2.0);
        }
    }
}

/// Returns the part of the x `range` in which the line is within the y axis.
fn visible(range: Range<f64>, line: &Line, axes: &Axes) -> Range<f64> {
    if line.slope == 0.0 {
        return range;
    }
    let crossings = [axes.y.start, axes.y.end].map(|y| (y - line.intercept) / line.slope);
    let [low, high] = if line.slope > 0.0 { crossings } else { [crossings[1], crossings[0]] };
    range.start.max(low)..range.end.min(high)
}

#[cfg(test)]
mod tests {
    use super::*;
    use node::StrategyKind;

    use bench_sweep::examples::example;
    use bench_sweep::examples::{failed, of_strategy, with_max};
    use bench_sweep::record::Status;

    #[test]
    fn the_same_rows_give_the_same_picture() {
        let records: Vec<RunRecord> = (1..8).map(|step| example(step * 50, 1)).collect();
        let series = Series::group(&records);
        let svg = draw(Content::of(&series)).unwrap();
        assert_eq!(svg, draw(Content::of(&series)).unwrap());
        assert!(svg.starts_with("<svg width=\"856\""), "{}", &svg[..80]);
        for word in ["slope k", "batch timeout (ms)", "stable latency (ms)", "hub (7 runs)", "25 nodes"] {
            assert!(svg.contains(word), "{word}");
        }
    }

    /// Two runs per timeout, with a maximum latency of about `latency(timeout)`.
    fn swept(latency: impl Fn(u64) -> u64) -> Vec<RunRecord> {
        let run =
            |timeout, repetition| with_max(timeout, repetition, latency(timeout) + u64::from(repetition));
        [200, 400, 600, 800, 1000].into_iter().flat_map(|timeout| [1, 2].map(|n| run(timeout, n))).collect()
    }

    #[test]
    fn a_line_is_solid_where_it_fits_alone() {
        let max = |records: &[RunRecord]| {
            let series = Series::group(records);
            let panel = LatencyPanel::new(&series[0]);
            (panel.curves[0].linear_range(), panel.curves[0].linear_range_text())
        };
        assert_eq!(max(&swept(|timeout| timeout + 100)), (200.0..1000.0, "200–1000".to_owned()));
        let bent = swept(|timeout| if timeout < 800 { timeout + 100 } else { 3 * timeout });
        assert_eq!(max(&bent), (200.0..600.0, "200–600".to_owned()));
        let nowhere = swept(|timeout| 500 + timeout / 200 % 2 * 1000);
        assert_eq!(max(&nowhere).1, "nowhere");
        let single: Vec<RunRecord> = bent.iter().step_by(2).cloned().collect();
        assert_eq!(max(&single), (200.0..1000.0, "–".to_owned()));
    }

    #[test]
    fn the_maximum_is_drawn_over_all_else() {
        let svg = draw(Content::of(&Series::group(&swept(|timeout| timeout + 200)))).unwrap();
        let colour = |quantile| style::of(quantile).colour.to_string();
        let last = |quantile| svg.rfind(&colour(quantile)).unwrap();
        assert!(last(Quantile::P50) < last(Quantile::P95) && last(Quantile::P95) < last(Quantile::Max));
    }

    #[test]
    fn each_series_has_its_panel() {
        let failed = failed(400, 1, Status::TimedOut);
        let records = [example(50, 1), example(100, 1), failed, of_strategy(StrategyKind::Tree, 50)];
        let svg = draw(Content::of(&Series::group(&records))).unwrap();
        assert!(svg.contains("hub (2 of 3 runs ok)") && svg.contains("tree (1 run)"));
        assert!(svg.contains("a fit needs at least 3 usable runs; there are 2"));
    }

    #[test]
    fn runs_that_failed_are_nothing_to_draw() {
        let error =
            draw(Content::of(&Series::group(&[failed(50, 1, Status::Crashed)]))).unwrap_err().to_string();
        assert_eq!(error, "there is nothing to draw: none of the 1 runs is ok");
    }
}
