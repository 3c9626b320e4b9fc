//! The *further parameters* of a sweep are those that vary beside the one on its horizontal axis. They tell its series
//! apart, and become the columns of a table, or the columns and rows of a figure.

use bench_analysis::Series;
use bench_data::spec::names::distinct;
use bench_data::spec::{Parameter, RunSpec};
use bench_harness::plural::enumeration;

use crate::plot::axes::parameter_name;
use crate::plot::rename::{self, Rename};

/// The title of the column that names a node or a strategy.
pub(crate) const SERIES: &str = "series";

/// The most names that a sentence lists.
const MAX_LISTED: usize = 4;

/// What the slopes of the fitted lines are drawn against.
#[derive(Clone, Debug, PartialEq)]
pub enum SlopeAxis {
    Parameter(Parameter),
    /// The measured hops of a typical value.
    Hops,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FurtherParameters {
    all: Vec<Parameter>,
    /// Those that vary within a sweep, and not only from one sweep to another.
    swept: Vec<Parameter>,
    /// What the user wants on the horizontal axis of the slopes.
    pub(crate) on_axis: Option<SlopeAxis>,
    renames: Vec<Rename>,
}

impl FurtherParameters {
    /// Finds the parameters of the series of `sweeps`, whose names the `renames` may have changed.
    pub(crate) fn new(sweeps: &[Vec<&Series<'_>>], renames: &[Rename]) -> FurtherParameters {
        let series = sweeps.concat();
        let mut all = Parameter::all(series.iter().map(|series| run_of(series)));
        // The strategy is the name of the bundled node.
        all.retain(|parameter| {
            *parameter != Parameter::Strategy
                && series.iter().all(|series| series.axis != *parameter)
                && count_values(parameter, &series) > 1
        });

        let mut swept = all.clone();
        swept.retain(|parameter| {
            sweeps
                .iter()
                .any(|series| count_values(parameter, series) > 1)
        });
        FurtherParameters {
            all,
            swept,
            on_axis: None,
            renames: renames.to_vec(),
        }
    }

    pub(crate) fn of_sweep(series: &[Series<'_>]) -> FurtherParameters {
        FurtherParameters::new(&[series.iter().collect()], &[])
    }

    pub(crate) fn all(&self) -> &[Parameter] {
        &self.all
    }

    pub(crate) fn swept(&self) -> &[Parameter] {
        &self.swept
    }

    /// Returns the part of the name of `series` that stands for `parameter`, such as `25 nodes`.
    pub(crate) fn label(&self, parameter: &Parameter, series: &Series<'_>) -> String {
        rename::name(&self.renames, &parameter.label(run_of(series)))
    }

    /// Returns the name of `series` without the values of `parameters`.
    pub(crate) fn name_without(&self, parameters: &[Parameter], series: &Series<'_>) -> String {
        let mut name = series.name.clone();
        for parameter in parameters {
            let part = format!(", {}", self.label(parameter, series));
            let is_whole_part = |start: &usize| {
                let rest = &name[start + part.len()..];
                rest.is_empty() || rest.starts_with(", ") || rest.starts_with(" (")
            };
            if let Some(start) = name
                .rmatch_indices(&part)
                .map(|(start, _)| start)
                .find(is_whole_part)
            {
                name.replace_range(start..start + part.len(), "");
            }
        }
        name
    }

    /// Returns the name of the node or the strategy of `series`.
    pub(crate) fn subject(&self, series: &Series<'_>) -> String {
        self.name_without(&self.all, series)
    }

    /// Returns the titles of the columns that identify a series.
    pub(crate) fn titles(&self) -> Vec<String> {
        let mut titles = vec![SERIES.to_owned()];
        titles.extend(self.all.iter().map(parameter_name));
        titles
    }

    /// Returns the cells of `series` below the [titles](FurtherParameters::titles).
    pub(crate) fn cells(&self, series: &Series<'_>) -> Vec<String> {
        let run = run_of(series);
        let mut cells = vec![self.subject(series)];
        for parameter in &self.all {
            let label = self.label(parameter, series);
            let is_renamed = label != parameter.label(run);
            cells.push(if is_renamed {
                label
            } else {
                parameter.shown(run)
            });
        }
        cells
    }

    /// Describes `some` of the `shown` series for a sentence, as in `tree with 25 nodes`. A list of their names would be
    /// unreadable, so this says what they have in common, and counts them if others have that too.
    pub(crate) fn describe(&self, some: &[&Series<'_>], shown: &[&Series<'_>]) -> String {
        let rows: Vec<Vec<String>> = some.iter().map(|series| self.parts(series)).collect();
        let all_rows: Vec<Vec<String>> = shown.iter().map(|series| self.parts(series)).collect();

        // For each column, the values that `some` have, unless these are all of its values or too many to list.
        let mut chosen: Vec<Vec<&String>> = Vec::new();
        for column in 0..=self.all.len() {
            let values = distinct(rows.iter().map(|row| &row[column]));
            let is_all = values.len() == distinct(all_rows.iter().map(|row| &row[column])).len();
            let most = if column == 0 { MAX_LISTED } else { 1 };
            let is_listed = values.len() <= most && (!is_all || self.all.is_empty());
            chosen.push(if is_listed { values } else { Vec::new() });
        }
        let is_chosen = |row: &&Vec<String>| {
            (chosen.iter().zip(*row))
                .all(|(values, part)| values.is_empty() || values.contains(&part))
        };
        let matching = all_rows.iter().filter(is_chosen).count();

        let subjects: Vec<String> = chosen[0].iter().copied().cloned().collect();
        let labels: Vec<String> = chosen[1..].iter().flatten().copied().cloned().collect();
        let count = format!("{} of the {matching} series", some.len());
        let mut words = match (subjects.is_empty(), matching == some.len()) {
            (false, true) => enumeration(&subjects),
            (false, false) => format!("{count} of {}", enumeration(&subjects)),
            (true, true) if matching == 1 => "the series".to_owned(),
            (true, true) => format!("the {matching} series"),
            (true, false) => count,
        };
        if !labels.is_empty() {
            words += &format!(" with {}", enumeration(&labels));
        }
        words
    }

    /// Returns the subject of `series`, and its label for each parameter.
    fn parts(&self, series: &Series<'_>) -> Vec<String> {
        let mut parts = vec![self.subject(series)];
        parts.extend(
            self.all
                .iter()
                .map(|parameter| self.label(parameter, series)),
        );
        parts
    }
}

/// Returns a run of `series`, which has the same further parameters as all its others.
pub(crate) fn run_of<'a>(series: &Series<'a>) -> &'a RunSpec {
    &series.records[0].run
}

pub(crate) fn count_values(parameter: &Parameter, series: &[&Series<'_>]) -> usize {
    distinct(
        series
            .iter()
            .filter_map(|series| parameter.of(run_of(series))),
    )
    .len()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::with_nodes;
    use bench_data::record::RunRecord;
    use node::StrategyKind;

    use super::*;

    /// Returns a run for each of two strategies, two sizes and two latencies.
    fn records() -> Vec<RunRecord> {
        let mut records = Vec::new();
        for strategy in [StrategyKind::Tree, StrategyKind::Hub] {
            for (nodes, latency_ms) in [(5, 10), (5, 100), (25, 10), (25, 100)] {
                records.push(with_nodes(nodes, 400, 1).with(|record| {
                    record.run.strategy = Some(strategy);
                    record.run.settings.latency.mean = Duration::from_millis(latency_ms);
                }));
            }
        }
        records
    }

    #[test]
    fn each_parameter_has_a_column_also_after_a_rename() {
        let records = records();
        let mut series = Series::group(&records);
        let renames = ["tree=Tree", "5 nodes=small"].map(|text| text.parse().unwrap());
        rename::apply(&renames, &mut series).unwrap();

        let further = FurtherParameters::new(&[series.iter().collect()], &renames);
        assert_eq!(
            further.titles(),
            ["series", "node count", "network latency"]
        );
        assert_eq!(further.cells(&series[0]), ["Tree", "small", "10 ms"]);
        assert_eq!(further.cells(&series[7]), ["hub", "25", "100 ms"]);
    }

    #[test]
    fn some_series_are_described_by_what_they_share() {
        let records = records();
        let series = Series::group(&records);
        let shown: Vec<&Series<'_>> = series.iter().collect();
        let further = FurtherParameters::of_sweep(&series);

        for (indices, expected) in [
            (&[0, 2, 4, 6][..], "tree"),
            (&[4, 6], "tree with 25 nodes"),
            (&[1], "hub with 5 nodes and latency 10 ms"),
            (&[2, 3, 6, 7], "the 4 series with latency 100 ms"),
            (&[0, 2, 4], "3 of the 4 series of tree"),
            (&[0, 7], "2 of the 8 series"),
        ] {
            let some: Vec<&Series<'_>> = indices.iter().map(|&index| &series[index]).collect();
            assert_eq!(further.describe(&some, &shown), expected);
        }
    }
}
