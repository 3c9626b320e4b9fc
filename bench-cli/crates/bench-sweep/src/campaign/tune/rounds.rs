//! Plans the waves of a search: rounds of the race and checks in turn, until a check confirms the leader.
//!
//! The race is kept between waves. Replaying it from the attempts each time, as the planner of a sweep does, would take
//! longer than thousands of runs in process.

use std::path::PathBuf;

use bench_harness::plural::count;

use super::check::{Check, Checked};
use super::race::Next;
use super::{Ending, Tuner};
use crate::analysis::passing::Judge;
use crate::analysis::plan::check::MAX_CHECKS;
use crate::analysis::plan::{Batch, Wave};
use crate::analysis::runs::{Design, Purpose};
use crate::analysis::{Series, SweepRuns, Warning};
use crate::campaign::sweep::{Event, Observer};
use crate::record::RunRecord;
use crate::spec::{RunSpec, SweepSpec};

/// The number of checks to reserve budget for, since the first may fail. At most half of the budget is
/// reserved.
const RESERVED_CHECKS: usize = 2;

/// What a search is waiting for.
pub(super) enum Stage {
    /// The first round is a coarse grid over the search space.
    Racing {
        is_first: bool,
    },
    Measuring {
        runs: Vec<RunSpec>,
        is_first: bool,
    },
    Checking(Box<Check>),
    Ended,
}

impl Tuner<'_> {
    /// Takes the results of the last wave from `attempts`, and returns the next. Returns `None` at the end.
    pub(super) fn plan(
        &mut self,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Option<Wave>> {
        self.take_failures(attempts);
        loop {
            self.stage = match std::mem::replace(&mut self.stage, Stage::Ended) {
                Stage::Racing { is_first } => self.next_round(is_first, attempts, observer)?,
                Stage::Measuring { runs, is_first } => {
                    self.take_round(&runs, is_first, attempts, observer)?;
                    continue;
                }
                Stage::Checking(check) => self.after_check(*check, attempts, observer)?,
                Stage::Ended => return Ok(None),
            };
            match &self.stage {
                Stage::Measuring { runs, .. } => return Ok(Some(self.round(runs.clone(), attempts))),
                Stage::Checking(check) => return check.wave().map(Some),
                Stage::Racing { .. } | Stage::Ended => {}
            }
        }
    }

    /// Tells the race of the failures that it does not meet among its own runs.
    fn take_failures(&mut self, attempts: &SweepRuns) {
        let mut failures = attempts.failures();
        failures
            .retain(|failure| failure.attempt.retried.is_some() || failure.attempt.purpose != Purpose::Check);
        self.race.judge = Judge::new(&failures);
    }

    fn next_round(
        &mut self,
        is_first: bool,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Stage> {
        let left = self.unspent(RESERVED_CHECKS);
        let next = if is_first {
            Next::Try(self.race.space.coarse(self.outlook.most))
        } else {
            self.race.next(left)
        };
        let (mut runs, purpose) = self.runs_of(next)?;
        match (runs.is_empty(), is_first) {
            // Runs reused from an earlier sweep already cover the first round.
            (true, true) => return Ok(Stage::Racing { is_first: false }),
            (true, false) => return self.after_race(Ending::Settled, attempts, observer),
            (false, _) if left == 0 => return self.after_race(Ending::Budget, attempts, observer),
            (false, _) => runs.truncate(left),
        }
        self.report(runs.len(), self.race.best_so_far(), observer)?;
        observer.on(Event::Noted(&purpose))?;
        Ok(Stage::Measuring { runs, is_first })
    }

    fn take_round(
        &mut self,
        runs: &[RunSpec],
        is_first: bool,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<()> {
        let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
        self.race
            .take(attempts.grid().iter().filter(|record| wanted.contains(&record.run.identity())).cloned());
        self.stage = Stage::Racing { is_first: false };
        if is_first {
            // Warn now, while the user can still avoid wasting the rest of the search.
            let records: Vec<RunRecord> = self.race.records().cloned().collect();
            for warning in Warning::unread_timeouts(&Series::group(&records)) {
                observer.on(Event::Warned(&format!("warning: {warning}")))?;
            }
        }
        Ok(())
    }

    /// Begins a check of the leader, if there is one, and the budget allows it.
    fn after_race(
        &mut self,
        ending: Ending,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Stage> {
        self.ending = ending;
        // A small budget may end the race before any candidate has a verdict. The check then gives one.
        let leader = if ending == Ending::Budget { self.race.best_so_far() } else { self.race.leader() };
        let Some(leader) =
            leader.filter(|leader| self.checks.len() < MAX_CHECKS && self.is_worth_a_check(*leader))
        else {
            return Ok(Stage::Ended);
        };
        if self.unspent(0) == 0 {
            self.ending = Ending::Budget;
            return Ok(Stage::Ended);
        }
        Ok(Stage::Checking(Box::new(self.begin_check(leader, attempts, observer)?)))
    }

    fn after_check(
        &mut self,
        mut check: Check,
        attempts: &SweepRuns,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<Stage> {
        Ok(match self.examine(&mut check, attempts, observer)? {
            Checked::NeedsMoreRuns => Stage::Checking(Box::new(check)),
            Checked::Confirmed(recommendation) => {
                self.confirmed = Some(*recommendation);
                Stage::Ended
            }
            Checked::Refuted => {
                self.after_refutation(check.leader);
                Stage::Racing { is_first: false }
            }
            Checked::Unfinished => {
                self.ending = Ending::Budget;
                Stage::Ended
            }
        })
    }

    /// Converts the next round into a list of runs, and registers any new candidates. Also returns a
    /// description of the round for the user.
    fn runs_of(&mut self, next: Next) -> anyhow::Result<(Vec<RunSpec>, String)> {
        let (wanted, purpose): (Vec<(usize, u32)>, String) = match next {
            Next::Settled => return Ok(Default::default()),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let purpose = format!("search: try {} once", count(entered.len(), "configuration"));
                (entered.into_iter().map(|index| (index, 1)).collect(), purpose)
            }
            Next::Repeat(wanted) => {
                let purpose =
                    format!("search: repeat {} that may be best", count(wanted.len(), "configuration"));
                (wanted, purpose)
            }
        };
        let mut runs = Vec::new();
        for (index, most) in wanted {
            let candidate = &self.race.candidates[index];
            for repetition in candidate.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&candidate.point, repetition)?);
            }
        }
        Ok((runs, purpose))
    }

    /// Returns the wave that adds `runs` to the search's own folder.
    pub(super) fn round(&self, runs: Vec<RunSpec>, attempts: &SweepRuns) -> Wave {
        let batch = Batch::new(Design::OWN, Purpose::Search, self.tried(attempts), runs);
        Wave::new("", Batch { folder: PathBuf::new(), ..batch })
    }

    /// Returns a spec with every value that was given or tried, including those from before a resume.
    pub(super) fn tried(&self, attempts: &SweepRuns) -> SweepSpec {
        let points = self.race.candidates.iter().map(|candidate| &candidate.point);
        let mut tried = self.race.space.sweep_of(points, 1);
        if self.race.candidates.is_empty() {
            // A sweep built from no candidates lacks the parameters to search, so restore them.
            tried.grid.axes.clone_from(&self.spec.sweep.grid.axes);
        }
        // Keep the given order of the settings, whichever scenario this is.
        for (parameter, values) in &mut tried.grid.axes {
            if self.spec.sweep.grid.values(parameter) != self.whole.values(parameter) {
                *values = self.whole.values(parameter).to_vec();
            }
        }
        tried.grid.include(self.whole);
        if let Some(stored) = &attempts.spec {
            tried.grid.include(&stored.grid);
        }
        tried
    }
}
