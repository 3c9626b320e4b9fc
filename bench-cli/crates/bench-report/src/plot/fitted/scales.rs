//! What the panels of one plot share: their axes and their limits.

use bench_sweep::analysis::MetricDef;
use bench_sweep::record::Quantile;
use bench_sweep::spec::Limits;

use super::LatencyPanel;
use crate::plot::axes::{self, Axis};
use crate::plot::levels::Levels;
use crate::plot::limits::{self, LimitLine};
use crate::plot::{Content, runs, style};

/// A limit that exceeds the highest latency by more than this factor is only named above the chart,
/// because extending the axis that far would flatten the lines.
const MAX_LIMIT_FACTOR: f64 = 1.25;

/// The factor by which the axis grows, so that an outlier and its label stand clear of the other runs.
const OUTLIER_HEADROOM: f64 = 1.15;

const LIMITED: [(&MetricDef, Quantile); 2] = [
    (MetricDef::MEDIAN, Quantile::P50),
    (MetricDef::MAX, Quantile::Max),
];

pub(in crate::plot) struct Scales {
    pub x: Axis,
    pub y: Axis,
    /// The one set of limits that is shown. The lines of several would hide the runs.
    pub limits: Option<Limits>,
    /// The limits and levels that fit on the vertical axis.
    pub lines: Vec<LimitLine>,
    /// Those that are too high to draw.
    above: Vec<LimitLine>,
    /// The most points to draw for one metric of one panel.
    pub max_points: usize,
}

impl Scales {
    /// Creates axes that cover 0 and every run but the outliers. `content` must have a series.
    pub(super) fn new(
        panels: &[LatencyPanel<'_>],
        content: Content<'_>,
        levels: &Levels<'_>,
    ) -> Scales {
        let highest = panels
            .iter()
            .flat_map(LatencyPanel::latencies)
            .fold(0.0, f64::max);
        let ceiling = MAX_LIMIT_FACTOR * highest;
        let stars: Vec<_> = panels
            .iter()
            .flat_map(|panel| panel.recommended.clone())
            .collect();
        let limits = limits::choose(
            content.limits,
            &stars,
            &LIMITED.map(|(metric, _)| metric),
            ceiling,
        );

        let mut lines = Vec::new();
        for (metric, quantile) in LIMITED {
            let colour = style::of(quantile).colour;
            lines.extend(LimitLine::all(limits.as_slice(), metric, colour));
            lines.extend(levels.lines(metric, &format!("{} ", quantile.label()), colour));
        }
        let (lines, above): (Vec<_>, Vec<_>) = lines
            .into_iter()
            .map(LimitLine::quiet)
            .partition(|line| line.value <= ceiling);

        let mut top = lines.iter().map(|line| line.value).fold(highest, f64::max);
        if panels.iter().any(LatencyPanel::has_outliers) {
            top *= OUTLIER_HEADROOM;
        }

        let xs = panels.iter().flat_map(LatencyPanel::xs).collect();
        Scales {
            x: Axis::for_lines(xs, content.page).titled(axes::parameter_title(&content.series[0])),
            y: Axis::linear(top),
            limits,
            lines,
            above,
            max_points: runs::points_per_group(panels.len() * Quantile::ALL.len()),
        }
    }

    /// Returns whether a limit or a level at this latency is only named, and not drawn.
    pub fn is_above(&self, latency_ms: f64) -> bool {
        latency_ms > self.y.end || self.above.iter().any(|line| line.value == latency_ms)
    }

    /// Names the limits and levels that are too high to draw.
    pub fn remark(&self) -> Option<String> {
        let labels: Vec<&str> = self.above.iter().map(|line| line.label.as_str()).collect();
        (!labels.is_empty()).then(|| format!("above the chart: {}", labels.join("; ")))
    }

    /// Says how to read the panels.
    pub fn subtitle(&self, panels: &[LatencyPanel<'_>]) -> Vec<&'static str> {
        let mut lines =
            vec!["Points are runs. Latency is fitted by least squares; ± is 95 % confidence."];
        if self.x.is_logarithmic() {
            lines.push("The logarithmic axis makes straight lines look curved.");
        }
        let sizes = panels.iter().map(|panel| panel.records().count());
        lines.push(runs::thinning_notice(sizes, self.max_points));
        lines
    }
}
