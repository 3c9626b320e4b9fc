//! `benchmark.json`, which benchmark-action/github-action-benchmark reads as `customSmallerIsBetter`.
//!
//! The action matches entries across commits by name. So a name depends only on its own configuration, never on the
//! other runs of the sweep as the names in tables do.

use std::collections::HashMap;

use bench_analysis::Conclusions;
use bench_data::record::columns::{self, Cell};
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{Measured, Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_data::spec::names::distinct;
use bench_data::stats::median::Spread;
use bench_evidence::options::engine::EngineKind;
use serde::Serialize;

/// The end of the name of the entry that every configuration has.
const FAILED_RUNS: &str = ": failed_runs";

#[derive(Serialize)]
struct Entry {
    name: String,
    unit: &'static str,
    value: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    range: Option<String>,
    extra: String,
}

/// Renders the medians of each configuration, and the share of its runs that failed.
pub fn json(conclusions: &Conclusions<'_>) -> anyhow::Result<String> {
    let mut runs: HashMap<String, Vec<&RunRecord>> = HashMap::new();
    let mut names = Vec::new();
    for record in conclusions
        .by_default_axis()
        .iter()
        .flat_map(|series| conclusions.with_failed_attempts(series).records)
    {
        let name = configuration(record);
        runs.entry(name.clone()).or_default().push(record);
        names.push(name);
    }
    let entries: Vec<Entry> = distinct(names)
        .iter()
        .flat_map(|name| entries(name, &runs[name]))
        .collect();
    Ok(serde_json::to_string_pretty(&entries)? + "\n")
}

/// Returns whether [`json`] wrote `text`.
pub fn is_own(text: &str) -> bool {
    text.contains(&format!("{FAILED_RUNS}\""))
}

/// Names a run's configuration by its series, its parameters, and the settings that are not at their defaults.
fn configuration(record: &RunRecord) -> String {
    let run = RunSpec::of(EngineKind::Simulated, record.run.node.clone());
    let default = RunRecord {
        run,
        measured: Measured::default(),
    };
    let keys = columns::all()
        .iter()
        .filter(|column| {
            column.is_setting() || ["engine", "batch_timeout_ms"].contains(&column.name)
        })
        .filter(|column| column.cell(record) != column.cell(&default));
    let parameters = ParameterColumns::of([&record.run]);
    let word = |name: &str, cell: Cell| format!(" {name}={}", cell.text());
    let own = parameters
        .names()
        .zip(parameters.cells(&record.run))
        .map(|(name, cell)| word(&name, cell));
    // A label ends with the strategy only if the sweep has several.
    let mut series = record.series();
    if let Some(strategy) = record
        .strategy()
        .filter(|one| series.rsplit(' ').next() != Some(one.name()))
    {
        series = format!("{series} {}", strategy.name());
    }
    series + &columns::arranged(keys, |column| word(column.name, column.cell(record)), own).concat()
}

/// Returns the entries of one configuration. A metric without a value gets none, since the action would read `null`
/// as 0, the best result. The entry for failed runs then raises the action's alert.
fn entries(name: &str, runs: &[&RunRecord]) -> Vec<Entry> {
    let ok = runs.iter().filter(|run| run.is_ok()).count();
    let extra = format!("{ok} of {} runs ok", runs.len());
    let median = |metric: Metric| {
        let Spread { median, min, max } = metric.spread(runs.iter().copied())?;
        let column = metric.column(runs[0].settings().workload).name;
        let unit = if metric.unit().is_empty() {
            metric.label()
        } else {
            metric.unit()
        };
        let range = (min < max).then(|| format!("{} to {}", rounded(min), rounded(max)));
        Some(Entry {
            name: format!("{name}: {column}"),
            unit,
            value: rounded(median),
            range,
            extra: extra.clone(),
        })
    };
    let failed = Entry {
        name: format!("{name}{FAILED_RUNS}"),
        unit: "%",
        value: rounded(100.0 * (runs.len() - ok) as f64 / runs.len() as f64),
        range: None,
        extra: extra.clone(),
    };
    Metric::PREDICTED
        .into_iter()
        .chain([Metric::BytesPerOp])
        .filter_map(median)
        .chain([failed])
        .collect()
}

/// Rounds to four decimals, since the action shows every digit.
fn rounded(value: f64) -> f64 {
    (value * 1e4).round() / 1e4
}

#[cfg(test)]
mod tests {
    use bench_analysis::{View, conclude};
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    fn values(records: &[RunRecord]) -> Vec<(String, f64)> {
        let text = json(&conclude(
            &bench_analysis::SweepRuns::from_rows(records),
            View::new(&[]),
        ))
        .unwrap();
        assert!(is_own(&text));
        let entries: Vec<serde_json::Value> = serde_json::from_str(&text).unwrap();
        assert!(
            entries.iter().all(|entry| entry["unit"].is_string()),
            "{text}"
        );
        let pair = |entry: &serde_json::Value| {
            (
                entry["name"].as_str().unwrap().to_owned(),
                entry["value"].as_f64().unwrap(),
            )
        };
        entries.iter().map(pair).collect()
    }

    #[test]
    fn a_configuration_without_an_ok_run_has_only_its_failures() {
        let crashed = |timeout| failed(timeout, 2, Status::Crashed);
        let values = values(&[example(100, 1), crashed(100), crashed(200)]);
        let name =
            |timeout, metric| format!("hub engine=embedded batch_timeout_ms={timeout}: {metric}");
        assert_eq!(values[1], (name(100, "stable_p50_ms"), 250.0));
        assert_eq!(
            values[4..],
            [
                (name(100, "failed_runs"), 50.0),
                (name(200, "failed_runs"), 100.0)
            ]
        );
    }

    #[test]
    fn names_are_unique_and_do_not_depend_on_other_runs() {
        let run = |fanout, node_count| {
            example(100, 1).with(|record| {
                record.run.parameters = vec![("fanout".to_owned(), ParameterValue::count(fanout))];
                record.run.settings.node_count = node_count;
            })
        };
        let alone = values(&[run(2, 5)]);
        assert_eq!(
            alone[0].0,
            "hub engine=embedded batch_timeout_ms=100 node_count=5 param_fanout=2: msgs_per_op"
        );
        let all = values(&[run(3, 5), run(2, 25), run(2, 5)]);
        assert!(alone.iter().all(|entry| all.contains(entry)), "{all:?}");
        assert_eq!(distinct(all.iter().map(|(name, _)| name)).len(), 15);
        let labelled = |label: &str| {
            values(&[run(2, 5).with(|record| record.run.label = Some(label.to_owned()))])
        };
        assert_eq!(labelled("mine"), labelled("mine hub"));
    }
}
