//! Maps the fields of a `sweep.csv` or a side table to columns by name, whatever their order and case.

use std::cell::OnceCell;

use csv::StringRecord;
use rustc_hash::{FxHashMap, FxHashSet};

use super::columns::{Column, TIME, all, blank};
use super::table::Table;
use super::table::column_name;
use super::{RunRecord, localized, parameter_columns};
use crate::spec::run::UNKNOWN_NODE_COUNT;

/// The columns of side tables that stored files may lack. Their fields then count as empty.
const OPTIONAL: [&str; 3] = ["last_wait_ms", "first_wait_ms", "forward_wait_ms"];

/// The field index of each column in one file.
pub(super) struct ColumnLayout {
    /// The fixed columns with their field indices. They are in the order of [`all`], because parsing some
    /// columns depends on earlier ones.
    fixed: Vec<(usize, &'static Column)>,
    parameters: Vec<(usize, String)>,
    /// The indices of the columns that the caller parses.
    own: Vec<Option<usize>>,
    /// The number of fields up to the last named column. Spreadsheets may append empty ones.
    width: usize,
    /// The file's order of day and month, for ambiguous dates; `None` if no row reveals it.
    day_first: OnceCell<Option<bool>>,
}

impl ColumnLayout {
    /// Builds the layout from a header. Fails if a column name occurs twice, or one of `own` is missing.
    pub(super) fn from_header<'a>(
        names: impl Iterator<Item = &'a str> + Clone,
        own: &[String],
    ) -> Result<ColumnLayout, String> {
        let named: Vec<(usize, &str)> = names
            .enumerate()
            .filter(|(_, name)| !name.is_empty())
            .collect();
        let mut seen = FxHashSet::default();
        if let Some((_, name)) = named.iter().find(|(_, name)| !seen.insert(*name)) {
            return Err(format!(
                "there are two columns {name:?}; remove one of them"
            ));
        }
        // Of two names that differ only in case, the first counts.
        let indices: FxHashMap<String, usize> = named
            .iter()
            .rev()
            .map(|(index, name)| (column_name(name), *index))
            .collect();
        let own = own.iter().map(|own| match indices.get(own) {
            None if !OPTIONAL.contains(&own.as_str()) => Err(format!("there is no column {own:?}")),
            found => Ok(found.copied()),
        });
        let own: Vec<Option<usize>> = own.collect::<Result<_, _>>()?;
        let fixed: Vec<(usize, &Column)> = all()
            .iter()
            .filter_map(|column| Some((*indices.get(column.name)?, column)))
            .collect();
        let known: FxHashSet<usize> = fixed
            .iter()
            .map(|(index, _)| *index)
            .chain(own.iter().flatten().copied())
            .collect();
        let parameters = named.iter().filter(|(index, name)| {
            !known.contains(index) && !all().iter().any(|column| column_name(name) == column.name)
        });
        // Some programs convert all column names to upper case, or to words. Undo that for parameter columns.
        let restored = |name: &str| {
            if name.starts_with("PARAM_") || name.starts_with("Param ") {
                column_name(name)
            } else {
                name.to_owned()
            }
        };
        Ok(ColumnLayout {
            fixed,
            parameters: parameters
                .map(|(index, name)| (*index, restored(name)))
                .collect(),
            own,
            width: named.last().map_or(0, |(index, _)| index + 1),
            day_first: OnceCell::new(),
        })
    }

    /// Returns whether the row was saved by a program that capitalises booleans, as R, pandas and
    /// spreadsheets do.
    pub(super) fn is_recased(&self, fields: &StringRecord) -> bool {
        let valid = self.fixed.iter().find(|(_, column)| column.name == "valid");
        valid
            .and_then(|(index, _)| fields.get(*index))
            .is_some_and(|valid| valid.to_lowercase() != valid)
    }

    /// Returns the names of the columns that are not in [`all`].
    pub(super) fn extra_names(&self) -> impl Iterator<Item = &str> {
        self.parameters.iter().map(|(_, name)| name.as_str())
    }

    /// Returns the fields of the caller's columns, from a row that [`ColumnLayout::read`] has accepted.
    pub(super) fn own<'a>(&self, fields: &'a StringRecord) -> Vec<&'a str> {
        self.own
            .iter()
            .map(|index| index.map_or("", |index| &fields[index]))
            .collect()
    }

    /// Parses one row of `table` into a record.
    ///
    /// # Errors
    /// If a field is missing or has another type; the message names its column.
    pub(super) fn read(
        &self,
        fields: &StringRecord,
        table: &Table<'_>,
    ) -> Result<RunRecord, String> {
        if fields.len() < self.width
            || fields
                .iter()
                .skip(self.width)
                .any(|field| !field.is_empty())
        {
            return Err(format!(
                " has {} fields where the header has {}",
                fields.len(),
                self.width
            ));
        }
        let mut record = blank();
        for &(index, column) in &self.fixed {
            let field = &fields[index];
            // R writes `NA` for a missing value.
            let field = if field == "NA" { "" } else { field };
            let order = || {
                let rows = || {
                    table
                        .rows()
                        .filter_map(|row| localized::is_day_first(row.fields.get(index)?))
                };
                *self.day_first.get_or_init(|| rows().next())
            };
            let field = if column.unit == TIME {
                localized::normalize_time(field, order)
            } else {
                Ok(field.into())
            };
            field
                .and_then(|field| column.read(&mut record, &field))
                .map_err(|problem| format!(", column {}: {problem}", column.name))?;
        }
        if !self.fixed.iter().any(|(_, column)| column.is_setting()) {
            record.run.settings.node_count = UNKNOWN_NODE_COUNT;
        }
        for (index, name) in &self.parameters {
            parameter_columns::read(&mut record, name, &fields[*index])
                .map_err(|problem| format!(", column {name}: {problem}"))?;
        }
        // Sort by name, as in a `RunSpec` built from a sweep, whatever the column order.
        record
            .run
            .parameters
            .sort_by(|(one, _), (other, _)| one.cmp(other));
        Ok(record)
    }
}

/// The columns that identify a CSV file as a `sweep.csv`.
pub(super) const REQUIRED: [&str; 5] = [
    "batch_timeout_ms",
    "status",
    "stable_p50_ms",
    "engine",
    "repetition",
];

pub(super) fn is_header(fields: &StringRecord) -> bool {
    fields.iter().any(|field| column_name(field) == REQUIRED[0])
}
