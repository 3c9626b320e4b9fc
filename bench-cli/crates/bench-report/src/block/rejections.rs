//! Why other values than the best one are not recommended.

use bench_analysis::Proof;
use bench_analysis::conclusions::{
    Candidate, ChallengeOutcome, ChallengeResult, Decision, Objection, Recommendation, Rejection,
    Shortfall,
};
use bench_analysis::passing::ConfigurationVerdict;
use bench_analysis::proof::SAFETY_FACTOR;
use bench_analysis::runs::PartitionKind;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_data::spec::names::distinct;
use bench_harness::plural::{count, enumeration};

use super::{failed, the_node};
use crate::sentences::answer::{too_close_to, values};
use crate::sentences::failures::brief_reason;

/// Names the values that were correct, but beyond a limit or too close to it.
pub(super) fn near_misses(decision: &Decision<'_>) -> Option<String> {
    let mut sentences: Vec<String> = decision
        .rejections()
        .iter()
        .filter_map(beyond_limit)
        .collect();
    let too_close = decision.limits().bounds.iter().map(|&(metric, _)| {
        let reason = format!("came {} to be safe", too_close_to(metric));
        (Objection::TooClose(metric), reason)
    });
    let contradicted = "other runs of the search spoke against that".to_owned();
    for (objection, reason) in too_close.chain([(Objection::OtherRuns, contradicted)]) {
        sentences.extend(
            also_tried(decision.rejections(), objection)
                .map(|tried| format!("{tried}, but {reason}.")),
        );
    }
    if sentences.is_empty() {
        None
    } else {
        Some(sentences.join(" "))
    }
}

/// Says why a listed configuration that passes with fewer messages is not the recommended one.
pub(super) fn cheaper_choice(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let decision = answer.decision?;
    let cheaper = decision.cheaper_than_confirmed()?;
    let reason = match decision.objective(answer.conclusions.runs()) {
        Some(metric) => format!(
            "its {} is {}",
            metric.noun(),
            metric.show(cheaper.median(metric)?)
        ),
        None if let Some(metric) = cheaper.near_limit => {
            format!("is {} to recommend", too_close_to(metric))
        }
        None => "no fresh runs have confirmed it".to_owned(),
    };
    Some(format!(
        "{} passes with {:.2} msgs/op, but {reason}.",
        values(cheaper.run()),
        cheaper.messages()
    ))
}

/// Names the timeout that would have been the best, if it were not near one that breaks the node.
pub(super) fn unsafe_timeout(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let candidate = answer.decision?.best_unsafe()?;
    if let Some(recommended) = answer.outcome.passed()
        && recommended.best.messages() <= candidate.messages()
    {
        return None;
    }

    let failure = candidate.failure?;
    Some(format!(
        "{} meets the limits, but is not recommended, because it is within a factor of {SAFETY_FACTOR} of {}, where {} {}.",
        values(candidate.run()),
        values(&failure.run),
        the_node(answer),
        failed::symptom(failure)
    ))
}

/// Says so if the limits could be met only near a timeout that breaks the node.
pub(super) fn unsafe_zone(
    decision: &Decision<'_>,
    answer: &ChallengeResult<'_, '_>,
) -> Option<String> {
    if let Some(sentence) = unsafe_timeout(answer) {
        return Some(sentence);
    }

    let node = the_node(answer);
    let too_costly = decision
        .remedy()
        .filter(|remedy| remedy.shortfall == Shortfall::Cost)?;
    let run = too_costly.witness.run();
    let failure = answer
        .conclusions
        .proof()
        .breaking_runs(run)
        .into_iter()
        .filter(|failure| failure.run.batch_timeout > run.batch_timeout)
        .min_by_key(|failure| failure.run.batch_timeout)?;
    Some(format!(
        "Only a longer timeout could meet the limits, but {node} {} at {}. No timeout above {:.0} ms is safe, so there is \
         no patch.",
        failed::symptom(failure),
        values(&failure.run),
        (failure.batch_timeout_ms()? as f64 / SAFETY_FACTOR).floor()
    ))
}

/// Says that a value was late by chance, so that longer timeouts meet the limits only by luck.
pub(super) fn delay_by_chance(answer: &ChallengeResult<'_, '_>) -> Option<String> {
    if matches!(answer.outcome, ChallengeOutcome::Incorrect { .. })
        || answer.hopeless_delay().is_some()
    {
        return None;
    }

    let run = answer.decision?.delay_by_chance()?.record;
    Some(format!(
        "At {}, a value took {} on a healthy network. That delay comes by chance, so a longer timeout would pass only by luck.",
        values(&run.run),
        Metric::Max.show(Metric::Max.of(run)?)
    ))
}

/// Says which values `confirm` has found beyond a limit on another engine.
pub(super) fn refutations(answer: &ChallengeResult<'_, '_>) -> impl Iterator<Item = String> {
    let candidates = answer.decision.into_iter().flat_map(Decision::candidates);
    candidates.filter_map(|candidate| refutation(candidate, answer))
}

fn refutation(candidate: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let runs = &candidate.refutation;
    let metric = *answer.limits.missed_by(runs).first()?;
    let worst = metric.spread(runs.iter().copied())?.max;

    Some(format!(
        "{} is withdrawn, because its {} reached {} when confirm repeated it with --engine {}.",
        values(candidate.run()),
        metric.noun(),
        metric.show(worst),
        runs[0].run.engine
    ))
}

fn beyond_limit(rejection: &Rejection<'_>) -> Option<String> {
    let Objection::Missed {
        runs,
        metric,
        highest,
    } = rejection.objection
    else {
        return None;
    };

    Some(format!(
        "{} was rejected, because its {} exceeded the limit in {runs} of {}, and reached {}.",
        values(rejection.candidate.run()),
        metric.noun(),
        count(rejection.fresh_runs, "run"),
        metric.show(highest)
    ))
}

fn also_tried(rejections: &[Rejection<'_>], objection: Objection) -> Option<String> {
    let tried: Vec<String> = rejections
        .iter()
        .filter(|rejection| rejection.objection == objection)
        .map(|rejection| values(rejection.candidate.run()))
        .collect();
    let verb = match tried.len() {
        0 => return None,
        1 => "was",
        _ => "were",
    };

    // Commas already separate the parameters of one configuration.
    let list = if tried.iter().any(|values| values.contains(',')) {
        tried.join(" and ")
    } else {
        enumeration(&tried)
    };
    Some(format!("{list} {verb} also tried"))
}

/// Lists the runs in which the search has seen the node fail with other values than the `best` ones.
pub(super) fn failed_elsewhere<'a>(
    best: &Recommendation<'_>,
    answer: &ChallengeResult<'_, 'a>,
) -> Vec<&'a RunRecord> {
    let sweep = answer.conclusions.runs();
    let mut failed = Proof::new(sweep).rejected_with_partitions(best.run());
    for failure in answer.conclusions.failures() {
        let record = failure.attempt.record;
        if failure.is_only_tried()
            && failure.attempt.variant == sweep.variant()
            && *record.settings() == best.run().settings
        {
            failed.push(record);
        }
    }
    failed
}

/// Warns of the values at which the node fails like the first of the `failed` runs. It may have a bug at any value.
pub(super) fn failures(failed: &[&RunRecord], answer: &ChallengeResult<'_, '_>) -> Option<String> {
    let first = failed.first()?;
    let symptom = failed::symptom(first);
    let alike = failed
        .iter()
        .filter(|record| failed::symptom(record) == symptom);
    let places = enumeration(&distinct(alike.clone().map(|record| values(&record.run))));

    let only_with_faults = alike
        .into_iter()
        .all(|record| *record.settings() != answer.scenario.settings);
    let circumstance = if only_with_faults {
        format!(" with {}", PartitionKind::describe(&first.run))
    } else {
        String::new()
    };
    Some(format!(
        "Avoid {places}, where {} {symptom}{circumstance}. {}",
        the_node(answer),
        failed::explain_with_controls(first, answer.conclusions.runs())
    ))
}

/// Says why the configuration of `run`, which was announced earlier, is no longer that of `answer`.
///
/// A value is only *withdrawn* if no further run can bring it back. One that is too close to a limit can come back,
/// since runs at a nearby timeout may show that the node varies less than was assumed.
pub fn withdrawal(run: &RunSpec, answer: &ChallengeResult<'_, '_>, by_maelstrom: bool) -> String {
    let value = values(run);
    let mut candidates = answer
        .decision
        .into_iter()
        .chain(answer.forecast)
        .flat_map(Decision::candidates);
    let candidate = candidates.find(|other| other.run().configuration() == run.configuration());
    let failure = match answer.outcome {
        ChallengeOutcome::Incorrect { failure, .. } => Some(failure),
        _ => None,
    };
    let failure = candidate
        .and_then(|candidate| candidate.failure)
        .or(failure);

    let why = match (failure, candidate) {
        (Some(failure), _) => format!("a later run failed: {}", brief_reason(failure)),
        (None, None) => "later runs of your node gave other figures".to_owned(),
        (None, Some(candidate)) => match candidate.judgement {
            ConfigurationVerdict::ServesLess => {
                "it serves clients less than your current code".to_owned()
            }
            ConfigurationVerdict::BeyondDelay => {
                "a value was far too late at a shorter timeout".to_owned()
            }
            ConfigurationVerdict::TooShort => {
                "its runs are too short for their latencies".to_owned()
            }
            judgement if judgement.is_ruled_out() => "a later run missed a limit".to_owned(),
            _ => return format!("{value} is set aside for now, since {}", doubt(candidate)),
        },
    };
    let by = if by_maelstrom {
        "Maelstrom disagrees, and "
    } else {
        ""
    };
    format!("{by}{value} is withdrawn, since {why}")
}

/// Says why a configuration whose runs have all met the limits is not the recommended one.
fn doubt(candidate: &Candidate<'_>) -> String {
    match candidate.near_limit {
        _ if candidate.confirmation.is_some() => "another value needs fewer messages".to_owned(),
        Some(metric) => format!("later runs came {}", too_close_to(metric)),
        None => "later runs have not confirmed it".to_owned(),
    }
}
