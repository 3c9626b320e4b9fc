//! The chart of latencies with fitted lines, which [`latency`](super::latency) and [`trade_off`](super::trade_off) share.

mod caption;
mod frame;
mod inset;
mod line;
mod outliers;
mod panel;
mod scales;

use bench_analysis::conclusions::Curve;

pub(super) use self::caption::{Caption, Equation, SeriesRow};
pub(super) use self::frame::{Frame, slope_doubts};
pub(super) use self::inset::Inset;
pub(super) use self::panel::{LatencyPanel, Markers, OpenMarker};
pub(super) use self::scales::Scales;
use super::levels::Levels;
use super::palette::Palette;
use super::{PlotInput, Recommended};

/// What a figure with fitted lines shows beyond its [`PlotInput`].
#[derive(Clone, Copy)]
pub(crate) struct Lines<'a> {
    /// The fitted lines of each series.
    pub(crate) curves: &'a [Curve<'a>],
    pub(crate) levels: &'a Levels<'a>,
    pub(crate) palette: &'a Palette,
}

/// Creates a panel for each series, and the scales that they share. The panels keep only the stars of the limits
/// that are drawn. `content` must have a series.
pub(super) fn prepare<'a>(
    content: PlotInput<'a>,
    lines: Lines<'a>,
) -> (Vec<LatencyPanel<'a>>, Scales) {
    let mut panels = LatencyPanel::all(content, lines.curves);
    let scales = Scales::new(&panels, content, lines.levels);

    if let Some(limits) = &scales.limits {
        for panel in &mut panels {
            panel.recommended = Recommended::within(&panel.recommended, limits);
        }
    }
    (panels, scales)
}
