//! Messages per operation against latency, as the one-hop and two-hop models predict.

use std::time::Duration;

use super::FrontierPanel;
use crate::plot::legend::Symbol;
use crate::plot::shapes::Point;
use crate::plot::style::{INK, Look, MUTED, Marker};
use bench_sweep::analysis::pareto::FrontLatency;
use bench_sweep::model::Cluster;
use bench_test::options::durations::milliseconds;

/// Line segments per curve.
const STEPS: u32 = 240;

/// A model's predicted curve, with a band below its latency. The band shows that the measured latency can be
/// up to one network hop lower, because it is observed only through reads.
pub(super) struct ModelCurve {
    name: &'static str,
    /// The points of the curve, from left to right.
    line: Vec<Point>,
    /// The band's other edge: `line` with one hop less latency.
    hidden: Vec<Point>,
}

const BAND_OPACITY: f64 = 0.13;

const LOOK: Look = Look { colour: INK, marker: Marker::Circle, dash: Some((7, 4)) };
/// The legend symbol of a model.
pub(super) const SYMBOL: Symbol = Symbol::Model { look: LOOK, band: BAND_OPACITY };

impl ModelCurve {
    /// Draws the curve, and marks it as an obstacle that labels must not cover.
    pub(super) fn draw(&self, panel: &mut FrontierPanel<'_>) {
        panel.chart.band([&self.line, &self.hidden], MUTED, BAND_OPACITY);
        panel.chart.line(&self.line, LOOK, 1.3);
        panel.chart.avoid_line(&self.line);
    }

    pub(super) fn label(&self, panel: &mut FrontierPanel<'_>) {
        // Candidate positions for the label, as percentages of the way along the curve. Those near 75 % come
        // first, because the curves of the two models are far apart there.
        let shares = [75, 80, 70, 85, 65, 90, 60, 95, 55, 50, 45, 40, 35, 30, 25, 20, 15, 10];
        let mut points = shares.iter().filter_map(|share| self.line.get(self.line.len() * share / 100));
        points.any(|&at| panel.chart.label(at, 26.0, self.name, 13, MUTED));
    }
}

/// Computes the visible parts of the one-hop and two-hop curves.
pub(super) fn curves(cluster: &Cluster, panel: &FrontierPanel<'_>) -> Vec<ModelCurve> {
    type Model<'a> = (&'static str, &'a dyn Fn(Duration) -> f64, &'a dyn Fn(Duration) -> Duration);
    let (which, axes) = (panel.which, &panel.chart.axes);
    let hop = cluster.latency;
    let one_hop = |window| cluster.one_hop(window);
    let one_hop_latency = |window| match which {
        FrontLatency::Median => cluster.one_hop_median(window),
        FrontLatency::Max => hop + window,
    };
    let two_hops = |window| match which {
        // The median latency model assumes that nodes flush at a fixed period, rather than a fixed time after
        // their first pending value. Use the message model that makes the same assumption.
        FrontLatency::Median => cluster.two_hops_on_a_period(window),
        FrontLatency::Max => cluster.two_hops(window),
    };
    let two_hops_latency = |window| match which {
        FrontLatency::Median => cluster.two_hops_median(window),
        FrontLatency::Max => 2 * hop + window,
    };
    let models: [Model<'_>; 2] =
        [("model, one hop", &one_hop, &one_hop_latency), ("model, two hops", &two_hops, &two_hops_latency)];
    let longest = Duration::from_secs_f64(axes.x.end * 2.0 / 1e3);
    let windows = || (0..=STEPS).map(|step| longest.mul_f64((f64::from(step) / f64::from(STEPS)).powi(2)));
    let curve = |(name, msgs, latency): Model<'_>| {
        // Discard points beyond the latency axis before computing their message counts, which is the
        // expensive part.
        let is_visible = |&window: &Duration| milliseconds(latency(window)) <= axes.x.end;
        let points = windows().take_while(is_visible).map(|window| (latency(window), msgs(window)));
        let shown: Vec<(Duration, f64)> =
            points.filter(|&(d, m)| axes.contains(milliseconds(d), m)).collect();
        ModelCurve {
            name,
            line: shown.iter().map(|&(d, m)| (milliseconds(d), m)).collect(),
            hidden: shown.iter().map(|&(d, m)| (milliseconds(d.saturating_sub(hop)), m)).collect(),
        }
    };
    models.into_iter().map(curve).filter(|curve| curve.line.len() > 1).collect()
}
