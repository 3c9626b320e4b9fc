//! The columns of `sweep.csv` that tell series apart, so that `fits.csv` can be joined with it.

use bench_analysis::Series;
use bench_data::record::columns::Cell;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{RunRecord, columns};

use super::is_key;

/// The settings and parameters that have one value in each series, but not the same in all.
pub(super) struct SeriesKeys {
    parameters: ParameterColumns,
    names: Vec<String>,
}

impl SeriesKeys {
    pub(crate) fn new(all_series: &[&Series<'_>]) -> SeriesKeys {
        let records = all_series.iter().flat_map(|series| &series.records);
        let parameters = ParameterColumns::of(records.map(|record| &record.run));

        let shared: Vec<Vec<(String, Cell)>> = all_series
            .iter()
            .map(|series| shared_cells(series, &parameters))
            .collect();

        let mut names = Vec::new();
        for (name, cell) in shared.first().into_iter().flatten() {
            let values: Option<Vec<&Cell>> =
                shared.iter().map(|cells| cell_named(cells, name)).collect();
            if values.is_some_and(|values| values.iter().any(|value| *value != cell)) {
                names.push(name.clone());
            }
        }
        SeriesKeys { parameters, names }
    }

    /// Returns the values of `series`, with the names and in the order of `sweep.csv`.
    pub(crate) fn cells(&self, series: &Series<'_>) -> Vec<(String, Cell)> {
        let mut cells = configuration(series.records[0], &self.parameters);
        cells.retain(|(name, _)| self.names.contains(name));
        cells
    }
}

/// Returns the cells in which all runs of `series` agree.
fn shared_cells(series: &Series<'_>, parameters: &ParameterColumns) -> Vec<(String, Cell)> {
    let mut shared = configuration(series.records[0], parameters);
    for record in &series.records[1..] {
        let cells = configuration(record, parameters);
        shared.retain(|cell| cells.contains(cell));
    }
    shared
}

fn configuration(record: &RunRecord, parameters: &ParameterColumns) -> Vec<(String, Cell)> {
    let keys = columns::all()
        .iter()
        .filter(|column| is_key(column) || column.name == "node_bin");
    columns::arranged(
        keys,
        |column| (column.name.to_owned(), column.cell(record)),
        parameters.names().zip(parameters.cells(&record.run)),
    )
}

fn cell_named<'a>(cells: &'a [(String, Cell)], wanted: &str) -> Option<&'a Cell> {
    cells
        .iter()
        .find(|(name, _)| name == wanted)
        .map(|(_, cell)| cell)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::example;
    use bench_data::spec::Parameter;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    fn grid(latencies_ms: &[u64], fanouts: &[usize]) -> Vec<RunRecord> {
        let mut records = Vec::new();
        for &latency_ms in latencies_ms {
            for &fanout in fanouts {
                records.extend([100, 200].map(|timeout_ms| {
                    example(timeout_ms, 1).with(|record| {
                        record.run.settings.latency.mean = Duration::from_millis(latency_ms);
                        record.run.parameters =
                            vec![("fanout".to_owned(), ParameterValue::count(fanout))];
                    })
                }));
            }
        }
        records
    }

    fn keys(records: &[RunRecord], axis: &Parameter) -> Vec<String> {
        let all_series = Series::group_on(Some(axis), records);
        let keys = SeriesKeys::new(&all_series.iter().collect::<Vec<_>>());

        let mut rows = Vec::new();
        for series in &all_series {
            let cells: Vec<String> = keys
                .cells(series)
                .iter()
                .map(|(name, cell)| format!("{name}={}", cell.text()))
                .collect();
            rows.push(cells.join(" "));
        }
        rows
    }

    #[test]
    fn only_what_differs_between_series_is_a_key() {
        let axis = Parameter::BatchTimeout;
        assert_eq!(keys(&grid(&[10], &[2]), &axis), [""]);
        assert_eq!(
            keys(&grid(&[10, 50], &[2]), &axis),
            ["latency_ms=10", "latency_ms=50"]
        );
        assert_eq!(
            keys(&grid(&[10, 50], &[2, 3]), &axis)[1],
            "latency_ms=10 param_fanout=3"
        );
    }

    #[test]
    fn the_timeout_is_a_key_of_lines_along_another_axis() {
        let axis = Parameter::User("fanout".to_owned());
        assert_eq!(
            keys(&grid(&[10], &[2, 3]), &axis),
            ["batch_timeout_ms=100", "batch_timeout_ms=200"]
        );
    }
}
