//! The table of settings: each of Maelstrom's options that a sweep can vary, defined once.
//!
//! Flags, keys of `sweep.toml`, CSV columns, series names and each run's arguments are derived from this
//! table. To add a setting, add a field to [`Settings`] and an entry to [`SettingDef::ALL`].

use std::time::Duration;

use bench_harness::plural::count;
use bench_harness::settings::{Availability, InvalidSetting, Settings, WorkloadKind};

use super::durations::{DefaultUnit, parse_duration};
use super::engine::EngineKind;
use super::size_limits::{ensure_each_can_run, ensure_within_limits};
use super::value::ParameterValue;
use super::{durations, list};

/// The definition of one setting: its names, syntax, help and accessors.
#[derive(Clone, Copy, Debug)]
pub struct SettingDef {
    /// The setting's key in `sweep.toml`. Replacing its underscores with dashes gives the name of the flag.
    pub name: &'static str,
    /// The name of the column in `sweep.csv`.
    pub column: &'static str,
    /// The column's unit.
    pub unit: &'static str,
    /// The type of the value, which determines the syntax of lists.
    pub kind: ValueKind,
    /// The value, if any, that is stored in `sweep.csv` as an empty field.
    pub left_empty: Option<&'static str>,
    /// The placeholder for the value in the flag's help.
    pub value_name: &'static str,
    /// The flag's help text. `-h` shows only the part before the first semicolon.
    pub help: &'static str,
    /// The engines that support the setting. Other engines accept only its default value.
    pub engines: &'static [EngineKind],
    /// The runs that the setting affects.
    pub scope: Scope,
    /// Reads the value from a run's settings.
    pub get: fn(&Settings) -> ParameterValue,
    /// Validates a value and stores it in a run's settings.
    set: fn(&mut Settings, &ParameterValue) -> Result<(), Problem>,
    /// Formats a value's text for a series name, such as `25 nodes`.
    label: fn(&str) -> String,
}

/// The type and syntax of a setting's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// A whole number.
    Count,
    /// A number that may have a fraction.
    Number,
    /// A duration; without a unit it is in milliseconds.
    Milliseconds,
    /// A duration. A number without a unit means seconds, as it does in Maelstrom.
    Seconds,
    /// A name or other text that the setting's own type parses.
    Word,
    /// Words separated by `+` or commas. The whole set is one value, so a sweep cannot list several.
    Set,
}

/// The runs that a setting affects.
#[derive(Clone, Copy, Debug)]
pub enum Scope {
    /// All runs.
    All,
    /// Runs whose workload satisfies the predicate.
    Workloads(fn(WorkloadKind) -> bool),
    /// Runs in which the nemesis injects faults.
    Faults,
}

impl Scope {
    /// Returns whether a run with `settings` is in scope.
    pub fn includes(self, settings: &Settings) -> bool {
        match self {
            Scope::All => true,
            Scope::Workloads(includes) => includes(settings.workload),
            Scope::Faults => !settings.nemesis.faults.is_empty(),
        }
    }

    /// Names the option that would make the setting take effect. The text is appended to an error message.
    pub fn remedy(self) -> String {
        match self {
            Scope::All => String::new(),
            Scope::Workloads(includes) => {
                let all = WorkloadKind::ALL
                    .iter()
                    .filter(|workload| includes(**workload));
                let names: Vec<&str> = all.map(|workload| workload.name()).collect();
                format!("one of these workloads: {}", names.join(", "))
            }
            Scope::Faults => "--nemesis".to_owned(),
        }
    }
}

/// The engines that bench-cli implements itself: all but Maelstrom.
const OWN_ENGINES: &[EngineKind] = &[EngineKind::Embedded, EngineKind::Simulated];
/// The workloads whose clients choose keys to write to.
const WITH_KEYS: Scope =
    Scope::Workloads(|workload| workload == WorkloadKind::Kafka || workload.has_transactions());
const TRANSACTIONS: Scope = Scope::Workloads(WorkloadKind::has_transactions);

/// Defines a [`SettingDef`] from its name and kind, field path in [`Settings`], validator, label function and
/// help. Trailing `field: value` pairs override the defaults.
macro_rules! setting {
    (
        $name:literal: $kind:ident, $($place:ident).+, $read:expr, $label:expr,
        $help:literal $(, $field:ident: $other:expr)*
    ) => {
        SettingDef {
            $($field: $other,)*
            ..SettingDef {
                name: $name,
                column: $name,
                unit: ValueKind::$kind.unit(),
                kind: ValueKind::$kind,
                left_empty: None,
                value_name: ValueKind::$kind.value_name(),
                help: $help,
                engines: EngineKind::ALL,
                scope: Scope::All,
                get: |settings| setting!(@value $kind, settings.$($place).+),
                set: |settings, value| {
                    settings.$($place).+ = $read(value)?;
                    Ok(())
                },
                label: $label,
            }
        }
    };
    (@value Word, $settings:ident.availability) => {
        $settings.availability.map_or_else(|| ParameterValue::word("none"), ParameterValue::word)
    };
    (@value Count, $value:expr) => { ParameterValue::count($value) };
    (@value Number, $value:expr) => { ParameterValue::number($value) };
    (@value Word, $value:expr) => { ParameterValue::word($value) };
    (@value Set, $value:expr) => { ParameterValue::word($value.cell()) };
    (@value $duration:ident, $value:expr) => { ParameterValue::Duration($value) };
}

impl ValueKind {
    const fn unit(self) -> &'static str {
        match self {
            ValueKind::Count => "number",
            ValueKind::Number => "ratio",
            ValueKind::Milliseconds => "ms",
            ValueKind::Seconds => "s",
            ValueKind::Word | ValueKind::Set => "text",
        }
    }

    const fn value_name(self) -> &'static str {
        match self {
            ValueKind::Count => "N",
            ValueKind::Number => "FRACTION",
            ValueKind::Milliseconds | ValueKind::Seconds => "TIME",
            ValueKind::Word | ValueKind::Set => "NAME",
        }
    }
}

impl SettingDef {
    /// Every setting, in the order in which sweeps vary them and series names list them. Append new settings
    /// at the end, because this is also the order of the CSV columns.
    pub const ALL: &[SettingDef] = &[
        setting!("node_count": Count, node_count, at_least_one, |text| counted(text, "node"),
            "Number of nodes"),
        setting!("concurrency": Word, concurrency, named, |text| counted(text, "client"),
            "Number of clients, or clients per node (2n)", value_name: "N"),
        setting!("rate": Number, rate, at_least_zero, |text| format!("{text} op/s"),
            "Operations per second over all clients", unit: "1/s", value_name: "RATE"),
        setting!("time_limit": Seconds, time_limit, whole_seconds, spaced,
            "How long clients send operations; whole seconds", column: "time_limit_s"),
        setting!("latency": Milliseconds, latency.mean, duration, |text| format!("latency {}", spaced(text)),
            "Mean latency between nodes", column: "latency_ms"),
        setting!("latency_dist": Word, latency.distribution, named, str::to_owned,
            "Distribution of the latency: constant, uniform or exponential"),
        setting!("topology": Word, topology, named, str::to_owned,
            "Topology sent to the nodes: grid, line, tree, tree2, tree3, tree4 or total",
            scope: Scope::Workloads(|workload| workload == WorkloadKind::Broadcast)),
        setting!("nemesis": Set, nemesis.faults, named,
            |text| if text == "none" { "no faults" } else { text }.to_owned(),
            "Faults: partition, kill, pause, power; separate several with commas. Maelstrom v0.2.4 has only partition",
            value_name: "FAULTS"),
        setting!("nemesis_interval": Seconds, nemesis.interval, positive,
            |text| format!("faults every {}", spaced(text)), "Mean time between fault operations",
            column: "nemesis_interval_s", scope: Scope::Faults),
        setting!("availability": Word, availability, availability,
            |text| if text == "none" { "any availability".to_owned() } else { format!("availability {text}") },
            "Fraction of requests that must succeed: 0 to 1, total, or none",
            value_name: "FRACTION", left_empty: Some("none")),
        setting!("loss": Number, message_faults.loss, fraction, |text| format!("loss {text}"),
            "Fraction of messages between nodes that get lost (not under Maelstrom)",
            column: "message_loss", engines: OWN_ENGINES),
        setting!("duplication": Number, message_faults.duplication, fraction,
            |text| format!("duplication {text}"),
            "Fraction of messages between nodes that arrive twice (not under Maelstrom)",
            column: "message_duplication", engines: OWN_ENGINES),
        setting!("noise": Word, noise, named, |text| format!("{text} machine"),
            "Load of the simulated machine: idle, or busy with other programs (simulated engine only)",
            left_empty: Some("idle"), engines: &[EngineKind::Simulated]),
        setting!("workload": Word, workload, named, str::to_owned,
            "Workload, such as kafka or echo; what clients do to the nodes, and what is checked"),
        setting!("key_count": Count, key_count, at_least_one, |text| counted(text, "key"),
            "Number of keys that transactions use at a time", left_empty: Some("10"), scope: WITH_KEYS),
        setting!("max_txn_length": Count, max_txn_length, at_least_one,
            |text| format!("transactions up to {text}"), "Maximum operations per transaction",
            left_empty: Some("4"), scope: TRANSACTIONS),
        setting!("max_writes_per_key": Count, max_writes_per_key, at_least_one,
            |text| format!("{text} per key"),
            "Writes to a key before another key replaces it", left_empty: Some("16"), scope: WITH_KEYS),
        setting!("consistency_models": Set, consistency_models, named, str::to_owned,
            "Consistency models to check, such as serializable or snapshot-isolation; comma-separated",
            value_name: "MODELS", left_empty: Some("strict-serializable"), scope: TRANSACTIONS),
        setting!("recovery": Seconds, recovery, duration, |text| format!("{} of recovery", spaced(text)),
            "Quiet time before the final reads; lower it for shorter runs (not under Maelstrom)",
            column: "recovery_s", left_empty: Some("10s"), engines: OWN_ENGINES),
    ];

    /// Looks up a setting by its name in `sweep.toml`.
    pub fn named(name: &str) -> Option<&'static SettingDef> {
        SettingDef::ALL.iter().find(|setting| setting.name == name)
    }

    /// Returns the flag's name without the leading `--`.
    pub fn flag(&self) -> String {
        self.name.replace('_', "-")
    }

    /// Formats `value` for a command line.
    pub fn text(&self, value: &ParameterValue) -> String {
        match (value, self.kind) {
            (ParameterValue::Duration(duration), ValueKind::Seconds) => durations::typed(*duration),
            _ => value.to_string(),
        }
    }

    /// Formats this setting's value in `settings` for a command line.
    pub fn text_of(&self, settings: &Settings) -> String {
        self.text(&(self.get)(settings))
    }

    /// Formats this setting's value in `settings` for a series name.
    pub fn label_of(&self, settings: &Settings) -> String {
        (self.label)(&self.text_of(settings))
    }

    /// Returns whether one value is itself a list, as the faults of `--nemesis` are.
    pub fn is_set(&self) -> bool {
        matches!(self.kind, ValueKind::Set)
    }

    /// Parses a list such as `5,25`. Numbers and durations may also be ranges, such as `5..=25:5`.
    ///
    /// # Errors
    /// If a part cannot be read or is out of range.
    pub fn parse_list(&self, text: &str) -> Result<Vec<ParameterValue>, InvalidSetting> {
        let values: Vec<ParameterValue> = match self.kind {
            ValueKind::Word => text
                .split(',')
                .map(|word| ParameterValue::word(word.trim()))
                .collect(),
            ValueKind::Set => vec![ParameterValue::word(text.replace(',', "+"))],
            _ => {
                let read = list::choices(text, self.default_unit()).and_then(|choices| {
                    // `choices` rejects a range written as `50-200` only in a list of durations. In other
                    // lists it parses the range as a word, so check for that mistake here.
                    choices
                        .iter()
                        .try_for_each(|choice| list::ensure_no_dash_range(&choice.text, ""))?;
                    Ok(choices)
                });
                let choices = read.map_err(|error| InvalidSetting(error.to_string()))?;
                choices.into_iter().map(|choice| choice.value).collect()
            }
        };
        let mut probe = Settings::default();
        let mut read = Vec::new();
        for value in values {
            self.apply(&mut probe, &value)?;
            // Read the value back to normalise it, so that `Grid` and `grid` are duplicates.
            let value = (self.get)(&probe);
            if !read.contains(&value) {
                read.push(value);
            }
        }
        Ok(read)
    }

    /// Checks the values of a flag. Unlike stored values, they are all meant for new runs.
    ///
    /// # Errors
    /// As [`SettingDef::parse_list`], or if a value is too large for a new run.
    pub fn ensure_can_run(&self, text: &str) -> Result<(), InvalidSetting> {
        let mut probe = Settings::default();
        for value in self.parse_list(text)? {
            self.apply(&mut probe, &value)?;
            ensure_each_can_run(&probe)?;
        }
        Ok(())
    }

    /// Returns the value to pass to `maelstrom test` or `bench-cli test`, or `None` to omit the option.
    pub fn option(&self, settings: &Settings) -> Option<String> {
        let value = (self.get)(settings);
        // Maelstrom's defaults differ from a sweep's. So an option that Maelstrom supports is passed even if
        // it has the sweep's default value.
        let is_default = value == (self.get)(&Settings::default());
        let may_differ =
            self.engines.contains(&EngineKind::Maelstrom) && self.scope.includes(settings);
        let text = match (&value, self.kind) {
            (ParameterValue::Duration(duration), ValueKind::Seconds) => {
                durations::seconds(*duration).to_string()
            }
            (ParameterValue::Duration(duration), _) => duration.as_millis().to_string(),
            // For some options, Maelstrom splits a list only at commas that are surrounded by spaces.
            (ParameterValue::Word(set), ValueKind::Set) => set.replace('+', " , "),
            // Maelstrom divides by the mean of a random latency, and a mean of 0 is no latency.
            _ if self.name == "latency_dist" && settings.latency.mean.is_zero() => {
                "constant".to_owned()
            }
            _ => value.to_string(),
        };
        ((may_differ || !is_default) && text != "none").then_some(text)
    }

    /// Parses a CSV field and stores the value in `settings`.
    ///
    /// # Errors
    /// If the field is not a valid value of this setting.
    pub fn apply_cell(&self, settings: &mut Settings, cell: &str) -> Result<(), InvalidSetting> {
        let value = match (self.kind, self.default_unit()) {
            (ValueKind::Word | ValueKind::Set, _) => ParameterValue::word(cell),
            (_, Some(unit)) => {
                let duration = parse_duration(cell, unit);
                ParameterValue::Duration(
                    duration.map_err(|error| InvalidSetting(error.to_string()))?,
                )
            }
            _ => ParameterValue::typed(cell),
        };
        self.apply(settings, &value)
    }

    /// Validates `value` and stores it in `settings`.
    ///
    /// # Errors
    /// If the value is out of range or of another kind.
    pub fn apply(
        &self,
        settings: &mut Settings,
        value: &ParameterValue,
    ) -> Result<(), InvalidSetting> {
        (self.set)(settings, value).map_err(|problem| match problem {
            Problem::Parse(error) => error,
            Problem::Remedy(remedy) => InvalidSetting(format!(
                "{:?} is not a valid {}; {remedy}",
                self.text(value),
                self.flag()
            )),
        })?;
        ensure_within_limits(settings)
    }

    /// Returns the unit of bare numbers, if the setting is a duration.
    const fn default_unit(&self) -> Option<DefaultUnit> {
        match self.kind {
            ValueKind::Seconds => Some(DefaultUnit::Seconds),
            ValueKind::Milliseconds => Some(DefaultUnit::Milliseconds),
            _ => None,
        }
    }
}

/// Why a value was rejected.
enum Problem {
    /// The setting's type failed to parse the word, and supplied the whole message.
    Parse(InvalidSetting),
    /// The value is out of range or of the wrong kind. The text says what is expected.
    Remedy(&'static str),
}

/// Parses a word with the `FromStr` of the setting's type.
fn named<T: std::str::FromStr<Err = InvalidSetting>>(value: &ParameterValue) -> Result<T, Problem> {
    value
        .as_word()
        .unwrap_or_default()
        .parse()
        .map_err(Problem::Parse)
}

fn availability(value: &ParameterValue) -> Result<Option<Availability>, Problem> {
    match value.as_word() {
        Some(word) if word.is_empty() || word.eq_ignore_ascii_case("none") => Ok(None),
        word => word
            .and_then(|word| word.parse().ok())
            .map(Some)
            .ok_or(Problem::Remedy(
                "give total, none, or a number between 0 and 1",
            )),
    }
}

fn at_least_one(value: &ParameterValue) -> Result<usize, Problem> {
    value
        .as_count()
        .filter(|&count| count > 0)
        .ok_or(Problem::Remedy("give a whole number of at least 1"))
}

fn at_least_zero(value: &ParameterValue) -> Result<f64, Problem> {
    let rate = value.as_number().filter(|&rate| rate >= 0.0);
    rate.ok_or(Problem::Remedy(
        "give operations per second as a number of at least 0, such as 100",
    ))
}

fn duration(value: &ParameterValue) -> Result<Duration, Problem> {
    value
        .as_duration()
        .ok_or(Problem::Remedy("give a duration, such as 50ms"))
}

fn positive(value: &ParameterValue) -> Result<Duration, Problem> {
    let duration = duration(value)?;
    if duration.is_zero() {
        Err(Problem::Remedy("it must be more than 0"))
    } else {
        Ok(duration)
    }
}

fn whole_seconds(value: &ParameterValue) -> Result<Duration, Problem> {
    let limit = positive(value)?;
    if limit.subsec_nanos() == 0 {
        Ok(limit)
    } else {
        Err(Problem::Remedy(
            "Maelstrom takes whole seconds only, such as 20s",
        ))
    }
}

fn fraction(value: &ParameterValue) -> Result<f64, Problem> {
    let fraction = value
        .as_number()
        .filter(|fraction| (0.0..1.0).contains(fraction));
    fraction.ok_or(Problem::Remedy(
        "give a fraction of at least 0 and less than 1, such as 0.05",
    ))
}

/// Appends `noun` to a count, pluralised as needed: `1 node`, `25 nodes`, `2n clients`.
fn counted(text: &str, noun: &str) -> String {
    text.parse()
        .map_or_else(|_| format!("{text} {noun}s"), |number| count(number, noun))
}

/// Inserts a space between a number and its unit: `50ms` becomes `50 ms`.
pub fn spaced(text: &str) -> String {
    let number = text.trim_end_matches(char::is_alphabetic);
    format!("{number} {}", &text[number.len()..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_for_people() {
        let settings = Settings::default();
        let names: Vec<String> = SettingDef::ALL
            .iter()
            .map(|setting| setting.label_of(&settings))
            .collect();
        let said = "25 nodes, 1n clients, 100 op/s, 20 s, latency 100 ms, constant, grid, no faults, faults every 10 s, \
                    any availability, loss 0, duplication 0, idle machine, broadcast, \
                    10 keys, transactions up to 4, 16 per key, strict-serializable, 10 s of recovery";
        assert_eq!(names.join(", "), said);
        let label = |name, text: &str| (SettingDef::named(name).unwrap().label)(text);
        assert_eq!(
            [label("node_count", "1"), label("concurrency", "1")],
            ["1 node", "1 client"]
        );
    }

    #[test]
    fn typed_values_read_back() {
        for setting in SettingDef::ALL {
            let text = setting.text_of(&Settings::default());
            let values = setting.parse_list(&text).unwrap();
            assert_eq!(
                values,
                [(setting.get)(&Settings::default())],
                "{}",
                setting.name
            );
        }
    }

    #[test]
    fn names_mean_the_same_in_any_case() {
        for (name, list) in [
            ("topology", "Grid,grid,GRID"),
            ("latency_dist", "Constant"),
            ("workload", "Broadcast"),
            ("nemesis", "None"),
            ("availability", "None"),
            ("noise", "Idle"),
            ("concurrency", "1N"),
        ] {
            let setting = SettingDef::named(name).unwrap();
            assert_eq!(
                setting.parse_list(list).unwrap(),
                [(setting.get)(&Settings::default())],
                "{name}"
            );
        }
    }

    #[test]
    fn values_out_of_range_are_refused_with_the_right_form() {
        for (name, text, hint) in [
            ("node_count", "0", "at least 1"),
            ("rate", "-1", "at least 0"),
            ("rate", "inf", "at least 0"),
            ("time_limit", "1500ms", "whole seconds only"),
            ("time_limit", "0", "more than 0"),
            ("topology", "ring", "choose one of grid"),
            ("nemesis", "flood", "partition, kill, pause"),
            ("loss", "1", "less than 1"),
            ("concurrency", "n", "such as 2n"),
            ("availability", "2", "between 0 and 1"),
        ] {
            let error = SettingDef::named(name)
                .unwrap()
                .parse_list(text)
                .unwrap_err()
                .to_string();
            assert!(error.contains(hint), "{name} {text}: {error}");
        }
    }
}
