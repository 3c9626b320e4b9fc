//! Gives a row of a table the verdict of its decision.

use super::{Candidate, ChallengeOutcome, Decision, Doubt};
use crate::curve::RowVerdict;
use crate::passing::ConfigurationVerdict;
use crate::proof::ProofResult;

impl RowVerdict {
    pub(crate) fn new(candidate: &Candidate<'_>, decision: &Decision<'_>) -> RowVerdict {
        // Where other timeouts of the line have failed with partitions, only such runs can pass this one.
        let is_in_doubt = matches!(candidate.proof, ProofResult::LacksPartitions)
            && decision.candidates().iter().any(|other| {
                matches!(other.proof, ProofResult::Rejected(_))
                    && other.run().differs_only_in_timeout(candidate.run())
            });
        let judgement = match decision.outcome() {
            // These doubts apply to every configuration.
            ChallengeOutcome::Undecided(
                Doubt::NoPartitions(_) | Doubt::Unexplained(_) | Doubt::NoForecast(_),
            ) => candidate.judgement.max(ConfigurationVerdict::WithinSoFar),
            _ if is_in_doubt => candidate.judgement.max(ConfigurationVerdict::WithinSoFar),
            _ => candidate.judgement,
        };

        RowVerdict {
            judgement,
            has_unfit_design: candidate.has_unfit_design(),
            is_rejected: decision.has_only_rejected(candidate),
            too_close_to: decision.too_close_to(candidate),
            missed: candidate.missed(decision.limits()),
            is_recommended: decision
                .outcome()
                .passed()
                .is_some_and(|answer| answer.best.is(candidate)),
        }
    }

    /// Returns the verdict of the row that stands for a whole sweep in a comparison. It is that sweep's `result`.
    pub(crate) fn of_subject(
        subject: &Candidate<'_>,
        decision: &Decision<'_>,
        result: &ChallengeOutcome<'_>,
    ) -> RowVerdict {
        let mut verdict = RowVerdict::new(subject, decision);
        verdict.is_recommended &= result.passed().is_some();
        match result {
            ChallengeOutcome::Passed(_) => verdict.judgement = ConfigurationVerdict::Passed,
            ChallengeOutcome::Incorrect {
                partition_kind: Some(_),
                ..
            } => verdict.has_unfit_design = true,
            ChallengeOutcome::Incorrect {
                partition_kind: None,
                ..
            } => verdict.judgement = ConfigurationVerdict::Failed,
            ChallengeOutcome::Missed(_) => verdict.judgement = ConfigurationVerdict::Missed,
            ChallengeOutcome::Undecided(_) => {
                verdict.judgement = match verdict.judgement {
                    ConfigurationVerdict::Passed => ConfigurationVerdict::WithinSoFar,
                    ConfigurationVerdict::Missed => ConfigurationVerdict::Mixed,
                    open => open,
                }
            }
        }
        verdict
    }
}
