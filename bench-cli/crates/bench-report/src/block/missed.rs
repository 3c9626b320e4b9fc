//! The block of a node that is too slow, or sends too much.

use std::collections::BTreeSet;

use bench_analysis::SweepRuns;
use bench_analysis::conclusions::{ChallengeOutcome, ChallengeResult, Decision, Remedy, Shortfall};
use bench_analysis::crossing::Crossing;
use bench_analysis::plan::SkipReason;
use bench_data::record::{Metric, RunRecord};
use bench_evidence::error::RunError;
use bench_evidence::measure::budget::RunEnd;
use bench_evidence::measure::early_count::FLOOD_MSGS_PER_OP;
use bench_harness::plural::count;

use super::figures::{table, table_of_runs};
use super::{BlockPart, Step, cause, forecast, rejections, sentence, the_node};
use crate::sentences::answer::values;

pub(super) fn describe(answer: &ChallengeResult<'_, '_>) -> (String, Vec<BlockPart>) {
    if let Some(delay) = answer.hopeless_delay() {
        return describe_delays(delay.record, answer);
    }

    let witness = answer
        .decision
        .and_then(Decision::remedy)
        .map(|remedy| &remedy.witness);
    let reason = match shortcoming(&answer.missed_limits()) {
        Some(shortcoming) => format!(", because {} {shortcoming}", the_node(answer)),
        None if answer.decision.and_then(Decision::best_unsafe).is_some() => {
            ", because no safe timeout was measured within the limits".to_owned()
        }
        None => ", because no measured configuration meets the limits".to_owned(),
    };

    let columns = answer
        .subject()
        .into_iter()
        .chain(forecast::best(answer).or(witness));
    let mut parts = Vec::from_iter(table(columns, answer));
    parts.extend(remedies(answer));
    (reason, parts)
}

/// Shows the `delayed` run, which has the shortest of the timeouts at which a value was late.
fn describe_delays(
    delayed: &RunRecord,
    answer: &ChallengeResult<'_, '_>,
) -> (String, Vec<BlockPart>) {
    let heading = format!("a run at {}", values(&delayed.run));
    let mut parts = Vec::from_iter(table_of_runs(vec![(heading, &[delayed])], answer));
    parts.push(BlockPart::Cause(
        "Values were this late at several timeouts, on a healthy network, and no timeout that is left could pass. Look \
         for what holds a value back, such as a batch that waits for a retry."
            .to_owned(),
    ));
    parts.extend(replay(delayed, answer));
    (
        ", because single values are late whatever the timeout".to_owned(),
        parts,
    )
}

/// Returns the command that repeats a `delayed` run, and shows the route of its slowest value.
pub(super) fn replay(delayed: &RunRecord, answer: &ChallengeResult<'_, '_>) -> Option<BlockPart> {
    let command = answer.conclusions.runs().test_command(delayed)?;
    let limit_ms = answer.limits.bound(Metric::Max)?;
    Some(BlockPart::Step(Step::Replay(
        command.with("--max-latency", format!("{limit_ms}ms")),
    )))
}

/// Says which limits are missed, after a subject such as "your node".
pub(super) fn shortcoming(missed: &[Metric]) -> Option<String> {
    let mut faults = Vec::new();
    if missed.contains(&Metric::MsgsPerOp) {
        faults.push("sends too many messages");
    } else if missed.contains(&Metric::BytesPerOp) {
        faults.push("sends too many bytes");
    }
    if missed.iter().any(|metric| metric.is_latency()) {
        faults.push("is too slow");
    }

    if faults.is_empty() {
        None
    } else {
        Some(faults.join(" and "))
    }
}

/// Says why nothing meets the limits, and what would.
pub(super) fn remedies(answer: &ChallengeResult<'_, '_>) -> Vec<BlockPart> {
    let Some(decision) = answer.decision else {
        return forecast::describe(answer);
    };

    let mut parts =
        Vec::from_iter(cause::of_miss(decision, answer.conclusions).map(BlockPart::Cause));
    parts.extend(flood_of_own_value(answer.conclusions.runs()).map(BlockPart::Cause));

    let mut sentences = on_timeouts(decision, answer.conclusions.runs());
    if let Some(remedy) = decision.remedy()
        && !decision.is_too_short()
    {
        sentences.extend(on_hops(remedy, decision));
    }
    if !sentences.is_empty() {
        parts.push(BlockPart::Text(sentences.join(" ")));
    }

    parts.extend(rejections::unsafe_zone(decision, answer).map(BlockPart::Text));
    parts.extend(rejections::near_misses(decision).map(BlockPart::Text));
    parts.extend(forecast::describe(answer));
    parts
}

/// Says why the figures lack the value in the user's code, if its run was stopped for its messages.
pub(super) fn flood_of_own_value(sweep: &SweepRuns) -> Option<String> {
    let storm = sweep
        .storm()
        .filter(|storm| sweep.has_source_values(&storm.run))?;
    if !sweep.as_written().is_empty() {
        return None;
    }

    let finding = format!(
        "With your {}, the node floods the network, so that run was stopped.",
        values(&storm.run)
    );
    let cause = storm.causes().bug().map(|bug| bug.text.clone());
    Some(
        [finding]
            .into_iter()
            .chain(cause)
            .collect::<Vec<_>>()
            .join(" "),
    )
}

/// Says whether another batch timeout could help.
fn on_timeouts(decision: &Decision<'_>, sweep: &SweepRuns) -> Vec<String> {
    match sweep.missing_data().skip_reason {
        _ if decision.as_it_is().is_some() => return Vec::new(),
        Some(SkipReason::NoBatchTimeout) => {
            return vec![
                "The node does not batch: it sends new values without waiting for its timer."
                    .to_owned(),
            ];
        }
        Some(SkipReason::ClearMiss | SkipReason::Fails) => return Vec::new(),
        _ => {}
    }

    let mut sentences = Vec::new();
    let is_proven = !decision.is_too_short();
    let finding = match decision.remedy().map(|remedy| remedy.shortfall) {
        Some(Shortfall::Network) if is_proven => {
            return vec!["No batch timeout can pass.".to_owned()];
        }
        Some(Shortfall::Both) if is_proven => Some(
            "No batch timeout can pass: shorter ones send too much, and longer ones are too slow.",
        ),
        // An undecided result says that this timeout may yet be fast enough.
        Some(Shortfall::Latency)
            if matches!(decision.outcome(), ChallengeOutcome::Undecided(_)) =>
        {
            None
        }
        Some(Shortfall::Latency | Shortfall::Network) => {
            Some("Even the shortest measured timeout is too slow.")
        }
        Some(Shortfall::Cost) => Some("Every measured timeout that is fast enough sends too much."),
        Some(Shortfall::Both) | None => None,
    };
    sentences.extend(finding.map(str::to_owned));

    if let Some((name, crossing)) = decision.crossing()
        && !decision.is_settled()
    {
        sentences.push(self::crossing(crossing, Some(name)));
    }
    if sweep.is_only_answer() {
        sentences.push(timeouts_tried(sweep));
    }
    sentences
}

/// Says where a latency reaches its limit, and where that figure comes from.
pub(super) fn crossing(crossing: Crossing, series: Option<&str>) -> String {
    let of_series = series.map(|name| format!(" of {name}")).unwrap_or_default();
    let method = match crossing.interpolated {
        Some((low, high)) => {
            format!("Interpolated between the runs{of_series} at {low} and {high} ms")
        }
        None => format!("By the fitted line{of_series}"),
    };
    let reaches = if crossing.is_inside {
        "reaches"
    } else {
        "would reach"
    };
    format!(
        "{method}, the {} latency {reaches} {} ms at a timeout near {} ms.",
        crossing.quantile.label(),
        crossing.limit_ms,
        crossing.timeout_ms
    )
}

/// Lists the timeouts of a search, since no table has its short runs.
fn timeouts_tried(sweep: &SweepRuns) -> String {
    let mut attempts = sweep.attempts();
    attempts.retain(|attempt| attempt.variant == sweep.variant());
    let timeouts: BTreeSet<u64> = attempts
        .iter()
        .filter_map(|attempt| attempt.record.batch_timeout_ms())
        .collect();
    let timeouts: Vec<String> = timeouts.iter().map(u64::to_string).collect();
    format!("The sweep tried {} ms.", timeouts.join(", "))
}

/// Says how many hops the slow values take. If they would be too slow without any waiting, also says what must change.
fn on_hops(remedy: &Remedy<'_>, decision: &Decision<'_>) -> Option<String> {
    let hops = remedy.route?.hops;
    let series = &remedy.witness.assessed.series;
    let values = if decision
        .candidates()
        .iter()
        .all(|other| other.assessed.series == *series)
    {
        "Values".to_owned()
    } else {
        format!("The values of {series}")
    };
    let route = format!("{values} travel over {}", count(hops as usize, "hop"));
    let advice = match hops {
        _ if remedy.shortfall != Shortfall::Network => return Some(format!("{route}.")),
        ..=1 => "This network needs a higher limit on latency.",
        2 => "The node needs fewer hops: send each value directly to all nodes.",
        3.. => "The node needs fewer hops: two are enough if all values go through one node.",
    };

    let topology = if remedy.needs_other_topology {
        " You may ignore the topology that Maelstrom suggests."
    } else {
        ""
    };
    Some(format!(
        "{route}, which takes too long even if they never wait in a node. {advice}{topology}"
    ))
}

const FLOOD_ADVICE: &str =
    "Send each value to fewer peers, and stop sending it to a peer that has acknowledged it.";

/// Says what a run proves that was stopped because of its messages.
pub(super) fn describe_storm(
    storm: &RunRecord,
    answer: &ChallengeResult<'_, '_>,
) -> (String, Vec<BlockPart>) {
    let node = the_node(answer);
    let reason = if has_few_messages(storm, answer) {
        format!(", because the traffic of {node} keeps growing")
    } else {
        format!(", because {node} floods the network with messages")
    };
    let Some(message_count) = storm.storm() else {
        return (reason, Vec::new());
    };

    let mut finding = format!(
        "The run was stopped after {} messages in {:.1} s, so its correctness was not checked.",
        message_count.messages,
        message_count.elapsed_ms as f64 / 1e3
    );
    if let Some((at_least, limit)) = storm.min_msgs_per_op().zip(answer.limits.msgs_per_op())
        && at_least >= limit
    {
        finding += &match rate(answer.conclusions.runs(), storm)
            .filter(|rate| *rate > 1.1 * at_least)
        {
            Some(rate) => format!(
                " Until then, it had about {rate:.0} msgs/op. Even if it had sent nothing more, a full run would have at least {} msgs/op, and the limit is {limit}.",
                at_least.floor()
            ),
            None => format!(
                " That is at least {} msgs/op, and the limit is {limit}.",
                at_least.floor()
            ),
        };
    }

    let advice = match (storm.causes().bug(), message_count.ending) {
        (Some(bug), _) => bug.text.clone(),
        (None, RunEnd::Storm) => {
            let preamble = RunError::Limit {
                what: String::new(),
            }
            .to_string();
            sentence(storm.measured.reason.trim_start_matches(&preamble))
        }
        (None, _) => FLOOD_ADVICE.to_owned(),
    };

    let mut parts = vec![BlockPart::Text(finding), BlockPart::Cause(advice)];
    parts.extend(table(forecast::best(answer), answer));
    parts.extend(forecast::describe(answer));
    (reason, parts)
}

/// Returns whether a storm was stopped with too few messages for a flood, as when they multiply in size instead.
fn has_few_messages(storm: &RunRecord, answer: &ChallengeResult<'_, '_>) -> bool {
    let ending = storm.storm().map(|message_count| message_count.ending);
    let msgs_per_op = rate(answer.conclusions.runs(), storm);
    ending == Some(RunEnd::Storm) && msgs_per_op.is_some_and(|rate| rate < FLOOD_MSGS_PER_OP)
}

/// Returns the messages of a stopped run for each operation that was due until then.
fn rate(runs: &SweepRuns, record: &RunRecord) -> Option<f64> {
    let attempt = runs
        .attempts()
        .into_iter()
        .find(|attempt| attempt.record.is(record))?;
    let planned = attempt
        .length
        .map_or(record.settings().time_limit, |length| length.operations);
    let message_count = record.storm()?;
    let operations = record.settings().rate
        * planned
            .as_secs_f64()
            .min(message_count.elapsed_ms as f64 / 1e3);
    (operations >= 1.0).then(|| message_count.messages as f64 / operations)
}
