//! The one rule that says whether a configuration passes.
//!
//! A configuration passes if at least two runs count, all of them are correct and within the limits, the next run is
//! expected to be so too, no other attempt at it has failed, and it serves clients about as well as the code as it is
//! written. Tables, recommendations, gates and the search all ask a
//! [`Judge`]. They differ only in how they predict the next run: by a prediction interval
//! ([`super::advice::assess`]), or by the fresh runs of a check.

use std::collections::HashMap;

use bench_data::record::RunRecord;
use bench_data::spec::run::ConfigurationId;
use bench_data::spec::{Limits, RunSpec};
use bench_harness::named;

use crate::proof::Blame;
use crate::proof::Failure;
use crate::service::{Baseline, ServiceChange};
use crate::{SweepRuns, lateness};

/// Whether a configuration meets limits. Tables, advice, report and summary all show this verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LimitVerdict {
    /// Every run met the limits, and left room for their noise.
    Pass,
    /// The runs so far are inconclusive.
    Unclear,
    /// Another run would miss the limits, every run reached a limit, or a run failed.
    Fail,
}

named!(LimitVerdict, "verdict", Pass => "pass", Unclear => "unclear", Fail => "fail");

impl LimitVerdict {
    /// Returns the word used in tables and sentences. Files for programs have the verdict's name.
    pub const fn label(self) -> &'static str {
        match self {
            LimitVerdict::Pass => "passed",
            LimitVerdict::Unclear => "undecided",
            LimitVerdict::Fail => "failed",
        }
    }
}

/// The number of runs that must all stay below every limit to show, with 95 % confidence, that the next run
/// will too. This holds for any distribution: the probability that only the last of 20 runs misses a limit is
/// at most 1 in 20.
pub const PROOF: usize = 19;

/// Where the next run of a configuration is expected, relative to the limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NextRun {
    Within,
    Unknown,
    Beyond,
}

/// What the runs of a configuration show, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigurationVerdict {
    Passed,
    /// Every run was within the limits, but they are too few or too close to a limit to speak for the next.
    WithinSoFar,
    /// Every run was within the limits, but they are so short that [their cut](Limits::may_be_met_by_cut) may be why.
    TooShort,
    /// No run counts: there is none, or the runner failed, or a busy machine can explain each miss.
    NoEvidence,
    /// A swept parameter has no effect, or has not reached the node, so the figures are those of other values.
    NoEffect,
    /// The runs are within the limits only by luck, since a shorter timeout has had a [`Delay`](super::proof::Delay).
    BeyondDelay,
    /// The runs are within the limits, but serve clients clearly less than the code as it is written.
    ServesLess,
    /// Some runs missed a limit, or lack a limited metric.
    Mixed,
    /// The runs are within the limits, but one of them failed at first.
    Flaky,
    /// The runs were correct, but the next one is expected to miss a limit.
    Missed,
    /// A run was not correct.
    Failed,
}

/// Knows the failed attempts of a sweep, so that no caller can leave one out. The default is for rows that are all there
/// is.
#[derive(Clone, Debug, Default)]
pub struct Judge {
    /// [`ConfigurationVerdict::Flaky`] or [`ConfigurationVerdict::Failed`].
    failed: HashMap<ConfigurationId, ConfigurationVerdict>,
    baseline: Baseline,
}

impl Judge {
    pub fn new<'a>(failures: impl IntoIterator<Item = &'a Failure<'a>>) -> Judge {
        let mut failed = HashMap::new();
        // A row counts among the repetitions of its own series, of which a table may have several with equal values.
        let failures = failures
            .into_iter()
            .filter(|failure| !failure.attempt.is_row());
        for failure in failures.filter(|failure| failure.blame != Blame::Machine) {
            let judgement = if failure.did_not_repeat {
                ConfigurationVerdict::Flaky
            } else {
                ConfigurationVerdict::Failed
            };
            let worst = failed
                .entry(failure.attempt.record.run.configuration())
                .or_insert(judgement);
            *worst = judgement.max(*worst);
        }
        Judge {
            failed,
            baseline: Baseline::default(),
        }
    }

    /// Also compares each configuration with the runs that `sweep` has of the code as it is written.
    pub fn with_baseline(self, sweep: &SweepRuns) -> Judge {
        Judge {
            baseline: Baseline::new(sweep),
            ..self
        }
    }

    pub(crate) fn service(&self, repetitions: &[&RunRecord]) -> Option<ServiceChange> {
        self.baseline.compare(repetitions)
    }

    /// Judges the configuration of which `repetitions` are the last attempts.
    pub fn judge(
        &self,
        limits: &Limits,
        repetitions: &[&RunRecord],
        next_run: NextRun,
    ) -> ConfigurationVerdict {
        let mut by_figures = judge_repetitions(limits, repetitions, next_run);
        if by_figures.has_figures_within_limits()
            && self
                .service(repetitions)
                .is_some_and(|change| change.is_clearly_worse())
        {
            by_figures = ConfigurationVerdict::ServesLess;
        }

        let by_failures = repetitions
            .first()
            .and_then(|record| self.of_failures(&record.run));
        by_failures.map_or(by_figures, |judgement| judgement.max(by_figures))
    }

    /// Returns what failed attempts alone say of the configuration of `run`, if it has any beside the rows.
    pub(crate) fn of_failures(&self, run: &RunSpec) -> Option<ConfigurationVerdict> {
        if self.failed.is_empty() {
            None
        } else {
            self.failed.get(&run.configuration()).copied()
        }
    }
}

fn judge_repetitions(
    limits: &Limits,
    runs: &[&RunRecord],
    next_run: NextRun,
) -> ConfigurationVerdict {
    let evidence = lateness::evidence(limits, runs.iter().copied());
    if evidence.is_empty() {
        let has_too_many = runs.iter().any(|run| run.is_storm_beyond(limits));
        return if has_too_many {
            ConfigurationVerdict::Missed
        } else {
            ConfigurationVerdict::NoEvidence
        };
    }
    if evidence.iter().any(|run| !run.is_ok()) {
        return ConfigurationVerdict::Failed;
    }
    if next_run == NextRun::Beyond || evidence.iter().all(|run| limits.are_exceeded_by(run)) {
        return ConfigurationVerdict::Missed;
    }
    if !evidence.iter().all(|run| limits.are_met_by(run)) {
        return ConfigurationVerdict::Mixed;
    }
    if evidence.iter().any(|run| limits.may_be_met_by_cut(run)) {
        return ConfigurationVerdict::TooShort;
    }
    let is_complete = evidence.len() > 1 && runs.iter().all(|run| run.is_result());
    let is_predicted = next_run == NextRun::Within || evidence.len() >= PROOF;
    if is_complete && is_predicted {
        ConfigurationVerdict::Passed
    } else {
        ConfigurationVerdict::WithinSoFar
    }
}

impl ConfigurationVerdict {
    /// Returns whether runs count, and all of them were correct and within the limits.
    pub fn is_within_limits(self) -> bool {
        matches!(
            self,
            ConfigurationVerdict::Passed | ConfigurationVerdict::WithinSoFar
        )
    }

    /// Like [`ConfigurationVerdict::is_within_limits`], but also true if a delay or the cut of the runs may explain that.
    pub(crate) fn has_figures_within_limits(self) -> bool {
        self.is_within_limits()
            || matches!(
                self,
                ConfigurationVerdict::BeyondDelay | ConfigurationVerdict::TooShort
            )
    }

    /// Returns whether the figures say nothing about the configuration.
    pub(crate) fn lacks_evidence(self) -> bool {
        matches!(
            self,
            ConfigurationVerdict::NoEvidence | ConfigurationVerdict::NoEffect
        )
    }

    /// Returns whether a run speaks against the configuration, so that further runs cannot make it pass.
    pub fn is_ruled_out(self) -> bool {
        matches!(
            self,
            ConfigurationVerdict::TooShort
                | ConfigurationVerdict::BeyondDelay
                | ConfigurationVerdict::ServesLess
                | ConfigurationVerdict::Mixed
                | ConfigurationVerdict::Flaky
                | ConfigurationVerdict::Missed
                | ConfigurationVerdict::Failed
        )
    }

    /// Returns the three-valued verdict that files and the library have.
    pub fn verdict(self) -> LimitVerdict {
        match self {
            ConfigurationVerdict::Passed => LimitVerdict::Pass,
            ConfigurationVerdict::WithinSoFar
            | ConfigurationVerdict::TooShort
            | ConfigurationVerdict::NoEvidence
            | ConfigurationVerdict::NoEffect
            | ConfigurationVerdict::BeyondDelay
            | ConfigurationVerdict::ServesLess
            | ConfigurationVerdict::Mixed
            | ConfigurationVerdict::Flaky => LimitVerdict::Unclear,
            ConfigurationVerdict::Missed | ConfigurationVerdict::Failed => LimitVerdict::Fail,
        }
    }
}

impl From<LimitVerdict> for NextRun {
    fn from(verdict: LimitVerdict) -> NextRun {
        match verdict {
            LimitVerdict::Pass => NextRun::Within,
            LimitVerdict::Unclear => NextRun::Unknown,
            LimitVerdict::Fail => NextRun::Beyond,
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{failed, with_latencies, with_max};
    use bench_data::record::Status;

    use super::*;

    /// Judges runs with these max latencies, and then `others`, by the limits of 3d: max < 600 ms.
    fn judged(max_ms: &[u64], others: &[RunRecord], next_run: NextRun) -> ConfigurationVerdict {
        let records: Vec<RunRecord> = (1..)
            .zip(max_ms)
            .map(|(run, &max)| with_max(100, run, max))
            .collect();
        let runs: Vec<&RunRecord> = records.iter().chain(others).collect();
        Judge::default().judge(&Limits::of_3d(), &runs, next_run)
    }

    #[test]
    fn a_pass_needs_two_runs_and_a_prediction() {
        assert_eq!(
            judged(&[500, 510], &[], NextRun::Within),
            ConfigurationVerdict::Passed
        );
        assert_eq!(
            judged(&[500, 510], &[], NextRun::Unknown),
            ConfigurationVerdict::WithinSoFar
        );
        assert_eq!(
            judged(&[500], &[], NextRun::Within),
            ConfigurationVerdict::WithinSoFar
        );
        assert_eq!(
            judged(&[599; PROOF], &[], NextRun::Unknown),
            ConfigurationVerdict::Passed
        );
        assert_eq!(
            judged(&[], &[], NextRun::Within),
            ConfigurationVerdict::NoEvidence
        );
    }

    #[test]
    fn no_prediction_outweighs_a_run() {
        let lost = [failed(100, 3, Status::LostValues)];
        assert_eq!(
            judged(&[500, 510], &lost, NextRun::Within),
            ConfigurationVerdict::Failed
        );
        assert_eq!(
            judged(&[500, 600], &[], NextRun::Within),
            ConfigurationVerdict::Mixed
        );
        assert_eq!(
            judged(&[600, 610], &[], NextRun::Within),
            ConfigurationVerdict::Missed
        );
    }

    #[test]
    fn shortened_runs_pass_only_with_room_for_their_cut() {
        for (p95_ms, seconds, expected) in [
            (400, 2, ConfigurationVerdict::Passed),
            (1000, 2, ConfigurationVerdict::TooShort),
            (1200, 5, ConfigurationVerdict::TooShort),
            (1200, 20, ConfigurationVerdict::Passed),
            (1300, 2, ConfigurationVerdict::Missed),
        ] {
            let run = with_latencies(100, p95_ms, seconds);
            let verdict = Judge::default().judge(&Limits::of_3e(), &[&run, &run], NextRun::Within);
            assert_eq!(verdict, expected, "{p95_ms} ms in {seconds} s");
        }
    }
}
