//! Executes the runs of a search in scratch folders, and judges them.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustix::fs::statvfs;
use tempfile::TempDir;

use super::FailedTrial;
use super::Trial;
use super::candidate::Candidate;
use super::explorer::Session;
use super::failure::{self, Failure};
use super::knowledge::Observation;
use crate::error::RunError;
use crate::judge::{Class, Finding};
use crate::options::engine::ClockKind;
use crate::parallel::in_parallel;
use crate::runner::{self, RunControl};
use crate::suite::{RunReport, TestCase};

/// The weight of a run that ends in a message storm.
const STORM_WEIGHT: u64 = 250;

/// The outcome of one candidate.
pub(super) struct Checked {
    trial: Trial,
    /// Whether the run was drawn, unlike a follow-up.
    pub(super) is_drawn: bool,
    pub(super) failure: Option<Failure>,
    /// Whether the run failed, but passed when it was repeated.
    pub(super) is_flaky: bool,
    /// Why the run, which did not fail, has not passed either.
    pub(super) doubt: Option<Finding>,
    /// What the node did wrong without failing the run.
    pub(super) warning: Option<Finding>,
    /// `None` while shrinking, and for a run without results.
    pub(super) observation: Option<Observation>,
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
        like: Option<&Failure>,
        watch: &mut dyn FnMut(&Checked),
    ) -> Result<Option<FailedTrial>, RunError> {
        let mut first = Ok(None);
        in_parallel(
            self.jobs(),
            candidates.take_while(|_| self.may_continue()),
            |candidate| self.check_with_follow_up(&candidate, like),
            |outcomes| {
                outcomes.into_iter().all(|outcome| {
                    match outcome {
                        Ok(checked) => {
                            watch(&checked);
                            let left = self.budget.load(Ordering::Relaxed).saturating_sub(checked.weight);
                            self.budget.store(left, Ordering::Relaxed);
                            first = Ok(checked
                                .failure
                                .map(|failure| FailedTrial { trial: checked.trial, failure }));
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
        like: Option<&Failure>,
    ) -> Vec<Result<Checked, RunError>> {
        let mut first = self.check(candidate, like);
        let follow_up = first.as_mut().ok().and_then(|checked| checked.follow_up.take());
        std::iter::once(first).chain(follow_up.map(|probed| self.check(&probed, like))).collect()
    }

    fn check(&self, candidate: &Candidate, like: Option<&Failure>) -> Result<Checked, RunError> {
        let mut checked = self.execute(candidate)?;
        checked.failure.take_if(|found| like.is_some_and(|like| !found.is_like(like)));
        // Run a failing candidate again, since a failure that cannot be reproduced is useless to the user.
        // Skip this while shrinking, because the shrunk run is repeated at the end anyway.
        if let Some(failure) = checked.failure.as_ref().filter(|_| like.is_none() && !self.is_real_time)
            && !self.execute(candidate)?.failure.is_some_and(|again| again.is_like(failure))
        {
            (checked.failure, checked.is_flaky) = (None, true);
        }
        Ok(checked)
    }

    fn execute(&self, candidate: &Candidate) -> Result<Checked, RunError> {
        let folder = if self.is_real_time { tempfile::tempdir() } else { scratch_folder() }?;
        let mut config = self.search.spec(&candidate.trial, folder.path());
        if self.is_real_time {
            config.clock = ClockKind::Real;
        }
        let control = RunControl {
            plan: candidate.plan.clone(),
            coverage: self.coverage.clone(),
            keeps_clock: true,
            is_strict: true,
            // The report of a challenge reads the files, and a failure in real time cannot be repeated.
            is_disposable: !self.is_real_time && candidate.challenge.is_none(),
        };
        let run = runner::execute(&config, &control, &mut |_| ());
        let case = TestCase { challenge: candidate.challenge, ..TestCase::new(config) };
        let findings = failure::relevant_findings(self.search, candidate, &case, &run);
        let mut failure = Failure::from_candidate(candidate, &run, &findings);
        let of_class =
            |class| findings.iter().find(|finding| finding.class == class && failure.is_none()).cloned();
        let (doubt, warning) = (of_class(Class::Inconclusive), of_class(Class::Warning));
        if let Some(failure) = failure.as_mut().filter(|_| self.is_real_time) {
            // A real-time run cannot be reproduced from its seed, so keep its report and files for the user.
            let mut report = RunReport::new(&TestCase { strict: failure.needs_strict(), ..case }, &run);
            report.write_page(&run);
            report.repetition = Some(run.check_repetition());
            failure.report = Some(Arc::new(report));
            let _kept = folder.keep();
        }
        let weight = match &run.result {
            Ok(result) => 1 + (result.journal.messages().len() / self.messages_per_run) as u64,
            Err(RunError::Limit { .. }) if self.coverage.is_none() => STORM_WEIGHT,
            Err(_) => 1,
        };
        let passed = run.result.as_ref().ok().filter(|_| failure.is_none());
        let follow_up = passed.and_then(|result| candidate.probes.as_ref()?.added_to(candidate, result));
        let observation = match run.result {
            Ok(result) if self.coverage.is_some() => Some(Observation::new(candidate, &result)),
            Err(error) if failure.is_none() => return Err(error),
            _ => None,
        };
        let (trial, is_drawn) = (candidate.trial.clone(), !candidate.is_follow_up);
        Ok(Checked {
            trial,
            is_drawn,
            failure,
            is_flaky: false,
            doubt,
            warning,
            observation,
            weight,
            follow_up,
        })
    }
}

/// Creates a folder for the files of a run, in memory if there is room: nodes that sync their files run 2.5
/// times as fast there.
fn scratch_folder() -> io::Result<TempDir> {
    const MEMORY: &str = "/dev/shm";
    const MIN_FREE_BYTES: u64 = 1 << 30;
    let has_room =
        statvfs(MEMORY).is_ok_and(|stat| stat.f_bavail.saturating_mul(stat.f_frsize) > MIN_FREE_BYTES);
    let in_memory = has_room.then(|| tempfile::tempdir_in(MEMORY).ok()).flatten();
    in_memory.map_or_else(tempfile::tempdir, Ok)
}
