//! The places of the charts of one group of series.

use super::{LONE_CHART_HEIGHT, MIN_SIDE_BY_SIDE};
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::layout::MARGIN;
use crate::plot::page::Page;

// Lengths are in pixels.
/// For charts side by side, unless they would be too slim.
const CHART_HEIGHT: i32 = 360;
/// For a figure with several rows of charts.
const SMALL_CHART_HEIGHT: i32 = 160;
/// For the charts that a column stacks, which together should be no higher than wide.
const STACKED_HEIGHT: i32 = 270;
const MIN_STACKED_CHART_HEIGHT: i32 = 90;
/// Between two charts side by side.
const COLUMN_GAP: i32 = 14;
/// Below a chart, for the labels of its horizontal axis.
const X_LABELS: i32 = 42;
/// Below a chart whose horizontal axis is labelled by the chart under it.
const UNLABELLED_GAP: i32 = 20;
/// In a narrower figure, the charts are stacked.
const MIN_TWO_COLUMNS: i32 = 480;
const TOP_GAP: i32 = 2;
/// Above the first row, for stars.
const STAR_ROW: i32 = 10;

pub(super) struct Grid {
    charts: i32,
    columns: i32,
    column_width: i32,
    chart_height: i32,
    /// The room for stars above the first row.
    star_row: i32,
}

impl Grid {
    pub(crate) fn new(page: Page, width: i32, charts: i32, groups: usize) -> Grid {
        let is_narrow = width < MIN_TWO_COLUMNS;
        let columns = match charts {
            _ if is_narrow => 1,
            4 => 2,
            _ if width < MIN_SIDE_BY_SIDE => charts.min(2),
            _ => charts.min(3),
        };
        let column_width = (width + COLUMN_GAP) / columns;
        let usual_height = match charts {
            _ if is_narrow => (STACKED_HEIGHT / charts).clamp(MIN_STACKED_CHART_HEIGHT, 200),
            _ if groups > 1 || charts > columns => SMALL_CHART_HEIGHT,
            1 => LONE_CHART_HEIGHT.min(column_width * 2 / 3),
            _ => CHART_HEIGHT.min(column_width * 6 / 5),
        };
        Grid {
            charts,
            columns,
            column_width,
            chart_height: page.chart_height.unwrap_or(usual_height),
            star_row: 0,
        }
    }

    pub(crate) fn with_stars(self, has_stars: bool) -> Grid {
        let star_row = if has_stars { STAR_ROW } else { 0 };
        Grid { star_row, ..self }
    }

    fn rows(&self) -> i32 {
        (self.charts + self.columns - 1) / self.columns
    }

    /// The charts of a single column share the labels of the lowest.
    fn row_height(&self) -> i32 {
        let below = if self.columns == 1 {
            UNLABELLED_GAP
        } else {
            X_LABELS
        };
        self.chart_height + below
    }

    pub(crate) fn height(&self) -> i32 {
        let upper_rows = (self.rows() - 1) * self.row_height();
        TOP_GAP + self.star_row + upper_rows + self.chart_height + axes::BELOW
    }

    pub(crate) fn is_in_first_row(&self, index: i32) -> bool {
        index < self.columns
    }

    /// Places the chart at `index`, in a group that begins at `top`.
    pub(crate) fn axes(&self, index: i32, top: i32, x: &Axis, y: &Axis) -> Axes {
        let row = index / self.columns;
        let x = match x.clone() {
            x if row + 1 == self.rows() => x,
            x if self.columns == 1 => x.unlabelled(),
            x => x.untitled(),
        };
        Axes {
            left: MARGIN + index % self.columns * self.column_width + axes::LEFT,
            top: top + TOP_GAP + self.star_row + row * self.row_height(),
            width: self.column_width - axes::LEFT - COLUMN_GAP,
            height: self.chart_height,
            x,
            y: y.clone(),
        }
    }
}
