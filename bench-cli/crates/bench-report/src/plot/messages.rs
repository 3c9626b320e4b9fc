//! Messages or bytes per operation against the batch timeout. Messages have the prediction of each strategy's model.

use std::time::Duration;

use anyhow::ensure;
use bench_analysis::Series;
use bench_data::model::MessageModel;
use bench_data::record::{Metric, RunRecord};

use super::axes::{self, Axes, Axis};
use super::canvas::RADIUS;
use super::chart::Chart;
use super::layout::{self, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::levels::Levels;
use super::limits::LimitLine;
use super::multiples::multiples;
use super::page::Page;
use super::palette::Palette;
use super::recommended::{self, Recommended};
use super::runs::{self, RunPoint, note, nothing_to_draw};
use super::style::{INK, Look, MUTED};
use super::{PlotInput, side_by_side};

const CHART_HEIGHT: i32 = 380;
/// Line segments per model curve.
const STEPS: u32 = 200;

/// Draws the plot as SVG.
///
/// # Errors
/// If no run is ok.
pub(crate) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    let costs = content.page.metrics.costs();
    render(content, costs.first().copied().unwrap_or(Metric::MsgsPerOp))
}

/// Draws the plot of bytes as SVG.
///
/// # Errors
/// If no run has them.
pub(crate) fn draw_bytes(content: PlotInput<'_>) -> anyhow::Result<String> {
    ensure!(
        !content.series.iter().all(Series::is_forecast),
        "bytes are not forecast, since a batcher changes no body"
    );
    ensure!(
        has_bytes(content.series),
        "no run has a bytes_per_op above 0; to measure it, sweep again"
    );
    let measured: Vec<Series<'_>> = content
        .series
        .iter()
        .filter(|series| !series.is_forecast())
        .cloned()
        .collect();
    render(
        PlotInput {
            series: &measured,
            ..content
        },
        Metric::BytesPerOp,
    )
}

pub(super) fn has_bytes(series: &[Series<'_>]) -> bool {
    let mut records = series
        .iter()
        .filter(|series| !series.is_forecast())
        .flat_map(|series| &series.records);
    records.any(|record| {
        Metric::BytesPerOp
            .of(record)
            .is_some_and(|bytes| bytes > 0.0)
    })
}

fn render(content: PlotInput<'_>, metric: Metric) -> anyhow::Result<String> {
    let what = &axes::cost_subject(metric);
    let PlotInput {
        limits,
        recommended,
        palette,
        page,
        ..
    } = content;
    let (levels, series) = Levels::split(content.series);
    let series = &series[..];
    if side_by_side::applies(series) {
        return side_by_side::draw(PlotInput { series, ..content }, what, &[metric]);
    }
    let panels: Vec<Vec<MessageCurve<'_>>> = multiples(series)
        .into_iter()
        .map(|panel| curves(panel, palette, metric))
        .collect();
    let all = || panels.iter().flatten();
    ensure!(
        all().any(|curve| !curve.runs.is_empty()),
        nothing_to_draw(series)
    );
    let has_models = all().any(|curve| curve.model.is_some());
    let max_points = runs::points_per_group(all().count());
    let summarised = runs::thinning_notice(all().map(|curve| curve.runs.len()), max_points);
    let subtitle: &[&str] = if has_models {
        &[
            "Points are runs. Curves are predictions for round-robin clients, not fits.",
            "Requests queued behind a message in flight are batched for free, \
             so short timeouts beat the model.",
            summarised,
        ]
    } else {
        &[
            "Lower is better. Points are runs; lines join the medians.",
            summarised,
        ]
    };
    let title = format!("{what} against {}", axes::parameter_name(&series[0].axis));
    let layout = Layout {
        page,
        title: &title,
        subtitle,
        footer: layout::settings(series),
    };
    let mut limits = LimitLine::all(limits, metric, MUTED);
    limits.extend(levels.lines(metric, "", INK));
    let (x, y) = axes_around(
        &all().collect::<Vec<_>>(),
        &limits,
        axes::parameter_title(&series[0]),
        page,
    );
    let y = y.titled(metric.axis_title());
    let points = all().flat_map(|curve| &curve.runs).map(|run| run.at);
    let lowest = (
        axes::lowest(points.clone().map(|at| at.0)),
        axes::lowest(points.map(|at| at.1)),
    );
    let total_width = layout::width(page, layout::COLUMN);
    let entries = |panel: &Vec<MessageCurve<'_>>| {
        let curves = panel
            .iter()
            .map(|curve| curve.entry(has_models))
            .chain(levels.entries());
        let star = Recommended::entry(recommended, panel.iter().map(|curve| curve.series));
        Legend::column_within(curves.chain(star), total_width)
    };
    let legends: Vec<Legend> = panels.iter().map(entries).collect();
    let (left, width) = (MARGIN + axes::LEFT, total_width - axes::LEFT);
    let height = layout::height(page, width, CHART_HEIGHT);
    let total_height = legends
        .iter()
        .map(|legend| legend.height() + height + axes::BELOW)
        .sum();
    ensure!(
        total_height < 20_000,
        "{} series are too many for one plot",
        series.len()
    );
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (total_width, total_height),
        |canvas, mut top| {
            for (panel, legend) in panels.iter().zip(&legends) {
                legend.draw(canvas, (MARGIN, top));
                top += legend.height();
                let axes = Axes {
                    left,
                    top,
                    width,
                    height,
                    x: x.clone(),
                    y: y.clone(),
                };
                let mut chart = Chart::new(canvas, axes.clear_of(lowest));
                limits.iter().for_each(|limit| limit.draw(&mut chart));
                panel
                    .iter()
                    .for_each(|curve| curve.draw(&mut chart, max_points));
                let runs: Vec<_> = panel
                    .iter()
                    .map(|curve| (curve.series, &*curve.runs))
                    .collect();
                recommended::mark(&mut chart, recommended, &runs);
                LimitLine::label_all(&limits, &mut chart);
                top += height + axes::BELOW;
            }
        },
    ))
}

fn curves<'a>(
    series: &'a [Series<'_>],
    palette: &Palette,
    metric: Metric,
) -> Vec<MessageCurve<'a>> {
    series
        .iter()
        .zip(palette.looks(series))
        .map(|(series, look)| MessageCurve::new(series, look, metric))
        .collect()
}

/// Returns axes that cover every run and limit, and each model's prediction at the longest timeout.
fn axes_around(
    curves: &[&MessageCurve<'_>],
    limits: &[LimitLine],
    title: String,
    page: Page,
) -> (Axis, Axis) {
    let runs = || {
        curves
            .iter()
            .flat_map(|curve| &curve.runs)
            .map(|run| run.at)
    };
    let longest = runs().map(|at| at.0).fold(0.0, f64::max);
    let models = curves
        .iter()
        .filter_map(|curve| Some(predict(curve.model.as_ref()?, longest)));
    let messages = Axis::logarithmic(
        runs()
            .map(|at| at.1)
            .chain(models)
            .chain(limits.iter().map(|limit| limit.value)),
    );
    (
        Axis::of_parameter(runs().map(|at| at.0), page)
            .within(page.x_range)
            .titled(title),
        messages.within(page.y_range),
    )
}

/// Returns the model's messages per operation at a batch timeout in milliseconds.
fn predict(model: &MessageModel, timeout: f64) -> f64 {
    // The axis begins a little below zero, to show the markers there whole.
    model.msgs_per_op(Duration::from_secs_f64(timeout.max(0.0) / 1e3))
}

/// A series and its model.
struct MessageCurve<'a> {
    series: &'a Series<'a>,
    look: Look,
    runs: Vec<RunPoint<'a>>,
    model: Option<MessageModel>,
}

impl<'a> MessageCurve<'a> {
    fn new(series: &'a Series<'_>, look: Look, metric: Metric) -> MessageCurve<'a> {
        let runs = RunPoint::all(series, metric);
        MessageCurve {
            series,
            look,
            runs,
            model: if metric == Metric::MsgsPerOp {
                series.message_model()
            } else {
                None
            },
        }
    }

    /// Returns the legend entry. It says "no model" if this series has no model but others do.
    fn entry(&self, has_models: bool) -> Entry {
        let none = if has_models {
            "no model; the line joins the medians"
        } else {
            ""
        };
        let remark = self
            .model
            .as_ref()
            .map_or_else(|| none.to_owned(), |model| format!("model: {}", model.name));
        Entry {
            symbol: Symbol::Series(self.look),
            name: self.series.name.clone(),
            remark,
        }
    }

    /// Draws the runs and the model's curve. Without a model, a line joins the medians instead.
    fn draw(&self, chart: &mut Chart<'_>, max_points: usize) {
        let (line, width) = match &self.model {
            Some(model) => {
                let points = chart.axes.x.steps(STEPS).map(|x| (x, predict(model, x)));
                (
                    points.filter(|&(x, y)| chart.axes.contains(x, y)).collect(),
                    1.6,
                )
            }
            None => (runs::medians(&self.runs), 1.2),
        };
        chart.curve(&line, self.look, width);
        let note = |record: &RunRecord| note(self.series, record);
        runs::draw(
            chart,
            (self.look, RADIUS - 0.7, max_points),
            &self.runs,
            note,
        );
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, of_strategy, with_bytes};
    use bench_data::spec::Limits;
    use node::StrategyKind;

    use super::*;

    #[test]
    fn bytes_have_their_limit_and_no_model() {
        let records =
            [(50, 900.0), (400, 250.0)].map(|(timeout, bytes)| with_bytes(timeout, 1, bytes));
        let (series, limits) = (
            Series::group(&records),
            [Limits::default().with(Metric::BytesPerOp, Some(300.0))],
        );
        let svg = draw_bytes(PlotInput {
            limits: &limits,
            ..PlotInput::of(&series)
        })
        .unwrap();
        assert!(
            svg.contains("Bytes against batch timeout")
                && svg.contains(">limit: bytes/op &lt; 300<")
        );
        assert!(!svg.contains("model"));
        assert!(draw_bytes(PlotInput::of(&Series::group(&[example(50, 1)]))).is_err());
    }

    #[test]
    fn only_strategies_with_a_model_have_a_curve() {
        let tree = |timeout| of_strategy(StrategyKind::Tree, timeout);
        let records = [example(50, 1), example(400, 1), tree(50), tree(400)];
        let svg = draw(PlotInput::of(&Series::group(&records))).unwrap();
        for word in [
            "two hops, one period for all",
            "no model",
            "batch timeout (ms)",
            "tree, 400 ms, repetition 1",
        ] {
            assert!(svg.contains(word), "{word}");
        }
        let without = draw(PlotInput::of(&Series::group(&records[2..]))).unwrap();
        assert!(!without.contains("two hops, one period for all"));
    }
}
