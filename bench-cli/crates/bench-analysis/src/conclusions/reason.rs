//! The result of a challenge in stable words, which `answer.json` has and from which headlines are worded.

use bench_data::record::{Metric, RunRecord};

use super::{Candidate, ChallengeOutcome, ChallengeResult, Doubt, Grade, Miss, Obstacle};
use crate::proof::{Delay, Symptom};

/// Why a challenge has its result. Scripts rely on the serialised names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    MeetsLimits,
    LosesValues,
    Hangs,
    Crashes,
    Incorrect,
    Floods,
    TooSlow,
    TooManyMessages,
    TooManyBytes,
    MissesLimits,
    Unfinished,
    PartitionsUntested,
    UnexplainedFailure,
    MachineTrouble,
    SlowUnderMaelstrom,
    TooFewRuns,
    TooShort,
    TooClose,
    MissingMetric,
    Unconfirmed,
    NoEffect,
    OnlyForecast,
    ServesLess,
}

impl Reason {
    pub(crate) fn from_failure(failure: &RunRecord) -> Reason {
        match Symptom::of(failure) {
            Symptom::Hang => Reason::Hangs,
            Symptom::Crash => Reason::Crashes,
            Symptom::Loss => Reason::LosesValues,
            _ => Reason::Incorrect,
        }
    }

    fn from_missed(missed: &[Metric]) -> Reason {
        match missed {
            [_, ..] if missed.iter().all(|metric| metric.is_latency()) => Reason::TooSlow,
            [only] if *only == Metric::MsgsPerOp => Reason::TooManyMessages,
            [only] if *only == Metric::BytesPerOp => Reason::TooManyBytes,
            _ => Reason::MissesLimits,
        }
    }

    fn from_doubt(doubt: &Doubt<'_>) -> Reason {
        match doubt {
            Doubt::Unfinished => Reason::Unfinished,
            Doubt::NoPartitions(_) => Reason::PartitionsUntested,
            Doubt::Unexplained(_) | Doubt::Unproven(_, Obstacle::Flaky) => {
                Reason::UnexplainedFailure
            }
            Doubt::FarTooSlow(_) => Reason::SlowUnderMaelstrom,
            Doubt::Machine(_) => Reason::MachineTrouble,
            Doubt::Unproven(_, Obstacle::TooShort) => Reason::TooShort,
            Doubt::Unproven(_, Obstacle::TooFewRuns) => Reason::TooFewRuns,
            Doubt::Unproven(candidate, Obstacle::TooClose) => {
                if candidate.near_limit.is_some() {
                    Reason::TooClose
                } else if candidate.judgement.is_within_limits() {
                    Reason::TooFewRuns
                } else {
                    Reason::Unconfirmed
                }
            }
            Doubt::Unproven(_, Obstacle::Missing(_)) => Reason::MissingMetric,
            Doubt::Unproven(_, Obstacle::ServesLess) => Reason::ServesLess,
            Doubt::Unconfirmed | Doubt::Delay(_) => Reason::Unconfirmed,
            Doubt::NoEffect => Reason::NoEffect,
            Doubt::Storm(_) => Reason::Floods,
            Doubt::OnlyForecast | Doubt::NoForecast(_) => Reason::OnlyForecast,
        }
    }
}

impl<'c, 'a> ChallengeResult<'c, 'a> {
    pub fn reason(&self) -> Reason {
        match &self.outcome {
            ChallengeOutcome::Passed(_) => Reason::MeetsLimits,
            ChallengeOutcome::Incorrect { failure, .. } => Reason::from_failure(failure),
            ChallengeOutcome::Missed(Miss::Storm(_)) => Reason::Floods,
            ChallengeOutcome::Missed(Miss::Limits) => Reason::from_missed(&self.missed_limits()),
            ChallengeOutcome::Undecided(doubt) => Reason::from_doubt(doubt),
        }
    }

    /// Lists the limits that the [subject](ChallengeResult::subject) misses. Those of timeouts that only a search tried do not count.
    pub fn missed_limits(&self) -> Vec<Metric> {
        match &self.outcome {
            ChallengeOutcome::Passed(_) => Vec::new(),
            ChallengeOutcome::Missed(Miss::Storm(_)) => vec![Metric::MsgsPerOp],
            _ if self.hopeless_delay().is_some() => vec![Metric::Max],
            _ => self
                .subject()
                .map(|subject| subject.missed(&self.limits))
                .unwrap_or_default(),
        }
    }

    /// Returns the delay that explains a miss at every timeout, if one does.
    pub fn hopeless_delay(&self) -> Option<Delay<'a>> {
        match self.outcome {
            ChallengeOutcome::Missed(Miss::Limits) => self.decision?.hopeless_delay(),
            _ => None,
        }
    }

    /// Returns the configuration that the node has without a patch, if that is known and has a whole run.
    pub fn current(&self) -> Option<&'c Candidate<'a>> {
        let sweep = self.conclusions.runs();
        match self.decision?.candidates() {
            [only] if sweep.notes().source_values.is_empty() => Some(only),
            candidates => candidates
                .iter()
                .filter(|candidate| sweep.has_source_values(candidate.run()))
                .min_by_key(|candidate| candidate.grade()),
        }
    }

    /// Like [`ChallengeResult::current`], but follows an edit of the varied constants since the sweep.
    pub fn unpatched(&self) -> Option<&'c Candidate<'a>> {
        let Some(values) = &self.conclusions.today().edited_values else {
            return self.current();
        };
        let candidates = self.decision?.candidates().iter();
        candidates
            .filter(|candidate| candidate.run().has_values(values))
            .min_by_key(|candidate| candidate.grade())
    }

    /// Judges the code with the values that it has today.
    pub fn unpatched_grade(&self) -> Grade {
        match (&self.conclusions.today().edited_values, &self.outcome) {
            (None, _) | (_, ChallengeOutcome::Undecided(Doubt::FarTooSlow(_))) => {
                self.current_grade()
            }
            (Some(_), _) => self.unpatched().map_or(Grade::Undecided, Candidate::grade),
        }
    }

    /// Judges the node as it is, without a patch.
    pub fn current_grade(&self) -> Grade {
        let sweep = self.conclusions.runs();
        let floods = sweep.storm().is_some_and(|run| {
            sweep.has_source_values(&run.run) && run.is_storm_beyond(&self.limits)
        });
        match (&self.outcome, self.current()) {
            (ChallengeOutcome::Undecided(Doubt::FarTooSlow(_)), _) => Grade::Undecided,
            (ChallengeOutcome::Missed(Miss::Storm(_)), _) => Grade::Missed,
            (_, Some(current)) if self.hopeless_delay().is_some() => {
                current.grade().max(Grade::Missed)
            }
            (_, Some(current)) => current.grade(),
            (ChallengeOutcome::Incorrect { .. }, None) => Grade::Failed,
            (_, None) if floods => Grade::Missed,
            (_, None) => Grade::Undecided,
        }
    }
}
