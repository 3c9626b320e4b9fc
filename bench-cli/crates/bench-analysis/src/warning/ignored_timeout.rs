//! Warns of a node whose latency does not depend on its batch timeout.

use bench_data::spec::Node;
use bench_evidence::options::usage::BATCH_TIMEOUT_VARIABLE;

use super::{Subject, Warning};
use crate::Series;
use crate::flat::{is_flat, messages_vary, shows_effect};

impl Warning {
    /// Warns about each flat series, unless another series shows that the same program reads its batch timeout.
    pub fn unread_timeouts(all: &[Series<'_>]) -> Vec<Warning> {
        all.iter()
            .filter_map(|series| {
                let warning = Warning::flat(series)?;
                (!is_read_elsewhere(series, all)).then_some(warning)
            })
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

/// Returns whether another series of the same program as `flat` shows an effect of the batch timeout.
fn is_read_elsewhere(flat: &Series<'_>, all: &[Series<'_>]) -> bool {
    let mut others = all
        .iter()
        .filter(|other| other.name != flat.name && program(other) == program(flat));
    others.any(shows_effect)
}

/// Returns the node of `series`, and the name that its runs give their series.
fn program(series: &Series<'_>) -> Option<(Node, String)> {
    let record = series.records.first()?;
    Some((record.run.node.clone(), record.series()))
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
