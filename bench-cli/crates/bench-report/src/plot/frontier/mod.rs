//! Plots messages per operation against latency. The user's series, which [`curves`] draws, are the subject. The
//! limits and other people's published results are the background.

mod curves;

use std::ops::Range;

use anyhow::ensure;
use bench_analysis::Series;
use bench_analysis::published::{Published, best_known};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::limits::Limits;
use bench_data::spec::names::distinct;

use self::curves::FrontierCurve;
use super::PlotInput;
use super::axes::{self, Axes, Axis};
use super::canvas::Note;
use super::chart::Chart;
use super::key::{KeyEntry, KeySymbol};
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::limits::LimitLine;
use super::multiples::multiples;
use super::page::Page;
use super::recommended::{self, Recommended};
use super::runs::{self, nothing_to_draw};
use super::shapes::{self, Point};
use super::style::{Look, MUTED};

const CHART_HEIGHT: i32 = 360;
/// In a chart narrower than this many pixels, published results are not labelled.
const MIN_WIDTH_FOR_NAMES: i32 = 400;
/// The maximum number of published results that are labelled in a chart.
const MAX_NAMES: usize = 3;
/// The least pixels between a name and the cross of an unnamed result. A closer name would seem to belong to it.
const UNNAMED_CLEARANCE: f64 = 14.0;

/// Draws the plot as SVG, shading the region that meets each set of limits.
///
/// # Errors
/// If no run is ok.
pub(crate) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    let PlotInput { series, page, .. } = content;
    let scene = Scene::new(content)?;
    let latency = Series::latency_name(series);
    // Count the groups of points. In each of up to two charts, every curve has two groups (runs and medians),
    // and every row of panels has one (the grey medians in the background).
    let max_points = runs::points_per_group(4 * scene.curves.len() + 2 * scene.rows.len());
    let subtitle = scene.subtitle(series);
    let mut subtitle: Vec<&str> = subtitle.iter().map(String::as_str).collect();
    subtitle.push(runs::thinning_notice(
        scene.curves.iter().map(|curve| curve.runs.len()),
        max_points,
    ));
    let layout = Layout {
        page,
        title: "Messages against latency",
        subtitle: &subtitle,
        footer: layout::settings(series),
    };
    let width = layout::width(page, layout::COLUMN);
    let chart = (
        width - axes::LEFT,
        layout::height(page, width - axes::LEFT, CHART_HEIGHT),
    );
    // The charts are stacked, so that they fit the column of a post or a paper.
    let rows = scene.latencies.len() as i32;
    let legends: Vec<Legend> = scene
        .rows
        .iter()
        .map(|row| Legend::row(scene.legend(row.clone()), width))
        .collect();
    // The axis of a single chart says as much as its title would.
    let title_height = if rows > 1 { CHART_TITLE } else { 0 };
    let panel_height = title_height + chart.1 + axes::BELOW;
    let height = legends
        .iter()
        .map(|legend| legend.height() + rows * panel_height)
        .sum();
    ensure!(
        height < 20_000,
        "{} series are too many for one plot",
        series.len()
    );
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (width, height),
        |canvas, mut top| {
            for (series, legend) in scene.rows.iter().zip(&legends) {
                legend.draw(canvas, (MARGIN, top));
                top += legend.height();
                for (row, &which) in (0..).zip(&scene.latencies) {
                    let left = MARGIN + axes::LEFT;
                    let top = top + title_height + row * panel_height;
                    if rows > 1 {
                        let title = format!("{} {latency}", which.label());
                        let title = layout::capitalized(&title);
                        layout::chart_title(canvas, (left, top), &title);
                    }
                    let chart = Chart::new(canvas, scene.axes(which, (left, top), chart));
                    scene.draw_panel(
                        &mut FrontierPanel {
                            chart,
                            which,
                            max_points,
                        },
                        series.clone(),
                    );
                }
                top += rows * panel_height;
            }
        },
    ))
}

/// Returns a run's `(latency, messages)`. A latency of 0 becomes 1 ms, because the axis is logarithmic.
fn place(latency: Metric, run: &RunRecord) -> Point {
    let value = |metric: Metric| metric.of(run).unwrap_or_default();
    (value(latency).max(1.0), value(Metric::MsgsPerOp))
}

/// Returns the median or the max of a published result.
fn published_latency(latency: Metric, result: &Published) -> f64 {
    if latency == Metric::Max {
        result.max_ms
    } else {
        result.median_ms
    }
}

/// Returns those of `points` that no other beats in latency and in messages.
fn unbeaten(mut points: Vec<Point>) -> Vec<Point> {
    points.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
    points.dedup_by(|point, faster| point.1 >= faster.1);
    points
}

/// The chart of one latency.
struct FrontierPanel<'a> {
    chart: Chart<'a>,
    which: Metric,
    /// The maximum number of points to draw per group. Larger groups are thinned out.
    max_points: usize,
}

/// The contents of the plot.
struct Scene<'a> {
    curves: Vec<FrontierCurve<'a>>,
    /// For each row of panels, its range of indices in `curves`.
    rows: Vec<Range<usize>>,
    limits: &'a [Limits],
    recommended: &'a [Recommended],
    /// The best published result of each node; empty unless the sweep matches a challenge.
    published: Vec<Published>,
    /// One for each chart.
    latencies: Vec<Metric>,
    page: Page,
}

impl<'a> Scene<'a> {
    fn new(content: PlotInput<'a>) -> anyhow::Result<Scene<'a>> {
        let PlotInput {
            series,
            limits,
            recommended,
            page,
            palette,
            ..
        } = content;
        let latencies = match page.metrics.chosen_latencies() {
            None => vec![Metric::P50, Metric::Max],
            Some(chosen) if chosen.is_empty() => vec![Metric::P50],
            Some(chosen) => chosen,
        };

        let mut curves: Vec<FrontierCurve<'a>> = Vec::new();
        let mut rows = Vec::new();
        for row in multiples(series) {
            let looks = row.iter().zip(palette.looks(row));
            let start = curves.len();
            curves.extend(looks.map(|(series, look)| FrontierCurve::new(series, look, &latencies)));
            rows.push(start..curves.len());
        }
        ensure!(
            curves.iter().any(|curve| !curve.runs.is_empty()),
            nothing_to_draw(series)
        );
        let has_others = page.has_others && !Series::challenges(series).is_empty();
        Ok(Scene {
            curves,
            rows,
            limits,
            recommended,
            published: if has_others { best_known() } else { Vec::new() },
            latencies,
            page,
        })
    }

    /// Returns the published results that have the latency `which`.
    fn published(&self, which: Metric) -> &[Published] {
        if [Metric::P50, Metric::Max].contains(&which) {
            &self.published
        } else {
            &[]
        }
    }

    /// Returns the medians that no other point of their chart beats. If that is true of all, rings would add nothing, and
    /// the result is empty.
    fn front(&self, which: Metric) -> Vec<Point> {
        let medians: Vec<Point> = self
            .curves
            .iter()
            .flat_map(|curve| curve.median_points(which))
            .collect();
        let crosses = (self.published(which).iter())
            .map(|result| (published_latency(which, result), result.msgs_per_op));
        let mut front = unbeaten(medians.iter().copied().chain(crosses).collect());
        front.retain(|point| medians.contains(point));
        if medians.iter().all(|median| front.contains(median)) {
            front.clear();
        }
        front
    }

    /// Returns the lines that explain how to read the plot.
    fn subtitle(&self, series: &[Series<'_>]) -> Vec<String> {
        let joined = series.iter().filter(|series| !series.is_unbatched());
        let words = distinct(joined.map(|series| series.axis.words())).join(" or ");
        let order = if words.is_empty() {
            String::new()
        } else {
            format!(", joined in order of {words}")
        };
        let mut lines = vec![format!(
            "Lower left is better. Small points are runs; large points are medians{order}."
        )];
        let limits_all = |limits: &Limits| {
            self.latencies
                .iter()
                .all(|&latency| limits.bound(latency).is_some())
        };
        if self.latencies.len() > 1 && self.limits.iter().any(limits_all) {
            lines.push(
                "To pass, a configuration must lie in the shaded area of both charts.".to_owned(),
            );
        }
        if self.rows.len() > 1 {
            lines.push("Grey points are the medians of the series in other rows.".to_owned());
        }
        if (self.latencies.iter())
            .any(|&latency| self.curves.iter().any(|curve| curve.has_zero(latency)))
        {
            lines.push("Latencies of 0 are at 1 ms, since a logarithmic axis has no 0.".to_owned());
        }
        lines
    }

    /// Returns the legend entries for a row of panels.
    fn legend(&self, row: Range<usize>) -> Vec<Entry> {
        let curves = self.curves[row]
            .iter()
            .map(|curve| Entry::new(Symbol::Series(curve.look), &curve.series.name));
        let has_rings = self
            .latencies
            .iter()
            .any(|&which| !self.front(which).is_empty());
        let front =
            has_rings.then(|| Entry::new(Symbol::Front, "Pareto front: no other point beats it"));
        let others = (self.latencies.iter())
            .any(|&which| !self.published(which).is_empty())
            .then(|| Entry::new(Symbol::Others, "other people's solutions"));
        let recommended = Recommended::entry(
            self.recommended,
            self.curves.iter().map(|curve| curve.series),
        );
        curves
            .chain(recommended)
            .chain(front)
            .chain(others)
            .collect()
    }

    /// Returns axes that cover every run, published result and latency limit.
    fn axes(&self, which: Metric, (left, top): (i32, i32), (width, height): (i32, i32)) -> Axes {
        let runs = || self.curves.iter().flat_map(|curve| &curve.runs);
        let latencies = runs()
            .map(|run| place(which, run).0)
            .chain(
                self.published(which)
                    .iter()
                    .map(|one| published_latency(which, one)),
            )
            .chain(self.limits.iter().filter_map(|limits| limits.bound(which)));
        // Message counts do not depend on `which`, so both panels get the same y axis.
        let messages = runs().map(|run| place(which, run).1);
        let messages = messages.chain(self.published(which).iter().map(|one| one.msgs_per_op));
        let messages = messages.chain(
            self.limits
                .iter()
                .filter_map(|limits| limits.msgs_per_op())
                .filter(|&limit| limit > 0.0),
        );
        Axes {
            left,
            top,
            width,
            height,
            x: Axis::logarithmic(latencies)
                .within(self.page.x_range)
                .titled(format!("{} (ms)", which.noun())),
            y: Axis::logarithmic(messages)
                .within(self.page.y_range)
                .titled(axes::MESSAGES),
        }
    }

    fn draw_panel(&self, panel: &mut FrontierPanel<'_>, row: Range<usize>) {
        let own = &self.curves[row.clone()];
        let which = panel.which;
        let stars = curves::stars(which, own, self.recommended);
        recommended::reserve(&mut panel.chart, &stars);
        // Draw all lines and points first, so that the labels can be placed around them.
        self.limits
            .iter()
            .for_each(|limits| draw_limits(panel, limits));
        curves::draw_pale(panel, &self.curves[..row.start]);
        curves::draw_pale(panel, &self.curves[row.end..]);
        draw_published(panel, self.published(which));
        curves::draw(panel, own, self.recommended, &self.front(which));

        for limits in self.limits {
            label_limits(panel, limits);
        }
        let names: Vec<&str> = own.iter().map(|curve| curve.series.name.as_str()).collect();
        recommended::draw_stars(&mut panel.chart, &stars, &names);
        curves::label(panel, own, self.recommended);
        if panel.chart.axes.width >= MIN_WIDTH_FOR_NAMES {
            label_published(panel, self.published(which));
        }
    }
}

/// Returns the top right corner of the region that meets the limits, unless they constrain neither axis.
fn corner_of_limits(panel: &FrontierPanel<'_>, limits: &Limits) -> Option<Point> {
    let axes = &panel.chart.axes;
    let latency = limits.bound(panel.which);
    if latency.is_none() && limits.msgs_per_op().is_none() {
        return None;
    }
    let latency = latency.unwrap_or(f64::INFINITY).min(axes.x.end);
    let msgs_per_op = limits
        .msgs_per_op()
        .unwrap_or(f64::INFINITY)
        .min(axes.y.end);
    Some((latency, msgs_per_op))
}

/// Outlines and shades the region that meets the limits.
fn draw_limits(panel: &mut FrontierPanel<'_>, limits: &Limits) {
    let Some(corner) = corner_of_limits(panel, limits) else {
        return;
    };
    let chart = &mut panel.chart;
    let origin = (chart.axes.x.start, chart.axes.y.start);
    let edge = [(origin.0, corner.1), corner, (corner.0, origin.1)];
    chart.draw([shapes::rectangle([origin, corner], MUTED, 0.05)]);
    chart.line(&edge, Look::solid(MUTED), 1.0);
    chart.avoid_line(&edge);
}

/// Labels the region that meets the limits at its corner. If there is no room, the legend gives its edges.
fn label_limits(panel: &mut FrontierPanel<'_>, limits: &Limits) {
    let Some(corner) = corner_of_limits(panel, limits) else {
        return;
    };
    let chart = &mut panel.chart;
    let corner = chart.position(corner);
    let label = format!("{} passes", limits.title());
    if chart.labels.write_in_corner(chart.canvas, corner, &label) {
        return;
    }

    for metric in [panel.which, Metric::MsgsPerOp] {
        for line in LimitLine::all(std::slice::from_ref(limits), metric, MUTED) {
            let entry = KeyEntry::new(KeySymbol::Level(Look::solid(MUTED)), line.label);
            chart.canvas.move_to_legend(entry);
        }
    }
}

/// Draws a cross with a tooltip for each published result, and prevents labels from covering it.
fn draw_published(panel: &mut FrontierPanel<'_>, published: &[Published]) {
    for one in published {
        let at = (published_latency(panel.which, one), one.msgs_per_op);
        panel.chart.draw([shapes::cross(at)]);
        panel.chart.avoid(at, 6.0);
        let Published {
            name,
            language,
            by,
            engine,
            msgs_per_op,
            median_ms,
            max_ms,
            protocol,
            source,
            ..
        } = one;
        let by = if by == "us" {
            "measured with bench-cli"
        } else {
            "published by its author"
        };
        let text = format!(
            "{name} ({language}): {protocol}\nmedian {median_ms}, max {max_ms} ms\n{msgs_per_op} msgs/op, {by}, {engine}\n{source}"
        );
        panel.chart.tooltip(at, &Note { run: None, text });
    }
}

/// Labels the best published results: those with the fewest messages that no other beats in both respects.
fn label_published(panel: &mut FrontierPanel<'_>, published: &[Published]) {
    let which = panel.which;
    let at = |one: &Published| (published_latency(which, one), one.msgs_per_op);
    let front = unbeaten(published.iter().map(at).collect());
    let mut best: Vec<&Published> = published
        .iter()
        .filter(|result| front.contains(&at(result)))
        .collect();
    best.sort_by(|one, other| one.msgs_per_op.total_cmp(&other.msgs_per_op));
    best.truncate(MAX_NAMES);

    for unnamed in published.iter().filter(|result| !best.contains(result)) {
        panel.chart.avoid(at(unnamed), UNNAMED_CLEARANCE);
    }
    for one in best {
        panel
            .chart
            .label(at(one), f64::INFINITY, &one.name, 11, MUTED);
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed, with_loss, with_nodes, with_partitions};
    use bench_data::record::{RunRecord, Status};
    use bench_evidence::challenge::RunLimits;
    use bench_harness::settings::LatencyDistribution;

    use super::*;
    use crate::plot::MetricSelection;
    use crate::plot::canvas::{Canvas, regular, text_width};

    /// Draws the plot with the default limits, those of the challenges.
    fn draw(series: &[Series<'_>], page: Page) -> anyhow::Result<String> {
        let limits: Vec<Limits> = Series::challenges(series).to_vec();
        super::draw(PlotInput {
            limits: &limits,
            page,
            ..PlotInput::of(series)
        })
    }

    #[test]
    fn a_name_does_not_stand_beside_the_cross_of_another_node() {
        let result = |name: &str, median_ms| Published {
            name: name.to_owned(),
            median_ms,
            msgs_per_op: 50.0,
            ..best_known().remove(0)
        };
        // A millisecond is a pixel, so the name would just fit between the two crosses.
        let gap = text_width("fastest", regular(11)) + 15.0;
        let published = [result("fastest", 200.0), result("slower", 200.0 + gap)];
        let axes = Axes {
            left: 0,
            top: 0,
            width: 420,
            height: 200,
            x: Axis::linear(400.0),
            y: Axis::linear(100.0),
        };

        let mut canvas = Canvas::default();
        let mut panel = FrontierPanel {
            chart: Chart::new(&mut canvas, axes),
            which: Metric::P50,
            max_points: 10,
        };
        draw_published(&mut panel, &published);
        label_published(&mut panel, &published);
        assert!(panel.chart.labels.places()[0].left < 200.0);
    }

    #[test]
    fn limits_of_ones_own_have_their_area() {
        let records: Vec<RunRecord> = (1..8).map(|step| with_nodes(5, step * 50, 1)).collect();
        let limits = Limits::from(RunLimits {
            max: Some(std::time::Duration::from_millis(150)),
            ..RunLimits::default()
        });
        let svg = super::draw(PlotInput {
            limits: std::slice::from_ref(&limits),
            ..PlotInput::of(&Series::group(&records))
        })
        .unwrap();
        // Only the chart of the maximum latency shows this limit.
        assert_eq!(svg.matches("max &lt; 150 ms passes").count(), 1, "{svg}");
    }

    #[test]
    fn the_challenge_has_boxes_and_a_few_names_of_others() {
        let records: Vec<RunRecord> = (1..8).map(|step| example(step * 50, 1)).collect();
        let series = Series::group(&records);
        let svg = draw(&series, Page::SCREEN).unwrap();
        assert_eq!(svg, draw(&series, Page::SCREEN).unwrap());
        for word in [
            "3d passes",
            "3e passes",
            "shaded area of both charts",
            "DnMllr",
            "hub, 50 ms, repetition 1",
            ">350 ms</text>",
        ] {
            assert!(svg.contains(word), "{word}");
        }
        let labels = |one: &Published| svg.matches(&format!(">{}</text>", one.name)).count();
        assert!((2..=2 * MAX_NAMES).contains(&best_known().iter().map(labels).sum()));
        assert!(!svg.contains("model"));
    }

    #[test]
    fn another_cluster_is_not_compared_with_the_challenge() {
        let records: Vec<RunRecord> = (1..8).map(|step| with_nodes(5, step * 50, 1)).collect();
        let svg = draw(&Series::group(&records), Page::SCREEN).unwrap();
        assert!(!svg.contains("3d passes") && !svg.contains("DnMllr"));
    }

    #[test]
    fn runs_with_faults_are_compared_with_no_challenge() {
        let uniform = |timeout| {
            example(timeout, 1).with(|record| {
                record.run.settings.latency.distribution = LatencyDistribution::Uniform
            })
        };
        for faulty in [with_partitions, with_loss, uniform] {
            let slower = faulty(400).with(|record| {
                record.stable_mut().max = Some(std::time::Duration::from_millis(600))
            });
            let svg = draw(&Series::group(&[faulty(50), slower]), Page::SCREEN).unwrap();
            for word in ["3d passes", "DnMllr"] {
                assert!(!svg.contains(word), "{word}");
            }
        }
    }

    #[test]
    fn runs_that_failed_are_nothing_to_draw() {
        let failed = failed(50, 1, Status::Crashed);
        assert!(
            draw(&Series::group(&[failed]), Page::SCREEN)
                .unwrap_err()
                .to_string()
                .contains("nothing to draw")
        );
    }

    /// Two noisy runs do not prove that 100 ms is worse than 50 ms, but a reader sees that its median is.
    #[test]
    fn a_configuration_behind_the_front_has_no_ring() {
        let run =
            |(timeout, repetition, max)| bench_data::examples::with_max(timeout, repetition, max);
        let mut records = [(50, 1, 500), (50, 2, 900), (100, 1, 600), (100, 2, 1000)].map(run);
        for record in &mut records {
            record.metrics_mut().msgs_per_op = Some(3.0);
            record.stable_mut().p50 = record.stable_mut().max.map(|max| max / 2);
        }
        let series = Series::group(&records);
        let page = Page::SCREEN.without_others();
        let scene = Scene::new(PlotInput {
            page,
            ..PlotInput::of(&series)
        })
        .unwrap();
        assert_eq!(scene.front(Metric::Max), [(700.0, 3.0)]);
    }

    #[test]
    fn a_point_that_other_settings_or_a_published_node_beat_has_no_ring() {
        let run = |nodes, timeout, messages| {
            with_nodes(nodes, timeout, 1)
                .with(|record| record.metrics_mut().msgs_per_op = Some(messages))
        };
        let rings = |records: &[RunRecord]| {
            let series = Series::group(records);
            let front = Scene::new(PlotInput::of(&series))
                .unwrap()
                .front(Metric::Max);
            Vec::from_iter(front.into_iter().map(|(_, messages)| messages))
        };
        assert_eq!(
            rings(&[run(5, 100, 2.0), run(5, 200, 1.0), run(9, 150, 30.0)]),
            [2.0, 1.0]
        );
        assert_eq!(rings(&[run(25, 4000, 90.0), run(25, 5000, 0.01)]), [0.01]);
    }

    #[test]
    fn a_chosen_latency_gets_the_only_chart() {
        let records: Vec<RunRecord> = (1..8).map(|step| example(step * 50, 1)).collect();
        let series = Series::group(&records);
        for (chosen, title) in [
            (Metric::MsgsPerOp, "median"),
            (Metric::P50, "median"),
            (Metric::P95, "p95"),
        ] {
            let svg = draw(
                &series,
                Page::SCREEN.with_metrics(MetricSelection::new(&[chosen])),
            )
            .unwrap();
            assert_eq!(svg.matches(" latency (ms), log scale<").count(), 1);
            assert!(
                svg.contains(&format!(">{title} latency (ms)")) && !svg.contains("both charts")
            );
        }
    }
}
