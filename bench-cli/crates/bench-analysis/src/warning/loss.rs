//! Warns of runs that lost values because their batch timeout was too long, or was read in another unit.

use bench_data::record::RunRecord;
use bench_data::spec::Node;
use bench_data::spec::names::{distinct, first_names};
use bench_evidence::options::engine::EngineKind;
use bench_harness::plural::count;

use super::{Subject, Warning};
use crate::Series;
use crate::curve::Curve;
use crate::cut_off::advised_recovery;
use crate::late_rows::{LateRows, lost_nearly_all, timeout_outlasts_run};

impl Warning {
    /// Warns if more than `share` of the runs both match `has_cause` and lost nearly all values. `why` is
    /// appended to the message.
    fn loss(
        series: &Series<'_>,
        has_cause: fn(&RunRecord) -> bool,
        share: f64,
        why: &str,
    ) -> Option<Warning> {
        let lost = series
            .records
            .iter()
            .filter(|record| lost_nearly_all(record) && has_cause(record))
            .count();
        let runs = series.records.len();
        (lost as f64 > share * runs as f64).then(|| {
            let runs = count(runs, "run");
            let text = format!(
                "{}: nearly all values were lost in {lost} of {runs}{why}",
                series.name
            );
            Warning {
                subject: Subject::Loss,
                text,
            }
        })
    }

    /// Warns if runs lost nearly all values because the batch timeout is at least as long as the run.
    pub(super) fn long_timeout(series: &Series<'_>) -> Option<Warning> {
        let why = " because the batch timeout is not shorter than the run. Use shorter timeouts (a number without \
                   a unit is milliseconds) or a longer --time-limit";
        Warning::loss(series, timeout_outlasts_run, 0.0, why)
    }

    /// Warns that the values which some runs lack may only be [late](LateRows).
    pub(super) fn short_recovery(curve: &Curve<'_>) -> Option<Warning> {
        const MAX_NAMED: usize = 4;
        let late = LateRows::find(curve)?;
        let series = curve.series();
        let first = late.runs[0];

        let timeouts = distinct(late.runs.iter().map(|record| series.label(record)));
        let other_engine = if first.run.engine == EngineKind::Maelstrom {
            "shorter timeouts, or with --engine simulated "
        } else {
            ""
        };
        let text = format!(
            "{}: the values missing at {} may only be late, since the max latency exceeds the {} s before the \
             final reads; to tell, sweep in a new folder with {other_engine}--recovery {}s",
            series.name,
            first_names(&timeouts, MAX_NAMED),
            first.settings().recovery.as_secs_f64(),
            advised_recovery(curve)?.as_secs()
        );
        Some(Warning {
            subject: Subject::Loss,
            text,
        })
    }

    /// Warns if the node appears to read milliseconds as seconds. Such a node sends no batch before the run
    /// ends, and so loses nearly all values.
    pub(super) fn unit(series: &Series<'_>) -> Option<Warning> {
        let why = ". Does the node take its batch timeout in seconds? It was given milliseconds; \
                   to pass seconds, use {batch_timeout_s} in --node-args or --node-env";
        let with_unit = ". The node was given its batch timeout with a unit, such as 100ms; for the bare number, use \
                         {batch_timeout_ms}";
        Warning::loss(series, is_given_with_unit, 0.5, with_unit)
            .or_else(|| Warning::loss(series, may_take_seconds, 0.5, why))
    }
}

/// Returns whether the node's command has the batch timeout as in `100ms`, which many parsers of numbers refuse.
fn is_given_with_unit(record: &RunRecord) -> bool {
    let Some(timeout) = record.run.batch_timeout else {
        return false;
    };
    if timeout_outlasts_run(record) {
        return false;
    }

    let mut given = record
        .run
        .args
        .iter()
        .chain(record.run.env.iter().map(|(_, value)| value));
    matches!(record.run.node, Node::Program(_))
        && record.run.source.is_none()
        && given.any(|word| word.ends_with(&format!("{}ms", timeout.as_millis())))
}

/// Returns whether a user's node may have mistaken its batch timeout in milliseconds for seconds, which would
/// make the timeout outlast the run. Returns `false` if the node's arguments or environment already contain
/// the timeout in seconds.
fn may_take_seconds(record: &RunRecord) -> bool {
    let Some(timeout) = record.run.batch_timeout else {
        return false;
    };
    let seconds = timeout.as_secs_f64().to_string();
    let given = record
        .run
        .args
        .iter()
        .chain(record.run.env.iter().map(|(_, value)| value));
    let is_number = |c: char| c.is_ascii_digit() || c == '.';
    let is_given_seconds = given.into_iter().any(|word| {
        word.split(|c| !is_number(c))
            .any(|number| number == seconds)
    });
    matches!(record.run.node, Node::Program(_))
        && record.run.source.is_none()
        && !is_given_seconds
        && timeout < record.settings().time_limit
        && timeout * 1000 >= record.settings().time_limit
}
