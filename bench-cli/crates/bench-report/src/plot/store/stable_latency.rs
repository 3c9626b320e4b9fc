//! Each value's stable latency against the time of its broadcast, with the faults shaded.

use bench_evidence::staleness::Staleness;

use super::operations::FAULTS;
use crate::plot::axes::{self, Axes, Axis};
use crate::plot::chart::Chart;
use crate::plot::layout::{Layout, MARGIN};
use crate::plot::legend::{Entry, Legend, Symbol};
use crate::plot::page::Page;
use crate::plot::shapes;
use crate::plot::style::{BLUE, Look};

/// The size of the chart in pixels.
const CHART: (i32, i32) = (720, 340);
/// More points would only hide each other.
const MAX_POINTS: usize = 5000;

pub(super) fn draw(values: &Staleness) -> String {
    let mut entries = vec![Entry::new(Symbol::Points(Look::solid(BLUE)), "a value")];
    if !values.lost.is_empty() {
        entries.push(Entry::new(Symbol::Failure, "a lost value"));
    }
    let mut faults = FAULTS.to_vec();
    faults.retain(|(kind, _)| values.faults.iter().any(|(fault, ..)| fault == kind));
    entries.extend(
        faults
            .iter()
            .map(|&(fault, colour)| Entry::new(Symbol::Area(colour), fault.name())),
    );
    let legend = Legend::row(entries, CHART.0);

    let layout = Layout {
        page: Page::SCREEN,
        title: &format!("Stable latency of each value; {}", values.losses()),
        subtitle: &[],
        footer: String::new(),
    };
    let size = (
        axes::LEFT + CHART.0,
        legend.height() + CHART.1 + axes::BELOW,
    );
    layout.draw(size, |canvas, top| {
        legend.draw(canvas, (MARGIN, top));
        let axes = Axes {
            left: MARGIN + axes::LEFT,
            top: top + legend.height(),
            width: CHART.0,
            height: CHART.1,
            x: Axis::linear(values.end).titled("time of the broadcast (s)"),
            y: Axis::linear(values.level_of_lost()).titled(axes::STABLE_LATENCY),
        };
        let highest = axes.y.end;
        let mut chart = Chart::new(canvas, axes);

        for (kind, colour) in faults {
            let periods = values.faults.iter().filter(|(fault, ..)| *fault == kind);
            chart.draw(periods.map(|&(_, start, end)| {
                shapes::rectangle([(start, 0.0), (end, highest)], colour, 0.6)
            }));
        }
        let stable = chart.thin(&values.stable, MAX_POINTS);
        chart.draw(
            stable
                .into_iter()
                .map(|at| shapes::rimless_marker(at, Look::solid(BLUE), 2.0)),
        );
        let lost = Vec::from_iter(
            values
                .lost
                .iter()
                .map(|&(time, _)| (time, values.level_of_lost())),
        );
        let lost = chart.thin(&lost, MAX_POINTS);
        chart.draw(lost.into_iter().map(shapes::rimless_failure));
    })
}
