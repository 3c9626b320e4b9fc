//! The fixed columns of `sweep.csv` other than settings: a run's identity, metrics and provenance.

use std::time::Duration;

use bench_runner::options::durations::milliseconds;
use bench_runner::options::shell;
use node::StrategyKind;

use super::{Access, Column, TIME};
use crate::record::cell::{Cell, Field, parse, seconds};
use crate::record::localized::flag;
use crate::record::{Metrics, RunRecord, Validity, stored_variables};
use crate::spec::Node;
use crate::spec::parameter::strategy;

/// Defines a column with custom conversion functions.
fn column(
    name: &'static str,
    unit: &'static str,
    write: fn(&RunRecord) -> Cell,
    read: fn(&mut RunRecord, &str) -> Result<(), String>,
) -> Column {
    Column {
        name,
        unit,
        access: Access::Field { write, read },
        follows_parameters: false,
    }
}

/// Defines a column that maps directly to a field of the record.
macro_rules! plain {
    ($name:literal, $unit:expr, $part:ident.$field:ident) => {
        column(
            $name,
            $unit,
            |record| record.$part.$field.cell(),
            |record, text| Field::read(text).map(|value| record.$part.$field = value),
        )
    };
}

/// Defines a column for a ratio in [`Metrics`].
macro_rules! ratio {
    ($field:ident) => {
        column(
            stringify!($field),
            "ratio",
            |record| record.metrics().and_then(|metrics| metrics.$field).cell(),
            |record, text| optional(text, |value| metrics_mut(record).$field = value),
        )
    };
}

/// Defines a column for a figure of the load on the network.
macro_rules! load {
    ($field:ident, $unit:literal) => {
        column(
            stringify!($field),
            $unit,
            |record| record.$field().cell(),
            |record, text| optional(text, |value| record.measured.load.$field = value),
        )
    };
}

/// Defines a column for a count in [`Metrics`]. If the macro is given `if predicate`, the column is empty for
/// records that do not satisfy the predicate.
macro_rules! count {
    ($field:ident $(, if $has:ident)?) => {
        column(
            stringify!($field),
            "number",
            |record| {
                let metrics = record.metrics()$(.filter(|_| $has(record)))?;
                metrics.and_then(|metrics| metrics.$field).cell()
            },
            |record, text| optional(text, |value| metrics_mut(record).$field = Some(value)),
        )
    };
}

/// Defines a column for a latency quantile. The value is in milliseconds, and has the numeric type `$number`.
macro_rules! quantile {
    ($name:literal, $latencies:ident.$quantile:ident, $number:ty) => {
        column(
            $name,
            "ms",
            |record| {
                let latencies = record.metrics().and_then(|metrics| metrics.$latencies);
                let latency = latencies.and_then(|latencies| latencies.$quantile);
                latency
                    .map(|latency| milliseconds(latency) as $number)
                    .cell()
            },
            |record, text| {
                optional(text, |ms: $number| {
                    let latencies = metrics_mut(record).$latencies.get_or_insert_default();
                    latencies.$quantile =
                        Some(Duration::from_micros((ms as f64 * 1e3).round() as u64));
                })
            },
        )
    };
}

/// The spellings of Maelstrom's `:valid?` verdicts.
const VALIDITIES: [(&str, Validity); 3] = [
    ("true", Validity::Valid),
    ("false", Validity::Invalid),
    ("unknown", Validity::Unknown),
];

/// Returns the leading columns: the run's identity and metrics.
pub(super) fn outcome() -> Vec<Column> {
    vec![
        column(
            "engine",
            "text",
            |record| record.run.has_engine().then_some(record.run.engine).cell(),
            |record, text| optional(text, |engine| record.run.engine = engine),
        ),
        column(
            "strategy",
            "text",
            |record| record.strategy().map_or("", StrategyKind::name).into(),
            |record, text| {
                record.run.strategy = if text.is_empty() {
                    None
                } else {
                    Some(strategy(text)?)
                };
                Ok(())
            },
        ),
        column(
            "batch_timeout_ms",
            "ms",
            |record| record.batch_timeout_ms().cell(),
            |record, text| {
                optional(text, |ms| {
                    record.run.batch_timeout = Some(Duration::from_millis(ms))
                })
            },
        ),
        plain!("repetition", "number", run.repetition),
        plain!("status", "text", measured.status),
        column(
            "valid",
            "text",
            |record| {
                let own = record.metrics().map(|metrics| metrics.validity);
                let named = VALIDITIES
                    .iter()
                    .find(|(_, validity)| Some(*validity) == own);
                named.map_or("", |(name, _)| name).into()
            },
            |record, text| {
                let word = flag(text).map_or_else(|| text.to_lowercase(), |flag| flag.to_string());
                match VALIDITIES.iter().find(|(name, _)| word == *name) {
                    Some((_, validity)) => metrics_mut(record).validity = *validity,
                    None if text.is_empty() => {}
                    None => return Err(format!("{text:?} is not true, false or unknown")),
                }
                Ok(())
            },
        ),
        count!(operations),
        ratio!(msgs_per_op),
        ratio!(msgs_per_op_all),
        quantile!("stable_p0_ms", stable.p0, u64),
        quantile!("stable_p50_ms", stable.p50, u64),
        quantile!("stable_p95_ms", stable.p95, u64),
        quantile!("stable_p99_ms", stable.p99, u64),
        quantile!("stable_max_ms", stable.max, u64),
        count!(lost_count, if counts_values),
        ratio!(ok_fraction),
        count!(attempt_count, if counts_values),
        count!(stable_count, if counts_values),
        count!(never_read_count, if counts_values),
        count!(fail_count),
        count!(info_count),
        column(
            "timer_p99_us",
            "µs",
            |record| Cell::count(record.measured.timer_p99.map(|late| late.as_micros())),
            |record, text| {
                optional(text, |us| {
                    record.measured.timer_p99 = Some(Duration::from_micros(us))
                })
            },
        ),
        plain!("seed", "number", run.seed),
    ]
}

/// Returns the columns for the node's command and the circumstances of the run.
pub(super) fn provenance() -> Vec<Column> {
    vec![
        column(
            "node_bin",
            "text",
            |record| Cell::Text(record.run.node.shown()),
            |record, text| {
                let program = || Node::Program(text.into());
                record.run.node = record.run.strategy.map_or_else(program, |_| Node::Bundled);
                Ok(())
            },
        ),
        column(
            "node_args",
            "text",
            |record| Cell::Arguments(record.run.args_shown()),
            |record, text| {
                record.run.args = shlex::split(text).unwrap_or_else(|| vec![text.to_owned()]);
                Ok(())
            },
        ),
        plain!("engine_version", "text", measured.engine_version),
        plain!("bench_version", "text", measured.bench_version),
        plain!("started_at", TIME, measured.started_at),
        column(
            "duration_s",
            "s",
            |record| record.duration().map(seconds).cell(),
            |record, text| {
                if text.is_empty() {
                    return Ok(());
                }
                let duration = Duration::try_from_secs_f64(parse(text)?);
                record.measured.duration = Some(duration.map_err(|error| error.to_string())?);
                Ok(())
            },
        ),
        plain!("attempts", "number", measured.attempts),
        plain!("reason", "text", measured.reason),
        plain!("log", "text", measured.log),
        plain!("late", "text", measured.late),
        column(
            "node_env",
            "text",
            |record| {
                let words = stored_variables::variables_of(&record.run)
                    .into_iter()
                    .map(|(name, value)| format!("{name}={value}"));
                Cell::Text(shell::join(&words.collect::<Vec<_>>()))
            },
            |record, text| {
                let words = shlex::split(text).unwrap_or_default();
                let variable = |word: &String| {
                    word.split_once('=')
                        .map(|(a, b)| (a.to_owned(), b.to_owned()))
                };
                stored_variables::set_variables(&mut record.run, words.iter().filter_map(variable));
                Ok(())
            },
        ),
    ]
}

/// Returns the columns `series` and `host`. They are separate because a later release added them to the
/// format.
pub(super) fn series_and_host() -> Vec<Column> {
    vec![
        column(
            "series",
            "text",
            |record| Cell::Text(record.series()),
            |record, text| {
                // Without a label, the series is named after the strategy or the program.
                let is_label = !text.is_empty() && !text.eq_ignore_ascii_case(&record.series());
                record.run.label = is_label.then(|| text.to_owned());
                Ok(())
            },
        ),
        plain!("host", "text", measured.host),
    ]
}

/// Returns the columns for the quantiles of operation latency, which every workload has.
pub(super) fn operation_latencies() -> Vec<Column> {
    vec![
        quantile!("op_p50_ms", operation_latencies.p50, f64),
        quantile!("op_p95_ms", operation_latencies.p95, f64),
        quantile!("op_p99_ms", operation_latencies.p99, f64),
        quantile!("op_max_ms", operation_latencies.max, f64),
    ]
}

/// Returns the column for the clock that a run actually used, since a simulated run may fall back to real
/// time.
pub(super) fn clock() -> Column {
    plain!("clock", "text", measured.clock)
}

/// Returns the column for what the node did wrong in a run that is ok.
pub(super) fn warning() -> Column {
    column(
        "warning",
        "text",
        |record| record.warning().unwrap_or_default().into(),
        |record, text| optional(text, |text| metrics_mut(record).complaints = vec![text]),
    )
}

/// Returns the columns for the size of the messages between nodes, and their spread over the nodes.
pub(super) fn load() -> [Column; 2] {
    [load!(bytes_per_op, "bytes"), load!(busiest_share, "ratio")]
}

pub(super) fn steady_median() -> Column {
    column(
        "steady_p50_ms",
        "ms",
        |record| {
            (record.metrics().and_then(|metrics| metrics.steady_p50))
                .map(|median| median.as_millis() as u64)
                .cell()
        },
        |record, text| {
            optional(text, |ms| {
                metrics_mut(record).steady_p50 = Some(Duration::from_millis(ms))
            })
        },
    )
}

/// Returns whether a run's workload counts values.
fn counts_values(record: &RunRecord) -> bool {
    record.settings().workload.is_set()
}

/// Parses `text` and passes the value to `set`, unless `text` is empty.
fn optional<T: Field>(text: &str, set: impl FnOnce(T)) -> Result<(), String> {
    if text.is_empty() {
        Ok(())
    } else {
        T::read(text).map(set)
    }
}

fn metrics_mut(record: &mut RunRecord) -> &mut Metrics {
    record.measured.figures.get_or_insert_default()
}
