//! Gives a figure the height of `plot --height`. Its charts grow or shrink, and its text keeps its size.

use anyhow::{Context as _, bail};
use bench_runner::options::usage::UsageError;

use super::page::Page;

/// The least height of a chart in pixels, which has room for a few ticks and a label.
const MIN_CHART_HEIGHT: i32 = 80;

/// Calls `draw` with the chart height that fills `page`, if that has a height. What the charts cannot fill stays blank.
///
/// # Errors
/// [`UsageError`] if the contents do not fit, and any error of `draw`.
pub fn fitted(page: Page, draw: impl Fn(Page) -> anyhow::Result<String>) -> anyhow::Result<String> {
    let Some(wanted) = page.height else {
        return draw(page);
    };
    let measure = |chart_height| {
        let svg = draw(page.for_measuring(chart_height))?;
        layout_size(&svg).context("the figure has no size")
    };

    let (width, smallest) = measure(MIN_CHART_HEIGHT)?;
    let room = page.layout_height(wanted, width) - smallest;
    if room < 0 {
        bail!(UsageError::new(format!(
            "--height {wanted} is too small for this figure; the smallest that fits is {}. To make room, add \
             --no-title, or choose fewer metrics with --y",
            page.height_of_layout(smallest, width)
        )));
    }

    // The height is a linear function of that of a chart, and a constant one for a figure without charts of its own.
    const STEP: i32 = 300;
    let growth = measure(MIN_CHART_HEIGHT + STEP)?.1 - smallest;
    let extra = (room * STEP).checked_div(growth).unwrap_or(0);
    draw(page.with_chart_height(MIN_CHART_HEIGHT + extra))
}

/// Reads the width and the height in the `viewBox` of a figure.
fn layout_size(svg: &str) -> Option<(i32, i32)> {
    let view_box = svg.split("viewBox=\"").nth(1)?.split('"').next()?;
    let mut size = view_box.split(' ').skip(2).map(str::parse);
    Some((size.next()?.ok()?, size.next()?.ok()?))
}
