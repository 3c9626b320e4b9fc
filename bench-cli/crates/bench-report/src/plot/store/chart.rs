//! A chart over time, with the faults of a run shaded.

use super::operations::Timeline;
use crate::plot::axes;
use crate::plot::axes::{Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::layout::{Layout, MARGIN};
use crate::plot::legend::{Entry, Legend, Symbol};
use crate::plot::page::Page;
use crate::plot::style::Look;

/// The size of the chart in pixels.
const CHART: (i32, i32) = (800, 340);
/// The height in pixels of the shaded row that shows when one kind of fault was active.
const FAULT_ROW_HEIGHT: f64 = 26.0;

/// A named time series.
pub(super) struct TimeCurve {
    pub(super) name: String,
    pub(super) look: Look,
    /// `(seconds, value)` pairs.
    pub(super) points: Vec<(f64, f64)>,
    /// Whether a line joins the points.
    pub(super) is_joined: bool,
}

/// Draws the curves as SVG, with a shaded row for each kind of fault.
pub(super) fn draw(title: &str, y: Axis, curves: &[TimeCurve], operations: &Timeline) -> String {
    let faults = operations.faults.iter();
    let faults = faults.map(|fault| Entry::new(Symbol::Area(fault.colour), fault.name));
    let symbol = |curve: &TimeCurve| match curve.is_joined {
        true => Symbol::Series(curve.look),
        false => Symbol::Points(curve.look),
    };
    let entries = curves
        .iter()
        .map(|curve| Entry::new(symbol(curve), &curve.name));
    let legend = Legend::row(entries.chain(faults), CHART.0);
    let layout = Layout {
        page: Page::SCREEN,
        title,
        subtitle: &[],
        footer: String::new(),
    };
    layout.draw(
        (
            axes::LEFT + CHART.0,
            legend.height() + CHART.1 + axes::BELOW,
        ),
        |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            let (left, top) = (MARGIN + axes::LEFT, top + legend.height());
            let x = Axis::linear(operations.end).titled("time (s)");
            let axes = Axes {
                left,
                top,
                width: CHART.0,
                height: CHART.1,
                x,
                y,
            };
            let mut chart = Chart::new(canvas, axes);
            for (row, fault) in (0..).zip(&operations.faults) {
                let top = f64::from(top) + FAULT_ROW_HEIGHT * f64::from(row);
                for &(from, to) in &fault.intervals {
                    let [from, to] = [from, to].map(|at| chart.position((at, 0.0)).0);
                    chart.canvas.shade(
                        [(from, top + 2.0), (to, top + FAULT_ROW_HEIGHT)],
                        fault.colour,
                        0.6,
                    );
                }
            }
            for TimeCurve {
                look,
                points,
                is_joined,
                ..
            } in curves
            {
                if *is_joined {
                    chart.line(points, *look, 1.5);
                }
                chart.markers(points.iter().copied(), *look, 2.0);
            }
        },
    )
}
