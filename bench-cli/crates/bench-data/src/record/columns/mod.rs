//! The fixed columns of `sweep.csv`, and how each maps to a [`RunRecord`]. `docs/columns.md` is generated from them.
//!
//! The format is stable: a column keeps its name, meaning and position, and new columns are appended, after
//! those of user parameters.

mod fields;

use std::sync::LazyLock;

use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::setting_table::{SettingDef, ValueKind};
use bench_evidence::options::value::ParameterValue;
use bench_harness::settings::Settings;

use super::cell::number;
pub use super::cell::{Cell, seconds, to_the_second};
use super::parameter_columns::ParameterColumns;
use super::{Measured, RunRecord};
use crate::spec::run::UNKNOWN_NODE_COUNT;
use crate::spec::{Node, RunSpec};

/// The unit of timestamp columns.
pub(super) const TIME: &str = "RFC 3339";

/// The number of columns of `sweep.csv` before the first `param_` column.
const BEFORE_PARAMETERS: usize = 61;

/// A fixed column of `sweep.csv`.
#[derive(Debug)]
pub struct Column {
    /// The name in the header, with a unit suffix where applicable.
    pub name: &'static str,
    /// The unit, such as `ms`, or the type of the fields, such as `text`.
    pub unit: &'static str,
    access: Access,
    /// Whether the column was added after the positions of `param_` columns were fixed.
    follows_parameters: bool,
}

#[derive(Debug)]
enum Access {
    /// A metric or other record field, with its own conversion functions.
    Field {
        /// A phrase for the manual, in Markdown.
        meaning: &'static str,
        write: fn(&RunRecord) -> Cell,
        read: fn(&mut RunRecord, &str) -> Result<(), String>,
    },
    /// A setting, converted as the settings table defines.
    Setting(&'static SettingDef),
}

impl Column {
    /// Returns this column's value for `record`.
    pub fn cell(&self, record: &RunRecord) -> Cell {
        match self.access {
            Access::Field { write, .. } => write(record),
            // Of an imported run, only the workload may be known.
            Access::Setting(setting)
                if setting.name != "workload" && !record.run.has_settings() =>
            {
                Cell::Empty
            }
            Access::Setting(setting) => setting_cell(setting, record.settings()),
        }
    }

    /// Says what the column holds, in Markdown.
    pub fn meaning(&self) -> String {
        match self.access {
            Access::Field { meaning, .. } => meaning.to_owned(),
            Access::Setting(setting) => match setting.left_empty {
                Some(value) => format!("`--{}`; empty for `{value}`", setting.flag()),
                None => format!("`--{}`", setting.flag()),
            },
        }
    }

    pub fn is_number(&self) -> bool {
        !["text", TIME].contains(&self.unit)
    }

    /// Returns whether the column holds a setting of the network, the workload or the nemesis.
    pub fn is_setting(&self) -> bool {
        matches!(self.access, Access::Setting(_))
    }

    /// Returns how this column spells the value `text`, or `None` if `text` means that there is no value.
    pub fn spelling(&self, text: &str) -> Result<Option<String>, String> {
        let mut record = blank();
        self.read(&mut record, text)?;
        Ok(Some(self.cell(&record))
            .filter(|cell| *cell != Cell::Empty)
            .map(|cell| cell.text()))
    }

    pub(super) fn read(&self, record: &mut RunRecord, text: &str) -> Result<(), String> {
        let text = &if self.is_number() {
            number(text)?
        } else {
            text.into()
        };

        match self.access {
            Access::Field { read, .. } if self.is_number() => read(record, text)
                .map_err(|_| format!("{text:?} is too large or not a whole number")),
            Access::Field { read, .. } => read(record, text),
            // Stored rows may leave the default workload empty.
            Access::Setting(setting) if setting.name == "workload" && text.is_empty() => Ok(()),
            Access::Setting(setting) if setting.name == "node_count" && text.is_empty() => {
                record.run.settings.node_count = UNKNOWN_NODE_COUNT;
                Ok(())
            }
            Access::Setting(_) if text.is_empty() && !record.run.has_settings() => Ok(()),
            Access::Setting(setting) => {
                let text = match setting.left_empty {
                    Some(default) if text.is_empty() => default,
                    _ => text,
                };
                setting
                    .apply_cell(&mut record.run.settings, text)
                    .map_err(|error| error.to_string())
            }
        }
    }
}

/// Returns a setting's cell, with durations in the column's unit.
fn setting_cell(setting: &SettingDef, settings: &Settings) -> Cell {
    let value = (setting.get)(settings);
    if setting.left_empty == Some(setting.text(&value).as_str()) {
        return Cell::Text(String::new());
    }

    match value {
        ParameterValue::Number(number) if setting.kind == ValueKind::Count => {
            Cell::Count(number.get() as u64)
        }
        ParameterValue::Number(number) => Cell::Number(number.get()),
        ParameterValue::Duration(duration) if setting.kind == ValueKind::Seconds => {
            Cell::Number(bench_evidence::options::durations::seconds(duration))
        }
        ParameterValue::Duration(duration) => Cell::Count(duration.as_millis() as u64),
        ParameterValue::Word(word) => Cell::Text(word),
    }
}

/// Returns all fixed columns in file order.
pub fn all() -> &'static [Column] {
    static ALL: LazyLock<Vec<Column>> = LazyLock::new(|| in_order(SettingDef::ALL));
    &ALL
}

/// The settings whose columns follow the metrics.
const NETWORK_SETTINGS: [&str; 12] = [
    "node_count",
    "concurrency",
    "rate",
    "time_limit",
    "latency",
    "latency_dist",
    "topology",
    "nemesis",
    "nemesis_interval",
    "loss",
    "duplication",
    "availability",
];

/// The settings whose columns follow the host.
const WORKLOAD_SETTINGS: [&str; 6] = [
    "workload",
    "key_count",
    "max_txn_length",
    "max_writes_per_key",
    "consistency_models",
    "recovery",
];

/// Returns the columns of `settings` and the other fixed columns, in the order in which they were added to
/// the file format. The column of a new setting therefore comes last.
fn in_order(settings: &'static [SettingDef]) -> Vec<Column> {
    let mut unplaced: Vec<&SettingDef> = settings.iter().collect();

    let mut columns = fields::outcome();
    columns.extend(take_settings(&mut unplaced, &NETWORK_SETTINGS));
    columns.extend(fields::provenance());
    columns.extend(take_settings(&mut unplaced, &["noise"]));
    columns.extend(fields::series_and_host());
    columns.extend(take_settings(&mut unplaced, &WORKLOAD_SETTINGS));
    columns.extend(fields::operation_latencies());
    columns.extend([fields::clock(), fields::warning()]);
    columns.extend(fields::load());
    columns.push(fields::steady_median());
    columns.extend(unplaced.into_iter().map(setting_column));

    for column in &mut columns[BEFORE_PARAMETERS..] {
        column.follows_parameters = true;
    }
    columns
}

/// Takes the settings with these `names` out of `unplaced`, and returns their columns in that order.
fn take_settings(unplaced: &mut Vec<&'static SettingDef>, names: &[&str]) -> Vec<Column> {
    let mut columns = Vec::new();
    for name in names {
        let index = unplaced.iter().position(|setting| setting.name == *name);
        let setting = unplaced.remove(index.expect("a column keeps its setting"));
        columns.push(setting_column(setting));
    }
    columns
}

fn setting_column(setting: &'static SettingDef) -> Column {
    Column {
        name: setting.column,
        unit: setting.unit,
        access: Access::Setting(setting),
        follows_parameters: false,
    }
}

/// Builds a CSV row: maps each fixed column with `field`, and inserts `inner` where the `param_` columns go. All CSV
/// writers use this, so that adding a fixed column never shifts an existing one.
pub fn arranged<'a, T>(
    columns: impl Iterator<Item = &'a Column>,
    field: impl Fn(&Column) -> T,
    inner: impl Iterator<Item = T>,
) -> Vec<T> {
    let (after, before): (Vec<&Column>, _) = columns.partition(|column| column.follows_parameters);
    before
        .into_iter()
        .map(&field)
        .chain(inner)
        .chain(after.into_iter().map(&field))
        .collect()
}

/// Returns the fixed columns that identify a run.
pub(super) fn identity() -> impl Iterator<Item = &'static Column> {
    const FIELDS: [&str; 8] = [
        "engine",
        "strategy",
        "batch_timeout_ms",
        "repetition",
        "seed",
        "node_bin",
        "node_args",
        "node_env",
    ];

    let is_identifying = |column: &&Column| {
        matches!(column.access, Access::Setting(_)) || FIELDS.contains(&column.name)
    };
    all().iter().filter(is_identifying)
}

/// Returns the names of the fixed columns and the parameter columns, in file order.
pub fn names(parameters: &ParameterColumns) -> impl Iterator<Item = String> {
    arranged(
        all().iter(),
        |column| column.name.to_owned(),
        parameters.names(),
    )
    .into_iter()
}

/// Returns the cells of `record` in the order of [`names`].
pub fn cells<'a>(
    record: &'a RunRecord,
    parameters: &'a ParameterColumns,
) -> impl Iterator<Item = Cell> + 'a {
    arranged(
        all().iter(),
        |column| column.cell(record),
        parameters.cells(&record.run),
    )
    .into_iter()
}

/// Returns the header line, without a newline.
pub fn header(parameters: &ParameterColumns) -> String {
    names(parameters).collect::<Vec<_>>().join(",")
}

/// Encodes `fields` as a CSV line, including the newline.
pub(super) fn encoded(fields: impl IntoIterator<Item = String>) -> Vec<u8> {
    /// The buffer is small because it is zeroed for every line.
    const BUFFER_BYTES: usize = 1024;

    let mut writer = csv::WriterBuilder::new()
        .buffer_capacity(BUFFER_BYTES)
        .from_writer(Vec::new());
    writer
        .write_record(fields)
        .expect("writing to a Vec cannot fail");
    writer.into_inner().expect("writing to a Vec cannot fail")
}

/// Encodes `record` as a CSV line, including the newline.
pub fn line(record: &RunRecord, parameters: &ParameterColumns) -> Vec<u8> {
    encoded(cells(record, parameters).map(|cell| cell.field()))
}

/// Returns a record with default values, into which a row is parsed. Columns that the file lacks keep these
/// defaults.
pub(super) fn blank() -> RunRecord {
    // A file without an `attempts` column was written before runs were retried, so each run had one attempt.
    let measured = Measured {
        attempts: 1,
        ..Measured::default()
    };
    RunRecord {
        run: RunSpec::of(EngineKind::Maelstrom, Node::Bundled),
        measured,
    }
}

/// Returns whether `name`, in any case, is a numeric fixed column.
pub(super) fn is_number(name: &str) -> bool {
    let name = super::table::column_name(name);
    all()
        .iter()
        .any(|column| column.is_number() && name == column.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::example;

    #[test]
    fn the_first_columns_are_those_that_there_have_always_been() {
        assert!(header(&ParameterColumns::default()).starts_with(
            "engine,strategy,batch_timeout_ms,repetition,status,valid,operations,msgs_per_op,msgs_per_op_all,\
             stable_p0_ms,stable_p50_ms,stable_p95_ms,stable_p99_ms,stable_max_ms,lost_count,ok_fraction,attempt_count,\
             stable_count,never_read_count,fail_count,info_count,timer_p99_us,seed,node_count,concurrency,rate,\
             time_limit_s,latency_ms,latency_dist,topology,nemesis,nemesis_interval_s,message_loss,message_duplication,\
             availability,node_bin,node_args,engine_version,bench_version,started_at,duration_s,attempts,reason,log,late"
        ));
    }

    #[test]
    fn the_column_of_a_new_setting_comes_last() {
        let mut new = SettingDef::ALL[0];
        new.column = "new";
        let settings = [SettingDef::ALL, &[new]].concat();
        let parameters = ParameterColumns::among(["param_a"]);
        let later = in_order(settings.leak());
        let later = arranged(
            later.iter(),
            |column| column.name.to_owned(),
            parameters.names(),
        );
        assert_eq!(later.join(","), header(&parameters) + ",new");
    }

    #[test]
    fn the_default_workload_is_written_but_may_be_empty() {
        let column = all()
            .iter()
            .find(|column| column.name == "workload")
            .unwrap();
        let mut record = blank();
        column.read(&mut record, "").unwrap();
        assert_eq!(column.cell(&record).text(), "broadcast");
    }

    #[test]
    fn fields_are_written_in_their_units() {
        let record = example(50, 1);
        let field = |name: &str| {
            all()
                .iter()
                .find(|column| column.name == name)
                .unwrap()
                .cell(&record)
                .text()
        };
        assert_eq!(
            [
                "node_count",
                "rate",
                "time_limit_s",
                "latency_ms",
                "availability",
                "nemesis",
                "timer_p99_us"
            ]
            .map(field),
            ["25", "100.0", "20.0", "100", "", "none", "90"]
        );
    }
}
