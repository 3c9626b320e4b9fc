//! Thresholds that fail a sweep, such as `msgs_per_op > 2`: a column of the CSV, a comparison and a value.
//!
//! By default, a threshold applies to the median of each point: the ok runs of one series at one batch
//! timeout. With the prefix `every:`, it applies to each run that has a value in the column, including failed
//! runs.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use bench_test::options::value::Value;

use super::Series;
use crate::record::columns::{Cell, Column};
use crate::record::{RunRecord, columns};
use crate::stats::median::Spread;

/// A condition such as `msgs_per_op > 2`. The sweep fails if any of its results satisfies the condition.
#[derive(Clone, Debug)]
pub struct Threshold {
    scope: Aggregation,
    column: &'static Column,
    comparison: Operator,
    value: Value,
}

/// Whether a threshold is checked against the median of each configuration, or against every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Aggregation {
    /// Check the median of the ok runs of each configuration.
    Medians,
    /// Check every run individually.
    EveryRun,
}

/// The prefix of [`Aggregation::EveryRun`].
const EVERY_RUN: &str = "every:";

/// An operator's symbol, and its test on the result of `measured.cmp(threshold)`.
type Operator = (&'static str, fn(Ordering) -> bool);

const UNEQUAL: &str = "!=";

/// All operators. Longer symbols come first, so that `>` does not match the start of `>=`.
const COMPARISONS: [Operator; 6] = [
    (">=", Ordering::is_ge),
    ("<=", Ordering::is_le),
    ("==", Ordering::is_eq),
    (UNEQUAL, Ordering::is_ne),
    (">", Ordering::is_gt),
    ("<", Ordering::is_lt),
];

impl Threshold {
    /// Returns a message for each point or run that crosses the threshold. A column that is empty in every
    /// run also counts as a crossing, since nothing could be checked.
    pub fn crossings(&self, records: &[RunRecord]) -> Vec<String> {
        let mut values = 0;
        let mut crossings = Vec::new();
        for series in Series::group(records) {
            for (name, value) in self.values(&series) {
                values += 1;
                if self.holds(&value) {
                    crossings.push(format!("{name}: {} is {value}", self.column.name));
                }
            }
        }
        if values == 0 {
            crossings.push(format!("no run has a value of {}", self.column.name));
        }
        crossings
    }

    /// Returns the values to test, one per point or per run, each with a label for messages.
    fn values(&self, series: &Series<'_>) -> Vec<(String, Value)> {
        let name = |record: &RunRecord| format!("{}, {}", series.name, series.axis.label(&record.run));
        let value = |record: &RunRecord| match self.column.cell(record) {
            Cell::Empty => None,
            Cell::Count(count) => Some(Value::number(count as f64)),
            Cell::Number(number) => Some(Value::number(number)),
            Cell::Flag(flag) => Some(Value::word(flag)),
            Cell::Text(text) => Some(Value::Word(text)),
        };
        if self.scope == Aggregation::EveryRun {
            let run = |record: &&RunRecord| format!("{}, repetition {}", name(record), record.run.repetition);
            return series.records.iter().filter_map(|record| Some((run(record), value(record)?))).collect();
        }
        let points = series.records.chunk_by(|one, other| series.x(one) == series.x(other));
        let median = |point: &[&RunRecord]| {
            let usable = point.iter().filter(|record| record.is_ok());
            let numbers = usable.filter_map(|record| value(record)?.as_number());
            let median = Spread::of(numbers)?.median;
            Some((format!("{}, median", name(point.first()?)), Value::number(median)))
        };
        points.filter_map(median).collect()
    }

    fn holds(&self, value: &Value) -> bool {
        let (sign, holds) = self.comparison;
        match (value, &self.value) {
            (Value::Word(own), Value::Word(other)) => holds(own.to_lowercase().cmp(&other.to_lowercase())),
            (Value::Number(own), Value::Number(other)) => holds(own.cmp(other)),
            // A number and a word are never equal, and have no order.
            _ => sign == UNEQUAL,
        }
    }
}

impl FromStr for Threshold {
    type Err = String;

    fn from_str(text: &str) -> Result<Threshold, String> {
        let example = "a threshold is COLUMN COMPARISON VALUE, such as 'msgs_per_op > 2'";
        let (scope, rest) = match text.trim().split_at_checked(EVERY_RUN.len()) {
            Some((prefix, rest)) if prefix.eq_ignore_ascii_case(EVERY_RUN) => (Aggregation::EveryRun, rest),
            _ => (Aggregation::Medians, text.trim()),
        };
        let at = rest
            .find(['<', '>', '=', '!'])
            .ok_or_else(|| format!("{example}; {text:?} has no comparison"))?;
        let (name, rest) = (rest[..at].trim(), &rest[at..]);
        let (comparison, value) = COMPARISONS
            .into_iter()
            .find_map(|comparison| Some((comparison, rest.strip_prefix(comparison.0)?.trim())))
            .ok_or_else(|| format!("{example}; comparisons are > >= < <= == !="))?;
        let column = columns::all().iter().find(|column| column.name.eq_ignore_ascii_case(name));
        let column = column.ok_or_else(|| {
            let names = || columns::all().iter().map(|column| column.name);
            // Map the headings of our tables to CSV column names.
            let meant = match name.to_lowercase().as_str() {
                "median" => "p50".to_owned(),
                "latency" | "stable latency" => "stable_max".to_owned(),
                other => other.replace('/', "_per_"),
            };
            match names().find(|column| !meant.is_empty() && column.contains(&meant)) {
                Some(meant) => format!("{name:?} is not a column of sweep.csv; did you mean {meant}?"),
                None => {
                    let names: Vec<&str> = names().collect();
                    format!("{name:?} is not a column of sweep.csv; columns are {}", names.join(", "))
                }
            }
        })?;
        let value = match value.parse::<f64>() {
            Ok(number) if number.is_finite() && column.is_number() => Value::number(number),
            _ if column.is_number() => {
                return Err(format!("{value:?} is not a number, but {name} is numeric; {example}"));
            }
            _ if scope == Aggregation::Medians => {
                return Err(format!(
                    "{name} has no median; compare every run: '{EVERY_RUN}{name} != {value}'"
                ));
            }
            _ => Value::word(value),
        };
        Ok(Threshold { scope, column, comparison, value })
    }
}

/// Formats the threshold in the syntax that `from_str` accepts.
impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scope = if self.scope == Aggregation::EveryRun { EVERY_RUN } else { "" };
        write!(f, "{scope}{} {} {}", self.column.name, self.comparison.0, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{example, failed};
    use crate::record::Status;

    fn parsed(text: &str) -> Threshold {
        text.parse().unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    /// Returns a run with the given messages per operation.
    fn run(timeout: u64, repetition: u32, msgs_per_op: f64) -> RunRecord {
        example(timeout, repetition).with(|record| {
            if let Some(metrics) = &mut record.measured.figures {
                metrics.msgs_per_op = Some(msgs_per_op);
            }
        })
    }

    #[test]
    fn thresholds_are_read_and_shown() {
        for (text, shown) in [
            ("msgs_per_op > 2", "msgs_per_op > 2"),
            ("msgs_per_op>=2.5", "msgs_per_op >= 2.5"),
            (" every: stable_max_ms  <=600 ", "every:stable_max_ms <= 600"),
            ("every:status != ok", "every:status != ok"),
            ("fail_count != 0", "fail_count != 0"),
        ] {
            assert_eq!(parsed(text).to_string(), shown);
        }
        for (text, problem) in [
            ("msgs_per_op", "no comparison"),
            ("messages > 2", "\"messages\" is not a column of sweep.csv; columns are engine, strategy"),
            ("p99 > 2", "\"p99\" is not a column of sweep.csv; did you mean stable_p99_ms?"),
            ("median > 2", "did you mean stable_p50_ms?"),
            ("latency > 2", "did you mean stable_max_ms?"),
            ("msgs/op > 2", "did you mean msgs_per_op?"),
            ("Stable_max > 2", "did you mean stable_max_ms?"),
            ("msgs_per_op > two", "\"two\" is not a number"),
            ("msgs_per_op > NaN", "\"NaN\" is not a number"),
            ("msgs_per_op = 2", "comparisons are"),
            ("status != ok", "compare every run: 'every:status != ok'"),
            ("", "no comparison"),
        ] {
            let error = text.parse::<Threshold>().expect_err(text);
            assert!(error.contains(problem), "{text}: {error}");
        }
    }

    #[test]
    fn medians_of_points_are_compared_unless_every_run_is() {
        let records = [run(50, 1, 1.0), run(50, 2, 3.0), run(50, 3, 1.5), run(100, 1, 2.5)];
        let crossings = parsed("msgs_per_op > 2").crossings(&records);
        assert_eq!(crossings.len(), 1, "{crossings:?}");
        assert!(crossings[0].ends_with("100 ms, median: msgs_per_op is 2.5"), "{crossings:?}");
        let crossings = parsed("every:msgs_per_op > 2").crossings(&records);
        assert_eq!(crossings.len(), 2, "{crossings:?}");
        assert!(crossings[0].ends_with("50 ms, repetition 2: msgs_per_op is 3"), "{crossings:?}");
        assert!(parsed("msgs_per_op > 2.5").crossings(&records).is_empty());
        assert_eq!(parsed("msgs_per_op >= 2.5").crossings(&records).len(), 1);
    }

    #[test]
    fn failed_runs_count_only_among_every_run() {
        let records = [run(50, 1, 1.0), failed(50, 2, Status::Crashed)];
        assert!(parsed("msgs_per_op > 2").crossings(&records).is_empty());
        let crossings = parsed("every:status != ok").crossings(&records);
        assert!(crossings.len() == 1 && crossings[0].ends_with("status is crashed"), "{crossings:?}");
    }

    #[test]
    fn a_column_without_values_does_not_pass() {
        let records = [failed(50, 1, Status::Crashed)];
        assert_eq!(parsed("msgs_per_op > 2").crossings(&records), ["no run has a value of msgs_per_op"]);
    }

    #[test]
    fn words_are_equal_in_any_case() {
        assert_eq!(parsed("Every:Stable_max_ms > 2").to_string(), "every:stable_max_ms > 2");
        assert!(parsed("every:status != OK").crossings(&[run(50, 1, 1.0)]).is_empty());
        assert_eq!(parsed("every:status == OK").crossings(&[run(50, 1, 1.0)]).len(), 1);
    }
}
