//! Machine-readable output: `sweep.json` with every run, `summary.csv` with a row per configuration, and
//! `fits.csv` with a row per fitted line.

pub mod answer;
pub mod benchmark;
pub mod comparison;
pub mod parity;
mod series_keys;

use std::collections::HashMap;

use bench_analysis::conclusions::Curve;
use bench_analysis::pareto::Fronts;
use bench_analysis::{Conclusions, Fit, Series};
use bench_data::record::columns::{Cell, Column};
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{Metric, RunRecord, columns};
use bench_harness::settings::WorkloadKind;
use serde::{Serialize, Serializer};

use self::series_keys::SeriesKeys;

/// Renders `sweep.json`: an array with one object per run. The keys are the columns of `sweep.csv`, in the
/// same order. A missing metric is `null`.
pub fn json(records: &[RunRecord]) -> anyhow::Result<String> {
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let objects: Vec<JsonRecord<'_>> = records
        .iter()
        .map(|record| JsonRecord(record, &parameters))
        .collect();
    Ok(serde_json::to_string_pretty(&objects)? + "\n")
}

struct JsonRecord<'a>(&'a RunRecord, &'a ParameterColumns);

impl Serialize for JsonRecord<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let JsonRecord(record, parameters) = self;
        serializer.collect_map(columns::names(parameters).zip(columns::cells(record, parameters)))
    }
}

/// Renders `summary.csv`: the medians of each configuration, and the Pareto fronts that it is on.
pub fn configurations(conclusions: &Conclusions<'_>) -> anyhow::Result<String> {
    let parameters = ParameterColumns::of(conclusions.records().iter().map(|record| &record.run));
    let fronts: HashMap<_, _> = conclusions
        .standings()
        .iter()
        .map(|one| (&one.run.run, one.fronts))
        .collect();
    let row = |series: &Series<'_>, runs: &[&RunRecord]| {
        let (run, ok) = (runs[0], runs.iter().filter(|run| run.is_ok()).count());
        let counts = [("runs", runs.len()), ("ok", ok)]
            .map(|(name, count)| (name, Cell::Count(count as u64)));
        // In every workload, the latencies are in the columns named after those of `broadcast`.
        let median = |metric: &Metric| {
            let median = metric
                .spread(runs.iter().copied())
                .map_or(Cell::Empty, |spread| Cell::Number(spread.median));
            (metric.column(WorkloadKind::Broadcast).name, median)
        };
        // No column may move, so those that were added later follow `pareto`.
        let (first, later): (Vec<Metric>, Vec<Metric>) = Metric::ALL
            .into_iter()
            .partition(|metric| metric.is_maelstroms());
        let front = runs
            .iter()
            .find_map(|run| *fronts.get(&run.run)?)
            .map(Fronts::name);
        let metrics = counts
            .into_iter()
            .chain(first.iter().map(median))
            .chain([("pareto", front.map_or(Cell::Empty, Cell::from))])
            .chain(later.iter().map(median));
        let inner = parameters.names().zip(parameters.cells(&run.run));
        let inner = inner.chain(metrics.map(|(name, cell)| (name.to_owned(), cell)));
        let keys = columns::all().iter().filter(|column| is_key(column));
        let mut row = vec![("series".to_owned(), Cell::Text(series.name.clone()))];
        row.extend(columns::arranged(
            keys,
            |column| (column.name.to_owned(), column.cell(run)),
            inner,
        ));
        row
    };
    let series: Vec<Series<'_>> = conclusions
        .by_default_axis()
        .iter()
        .map(|series| conclusions.with_failed_attempts(series))
        .collect();
    csv(series.iter().flat_map(|series| {
        series
            .records
            .chunk_by(|a, b| series.x(a) == series.x(b))
            .map(|runs| row(series, runs))
    }))
}

/// Returns whether `column` describes a configuration, and not one of its runs.
fn is_key(column: &Column) -> bool {
    column.is_setting() || ["engine", "strategy", "batch_timeout_ms"].contains(&column.name)
}

/// Renders `fits.csv`: the lines that the tables and plots show, unrounded. Returns `None` if there are none.
pub fn fitted_lines(conclusions: &Conclusions<'_>) -> anyhow::Result<Option<String>> {
    let all_series: Vec<&Series<'_>> = conclusions
        .curves()
        .iter()
        .map(|curve| curve.series())
        .collect();
    let keys = SeriesKeys::new(&all_series);

    let row = |(curve, quantile, fit): (&Curve<'_>, &str, &Fit)| {
        let series = curve.series();
        let mut spoiled: Vec<String> = (curve.spoiled_runs())
            .map(|(x, record)| format!("{x}#{}", record.run.repetition))
            .collect();
        spoiled.sort();

        let line = [
            ("series", Cell::Text(series.name.clone())),
            ("quantile", quantile.into()),
            ("x", series.axis.name().into()),
            ("x_unit", series.axis_unit().into()),
            ("x_from", Cell::Number(*fit.range().start())),
            ("x_to", Cell::Number(*fit.range().end())),
            ("slope", Cell::Number(fit.line.slope)),
            ("slope_margin", Cell::Number(fit.line.slope_margin())),
            ("intercept_ms", Cell::Number(fit.line.intercept)),
            (
                "intercept_margin_ms",
                Cell::Number(fit.line.intercept_margin()),
            ),
            ("r_squared", Cell::Number(fit.line.r_squared)),
            ("linear", fit.is_linear().map_or(Cell::Empty, Cell::Flag)),
            ("spoiled_runs", Cell::Text(spoiled.join(" "))),
            ("runs", Cell::Count(fit.line.count as u64)),
            ("hops", curve.hops().map_or(Cell::Empty, Cell::Number)),
            // Scripts join on all columns after this one.
            ("runs_left_out", Cell::Count(fit.left_out() as u64)),
        ];
        line.into_iter()
            .map(|(name, cell)| (name.to_owned(), cell))
            .chain(keys.cells(series))
            .collect()
    };
    let curves = conclusions.curves().iter();
    let mut latencies = Metric::LATENCIES;
    latencies.sort_by_key(|latency| !latency.is_maelstroms());
    let lines = curves.flat_map(|curve| {
        latencies.into_iter().filter_map(move |latency| {
            Some((
                curve,
                latency.key().trim_end_matches("_ms"),
                curve.line(latency)?,
            ))
        })
    });
    Ok(Some(csv(lines.map(row))?).filter(|text| !text.is_empty()))
}

/// Writes rows of `(column name, value)` pairs as CSV. All rows must have the same columns; the header is
/// taken from the first.
pub(super) fn csv<N: AsRef<[u8]>>(
    rows: impl Iterator<Item = Vec<(N, Cell)>>,
) -> anyhow::Result<String> {
    let mut csv = csv::Writer::from_writer(Vec::new());
    for (index, row) in rows.enumerate() {
        if index == 0 {
            csv.write_record(row.iter().map(|(name, _)| name))?;
        }
        csv.write_record(row.iter().map(|(_, cell)| cell.field()))?;
    }
    Ok(String::from_utf8(csv.into_inner()?)?)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;
    use bench_evidence::options::value::ParameterValue;

    use super::*;
    use crate::testing::summary_csv as summary;

    #[test]
    fn every_field_has_the_value_of_its_column() {
        let failed = example(100, 2).with(|record| {
            record.measured.status = Status::TimedOut;
            record.measured.figures = None;
        });
        let records = [example(50, 1), failed];
        let written = json(&records).unwrap();
        assert!(
            written.contains("\"stable_p50_ms\": null")
                && written.contains("\"status\": \"timed-out\"")
        );
        let read: Vec<serde_json::Map<String, serde_json::Value>> =
            serde_json::from_str(&written).unwrap();
        for (object, record) in read.iter().zip(&records) {
            assert_eq!(object.len(), columns::all().len());
            for column in columns::all() {
                let shown = match &object[column.name] {
                    serde_json::Value::Null => String::new(),
                    serde_json::Value::String(text) => text.clone(),
                    other => other.to_string(),
                };
                assert_eq!(shown, column.cell(record).text(), "{}", column.name);
            }
        }
        let names = written
            .split('"')
            .filter(|word| columns::all().iter().any(|one| one.name == *word));
        assert!(
            names
                .take(columns::all().len())
                .eq(columns::all().iter().map(|column| column.name))
        );
    }

    #[test]
    fn a_setting_has_its_parameters_medians_and_front() {
        let with = |fanout, repetition| {
            example(100, repetition).with(|record| {
                record.run.parameters = vec![("fanout".to_owned(), ParameterValue::count(fanout))]
            })
        };
        let broken = failed(200, 1, Status::Crashed)
            .with(|record| record.run.parameters = with(2, 1).run.parameters);
        let text = summary(&[with(2, 1), with(2, 2), with(3, 1), broken]).unwrap();
        let mut reader = csv::Reader::from_reader(text.as_bytes());
        let header = reader.headers().unwrap().clone();
        let rows: Vec<csv::StringRecord> = reader.records().map(Result::unwrap).collect();
        let column = |name: &str| -> Vec<String> {
            let index = header.iter().position(|one| one == name).unwrap();
            rows.iter().map(|row| row[index].to_owned()).collect()
        };
        assert_eq!(
            column("series"),
            ["hub, fanout 2", "hub, fanout 2", "hub, fanout 3"]
        );
        assert_eq!(column("param_fanout"), ["2", "2", "3"]);
        assert_eq!(
            (column("runs"), column("ok")),
            (
                vec!["2".into(), "1".into(), "1".into()],
                vec!["2".into(), "0".into(), "1".into()]
            )
        );
        assert_eq!(column("stable_p50_ms"), ["250.0", "", "250.0"]);
        assert_eq!(column("pareto"), ["both", "", "both"]);
        assert!(
            header
                .iter()
                .rev()
                .take(3)
                .eq(["busiest_share", "bytes_per_op", "pareto"])
        );
        assert_eq!(column("node_count"), ["25"; 3]);
    }
}
