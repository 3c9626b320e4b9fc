//! Outliers in a chart. The axis is scaled to the other runs, so an outlier above it is drawn at its upper edge.

use bench_data::record::Metric;

use super::LatencyPanel;
use crate::plot::chart::Chart;
use crate::plot::key::{KeyEntry, KeySymbol};
use crate::plot::recommended::LABEL_SIZE;
use crate::plot::shapes::{self, Point};
use crate::plot::style::{self, Look};

/// More labels for one line would hide the runs.
const MAX_LABELS: usize = 3;

impl LatencyPanel<'_> {
    pub(super) fn outliers(&self, latency: Metric) -> &[Point] {
        self.curve.line(latency).map_or(&[], |fit| fit.outliers())
    }

    pub(super) fn has_outliers(&self) -> bool {
        self.latencies
            .iter()
            .any(|&latency| !self.outliers(latency).is_empty())
    }

    /// Writes the latency beside the slowest outliers, and puts an arrowhead on all that are above the axis.
    pub(crate) fn label_outliers(&self, chart: &mut Chart<'_>, latency: Metric, look: Look) {
        let colour = style::darker(look.colour);
        for (index, &point) in self.outliers(latency).iter().enumerate() {
            if point.1 > chart.axes.y.end {
                chart.draw([shapes::arrowhead(point, colour)]);
            }
            if index < MAX_LABELS && !self.is_beside_median(latency) {
                write_label(chart, point, look);
            }
        }
    }

    /// Says which lines include outliers, and which slope the other runs have.
    pub(crate) fn outlier_remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        for &latency in &self.latencies {
            if let Some(fit) = self.curve.line(latency)
                && let Some(slope) = fit.slope_without_outliers()
                && !self.is_beside_median(latency)
            {
                let noun = if fit.outliers().len() == 1 {
                    "outlier"
                } else {
                    "outliers"
                };
                remarks.push(format!(
                    "the line of the {} includes the {noun}; the robust slope of the other runs is {slope:.2}",
                    latency.label()
                ));
            }
        }
        remarks
    }
}

/// Labels an outlier, in the legend if the chart has no room.
fn write_label(chart: &mut Chart<'_>, point: Point, look: Look) {
    let label = format!("outlier: {:.0} ms", point.1);
    let colour = style::darker(look.colour);
    if !chart.label(point, f64::INFINITY, &label, LABEL_SIZE, colour) {
        let entry = KeyEntry::new(KeySymbol::Run(look), label);
        chart.canvas.move_to_legend(entry);
    }
}
