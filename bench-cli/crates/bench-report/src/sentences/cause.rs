//! The one cause that a verdict names. The runs have counted it from their messages.

use bench_sweep::analysis::Goal;
use bench_sweep::analysis::conclusions::{Candidate, Conclusions, Decision, Recommendation};
use bench_sweep::record::RunRecord;
use bench_test::causes::{Explanation, Habit};

use super::answer::values;

/// Explains why nothing is recommended: by a failure, by the configuration that comes closest, or by the source's own.
pub(super) fn of_miss(decision: &Decision<'_>, conclusions: &Conclusions<'_>) -> Option<String> {
    let candidates = decision.candidates().iter();
    let failed = candidates.clone().filter(|candidate| candidate.failure.is_some());
    let written = candidates.clone().filter(|candidate| conclusions.runs().is_as_written(candidate.run()));
    let closest = decision.remedy().map(|remedy| &remedy.witness).or(decision.as_it_is());
    let mut suspects = failed.chain(closest).chain(written);
    let (candidate, cause) = suspects
        .find_map(|candidate| Some((candidate, of_candidate(candidate, &decision.limits().goal())?)))?;
    Some(if candidates.len() > 1 { at(candidate, cause, conclusions) } else { cause.text.clone() })
}

/// Names a bug that the recommended value still has. Its timer only slows that down.
pub(super) fn remaining_bug(recommended: &Recommendation<'_>) -> Option<String> {
    let mut causes = recommended.best.runs.iter().flat_map(|record| &record.causes().0);
    causes.find(|cause| cause.habit.is_bug()).map(|bug| bug.text.clone())
}

/// Explains why the source's own value yields to the recommended one, if it misses a limit.
pub(super) fn of_written(
    recommended: &Recommendation<'_>,
    goal: &Goal,
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let written = recommended.instead_of.as_ref().filter(|_| remaining_bug(recommended).is_none())?;
    Some(at(written, of_candidate(written, goal)?, conclusions))
}

/// Says why a node that needs batching has no forecast, if its habits have prevented one.
pub(super) fn of_no_forecast(conclusions: &Conclusions<'_>) -> Option<String> {
    let runs = conclusions.runs();
    let attempts = runs.attempts();
    let shown = |habit| attempts.iter().find_map(|attempt| attempt.record.causes().of(habit));
    let cause = shown(Habit::ClientWaits).or_else(|| shown(Habit::RepeatsBehindBatcher))?;
    Some(format!("There is no forecast with a batcher. {}", cause.text))
}

/// Finds the habit for which the runs with a batcher make only a fraction of their operations.
pub(super) fn stalls_clients<'a>(runs: &[&'a RunRecord]) -> Option<&'a Explanation> {
    runs.iter().find_map(|record| record.causes().of(Habit::ClientWaits))
}

fn of_candidate<'a>(candidate: &Candidate<'a>, goal: &Goal) -> Option<&'a Explanation> {
    match candidate.failure {
        Some(failed) => goal.cause_of_miss(failed),
        None => candidate.runs.iter().find_map(|record| goal.cause_of_miss(record)),
    }
}

fn at(candidate: &Candidate<'_>, cause: &Explanation, conclusions: &Conclusions<'_>) -> String {
    let your = if conclusions.runs().is_as_written(candidate.run()) { "your " } else { "" };
    format!("At {your}{}: {}", values(candidate.run()), cause.text)
}
