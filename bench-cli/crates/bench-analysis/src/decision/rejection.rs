//! Why a check did not confirm the configuration that a search had found best.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;

use super::{Candidate, MIN_GAIN};
use crate::check::is_inconclusive;
use crate::passing::ConfigurationVerdict;
use crate::runs::Check;
use crate::{SweepRuns, lateness};

#[derive(Clone, Debug)]
pub struct Rejection<'a> {
    pub candidate: Candidate<'a>,
    /// The number of the check's runs.
    pub fresh_runs: usize,
    pub objection: Objection,
}

/// What the fresh runs of a check have shown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Objection {
    /// This many were not correct.
    Failed(usize),
    /// `runs` of them missed the limit on `metric`.
    Missed {
        runs: usize,
        metric: Metric,
        highest: f64,
    },
    /// All were within the limits, but too close to that on this metric.
    TooClose(Metric),
    /// All were far within the limits, but other runs of the search spoke against the configuration.
    OtherRuns,
}

/// What has become of a check.
#[derive(Clone, Copy, Debug, PartialEq)]
enum CheckOutcome {
    /// It was cut short, or the machine spoiled it, before any run spoke against its configuration.
    Unfinished,
    Confirmed,
    /// It may have confirmed its configuration before `tune` went on, and found one that is about as good or better.
    Superseded,
    /// Its own runs were fine. The configuration has failed in another attempt, serves clients less, or needs longer runs.
    RuledOutElsewhere,
    Rejected(Objection),
}

impl<'a> Rejection<'a> {
    /// Lists the checks within `limits` that rejected one of `candidates`, where the sweep has `recommended` another.
    pub(super) fn all(
        sweep: &SweepRuns,
        limits: &Limits,
        candidates: &[Candidate<'a>],
        recommended: Option<&Candidate<'a>>,
    ) -> Vec<Rejection<'a>> {
        // `tune` stores only its latest confirmation, which is that of its recommendation.
        let latest_of_tune = sweep.notes().tuned.as_ref().and(recommended);

        let mut rejections = Vec::new();
        for check in sweep.checks() {
            if check.limits.bounds == limits.bounds
                && let Some(candidate) = checked_candidate(check, candidates)
                && let CheckOutcome::Rejected(objection) =
                    CheckOutcome::new(check, limits, candidate, latest_of_tune)
            {
                rejections.push(Rejection {
                    candidate: candidate.clone(),
                    fresh_runs: check.runs.len(),
                    objection,
                });
            }
        }
        rejections
    }
}

fn checked_candidate<'c, 'a>(
    check: &Check,
    candidates: &'c [Candidate<'a>],
) -> Option<&'c Candidate<'a>> {
    let checked = check.runs.first()?.run.configuration();
    candidates
        .iter()
        .find(|candidate| candidate.run().configuration() == checked)
}

impl CheckOutcome {
    fn new(
        check: &Check,
        limits: &Limits,
        candidate: &Candidate<'_>,
        latest_of_tune: Option<&Candidate<'_>>,
    ) -> CheckOutcome {
        let evidence = lateness::evidence(limits, &check.runs);
        if let Some(objection) = Objection::from_runs(&evidence, limits) {
            return CheckOutcome::Rejected(objection);
        }

        // No run speaks against the configuration. A safety margin is the one reason that is left after all others.
        if !check.is_complete() || evidence.is_empty() || is_inconclusive(&check.runs, limits) {
            CheckOutcome::Unfinished
        } else if candidate.failure.is_some()
            || matches!(
                candidate.judgement,
                ConfigurationVerdict::ServesLess | ConfigurationVerdict::TooShort
            )
        {
            CheckOutcome::RuledOutElsewhere
        } else if candidate.confirmation.is_some() {
            CheckOutcome::Confirmed
        } else if latest_of_tune
            .is_some_and(|latest| latest.messages() * (1.0 - MIN_GAIN) <= candidate.messages())
        {
            CheckOutcome::Superseded
        } else if let Some(metric) = candidate.near_limit
            && candidate.judgement != ConfigurationVerdict::BeyondDelay
        {
            CheckOutcome::Rejected(Objection::TooClose(metric))
        } else {
            CheckOutcome::Rejected(Objection::OtherRuns)
        }
    }
}

impl Objection {
    /// Returns `None` if all `runs` were correct and within the limits.
    fn from_runs(runs: &[&RunRecord], limits: &Limits) -> Option<Objection> {
        let failed = runs.iter().filter(|run| !run.is_ok()).count();
        if failed > 0 {
            return Some(Objection::Failed(failed));
        }

        let metric = *limits.missed_by(runs).first()?;
        let misses = runs
            .iter()
            .filter(|run| limits.missed_by(&[run]).contains(&metric));
        Some(Objection::Missed {
            runs: misses.count(),
            metric,
            highest: metric.spread(runs.iter().copied())?.max,
        })
    }
}
