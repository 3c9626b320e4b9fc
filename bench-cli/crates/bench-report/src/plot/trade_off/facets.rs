//! Divides the series of a figure among a grid of charts. One further parameter makes the columns, and a second the rows.

use bench_analysis::Series;
use bench_data::spec::names::distinct;
use bench_data::spec::{Parameter, RunSpec};
use std::cmp::Reverse;

use super::group::Group;
use crate::further::{FurtherParameters, count_values, run_of};
use crate::plot::fitted::LatencyPanel;
use crate::plot::palette::Palette;
use crate::plot::style::{Look, MAX_COLOURS};

const MAX_IN_ONE_CHART: usize = 4;

pub(super) struct Facets<'p, 'a> {
    pub(super) column_headings: Vec<String>,
    /// Has one empty heading if only one parameter varies.
    pub(super) row_headings: Vec<String>,
    /// Row by row. A combination that was not measured has no members.
    pub(super) charts: Vec<Group<'p, 'a>>,
    /// The name and the look of what the charts compare.
    pub(super) key: Vec<(String, Look)>,
}

impl<'p, 'a> Facets<'p, 'a> {
    /// Returns `None` if no further parameter varies, if one chart can show all series, or if too many series would still share a chart. The parameter
    /// with more values makes the columns, unless only the other fits into `max_columns`.
    pub(super) fn new(
        panels: &'p [LatencyPanel<'a>],
        further: &FurtherParameters,
        palette: &Palette,
        max_columns: usize,
    ) -> Option<Facets<'p, 'a>> {
        let series: Vec<&Series<'_>> = panels.iter().map(|panel| panel.series).collect();
        let mut parameters = choose_parameters(further, &series);
        if let [more, fewer] = &parameters[..]
            && (count_values(fewer, &series)..count_values(more, &series)).contains(&max_columns)
        {
            parameters.reverse();
        }
        let column_headings = headings(further, parameters.first()?, &series);
        let row_headings = match parameters.get(1) {
            Some(parameter) => headings(further, parameter, &series),
            None => vec![String::new()],
        };

        let names: Vec<String> = (series.iter())
            .map(|series| further.name_without(&parameters, series))
            .collect();
        let key = key(&names, &series, palette)?;
        // A few lines of one design are easier to compare in one chart.
        if key.len() == 1 && parameters.len() == 1 && series.len() <= MAX_IN_ONE_CHART {
            return None;
        }

        let mut charts = Vec::new();
        charts.resize_with(column_headings.len() * row_headings.len(), || Group {
            members: Vec::new(),
        });
        for (panel, name) in panels.iter().zip(&names) {
            let place = |index: usize, headings: &[String]| {
                let label = further.label(parameters.get(index)?, panel.series);
                headings.iter().position(|heading| *heading == label)
            };
            let column = place(0, &column_headings)?;
            let row = place(1, &row_headings).unwrap_or(0);
            let (_, look) = key.iter().find(|(listed, _)| listed == name)?;
            charts[row * column_headings.len() + column]
                .members
                .push((panel, *look));
        }

        Some(Facets {
            column_headings,
            row_headings,
            charts,
            key,
        })
    }

    /// Returns the headings of the row and of the column of the chart at `index`.
    pub(super) fn headings_of(&self, index: usize) -> [&str; 2] {
        let columns = self.column_headings.len();
        [
            &self.row_headings[index / columns],
            &self.column_headings[index % columns],
        ]
    }
}

/// Chooses up to two parameters that all `series` have, that with the most values first.
fn choose_parameters(further: &FurtherParameters, series: &[&Series<'_>]) -> Vec<Parameter> {
    let mut parameters = further.swept().to_vec();
    let runs: Vec<&RunSpec> = series.iter().map(|series| run_of(series)).collect();
    let is_typed = !runs.iter().any(|run| run.has_settings());
    parameters.retain(|parameter| {
        // The words of a typed table name designs, which belong in one chart.
        let suits_grid = parameter.is_numeric(&runs) || parameter.has_words(&runs) && !is_typed;
        suits_grid && count_values(parameter, series) > 1
    });
    parameters.sort_by_cached_key(|parameter| Reverse(count_values(parameter, series)));
    parameters.truncate(2);
    parameters
}

/// Lists the labels of `parameter`. Numbers ascend, and words keep their order.
fn headings(
    further: &FurtherParameters,
    parameter: &Parameter,
    series: &[&Series<'_>],
) -> Vec<String> {
    let number = |series: &Series<'_>| parameter.number(run_of(series)).unwrap_or(f64::INFINITY);
    let mut sorted = series.to_vec();
    sorted.sort_by(|a, b| number(a).total_cmp(&number(b)));
    distinct(sorted.iter().map(|series| further.label(parameter, series)))
}

/// Gives each distinct name the look of the first of `series` that has it. Returns `None` if colours would repeat.
fn key(names: &[String], series: &[&Series<'_>], palette: &Palette) -> Option<Vec<(String, Look)>> {
    let listed = distinct(names.iter().cloned());
    if listed.len() > MAX_COLOURS {
        return None;
    }

    let mut first_series = Vec::new();
    for name in &listed {
        first_series.push(series[names.iter().position(|other| other == name)?].clone());
    }
    let looks = palette.looks(&first_series);
    Some(listed.into_iter().zip(looks).collect())
}
