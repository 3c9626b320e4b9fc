//! Limits and [levels](super::levels) as labelled horizontal lines.

use super::chart::Chart;
use super::style::{self, Colour, Look};
use bench_sweep::analysis::MetricDef;
use bench_sweep::spec::Limits;

const FONT_SIZE: i32 = 15;
const DOTS: (i32, i32) = (2, 3);

/// One limit on one metric, or the level of one design.
pub(super) struct LimitLine {
    pub(super) value: f64,
    /// The text next to the line, such as `3e: median < 1000 ms`.
    pub(super) label: String,
    look: Look,
}

impl LimitLine {
    /// Returns a line for each of `limits` that constrains `metric`. Skips limits of 0, which a logarithmic
    /// axis cannot show.
    pub(super) fn all(
        limits: &[Limits],
        metric: impl Into<&'static MetricDef>,
        colour: Colour,
    ) -> Vec<LimitLine> {
        let metric: &MetricDef = metric.into();
        let line = |limits: &Limits| {
            let goal = limits.goal();
            let value = goal.bound(metric).filter(|value| *value > 0.0)?;
            let name =
                if goal.challenge.is_some() && metric.is_maelstroms() { &goal.label() } else { "limit" };
            let label = format!("{name}: {} < {value} {}", metric.label, metric.unit);
            Some(LimitLine {
                value,
                label: label.trim_end().to_owned(),
                look: Look { dash: Some(DOTS), ..Look::solid(colour) },
            })
        };
        limits.iter().filter_map(line).collect()
    }

    pub(super) fn level(value: f64, label: String, look: Look) -> LimitLine {
        LimitLine { value, label, look }
    }

    /// Draws the line, and marks it as an obstacle that labels must not cover.
    pub(super) fn draw(&self, chart: &mut Chart<'_>) {
        let ends = [chart.axes.x.start, chart.axes.x.end].map(|x| (x, self.value));
        chart.line(&ends, self.look, 1.3);
        chart.avoid_line(&ends);
    }

    /// Writes the label at the first free place along the line, or else at its right end.
    pub(super) fn label(&self, chart: &mut Chart<'_>) {
        const PLACES: u32 = 24;
        /// The label's maximum distance from the line, in pixels. Farther away, it could seem to belong to
        /// another line.
        const REACH: f64 = 7.0;
        let colour = style::darker(self.look.colour);
        let xs: Vec<f64> = chart.axes.x.steps(PLACES).collect();
        if !xs.into_iter().any(|x| chart.label((x, self.value), REACH, &self.label, FONT_SIZE, colour)) {
            let end = chart.position((chart.axes.x.end, self.value));
            chart.labels.write_in_corner(chart.canvas, end, &self.label);
        }
    }
}
