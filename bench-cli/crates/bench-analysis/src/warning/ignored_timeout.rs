//! Warns of a node whose latency does not depend on its batch timeout.

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::{Node, Parameter};
use bench_data::stats::median::Spread;
use bench_runner::options::usage::BATCH_TIMEOUT_VARIABLE;

use super::{Subject, Warning};
use crate::{Fit, FitError, Series};

impl Warning {
    /// Warns about each flat series, unless another series shows that the same program reads its batch timeout.
    pub fn unread_timeouts(all: &[Series<'_>]) -> Vec<Warning> {
        let node = |series: &Series<'_>| {
            series
                .records
                .first()
                .map(|record| (record.run.node.clone(), record.series()))
        };
        let is_read = |flat: &Series<'_>| {
            let mut others = all
                .iter()
                .filter(|other| other.name != flat.name && node(other) == node(flat));
            others.any(shows_effect)
        };
        all.iter()
            .filter_map(|series| Warning::flat(series).filter(|_| !is_read(series)))
            .collect()
    }

    /// Warns if the node appears to ignore its batch timeout.
    pub(crate) fn flat(series: &Series<'_>) -> Option<Warning> {
        is_flat(series).then(|| {
            let advice = if series.records.iter().any(|record| record.run.has_batcher()) {
                let why = ": the messages were not batched. The batcher holds only strict JSON between two nodes; a stray comma is \
                           enough to pass it";
                if messages_vary(series) { "" } else { why }.to_owned()
            } else if messages_vary(series) {
                ", although msgs/op does: the node forwards values without waiting for its timer".to_owned()
            } else if series.records.iter().any(|record| record.run.source.is_some()) {
                ": is it the right constant? --vary names another".to_owned()
            } else if let Some(carrier) = timeout_carrier(series) {
                format!(": does the node read {carrier}?")
            } else {
                format!(
                    ": does the node read {BATCH_TIMEOUT_VARIABLE}? This environment variable holds the timeout in \
                     milliseconds. For a constant in the code, give --source instead of --bin. For a flag, add --node-args '--batch-timeout={{batch_timeout}}'. \
                     If the node does not batch, add --batcher"
                )
            };
            let text = format!("{}: latency does not depend on the batch timeout{advice}", series.name);
            Warning { subject: Subject::Latency, text }
        })
    }
}

/// Returns whether the latency of a user's node is independent of the batch timeout. The median must be
/// clearly flat. Higher quantiles are noisier, so they only have to be consistent with a slope of 0.
pub(super) fn is_flat(series: &Series<'_>) -> bool {
    let is_program =
        |record: &&RunRecord| matches!(record.run.node, Node::Program(_)) && record.has_verdict();
    series.axis == Parameter::BatchTimeout
        && series.records.iter().all(is_program)
        && !batches_in_background(series)
        && Quantile::ALL
            .into_iter()
            .all(|quantile| match Fit::of(series, quantile) {
                Ok(fit) if quantile == Quantile::P50 => fit.is_flat(),
                // A wide interval around a steep line is no evidence of flatness.
                Ok(fit) => fit.may_be_flat() && fit.line.slope < 0.5,
                Err(reason) => reason == FitError::OneY,
            })
}

/// Returns the variable or the arguments by which the user's command passes the batch timeout, if it does.
fn timeout_carrier(series: &Series<'_>) -> Option<String> {
    let first = &series.records.first()?.run;
    let mut runs = series.records.iter().map(|record| &record.run);
    let other = runs.find(|run| {
        run.batch_timeout != first.batch_timeout && run.parameters == first.parameters
    })?;
    let variable = first
        .env
        .iter()
        .find(|variable| !other.env.contains(variable))
        .map(|(name, _)| name.clone());
    variable.or_else(|| {
        (first.args != other.args).then(|| format!("its arguments, such as {}", first.args_shown()))
    })
}

/// Returns whether neither the latency nor the message count depends on the batch timeout: one series proves that, and
/// none speaks against it.
pub(crate) fn ignores_timeout(all: &[Series<'_>]) -> bool {
    !all.iter().any(messages_vary) && all.iter().any(is_flat) && !all.iter().any(shows_effect)
}

fn shows_effect(series: &Series<'_>) -> bool {
    let has_slope = |quantile| Fit::of(series, quantile).is_ok_and(|fit| !fit.may_be_flat());
    !is_flat(series) && (Quantile::ALL.into_iter().any(has_slope) || messages_vary(series))
}

/// Returns whether the batch timeout affects the message count in a workload where it need not affect
/// latency. For example, a counter replies immediately and gossips later.
fn batches_in_background(series: &Series<'_>) -> bool {
    !series
        .records
        .iter()
        .any(|record| record.settings().workload.has_stable_latencies())
        && messages_vary(series)
}

fn messages_vary(series: &Series<'_>) -> bool {
    /// Message counts that differ by less than this factor may be noise.
    const NOISE_FACTOR: f64 = 1.2;
    let messages = Spread::of(
        series
            .by_x()
            .iter()
            .filter_map(|point| Some(point.msgs_per_op?.median)),
    );
    messages.is_some_and(|messages| messages.max > NOISE_FACTOR * messages.min)
}
