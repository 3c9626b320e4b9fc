//! Latency against the x parameter (usually the batch timeout): a point per run, and a fitted line with its
//! confidence band per quantile.

use std::ops::Range;

use anyhow::{bail, ensure};
use bench_harness::plural::count;
use bench_runner::options::durations::milliseconds;
use bench_sweep::analysis::caveat::Caveat;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::{Fit, FitError, Metric, Series};
use bench_sweep::record::{Quantile, RunRecord};
use bench_sweep::spec::Limits;
use bench_sweep::stats::least_squares::Line;

use super::axes::{self, Axes, Axis};
use super::canvas::{RADIUS, bold, shortened};
use super::chart::Chart;
use super::key::{INDENT, KeyRow, KeySymbol};
use super::layout::{self, Layout, MARGIN};
use super::levels::Levels;
use super::limits::LimitLine;
use super::page::Page;
use super::recommended::{self, Recommended};
use super::runs::{self, RunPoint, note, nothing_to_draw};
use super::shapes::{self, Point};
use super::style::{self, INK, Look};
use super::verdicts::Strip;
use super::{Content, side_by_side};
use crate::sentences::equation::{constant, equation, range_of_lines};

/// The quantiles to plot, highest first to match the order of the curves. The 99th percentile is omitted
/// because it would overlap the maximum.
const QUANTILES: [Quantile; 3] = [Quantile::Max, Quantile::P95, Quantile::P50];
/// The pixels of a dash and of a gap, where a line does not hold.
const DASH: (i32, i32) = (5, 4);
const MAX_COLUMNS: usize = 3;
/// The height of one row of the legend, in pixels.
const LEGEND_ROW: i32 = 23;
const CHART_HEIGHT: i32 = 420;
/// Pixels to the right of a chart, for the end of its last label.
const CHART_RIGHT: i32 = 10;
/// Pixels between two rows of panels.
const ROW_GAP: i32 = 18;
/// A limit that exceeds the highest latency by more than this factor is only named above the chart,
/// because extending the axis that far would flatten the curves.
const MAX_LIMIT_FACTOR: f64 = 1.25;

/// Draws the plot as SVG, with a panel per series, all on the same axes. `curves` have the lines of the series.
///
/// # Errors
/// If no run is ok.
pub(crate) fn render(
    content: Content<'_>,
    curves: &[Curve<'_>],
    levels: &Levels<'_>,
) -> anyhow::Result<String> {
    let Content {
        series,
        limits,
        recommended,
        page,
    } = content;
    if side_by_side::applies(series) {
        return side_by_side::draw(
            content,
            "Latency",
            &[Metric::P50, Metric::P95, Metric::Max].map(Metric::def),
        );
    }

    let panels: Vec<LatencyPanel<'_>> = series
        .iter()
        .zip(curves)
        .map(|(series, curve)| LatencyPanel::new(series, curve, content))
        .collect();
    if panels
        .iter()
        .all(|panel| panel.curves.iter().all(|curve| curve.runs.is_empty()))
    {
        bail!(nothing_to_draw(series));
    }

    // The check above found a run, so `series` is not empty.
    let words = series[0].axis.words();
    let x_title = series[0].axis_title();
    let latency = Series::latency_name(series);
    let title = format!("Latency against {words}");
    let max_points = runs::points_per_group(panels.len() * QUANTILES.len());
    let (x, y, limits, above) = axes_around(&panels, limits, levels);

    let layout = Layout {
        page,
        title: &title,
        subtitle: &[
            "Points are runs. Lines are least squares; bands and ± are 95 % confidence.",
            if x.is_logarithmic() {
                "The logarithmic axis makes straight lines look curved."
            } else {
                ""
            },
            runs::thinning_notice(
                panels
                    .iter()
                    .flat_map(|panel| &panel.curves)
                    .map(|curve| curve.runs.len()),
                max_points,
            ),
        ],
        footer: layout::settings(series),
    };

    let per_row = if page.width().is_some() {
        1
    } else {
        MAX_COLUMNS
    };
    let columns = panels.len().min(per_row) as i32;
    let rows = panels.len().div_ceil(per_row) as i32;
    let width = layout::width(page, layout::COLUMN);
    let chart_height = layout::height(page, width - axes::LEFT, CHART_HEIGHT);

    let equations: Vec<Vec<KeyRow>> = panels
        .iter()
        .map(|panel| panel.equations(width - INDENT, page))
        .collect();
    let symbols: Vec<Vec<KeyRow>> = panels
        .iter()
        .map(|panel| panel.symbols(recommended, &above, width - INDENT))
        .collect();

    let legend = height_of(&equations) + 3 * LEGEND_ROW / 2;
    let strip = panels[0].strip.height();
    let above_symbols = legend + chart_height + strip + axes::BELOW;
    let height = above_symbols + height_of(&symbols);
    let size = (
        columns * (width + MARGIN) - MARGIN,
        rows * (height + ROW_GAP) - ROW_GAP,
    );
    ensure!(
        size.1 < 20_000,
        "{} series are too many for one plot",
        panels.len()
    );

    let mut shown = layout::runs_of(series);
    shown.extend(curves.iter().flat_map(Curve::further));
    Ok(layout.draw_runs(&shown, size, |canvas, top| {
        for (index, panel) in panels.iter().enumerate() {
            let column = (index % per_row) as i32;
            let row = (index / per_row) as i32;
            let left = MARGIN + column * (width + MARGIN);
            let top = top + row * (height + ROW_GAP);
            // The panels of a row share a vertical axis, so one title is enough.
            let y = if column == 0 {
                y.clone().titled(format!("{latency} (ms)"))
            } else {
                y.clone()
            };

            canvas.write(
                (left, top + 12),
                &shortened(&panel.title, bold(16), width.into()),
                bold(16),
                INK,
            );
            for (line, row) in (1..).zip(&equations[index]) {
                row.draw(canvas, (left, top + 14 + line * LEGEND_ROW));
            }
            for (line, row) in (0..).zip(&symbols[index]) {
                row.draw(
                    canvas,
                    (
                        left,
                        top + above_symbols + LEGEND_ROW / 2 + line * LEGEND_ROW,
                    ),
                );
            }

            let axes = Axes {
                left: left + axes::LEFT,
                top: top + legend,
                width: width - axes::LEFT - CHART_RIGHT,
                height: chart_height,
                x: x.clone(),
                y,
            };
            axes.write_x_title(canvas, &x.clone().titled(x_title.as_str()), strip);

            let mut chart = Chart::new(canvas, axes);
            panel.strip.draw_guides(&mut chart);
            for limit in &limits {
                limit.draw(&mut chart);
            }
            panel.draw_chart(&mut chart, max_points);

            for curve in &panel.curves {
                chart.avoid_line(&runs::medians(&curve.runs));
            }
            let points = panel
                .curves
                .iter()
                .flat_map(|curve| curve.runs.iter().chain(&curve.further));
            recommended::avoid_runs(&mut chart, points);
            panel.strip.draw(&mut chart);
            LimitLine::label_all(&limits, &mut chart);
        }
    }))
}

/// Returns the pixels that the longest of the panels' `keys` needs.
fn height_of(keys: &[Vec<KeyRow>]) -> i32 {
    keys.iter().map(Vec::len).max().unwrap_or_default() as i32 * LEGEND_ROW
}

/// Returns x and y axes that cover 0 and every run. Also returns two lists of limits and levels: those
/// that fit on the y axis, and those too high to draw.
fn axes_around(
    panels: &[LatencyPanel<'_>],
    limits: &[Limits],
    levels: &Levels<'_>,
) -> (Axis, Axis, Vec<LimitLine>, Vec<LimitLine>) {
    let points: Vec<Point> = panels
        .iter()
        .flat_map(|panel| &panel.curves)
        .flat_map(|curve| curve.runs.iter().chain(&curve.further))
        .map(|run| run.at)
        .collect();

    let y = points.iter().map(|point| point.1).fold(0.0, f64::max);
    let mut lines = Vec::new();
    for (metric, quantile) in [(Metric::P50, Quantile::P50), (Metric::Max, Quantile::Max)] {
        let colour = style::of(quantile).colour;
        lines.extend(LimitLine::all(limits, metric, colour));
        lines.extend(levels.lines(metric.def(), &format!("{} ", quantile.label()), colour));
    }

    let (near, above): (Vec<_>, Vec<_>) = lines
        .into_iter()
        .partition(|line| line.value <= MAX_LIMIT_FACTOR * y);
    let y = near.iter().map(|line| line.value).fold(y, f64::max);
    (
        Axis::of_parameter(points.iter().map(|point| point.0)),
        Axis::linear(y),
        near,
        above,
    )
}

/// The curves of one series.
struct LatencyPanel<'a> {
    title: String,
    series: &'a Series<'a>,
    curves: Vec<FittedCurve<'a>>,
    strip: Strip<'a>,
    /// Where the lines hold.
    range: Option<String>,
}

/// One quantile of one series.
struct FittedCurve<'a> {
    quantile: Quantile,
    runs: Vec<RunPoint<'a>>,
    /// The runs that were made after those of the grid. They are drawn hollow, and are not fitted.
    further: Vec<RunPoint<'a>>,
    fit: Result<Fit, FitError>,
}

impl<'a> LatencyPanel<'a> {
    fn new(series: &'a Series<'_>, curve: &Curve<'a>, content: Content<'a>) -> LatencyPanel<'a> {
        let ok = series
            .records
            .iter()
            .filter(|record| record.is_ok())
            .count();
        let total = series.records.len();
        let runs = if ok == total {
            count(total, "run")
        } else {
            format!("{ok} of {} correct", count(total, "run"))
        };

        let mut quantiles: Vec<Quantile> = QUANTILES
            .into_iter()
            .filter(|quantile| !series.lacks(*quantile))
            .collect();
        if series.lacks(Quantile::Max) && !series.lacks(Quantile::P99) {
            quantiles.insert(0, Quantile::P99);
        }
        let curves = quantiles
            .into_iter()
            .map(|quantile| FittedCurve::new(series, quantile, curve))
            .collect();
        let strip = Strip::new(series, curve, content.limits, content.recommended);

        let name = &series.name;
        let title = if name.ends_with(')') {
            format!("{name}, {runs}")
        } else {
            format!("{name} ({runs})")
        };

        LatencyPanel {
            title,
            series,
            curves,
            strip,
            range: range_of_lines(curve),
        }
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
            let mut points =
                runs::draw(chart, (curve.look(), RADIUS, max_points), &curve.runs, note);
            points.retain(|(x, _)| curve.fit.as_ref().is_ok_and(|fit| !fit.range().contains(x)));
            points.extend(runs::draw(
                chart,
                (curve.look(), RADIUS, max_points),
                &curve.further,
                note,
            ));
            chart.draw(
                points
                    .into_iter()
                    .map(|at| shapes::hole(at, curve.look(), RADIUS)),
            );
        }
    }

    /// Says where the lines hold, and whether they are uncertain. Only the lowest quantile's caveat is shown.
    fn remark(&self) -> String {
        let doubt = self.curves.iter().rev().find_map(|curve| {
            let caveat = Caveat::of(self.series, curve.quantile, curve.fit.as_ref().ok()?)?;
            match caveat {
                Caveat::Off { .. } => None,
                _ => Some(format!("{}: {caveat}", curve.quantile.label())),
            }
        });
        let has_dashes = self.curves.iter().any(|curve| !curve.dashed().is_empty());

        let mut parts: Vec<String> = self.range.iter().cloned().collect();
        if has_dashes {
            parts.push("dashed where over 10 % off the runs".to_owned());
        }
        parts.extend(doubt);
        parts.join("; ")
    }

    /// Lays out the equations within `width` pixels.
    fn equations(&self, width: i32, page: Page) -> Vec<KeyRow> {
        let mut curves: Vec<(Look, String, String)> = Vec::new();
        for curve in &self.curves {
            let (text, remark) = match &curve.fit {
                Ok(fit) => (
                    equation(self.series, curve.quantile, fit),
                    format!("R² = {:.4}", fit.line.r_squared),
                ),
                Err(error) => match constant(self.series, curve.quantile) {
                    Some(text) => (text, String::new()),
                    None => (curve.quantile.label().to_owned(), error.to_string()),
                },
            };

            // The fits of all quantiles usually fail for the same reason, so show it only once.
            let is_repeated =
                curve.fit.is_err() && curves.iter().any(|(.., earlier)| *earlier == remark);
            curves.push((
                curve.look(),
                text,
                if is_repeated { String::new() } else { remark },
            ));
        }

        let mut rows = KeyRow::equations(&curves, (width, page));
        let remark = self.remark();
        if !remark.is_empty() {
            rows.extend(KeyRow::wrapped(None, &remark, "", width));
        }
        rows
    }

    /// Lays out the other symbols within `width` pixels, and names the limits that lie `above` the chart.
    fn symbols(&self, recommended: &[Recommended], above: &[LimitLine], width: i32) -> Vec<KeyRow> {
        let verdicts = self.strip.key();
        let mut entries: Vec<(KeySymbol, &str)> = verdicts
            .iter()
            .map(|(symbol, text)| (*symbol, text.as_str()))
            .collect();
        let has_hollow = self.curves.iter().any(|curve| {
            !curve.further.is_empty() || curve.fit.as_ref().is_ok_and(|fit| fit.left_out() > 0)
        });
        if has_hollow {
            entries.push((KeySymbol::Hollow, "not fitted"));
        }
        let star = Recommended::entry(recommended, [self.series]);
        if let Some(star) = &star {
            entries.push((KeySymbol::Star, star.name.as_str()));
        }

        let mut rows = KeyRow::side_by_side(entries.into_iter(), width);
        if !above.is_empty() {
            let labels: Vec<&str> = above.iter().map(|limit| limit.label.as_str()).collect();
            rows.extend(KeyRow::wrapped(
                None,
                "",
                &format!("above the chart: {}", labels.join("; ")),
                width,
            ));
        }
        rows
    }
}

impl<'a> FittedCurve<'a> {
    fn new(series: &'a Series<'_>, quantile: Quantile, curve: &Curve<'a>) -> FittedCurve<'a> {
        let runs = series.runs(|record| record.latency(quantile).map(milliseconds));
        let runs = runs.map(|(at, record)| RunPoint { at, record }).collect();

        let further = curve
            .further()
            .iter()
            .filter(|record| record.is_ok())
            .filter_map(|&record| {
                let at = (series.x(record)?, milliseconds(record.latency(quantile)?));
                Some(RunPoint { at, record })
            })
            .collect();

        FittedCurve {
            quantile,
            runs,
            further,
            fit: curve.fits()[quantile as usize].1.clone(),
        }
    }

    fn look(&self) -> Look {
        let holds_nowhere = self.fit.as_ref().is_ok_and(|fit| fit.holds().is_empty());
        Look {
            dash: if holds_nowhere { Some(DASH) } else { None },
            ..style::of(self.quantile)
        }
    }

    /// Returns the parts of the fitted range in which the line holds.
    fn solid(&self) -> impl Iterator<Item = Range<f64>> {
        self.fit
            .iter()
            .flat_map(Fit::holds)
            .map(|part| *part.start()..*part.end())
    }

    /// Returns the parts of the fitted range in which the line does not hold.
    fn dashed(&self) -> Vec<Range<f64>> {
        let Ok(fit) = &self.fit else {
            return Vec::new();
        };
        let starts = [*fit.range().start()]
            .into_iter()
            .chain(self.solid().map(|part| part.end));
        let ends = self
            .solid()
            .map(|part| part.start)
            .chain([*fit.range().end()]);
        starts
            .zip(ends)
            .map(|(start, end)| start..end)
            .filter(|part| !part.is_empty())
            .collect()
    }

    /// Draws the confidence band where the line holds. Elsewhere it would not contain the true latency.
    fn draw_band(&self, chart: &mut Chart<'_>) {
        let Ok(fit) = &self.fit else { return };
        // The band of an uncertain line would fill the chart.
        if fit.is_uncertain() {
            return;
        }

        let line = &fit.line;
        for part in self.solid() {
            let xs = steps(part, &chart.axes.x);
            let upper = band_edge(line, &xs, 1.0);
            let lower = band_edge(line, &xs, -1.0);
            chart.band([&upper, &lower], self.look().colour, 0.16);
        }
    }

    fn draw_line(&self, chart: &mut Chart<'_>) {
        let Ok(Fit { line, .. }) = &self.fit else {
            return;
        };
        let dashed = self.dashed().into_iter().map(|part| (part, Some(DASH)));
        for (part, dash) in self.solid().map(|part| (part, None)).chain(dashed) {
            let part = visible(part, line, &chart.axes);
            if part.is_empty() {
                continue;
            }

            let xs = if chart.axes.x.is_logarithmic() {
                steps(part, &chart.axes.x)
            } else {
                vec![part.start, part.end]
            };
            let points: Vec<Point> = xs.into_iter().map(|x| (x, line.at(x))).collect();
            chart.line(
                &points,
                Look {
                    dash,
                    ..self.look()
                },
                2.0,
            );
            chart.avoid_line(&points);
        }
    }
}

/// Returns the upper edge of the confidence band if `sign` is 1, and the lower edge if it is -1.
fn band_edge(line: &Line, xs: &[f64], sign: f64) -> Vec<Point> {
    xs.iter()
        .map(|&x| (x, line.at(x) + sign * line.band_margin(x)))
        .collect()
}

/// Returns the ends of `range`, and between them enough x for a smooth curve on `axis`.
fn steps(range: Range<f64>, axis: &Axis) -> Vec<f64> {
    const STEPS: u32 = 60;
    let between = axis
        .steps(STEPS)
        .filter(|&x| range.start < x && x < range.end);
    [range.start]
        .into_iter()
        .chain(between)
        .chain([range.end])
        .collect()
}

/// Returns the part of the x `range` in which the line is within the y axis.
fn visible(range: Range<f64>, line: &Line, axes: &Axes) -> Range<f64> {
    if line.slope == 0.0 {
        return range;
    }
    let crossings = [axes.y.start, axes.y.end].map(|y| (y - line.intercept) / line.slope);
    let [low, high] = if line.slope > 0.0 {
        crossings
    } else {
        [crossings[1], crossings[0]]
    };
    range.start.max(low)..range.end.min(high)
}

/// Draws latency with lines through all runs as SVG, with a panel per series, all on the same axes.
///
/// # Errors
/// If no run is ok.
pub fn draw(content: Content<'_>) -> anyhow::Result<String> {
    render(content, content.conclusions().curves(), &Levels::default())
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{Conclusions, FitRange};
    use bench_sweep::examples::{example, failed, of_strategy, with_max};
    use bench_sweep::record::Status;
    use node::StrategyKind;

    use super::*;

    #[test]
    fn the_same_rows_give_the_same_picture() {
        let records: Vec<RunRecord> = (1..8).map(|step| example(step * 50, 1)).collect();
        let series = Series::group(&records);
        let svg = draw(Content::of(&series)).unwrap();
        assert_eq!(svg, draw(Content::of(&series)).unwrap());
        assert!(svg.starts_with("<svg width=\"616\""), "{}", &svg[..80]);
        for word in [
            "median = (0.500 ± 0.000) · timeout + (200 ± 0) ms",
            "batch timeout (ms)",
            "stable latency (ms)",
            "hub (7 runs)",
            "25 nodes",
        ] {
            assert!(svg.contains(word), "{word}");
        }
    }

    /// Two runs per timeout, with a maximum latency of about `latency(timeout)`.
    fn swept(latency: impl Fn(u64) -> u64) -> Vec<RunRecord> {
        let run = |timeout, repetition| {
            with_max(
                timeout,
                repetition,
                latency(timeout) + u64::from(repetition),
            )
        };
        [200, 400, 600, 800, 1000]
            .into_iter()
            .flat_map(|timeout| [1, 2].map(|n| run(timeout, n)))
            .collect()
    }

    #[test]
    fn the_equation_and_its_range_are_shown_at_every_width() {
        let bent = swept(|timeout| {
            if timeout < 800 {
                timeout + 100
            } else {
                3 * timeout
            }
        });
        let series = Series::group(&bent);
        let paper = |mm| Page::paper(mm, None, false).unwrap();
        for page in [Page::SCREEN, paper(140.0), paper(84.0)] {
            let conclusions =
                Conclusions::from_series(series.clone(), "200..600".parse().unwrap(), &[]);
            let svg = render(
                Content {
                    page,
                    ..Content::of(&series)
                },
                conclusions.curves(),
                &Levels::default(),
            )
            .unwrap();
            for text in ["max = (1.0", "fitted on 200–600 ms<", ">not fitted<"] {
                assert!(svg.contains(text), "{page:?}: {text}");
            }
        }
    }

    #[test]
    fn an_uncertain_line_has_no_band() {
        let bands = |middle_ms| {
            let records = [(100, 900), (200, middle_ms), (400, 2100)]
                .map(|(timeout, ms)| with_max(timeout, 1, ms));
            draw(Content::of(&Series::group(&records)))
                .unwrap()
                .matches("<polygon")
                .count()
        };
        assert!(bands(1100) < bands(1301));
    }

    #[test]
    fn a_line_that_fits_nowhere_says_so() {
        let svg = draw(Content::of(&Series::group(&swept(|timeout| {
            500 + timeout / 200 % 2 * 1000
        }))))
        .unwrap();
        assert!(
            svg.matches(">a line fits poorly; dashed").count() == 1 && !svg.contains("not fitted")
        );
    }

    #[test]
    fn a_line_is_dashed_only_where_it_is_off() {
        let records = swept(|timeout| if timeout == 200 { 1400 } else { 5 * timeout });
        let series = Series::group(&records);
        let conclusions = Conclusions::from_series(series.clone(), FitRange::ALL, &[]);
        let parts = |quantile| {
            let curve = FittedCurve::new(&series[0], quantile, &conclusions.curves()[0]);
            (curve.solid().collect::<Vec<_>>(), curve.dashed())
        };
        assert_eq!(parts(Quantile::P50), (vec![200.0..1000.0], vec![]));
        assert_eq!(
            parts(Quantile::Max),
            (vec![400.0..1000.0], vec![200.0..400.0])
        );
    }

    #[test]
    fn a_constant_latency_is_named() {
        let records = [50, 100, 200].map(|timeout| with_max(timeout, 1, 99));
        assert!(
            draw(Content::of(&Series::group(&records)))
                .unwrap()
                .contains(">max: 99 ms in every run<")
        );
    }

    #[test]
    fn the_remarks_of_the_legend_form_a_column() {
        let svg = draw(Content::of(&Series::group(&swept(|timeout| {
            12 * timeout + 2000
        }))))
        .unwrap();
        let xs: Vec<_> = svg
            .lines()
            .filter(|line| line.contains(">R² = "))
            .map(|line| line.split('"').nth(1))
            .collect();
        assert_eq!(xs, [xs[0]; 3]);
    }

    #[test]
    fn limits_are_drawn_or_named() {
        let records = [50, 100, 200].map(|timeout| example(timeout, 1));
        let svg = draw(Content {
            limits: &Limits::CHALLENGES,
            ..Content::of(&Series::group(&records))
        })
        .unwrap();
        for text in [
            ">3d: median &lt; 400 ms<",
            "above the chart: 3e: median &lt; 1000 ms; 3d: max &lt; 600 ms; 3e: max",
        ] {
            assert!(svg.contains(text), "{text}");
        }
    }

    #[test]
    fn the_star_lies_on_the_axis_above_the_verdicts() {
        let records = swept(|timeout| 3 * timeout);
        let (series, limits) = (Series::group(&records), &Limits::CHALLENGES[1..]);
        let recommended = Recommended::all(&series, limits);
        let svg = draw(Content {
            limits,
            recommended: &recommended,
            ..Content::of(&series)
        })
        .unwrap();
        for text in [">3e<", ">passes<", ">misses or fails<", ">200 ms for 3e<"] {
            assert!(svg.contains(text), "{text}");
        }
        // Three timeouts pass, and the legend has a sample.
        assert_eq!(svg.matches(&style::GREEN.to_string()).count(), 4);
    }

    #[test]
    fn the_chart_has_more_room_than_all_text_around_it() {
        let records = swept(|timeout| if timeout == 200 { 1400 } else { 5 * timeout });
        let series = Series::group(&records);
        let limits = &Limits::CHALLENGES[1..];
        let recommended = Recommended::all(&series, limits);
        let svg = draw(Content {
            limits,
            recommended: &recommended,
            ..Content::of(&series)
        })
        .unwrap();
        let height: i32 = svg.split('"').nth(3).unwrap().parse().unwrap();
        assert!(2 * (CHART_HEIGHT + axes::BELOW) > height, "{height}");
    }

    #[test]
    fn the_maximum_is_drawn_over_all_else() {
        let svg = draw(Content::of(&Series::group(&swept(|timeout| timeout + 200)))).unwrap();
        let colour = |quantile| style::of(quantile).colour.to_string();
        let last = |quantile| svg.rfind(&colour(quantile)).unwrap();
        assert!(
            last(Quantile::P50) < last(Quantile::P95) && last(Quantile::P95) < last(Quantile::Max)
        );
    }

    #[test]
    fn each_series_has_its_panel() {
        let failed = failed(400, 1, Status::TimedOut);
        let records = [
            example(50, 1),
            example(100, 1),
            failed,
            of_strategy(StrategyKind::Tree, 50),
        ];
        let svg = draw(Content::of(&Series::group(&records))).unwrap();
        assert!(svg.contains("hub (2 of 3 runs correct)") && svg.contains("tree (1 run)"));
        assert!(svg.contains("a fit needs at least 3 usable runs; there are 2"));
    }

    #[test]
    fn runs_that_failed_are_nothing_to_draw() {
        let error = draw(Content::of(&Series::group(&[failed(
            50,
            1,
            Status::Crashed,
        )])))
        .unwrap_err()
        .to_string();
        assert_eq!(error, "there is nothing to draw: none of the 1 runs passed");
    }

    #[test]
    fn the_subtitle_counts_late_runs() {
        let records = [
            example(50, 1),
            example(100, 1),
            bench_sweep::examples::late(200, 1),
        ];
        let svg = draw(Content::of(&Series::group(&records))).unwrap();
        assert!(svg.contains("1 of 3 runs was late"));

        let svg = draw(Content::of(&Series::group(&records[..2]))).unwrap();
        assert!(!svg.contains(" late "));
    }
}
