//! Thresholds that fail a sweep, such as `msgs_per_op > 2`: a column of the CSV, a comparison and a value.
//!
//! By default, a threshold applies to the median of each point: the ok runs of one series at one batch
//! timeout. With the prefix `every:`, it applies to each run that has a value in the column, including failed
//! runs.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use bench_data::record::columns::{Cell, Column};
use bench_data::record::{Metric, RunRecord, columns};
use bench_data::stats::median::Spread;
use bench_evidence::options::value::ParameterValue;
use bench_harness::plural::count;

use crate::Series;

/// A condition such as `msgs_per_op > 2`. The sweep fails if any of its results satisfies the condition.
#[derive(Clone, Debug)]
pub struct Threshold {
    scope: Aggregation,
    figure: Figure,
    comparison: Operator,
    value: ParameterValue,
}

/// What a threshold compares.
#[derive(Clone, Copy, Debug)]
enum Figure {
    Column(&'static Column),
    /// Its column depends on the workload.
    Metric(Metric),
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
    /// Returns the number of values that were checked, and a message for each that crosses the threshold.
    pub(crate) fn evaluate(&self, records: &[RunRecord]) -> (usize, Vec<String>) {
        let values: Vec<_> = Series::group(records)
            .iter()
            .flat_map(|series| self.values(series))
            .collect();
        let crossings = values.iter().filter(|(_, value)| self.holds(value));
        let messages = crossings
            .map(|(runs, value)| format!("{} is {} in {runs}", self.name(), self.show(value)));
        (values.len(), messages.collect())
    }

    /// Returns the heading or the column that the threshold names.
    pub(crate) fn name(&self) -> &'static str {
        match self.figure {
            Figure::Column(column) => column.name,
            Figure::Metric(metric) => metric.label(),
        }
    }

    pub(crate) fn cell(&self, record: &RunRecord) -> Cell {
        match self.figure {
            Figure::Column(column) => column.cell(record),
            // The hops are in `routes.csv`.
            Figure::Metric(Metric::Hops) => {
                Metric::Hops.of(record).map_or(Cell::Empty, Cell::Number)
            }
            Figure::Metric(metric) => metric.column(record.settings().workload).cell(record),
        }
    }

    fn show(&self, value: &ParameterValue) -> String {
        let unit = match self.figure {
            Figure::Column(_) => "",
            Figure::Metric(metric) => metric.unit(),
        };
        format!("{} {unit}", quoted(value)).trim_end().to_owned()
    }

    /// Returns whether the threshold is about single runs, so that a part of a sweep can be checked by itself.
    pub(crate) fn is_per_run(&self) -> bool {
        self.scope == Aggregation::EveryRun
    }

    /// Returns the values to test, one per point or per run, each with a label for messages.
    fn values(&self, series: &Series<'_>) -> Vec<(String, ParameterValue)> {
        let name =
            |record: &RunRecord| format!("{} at {}", series.name, series.axis.label(&record.run));
        if self.scope == Aggregation::EveryRun {
            let run =
                |record: &&RunRecord| format!("run {} of {}", record.run.repetition, name(record));
            return series
                .records
                .iter()
                .filter_map(|record| Some((run(record), self.value_of(record)?)))
                .collect();
        }
        let points = series
            .records
            .chunk_by(|one, other| series.x(one) == series.x(other));
        points
            .filter_map(|point| {
                let usable = point.iter().filter(|record| record.is_ok());
                let numbers: Vec<f64> = usable
                    .filter_map(|record| self.value_of(record)?.as_number())
                    .collect();
                let runs = format!(
                    "{} (median of {})",
                    name(point.first()?),
                    count(numbers.len(), "run")
                );
                Some((runs, ParameterValue::number(Spread::of(numbers)?.median)))
            })
            .collect()
    }

    fn value_of(&self, record: &RunRecord) -> Option<ParameterValue> {
        match self.cell(record) {
            Cell::Empty => None,
            Cell::Count(count) => Some(ParameterValue::number(count as f64)),
            Cell::Number(number) => Some(ParameterValue::number(number)),
            Cell::Flag(flag) => Some(ParameterValue::word(flag)),
            Cell::Text(text) | Cell::Arguments(text) => Some(ParameterValue::Word(text)),
        }
    }

    fn holds(&self, value: &ParameterValue) -> bool {
        let (sign, holds) = self.comparison;
        match (value, &self.value) {
            (ParameterValue::Word(own), ParameterValue::Word(other)) => {
                holds(own.to_lowercase().cmp(&other.to_lowercase()))
            }
            (ParameterValue::Number(own), ParameterValue::Number(other)) => holds(own.cmp(other)),
            // A number and a word are never equal, and have no order.
            _ => sign == UNEQUAL,
        }
    }

    /// Refuses a threshold that would pass whatever a sweep measures.
    fn ensure_can_hold(&self) -> Result<(), String> {
        const FRACTIONS: [&str; 3] = ["ok_fraction", "message_loss", "message_duplication"];
        const CHOICES: [&str; 6] = ["engine", "strategy", "status", "valid", "late", "clock"];
        let (name, sign) = (self.name(), self.comparison.0);
        let ParameterValue::Word(word) = &self.value else {
            let (most, range) = if FRACTIONS.contains(&name) {
                (1.0, "between 0 and 1")
            } else {
                (f64::MAX, "at least 0")
            };
            let nearest = self.value.as_number().unwrap_or_default().clamp(0.0, most);
            let can_hold = [0.0, nearest, most]
                .into_iter()
                .any(|number| self.holds(&ParameterValue::number(number)));
            return if can_hold {
                Ok(())
            } else {
                Err(format!("{self} can never hold: {name} is {range}"))
            };
        };
        let Figure::Column(column) = self.figure else {
            return Ok(());
        };
        if !CHOICES.contains(&name) && !column.is_setting() {
            return Ok(());
        }
        if CHOICES.contains(&name) && !["==", UNEQUAL].contains(&sign) {
            return Err(format!("the values of {name} have no order; use == or !="));
        }
        match column
            .spelling(word)
            .map_err(|error| format!("{name} is never {word:?}: {error}"))?
        {
            Some(spelled) if spelled.eq_ignore_ascii_case(word) => Ok(()),
            Some(spelled) => Err(format!(
                "{name} is never {word:?}; sweep.csv spells that {spelled:?}"
            )),
            None => Err(format!(
                "runs without a value of {name} are not compared; name a value"
            )),
        }
    }
}

impl FromStr for Threshold {
    type Err = String;

    fn from_str(text: &str) -> Result<Threshold, String> {
        let example = "a threshold is COLUMN COMPARISON VALUE, such as 'msgs_per_op > 2'";
        let (scope, rest) = match text.trim().split_at_checked(EVERY_RUN.len()) {
            Some((prefix, rest)) if prefix.eq_ignore_ascii_case(EVERY_RUN) => {
                (Aggregation::EveryRun, rest)
            }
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
        let value = ['"', '\'']
            .into_iter()
            .find_map(|quote| value.strip_circumfix(quote, quote))
            .unwrap_or(value);
        let named = columns::all()
            .iter()
            .find(|column| column.name.eq_ignore_ascii_case(name));
        let figure =
            (named.map(Figure::Column)).or_else(|| Metric::from_name(name).map(Figure::Metric));
        let figure = figure.ok_or_else(|| {
            let names = || columns::all().iter().map(|column| column.name);
            let meant = match name.to_lowercase().as_str() {
                "latency" | "stable latency" => "stable_max".to_owned(),
                other => other.replace('/', "_per_"),
            };
            match names().find(|column| !meant.is_empty() && column.contains(&meant)) {
                Some(meant) => {
                    format!("{name:?} is not a column of sweep.csv; did you mean {meant}?")
                }
                None => {
                    let names: Vec<&str> = names().collect();
                    format!(
                        "{name:?} is not a column of sweep.csv; columns are {}",
                        names.join(", ")
                    )
                }
            }
        })?;
        let is_number = match figure {
            Figure::Column(column) => column.is_number(),
            Figure::Metric(_) => true,
        };
        let value = match value.parse::<f64>() {
            Ok(number) if number.is_finite() && is_number => ParameterValue::number(number),
            _ if is_number => {
                return Err(format!(
                    "{value:?} is not a number, but {name} is numeric; {example}"
                ));
            }
            _ if scope == Aggregation::Medians => {
                return Err(format!(
                    "{name} has no median; compare every run: '{EVERY_RUN}{name} != {value}'"
                ));
            }
            _ => ParameterValue::word(value),
        };
        let threshold = Threshold {
            scope,
            figure,
            comparison,
            value,
        };
        threshold.ensure_can_hold().map(|()| threshold)
    }
}

/// Puts quotes around a word that would otherwise be invisible, or read back as another.
fn quoted(value: &ParameterValue) -> String {
    match value.as_word() {
        Some(word) if word.is_empty() || word.trim() != word || word.starts_with(['"', '\'']) => {
            format!("\"{word}\"")
        }
        _ => value.to_string(),
    }
}

/// Formats the threshold in the syntax that `from_str` accepts.
impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scope = if self.scope == Aggregation::EveryRun {
            EVERY_RUN
        } else {
            ""
        };
        write!(
            f,
            "{scope}{} {} {}",
            self.name(),
            self.comparison.0,
            quoted(&self.value)
        )
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;

    use super::*;

    fn parsed(text: &str) -> Threshold {
        text.parse()
            .unwrap_or_else(|error| panic!("{text}: {error}"))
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
            (
                " every: stable_max_ms  <=600 ",
                "every:stable_max_ms <= 600",
            ),
            ("every:status != ok", "every:status != ok"),
            ("fail_count != 0", "fail_count != 0"),
            ("every:clock == \"simulated\"", "every:clock == simulated"),
            ("every:warning != ''", "every:warning != \"\""),
            ("every:valid != TRUE", "every:valid != TRUE"),
            ("every:nemesis == partition", "every:nemesis == partition"),
            ("ok_fraction < 1", "ok_fraction < 1"),
            ("lost_count <= 0", "lost_count <= 0"),
            ("msgs > 2", "msgs/op > 2"),
            ("p50 > 2", "median > 2"),
            ("Hops > 2", "hops > 2"),
            ("bytes > 2", "bytes/op > 2"),
        ] {
            assert_eq!(parsed(text).to_string(), shown);
        }
        for (text, problem) in [
            ("msgs_per_op", "no comparison"),
            (
                "traffic > 2",
                "\"traffic\" is not a column of sweep.csv; columns are engine, strategy",
            ),
            (
                "p50_m > 2",
                "\"p50_m\" is not a column of sweep.csv; did you mean stable_p50_ms?",
            ),
            ("latency > 2", "did you mean stable_max_ms?"),
            ("Stable_max > 2", "did you mean stable_max_ms?"),
            ("msgs_per_op > two", "\"two\" is not a number"),
            ("msgs_per_op > NaN", "\"NaN\" is not a number"),
            ("msgs_per_op = 2", "comparisons are"),
            ("status != ok", "compare every run: 'every:status != ok'"),
            ("", "no comparison"),
            ("every:clock == simulate", "choose one of real, simulated"),
            ("every:status != passed", "choose one of ok, invalid"),
            ("every:valid == 1", "valid is never \"1\""),
            ("every:late == yes", "late is never \"yes\""),
            ("every:late != ''", "name a value"),
            ("every:engine == jvm", "choose one of maelstrom"),
            ("every:topology == ring", "topology is never \"ring\""),
            ("every:status > ok", "have no order"),
            (
                "msgs_per_op < 0",
                "can never hold: msgs_per_op is at least 0",
            ),
            ("every:fail_count == -1", "can never hold"),
            ("ok_fraction > 1", "between 0 and 1"),
        ] {
            let error = text.parse::<Threshold>().expect_err(text);
            assert!(error.contains(problem), "{text}: {error}");
        }
    }

    #[test]
    fn medians_of_points_are_compared_unless_every_run_is() {
        let records = [
            run(50, 1, 1.0),
            run(50, 2, 3.0),
            run(50, 3, 1.5),
            run(100, 1, 2.5),
        ];
        let crossings = parsed("msgs_per_op > 2").evaluate(&records).1;
        assert_eq!(crossings.len(), 1, "{crossings:?}");
        assert_eq!(
            crossings[0],
            "msgs_per_op is 2.5 in hub at 100 ms (median of 1 run)"
        );
        let crossings = parsed("every:msgs_per_op > 2").evaluate(&records).1;
        assert_eq!(crossings.len(), 2, "{crossings:?}");
        assert_eq!(crossings[0], "msgs_per_op is 3 in run 2 of hub at 50 ms");
        assert!(parsed("msgs_per_op > 2.5").evaluate(&records).1.is_empty());
        assert_eq!(parsed("msgs_per_op >= 2.5").evaluate(&records).1.len(), 1);
    }

    #[test]
    fn failed_runs_count_only_among_every_run() {
        let records = [run(50, 1, 1.0), failed(50, 2, Status::Crashed)];
        assert!(parsed("msgs_per_op > 2").evaluate(&records).1.is_empty());
        let crossings = parsed("every:status != ok").evaluate(&records).1;
        assert_eq!(crossings, ["status is crashed in run 2 of hub at 50 ms"]);
    }

    #[test]
    fn a_column_without_values_does_not_pass() {
        let records = [failed(50, 1, Status::Crashed)];
        assert_eq!(
            parsed("msgs_per_op > 2").evaluate(&records),
            (0, Vec::new())
        );
    }

    #[test]
    fn words_are_equal_in_any_case() {
        assert_eq!(
            parsed("Every:Stable_max_ms > 2").to_string(),
            "every:stable_max_ms > 2"
        );
        assert!(
            parsed("every:status != OK")
                .evaluate(&[run(50, 1, 1.0)])
                .1
                .is_empty()
        );
        assert_eq!(
            parsed("every:status == OK")
                .evaluate(&[run(50, 1, 1.0)])
                .1
                .len(),
            1
        );
        assert_eq!(
            parsed("every:status == 'ok'")
                .evaluate(&[run(50, 1, 1.0)])
                .1
                .len(),
            1
        );
        assert!(
            parsed("every:warning != \"\"")
                .evaluate(&[run(50, 1, 1.0)])
                .1
                .is_empty()
        );
    }

    #[test]
    fn the_headings_of_the_tables_name_their_columns() {
        let column = |heading| match parsed(&format!("{heading} > 2")).figure {
            Figure::Column(column) => column.name,
            Figure::Metric(metric) => {
                metric
                    .column(bench_harness::settings::WorkloadKind::default())
                    .name
            }
        };
        let columns = [
            "msgs_per_op",
            "stable_p50_ms",
            "stable_p95_ms",
            "stable_p99_ms",
            "stable_max_ms",
        ];
        assert_eq!(
            ["msgs/op", "Median", "p95", "p99", "max"].map(column),
            columns
        );
    }
}
