//! The plots of one run, with the file names that Jepsen uses in its store: `latency-raw.png`,
//! `latency-quantiles.png` and `rate.png`. A run of `broadcast` also gets `stable-latency.png`.
//!
//! [`operations`] pairs the events of a history, [`chart`] draws axes, faults and a legend.

mod chart;
mod operations;
mod stable_latency;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;

use bench_data::record::Quantile;
use bench_evidence::staleness::Staleness;
use bench_harness::checker::set_full::quantile;
use bench_harness::history::{Function, History, OpType};

use self::chart::TimeCurve;
use self::operations::{TimedOperation, Timeline};
use super::axes::Axis;
use super::style::{self, Colour, Look, Marker};

/// The lowest latency to plot, in milliseconds. It is positive because the axis is logarithmic.
const MIN_LATENCY: f64 = 0.001;

/// `(seconds, value)` pairs.
type Points = Vec<(f64, f64)>;

/// Draws all plots of a run, and writes them to the run's output directory, `store`.
///
/// # Errors
/// If a plot cannot be rendered or written.
pub fn write(history: &History, title: &str, store: &Path) -> anyhow::Result<()> {
    let operations = Timeline::from_history(history);
    let draw = |name: &str, svg: String| super::write(&svg, &store.join(name));
    // Render the plots in parallel. Rendering them one by one would take as long as a whole simulated run.
    thread::scope(|scope| {
        let plots = [
            scope.spawn(|| draw("latency-raw.png", latency_raw(&operations, title))),
            scope.spawn(|| {
                draw(
                    "latency-quantiles.png",
                    latency_quantiles(&operations, title),
                )
            }),
            scope.spawn(|| draw("rate.png", rate(&operations, title))),
            scope.spawn(|| match Staleness::new(history) {
                Some(values) => draw("stable-latency.png", stable_latency::draw(&values)),
                None => Ok(()),
            }),
        ];
        plots
            .into_iter()
            .try_for_each(|plot| plot.join().expect("drawing does not panic"))
    })
}

fn latency_axis(operations: &Timeline) -> Axis {
    let latencies = operations
        .completed()
        .map(|(_, latency)| latency.max(MIN_LATENCY));
    Axis::logarithmic(latencies).titled("latency (ms)")
}

/// Plots each operation's latency against its invocation time.
fn latency_raw(operations: &Timeline, title: &str) -> String {
    let point = |operation: &&TimedOperation| Some((operation.invoked, operation.latency()?));
    let curves = by_outcome(operations, false, |group| {
        group.iter().filter_map(point).collect()
    });
    chart::draw(
        &format!("{title} latency (raw)"),
        latency_axis(operations),
        &curves,
        operations,
    )
}

/// Plots latency quantiles per time window.
fn latency_quantiles(operations: &Timeline, title: &str) -> String {
    let mut by_function: BTreeMap<Function, Points> = BTreeMap::new();
    for (operation, latency) in operations.completed() {
        by_function
            .entry(operation.function)
            .or_default()
            .push((operation.invoked, latency));
    }
    let mut curves = Vec::new();
    for (function, points) in by_function {
        let windows = windows(&points, operations.window());
        curves.extend([0.5, 0.95, 0.99, 1.0].into_iter().zip(Quantile::ALL).map(
            |(share, name)| {
                TimeCurve {
                    name: format!("{} {share}", function.name()),
                    look: Look {
                        marker: marker(function),
                        ..style::of(name.into())
                    },
                    points: windows
                        .iter()
                        .filter_map(|(at, values)| Some((*at, quantile(values, share)?)))
                        .collect(),
                    is_joined: true,
                }
            },
        ));
    }
    chart::draw(
        &format!("{title} latency (quantiles)"),
        latency_axis(operations),
        &curves,
        operations,
    )
}

/// Plots completed operations per second for each time window.
fn rate(operations: &Timeline, title: &str) -> String {
    let window = operations.window();
    let curves = by_outcome(operations, true, |group| {
        let completions = group
            .iter()
            .filter_map(|operation| Some((operation.completed?, 0.0)));
        let windows = windows(&completions.collect::<Points>(), window);
        windows
            .into_iter()
            .map(|(at, values)| (at, values.len() as f64 / window))
            .collect()
    });
    let highest = curves
        .iter()
        .flat_map(|curve| &curve.points)
        .map(|&(_, rate)| rate)
        .fold(1.0, f64::max);
    let y = Axis::linear(highest).titled("operations per second");
    chart::draw(&format!("{title} rate"), y, &curves, operations)
}

/// Builds a curve for each function and outcome of client operations, in Jepsen's colours.
fn by_outcome(
    operations: &Timeline,
    is_joined: bool,
    points: impl Fn(&[&TimedOperation]) -> Points,
) -> Vec<TimeCurve> {
    let mut groups: BTreeMap<(Function, OpType), Vec<&TimedOperation>> = BTreeMap::new();
    for operation in &operations.clients {
        groups
            .entry((operation.function, operation.outcome))
            .or_default()
            .push(operation);
    }
    let curve = |((function, outcome), group): ((Function, OpType), Vec<&TimedOperation>)| {
        let colour = match outcome {
            OpType::Ok => Colour(0x81, 0xbf, 0xfc),
            OpType::Fail => Colour(0xff, 0x1e, 0x90),
            OpType::Info | OpType::Invoke => Colour(0xff, 0xa4, 0x00),
        };
        let look = Look {
            colour,
            marker: marker(function),
            dash: None,
        };
        let name = format!("{} {}", function.name(), outcome.name());
        TimeCurve {
            name,
            look,
            points: points(&group),
            is_joined,
        }
    };
    groups.into_iter().map(curve).collect()
}

/// Groups points into time windows of `length` seconds. Returns the midpoint and the sorted values of each
/// non-empty window.
fn windows(points: &[(f64, f64)], length: f64) -> Vec<(f64, Vec<f64>)> {
    let mut windows: BTreeMap<u64, Vec<f64>> = BTreeMap::new();
    for &(at, value) in points {
        windows.entry((at / length) as u64).or_default().push(value);
    }
    windows
        .values_mut()
        .for_each(|values| values.sort_unstable_by(f64::total_cmp));
    windows
        .into_iter()
        .map(|(number, values)| ((number as f64 + 0.5) * length, values))
        .collect()
}

const fn marker(function: Function) -> Marker {
    match function {
        Function::Read => Marker::Circle,
        _ => Marker::Square,
    }
}
