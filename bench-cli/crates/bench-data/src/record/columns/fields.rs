//! The fixed columns of `sweep.csv` other than settings: a run's identity, metrics and provenance.

use std::time::Duration;

use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::shell;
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
    meaning: &'static str,
    write: fn(&RunRecord) -> Cell,
    read: fn(&mut RunRecord, &str) -> Result<(), String>,
) -> Column {
    Column {
        name,
        unit,
        access: Access::Field {
            meaning,
            write,
            read,
        },
        follows_parameters: false,
    }
}

/// Defines a column that maps directly to a field of the record.
macro_rules! plain {
    ($name:literal, $unit:expr, $part:ident.$field:ident, $meaning:literal) => {
        column(
            $name,
            $unit,
            $meaning,
            |record| record.$part.$field.cell(),
            |record, text| Field::read(text).map(|value| record.$part.$field = value),
        )
    };
}

/// Defines a column for a ratio in [`Metrics`].
macro_rules! ratio {
    ($field:ident, $meaning:literal) => {
        column(
            stringify!($field),
            "ratio",
            $meaning,
            |record| record.metrics().and_then(|metrics| metrics.$field).cell(),
            |record, text| optional(text, |value| metrics_mut(record).$field = value),
        )
    };
}

/// Defines a column for a figure of the load on the network.
macro_rules! load {
    ($field:ident, $unit:literal, $meaning:literal) => {
        column(
            stringify!($field),
            $unit,
            $meaning,
            |record| record.$field().cell(),
            |record, text| optional(text, |value| record.measured.load.$field = value),
        )
    };
}

/// Defines a column for a count in [`Metrics`]. If the macro is given `if predicate`, the column is empty for
/// records that do not satisfy the predicate.
macro_rules! count {
    ($field:ident, $meaning:literal $(, if $has:ident)?) => {
        column(
            stringify!($field),
            "number",
            $meaning,
            |record| {
                let metrics = record.metrics();
                $(let metrics = if $has(record) { metrics } else { None };)?
                metrics.and_then(|metrics| metrics.$field).cell()
            },
            |record, text| optional(text, |value| metrics_mut(record).$field = Some(value)),
        )
    };
}

/// Defines a column for a latency quantile. The value is in milliseconds, and has the numeric type `$number`.
macro_rules! quantile {
    ($name:literal, $latencies:ident.$quantile:ident, $number:ty, $meaning:literal) => {
        column(
            $name,
            "ms",
            $meaning,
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
            "`maelstrom`, `simulated`, or `embedded` for real time; empty if unknown",
            |record| record.run.has_engine().then_some(record.run.engine).cell(),
            |record, text| optional(text, |engine| record.run.engine = engine),
        ),
        column(
            "strategy",
            "text",
            "the strategy of the bundled node; empty for any other node",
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
            "the batch timeout; empty for a node without one",
            |record| record.batch_timeout_ms().cell(),
            |record, text| {
                optional(text, |ms| {
                    record.run.batch_timeout = Some(Duration::from_millis(ms))
                })
            },
        ),
        plain!("repetition", "number", run.repetition, "counted from 1"),
        plain!(
            "status",
            "text",
            measured.status,
            "[how the run ended](operations.md#failed-runs)"
        ),
        column(
            "valid",
            "text",
            "Maelstrom's verdict: `true`, `false` or `unknown`",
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
        count!(operations, "operations invoked, all reads included"),
        ratio!(msgs_per_op, "messages between nodes, per operation"),
        ratio!(msgs_per_op_all, "all messages, per operation"),
        quantile!("stable_p0_ms", stable.p0, u64, "minimum stable latency"),
        quantile!("stable_p50_ms", stable.p50, u64, "median stable latency"),
        quantile!("stable_p95_ms", stable.p95, u64, "its 95th percentile"),
        quantile!("stable_p99_ms", stable.p99, u64, "its 99th percentile"),
        quantile!("stable_max_ms", stable.max, u64, "its maximum"),
        count!(lost_count, "values lost, by the checker's count; [a node may lack more](testing.md#what-maelstrom-overlooks)", if counts_values),
        ratio!(ok_fraction, "operations that succeeded"),
        count!(attempt_count, "values whose broadcast was attempted", if counts_values),
        count!(stable_count, "values that became stable", if counts_values),
        count!(never_read_count, "values that no read showed", if counts_values),
        count!(fail_count, "operations that failed for certain"),
        count!(info_count, "operations with an unknown outcome"),
        column(
            "timer_p99_us",
            "µs",
            "how late messages were delivered, 99th percentile",
            |record| Cell::count(record.measured.timer_p99.map(|late| late.as_micros())),
            |record, text| {
                optional(text, |us| {
                    record.measured.timer_p99 = Some(Duration::from_micros(us))
                })
            },
        ),
        plain!(
            "seed",
            "number",
            run.seed,
            "follows from the sweep's seed, the repetition and the parameters"
        ),
    ]
}

/// Returns the columns for the node's command and the circumstances of the run.
pub(super) fn provenance() -> Vec<Column> {
    vec![
        column(
            "node_bin",
            "text",
            "`--bin`, as given",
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
            "the node's arguments, shell-quoted",
            |record| Cell::Arguments(record.run.args_shown()),
            |record, text| {
                record.run.args = shlex::split(text).unwrap_or_else(|| vec![text.to_owned()]);
                Ok(())
            },
        ),
        plain!(
            "engine_version",
            "text",
            measured.engine_version,
            "for simulated processes, with `+sim` and the simulator's revision; for the bundled node, with `+node.` and [the node's revision](engines.md#the-bundled-node); reports warn if runs differ in it"
        ),
        plain!(
            "bench_version",
            "text",
            measured.bench_version,
            "the version of bench-cli"
        ),
        plain!(
            "started_at",
            TIME,
            measured.started_at,
            "when the run began, in UTC"
        ),
        column(
            "duration_s",
            "s",
            "wall-clock duration, with start and checks",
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
        plain!(
            "attempts",
            "number",
            measured.attempts,
            "more than 1 after a retry"
        ),
        plain!(
            "reason",
            "text",
            measured.reason,
            "why the run is not `ok`. Paths are relative to the folder in which you ran the sweep, and `~` is your home folder"
        ),
        plain!(
            "log",
            "text",
            measured.log,
            "the log's path, relative to the CSV"
        ),
        plain!(
            "late",
            "text",
            measured.late,
            "whether the run was [late](operations.md#late-runs)"
        ),
        column(
            "node_env",
            "text",
            "`--node-env`, shell-quoted, with `***` for [the value of a secret](operations.md#secrets)",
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
            "the name of the node: `--label`, or else the strategy or the program. To rename it, repeat the sweep's command with another `--label`, which makes no run",
            |record| Cell::Text(record.series()),
            |record, text| {
                // Without a label, the series is named after the strategy or the program.
                let is_label = !text.is_empty() && !text.eq_ignore_ascii_case(&record.series());
                record.run.label = is_label.then(|| text.to_owned());
                Ok(())
            },
        ),
        plain!(
            "host",
            "text",
            measured.host,
            "for a run of a shard, the machine's name, or Slurm's name for it"
        ),
    ]
}

/// Returns the columns for the quantiles of operation latency, which every workload has.
pub(super) fn operation_latencies() -> Vec<Column> {
    vec![
        quantile!(
            "op_p50_ms",
            operation_latencies.p50,
            f64,
            "median latency of successful operations"
        ),
        quantile!(
            "op_p95_ms",
            operation_latencies.p95,
            f64,
            "its 95th percentile"
        ),
        quantile!(
            "op_p99_ms",
            operation_latencies.p99,
            f64,
            "its 99th percentile"
        ),
        quantile!("op_max_ms", operation_latencies.max, f64, "its maximum"),
    ]
}

/// Returns the column for the clock that a run actually used, since a simulated run may fall back to real
/// time.
pub(super) fn clock() -> Column {
    plain!(
        "clock",
        "text",
        measured.clock,
        "`simulated` or `real`, as the run really had it"
    )
}

/// Returns the column for what the node did wrong in a run that is ok.
pub(super) fn warning() -> Column {
    column(
        "warning",
        "text",
        "what the node did wrong in an `ok` run",
        |record| record.warning().unwrap_or_default().into(),
        |record, text| optional(text, |text| metrics_mut(record).complaints = vec![text]),
    )
}

/// Returns the columns for the size of the messages between nodes, and their spread over the nodes.
pub(super) fn load() -> [Column; 2] {
    [
        load!(
            bytes_per_op,
            "bytes",
            "size of the messages of `msgs_per_op`, per operation, in an `ok` run"
        ),
        load!(
            busiest_share,
            "ratio",
            "largest share of those messages that one node sends or receives; 1 for a star"
        ),
    ]
}

pub(super) fn steady_median() -> Column {
    column(
        "steady_p50_ms",
        "ms",
        "[the steady-state median](grid.md#the-steady-state-median) of the stable latency",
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
