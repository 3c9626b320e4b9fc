//! The chart of each value's stable latency against the time of its broadcast.

use std::collections::{BTreeMap, BTreeSet};

use bench_harness::checker::counterexample::list;
use bench_harness::history::History;
use maud::{Html, html};

use crate::staleness::Staleness;

const TITLE: &str = "Stable latency of each value";

// The size of the picture and the edges of its chart, in pixels. The margins have room for the larger text of a phone.
const SIZE: (i32, i32) = (760, 335);
const LEFT: i32 = 85;
const RIGHT: i32 = 745;
const TOP: i32 = 40;
const BOTTOM: i32 = 283;

/// Renders nothing unless the run has such values.
pub(super) fn section(history: &History) -> Html {
    let Some(values) = Staleness::new(history) else {
        return Html::default();
    };
    let (end, top) = (values.end.max(0.001), values.level_of_lost());
    let x = |time: f64| LEFT + (f64::from(RIGHT - LEFT) * time / end).round() as i32;
    let y = |latency: f64| BOTTOM - (f64::from(BOTTOM - TOP) * latency / top).round() as i32;

    // A long run has far more values than the chart has pixels.
    let stable = BTreeSet::from_iter(
        values
            .stable
            .iter()
            .map(|&(time, latency)| (x(time), y(latency))),
    );
    let mut lost: BTreeMap<i32, Vec<&str>> = BTreeMap::new();
    for (time, value) in &values.lost {
        lost.entry(x(*time)).or_default().push(value);
    }
    let faults = BTreeSet::from_iter(values.faults.iter().map(|(fault, ..)| fault.name()));

    html! {
        section id="staleness" {
            h2 { (TITLE) }
            svg role="img" aria-label={ (TITLE) "; " (values.losses()) } viewBox={ "0 0 " (SIZE.0) " " (SIZE.1) } {
                @for &(fault, start, end) in &values.faults {
                    rect class=(fault.name()) x=(x(start)) y=(TOP) width=(x(end) - x(start)) height=(BOTTOM - TOP) {}
                }
                @for time in ticks(end) {
                    text x=(x(time)) y=(BOTTOM + 20) text-anchor="middle" { (time) }
                }
                @for latency in ticks(top) {
                    path class="grid" d={ "M" (LEFT) " " (y(latency)) "H" (RIGHT) } {}
                    text x=(LEFT - 8) y=(y(latency) + 4) text-anchor="end" { (latency) }
                }
                text x=(i32::midpoint(LEFT, RIGHT)) y=(SIZE.1 - 6) text-anchor="middle" { "time of the broadcast (s)" }
                text x="0" y="20" { "stable latency (ms)" }
                path class="stable" d={ @for (x, y) in &stable { "M" (x) " " (y) "h0" } } {}
                @for (x, values) in &lost {
                    path class="lost" d={ "M" (x - 4) " " (TOP - 4) "l8 8m0 -8l-8 8" } {
                        title { "Lost: " (list(values.iter())) }
                    }
                }
            }
            p class="note" {
                "A dot is a value; " (values.losses())
                @if !lost.is_empty() { ", and marked with a cross at the top" } "."
                @if !faults.is_empty() { " Shaded:" @for fault in faults { " " span class=(fault) { (fault) } } "." }
            }
        }
    }
}

/// Returns about five round values from 0 up to `max`.
fn ticks(max: f64) -> impl Iterator<Item = f64> {
    // Counting in thousandths keeps 0.6 from being printed as 0.6000000000000001.
    let max = 1000.0 * max;
    let unit = 10_f64.powf((max / 8.0).max(1.0).log10().floor());
    let mut steps = [1.0, 2.0, 5.0].into_iter().map(|factor| factor * unit);
    let step = steps.find(|step| max / step <= 8.0).unwrap_or(10.0 * unit);
    (0..=(max / step) as u32).map(move |index| f64::from(index) * step / 1000.0)
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::WorkloadKind;

    use super::*;
    use crate::explain::tests::history;

    #[test]
    fn ticks_are_round() {
        assert_eq!(Vec::from_iter(ticks(19.9)), [0.0, 5.0, 10.0, 15.0]);
        assert_eq!(Vec::from_iter(ticks(0.9)), [0.0, 0.2, 0.4, 0.6, 0.8]);
    }

    #[test]
    fn a_cross_names_the_value_that_a_final_read_lacks() {
        let events = [
            (10, 0, "invoke", "broadcast", "7"),
            (11, 0, "ok", "broadcast", "7"),
            (90, 1, "invoke", "read", "nil, :final? true"),
            (91, 1, "ok", "read", "[], :final? true"),
            (92, 0, "invoke", "read", "nil, :final? true"),
            (93, 0, "ok", "read", "[7], :final? true"),
        ];
        let page = section(&history(WorkloadKind::Broadcast, &events)).into_string();

        assert!(page.contains("<title>Lost: 7</title>"), "{page}");
        assert!(page.contains("1 of 1 value is lost"), "{page}");
    }
}
