//! The one cause that a verdict names. The runs have counted it from their messages.

use bench_analysis::cause::cause_of_miss;
use bench_analysis::conclusions::{Candidate, Conclusions, Decision, Recommendation};
use bench_data::spec::Limits;
use bench_evidence::causes::{Defect, Explanation};

use super::late;
use crate::sentences::answer::values;

/// Explains why nothing is recommended: by a failure, by the configuration that comes closest, or by the source's own.
pub(super) fn of_miss(decision: &Decision<'_>, conclusions: &Conclusions<'_>) -> Option<String> {
    let candidates = decision.candidates().iter();
    let failed = candidates
        .clone()
        .filter(|candidate| candidate.failure.is_some());
    let as_written = candidates
        .clone()
        .filter(|candidate| conclusions.runs().has_source_values(candidate.run()));
    let closest = decision
        .remedy()
        .map(|remedy| &remedy.witness)
        .or(decision.as_it_is());
    let limits = decision.limits();
    let mut suspects = failed.chain(closest).chain(as_written);
    let (candidate, cause) = suspects.find_map(|candidate| {
        Some((
            candidate,
            of_candidate(candidate, limits)
                .or_else(|| of_short_runs(candidate, limits, conclusions))?,
        ))
    })?;
    Some(if candidates.len() > 1 {
        at(candidate, cause, conclusions)
    } else {
        with_place(candidate, cause, conclusions)
    })
}

/// Names a bug that the recommended value still has. Its timer only slows that down.
pub(super) fn remaining_bug(recommended: &Recommendation<'_>) -> Option<String> {
    recommended
        .best
        .runs
        .iter()
        .find_map(|record| Some(record.causes().bug()?.text.clone()))
}

/// Explains why the source's own value yields to the recommended one, if it misses a limit.
pub(super) fn of_unmodified_code(
    recommended: &Recommendation<'_>,
    limits: &Limits,
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let as_written = recommended.instead_of.as_ref()?;
    if remaining_bug(recommended).is_some() {
        return None;
    }
    Some(at(
        as_written,
        of_candidate(as_written, limits)?,
        conclusions,
    ))
}

/// Says why a node that needs batching has no forecast, if its defects have prevented one.
pub(super) fn of_no_forecast(conclusions: &Conclusions<'_>) -> Option<String> {
    let runs = conclusions.runs();
    let attempts = runs.attempts();
    let shown = |defect| {
        attempts
            .iter()
            .find_map(|attempt| attempt.record.causes().of(defect))
    };
    let cause = shown(Defect::ClientWaits).or_else(|| shown(Defect::RepeatsBehindBatcher))?;
    Some(format!("There is no forecast for batching. {}", cause.text))
}

fn of_candidate<'a>(candidate: &Candidate<'a>, limits: &Limits) -> Option<&'a Explanation> {
    match candidate.failure {
        // A failure at another timeout can rule this one out, but has not happened here.
        Some(failed) if failed.run.batch_timeout == candidate.run().batch_timeout => {
            cause_of_miss(limits, failed)
        }
        _ => candidate
            .runs
            .iter()
            .find_map(|record| cause_of_miss(limits, record)),
    }
}

/// Finds a bug in the short runs of `candidate`. The first messages of a longer run may not prove it yet.
fn of_short_runs<'a>(
    candidate: &Candidate<'_>,
    limits: &Limits,
    conclusions: &Conclusions<'a>,
) -> Option<&'a Explanation> {
    let attempts = conclusions.runs().attempts();
    let short = attempts
        .iter()
        .filter(|attempt| attempt.length.is_some())
        .map(|attempt| attempt.record);
    let short =
        short.filter(|record| record.run.configuration() == candidate.run().configuration());
    short
        .filter_map(|record| cause_of_miss(limits, record))
        .find(|cause| cause.defect.is_bug() && candidate.failure.is_none())
}

fn at(candidate: &Candidate<'_>, cause: &Explanation, conclusions: &Conclusions<'_>) -> String {
    let your = if conclusions.runs().has_source_values(candidate.run()) {
        "your "
    } else {
        ""
    };
    format!(
        "At {your}{}: {}",
        values(candidate.run()),
        with_place(candidate, cause, conclusions)
    )
}

/// Adds the line of the varied constant to a cause of early repeats, if they end at a longer value of that constant.
fn with_place(
    candidate: &Candidate<'_>,
    cause: &Explanation,
    conclusions: &Conclusions<'_>,
) -> String {
    if late::refutes(cause)
        && let Some(failure) = candidate.failure
        && let Some(delay) = late::delay(failure, conclusions.runs())
    {
        return delay;
    }

    let run = candidate.run();
    let attempts = conclusions.runs().attempts();
    let mut longer = attempts
        .iter()
        .map(|attempt| attempt.record)
        .filter(|other| {
            other.is_ok()
                && other.run.differs_only_in_timeout(run)
                && other.run.batch_timeout > run.batch_timeout
        });
    let is_its_timer = cause.defect == Defect::RepeatsEarly
        && longer.any(|other| other.causes().of(Defect::RepeatsEarly).is_none());
    match &conclusions.runs().notes().timer {
        Some(place) if is_its_timer => format!("{} That wait is set at {place}.", cause.text),
        _ => cause.text.clone(),
    }
}
