//! The files for other programs: `sweep.json` with all runs, and `summary.csv` with a line for each
//! configuration.

use bench_sweep::analysis::pareto::{Fronts, Standing};
use bench_sweep::analysis::{Series, pareto};
use bench_sweep::record::columns::{Cell, Column};
use bench_sweep::record::parameter_columns::ParameterColumns;
use bench_sweep::record::{Quantile, RunRecord, columns};
use bench_sweep::stats::median::Spread;
use serde::{Serialize, Serializer};

/// An array with an object for each record. It has the names of the CSV's columns, in their order. A figure
/// that a run does not have is `null`.
///
/// # Errors
/// If a number is infinite, which JSON cannot express and no record of a CSV has.
pub fn json(records: &[RunRecord]) -> anyhow::Result<String> {
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let objects: Vec<JsonRecord<'_>> = records.iter().map(|record| JsonRecord(record, &parameters)).collect();
    Ok(serde_json::to_string_pretty(&objects)? + "\n")
}

struct JsonRecord<'a>(&'a RunRecord, &'a ParameterColumns);

impl Serialize for JsonRecord<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let JsonRecord(record, parameters) = self;
        serializer.collect_map(columns::names(parameters).zip(columns::cells(record, parameters)))
    }
}

/// The medians of each configuration, and whether it is on the Pareto front.
///
/// # Errors
/// If a value cannot be written as a field, which no value does.
pub fn summary(records: &[RunRecord]) -> anyhow::Result<String> {
    let series = Series::group(records);
    let parameters = ParameterColumns::of(records.iter().map(|record| &record.run));
    let is_known = |column: &&Column| {
        column.is_setting() || ["engine", "strategy", "batch_timeout_ms"].contains(&column.name)
    };
    let median = |spread: Option<Spread>| spread.map_or(Cell::Empty, |spread| Cell::Number(spread.median));
    let line = |Standing { series, point, run, fronts, .. }: Standing<'_>| {
        let mut line = vec![("series".to_owned(), Cell::Text(series))];
        let known = columns::all().iter().filter(is_known);
        line.extend(known.map(|column| (column.name.to_owned(), column.cell(run))));
        line.extend(parameters.names().zip(parameters.cells(&run.run)));
        let figures = [
            ("runs", Cell::Count(point.runs as u64)),
            ("ok", Cell::Count(point.ok as u64)),
            ("msgs_per_op", median(point.msgs_per_op)),
            ("stable_p50_ms", median(point.latency(Quantile::P50))),
            ("stable_p95_ms", median(point.latency(Quantile::P95))),
            ("stable_p99_ms", median(point.latency(Quantile::P99))),
            ("stable_max_ms", median(point.latency(Quantile::Max))),
            ("pareto", fronts.map_or(Cell::Empty, |fronts| Fronts::name(fronts).into())),
        ];
        line.extend(figures.map(|(name, cell)| (name.to_owned(), cell)));
        line
    };
    csv(pareto::standings(&series).into_iter().map(line))
}

/// Lines as CSV. Each has the names of the same columns, and its fields.
///
/// # Errors
/// If a value cannot be written as a field, which no value does.
pub(super) fn csv<N: AsRef<[u8]>>(lines: impl Iterator<Item = Vec<(N, Cell)>>) -> anyhow::Result<String> {
    let mut csv = csv::Writer::from_writer(Vec::new());
    for (place, line) in lines.enumerate() {
        if place == 0 {
            csv.write_record(line.iter().map(|(name, _)| name))?;
        }
        csv.write_record(line.iter().map(|(_, cell)| cell.text()))?;
    }
    Ok(String::from_utf8(csv.into_inner()?)?)
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{example, failed};
    use bench_sweep::record::Status;
    use bench_test::options::value::Value;

    use super::*;

    #[test]
    fn every_field_has_the_value_of_its_column() {
        let failed = example(100, 2).with(|record| {
            record.measured.status = Status::TimedOut;
            record.measured.figures = None;
        });
        let records = [example(50, 1), failed];
        let written = json(&records).unwrap();
        assert!(written.contains("\"stable_p50_ms\": null") && written.contains("\"status\": \"timed-out\""));
        let read: Vec<serde_json::Map<String, serde_json::Value>> = serde_json::from_str(&written).unwrap();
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
        let names = written.split('"').filter(|word| columns::all().iter().any(|one| one.name == *word));
        assert!(names.take(columns::all().len()).eq(columns::all().iter().map(|column| column.name)));
    }

    #[test]
    fn a_setting_has_its_parameters_medians_and_front() {
        let with = |fanout, repetition| {
            example(100, repetition)
                .with(|record| record.run.parameters = vec![("fanout".to_owned(), Value::count(fanout))])
        };
        let broken =
            failed(200, 1, Status::Crashed).with(|record| record.run.parameters = with(2, 1).run.parameters);
        let text = summary(&[with(2, 1), with(2, 2), with(3, 1), broken]).unwrap();
        let mut reader = csv::Reader::from_reader(text.as_bytes());
        let header = reader.headers().unwrap().clone();
        let rows: Vec<csv::StringRecord> = reader.records().map(Result::unwrap).collect();
        let column = |name: &str| -> Vec<String> {
            let place = header.iter().position(|one| one == name).unwrap();
            rows.iter().map(|row| row[place].to_owned()).collect()
        };
        assert_eq!(column("series"), ["hub, fanout 2", "hub, fanout 2", "hub, fanout 3"]);
        assert_eq!(column("param_fanout"), ["2", "2", "3"]);
        assert_eq!(
            (column("runs"), column("ok")),
            (vec!["2".into(), "1".into(), "1".into()], vec!["2".into(), "0".into(), "1".into()])
        );
        assert_eq!(column("stable_p50_ms"), ["250.0", "", "250.0"]);
        assert_eq!(column("pareto"), ["both", "", "both"]);
        assert_eq!(column("node_count"), ["25"; 3]);
    }
}
