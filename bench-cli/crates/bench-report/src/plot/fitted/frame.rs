//! The title and the footer of a figure with fitted lines. It has no subtitle, so that the charts get the room.

use bench_analysis::Series;
use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::slope_doubt::SlopeDoubt;

use super::{LatencyPanel, Scales};
use crate::plot::canvas::Canvas;
use crate::plot::layout::{self, Layout};
use crate::plot::page::Page;
use crate::plot::runs;

/// Pixels above the middle of the footer's first line. The room below a chart or a caption already separates the two.
const FOOTER_GAP: i32 = 12;

pub(in crate::plot) struct Frame {
    page: Page,
    title: String,
    footer: String,
}

impl Frame {
    pub(crate) fn new(
        page: Page,
        title: String,
        series: &[Series<'_>],
        panels: &[LatencyPanel<'_>],
        scales: &Scales,
    ) -> Frame {
        let sizes = panels.iter().map(|panel| panel.records().count());
        let thinning = runs::thinning_notice(sizes, scales.max_points).trim_end_matches('.');

        let mut parts = vec![layout::settings(series).trim_end_matches('.').to_owned()];
        match slope_doubt(panels.iter().map(|panel| panel.curve), page) {
            // The warning matters more than the method, and so takes its place.
            Some(_) if page.is_cramped => parts.push("do not quote the slope".to_owned()),
            Some(doubt) => parts.extend([method(panels, page), doubt].map(str::to_owned)),
            None => parts.push(method(panels, page).to_owned()),
        }
        parts.push(thinning.to_lowercase());
        parts.retain(|part| !part.is_empty());
        Frame {
            page,
            title,
            footer: parts.join(layout::SEPARATOR),
        }
    }

    /// Draws the figure as SVG. `contents` fills an area of this size, and gets its top edge.
    pub(crate) fn draw(&self, size: (i32, i32), contents: impl FnOnce(&mut Canvas, i32)) -> String {
        let layout = Layout {
            page: self.page,
            title: &self.title,
            subtitle: &[],
            footer: self.footer.clone(),
        };
        layout.draw_with_footer_gap(FOOTER_GAP, size, contents)
    }
}

/// Says in a few words what the lines are.
fn method(panels: &[LatencyPanel<'_>], page: Page) -> &'static str {
    let mut fits = panels.iter().flat_map(LatencyPanel::shown_fits).peekable();
    if !page.metrics.has_latency() {
        "lines join the medians"
    } else if fits.peek().is_none() {
        ""
    } else if fits.any(Rounded::shows_margins) {
        "least squares, with 95 % margins"
    } else {
        "least squares"
    }
}

/// Says in a few words why the slope of a median that is drawn cannot be quoted, as the screen does.
pub(in crate::plot) fn slope_doubt<'c>(
    curves: impl Iterator<Item = &'c Curve<'c>>,
    page: Page,
) -> Option<&'static str> {
    if !page.metrics.has_median() {
        return None;
    }

    let doubts = curves.filter_map(SlopeDoubt::find);
    Some(match doubts.min()? {
        SlopeDoubt::ShortGrid => "too few long timeouts to quote the median's slope",
        SlopeDoubt::ShortRuns => "the end of the run cuts off long latencies",
        SlopeDoubt::Bend => "the median bends, so its slope cannot be quoted",
    })
}
