//! The title and the footer of a figure with fitted lines. It has no subtitle, so that the charts get the room.

use std::collections::BTreeSet;

use bench_analysis::Series;
use bench_analysis::conclusions::Curve;
use bench_analysis::rounding::Rounded;
use bench_analysis::slope_doubt::SlopeDoubt;

use super::{LatencyPanel, Scales};
use crate::plot::canvas::Canvas;
use crate::plot::layout::{self, Layout};
use crate::plot::page::Page;
use crate::plot::{PlotInput, runs};

/// Pixels above the middle of the footer's first line. The room below a chart or a caption already separates the two.
const FOOTER_GAP: i32 = 12;

pub(in crate::plot) struct Frame {
    page: Page,
    title: String,
    footer: String,
}

impl Frame {
    pub(crate) fn new(
        content: PlotInput<'_>,
        title: String,
        panels: &[LatencyPanel<'_>],
        scales: &Scales,
    ) -> Frame {
        let PlotInput { series, page, .. } = content;
        let sizes = panels.iter().map(|panel| panel.records().count());
        let thinning = runs::thinning_notice(sizes, scales.max_points).trim_end_matches('.');

        let mut parts = vec![layout::settings(series).trim_end_matches('.').to_owned()];
        let doubts = slope_doubts(
            panels.iter().map(|panel| (panel.series, panel.curve)),
            content,
        );
        // A warning matters more than the method, and so takes its place.
        if doubts.is_empty() || !page.is_cramped {
            parts.push(method(panels, page).to_owned());
        }
        parts.extend(doubts);
        parts.extend(content.failure.map(str::to_owned));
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
    if !page.metrics.has_latency() && fits.peek().is_none() {
        "lines join the medians"
    } else if fits.peek().is_none() {
        ""
    } else if fits.any(Rounded::shows_margins) {
        "least squares, with 95 % margins"
    } else {
        "least squares"
    }
}

/// Says in a few words why slopes of the median cannot be quoted, as the screen does. Each reason names its series.
pub(in crate::plot) fn slope_doubts<'c>(
    drawn: impl Iterator<Item = (&'c Series<'c>, &'c Curve<'c>)>,
    content: PlotInput<'_>,
) -> Vec<String> {
    if !content.page.metrics.has_median() {
        return Vec::new();
    }
    let doubts: Vec<_> = drawn
        .map(|(series, curve)| (series, SlopeDoubt::find(curve)))
        .collect();
    let all: Vec<&Series<'_>> = doubts.iter().map(|(series, _)| *series).collect();
    let for_series = |is_meant: &dyn Fn(SlopeDoubt) -> bool| {
        let meant = doubts
            .iter()
            .filter(|(_, doubt)| doubt.is_some_and(is_meant));
        let meant: Vec<&Series<'_>> = meant.map(|(series, _)| *series).collect();
        if meant.len() == all.len() {
            String::new()
        } else {
            format!(" for {}", content.further.describe(&meant, &all))
        }
    };

    let kinds: BTreeSet<SlopeDoubt> = doubts.iter().filter_map(|(_, doubt)| *doubt).collect();
    if content.page.is_cramped && !kinds.is_empty() {
        return vec![format!("do not quote the slope{}", for_series(&|_| true))];
    }
    let describe = |kind: SlopeDoubt| {
        let series = for_series(&|doubt| doubt == kind);
        match kind {
            SlopeDoubt::ShortGrid => {
                format!("too few long timeouts to quote the median's slope{series}")
            }
            SlopeDoubt::ShortRuns => format!("the end of the run cuts off long latencies{series}"),
            SlopeDoubt::Bend => format!("the median bends{series}, so its slope cannot be quoted"),
        }
    };
    kinds.into_iter().map(describe).collect()
}
