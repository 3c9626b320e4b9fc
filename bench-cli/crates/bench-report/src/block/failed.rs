//! The block of a node that loses values, hangs or crashes.

use bench_analysis::Proof;
use bench_analysis::SweepRuns;
use bench_analysis::cause::cause_of_miss;
use bench_analysis::conclusions::ChallengeResult;
use bench_analysis::proof::Symptom;
use bench_analysis::runs::PartitionKind;
use bench_data::record::{RunRecord, Status, Validity};
use bench_data::spec::Limits;

use super::figures::table;
use super::{BlockPart, Step, forecast, late, missed, sentence, the_node};
use crate::sentences::answer::values;
use crate::sentences::failures::brief_reason;

pub(super) fn describe(
    failure: &RunRecord,
    partition_kind: Option<PartitionKind>,
    answer: &ChallengeResult<'_, '_>,
) -> (String, Vec<BlockPart>) {
    if has_nothing_to_check(failure) {
        let remedy = "Raise --rate or --time-limit.".to_owned();
        return (
            ", because no client has sent a value".to_owned(),
            vec![BlockPart::Text(remedy)],
        );
    }

    let sweep = answer.conclusions.runs();
    let circumstance = match partition_kind {
        Some(_) => " under network partitions",
        None if failure.run.has_batcher() => " behind a batcher",
        None => "",
    };
    let reason = format!(
        ", because {} {}{circumstance}{}",
        the_node(answer),
        symptom(failure),
        tried_values(failure, sweep)
    );

    let mut explanation = explain_with_controls(failure, sweep);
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
    let is_fault = Proof::new(sweep).faults().contains(&failure);
    if is_fault && let Some(comparison) = late::comparison(failure, sweep) {
        explanation = format!("{explanation} {comparison}");
    }
    if is_fault && is_at_tried_timeout(failure, sweep) {
        explanation += " The network was healthy, and the timeout does not explain this, so another timeout would only hide it.";
    }

    let mut parts = vec![BlockPart::Cause(explanation)];
    parts.extend(
        sweep
            .test_command(failure)
            .map(|command| BlockPart::Step(Step::Replay(command))),
    );

    if partition_kind.is_some() {
        parts.extend(without_partitions(answer));
    }
    (reason, parts)
}

fn has_nothing_to_check(failure: &RunRecord) -> bool {
    failure.measured.status == Status::Unknown
        && failure
            .metrics()
            .is_some_and(|metrics| metrics.attempt_count == Some(0))
}

fn is_at_tried_timeout(failure: &RunRecord, sweep: &SweepRuns) -> bool {
    let run = &failure.run;
    run.batch_timeout.is_some() && (run.has_batcher() || !sweep.has_source_values(run))
}

/// Names the values of a failed run at the end of a phrase, unless they are the code's own.
pub(super) fn tried_values(failure: &RunRecord, sweep: &SweepRuns) -> String {
    if is_at_tried_timeout(failure, sweep) {
        format!(" with {}", values(&failure.run))
    } else {
        String::new()
    }
}

/// Says what the node does in a failed run, after a subject such as "your node".
pub(super) fn symptom(failure: &RunRecord) -> &'static str {
    match Symptom::of(failure) {
        Symptom::Hang => "stops answering",
        Symptom::Crash => "crashes",
        Symptom::Loss | Symptom::Refusal if failure.has_invalid_output() => {
            "prints an invalid line to STDOUT"
        }
        Symptom::Loss => "loses values",
        Symptom::Refusal => "fails its clients' requests",
        Symptom::Backlog => "cannot keep up",
        _ => "does not work correctly",
    }
}

/// Like [`explain`], but says how late the missing values were if a control run has delivered them.
pub(super) fn explain_with_controls(failure: &RunRecord, sweep: &SweepRuns) -> String {
    if failure.has_invalid_output() {
        return explain(failure);
    }

    let cause = cause_of_miss(&Limits::default(), failure);
    match (late::delay(failure, sweep), cause) {
        (Some(delay), Some(cause)) if !late::refutes(cause) => format!("{delay} {}", cause.text),
        (Some(delay), Some(_)) => delay,
        (Some(delay), None) => format!("{delay} {}", explain(failure)),
        (None, Some(cause)) if late::refutes(cause) => {
            late::pause_elsewhere(failure, sweep).unwrap_or_else(|| explain(failure))
        }
        (None, _) => explain(failure),
    }
}

/// Returns the cause that the run proves, or else what the checker has said.
pub(super) fn explain(failure: &RunRecord) -> String {
    if failure.has_invalid_output() && failure.causes().fatal().is_none() {
        return format!(
            "{}. Maelstrom reads nothing more from a node after such a line. Print only messages to STDOUT, one on each \
             line, and everything else to STDERR.",
            brief_reason(failure).trim_end_matches('.')
        );
    }

    match (
        failure
            .causes()
            .fatal()
            .or(cause_of_miss(&Limits::default(), failure)),
        brief_reason(failure),
    ) {
        (Some(cause), _) => cause.text.clone(),
        (None, "") => format!("The run has the status {}.", failure.measured.status),
        (None, reason) => format!("The run reported: {}.", reason.trim_end_matches('.')),
    }
}

/// Says how the node would stand once it survives partitions.
fn without_partitions(answer: &ChallengeResult<'_, '_>) -> Vec<BlockPart> {
    if let Some(best) = answer.outcome.within_limits() {
        let mut parts = vec![BlockPart::Text("Without partitions, the node can meet the limits. Measure it again after your fix, which may change these figures:".to_owned())];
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
    let mut parts = vec![BlockPart::Text(lead)];
    parts.extend(table(
        [subject].into_iter().chain(forecast::best(answer)),
        answer,
    ));
    parts.extend(missed::remedies(answer));
    parts
}

#[cfg(test)]
mod tests {
    use bench_data::examples::failed;
    use bench_data::record::Status;

    use super::*;

    #[test]
    fn a_stray_line_is_the_symptom_and_not_the_loss_that_follows() {
        let lost = |reason: &str| {
            failed(100, 1, Status::LostValues)
                .with(|record| record.measured.reason = reason.to_owned())
        };

        let stray = lost("n0 printed a line to STDOUT which was not well-formed JSON: hello");
        assert_eq!(symptom(&stray), "prints an invalid line to STDOUT");
        assert!(explain(&stray).contains("JSON: hello. Maelstrom reads nothing more"));
        assert_eq!(symptom(&lost("3 of 9 values lost")), "loses values");
    }
}
