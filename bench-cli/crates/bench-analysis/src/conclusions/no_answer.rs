//! Whether the decision of a sweep is an answer that can stand beside those of other sweeps.

use std::collections::BTreeSet;

use bench_data::record::RunRecord;
use bench_data::spec::Limits;

use super::Decision;
use crate::SweepRuns;
use crate::runs::SkipReason;

/// Why a sweep has no answer within some limits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum NoAnswer {
    /// It has searched within other limits.
    NotSearched,
    Unfinished,
    /// Its node was stopped after so many messages that a whole run has at least these msgs/op.
    Storm(f64),
    SeveralScenarios,
}

/// The timeouts among which a sweep has chosen.
#[derive(Debug, PartialEq)]
pub(crate) enum Scope {
    /// The node has no batch timeout.
    None,
    Any,
    Listed(BTreeSet<u64>),
}

/// Says why `decision`, which is that of `sweep` within `limits`, is no answer. Returns `None` if it is one.
pub(crate) fn lack_of_answer(
    decision: &Decision<'_>,
    sweep: &SweepRuns,
    limits: &Limits,
) -> Option<NoAnswer> {
    let is_confirmed = decision
        .recommendation()
        .is_some_and(|answer| answer.confirmation.is_some());
    let asked = sweep
        .spec()
        .map(|spec| spec.limits.as_slice())
        .unwrap_or_default();
    let was_asked = asked.is_empty() || asked.iter().any(|asked| asked.bounds == limits.bounds);
    match scope(sweep) {
        _ if is_confirmed => None,
        Scope::Any if !was_asked => Some(NoAnswer::NotSearched),
        Scope::Any if sweep.missing_data().unfinished_search.is_some() => {
            Some(NoAnswer::Unfinished)
        }
        Scope::Listed(_) if sweep.missing_data().unfinished_grid.is_some() => {
            Some(NoAnswer::Unfinished)
        }
        _ => None,
    }
}

pub(crate) fn scope(sweep: &SweepRuns) -> Scope {
    let timeouts: BTreeSet<u64> = sweep
        .grid()
        .iter()
        .filter_map(RunRecord::batch_timeout_ms)
        .collect();
    // No timeout is the answer for a node that fails as it is written.
    let is_moot = matches!(
        sweep.missing_data().skip_reason,
        Some(SkipReason::Fails | SkipReason::ClearMiss)
    );
    if timeouts.is_empty() || sweep.notes().batches == Some(false) || is_moot {
        Scope::None
    } else if sweep.has_searched() {
        Scope::Any
    } else {
        Scope::Listed(timeouts)
    }
}
