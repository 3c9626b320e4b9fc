//! What a node without a batch timeout needs, and what a batcher or another topology would give.

use bench_runner::options::usage::PROGRAM;
use bench_sweep::analysis::conclusions::Outcome;
use bench_sweep::analysis::conclusions::{Candidate, Conclusions, Decision};
use bench_sweep::analysis::plan::{Abridged, TIMER};
use bench_sweep::analysis::{Goal, MetricDef};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::RunSpec;

use super::answer::{Line, latencies, values};
use super::rejections::failures_at;
use super::{cause, no_answer};

/// Finds the configuration that the node's source has.
pub(super) fn as_written<'d, 'a>(
    decision: &'d Decision<'a>,
    conclusions: &Conclusions<'_>,
) -> Option<&'d Candidate<'a>> {
    decision
        .candidates()
        .iter()
        .find(|candidate| conclusions.runs().is_as_written(candidate.run()))
}

/// Returns the verdict on a node that is measured as it is, without the title of the limits.
pub(super) fn as_it_is(decision: &Decision<'_>, node: &Candidate<'_>) -> String {
    let goal = decision.limits().goal();
    if let Some(failed) = node.failure {
        // The list of failures has the rest.
        let reason = failed
            .measured
            .reason
            .split("; ")
            .next()
            .unwrap_or_default();
        return format!(
            "as it is written, the node fails: {}",
            reason.trim_end_matches('.')
        );
    }
    let figures = figures(node, &goal);
    match decision.remedy() {
        Some(remedy) => {
            let network = if decision.is_too_short() {
                String::new()
            } else {
                no_answer::network(remedy)
            };
            // The forecast follows, and has latencies of its own.
            let figures = if decision.needs_batching() {
                messages(node, &goal)
            } else {
                figures
            };
            format!(
                "as it is written, the node misses {}: {figures}{network}",
                missed(node, &goal)
            )
        }
        None if decision.outcome().within_limits().is_some() => {
            format!("as it is written, the node passes: {figures}")
        }
        None => format!(
            "as it is written, the node {}: {figures}",
            no_answer::obstacle(decision, node)
        ),
    }
}

/// Returns the verdict on a node whose timer, as the probes have shown, is no batch timeout.
pub(super) fn without_delay(decision: &Decision<'_>, node: &Candidate<'_>) -> String {
    format!(
        "{}. It does not batch: its timer delays no value",
        clear_miss(decision, node)
    )
}

/// Returns the verdict on a node with a timer, of which only the value in the source has a run of full length.
pub(super) fn clear_miss(decision: &Decision<'_>, node: &Candidate<'_>) -> String {
    if !node.runs.iter().any(|record| record.is_result()) {
        return "as it is written, the node has no whole run".to_owned();
    }
    let goal = decision.limits().goal();
    let is_fast_enough = goal
        .missed_by(&node.runs)
        .iter()
        .all(|metric| !metric.is_latency());
    let figures = if is_fast_enough {
        messages(node, &goal)
    } else {
        figures(node, &goal)
    };
    format!(
        "as it is written, the node misses {}: {figures}",
        missed(node, &goal)
    )
}

/// Names the limits that `node` misses, and by how much, as in `the limit on msgs/op by 175 %`.
fn missed(node: &Candidate<'_>, goal: &Goal) -> String {
    let mut misses = Vec::new();
    for metric in goal.missed_by(&node.runs) {
        let load = node
            .median(metric)
            .zip(goal.bound(metric))
            .map_or(0.0, |(value, limit)| value / limit);
        let by = if load > 1.0 {
            format!(" by {:.0} %", (100.0 * (load - 1.0)).ceil())
        } else {
            " in some runs".to_owned()
        };
        misses.push(format!("on {}{by}", metric.label));
    }
    format!("the limit {}", misses.join(" and "))
        .trim_end()
        .to_owned()
}

fn figures(node: &Candidate<'_>, goal: &Goal) -> String {
    format!("{}{}", messages(node, goal), latencies(node, goal))
}

fn messages(node: &Candidate<'_>, goal: &Goal) -> String {
    let limit = goal
        .bound(MetricDef::MSGS_PER_OP)
        .map(|limit| format!(" (limit {limit})"))
        .unwrap_or_default();
    let messages = node
        .median(MetricDef::MSGS_PER_OP)
        .map(|messages| format!("{messages:.2} msgs/op{limit}"));
    messages.unwrap_or_else(|| "no figures".to_owned())
}

/// Says how to go on with a node that is measured as it is, unless a forecast has done so.
pub(super) fn way_on(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let Some((_, decision)) = conclusions.decisions().last() else {
        return Vec::new();
    };
    let abridged = conclusions.runs().gaps.abridged;
    let only = as_written(decision, conclusions)
        .filter(|_| matches!(abridged, Some(Abridged::Fails | Abridged::NoBatchTimeout)));
    let Some(node) = decision.as_it_is().or(only) else {
        return Vec::new();
    };
    if let Some(failed) = node.failure {
        let command = conclusions.runs().test_command(failed);
        return command
            .into_iter()
            .flat_map(|it| [Line::Prose("To see it:".to_owned()), Line::Command(it)])
            .collect();
    }
    if conclusions.with_batcher().is_some()
        || matches!(decision.outcome(), Outcome::Incorrect { .. })
    {
        return Vec::new();
    }
    if let Some(why) =
        cause::of_no_forecast(conclusions).filter(|_| decision.outcome().within_limits().is_none())
    {
        return vec![Line::Prose(why)];
    }
    // Batching would only hide a bug.
    if node
        .runs
        .iter()
        .any(|record| record.causes().bug().is_some())
        && decision.outcome().within_limits().is_none()
    {
        return Vec::new();
    }
    let invitation = match (
        decision.needs_batching(),
        decision.outcome().within_limits().is_some(),
    ) {
        _ if conclusions.runs().spec.is_none() => return Vec::new(),
        (true, _) => {
            "To pass, it needs fewer messages. To see what sending them in batches would give:"
        }
        (false, true) if node.runs.iter().any(|record| record.holds_values_back()) => {
            return Vec::new();
        }
        (false, true) => "To see what batching would save:",
        (false, false) => return Vec::new(),
    };
    vec![
        Line::Prose(invitation.to_owned()),
        Line::Repeat(vec!["--batcher".to_owned()]),
    ]
}

/// Says what the usual design would need, in which each batch gets its own reply.
pub(super) fn with_acknowledgements(
    decision: &Decision<'_>,
    best: &Candidate<'_>,
) -> Option<String> {
    let doubled = 2.0
        * best
            .median(MetricDef::MSGS_PER_OP)
            .filter(|_| best.run().has_batcher() && !decision.is_too_short())?;
    let is_too_many = decision
        .limits()
        .goal()
        .bound(MetricDef::MSGS_PER_OP)
        .is_some_and(|limit| doubled >= limit);
    let verdict = if is_too_many {
        ", which would miss the limit"
    } else {
        ""
    };
    Some(format!(
        "If you acknowledge each batch at once, expect about {doubled:.1} msgs/op{verdict}."
    ))
}

/// Says what to build, for a recommendation that was measured with a batcher.
pub(super) fn batching(
    decision: &Decision<'_>,
    run: &RunSpec,
    place: Option<&str>,
    figures: &str,
) -> String {
    let timer = run
        .parameters
        .iter()
        .find(|(name, _)| name == TIMER)
        .and_then(|(_, value)| value.size());
    let parameters = run
        .parameters
        .iter()
        .filter(|(name, _)| name != TIMER)
        .cloned()
        .collect();
    let values = values(&RunSpec {
        parameters,
        ..run.clone()
    });
    let place = place
        .map(|place| format!(" at {place}"))
        .unwrap_or_default();
    let timer = timer
        .map(|ms| format!(", and set your own timer{place} to {ms} ms"))
        .unwrap_or_default();
    if decision.is_too_short() {
        return format!("with a batcher at {values}, these short runs have {figures}");
    }
    format!(
        "batching would pass. Send each peer one message every {values}, with the replies in it{timer}: {figures}"
    )
}

/// Says what `tree4` would give. In real time, where that is not measured, gives the command that does.
pub(super) fn on_tree(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let Some((_, decision)) = conclusions.decisions().last() else {
        return Vec::new();
    };
    if let Some(forecast) = conclusions.on_tree() {
        return tree_sentence(forecast)
            .map(Line::Prose)
            .into_iter()
            .collect();
    }
    let is_real_time = decision
        .start_of_tree()
        .is_some_and(|start| !start.is_simulated());
    let spec = conclusions.runs().spec.as_ref();
    if !is_real_time || conclusions.scenarios().len() > 1 || spec.is_none() {
        return Vec::new();
    }
    let mut flags = vec!["--topology".to_owned(), "tree4".to_owned()];
    flags.extend(
        spec.filter(|spec| spec.has_batcher())
            .map(|_| "--batcher".to_owned()),
    );
    vec![
        Line::Prose("It follows the suggested topology. To see what a tree would give:".to_owned()),
        Line::Repeat(flags),
    ]
}

/// Words the last of the limits. Configurations with a single run were only steps on the way.
fn tree_sentence(forecast: &Conclusions<'_>) -> Option<String> {
    const NAME: &str = "Forecast for a tree";
    let (_, decision) = forecast.decisions().last()?;
    let failed: Vec<&RunRecord> = decision
        .candidates()
        .iter()
        .filter_map(|candidate| candidate.failure)
        .collect();
    let repeated = decision
        .candidates()
        .iter()
        .filter(|candidate| candidate.runs.len() > 1 && candidate.failure.is_none());
    // Each timeout that the search has rejected is followed by a shorter one.
    let Some(best) = repeated.min_by_key(|candidate| {
        (
            !candidate.judgement.is_within_limits(),
            candidate.run().batch_timeout,
        )
    }) else {
        return Some(format!(
            "{NAME}: it fails ({}).",
            failed.first()?.measured.reason.trim_end_matches('.')
        ));
    };
    let every = best
        .run()
        .batch_timeout_ms()
        .map(|ms| format!(", every {ms} ms"))
        .unwrap_or_default();
    let goal = decision.limits().goal();
    let limits = goal.challenge.unwrap_or("the limits");
    let sentence = if best.judgement.is_within_limits() {
        let messages = best.messages();
        format!(
            "{NAME}{every}: {messages:.2} msgs/op, within {limits}, if each node has four children."
        )
    } else {
        format!(
            "{NAME} with four children for each node{every}: {}, outside {limits}.",
            figures(best, &goal)
        )
    };
    Some(
        [sentence]
            .into_iter()
            .chain(failures_at(&failed))
            .collect::<Vec<_>>()
            .join(" "),
    )
}

/// Returns the command that repeats the sweep in `folder` as a new one, with further `flags`.
pub fn repeat_command(folder: &std::path::Path, flags: &[String]) -> String {
    use bench_runner::options::shell;
    format!(
        "{PROGRAM} sweep --spec {} {}",
        shell::path(folder),
        shell::join(flags)
    )
}
