//! The CSV columns of user parameters: `param_NAME`, or `param_NAME_ms` for durations. They are sorted by name,
//! and follow the column `warning`.

use std::time::Duration;

use bench_evidence::options::value::ParameterValue;

use super::cell::Cell;
use super::{RunRecord, cell, localized};
use crate::spec::RunSpec;

const PREFIX: &str = "param_";
const UNIT: &str = "_ms";

/// The columns of the user's parameters in one sweep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ParameterColumns(Vec<ParameterColumn>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct ParameterColumn {
    parameter: String,
    in_ms: bool,
}

impl ParameterColumn {
    /// Parses a column name. The `_ms` suffix is unambiguous because parameter names cannot end in a unit.
    fn named(name: &str) -> Option<ParameterColumn> {
        let name = name.strip_prefix(PREFIX)?;
        let bare = name.strip_suffix(UNIT);
        Some(ParameterColumn {
            parameter: bare.unwrap_or(name).to_owned(),
            in_ms: bare.is_some(),
        })
    }

    fn name(&self) -> String {
        format!(
            "{PREFIX}{}{}",
            self.parameter,
            if self.in_ms { UNIT } else { "" }
        )
    }

    /// Returns the cell for `run`. Whole numbers are written without a decimal point, so that CSV readers
    /// infer an integer column.
    fn cell(&self, run: &RunSpec) -> Cell {
        match run
            .parameters
            .iter()
            .find(|(name, _)| *name == self.parameter)
            .map(|(_, value)| value)
        {
            None => Cell::Empty,
            Some(ParameterValue::Duration(duration)) => Cell::count(Some(duration.as_millis())),
            Some(value @ ParameterValue::Number(number)) => match value.as_count() {
                Some(count) => Cell::Count(count as u64),
                None => Cell::Number(number.get()),
            },
            Some(ParameterValue::Word(word)) => Cell::Text(word.clone()),
        }
    }

    fn value(&self, text: &str) -> Result<ParameterValue, String> {
        if self.in_ms {
            let ms = cell::number(text)?.parse();
            let ms: u64 = ms.map_err(|_| format!("{text:?} is not a number of milliseconds"))?;
            return Ok(ParameterValue::Duration(Duration::from_millis(ms)));
        }
        Ok(ParameterValue::typed(text))
    }
}

impl ParameterColumns {
    /// Creates one column for each user parameter of `runs`.
    pub fn of<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> ParameterColumns {
        let mut columns: Vec<ParameterColumn> = Vec::new();
        for (name, value) in runs.into_iter().flat_map(|run| &run.parameters) {
            if !columns.iter().any(|column| column.parameter == *name) {
                let in_ms = value.as_duration().is_some();
                columns.push(ParameterColumn {
                    parameter: name.clone(),
                    in_ms,
                });
            }
        }
        columns.sort_by(|a, b| a.parameter.cmp(&b.parameter));
        ParameterColumns(columns)
    }

    /// Picks the parameter columns out of a file's column names.
    pub(crate) fn among<'a>(names: impl IntoIterator<Item = &'a str>) -> ParameterColumns {
        ParameterColumns(
            names
                .into_iter()
                .filter_map(ParameterColumn::named)
                .collect(),
        )
    }

    pub fn names(&self) -> impl Iterator<Item = String> + '_ {
        self.0.iter().map(ParameterColumn::name)
    }

    /// Returns the cells of `run`, in column order.
    pub fn cells<'a>(&'a self, run: &'a RunSpec) -> impl Iterator<Item = Cell> + 'a {
        self.0.iter().map(|column| column.cell(run))
    }
}

/// Parses a field into `record` if `name` is a parameter column. An empty field means that the run lacks the
/// parameter.
pub(super) fn read(record: &mut RunRecord, name: &str, text: &str) -> Result<(), String> {
    if !text.is_empty()
        && let Some(column) = ParameterColumn::named(name)
    {
        let value = column.value(text)?;
        record.run.parameters.push((column.parameter, value));
    }
    Ok(())
}

/// Changes boolean parameter values back to `true` and `false` after a spreadsheet has saved them as, for
/// example, `TRUE` or the German `WAHR`.
pub(super) fn restore_flags(record: &mut RunRecord) {
    for (_, value) in &mut record.run.parameters {
        // Spreadsheets capitalise booleans. A lowercase word such as `faux` (French for false) must therefore
        // be the user's own value, and is left unchanged.
        if let ParameterValue::Word(word) = value
            && let Some(flag) = localized::flag(word)
            && *word != word.to_lowercase()
        {
            *word = flag.to_string();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::example;
    use crate::record::columns;

    #[test]
    fn parameters_come_after_the_warning_and_read_back() {
        let parameters = vec![
            ("fanout".to_owned(), ParameterValue::count(3)),
            ("mode".to_owned(), ParameterValue::word("push, \"pull\"")),
            (
                "period".to_owned(),
                ParameterValue::Duration(Duration::from_millis(1500)),
            ),
            ("share".to_owned(), ParameterValue::number(0.25)),
        ];
        let record = example(50, 1).with(|record| record.run.parameters = parameters);
        let own = ParameterColumns::of([&record.run]);
        let header = columns::header(&own);
        assert!(
            header.contains(",warning,param_fanout,param_mode,param_period_ms,param_share,"),
            "{header}"
        );
        let line = String::from_utf8(columns::line(&record, &own)).unwrap();
        assert!(
            line.ends_with(",3,\"push, \"\"pull\"\"\",1500,0.25,,,\n"),
            "{line}"
        );
        let rows = crate::record::csv_file::parse(&format!("{header}\n{line}")).unwrap();
        assert_eq!(rows.records[0].run, record.run);
        assert_eq!(ParameterColumns::among(header.split(',')), own);
    }
}
