//! What the panels of one plot share: their axes and their limits.

use bench_sweep::analysis::MetricDef;
use bench_sweep::record::Quantile;
use bench_sweep::spec::Limits;

use super::LatencyPanel;
use crate::plot::axes::Axis;
use crate::plot::levels::Levels;
use crate::plot::limits::LimitLine;
use crate::plot::{Content, runs, style};

/// A limit that exceeds the highest latency by more than this factor is only named above the chart,
/// because extending the axis that far would flatten the lines.
const MAX_LIMIT_FACTOR: f64 = 1.25;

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
    pub above: Vec<LimitLine>,
    /// The most points to draw for one metric of one panel.
    pub max_points: usize,
}

impl Scales {
    /// Creates axes that cover 0 and every run. `content` must have a series.
    pub fn new(panels: &[LatencyPanel<'_>], content: Content<'_>, levels: &Levels<'_>) -> Scales {
        let highest = panels
            .iter()
            .flat_map(LatencyPanel::latencies)
            .fold(0.0, f64::max);
        let ceiling = MAX_LIMIT_FACTOR * highest;
        let limits = limits_to_show(content.limits, ceiling);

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

        let xs = panels.iter().flat_map(LatencyPanel::xs).collect();
        Scales {
            x: Axis::for_lines(xs, content.page).titled(content.series[0].axis_title()),
            y: Axis::linear(lines.iter().map(|line| line.value).fold(highest, f64::max)),
            limits,
            lines,
            above,
            max_points: runs::points_per_group(panels.len() * Quantile::ALL.len()),
        }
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

/// Chooses the last limits whose latencies are all below `ceiling`, or else the first, which are the strictest.
fn limits_to_show(limits: &[Limits], ceiling: f64) -> Option<Limits> {
    let fitting = limits.iter().rfind(|limits| {
        let mut bounds = LIMITED
            .iter()
            .filter_map(|(metric, _)| limits.goal().bound(metric));
        bounds.all(|bound| bound <= ceiling)
    });
    fitting.or(limits.first()).copied()
}
