//! What a batcher or another topology would give.

use bench_analysis::conclusions::{Candidate, ChallengeOutcome, ChallengeResult, Decision, Doubt};
use bench_analysis::plan::{SkipReason, TIMER};
use bench_analysis::{Conclusions, SweepRuns};
use bench_data::record::Metric;
use bench_data::spec::RunSpec;

use super::{BlockPart, Step, cause, failed, missed, rejections, undecided};
use crate::sentences::answer::{medians, values};

/// Returns the configuration with a batcher that would meet the limits.
pub(super) fn best<'c, 'a>(answer: &ChallengeResult<'c, 'a>) -> Option<&'c Candidate<'a>> {
    Some(&answer.forecast?.outcome().within_limits()?.best)
}

/// Words the forecast with a batcher, below the table that has its figures.
pub(super) fn describe(answer: &ChallengeResult<'_, '_>) -> Vec<BlockPart> {
    let Some(forecast) = answer.forecast else {
        return Vec::new();
    };
    let conclusions = answer
        .conclusions
        .with_batcher()
        .unwrap_or(answer.conclusions);

    let mut parts = Vec::new();
    match best(answer) {
        Some(best) => parts.push(BlockPart::Text(how_to_batch(
            best,
            forecast,
            answer.conclusions.runs(),
        ))),
        None => {
            parts.extend(why_none(forecast, conclusions, answer).map(BlockPart::Text));
            if !matches!(forecast.outcome(), ChallengeOutcome::Incorrect { .. }) {
                parts.extend(cause::of_miss(forecast, conclusions).map(BlockPart::Cause));
            }
        }
    }

    parts.extend(rejections::near_misses(forecast).map(BlockPart::Text));

    if let ChallengeOutcome::Incorrect {
        failure,
        partition_kind,
        ..
    } = forecast.outcome()
        && !matches!(answer.outcome, ChallengeOutcome::Incorrect { .. })
    {
        let circumstance = if partition_kind.is_some() {
            " under network partitions"
        } else {
            ""
        };
        parts.push(BlockPart::Cause(format!(
            "With its messages batched, the node {}{circumstance}{}. {}",
            failed::symptom(failure),
            failed::tried_values(failure, conclusions.runs()),
            failed::explain(failure)
        )));
        parts.extend(
            conclusions
                .runs()
                .test_command(failure)
                .map(|command| BlockPart::Step(Step::Replay(command))),
        );
    }
    parts
}

fn how_to_batch(best: &Candidate<'_>, forecast: &Decision<'_>, sweep: &SweepRuns) -> String {
    let run = best.run();
    let (timer, parameters): (Vec<_>, Vec<_>) = run
        .parameters
        .iter()
        .cloned()
        .partition(|(name, _)| name == TIMER);
    let period = values(&RunSpec {
        parameters,
        ..run.clone()
    });
    if forecast.is_too_short() {
        return format!(
            "The forecast is for the node with a batcher at {period}. Its runs are shorter than those of the challenge."
        );
    }

    let mut text = format!(
        "Batching would meet the limits: collect new values, and send each peer one message every {period}."
    );
    if let Some(ms) = timer.first().and_then(|(_, value)| value.size()) {
        text.push(' ');
        text += &existing_timer(ms, sweep);
    }

    if let Some(messages) = best.median(Metric::MsgsPerOp) {
        let doubled = 2.0 * messages;
        let is_too_many = forecast
            .limits()
            .msgs_per_op()
            .is_some_and(|limit| doubled >= limit);
        let verdict = if is_too_many {
            ", which would miss the limit"
        } else {
            ""
        };
        text += &format!(
            " These figures assume that acknowledgements travel inside the batches. If you send them separately, expect about {doubled:.1} msgs/op{verdict}."
        );
    }
    text
}

/// Says whether the node's own timer must change to the `ms` that it had in the forecast.
fn existing_timer(ms: f64, sweep: &SweepRuns) -> String {
    let timer = match &sweep.notes().timer {
        Some(place) => format!("your existing timer at {place}"),
        None => "your existing timer".to_owned(),
    };

    if matches!(&sweep.notes().source_values[..], [(_, current)] if current.size() == Some(ms)) {
        format!("Leave {timer} unchanged.")
    } else {
        format!("The forecast also sets {timer} to {ms} ms.")
    }
}

fn why_none(
    forecast: &Decision<'_>,
    conclusions: &Conclusions<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<String> {
    let is_starving = conclusions.runs().grid().is_empty() && forecast.rejections().len() > 1;
    Some(match forecast.outcome() {
        ChallengeOutcome::Undecided(Doubt::NoForecast(cause)) => format!("There is no forecast, because batching would hold up the clients. {}", cause.text),
        _ if is_starving => "No forecast can be made for batching, because the node fell behind in longer runs. That happens if it waits for replies before it sends more.".to_owned(),
        ChallengeOutcome::Undecided(Doubt::Unproven(candidate, why)) => format!("The forecast for batching every {} {}.", values(candidate.run()), undecided::obstacle(candidate, *why)),
        ChallengeOutcome::Missed(_) => {
            let closest = forecast.subject(conclusions.runs())?;
            let shortcoming = missed::shortcoming(&closest.missed(&answer.limits))?;
            let finding = format!("With batches every {}, the node {shortcoming}", values(closest.run()));
            format!("Batching alone would not meet the limits. {}.", medians(&finding, &closest.runs))
        }
        ChallengeOutcome::Passed(_) | ChallengeOutcome::Incorrect { .. } | ChallengeOutcome::Undecided(_) => return None,
    })
}

/// Says what a tree would give, and how to get the forecasts that the sweep has not made.
pub(super) fn further_designs(answer: &ChallengeResult<'_, '_>) -> Vec<BlockPart> {
    let conclusions = answer.conclusions;
    let mut parts = Vec::new();
    if conclusions.with_batcher().is_none()
        && !matches!(answer.outcome, ChallengeOutcome::Incorrect { .. })
    {
        parts.extend(offer_batcher(answer));
    }

    let base = conclusions.with_batcher().unwrap_or(conclusions);
    match base.on_tree() {
        Some(forecast) => parts.extend(on_tree(forecast).map(BlockPart::Text)),
        None if matches!(answer.outcome, ChallengeOutcome::Incorrect { .. }) => {}
        None => parts.extend(offer_tree(base)),
    }
    parts
}

fn offer_batcher(answer: &ChallengeResult<'_, '_>) -> Vec<BlockPart> {
    let sweep = answer.conclusions.runs();
    let Some((decision, node)) = answer.decision.zip(answer.subject()) else {
        return Vec::new();
    };
    if decision.as_it_is().is_none()
        && sweep.missing_data().skip_reason != Some(SkipReason::NoBatchTimeout)
    {
        return Vec::new();
    }

    let has_passed = answer.outcome.passed().is_some();
    if !has_passed && let Some(why) = cause::of_no_forecast(answer.conclusions) {
        return vec![BlockPart::Text(why)];
    }

    // Batching would only hide a bug.
    let has_bug = node
        .runs
        .iter()
        .any(|record| record.causes().bug().is_some());
    let could_save = if has_passed {
        !node.runs.iter().any(|record| record.holds_values_back())
    } else {
        decision.needs_batching() && !has_bug
    };
    if !could_save
        || sweep.notes().spec.is_none()
        || sweep.missing_data().unfinished_search.is_some()
    {
        return Vec::new();
    }
    vec![
        BlockPart::Text(
            "bench-cli can forecast what batching would save, without a change to your code."
                .to_owned(),
        ),
        BlockPart::Step(Step::Repeat(vec!["--batcher".to_owned()])),
    ]
}

/// In real time, a sweep does not measure `tree4` by itself.
fn offer_tree(conclusions: &Conclusions<'_>) -> Vec<BlockPart> {
    let start = conclusions
        .decisions()
        .last()
        .and_then(|(_, decision)| decision.start_of_tree());
    let Some((start, spec)) = start.zip(conclusions.runs().spec()) else {
        return Vec::new();
    };
    if start.is_simulated() || conclusions.scenarios().len() > 1 {
        return Vec::new();
    }

    let mut flags = vec!["--topology".to_owned(), "tree4".to_owned()];
    if spec.has_batcher {
        flags.push("--batcher".to_owned());
    }
    vec![
        BlockPart::Text(
            "The node follows the topology that Maelstrom suggests. A tree would need fewer hops."
                .to_owned(),
        ),
        BlockPart::Step(Step::Repeat(flags)),
    ]
}

/// Words the last of the limits. Configurations with a single run were only steps on the way.
fn on_tree(forecast: &Conclusions<'_>) -> Option<String> {
    let (_, decision) = forecast.decisions().last()?;
    let candidates = decision.candidates().iter();
    let failure = candidates.clone().find_map(|candidate| candidate.failure);
    let failure = failure.map(|failure| {
        format!(
            "On a tree with {}, the node {}.",
            values(&failure.run),
            failed::symptom(failure)
        )
    });

    // Each timeout that the search has rejected is followed by a shorter one.
    let repeated =
        candidates.filter(|candidate| candidate.runs.len() > 1 && candidate.failure.is_none());
    let Some(best) = repeated.min_by_key(|candidate| {
        (
            !candidate.judgement.is_within_limits(),
            candidate.run().batch_timeout,
        )
    }) else {
        return failure;
    };

    let batches = best
        .run()
        .batch_timeout_ms()
        .map(|ms| format!(", batching every {ms} ms"));
    let design = format!(
        "On a tree with four children per node{}, the node would",
        batches.unwrap_or_default()
    );
    let limits = decision
        .limits()
        .challenge
        .map_or("the limits".to_owned(), |name| {
            format!("the limits of {name}")
        });
    let finding = if best.judgement.is_within_limits() {
        format!(
            "{design} meet {limits} with {:.2} msgs/op.",
            best.messages()
        )
    } else {
        format!(
            "{}.",
            medians(&format!("{design} miss {limits}"), &best.runs)
        )
    };
    Some(
        [finding]
            .into_iter()
            .chain(failure)
            .collect::<Vec<_>>()
            .join(" "),
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_evidence::options::template::BATCH_TIMEOUT;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    #[test]
    fn a_timer_is_only_said_to_change_if_it_does() {
        let mut sweep = SweepRuns::default();
        sweep.notes_mut().timer = Some("main.go:3".to_owned());
        sweep.notes_mut().source_values = vec![(
            BATCH_TIMEOUT.to_owned(),
            ParameterValue::Duration(Duration::from_millis(500)),
        )];

        assert_eq!(
            existing_timer(500.0, &sweep),
            "Leave your existing timer at main.go:3 unchanged."
        );
        assert_eq!(
            existing_timer(2000.0, &sweep),
            "The forecast also sets your existing timer at main.go:3 to 2000 ms."
        );
    }
}
