//! The main effect of each parameter: a column per parameter, a row per metric (messages, latencies).

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use bench_analysis::Series;
use bench_analysis::effects::{Effects, FTest, Level, Main, Term};
use bench_data::record::Metric;
use bench_data::spec::{Parameter, RunSpec};

use super::PlotInput;
use super::axes::{self, Axes, Axis};
use super::canvas::{Canvas, RADIUS, bold, regular, text_width};
use super::chart::Chart;
use super::layout::{self, Layout, MARGIN};
use super::page::Page;
use super::runs::{self, nothing_to_draw};
use super::shapes::Point;
use super::style::{INK, Look, MUTED, PALE};

/// The maximum number of panels per row, one per parameter. Further parameters appear only in the tables.
const MAX_PANELS: usize = 5;
/// The size of a chart in pixels.
const CHART: (i32, i32) = (250, 210);
/// Pixels above a chart for the parameter's name and the size of its effect.
const HEADER_HEIGHT: i32 = 46;
/// The minimum width in pixels at which a chart is still legible.
const MIN_CHART_WIDTH: i32 = 90;
/// The radius in pixels of the dot that shows a configuration's median.
const MEDIAN_RADIUS: f64 = 2.0;

/// Draws the plot as SVG.
///
/// # Errors
/// If no run is ok, or fewer than two parameters vary.
pub(crate) fn draw(PlotInput { series, page, .. }: PlotInput<'_>) -> anyhow::Result<String> {
    let rows = Effects::all(series);
    let Some(first) = rows.first() else {
        if series
            .iter()
            .all(|series| series.values(Metric::P50).is_empty())
        {
            bail!(nothing_to_draw(series));
        }
        bail!("fewer than two parameters vary");
    };
    let shown = strongest(&rows, first.parameters.len());
    let left_out = match first.parameters.len() - shown.len() {
        0 => String::new(),
        more => format!(" The {more} weakest parameters are only in the tables."),
    };
    let large_points = if has_gaps(series) {
        "a model's estimate, since not every combination was measured"
    } else {
        "the average over all values of the other parameters"
    };
    let first_line = format!("Lower is better. Large points: {large_points}.{left_out}");
    let layout = Layout {
        page,
        title: "Effects of the parameters",
        subtitle: &[
            &first_line,
            "Small points: the median of each configuration.",
        ],
        footer: layout::settings(series),
    };
    let columns = shown.len() as i32;
    let screen = columns * (axes::LEFT + CHART.0 + MARGIN) - MARGIN;
    let all = layout::width(page, screen.max(layout::FOOTER_WIDTH));
    let width = (all + MARGIN) / columns - MARGIN;
    let chart = (width - axes::LEFT, CHART.1);
    ensure!(
        chart.0 >= MIN_CHART_WIDTH,
        "a panel for each of {columns} parameters needs a larger --width"
    );
    let height = HEADER_HEIGHT + chart.1 + axes::BELOW;
    let size = (all, rows.len() as i32 * height);
    Ok(
        layout.draw_runs(&layout::runs_of(series), size, |canvas, top| {
            for (row, effects) in (0..).zip(&rows) {
                let y = y_axis(effects);
                for (column, &index) in (0..).zip(&shown) {
                    let corner = (MARGIN + column * (width + MARGIN), top + row * height);
                    let y = if column == 0 {
                        y.clone().titled(title(effects.figure))
                    } else {
                        y.clone()
                    };
                    let panel = EffectPanel {
                        main: &effects.parameters[index],
                        term: &effects.terms[index],
                        chart,
                    };
                    panel.draw(canvas, corner, y);
                }
            }
        }),
    )
}

/// Returns whether some combination of the parameters' values has no correct run, as after a search.
fn has_gaps(series: &[Series<'_>]) -> bool {
    let records = series.iter().flat_map(|series| &series.records);
    let runs: Vec<&RunSpec> = records
        .filter(|record| record.is_ok())
        .map(|record| &record.run)
        .collect();
    let varying = Parameter::varying(runs.iter().copied());
    let mut combinations = 1_usize;
    for parameter in &varying {
        let values: BTreeSet<_> = runs.iter().map(|run| parameter.of(run)).collect();
        combinations = combinations.saturating_mul(values.len());
    }
    let measured: BTreeSet<Vec<_>> = runs
        .iter()
        .map(|run| varying.iter().map(|parameter| parameter.of(run)).collect())
        .collect();
    measured.len() < combinations
}

/// Returns the sorted indices of the parameters that explain the largest share of any metric's variance.
fn strongest(rows: &[Effects], count: usize) -> Vec<usize> {
    let strength = |index: &usize| {
        rows.iter()
            .map(|effects| effects.terms[*index].share)
            .fold(0.0, f64::max)
    };
    let mut indices: Vec<usize> = (0..count).collect();
    indices.sort_by(|a, b| strength(b).total_cmp(&strength(a)));
    indices.truncate(MAX_PANELS);
    indices.sort_unstable();
    indices
}

/// Returns a title for the axis of a small chart, where that of a cost would have no room.
pub(super) fn title(metric: Metric) -> &'static str {
    if metric.is_latency() {
        metric.axis_title()
    } else {
        metric.noun()
    }
}

/// Returns the y axis that all panels of a row share. It is logarithmic, so that equal factors look
/// equal. If a value is 0, the axis is linear.
fn y_axis(effects: &Effects) -> Axis {
    let levels = effects.parameters.iter().flat_map(|main| &main.levels);
    let values = levels.flat_map(|level| level.medians.iter().copied().chain([level.mean]));
    if values.clone().all(|value| value > 0.0) {
        Axis::logarithmic(values)
    } else {
        Axis::linear(values.fold(0.0, f64::max))
    }
}

/// One parameter's effect on one metric.
struct EffectPanel<'a> {
    main: &'a Main,
    term: &'a Term,
    /// The chart's width and height.
    chart: (i32, i32),
}

impl EffectPanel<'_> {
    fn draw(&self, canvas: &mut Canvas, (left, top): (i32, i32), y: Axis) {
        let left = left + axes::LEFT;
        canvas.write(
            (left, top + 14),
            &self.main.parameter.words(),
            bold(15),
            INK,
        );
        let (width, height) = self.chart;
        let [long, short] = self.effect();
        let effect = if text_width(&long, regular(13)) > f64::from(width) {
            short
        } else {
            long
        };
        canvas.write((left, top + 32), &effect, regular(13), MUTED);
        let x = self.x_axis().titled(self.main.title.clone());
        let mut chart = Chart::new(
            canvas,
            Axes {
                left,
                top: top + HEADER_HEIGHT,
                width,
                height,
                x,
                y,
            },
        );
        let levels = self.main.levels.iter().enumerate();
        let medians = levels.flat_map(|(index, level)| {
            let x = self.x(index, level);
            level.medians.iter().map(move |median| (x, *median))
        });
        let medians: Vec<Point> = medians.collect();
        let medians = chart.thin(
            &medians,
            runs::points_per_group(Metric::LIMITED.len() * MAX_PANELS),
        );
        chart.markers(medians, Look::solid(PALE), MEDIAN_RADIUS);
        let average = |(index, level)| (self.x(index, level), level.mean);
        let averages: Vec<Point> = self.main.levels.iter().enumerate().map(average).collect();
        // Categories have no order, so no line joins them.
        if self.is_numeric() {
            chart.line(&averages, Look::solid(INK), 1.6);
        }
        chart.markers(averages, Look::solid(INK), RADIUS);
    }

    /// Compares the highest average with the lowest, in a long and in a short form.
    fn effect(&self) -> [String; 2] {
        let by_mean = |a: &&Level, b: &&Level| a.mean.total_cmp(&b.mean);
        let levels = || self.main.levels.iter();
        let Some((low, high)) = levels().min_by(by_mean).zip(levels().max_by(by_mean)) else {
            return Default::default();
        };
        let size = match high.mean / low.mean {
            _ if self.term.verdict == FTest::Noise => {
                return ["no significant effect", "noise"].map(str::to_owned);
            }
            _ if low.mean <= 0.0 => format!("{:.1} higher", high.mean - low.mean),
            factor @ ..2.0 => format!("{:.0} % higher", 100.0 * (factor - 1.0)),
            factor => format!("{factor:.1}× higher"),
        };
        [
            format!("{size} for {} than for {}", high.label, low.label),
            format!("up to {size}"),
        ]
        .map(|text| self.term.explained(&text))
    }

    fn is_numeric(&self) -> bool {
        self.main.levels.iter().all(|level| level.x.is_some())
    }

    fn x(&self, index: usize, level: &Level) -> f64 {
        match level.x {
            Some(x) if self.is_numeric() => x,
            _ => index as f64,
        }
    }

    fn x_axis(&self) -> Axis {
        let levels = &self.main.levels;
        if self.is_numeric() {
            Axis::of_parameter(levels.iter().filter_map(|level| level.x), Page::SCREEN)
        } else {
            Axis::words(levels.iter().map(|level| level.label.clone()))
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_analysis::Series;
    use bench_data::examples::{example, with_nodes};
    use bench_data::record::RunRecord;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    #[test]
    fn each_parameter_has_a_panel_for_each_metric() {
        let run = |nodes: usize, topology: &str| {
            with_nodes(nodes, 100, 1).with(|record| {
                record.run.parameters = vec![("mode".to_owned(), ParameterValue::word(topology))];
                record.metrics_mut().msgs_per_op = Some(nodes as f64);
            })
        };
        let records: Vec<RunRecord> = [5, 10, 25]
            .into_iter()
            .flat_map(|nodes| ["push", "pull"].map(|mode| run(nodes, mode)))
            .collect();
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        for word in [
            "5.0× higher for 25 than for 5",
            "log scale",
            "mode",
            "push",
            "pull",
            "node count",
            "msgs/op",
            "max latency (ms)",
        ] {
            assert!(svg.contains(word), "{word}\n{svg}");
        }
        let alone = draw(PlotInput::of(&Series::group(&[
            example(50, 1),
            example(100, 1),
        ])))
        .unwrap_err();
        assert_eq!(alone.to_string(), "fewer than two parameters vary");
    }
}
