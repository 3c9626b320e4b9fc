//! The places of a grid of charts with shared axes. A page that is too narrow for the columns wraps them.

use super::facets::Facets;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::layout::{self, MARGIN};
use crate::plot::page::Page;

// Lengths are in pixels.
/// A narrower chart has no room for its slopes.
const MIN_CHART_WIDTH: i32 = 110;
/// A figure for a screen grows until its charts are this wide.
const USUAL_CHART_WIDTH: i32 = 170;
const MAX_CHART_HEIGHT: i32 = 320;
const COLUMN_GAP: i32 = 16;
const ROW_GAP: i32 = 12;
/// For each line of a heading above a chart.
pub(super) const HEADING_LINE: i32 = 18;
/// To the right of the charts, for the headings of the rows.
pub(super) const ROW_HEADING: i32 = 24;

/// With more columns, a figure for a screen would have to shrink until its text is illegible.
const MAX_COLUMNS: i32 = 6;

pub(super) struct FacetLayout {
    /// The width of the figure's contents.
    pub(super) width: i32,
    /// The index of each chart that is drawn, row by row.
    pub(super) charts: Vec<usize>,
    /// Whether the charts follow one another like words, each with a heading of its own.
    pub(super) is_wrapped: bool,
    columns: i32,
    chart_width: i32,
    chart_height: i32,
    heading_lines: i32,
    /// The room between each chart and its heading, for stars, and for slopes that do not fit into the charts.
    pub(super) above: i32,
}

impl FacetLayout {
    pub(super) fn new(facets: &Facets<'_, '_>, page: Page, screen_width: i32) -> FacetLayout {
        let wanted_columns = facets.column_headings.len() as i32;
        let has_rows = facets.row_headings.len() > 1;
        let beside_rows = if has_rows { ROW_HEADING } else { 0 };
        let usual_width =
            axes::LEFT + wanted_columns.min(MAX_COLUMNS) * (USUAL_CHART_WIDTH + COLUMN_GAP);
        let width = layout::adaptive_width(page, screen_width.max(usual_width));

        let mut charts: Vec<usize> = (0..facets.charts.len()).collect();
        let mut measured = charts.clone();
        measured.retain(|&index| !facets.charts[index].members.is_empty());
        // A random sample of the parameters would leave most of a grid empty.
        let is_sparse = 2 * measured.len() < charts.len();
        let is_wrapped =
            is_sparse || wanted_columns > most_columns(width - axes::LEFT - beside_rows);

        let mut room = width - axes::LEFT;
        let mut columns = wanted_columns;
        if is_wrapped {
            charts = measured;
            columns = balanced_columns(charts.len() as i32, most_columns(room));
        } else {
            room -= beside_rows;
        }

        let chart_width = (room + COLUMN_GAP) / columns - COLUMN_GAP;
        FacetLayout {
            width,
            charts,
            is_wrapped,
            columns,
            chart_width,
            chart_height: page
                .chart_height
                .unwrap_or(MAX_CHART_HEIGHT.min(chart_width * 7 / 8)),
            heading_lines: if is_wrapped && has_rows { 2 } else { 1 },
            above: 0,
        }
    }

    fn rows(&self) -> i32 {
        (self.charts.len() as i32 + self.columns - 1) / self.columns
    }

    /// Returns the height of all charts, with the labels of their horizontal axis.
    pub(super) fn height(&self) -> i32 {
        self.chart_top(self.rows() - 1) + self.chart_height + axes::BELOW
    }

    fn chart_top(&self, row: i32) -> i32 {
        let headings = if self.is_wrapped { row + 1 } else { 1 };
        headings * self.heading_lines * HEADING_LINE
            + (row + 1) * self.above
            + row * (self.chart_height + ROW_GAP)
    }

    pub(super) fn has_heading(&self, place: usize) -> bool {
        self.is_wrapped || (place as i32) < self.columns
    }

    pub(super) fn ends_row(&self, place: usize) -> bool {
        (place as i32 + 1) % self.columns == 0
    }

    /// Returns the axes of the chart at `place`. Only those at the left and at the bottom have labels.
    pub(super) fn axes(&self, place: usize, top: i32, x: &Axis, y: &Axis) -> Axes {
        let (row, column) = (place as i32 / self.columns, place as i32 % self.columns);
        let is_lowest = place + self.columns as usize >= self.charts.len();
        let labelled = |axis: &Axis, is_labelled| {
            if is_labelled {
                axis.clone().untitled()
            } else {
                axis.clone().unlabelled()
            }
        };
        Axes {
            left: MARGIN + axes::LEFT + column * (self.chart_width + COLUMN_GAP),
            top: top + self.chart_top(row),
            width: self.chart_width,
            height: self.chart_height,
            x: labelled(x, is_lowest),
            y: labelled(y, column == 0),
        }
    }

    /// Returns axes that span all charts, for the titles that these share.
    pub(super) fn whole(&self, top: i32, x: &Axis, y: &Axis) -> Axes {
        Axes {
            left: MARGIN + axes::LEFT,
            top: top + self.chart_top(0),
            width: self.columns * (self.chart_width + COLUMN_GAP) - COLUMN_GAP,
            height: self.height() - axes::BELOW - self.chart_top(0),
            x: x.clone(),
            y: y.clone(),
        }
    }
}

/// Returns how many columns fit on `page` beside the headings of the rows.
pub(super) fn max_columns(page: Page) -> usize {
    let width = layout::adaptive_width(page, i32::MAX / 2);
    most_columns(width - axes::LEFT - ROW_HEADING) as usize
}

/// Returns how many charts fit side by side into `room` pixels.
fn most_columns(room: i32) -> i32 {
    ((room + COLUMN_GAP) / (MIN_CHART_WIDTH + COLUMN_GAP)).clamp(1, MAX_COLUMNS)
}

/// Returns the fewest columns with which `charts` need no more rows than with `most`.
fn balanced_columns(charts: i32, most: i32) -> i32 {
    let rows = (charts + most - 1) / most;
    (charts + rows - 1) / rows
}
