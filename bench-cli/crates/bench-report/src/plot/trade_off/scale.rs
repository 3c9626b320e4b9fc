//! The vertical axis of a chart with one metric, and its horizontal lines.

use bench_data::record::Metric;

use crate::plot::axes::{self, Axis};
use crate::plot::fitted::{LatencyPanel, Scales};
use crate::plot::levels::Levels;
use crate::plot::limits::LimitLine;
use crate::plot::shapes::Point;
use crate::plot::style::{INK, MUTED};

/// A limit on messages that exceeds all runs by more than this factor is left out, since it would flatten them.
const MAX_LIMIT_FACTOR: f64 = 3.0;
/// Messages get a logarithmic axis if a linear one would be this many times as high as a whole series.
const MAX_LINEAR_RATIO: f64 = 15.0;

pub(super) struct MetricScale {
    pub(crate) metric: Metric,
    pub(crate) axis: Axis,
    /// The lowest x of the runs, and their lowest value on `axis`.
    pub(crate) lowest: Point,
    pub(crate) lines: Vec<LimitLine>,
}

impl MetricScale {
    /// Creates the scale of a latency. All latencies share one axis, so that their slopes can be compared.
    pub(crate) fn from_latency(
        metric: Metric,
        scales: &Scales,
        levels: &Levels<'_>,
    ) -> MetricScale {
        let mut lines = LimitLine::all(scales.limits.as_slice(), metric, MUTED);
        lines.extend(levels.lines(metric, "", INK));
        lines.retain(|line| !scales.is_above(line.value));

        MetricScale {
            metric,
            axis: scales.y.clone(),
            lowest: scales.lowest,
            lines: lines.into_iter().map(LimitLine::quiet).collect(),
        }
    }

    pub(crate) fn from_cost(
        metric: Metric,
        panels: &[LatencyPanel<'_>],
        scales: &Scales,
        levels: &Levels<'_>,
    ) -> MetricScale {
        let by_series: Vec<Vec<f64>> = panels
            .iter()
            .map(|panel| {
                let points = panel.runs(metric).into_iter().map(|run| run.at);
                points
                    .filter(|(x, _)| scales.page.x_range.contains(*x))
                    .map(|(_, y)| y)
                    .collect()
            })
            .collect();
        let mut values = by_series.concat();
        let lowest = (scales.lowest.0, axes::lowest(values.iter().copied()));

        let mut lines = LimitLine::all(scales.limits.as_slice(), metric, MUTED);
        lines.retain(|line| line.value <= MAX_LIMIT_FACTOR * highest(&values));
        lines.extend(levels.lines(metric, "", INK));
        values.extend(lines.iter().map(|line| line.value));

        let top = highest(&values);
        let flattens_a_series = by_series
            .iter()
            .any(|series| !series.is_empty() && top > MAX_LINEAR_RATIO * highest(series));
        let axis = if scales.page.has_log_y || flattens_a_series && !values.contains(&0.0) {
            Axis::logarithmic_from_zero(values)
        } else {
            Axis::linear(top)
        };

        MetricScale {
            metric,
            axis: axis.within(scales.page.y_range),
            lowest,
            lines: lines.into_iter().map(LimitLine::quiet).collect(),
        }
    }

    /// Returns the metrics of `panel` that this chart shows. The steady state shares the chart of the median.
    pub(super) fn metrics_of(&self, panel: &LatencyPanel<'_>) -> Vec<Metric> {
        if self.metric == Metric::P50 && panel.latencies.contains(&Metric::SteadyP50) {
            vec![Metric::P50, Metric::SteadyP50]
        } else {
            vec![self.metric]
        }
    }

    /// Returns the axis with the longest name of its metric that fits into `height` pixels.
    pub(super) fn titled_axis(&self, latency_name: &str, height: i32) -> Axis {
        if !self.metric.is_latency() {
            return self.axis.clone().titled(self.metric.axis_title());
        }
        let label = self.metric.label();
        let long = self
            .axis
            .clone()
            .titled(format!("{label} {latency_name} (ms)"));
        if long.has_room_for_title(height) {
            long
        } else {
            self.axis.clone().titled(format!("{label} (ms)"))
        }
    }
}

fn highest(values: &[f64]) -> f64 {
    values.iter().copied().fold(0.0, f64::max)
}
