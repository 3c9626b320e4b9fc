//! The result of one decision. Screens, reports, patches and gates match on it, and decide nothing themselves.

use bench_data::record::RunRecord;
use bench_data::spec::Limits;
use bench_evidence::causes::{Defect, Explanation};

use super::{Candidate, Decision, Grade, Obstacle, Recommendation};
use super::{Choice, lacks_listed_timeouts};
use crate::Proof;
use crate::SweepRuns;
use crate::lateness::Trouble;
use crate::passing::ConfigurationVerdict;
use crate::proof::{Delay, ProofResult};
use crate::runs::SkipReason;
use crate::runs::{NodeVariant, PartitionKind, Searcher};

#[derive(Clone, Debug)]
pub enum ChallengeOutcome<'a> {
    Passed(Pass<'a>),
    /// The node loses values, hangs or crashes.
    Incorrect {
        failure: &'a RunRecord,
        /// The partitions of that run, if the sweep has added them because the challenge requires them.
        partition_kind: Option<PartitionKind>,
        /// The configuration that meets the limits as long as there are no partitions.
        once_fixed: Option<Recommendation<'a>>,
    },
    Missed(Miss<'a>),
    Undecided(Doubt<'a>),
}

/// A configuration that has all the runs that its limits require. Only [`Pass::from_best`] can construct one.
#[derive(Clone, Debug)]
pub struct Pass<'a>(Recommendation<'a>);

#[derive(Clone, Copy, Debug)]
pub enum Miss<'a> {
    /// Every configuration misses a limit. [`Decision::remedy`] says what must change.
    Limits,
    /// This run was stopped with more messages than a whole run may have.
    Storm(&'a RunRecord),
}

/// Why a sweep can say neither yes nor no.
#[derive(Clone, Debug)]
pub enum Doubt<'a> {
    /// The sweep was stopped before it had found a configuration.
    Unfinished,
    /// This configuration meets the limits, but lacks the result of a run with partitions.
    NoPartitions(Box<Recommendation<'a>>),
    /// Something went wrong in this run, and it is not known whether the node is to blame.
    Unexplained(&'a RunRecord),
    /// Each of these runs of Maelstrom has missed a limit by far. They were late, but the node may have caused that.
    FarTooSlow(Vec<&'a RunRecord>),
    /// The runs that would decide say nothing about the node.
    Machine(Trouble<'a>),
    /// The most promising configuration, and what keeps it from passing.
    Unproven(Box<Candidate<'a>>, Obstacle),
    /// The most promising configuration could meet the limits only by luck, because of this delay at a shorter timeout.
    Delay(Delay<'a>),
    /// `tune` has confirmed no configuration of this scenario.
    Unconfirmed,
    /// The node ignores a swept parameter, or does not get it.
    NoEffect,
    /// This run was stopped for its messages, before they had exceeded any limit.
    Storm(&'a RunRecord),
    /// All runs had a batcher, so the node itself was not measured.
    OnlyForecast,
    /// This defect of the node makes its runs behind a batcher meaningless.
    NoForecast(&'a Explanation),
}

impl<'a> Pass<'a> {
    fn from_best(best: &Recommendation<'a>) -> ChallengeOutcome<'a> {
        let stalled = if best.run().has_batcher() {
            stalled_clients(&best.best)
        } else {
            None
        };
        match (best.best.proof, stalled) {
            (
                ProofResult::Faulty {
                    failure,
                    partition_kind,
                },
                _,
            ) => ChallengeOutcome::Incorrect {
                failure,
                partition_kind,
                once_fixed: Some(best.clone()),
            },
            (_, Some(cause)) => ChallengeOutcome::Undecided(Doubt::NoForecast(cause)),
            (ProofResult::Unexplained(run) | ProofResult::Rejected(run), _) => {
                ChallengeOutcome::Undecided(Doubt::Unexplained(run))
            }
            (ProofResult::LacksPartitions, _) => {
                ChallengeOutcome::Undecided(Doubt::NoPartitions(Box::new(best.clone())))
            }
            (ProofResult::Proven, _) => ChallengeOutcome::Passed(Pass(best.clone())),
        }
    }

    pub fn recommendation(&self) -> &Recommendation<'a> {
        &self.0
    }
}

impl<'a> ChallengeOutcome<'a> {
    pub(super) fn new(decision: &Decision<'a>, sweep: &'a SweepRuns) -> ChallengeOutcome<'a> {
        let limits = decision.limits();
        if let Some(storm) = ChallengeOutcome::from_storm(sweep, limits) {
            return storm;
        }

        if let Some(best) = decision.recommendation() {
            return Pass::from_best(best);
        }
        for candidate in decision.candidates() {
            if let ProofResult::Faulty {
                failure,
                partition_kind,
            } = candidate.proof
            {
                return ChallengeOutcome::Incorrect {
                    failure,
                    partition_kind,
                    once_fixed: None,
                };
            }
        }
        // The result describes a failed configuration only if that is the unmodified code, or if all others failed too.
        let has_correct_timeout = decision
            .candidates()
            .iter()
            .any(|candidate| candidate.is_near_failure);
        if let Some(subject) = decision.subject(sweep)
            && subject.judgement == ConfigurationVerdict::Failed
            && (sweep.has_source_values(subject.run()) || !has_correct_timeout)
            && let Some(failure) = subject.failure
        {
            return ChallengeOutcome::without_alternative(failure);
        }

        match Doubt::new(decision, sweep) {
            Some(doubt) => ChallengeOutcome::Undecided(doubt),
            None => ChallengeOutcome::Missed(Miss::Limits),
        }
    }

    /// Judges a sweep that has ended before its first row. Short runs can show a failure, but never a pass.
    pub(crate) fn without_rows(proof: Proof<'a>, limits: &Limits) -> ChallengeOutcome<'a> {
        let sweep = proof.runs();
        if let Some(storm) = ChallengeOutcome::from_storm(sweep, limits) {
            return storm;
        }

        if let Some(fault) = proof.node_failures().first() {
            return ChallengeOutcome::Incorrect {
                failure: fault.attempt.record,
                partition_kind: fault.partition_kind(),
                once_fixed: None,
            };
        }
        match proof
            .failures()
            .iter()
            .find(|failure| failure.fails_sweep())
        {
            Some(failure) => ChallengeOutcome::without_alternative(failure.attempt.record),
            None => ChallengeOutcome::Undecided(Doubt::of_unfinished(sweep, limits)),
        }
    }

    /// Judges a node for which the sweep has found no other value than that of `failure`.
    fn without_alternative(failure: &'a RunRecord) -> ChallengeOutcome<'a> {
        if failure.has_fallen_behind() {
            return ChallengeOutcome::Undecided(Doubt::Unexplained(failure));
        }
        ChallengeOutcome::Incorrect {
            failure,
            partition_kind: None,
            once_fixed: None,
        }
    }

    /// Returns `None` unless a storm has ended the sweep.
    fn from_storm(sweep: &'a SweepRuns, limits: &Limits) -> Option<ChallengeOutcome<'a>> {
        let rows = sweep.grid();
        let has_only_storms = !rows.is_empty() && rows.iter().all(|row| row.storm().is_some());
        if sweep.missing_data().skip_reason != Some(SkipReason::Storm) && !has_only_storms {
            return None;
        }

        let storm = sweep.storm()?;
        if storm.is_storm_beyond(limits) {
            Some(ChallengeOutcome::Missed(Miss::Storm(storm)))
        } else {
            Some(ChallengeOutcome::Undecided(Doubt::Storm(storm)))
        }
    }

    /// Returns the configuration that has passed. Only that one gets a star and a patch.
    pub fn passed(&self) -> Option<&Recommendation<'a>> {
        match self {
            ChallengeOutcome::Passed(pass) => Some(pass.recommendation()),
            _ => None,
        }
    }

    /// Returns the best configuration by its figures alone, although the node may not have passed.
    pub fn within_limits(&self) -> Option<&Recommendation<'a>> {
        match self {
            ChallengeOutcome::Passed(pass) => Some(pass.recommendation()),
            ChallengeOutcome::Incorrect { once_fixed, .. } => once_fixed.as_ref(),
            ChallengeOutcome::Undecided(Doubt::NoPartitions(best)) => Some(best),
            ChallengeOutcome::Missed(_) | ChallengeOutcome::Undecided(_) => None,
        }
    }

    /// Returns whether only longer runs can decide the result.
    pub fn needs_longer_runs(&self) -> bool {
        matches!(
            self,
            ChallengeOutcome::Undecided(Doubt::Unproven(_, Obstacle::TooShort))
        )
    }

    pub fn grade(&self) -> Grade {
        match self {
            ChallengeOutcome::Passed(_) => Grade::Passed,
            ChallengeOutcome::Incorrect { .. } => Grade::Failed,
            ChallengeOutcome::Missed(_) => Grade::Missed,
            ChallengeOutcome::Undecided(_) => Grade::Undecided,
        }
    }

    /// Returns the verdict as one word, for headlines and `answer.json`.
    pub fn name(&self) -> &'static str {
        self.grade().name()
    }
}

impl<'a> Doubt<'a> {
    /// Examines a decision that recommends nothing. Returns `None` if its runs show that the limits are missed.
    fn new(decision: &Decision<'a>, sweep: &'a SweepRuns) -> Option<Doubt<'a>> {
        let limits = decision.limits();
        // A forecast begins only after the search for the node's own timeout has ended.
        let is_searching =
            sweep.missing_data().unfinished_search.is_some() && sweep.forecasts().is_empty();
        let is_tuning = sweep.missing_data().unfinished_search == Some(Searcher::Tune);
        let has_other_values = decision.as_it_is().is_none() && !decision.is_settled();
        let lacks_rows = sweep.missing_data().unfinished_grid.is_some()
            && sweep.variant() == NodeVariant::ORIGINAL
            && sweep.forecasts().is_empty();

        match decision.choice() {
            _ if decision.ignores_parameter() => Some(Doubt::NoEffect),
            Choice::Best(_) if is_tuning => Some(Doubt::of_unfinished(sweep, limits)),
            Choice::Best(_) => Some(Doubt::Unconfirmed),
            _ if is_searching && has_other_values => Some(Doubt::of_unfinished(sweep, limits)),
            _ if decision.hopeless_delay().is_some() => None,
            Choice::Undecided(candidate) if has_exhausted_search(candidate, decision, sweep) => {
                None
            }
            Choice::Undecided(candidate) => Some(Doubt::about(candidate, decision, sweep)),
            Choice::None if has_other_values && lacks_rows && lacks_listed_timeouts(sweep) => {
                Some(Doubt::Unfinished)
            }
            Choice::None => None,
        }
    }

    /// Says what keeps the most promising `candidate` from passing.
    fn about(
        candidate: &Candidate<'a>,
        decision: &Decision<'a>,
        sweep: &'a SweepRuns,
    ) -> Doubt<'a> {
        if candidate.judgement == ConfigurationVerdict::NoEvidence
            && let Some(trouble) = Trouble::find(sweep, decision.limits())
        {
            Doubt::Machine(trouble)
        } else if let Some(delay) = decision.delay_below(candidate) {
            Doubt::Delay(delay)
        } else if decision.is_rejected_for_good(candidate) {
            Doubt::Unconfirmed
        } else {
            Doubt::Unproven(Box::new(candidate.clone()), decision.obstacle(candidate))
        }
    }

    fn of_unfinished(sweep: &'a SweepRuns, limits: &Limits) -> Doubt<'a> {
        Trouble::find(sweep, limits).map_or(Doubt::Unfinished, Doubt::Machine)
    }
}

/// Finds the defect for which runs with a batcher make only a fraction of their operations.
fn stalled_clients<'a>(candidate: &Candidate<'a>) -> Option<&'a Explanation> {
    candidate
        .runs
        .iter()
        .find_map(|record| record.causes().of(Defect::ClientWaits))
}

/// Returns whether the most `promising` configuration of a search has missed a limit in some runs, and no other timeout
/// is left to try. No command could then change the result.
fn has_exhausted_search(
    promising: &Candidate<'_>,
    decision: &Decision<'_>,
    sweep: &SweepRuns,
) -> bool {
    decision.is_of_search(sweep)
        && sweep.notes().tuned.is_none()
        && promising.judgement == ConfigurationVerdict::Mixed
        && !promising.missed(decision.limits()).is_empty()
        && decision.advice().next.is_empty()
}
