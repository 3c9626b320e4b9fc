//! What the panels of one plot share: their axes and their limits.

use bench_data::record::{Metric, Quantile};
use bench_data::spec::Limits;
use bench_data::stats::median::Spread;

use super::LatencyPanel;
use crate::plot::axes::{self, Axis};
use crate::plot::clipping::ViewRange;
use crate::plot::levels::Levels;
use crate::plot::limits::{self, LimitLine};
use crate::plot::page::Page;
use crate::plot::shapes::Point;
use crate::plot::{PlotInput, runs, style};

/// A limit that exceeds the highest latency by more than this factor is only named above the chart,
/// because extending the axis that far would flatten the lines.
const MAX_LIMIT_FACTOR: f64 = 1.25;

/// The factor by which the axis grows, so that an outlier and its label stand clear of the other runs.
const OUTLIER_HEADROOM: f64 = 1.15;

/// How far the axis reaches beyond the runs, so that it has room for a fitted line.
const MAX_FACTOR_ABOVE_RUNS: f64 = 2.0;
const MAX_FACTOR_BELOW_RUNS: f64 = 10.0;

const LIMITED: [Metric; 2] = [Metric::P50, Metric::Max];

pub(in crate::plot) struct Scales {
    pub(crate) x: Axis,
    pub(crate) y: Axis,
    /// The lowest x of the runs, and their lowest latency.
    pub(crate) lowest: Point,
    /// The one set of limits that is shown. The lines of several would hide the runs.
    pub(crate) limits: Option<Limits>,
    /// The limits and levels that fit on the vertical axis.
    pub(crate) lines: Vec<LimitLine>,
    /// Those that are too high to draw.
    above: Vec<LimitLine>,
    /// The most points to draw for one metric of one panel.
    pub(crate) max_points: usize,
    pub(crate) page: Page,
    /// Whether a latency of 0 lies at the lower edge of a logarithmic axis.
    has_zero_on_edge: bool,
}

impl Scales {
    /// Creates axes that cover 0, the fitted lines, and every run but the outliers. `content` must have a series.
    pub(super) fn new(
        panels: &[LatencyPanel<'_>],
        content: PlotInput<'_>,
        levels: &Levels<'_>,
    ) -> Scales {
        let page = content.page;
        let mut values: Vec<f64> = (panels.iter())
            .flat_map(|panel| panel.latencies_within(page.x_range))
            .collect();
        let highest = values.iter().copied().fold(0.0, f64::max);
        let ceiling = if page.y_range.to.is_finite() {
            page.y_range.to
        } else {
            MAX_LIMIT_FACTOR * highest
        };
        let stars: Vec<_> = panels
            .iter()
            .flat_map(|panel| panel.recommended.clone())
            .collect();
        let mut limited = LIMITED.to_vec();
        limited.retain(|metric| page.metrics.allows(*metric));
        let limits = limits::choose(content.limits, &stars, &limited, ceiling);

        let mut lines = Vec::new();
        for metric in limited {
            let colour = style::of(metric).colour;
            lines.extend(LimitLine::all(limits.as_slice(), metric, colour));
            lines.extend(levels.lines(metric, &format!("{} ", metric.label()), colour));
        }
        let (lines, above): (Vec<_>, Vec<_>) = lines
            .into_iter()
            .map(LimitLine::quiet)
            .partition(|line| line.value <= ceiling);

        let of_fits = latencies_of_lines(panels, &values, page.x_range);
        let of_limits = lines.iter().map(|line| line.value);
        let mut top = of_limits
            .chain(of_fits.iter().copied())
            .fold(highest, f64::max);
        if panels.iter().any(LatencyPanel::has_outliers) {
            top *= OUTLIER_HEADROOM;
        }

        let has_log_y = page.has_log_y;
        let has_zero_on_edge = has_log_y && values.contains(&0.0);
        let lowest_latency = axes::lowest(values.iter().copied());
        let y = if has_log_y {
            values.extend(lines.iter().map(|line| line.value));
            values.extend(of_fits);
            values.extend((top > 0.0).then_some(top));
            Axis::logarithmic_from_zero(values)
        } else {
            Axis::linear(top)
        };

        let xs: Vec<f64> = panels.iter().flat_map(LatencyPanel::xs).collect();
        Scales {
            lowest: (axes::lowest(xs.iter().copied()), lowest_latency),
            x: Axis::for_lines(xs, page)
                .within(page.x_range)
                .titled(axes::parameter_title(&content.series[0])),
            y: y.within(page.y_range),
            page,
            has_zero_on_edge,
            limits,
            lines,
            above,
            max_points: runs::points_per_group(panels.len() * Quantile::ALL.len()),
        }
    }

    /// Makes the vertical axis logarithmic if slow series would press all that passes into a strip at the bottom.
    pub(crate) fn spread_out_below_limits(&mut self, panels: &[LatencyPanel<'_>]) {
        const MAX_FACTOR_ABOVE_LIMITS: f64 = 3.0;
        let highest_limit = self
            .limits
            .iter()
            .filter_map(|limits| limits.bound(Metric::Max))
            .reduce(f64::max);
        let is_squeezed =
            highest_limit.is_some_and(|limit| self.y.end > MAX_FACTOR_ABOVE_LIMITS * limit);

        let mut values = Vec::from_iter(
            panels
                .iter()
                .flat_map(|panel| panel.latencies_within(self.page.x_range)),
        );
        if is_squeezed
            && !self.page.has_log_y
            && !self.page.y_range.is_given()
            && !values.contains(&0.0)
        {
            values.extend(self.lines.iter().map(|line| line.value));
            self.y = Axis::logarithmic_from_zero(values);
        }
    }

    /// Returns whether a limit or a level at this latency is only named, and not drawn.
    pub(crate) fn is_above(&self, latency_ms: f64) -> bool {
        latency_ms > self.y.end || self.above.iter().any(|line| line.value == latency_ms)
    }

    /// Names the limits and levels that are too high to draw, and explains where a latency of 0 is.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let labels: Vec<&str> = self.above.iter().map(|line| line.label.as_str()).collect();
        let mut remarks = Vec::new();
        if !self.page.is_cramped && !labels.is_empty() {
            remarks.push(format!("above the chart: {}", labels.join("; ")));
        }
        if self.has_zero_on_edge {
            remarks.push("a latency of 0 ms is drawn at the lower edge".to_owned());
        }
        remarks
    }
}

/// Lists the latencies that the fitted lines have at the measured values, where they are positive and near the runs.
fn latencies_of_lines(
    panels: &[LatencyPanel<'_>],
    of_runs: &[f64],
    x_range: ViewRange,
) -> Vec<f64> {
    let Some(runs) = Spread::of(of_runs.iter().copied()) else {
        return Vec::new();
    };
    let near_runs = runs.min / MAX_FACTOR_BELOW_RUNS..=runs.max * MAX_FACTOR_ABOVE_RUNS;

    let mut latencies = Vec::new();
    for panel in panels {
        // A line that an outlier has pulled away would stretch the axis as that outlier would.
        let fits = panel
            .latencies
            .iter()
            .filter_map(|&latency| panel.line(latency));
        for fit in fits.filter(|fit| fit.outliers().is_empty()) {
            let measured = panel.curve.rows().iter().map(|row| row.point.x);
            let xs = measured.chain([x_range.from, x_range.to]);
            latencies.extend(
                xs.filter(|x| fit.range().contains(x) && x_range.contains(*x))
                    .map(|x| fit.line.at(x)),
            );
        }
    }
    latencies.retain(|latency| *latency > 0.0 && near_runs.contains(latency));
    latencies
}
