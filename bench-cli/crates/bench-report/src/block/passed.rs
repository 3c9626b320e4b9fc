//! The block of a node that has passed.

use bench_analysis::conclusions::{
    ChallengeResult, Decision, Grade, OPERATIONS_ON_A_MAC, Recommendation,
};
use bench_data::record::Metric;
use bench_data::spec::Parameter;
use bench_harness::plural::count;

use super::figures::{name, table};
use super::{
    BlockPart, cause, failed, grid, missed, rejections, service, undecided, untested_partitions,
};
use crate::sentences::answer::values;

/// The ratio to a limit from which another machine or engine can make the difference.
const TIGHT: f64 = 0.98;

pub(super) fn describe<'a>(
    best: &Recommendation<'a>,
    answer: &ChallengeResult<'_, 'a>,
) -> (String, Vec<BlockPart>) {
    let mut parts = Vec::from_iter(table(
        [&best.best].into_iter().chain(&best.instead_of),
        answer,
    ));

    let mut sentences = evidence(best, answer);
    sentences.extend(objective(answer));
    if best.has_source_values {
        sentences.push("Your code needs no change.".to_owned());
    }
    sentences.extend(need_for_patch(best, answer));
    sentences.extend(service::failures_with_patch(&best.best));
    if let Some(decision) = answer.decision {
        sentences.extend(room_to_save(best, decision, answer));
        sentences.extend(reservations(best, decision, answer));
    }
    parts.push(BlockPart::Text(sentences.join(" ")));

    parts.extend(cause::remaining_bug(best).map(BlockPart::Cause));
    parts.extend(fault_of_own_value(best, answer).map(BlockPart::Cause));
    parts.extend(
        rejections::failures(&rejections::failed_elsewhere(best, answer), answer)
            .map(BlockPart::Cause),
    );
    parts.extend(rejections::unsafe_timeout(answer).map(BlockPart::Text));
    parts.extend(
        answer
            .decision
            .and_then(rejections::near_misses)
            .map(BlockPart::Text),
    );
    parts.extend(rejections::cheaper_choice(answer).map(BlockPart::Text));
    (configuration(best, answer), parts)
}

/// Names the configuration, after the word "passed".
fn configuration(best: &Recommendation<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    let name = name(&best.best, answer);
    let is_only_timeout = best
        .run()
        .batch_timeout_ms()
        .is_some_and(|ms| name == format!("{ms} ms"));
    let article = if best.has_source_values { "your" } else { "a" };

    if answer.decision.and_then(Decision::as_it_is).is_some() {
        String::new()
    } else if !is_only_timeout {
        format!(" with {name}")
    } else if answer.conclusions.runs().notes().batches == Some(false) {
        format!(" with {article} timer of {name}")
    } else {
        format!(" with {article} batch timeout of {name}")
    }
}

fn evidence(best: &Recommendation<'_>, answer: &ChallengeResult<'_, '_>) -> Vec<String> {
    let limits = &answer.limits;
    let runs = best.best.deciding_runs();
    let mut met = runs.to_vec();
    met.retain(|run| limits.are_met_by(run));
    let time = if runs.iter().all(|run| run.is_simulated()) {
        " in simulated time"
    } else {
        ""
    };
    let mut sentences = vec![format!(
        "It met the limits in {} of {}{time}.",
        met.len(),
        count(runs.len(), "run")
    )];
    if met.len() < runs.len() {
        sentences.push("The machine has spoiled the rest.".to_owned());
    }

    if best.confirmation.is_some() {
        let mut loads = limits.loads(&met).into_iter();
        if let Some((metric, load)) = loads.find(|(_, load)| *load > TIGHT) {
            sentences.push(format!(
                "The {} came within {:.0} % of its limit.",
                metric.noun(),
                (100.0 * (1.0 - load)).ceil()
            ));
        }
    } else if grid::has_longest_timeout(&best.best, answer) {
        sentences.push("That is the longest timeout measured.".to_owned());
    }
    if !best.partitioned.is_empty() && best.partitioned.iter().all(|run| run.is_ok()) {
        sentences.push("No value was lost under network partitions.".to_owned());
    }
    if best.partitioned.is_empty() && limits.challenge.is_some() {
        sentences.extend(untested_partitions(answer.conclusions).map(str::to_owned));
    }
    if best.best.median(Metric::MsgsPerOp).is_none() {
        sentences.push("The messages were not measured.".to_owned());
    }
    sentences
}

/// Names what `tune` has minimised, unless that is the messages.
fn objective(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let metric = answer.decision?.objective(answer.conclusions.runs())?;
    Some(format!(
        "The search looked for the lowest {}.",
        metric.noun()
    ))
}

/// Says whether the limits require the patch.
fn need_for_patch(best: &Recommendation<'_>, answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let own = best.instead_of.as_ref()?;
    let value = values(own.run());
    let is_within_limits = own.failure.is_none()
        && !own.runs.is_empty()
        && own.runs.iter().all(|run| answer.limits.are_met_by(run));
    match answer.current_grade() {
        Grade::Passed => Some(format!(
            "Your {value} passes too, so the patch is optional.{}",
            describe_saving(own.messages(), best.best.messages())
        )),
        Grade::Missed if answer.decision?.was_late_by_chance(own) => Some(format!(
            "Your {value} missed the limits because a value was late by chance. The patch is not known to cure that."
        )),
        Grade::Missed => Some(format!(
            "Your {value} misses the limits, so you need the patch."
        )),
        Grade::Undecided if is_within_limits => Some(format!(
            "Your {value} met the limits in {}, but is not proven to pass.",
            count(own.runs.len(), "run")
        )),
        Grade::Undecided | Grade::Failed => None,
    }
}

fn describe_saving(before: f64, after: f64) -> String {
    // `tune` may have minimised another metric.
    match (100.0 * (1.0 - after / before)).round() {
        percent @ 1.0.. => format!(" It saves {percent} % of the messages."),
        _ => String::new(),
    }
}

/// Says what may save more messages, unless a search has settled that.
fn room_to_save(
    best: &Recommendation<'_>,
    decision: &Decision<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<String> {
    if best.confirmation.is_some() {
        return None;
    }
    if let Some(contender) = decision.contender() {
        let obstacle = undecided::obstacle(contender, decision.obstacle(contender));
        return Some(format!(
            "{} needs only {:.2} msgs/op, but it {obstacle}.",
            name(contender, answer),
            contender.messages()
        ));
    }

    let axis = &answer.conclusions.by_default_axis()[0].axis;
    match decision.crossing() {
        Some((_, crossing)) => Some(missed::crossing(crossing, None)),
        None if !decision.is_at_edge() => None,
        None if *axis == Parameter::BatchTimeout => {
            Some("A longer timeout may save more messages.".to_owned())
        }
        None => Some(format!("A higher {} may save more messages.", axis.words())),
    }
}

fn reservations(
    best: &Recommendation<'_>,
    decision: &Decision<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> Vec<String> {
    let mut sentences = Vec::new();
    if let Some(msgs_per_op) = decision.miss_on_a_mac() {
        sentences.push(format!("On a Mac, Maelstrom may make only {OPERATIONS_ON_A_MAC} operations. A node that sends on a timer would then miss the limit, with {msgs_per_op:.2} msgs/op."));
    }

    if let Some(leaner) = decision.leaner()
        && let Some(fewer) = leaner.median(Metric::BytesPerOp)
        && let Some(bytes) = best.best.median(Metric::BytesPerOp)
    {
        sentences.push(format!("{} passes with far fewer bytes: {fewer:.0} bytes/op instead of {bytes:.0}, at {:.2} msgs/op.", name(leaner, answer), leaner.messages()));
    }
    sentences
}

/// Says what is wrong with the value in the user's code, where the figures do not show it.
fn fault_of_own_value(
    best: &Recommendation<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<String> {
    let Some(own) = &best.instead_of else {
        return missed::flood_of_own_value(answer.conclusions.runs());
    };
    let cause = cause::of_unmodified_code(best, &answer.limits, answer.conclusions);
    let Some(failure) = own.failure else {
        return cause;
    };

    // A value that is still in a queue looks as if it had been omitted.
    let cause = if answer.conclusions.proof().is_severely_overloaded(own.run()) {
        Some("It cannot keep up with so short a timeout: its median latency is far higher than with a longer one.".to_owned())
    } else {
        cause
    };
    let fault = format!(
        "With your {}, the node {}.",
        values(own.run()),
        failed::symptom(failure)
    );
    Some(
        [fault]
            .into_iter()
            .chain(cause)
            .collect::<Vec<_>>()
            .join(" "),
    )
}
