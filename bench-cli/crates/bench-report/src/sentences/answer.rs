//! The name of a configuration, and its figures on one line.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Parameter, RunSpec};
use bench_harness::plural::count;

/// Names a configuration by what the user can set, as in `640 ms, fanout 4`.
pub fn values(run: &RunSpec) -> String {
    let own = Parameter::all([run])
        .into_iter()
        .filter(|one| matches!(one, Parameter::BatchTimeout | Parameter::User(_)));
    let values = own.map(|one| one.label(run)).collect::<Vec<_>>().join(", ");
    match run.strategy {
        Some(_) => format!("{} at {values}", run.series()),
        None if values.is_empty() => run.series(),
        None => values,
    }
}

/// Names a configuration, with the medians of its `runs`.
pub fn medians(name: &str, runs: &[&RunRecord]) -> String {
    let mut figures = Vec::new();
    if let Some(messages) = Metric::MsgsPerOp.spread(runs.iter().copied()) {
        figures.push(format!("{:.2} msgs/op", messages.median));
    }
    for metric in [Metric::P50, Metric::Max] {
        if let Some(latency) = metric.spread(runs.iter().copied()) {
            figures.push(format!(
                "{} {}",
                metric.label(),
                metric.show(latency.median)
            ));
        }
    }
    format!(
        "{name}: {} ({})",
        figures.join(", "),
        count(runs.len(), "run")
    )
}

/// Names the limit that a configuration has nearly reached.
pub fn too_close_to(metric: Metric) -> String {
    format!("too close to the limit on the {}", metric.noun())
}
