//! The chart of latencies with fitted lines, which [`latency`](super::latency) and [`trade_off`](super::trade_off) share.

pub(super) mod line;
mod outliers;
mod panel;
mod scales;

use bench_sweep::analysis::conclusions::Curve;

pub(super) use self::panel::{LatencyPanel, Markers, OpenMarker};
pub(super) use self::scales::Scales;
use super::levels::Levels;
use super::{Content, Recommended};

/// Creates a panel for each series, and the scales that they share. The panels keep only the stars of the limits
/// that are drawn. `content` must have a series.
pub(super) fn prepare<'a>(
    content: Content<'a>,
    curves: &'a [Curve<'a>],
    levels: &Levels<'_>,
) -> (Vec<LatencyPanel<'a>>, Scales) {
    let mut panels = LatencyPanel::all(content, curves);
    let scales = Scales::new(&panels, content, levels);

    if let Some(limits) = &scales.limits {
        for panel in &mut panels {
            panel.recommended = Recommended::within(&panel.recommended, limits);
        }
    }
    (panels, scales)
}
