//! Gives a figure the height of `plot --height`. Its charts grow or shrink, and its text keeps its size. With a width in
//! pixels too, a figure with fitted lines is laid out for that shape.

use anyhow::{Context as _, bail};
use bench_evidence::options::usage::UsageError;

use super::layout::MARGIN;
use super::page::{Height, Page};
use super::trade_off::WIDE;

/// The least height of a chart in pixels, which has room for a few ticks and a label.
const MIN_CHART_HEIGHT: i32 = 80;
/// The share of the height that the charts should have, in per cent. The text shrinks to make room for that.
const WANTED_SHARE: i32 = 62;
/// The smallest scale of the layout at which its text is still legible, in per cent.
const MIN_SCALE: i32 = 80;
/// The factor from one width of the layout to the next that is tried, in per cent.
const WIDENING: i32 = 106;

/// Calls `draw` with the chart height that fills `page`, if that has a height. What the charts cannot fill stays blank.
///
/// # Errors
/// [`UsageError`] if the contents do not fit, and any error of `draw`.
pub fn fitted(page: Page, draw: impl Fn(Page) -> anyhow::Result<String>) -> anyhow::Result<String> {
    let Some(wanted) = page.height else {
        return draw(page);
    };

    let mut page = page;
    let mut filling = Filling::measure(page, wanted, &draw)?;
    for width in layout_widths(page) {
        if filling.charts_share >= WANTED_SHARE {
            break;
        }
        page = page.with_layout_width(width);
        filling = Filling::measure(page, wanted, &draw)?;
        // The other plots have one layout.
        if filling.width != width {
            break;
        }
    }

    if filling.chart_height.is_none() {
        // The legend and the footer then leave out what matters least, such as a limit outside the chart.
        page = page.cramped();
        filling = Filling::measure(page, wanted, &draw)?;
    }

    let Some(chart_height) = filling.chart_height else {
        bail!(too_small(page, wanted, &filling));
    };
    draw(page.with_chart_height(chart_height))
}

/// Lists the widths to try after the usual one. A wider layout is scaled down more, and so is taller too.
fn layout_widths(page: Page) -> Vec<i32> {
    let Some((pixels, _)) = page.scaled_size() else {
        return Vec::new();
    };
    let widest = pixels * 100 / MIN_SCALE;
    let widths = std::iter::successors(Some(WIDE + 2 * MARGIN), |width| {
        Some(width * WIDENING / 100)
    });
    widths
        .skip(1)
        .take_while(|width| *width <= widest)
        .collect()
}

/// How a figure fills the height of its page.
struct Filling {
    /// The width of the layout.
    width: i32,
    /// The height of the layout with the smallest charts.
    smallest: i32,
    /// `None` if even the smallest charts do not fit.
    chart_height: Option<i32>,
    /// The share of the height that all charts have together, in per cent.
    charts_share: i32,
}

impl Filling {
    fn measure(
        page: Page,
        wanted: Height,
        draw: &impl Fn(Page) -> anyhow::Result<String>,
    ) -> anyhow::Result<Filling> {
        const TALL_CHART: i32 = 2000;
        const STEP: i32 = 300;
        let measure = |chart_height| {
            let svg = draw(page.for_measuring(chart_height))?;
            layout_size(&svg).context("the figure has no size")
        };

        let (width, smallest) = measure(MIN_CHART_HEIGHT)?;
        let available = page.layout_height(wanted, width);
        let mut filling = Filling {
            width,
            smallest,
            chart_height: None,
            charts_share: 0,
        };
        if smallest > available {
            return Ok(filling);
        }

        // Tall charts have room for their equations. The figure's height then grows in proportion to that of a chart, or
        // not at all if it has no charts of its own.
        let tall = measure(TALL_CHART)?.1;
        let growth = (measure(TALL_CHART + STEP)?.1 - tall).max(1);
        let mut chart_height = TALL_CHART;
        let mut excess = tall - available;
        while excess > 0 && chart_height > MIN_CHART_HEIGHT {
            // A lower chart may push its equations below it, so this can take another round.
            chart_height =
                (chart_height - (excess * STEP + growth - 1) / growth).max(MIN_CHART_HEIGHT);
            excess = measure(chart_height)?.1 - available;
        }
        if chart_height == TALL_CHART && growth > 1 {
            chart_height -= excess * STEP / growth;
        }

        filling.chart_height = Some(chart_height);
        filling.charts_share = 100 * (chart_height * growth / STEP) / available;
        Ok(filling)
    }
}

fn too_small(page: Page, wanted: Height, filling: &Filling) -> UsageError {
    let mut remedies = Vec::new();
    if page.is_titled {
        remedies.push("add --no-title");
    }
    if page
        .metrics
        .chosen()
        .is_none_or(|metrics| metrics.len() > 1)
    {
        remedies.push("choose fewer metrics with --y");
    }
    let advice = if remedies.is_empty() {
        String::new()
    } else {
        format!(". To make room, {}", remedies.join(", or "))
    };

    UsageError::new(format!(
        "--height {wanted} is too small for this figure; the smallest that fits is {}{advice}",
        page.height_of_layout(filling.smallest, filling.width)
    ))
}

/// Reads the width and the height in the `viewBox` of a figure.
pub(super) fn layout_size(svg: &str) -> Option<(i32, i32)> {
    let view_box = svg.split("viewBox=\"").nth(1)?.split('"').next()?;
    let mut size = view_box.split(' ').skip(2).map(str::parse);
    Some((size.next()?.ok()?, size.next()?.ok()?))
}
