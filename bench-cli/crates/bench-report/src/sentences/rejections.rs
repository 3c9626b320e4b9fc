//! Why other values than the answer are not recommended.

use bench_harness::plural::count;
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::conclusions::{Answer, Outcome};
use bench_sweep::analysis::conclusions::{
    Candidate, Decision, Objection, Recommendation, Rejection,
};
use bench_sweep::analysis::runs::{Cuts, FailureKind};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::RunSpec;
use bench_sweep::spec::names::distinct;

use super::answer::values;

pub(super) fn rejection(
    Rejection {
        candidate,
        fresh_runs,
        objection,
    }: &Rejection<'_>,
) -> String {
    let fresh = count(*fresh_runs, "fresh run");
    let why = match *objection {
        Objection::Failed(runs) => format!("{runs} of {fresh} failed"),
        Objection::Missed {
            runs,
            metric,
            highest,
        } => {
            let up_to = if runs > 1 { "up to " } else { "" };
            format!(
                "{runs} of {fresh} had a {} of {up_to}{}",
                metric.label,
                metric.show(highest)
            )
        }
        Objection::TooClose => format!("its {fresh} came too close to a limit"),
    };
    format!("{} was rejected: {why}.", values(candidate.run()))
}

/// Names the values that fail with partitions, where the source as it is written does not.
pub(super) fn broken_by_patch(
    decision: &Decision<'_>,
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let failed = conclusions
        .runs()
        .failures_of_patches(decision.candidates().first()?.run());
    let places = distinct(failed.iter().map(|record| values(&record.run))).join(" and ");
    let what = if failed.first()?.has_lost_values() {
        "lose values"
    } else {
        "fail"
    };
    let cuts = Cuts::describe(&failed[0].run);
    Some(format!(
        "Rejected: {places}, which would make the node {what} with {cuts}. As it is written, it does not."
    ))
}

pub(super) fn too_tight(candidate: &Candidate<'_>) -> String {
    format!(
        "{} passes with {:.2} msgs/op, but is too close to a limit to recommend.",
        values(candidate.run()),
        candidate.messages()
    )
}

/// Names the configurations at which the search has seen the node fail, which may be a bug at any value.
pub(super) fn failures_of_search(
    decision: &Decision<'_>,
    recommended: &Recommendation<'_>,
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let failed: Vec<&RunRecord> = conclusions
        .failures()
        .iter()
        .filter(|failure| {
            failure.kind == FailureKind::Explored
                && failure.attempt.design == conclusions.runs().design
        })
        .map(|failure| failure.attempt.record)
        .filter(|record| *record.settings() == recommended.run().settings)
        .filter(|record| {
            decision
                .candidates()
                .iter()
                .any(|other| other.run().values() == record.run.values())
        })
        .collect();
    failures_at(&failed)
}

/// Says at which values the node fails, if any run has `failed`.
pub(super) fn failures_at(failed: &[&RunRecord]) -> Option<String> {
    let places = distinct(failed.iter().map(|record| values(&record.run)));
    let what = if failed.iter().any(|record| record.has_lost_values()) {
        "loses values"
    } else {
        "fails"
    };
    (!places.is_empty()).then(|| format!("But at {} it {what}.", places.join(" and at ")))
}

/// Says why the configuration of `run`, which was announced earlier, is no longer that of `answer`.
pub fn withdrawal(run: &RunSpec, answer: &Answer<'_, '_>) -> String {
    let mut candidates = answer
        .decision
        .into_iter()
        .chain(answer.forecast)
        .flat_map(Decision::candidates);
    let why = match (
        candidates.find(|candidate| candidate.run().configuration() == run.configuration()),
        &answer.outcome,
    ) {
        (
            Some(Candidate {
                failure: Some(failure),
                ..
            }),
            _,
        )
        | (_, Outcome::Incorrect { failure, .. }) => {
            format!("a later run failed: {}", failure.measured.reason)
        }
        (Some(candidate), _) if candidate.judgement.is_ruled_out() => {
            "a later run missed a limit".to_owned()
        }
        (
            Some(Candidate {
                confirmation: Some(_),
                ..
            }),
            _,
        ) => "another value needs fewer messages".to_owned(),
        (Some(_), _) => "later runs came too close to a limit".to_owned(),
        (None, _) => "later runs of your node gave other figures".to_owned(),
    };
    format!("{} is withdrawn, since {why}", values(run))
}
