//! Places the equations inside their chart, where they cover no run, line or label.

use super::caption::Caption;
use crate::plot::axes::Axes;
use crate::plot::canvas::Canvas;
use crate::plot::chart::Chart;
use crate::plot::overlaps::Rect;
use crate::plot::style::WHITE;

// Lengths are in pixels.
/// Between the edges of the chart and the equations.
const MARGIN: i32 = 10;
/// Around the equations, which no mark may enter.
const CLEARANCE: i32 = 5;
/// Between two places that are tried.
const STEP: usize = 4;

/// Equations, and their place relative to the top left corner of a chart.
pub(in crate::plot) struct Inset {
    caption: Caption,
    left: i32,
    top: i32,
}

impl Inset {
    /// Creates an empty caption that is as wide as an inset in `axes` may be.
    pub(crate) fn caption_for(axes: &Axes) -> Caption {
        Caption::new(axes.width - 2 * MARGIN)
    }

    /// Finds a free place for the `equations`, by letting `draw` fill a scratch chart. Rising lines leave room at the top
    /// left and at the bottom right, so those sides are tried first. Returns `None` if there is no room.
    pub(crate) fn place(
        equations: Caption,
        axes: &Axes,
        draw: impl FnOnce(&mut Chart<'_>),
    ) -> Option<Inset> {
        let width = equations.used_width();
        let height = equations.height();
        // More text than that would hide the shape of the data, even in an empty place.
        if 3 * height > axes.height {
            return None;
        }

        let mut scratch = Canvas::default();
        let mut chart = Chart::new(&mut scratch, axes.clone());
        draw(&mut chart);

        let rightmost = axes.width - MARGIN - width;
        let tops: Vec<i32> = (MARGIN..=axes.height - MARGIN - height)
            .step_by(STEP)
            .collect();
        let on_left = tops.iter().map(|&top| (MARGIN, top));
        let on_right = tops.iter().rev().map(|&top| (rightmost, top));
        let (left, top) = on_left.chain(on_right).find(|&(left, top)| {
            let place = surroundings((axes.left + left, axes.top + top), (width, height));
            chart.labels.is_free(&place)
        })?;

        Some(Inset {
            caption: equations,
            left,
            top,
        })
    }

    /// Draws the equations on a white ground, which hides the grid.
    pub(crate) fn draw(&self, chart: &mut Chart<'_>) {
        let corner = (chart.axes.left + self.left, chart.axes.top + self.top);
        let ground = surroundings(corner, (self.caption.used_width(), self.caption.height()));
        let far_corner = (ground.left + ground.width, ground.top + ground.height);
        chart
            .canvas
            .shade([(ground.left, ground.top), far_corner], WHITE, 0.85);
        self.caption.draw(chart.canvas, corner);
    }
}

fn surroundings((left, top): (i32, i32), (width, height): (i32, i32)) -> Rect {
    Rect {
        left: (left - CLEARANCE).into(),
        top: (top - CLEARANCE).into(),
        width: (width + 2 * CLEARANCE).into(),
        height: (height + 2 * CLEARANCE).into(),
    }
}
