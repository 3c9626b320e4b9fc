//! Limits and [levels](super::levels) as labelled horizontal lines.

use super::canvas::{Canvas, Position};
use super::chart::Chart;
use super::labels::Labels;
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

    /// Writes the label at the first free place along the line. In a crowded chart it covers runs, or gets a leader line.
    pub(super) fn label(&self, chart: &mut Chart<'_>) {
        const PLACES: u32 = 24;
        /// The label's maximum distance from the line, in pixels. Farther away, it could seem to belong to
        /// another line.
        const REACH: f64 = 7.0;
        let places: Vec<Position> =
            chart.axes.x.steps(PLACES).map(|x| chart.position((x, self.value))).collect();
        let Chart { canvas, labels, .. } = chart;
        if self.write_at_any(labels, canvas, &places, REACH) {
            return;
        }
        labels.over_runs(|labels| {
            [REACH, f64::INFINITY].into_iter().any(|reach| self.write_at_any(labels, canvas, &places, reach))
        });
    }

    fn write_at_any(
        &self,
        labels: &mut Labels,
        canvas: &mut Canvas,
        places: &[Position],
        reach: f64,
    ) -> bool {
        let colour = style::darker(self.look.colour);
        places.iter().any(|&place| labels.write(canvas, (place, reach), &self.label, FONT_SIZE, colour))
    }
}
