//! The cumulative distribution of stable latencies: a panel per series, a curve per x value (usually the
//! batch timeout). Unlike five quantiles, the curves reveal a bimodal distribution.

use std::collections::BTreeSet;

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::record::Distribution;
use bench_data::stats::median::Spread;
use bench_evidence::spacing::evenly_spaced;

use super::PlotInput;
use super::axes::{self, Axes, Axis};
use super::canvas::{bold, shortened};
use super::chart::Chart;
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::recommended::Recommended;
use super::style::{self, Look};

const MAX_COLUMNS: usize = 3;
/// The size of a chart in pixels.
const CHART: (i32, i32) = (400, 360);
/// The maximum number of curves per panel, since more would hide each other. Curves of recommended
/// configurations are always drawn, even beyond this limit.
const MAX_CURVES: usize = 7;

/// Draws the plot as SVG.
///
/// # Errors
/// If no run has a latency distribution.
pub(crate) fn draw(
    PlotInput {
        series,
        recommended,
        page,
        ..
    }: PlotInput<'_>,
) -> anyhow::Result<String> {
    let panel = |series| DistributionPanel::new(series, recommended);
    let panels: Vec<DistributionPanel<'_>> = series
        .iter()
        .map(panel)
        .filter(|panel| !panel.curves.is_empty())
        .collect();
    ensure!(
        !panels.is_empty(),
        "latencies.csv is missing, or lacks the latencies of these runs"
    );
    let layout = Layout {
        page,
        title: "Distribution of stable latencies",
        subtitle: &[
            "Share of values that no read lacked after a given time (median over runs).",
            "A plateau between two steep parts means that the latencies form two groups.",
            if panels.len() > 1 {
                "Each panel has its own scale."
            } else {
                ""
            },
        ],
        footer: layout::settings(series),
    };
    let per_row = if page.width().is_some() {
        1
    } else {
        panels.len().min(MAX_COLUMNS)
    };
    let columns = per_row as i32;
    let screen = columns * (axes::LEFT + CHART.0 + MARGIN) - MARGIN;
    let width = layout::width(page, screen.max(layout::COLUMN));
    let chart = (width + MARGIN) / columns - MARGIN - axes::LEFT;
    let chart = (chart, layout::height(page, chart, CHART.1));
    let entry = |curve: &CumulativeCurve<'_>| Entry::new(Symbol::Line(curve.look), &curve.label);
    let entries = |panel: &DistributionPanel<'_>| {
        let curves = panel.curves.iter().map(entry);
        let own = series.iter().filter(|series| series.name == panel.name);
        Legend::row(
            curves.chain(Recommended::entry(recommended, own)),
            axes::LEFT + chart.0,
        )
    };
    let legends: Vec<Legend> = panels.iter().map(entries).collect();
    let legend = legends.iter().map(Legend::height).max().unwrap_or_default();
    let rows = panels.len().div_ceil(per_row) as i32;
    let panel_height = CHART_TITLE + legend + chart.1 + axes::BELOW;
    ensure!(
        rows * panel_height < 20_000,
        "{} series are too many for one plot",
        panels.len()
    );
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (width, rows * panel_height),
        |canvas, top| {
            for (index, (panel, panel_legend)) in panels.iter().zip(&legends).enumerate() {
                let (column, row) = ((index % per_row) as i32, (index / per_row) as i32);
                let left = MARGIN + column * (axes::LEFT + chart.0 + MARGIN);
                let top = top + row * panel_height + CHART_TITLE;
                layout::chart_title(
                    canvas,
                    (left, top),
                    &shortened(&panel.name, bold(16), (axes::LEFT + chart.0).into()),
                );
                panel_legend.draw(canvas, (left, top));
                let axes = Axes {
                    left: left + axes::LEFT,
                    top: top + legend,
                    width: chart.0,
                    height: chart.1,
                    x: Axis::linear(panel.longest()).titled(axes::STABLE_LATENCY),
                    y: Axis::linear(100.0).titled("values (%)"),
                };
                panel.draw(&mut Chart::new(canvas, axes));
            }
        },
    ))
}

/// The curves of one series.
struct DistributionPanel<'a> {
    name: String,
    curves: Vec<CumulativeCurve<'a>>,
}

/// The latency distribution at one x value of a series.
#[derive(Clone)]
struct CumulativeCurve<'a> {
    label: String,
    look: Look,
    /// The latency at each percentile in milliseconds, as the median over all runs.
    percentiles: Vec<f64>,
    recommended: Option<&'a Recommended>,
}

impl<'a> DistributionPanel<'a> {
    fn new(series: &Series<'_>, recommended: &'a [Recommended]) -> DistributionPanel<'a> {
        let points = series.by_x();
        let known: Vec<CumulativeCurve<'a>> = points
            .iter()
            .filter_map(|point| {
                let runs: Vec<&Distribution> = series
                    .at(point.x)
                    .filter_map(bench_data::record::RunRecord::stable_distribution)
                    .collect();
                Some(CumulativeCurve {
                    label: match Recommended::at(recommended, series, Some(point.x)) {
                        Some(star) => star.label.clone(),
                        None => series.label(series.at(point.x).next()?),
                    },
                    look: look(0, 1),
                    percentiles: medians(&runs)?,
                    recommended: Recommended::at(recommended, series, Some(point.x)),
                })
            })
            .collect();
        let mut shown: BTreeSet<usize> =
            evenly_spaced(known.len(), MAX_CURVES).into_iter().collect();
        shown.extend((0..known.len()).filter(|&index| known[index].recommended.is_some()));
        let curves = shown.iter().enumerate();
        let curves = curves.map(|(n, &index)| CumulativeCurve {
            look: look(n, shown.len()),
            ..known[index].clone()
        });
        DistributionPanel {
            name: series.name.clone(),
            curves: curves.collect(),
        }
    }

    /// Returns the longest latency in milliseconds.
    fn longest(&self) -> f64 {
        self.curves
            .iter()
            .filter_map(|curve| curve.percentiles.last().copied())
            .fold(0.0, f64::max)
    }

    fn draw(&self, chart: &mut Chart<'_>) {
        for curve in &self.curves {
            let points = curve.percentiles.iter().enumerate();
            let line: Vec<_> = points.map(|(percent, &ms)| (ms, percent as f64)).collect();
            chart.curve(&line, curve.look, 1.8);
        }
        // The legend names each star, since a label would cross the other curves.
        for curve in &self.curves {
            if let Some(star) = curve.recommended {
                star.draw_unlabelled(chart, (curve.percentiles[50], 50.0));
            }
        }
    }
}

/// Returns the median over the runs of each percentile, or `None` if there are no runs.
fn medians(runs: &[&Distribution]) -> Option<Vec<f64>> {
    let percentiles = runs.first()?.percentiles().len();
    let median = |percent: usize| {
        Spread::of(runs.iter().map(|run| run.percentiles()[percent] as f64))
            .map(|spread| spread.median)
    };
    (0..percentiles).map(median).collect()
}

/// Shades curves from light to dark by index, so that their order is clear without the legend.
fn look(index: usize, count: usize) -> Look {
    let share = if count > 1 {
        index as f64 / (count - 1) as f64
    } else {
        1.0
    };
    Look::solid(style::between(style::LIGHT, style::DARK, share))
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_data::record::RunRecord;

    use super::*;

    fn with_latencies(timeout: u64, repetition: u32, latencies: &[u64]) -> RunRecord {
        let distribution = Distribution::of(latencies);
        example(timeout, repetition)
            .with(|record| record.measured.details.distribution = distribution)
    }

    #[test]
    fn each_timeout_is_a_curve() {
        let records: Vec<RunRecord> = [50, 100, 200]
            .iter()
            .flat_map(|&timeout| {
                [1, 2].map(|run| with_latencies(timeout, run, &[timeout, 2 * timeout]))
            })
            .collect();
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        for word in [
            ">50 ms</text>",
            ">200 ms</text>",
            "values (%)",
            "stable latency (ms)",
        ] {
            assert!(svg.replace('\n', "").contains(word), "{word}");
        }
        let none = draw(PlotInput::of(&Series::group(&[example(50, 1)])))
            .unwrap_err()
            .to_string();
        assert!(none.contains("latencies.csv"), "{none}");
    }

    #[test]
    fn percentiles_are_medians_over_runs_and_curves_are_few() {
        let [low, middle, high] = [1, 5, 9].map(|latency| Distribution::of(&[latency]).unwrap());
        assert_eq!(medians(&[&low, &high, &middle]).unwrap()[50], 5.0);
        assert_eq!(medians(&[]), None);
    }
}
