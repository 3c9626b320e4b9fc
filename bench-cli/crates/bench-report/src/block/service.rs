//! How a configuration serves its clients, beside the user's code.

use bench_analysis::conclusions::{Candidate, ChallengeResult};
use bench_analysis::service::ServiceChange;

use crate::sentences::answer::values;

/// Says which value meets the limits at the expense of the clients.
pub(super) fn rejection(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let candidate = answer.decision?.serving_less()?;
    let change = candidate.service?;
    let loss = if change.refuses_more() {
        failed_shares(change)
    } else {
        format!(
            "clients wait so long that they make {:.0} operations, against {:.0} with your current code",
            change.after.operations, change.before.operations
        )
    };
    Some(format!(
        "{} meets the limits, but is not recommended, because {loss}.",
        values(candidate.run())
    ))
}

/// Gives the share of failed operations with the patch of `best`, if there are any.
pub(super) fn failures_with_patch(best: &Candidate<'_>) -> Option<String> {
    let change = best
        .service
        .filter(|change| change.after.failed_share > 0.0)?;
    Some(format!("With the patch, {}.", failed_shares(change)))
}

fn failed_shares(change: ServiceChange) -> String {
    format!(
        "{:.1} % of the operations fail, against {:.1} % with your current code",
        100.0 * change.after.failed_share,
        100.0 * change.before.failed_share
    )
}
