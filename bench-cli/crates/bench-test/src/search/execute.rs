//! Executes the runs of a search in scratch folders, and judges them.

use std::sync::atomic::Ordering;

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::judge::{Circumstance, Judgement};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::parallel::in_parallel;
use bench_runner::program::folder::{scratch_folder, temporary_folder};
use bench_runner::runner::{self, RunControl};
use simtime::Coverage;

use super::FailedTrial;
use super::candidate::Candidate;
use super::exercised::Exercised;
use super::explorer::Session;
use super::failure::{self, TrialFailure};
use super::knowledge::Observation;
use super::ledger::ScratchRun;
use crate::suite::TestCase;

/// The weight of a run that ends in a message storm.
const STORM_WEIGHT: u64 = 250;

/// The outcome of one candidate.
pub(super) struct Checked {
    pub(super) candidate: Candidate,
    pub(super) judgement: Judgement,
    pub(super) failure: Option<TrialFailure>,
    /// The run itself, while searching, if it has any finding. Whoever wants its files takes it.
    pub(super) run: Option<ScratchRun>,
    /// `None` while shrinking, and for a run without results.
    pub(super) observation: Option<Observation>,
    pub(super) exercised: Exercised,
    /// How many runs this one counts as, by its messages.
    weight: u64,
    /// The same run with its [probes](Candidate::probes).
    follow_up: Option<Candidate>,
}

impl Session<'_> {
    /// Runs candidates in parallel, and returns the first that fails. If `like` is given, only failures of
    /// the same kind count.
    pub(super) fn first_failing(
        &self,
        candidates: impl Iterator<Item = Candidate> + Send,
        like: Option<&TrialFailure>,
        watch: &mut dyn FnMut(&mut Checked),
    ) -> Result<Option<FailedTrial>, RunError> {
        let mut first = Ok(None);
        in_parallel(
            self.jobs(),
            candidates.take_while(|_| self.may_continue()),
            |candidate| self.check_with_follow_up(&candidate, like),
            |outcomes| {
                outcomes.into_iter().all(|outcome| {
                    match outcome {
                        Ok(mut checked) => {
                            watch(&mut checked);
                            let left = self
                                .budget
                                .load(Ordering::Relaxed)
                                .saturating_sub(checked.weight);
                            self.budget.store(left, Ordering::Relaxed);
                            first = Ok(checked.failure.map(|failure| FailedTrial {
                                trial: checked.candidate.trial,
                                failure,
                            }));
                        }
                        Err(RunError::Interrupted(_)) => return false,
                        Err(error) => first = Err(error),
                    }
                    matches!(first, Ok(None)) && self.budget.load(Ordering::Relaxed) > 0
                })
            },
        );
        first
    }

    fn check_with_follow_up(
        &self,
        candidate: &Candidate,
        like: Option<&TrialFailure>,
    ) -> Vec<Result<Checked, RunError>> {
        let mut first = self.check(candidate, like);
        let follow_up = first
            .as_mut()
            .ok()
            .and_then(|checked| checked.follow_up.take());
        std::iter::once(first)
            .chain(follow_up.map(|probed| self.check(&probed, like)))
            .collect()
    }

    fn check(
        &self,
        candidate: &Candidate,
        like: Option<&TrialFailure>,
    ) -> Result<Checked, RunError> {
        let mut checked = self.execute(candidate, self.clock)?;
        checked
            .failure
            .take_if(|found| like.is_some_and(|like| !found.is_like(like)));
        // The time steps for a node that polls may have caused a failure, so real time decides that very run.
        let doubt = checked.judgement.lead().and_then(|lead| lead.doubt);
        if like.is_none()
            && doubt == Some(Circumstance::Polling)
            && candidate.plan.is_none()
            && candidate.trial.output_kill.is_none()
        {
            return self.execute(candidate, ClockKind::Real);
        }
        Ok(checked)
    }

    /// Returns whether a second run of `candidate` fails in the same way, or `None` if that cannot be told.
    pub(super) fn recurs(&self, candidate: &Candidate, failure: &TrialFailure) -> Option<bool> {
        let again = self
            .execute(candidate, ClockKind::Simulated)
            .inspect_err(|error| log::debug!("a failed run is not repeated: {}", error.headline()))
            .ok()?;
        Some(again.failure.is_some_and(|again| again.is_like(failure)))
    }

    /// Returns the locations that `candidate` reaches. The run is not judged.
    pub(super) fn sites_of(&mut self, candidate: &Candidate) -> Vec<String> {
        let own = Coverage::including(
            self.coverage
                .as_ref()
                .map(Coverage::included)
                .unwrap_or_default(),
        );
        let shared = self.coverage.replace(own.clone());
        // Like all runs of a search, it must not let its nodes run ahead on other threads.
        in_parallel(
            1,
            std::iter::once(candidate),
            |run| self.execute(run, ClockKind::Simulated),
            |_| true,
        );
        self.coverage = shared;
        let reached = own
            .sites()
            .into_iter()
            .filter(|(_, is_reached)| *is_reached);
        reached.map(|(site, _)| site.location.to_string()).collect()
    }

    fn execute(&self, candidate: &Candidate, clock: ClockKind) -> Result<Checked, RunError> {
        let folder = if clock == ClockKind::Real {
            temporary_folder()
        } else {
            scratch_folder()
        }?;
        let config = TestConfig {
            clock,
            ..self.search.spec(&candidate.trial, folder.path())
        };
        let control = RunControl {
            plan: candidate.plan.clone(),
            coverage: self.coverage.clone(),
            keeps_clock: true,
            // While shrinking, a node need not be stuck for long. The smallest run is executed again.
            is_strict: self.coverage.is_some(),
            is_disposable: true,
            ..RunControl::default()
        };
        let run = runner::execute(&config, &control, &mut |_| ());
        let case = TestCase {
            challenge: candidate.challenge,
            ..TestCase::new(config)
        };
        let judgement = failure::judgement(self.search, candidate, &case, &run);
        let failure = TrialFailure::from_candidate(candidate, &run, &judgement);
        let weight = match &run.result {
            Ok(result) => 1 + (result.journal.messages().len() / self.messages_per_run) as u64,
            Err(RunError::Limit { .. }) if self.coverage.is_none() => STORM_WEIGHT,
            Err(_) => 1,
        };
        let follow_up = match (&run.result, &candidate.probes) {
            (Ok(result), Some(probes)) if failure.is_none() => probes.added_to(candidate, result),
            _ => None,
        };
        let is_searching = self.coverage.is_some();
        let observation = match &run.result {
            Ok(result) if is_searching => Some(Observation::new(candidate, result)),
            _ => None,
        };
        let exercised = run
            .history()
            .map(Exercised::from_history)
            .unwrap_or_default();
        // Without results and without a word about the node, it is the runner that has failed.
        let is_about_node =
            failure.is_some() || judgement.lead().is_some_and(|lead| lead.doubt.is_some());
        let run = match run.result {
            Err(error @ RunError::Interrupted(_)) => return Err(error),
            Err(error) if !is_about_node => return Err(error),
            _ => (is_searching && !(judgement.is_pass() && judgement.findings().is_empty())).then(
                || {
                    let strict = failure.as_ref().is_none_or(TrialFailure::needs_strict);
                    ScratchRun {
                        case: TestCase {
                            strict,
                            plan: candidate.plan.clone(),
                            ..case
                        },
                        run,
                        folder,
                    }
                },
            ),
        };
        Ok(Checked {
            candidate: candidate.clone(),
            judgement,
            failure,
            run,
            observation,
            exercised,
            weight,
            follow_up,
        })
    }
}
