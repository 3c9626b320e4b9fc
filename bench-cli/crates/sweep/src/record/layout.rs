//! Reads the lines of a `sweep.csv`, whichever columns it has, and whoever saved it.

use std::cell::OnceCell;

use csv::StringRecord;

use super::columns::{Column, TIME, all, blank};
use super::table::Table;
use super::{RunRecord, localized, parameter_columns};

/// Which columns the fields of a file's lines are of.
pub(super) struct ColumnPlaces {
    /// In the order of [`all`], since some fields are read by what those before them say.
    fixed: Vec<(usize, &'static Column)>,
    parameters: Vec<(usize, String)>,
    /// How many fields a line has; spreadsheets add empty ones.
    width: usize,
    /// Whether days come before months, where a field does not tell; `None` if no other does either.
    day_first: OnceCell<Option<bool>>,
}

impl ColumnPlaces {
    /// That of a file whose columns have these names.
    ///
    /// # Errors
    /// If two have the same name.
    pub(super) fn of<'a>(names: impl Iterator<Item = &'a str> + Clone) -> Result<ColumnPlaces, String> {
        let named: Vec<(usize, &str)> = names.enumerate().filter(|(_, name)| !name.is_empty()).collect();
        let twice =
            named.iter().find(|(place, name)| named.iter().any(|(at, other)| at < place && other == name));
        if let Some((_, name)) = twice {
            return Err(format!("there are two columns {name:?}; remove one of them"));
        }
        let place = |column: &'static Column| {
            let (place, _) = named.iter().find(|(_, name)| name.eq_ignore_ascii_case(column.name))?;
            Some((*place, column))
        };
        let is_fixed = |name: &str| all().iter().any(|column| name.eq_ignore_ascii_case(column.name));
        let parameters = named.iter().filter(|(_, name)| !is_fixed(name));
        // Some programs write all names in capitals.
        let restored =
            |name: &str| if name.starts_with("PARAM_") { name.to_lowercase() } else { name.to_owned() };
        Ok(ColumnPlaces {
            fixed: all().iter().filter_map(place).collect(),
            parameters: parameters.map(|(place, name)| (*place, restored(name))).collect(),
            width: named.last().map_or(0, |(place, _)| place + 1),
            day_first: OnceCell::new(),
        })
    }

    /// Whether a line is from a program that writes every `true` in its own way, as R, pandas and
    /// spreadsheets do.
    pub(super) fn is_recased(&self, fields: &StringRecord) -> bool {
        let valid = self.fixed.iter().find(|(_, column)| column.name == "valid");
        valid.and_then(|(place, _)| fields.get(*place)).is_some_and(|valid| valid.to_lowercase() != valid)
    }

    /// The names of the columns that are not in [`all`].
    pub(super) fn more(&self) -> impl Iterator<Item = &str> {
        self.parameters.iter().map(|(_, name)| name.as_str())
    }

    /// Reads a line of the table.
    ///
    /// # Errors
    /// If a field is missing or has another type; the message names its column.
    pub(super) fn read(&self, fields: &StringRecord, table: &Table<'_>) -> Result<RunRecord, String> {
        if fields.len() < self.width || fields.iter().skip(self.width).any(|field| !field.is_empty()) {
            return Err(format!(" has {} fields where the header has {}", fields.len(), self.width));
        }
        let mut record = blank();
        for &(place, column) in &self.fixed {
            let field = &fields[place];
            // R writes it where a column has no value.
            let field = if field == "NA" { "" } else { field };
            let order = || {
                let rows = || table.rows().filter_map(|row| localized::is_day_first(row.fields.get(place)?));
                *self.day_first.get_or_init(|| rows().next())
            };
            let field =
                if column.unit == TIME { localized::time_in_order(field, order) } else { Ok(field.into()) };
            field
                .and_then(|field| column.read(&mut record, &field))
                .map_err(|problem| format!(", column {}: {problem}", column.name))?;
        }
        for (place, name) in &self.parameters {
            parameter_columns::read(&mut record, name, &fields[*place])
                .map_err(|problem| format!(", column {name}: {problem}"))?;
        }
        // As in a description, whatever the order of the columns.
        record.run.parameters.sort_by(|(one, _), (other, _)| one.cmp(other));
        Ok(record)
    }
}

/// A CSV without one of these is not a `sweep.csv`.
pub(super) const REQUIRED: [&str; 5] =
    ["batch_timeout_ms", "status", "stable_p50_ms", "engine", "repetition"];

/// Whether a line has the names of the columns.
pub(super) fn is_header(fields: &StringRecord) -> bool {
    fields.iter().any(|field| field.eq_ignore_ascii_case(REQUIRED[0]))
}
