//! Why a check did not confirm the configuration that a search had found best.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;

use super::Candidate;
use crate::passing::ConfigurationVerdict;
use crate::plan::check::is_inconclusive;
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
    /// All were within the limits, but too close to one.
    TooClose,
}

impl<'a> Rejection<'a> {
    /// Lists the checks within `limits` that rejected one of `candidates`, where the sweep has `recommended` another.
    pub(super) fn all(
        sweep: &SweepRuns,
        limits: &Limits,
        candidates: &[Candidate<'a>],
        recommended: Option<&Candidate<'a>>,
    ) -> Vec<Rejection<'a>> {
        let mut rejections = Vec::new();
        for check in sweep
            .checks
            .iter()
            .filter(|check| check.limits.bounds == limits.bounds)
        {
            let Some(checked) = check.runs.first().map(|fresh| fresh.run.configuration()) else {
                continue;
            };
            let Some(candidate) = candidates
                .iter()
                .find(|other| other.run().configuration() == checked)
            else {
                continue;
            };
            let objection = match Objection::new(check, limits) {
                // The failed attempt was replaced, or was one of another check.
                Some(Objection::TooClose) if candidate.failure.is_some() => continue,
                // `Decision::serving_less` has that reason.
                Some(Objection::TooClose)
                    if candidate.judgement == ConfigurationVerdict::ServesLess =>
                {
                    continue;
                }
                Some(objection) => objection,
                None => continue,
            };
            // A resumed `tune` keeps only its latest confirmation, so an earlier one looks like a rejection.
            let may_be_superseded = sweep.tuned.is_some()
                && recommended.is_some_and(|best| best.messages() <= candidate.messages());
            if objection == Objection::TooClose
                && (candidate.confirmation.is_some() || may_be_superseded)
            {
                continue;
            }
            rejections.push(Rejection {
                candidate: candidate.clone(),
                fresh_runs: check.runs.len(),
                objection,
            });
        }
        rejections
    }
}

impl Objection {
    /// Returns `None` for a check that was cut short before any run spoke against its configuration.
    fn new(check: &Check, limits: &Limits) -> Option<Objection> {
        let evidence: Vec<&RunRecord> = lateness::evidence(limits, &check.runs);
        let failed = evidence.iter().filter(|run| !run.is_ok()).count();
        if failed > 0 {
            return Some(Objection::Failed(failed));
        }
        if let Some(&metric) = limits.missed_by(&evidence).first() {
            let runs = evidence
                .iter()
                .filter(|run| limits.missed_by(&[run]).contains(&metric))
                .count();
            let highest = metric.spread(evidence.iter().copied())?.max;
            return Some(Objection::Missed {
                runs,
                metric,
                highest,
            });
        }
        let is_conclusive =
            check.is_complete() && !evidence.is_empty() && !is_inconclusive(&check.runs, limits);
        is_conclusive.then_some(Objection::TooClose)
    }
}
