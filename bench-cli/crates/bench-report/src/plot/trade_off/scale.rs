//! The vertical axis of a chart with one metric, and its horizontal lines.

use bench_data::record::{Metric, Quantile, RunRecord};

use crate::plot::axes::{self, Axis};
use crate::plot::fitted::{LatencyPanel, Scales};
use crate::plot::levels::Levels;
use crate::plot::limits::LimitLine;
use crate::plot::metrics;
use crate::plot::shapes::Point;
use crate::plot::style::{INK, MUTED};

/// A limit on messages that exceeds all runs by more than this factor is left out, since it would flatten them.
const MAX_LIMIT_FACTOR: f64 = 3.0;
/// Messages get a logarithmic axis if a linear one would be this many times as high as a whole series.
const MAX_LINEAR_RATIO: f64 = 15.0;

pub(super) struct MetricScale {
    pub(crate) metric: Metric,
    /// `None` for messages, to which no line is fitted.
    pub(crate) quantile: Option<Quantile>,
    pub(crate) axis: Axis,
    /// The lowest x of the runs, and their lowest value on `axis`.
    pub(crate) lowest: Point,
    pub(crate) lines: Vec<LimitLine>,
}

impl MetricScale {
    /// Creates the scale of a latency. All latencies share one axis, so that their slopes can be compared.
    pub(crate) fn from_quantile(
        quantile: Quantile,
        scales: &Scales,
        levels: &Levels<'_>,
    ) -> MetricScale {
        let metric = metrics::of(quantile);
        let mut lines = LimitLine::all(scales.limits.as_slice(), metric, MUTED);
        lines.extend(levels.lines(metric, "", INK));
        lines.retain(|line| !scales.is_above(line.value));

        MetricScale {
            metric,
            quantile: Some(quantile),
            axis: scales.y.clone(),
            lowest: scales.lowest,
            lines: lines.into_iter().map(LimitLine::quiet).collect(),
        }
    }

    pub(crate) fn from_messages(
        panels: &[LatencyPanel<'_>],
        scales: &Scales,
        levels: &Levels<'_>,
    ) -> MetricScale {
        let metric = Metric::MsgsPerOp;
        let by_series: Vec<Vec<f64>> = panels
            .iter()
            .map(|panel| panel.values(RunRecord::msgs_per_op))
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
        let axis = if scales.has_log_y || flattens_a_series && !values.contains(&0.0) {
            Axis::logarithmic_from_zero(values)
        } else {
            Axis::linear(top)
        };

        MetricScale {
            metric,
            quantile: None,
            axis,
            lowest,
            lines: lines.into_iter().map(LimitLine::quiet).collect(),
        }
    }
}

fn highest(values: &[f64]) -> f64 {
    values.iter().copied().fold(0.0, f64::max)
}
