//! The places of the charts of one group of series.

use super::MIN_SIDE_BY_SIDE;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::layout::{CHART_TITLE, MARGIN};
use crate::plot::page::Page;

// Lengths are in pixels.
const CHART_HEIGHT: i32 = 250;
/// For a figure with one chart.
const LARGE_CHART_HEIGHT: i32 = 340;
/// For a figure with several rows of charts.
const SMALL_CHART_HEIGHT: i32 = 140;
/// For the charts that a column stacks, which together should be no higher than wide.
const STACKED_HEIGHT: i32 = 240;
const MIN_STACKED_CHART_HEIGHT: i32 = 80;
/// Left of a chart. Its vertical axis has no title, since the chart has one.
const TICK_LABELS: i32 = 50;
/// Below a chart, for the labels of its horizontal axis.
const X_LABELS: i32 = 34;
/// Below a chart whose horizontal axis is labelled by the chart under it.
const UNLABELLED_GAP: i32 = 2;
/// In a narrower figure, the charts are stacked.
const MIN_TWO_COLUMNS: i32 = 480;
const TOP_GAP: i32 = 6;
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
    pub fn new(page: Page, width: i32, charts: i32, groups: usize) -> Grid {
        let is_narrow = width < MIN_TWO_COLUMNS;
        let columns = match charts {
            _ if is_narrow => 1,
            4 => 2,
            _ if width < MIN_SIDE_BY_SIDE => charts.min(2),
            _ => charts.min(3),
        };
        let usual_height = match charts {
            _ if is_narrow => (STACKED_HEIGHT / charts).clamp(MIN_STACKED_CHART_HEIGHT, 200),
            _ if groups > 1 || charts > columns => SMALL_CHART_HEIGHT,
            1 => LARGE_CHART_HEIGHT,
            _ => CHART_HEIGHT,
        };
        Grid {
            charts,
            columns,
            column_width: width / columns,
            chart_height: page.chart_height.unwrap_or(usual_height),
            star_row: 0,
        }
    }

    pub fn with_stars(self, has_stars: bool) -> Grid {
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
        CHART_TITLE + self.chart_height + below
    }

    pub fn height(&self) -> i32 {
        let upper_rows = (self.rows() - 1) * self.row_height();
        TOP_GAP + self.star_row + upper_rows + CHART_TITLE + self.chart_height + axes::BELOW
    }

    pub fn is_in_first_row(&self, index: i32) -> bool {
        index < self.columns
    }

    /// Returns the point above which the title of the chart at `index` stands.
    pub fn title_corner(&self, index: i32, axes: &Axes) -> (i32, i32) {
        if self.is_in_first_row(index) {
            (axes.left, axes.top - self.star_row)
        } else {
            (axes.left, axes.top)
        }
    }

    /// Places the chart at `index`, in a group that begins at `top`.
    pub fn axes(&self, index: i32, top: i32, x: &Axis, y: &Axis) -> Axes {
        let row = index / self.columns;
        let x = match x.clone() {
            x if row + 1 == self.rows() => x,
            x if self.columns == 1 => x.unlabelled(),
            x => x.untitled(),
        };
        Axes {
            left: MARGIN + index % self.columns * self.column_width + TICK_LABELS,
            top: top + TOP_GAP + self.star_row + row * self.row_height() + CHART_TITLE,
            width: self.column_width - TICK_LABELS,
            height: self.chart_height,
            x,
            y: y.clone(),
        }
    }
}
