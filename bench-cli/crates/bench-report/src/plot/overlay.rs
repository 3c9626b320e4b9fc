//! Two or more sweeps on the same axes: median and maximum latency, and each cost, against their horizontal axis.

use anyhow::bail;

use super::Content;
use super::axes::{self, Axes, Axis};
use super::canvas::{Note, RADIUS};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::levels::Levels;
use super::limits::LimitLine;
use super::page::Page;
use super::recommended;
use super::rename::{self, Rename};
use super::runs::{self, RunPoint, note};
use super::style::{self, Look};
use bench_harness::plural::count;
use bench_sweep::analysis::conclusions::ranking::COSTS;
use bench_sweep::analysis::{MetricDef, Series};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::Limits;

/// The height of each chart on a screen, in pixels.
const HEIGHT: i32 = 230;
/// The height of each chart in a column of a paper, at which all fit on a page.
const HEIGHT_ON_PAPER: i32 = 175;
/// The metrics of the first charts. Those of [`COSTS`] follow.
const LATENCIES: &[&MetricDef] = &[MetricDef::MEDIAN, MetricDef::MAX];

/// Draws the named sweeps as SVG.
///
/// # Errors
/// If no run is ok.
pub fn draw(sweeps: &[(String, Vec<Series<'_>>)]) -> anyhow::Result<String> {
    draw_on(Page::SCREEN, &[], sweeps)
}

/// Like [`draw`], on `page` and with renamed series.
///
/// # Errors
/// As [`draw`] and [`rename::across_sweeps`].
pub fn draw_on(
    page: Page,
    renames: &[Rename],
    sweeps: &[(String, Vec<Series<'_>>)],
) -> anyhow::Result<String> {
    let all = sweeps
        .iter()
        .flat_map(|(_, series)| series)
        .zip(rename::across_sweeps(renames, sweeps)?);
    let series: Vec<Series<'_>> = all
        .map(|(one, name)| Series {
            name,
            ..one.clone()
        })
        .collect();
    render(
        Content {
            page,
            ..Content::of(&series)
        },
        sweeps,
    )
}

/// Draws `content`, whose series are those of `sweeps` under their final names.
pub(super) fn render(
    Content {
        series: all,
        limits,
        recommended,
        page,
    }: Content<'_>,
    sweeps: &[(String, Vec<Series<'_>>)],
) -> anyhow::Result<String> {
    let (levels, series) = Levels::split(all);
    let series = &series[..];
    let is_measured = |metric: &&'static MetricDef| {
        series
            .iter()
            .any(|series| !RunPoint::all(series, *metric).is_empty())
    };
    let metrics: Vec<&'static MetricDef> = LATENCIES
        .iter()
        .chain(COSTS)
        .copied()
        .filter(is_measured)
        .collect();
    let curves: Vec<SweepCurve<'_>> = all
        .iter()
        .zip(looks(sweeps))
        .filter(|(series, _)| !levels.contains(series))
        .map(|(series, look)| SweepCurve::new(series, look, &metrics))
        .collect();
    if metrics.is_empty() {
        bail!("there is nothing to draw: no run of these sweeps passed");
    }
    let mut lines: Vec<Vec<LimitLine>> = Vec::new();
    for &metric in &metrics {
        let of_limits = LimitLine::all(limits, metric, style::MUTED).into_iter();
        lines.push(
            of_limits
                .chain(levels.lines(metric, "", style::INK))
                .collect(),
        );
    }
    let max_points = runs::points_per_group(curves.len() * metrics.len());
    let sizes = curves.iter().flat_map(|curve| &curve.charts).map(Vec::len);
    let title = format!("Latency and cost against {}", curves[0].series.axis.words());
    let total_width = layout::width(page, layout::COLUMN);
    let layout = Layout {
        page,
        title: &title,
        subtitle: &[
            "Points are runs; lines join the medians.",
            runs::thinning_notice(sizes, max_points),
        ],
        footer: layout::settings(series),
    };
    let entries = curves.iter().map(SweepCurve::entry).chain(levels.entries());
    let legend = Legend::row(
        entries.chain(recommended::Recommended::entry(recommended, series)),
        total_width,
    );
    // The charts are stacked, so that they can be read on a phone and in a column of a paper.
    let left = MARGIN + axes::LEFT;
    let width = total_width - axes::LEFT;
    let height = if page.width().is_some() {
        HEIGHT_ON_PAPER
    } else {
        HEIGHT
    };
    let row_height = CHART_TITLE + height + axes::BELOW;
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (
            total_width,
            legend.height() + metrics.len() as i32 * row_height,
        ),
        |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            let top = top + legend.height() + CHART_TITLE;
            for (index, (title, x, y)) in charts(&curves, &metrics, limits, &lines, page)
                .into_iter()
                .enumerate()
            {
                let axes = Axes {
                    left,
                    top: top + index as i32 * row_height,
                    width,
                    height,
                    x,
                    y,
                };
                layout::chart_title(canvas, (left, axes.top), &title);
                let mut chart = Chart::new(canvas, axes);
                lines[index].iter().for_each(|line| line.draw(&mut chart));
                for curve in &curves {
                    curve.draw(&mut chart, (index, max_points));
                }
                let runs: Vec<_> = curves
                    .iter()
                    .map(|curve| (curve.series, &*curve.charts[index]))
                    .collect();
                // A line's label must lie on it, whereas that of a star can move away.
                recommended::avoid_runs(&mut chart, runs.iter().flat_map(|(_, runs)| *runs));
                recommended::reserve(&mut chart, &recommended::locate(recommended, &runs));
                LimitLine::label_all(&lines[index], &mut chart);
                recommended::mark(&mut chart, recommended, &runs);
            }
        },
    ))
}

/// Gives each series of each sweep a look of its own. If sweeps with several series have too many, a series keeps its look
/// in all sweeps, and dashes tell the sweeps apart: the first is dashed, and the last is solid.
fn looks(sweeps: &[(String, Vec<Series<'_>>)]) -> Vec<Look> {
    const EARLIER: [(i32, i32); 4] = [(6, 4), (2, 3), (14, 4), (3, 8)];
    let mut distinct: Vec<&Series<'_>> = Vec::new();
    for series in sweeps.iter().flat_map(|(_, series)| series) {
        if distinct.iter().all(|other| other.name != series.name) {
            distinct.push(series);
        }
    }
    let of_series = style::of_series(distinct.iter().copied());
    let look = |index: usize, series: &Series<'_>| {
        let own = distinct
            .iter()
            .position(|other| other.name == series.name)
            .unwrap_or_default();
        Look {
            dash: (index + 1 < sweeps.len()).then_some(EARLIER[index % EARLIER.len()]),
            ..of_series[own]
        }
    };
    let all = sweeps
        .iter()
        .enumerate()
        .flat_map(|(index, (_, series))| series.iter().map(move |one| (index, one)));
    let count = all.clone().count();
    if count > style::MAX_COLOURS && count > sweeps.len() {
        return all.map(|(index, series)| look(index, series)).collect();
    }
    // The other plots of these sweeps choose the same colours.
    let coloured = style::of_series(all.map(|(_, series)| series));
    coloured
        .into_iter()
        .map(|look| Look { dash: None, ..look })
        .collect()
}

/// Returns the title and axes of each chart, which cover its runs and its `lines`.
fn charts(
    curves: &[SweepCurve<'_>],
    metrics: &[&MetricDef],
    limits: &[Limits],
    lines: &[Vec<LimitLine>],
    page: Page,
) -> Vec<(String, Axis, Axis)> {
    let first = curves[0].series;
    let runs = curves
        .iter()
        .flat_map(|curve| curve.charts.iter().flatten());
    let x = Axis::of_parameter(runs.map(|run| run.at.0), page).titled(first.axis_title());
    let latency = Series::latency_name(std::slice::from_ref(first));
    let mut charts = Vec::new();
    for (index, metric) in metrics.iter().enumerate() {
        let runs = curves.iter().flat_map(|curve| &curve.charts[index]);
        let values = runs
            .map(|run| run.at.1)
            .chain(lines[index].iter().map(|line| line.value))
            .collect();
        charts.push(if LATENCIES.contains(metric) {
            let highest_limit = limits
                .iter()
                .filter_map(|limits| limits.goal().bound(metric))
                .reduce(f64::max);
            let y = latency_axis(values, highest_limit).titled(format!("{latency} (ms)"));
            (format!("{} {latency}", metric.label), x.clone(), y)
        } else {
            (
                metric.label.to_owned(),
                x.clone(),
                cost_axis(values).titled(metric.label),
            )
        });
    }
    charts
}

/// Returns an axis that is logarithmic if the slowest runs would press the limits into its lower half.
fn latency_axis(values: Vec<f64>, highest_limit: Option<f64>) -> Axis {
    if highest_limit.is_some_and(|limit| values.iter().any(|value| *value > 2.0 * limit)) {
        Axis::logarithmic(values)
    } else {
        Axis::spanning(values)
    }
}

/// Returns an axis that is logarithmic if the costliest design would flatten the others.
fn cost_axis(values: Vec<f64>) -> Axis {
    const MAX_LINEAR_RATIO: f64 = 20.0;
    let lowest = values.iter().copied().fold(f64::INFINITY, f64::min);
    if values
        .iter()
        .any(|value| *value > MAX_LINEAR_RATIO * lowest)
    {
        Axis::logarithmic(values)
    } else {
        Axis::spanning(values)
    }
}

/// A series of one of the sweeps.
struct SweepCurve<'a> {
    series: &'a Series<'a>,
    look: Look,
    /// The points of each chart.
    charts: Vec<Vec<RunPoint<'a>>>,
}

impl<'a> SweepCurve<'a> {
    fn new(series: &'a Series<'_>, look: Look, metrics: &[&'static MetricDef]) -> SweepCurve<'a> {
        SweepCurve {
            series,
            look,
            charts: metrics
                .iter()
                .map(|metric| RunPoint::all(series, *metric))
                .collect(),
        }
    }

    fn entry(&self) -> Entry {
        let remark = count(self.charts[0].len(), "run");
        Entry {
            symbol: Symbol::Series(self.look),
            name: self.series.name.clone(),
            remark,
        }
    }

    fn draw(&self, chart: &mut Chart<'_>, (index, max_points): (usize, usize)) {
        let runs = &self.charts[index];
        chart.line(&runs::medians(runs), self.look, 2.2);
        chart.avoid_line(&runs::medians(runs));
        // Runs of different sweeps can have the same settings, so the tooltip names the sweep.
        let text = |record: &RunRecord| {
            format!("{}\n{}", self.series.name, note(self.series, record).text)
        };
        let note = |record: &RunRecord| Note {
            run: None,
            text: text(record),
        };
        runs::draw(chart, (self.look, RADIUS - 0.5, max_points), runs, note);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bench_sweep::examples::example;
    use bench_sweep::examples::{failed, with_max};
    use bench_sweep::record::Status;

    #[test]
    fn every_sweep_is_a_curve_in_both_panels() {
        let slower = |timeout| with_max(timeout, 1, 900);
        let [before, after] = [[example(50, 1), example(400, 1)], [slower(50), slower(400)]];
        let sweeps = [
            ("before".to_owned(), Series::group(&before)),
            ("after".to_owned(), Series::group(&after)),
        ];
        let svg = draw(&sweeps).unwrap();
        for word in [
            "hub (before)",
            "hub (after)",
            "median stable latency",
            "max stable latency",
            "max 900 ms",
            "msgs/op",
        ] {
            assert!(svg.contains(word), "{word}");
        }
        let failed = [failed(50, 1, Status::Crashed)];
        assert!(draw(&[("x".to_owned(), Series::group(&failed))]).is_err());
    }

    #[test]
    fn designs_of_one_name_have_different_colours_beside_the_limits() {
        let records = [example(50, 1), example(400, 1)];
        let sweeps = ["a", "b"].map(|name| (name.to_owned(), Series::group(&records)));
        assert_ne!(looks(&sweeps)[0].colour, looks(&sweeps)[1].colour);
        let series = [sweeps[0].1[0].clone(), sweeps[1].1[0].clone()];
        let limits = &bench_sweep::spec::Limits::CHALLENGES[1..];
        let svg = render(
            Content {
                limits,
                ..Content::of(&series)
            },
            &sweeps,
        )
        .unwrap();
        for label in [
            ">3e: median &lt; 1000 ms<",
            ">3e: max &lt; 2000 ms<",
            ">3e: msgs/op &lt; 20<",
        ] {
            assert!(svg.contains(label), "{label}");
        }
    }

    #[test]
    fn other_workloads_have_the_latencies_of_operations() {
        let mut records = [example(50, 1)];
        records[0].run.settings.workload = "kafka".parse().unwrap();
        let svg = draw(&[("log".to_owned(), Series::group(&records))]).unwrap();
        assert!(svg.contains("median operation latency") && !svg.contains("stable latency"));
    }

    #[test]
    fn designs_of_one_name_can_be_told_apart_however_many() {
        let records = [example(50, 1), example(400, 1)];
        for count in [6, 8, 20] {
            let sweeps = vec![(String::new(), Series::group(&records)); count];
            let looks = looks(&sweeps);
            for (index, look) in looks.iter().enumerate() {
                assert!(!looks[..index].contains(look), "{looks:?}");
                assert!(
                    count > 8
                        || looks[..index]
                            .iter()
                            .all(|other| other.colour != look.colour)
                );
            }
        }
    }
}
