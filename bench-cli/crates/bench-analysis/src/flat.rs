//! Recognises a node whose figures do not depend on its batch timeout.

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::{Node, Parameter};
use bench_data::stats::median::Spread;

use crate::{Fit, FitError, Series};

/// Returns whether the latency of a user's node is independent of the batch timeout. The median must be
/// clearly flat. Higher quantiles are noisier, so they only have to be consistent with a slope of 0.
pub(crate) fn is_flat(series: &Series<'_>) -> bool {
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

/// Returns whether neither the latency nor the message count depends on the batch timeout: one series proves that, and
/// none speaks against it.
pub(crate) fn ignores_timeout(all: &[Series<'_>]) -> bool {
    !all.iter().any(messages_vary) && all.iter().any(is_flat) && !all.iter().any(shows_effect)
}

pub(crate) fn shows_effect(series: &Series<'_>) -> bool {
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

pub(crate) fn messages_vary(series: &Series<'_>) -> bool {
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
