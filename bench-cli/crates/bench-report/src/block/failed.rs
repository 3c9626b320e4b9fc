//! The block of a node that loses values, hangs or crashes.

use bench_sweep::analysis::Goal;
use bench_sweep::analysis::conclusions::ChallengeResult;
use bench_sweep::analysis::proof::Symptom;
use bench_sweep::analysis::runs::PartitionKind;
use bench_sweep::record::{RunRecord, Validity};

use super::figures::table;
use super::{Part, Step, forecast, missed, sentence, the_node};
use crate::sentences::answer::values;
use crate::sentences::failures::brief_reason;

pub(super) fn describe(
    failure: &RunRecord,
    partition_kind: Option<PartitionKind>,
    answer: &ChallengeResult<'_, '_>,
) -> (String, Vec<Part>) {
    let sweep = answer.conclusions.runs();
    let circumstance = match partition_kind {
        Some(_) => " under network partitions".to_owned(),
        None if failure.run.has_batcher() => " behind a batcher".to_owned(),
        None if sweep.has_source_values(&failure.run) || failure.run.batch_timeout.is_none() => {
            String::new()
        }
        None => format!(" with {}", values(&failure.run)),
    };
    let reason = format!(
        ", because {} {}{circumstance}",
        the_node(answer),
        symptom(failure)
    );

    let mut explanation = explain(failure);
    if partition_kind == Some(PartitionKind::Long) {
        explanation = format!(
            "This happened with {}. {explanation}",
            PartitionKind::describe(&failure.run)
        );
    }
    if failure.causes().fatal().is_some()
        && failure
            .metrics()
            .is_some_and(|metrics| metrics.validity == Validity::Valid)
    {
        explanation += " Maelstrom would accept this run, since its checker only looks at the reads that were answered.";
    }
    let is_at_other_timeout =
        failure.run.batch_timeout.is_some() && !sweep.has_source_values(&failure.run);
    if is_at_other_timeout && sweep.faults().contains(&failure) {
        explanation += " The network was healthy, and the timeout does not explain this, so another timeout would only hide it.";
    }

    let mut parts = vec![Part::Cause(explanation)];
    parts.extend(
        sweep
            .test_command(failure)
            .map(|command| Part::Step(Step::Replay(command))),
    );

    if partition_kind.is_some() {
        parts.extend(without_partitions(answer));
    }
    (reason, parts)
}

/// Says what the node does in a failed run, after a subject such as "your node".
pub(super) fn symptom(failure: &RunRecord) -> &'static str {
    match Symptom::of(failure) {
        Symptom::Hang => "stops answering",
        Symptom::Crash => "crashes",
        Symptom::Loss => "loses values",
        Symptom::Refusal => "fails its clients' requests",
        Symptom::Backlog => "cannot keep up",
        _ => "does not work correctly",
    }
}

/// Returns the cause that the run proves, or else what the checker has said.
pub(super) fn explain(failure: &RunRecord) -> String {
    match (
        failure
            .causes()
            .fatal()
            .or(Goal::default().cause_of_miss(failure)),
        brief_reason(failure),
    ) {
        (Some(cause), _) => cause.text.clone(),
        (None, "") => format!("The run has the status {}.", failure.measured.status),
        (None, reason) => format!("The run reported: {}.", reason.trim_end_matches('.')),
    }
}

/// Says how the node would stand once it survives partitions.
fn without_partitions(answer: &ChallengeResult<'_, '_>) -> Vec<Part> {
    if let Some(best) = answer.outcome.within_limits() {
        let mut parts = vec![Part::Text("Without partitions, the node can meet the limits. Measure it again after your fix, which may change these figures:".to_owned())];
        parts.extend(table(
            [&best.best].into_iter().chain(&best.instead_of),
            answer,
        ));
        return parts;
    }

    let Some(subject) = answer.subject() else {
        return Vec::new();
    };
    let lead = match missed::shortcoming(&answer.missed_limits()) {
        Some(shortcoming) => sentence(&format!(
            "apart from that, {} {shortcoming}",
            the_node(answer)
        )),
        None => "These are the figures without partitions.".to_owned(),
    };
    let mut parts = vec![Part::Text(lead)];
    parts.extend(table(
        [subject].into_iter().chain(forecast::best(answer)),
        answer,
    ));
    parts.extend(missed::remedies(answer));
    parts
}
