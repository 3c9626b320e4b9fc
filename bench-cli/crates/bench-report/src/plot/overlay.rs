//! Two or more sweeps on the same axes: median and maximum stable latency, and messages, against the batch
//! timeout.

use anyhow::bail;

use super::axes::{self, Axes, Axis};
use super::canvas::{Note, RADIUS};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::page::Page;
use super::rename::{self, Rename};
use super::runs::{self, RunPoint, note};
use super::style::{self, Look};
use bench_harness::plural::count;
use bench_sweep::analysis::{Metric, Series};
use bench_sweep::record::RunRecord;

/// The size of each chart in pixels.
const CHART: (i32, i32) = (420, 420);
/// The height of each chart in a column of a paper, at which all three fit on a page.
const STACKED_HEIGHT: i32 = 175;
/// The metric of each chart.
const METRICS: [Metric; 3] = [Metric::P50, Metric::Max, Metric::MsgsPerOp];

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
    let all = || sweeps.iter().flat_map(|(_, series)| series);
    let curves: Vec<SweepCurve<'_>> = rename::across_sweeps(renames, sweeps)?
        .into_iter()
        .zip(all())
        .zip(looks(sweeps))
        .map(|((name, series), look)| SweepCurve::new(name, series, look))
        .collect();
    if curves.iter().all(|curve| curve.charts.iter().all(Vec::is_empty)) {
        bail!("there is nothing to draw: no run of these sweeps passed");
    }
    let max_points = runs::points_per_group(curves.len() * METRICS.len());
    let sizes = curves.iter().flat_map(|curve| &curve.charts).map(Vec::len);
    let layout = Layout {
        page,
        title: "Sweeps compared",
        subtitle: &["Points are runs; lines join the medians.", runs::thinning_notice(sizes, max_points)],
        footer: layout::settings(all()),
    };
    let legend = Legend::column(curves.iter().map(SweepCurve::entry));
    let x_title = all().next().map_or_else(String::new, Series::axis_title);
    // The charts are side by side on a screen, and stacked in a column of a paper.
    let charts_count = METRICS.len() as i32;
    let columns = if page.width().is_some() { 1 } else { charts_count };
    let total_width = layout::width(page, columns * (axes::LEFT + CHART.0 + MARGIN) - MARGIN);
    let width = (total_width + MARGIN) / columns - MARGIN - axes::LEFT;
    let height = if columns == 1 { STACKED_HEIGHT } else { CHART.1 };
    let row_height = CHART_TITLE + height + axes::BELOW;
    Ok(layout.draw((total_width, legend.height() + charts_count / columns * row_height), |canvas, top| {
        legend.draw(canvas, (MARGIN, top));
        let top = top + legend.height() + CHART_TITLE;
        for (index, (title, x, y)) in charts(&curves, &x_title).into_iter().enumerate() {
            let (column, row) = (index as i32 % columns, index as i32 / columns);
            let left = MARGIN + axes::LEFT + column * (MARGIN + axes::LEFT + width);
            let axes = Axes { left, top: top + row * row_height, width, height, x, y };
            layout::chart_title(canvas, (left, axes.top), &title);
            let mut chart = Chart::new(canvas, axes);
            for curve in &curves {
                curve.draw(&mut chart, (index, max_points));
            }
        }
    }))
}

/// Gives a series the same colour and marker in all sweeps, and a sweep the same line in all series. The first sweep
/// is dashed, and the last is solid.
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
        let own = distinct.iter().position(|other| other.name == series.name).unwrap_or_default();
        Look { dash: (index + 1 < sweeps.len()).then_some(EARLIER[index % EARLIER.len()]), ..of_series[own] }
    };
    let all =
        sweeps.iter().enumerate().flat_map(|(index, (_, series))| series.iter().map(move |one| (index, one)));
    all.map(|(index, series)| look(index, series)).collect()
}

/// Returns the title and axes of each chart. The two latency charts share a y range, so that they can be
/// compared.
fn charts(curves: &[SweepCurve<'_>], x_title: &str) -> [(String, Axis, Axis); METRICS.len()] {
    let values = |metrics: &[Metric]| -> Vec<(f64, f64)> {
        let indices = (0..METRICS.len()).filter(|&index| metrics.contains(&METRICS[index]));
        indices
            .flat_map(|index| curves.iter().flat_map(move |curve| &curve.charts[index]))
            .map(|run| run.at)
            .collect()
    };
    let x = Axis::of_parameter(values(&METRICS).into_iter().map(|at| at.0)).titled(x_title);
    let y = |metrics: &[Metric]| Axis::spanning(values(metrics).into_iter().map(|at| at.1));
    let name = Series::latency_name(std::slice::from_ref(curves[0].series));
    std::array::from_fn(|index| {
        let (title, y) = match METRICS[index] {
            metric @ Metric::MsgsPerOp => ("msgs/op".to_owned(), y(&[metric]).titled(axes::MESSAGES)),
            latency @ (Metric::P50 | Metric::P95 | Metric::Max) => (
                format!("{} {name}", latency.label()),
                y(&[Metric::P50, Metric::Max]).titled(format!("{name} (ms)")),
            ),
        };
        (title, x.clone(), y)
    })
}

/// A series of one of the sweeps.
struct SweepCurve<'a> {
    name: String,
    series: &'a Series<'a>,
    look: Look,
    /// The points of each chart.
    charts: [Vec<RunPoint<'a>>; METRICS.len()],
}

impl<'a> SweepCurve<'a> {
    fn new(name: String, series: &'a Series<'_>, look: Look) -> SweepCurve<'a> {
        let charts = METRICS.map(|metric| RunPoint::all(series, metric));
        SweepCurve { name, series, look, charts }
    }

    fn entry(&self) -> Entry {
        let remark = count(self.charts[0].len(), "run");
        Entry { symbol: Symbol::Series(self.look), name: self.name.clone(), remark }
    }

    fn draw(&self, chart: &mut Chart<'_>, (index, max_points): (usize, usize)) {
        let runs = &self.charts[index];
        chart.line(&runs::medians(runs), self.look, 1.6);
        // Runs of different sweeps can have the same settings, so the tooltip names the sweep.
        let text = |record: &RunRecord| format!("{}\n{}", self.name, note(self.series, record).text);
        let note = |record: &RunRecord| Note { run: None, text: text(record) };
        runs::draw(chart, (self.look, RADIUS - 1.0, max_points), runs, note);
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
        let sweeps =
            [("before".to_owned(), Series::group(&before)), ("after".to_owned(), Series::group(&after))];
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
    fn other_workloads_have_the_latencies_of_operations() {
        let mut records = [example(50, 1)];
        records[0].run.settings.workload = "kafka".parse().unwrap();
        let svg = draw(&[("log".to_owned(), Series::group(&records))]).unwrap();
        assert!(svg.contains("median operation latency") && !svg.contains("stable latency"));
    }
}
