//! Runs the race and checks its leader in turn, until a check confirms one.

use std::path::PathBuf;

use bench_analysis::plan::Batch;
use bench_analysis::plan::check::MAX_CHECKS;
use bench_analysis::runs::{NodeVariant, Purpose};
use bench_analysis::{Series, Warning};
use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_harness::plural::count;

use super::check::Checked;
use super::no_result::{ensure_results, is_spoiled};
use super::race::Next;
use super::{Ending, Tuner};
use crate::campaign::sweep::Event;

/// The number of checks to reserve budget for, since the first may fail. At most half of the budget is
/// reserved.
const RESERVED_CHECKS: usize = 2;

impl Tuner<'_> {
    pub(super) fn race_and_check(&mut self) -> anyhow::Result<Ending> {
        let mut coarse_grid = Some(Next::Try(self.race.space.coarse(self.outlook.most)));
        loop {
            let ending = self.run_rounds(coarse_grid.take())?;
            let leader = match ending {
                Ending::Settled => self.race.leader(),
                // A small budget may end the race before any candidate has a verdict. The check then gives one.
                Ending::Budget => self.race.best_so_far(),
                Ending::Interrupted => None,
            };
            let Some(leader) = leader.filter(|leader| self.is_worth_a_check(*leader)) else {
                return Ok(ending);
            };
            if self.checks.len() >= MAX_CHECKS || self.is_incurable() {
                return Ok(ending);
            }
            match self.check(leader)? {
                Checked::Confirmed => return Ok(ending),
                Checked::Refuted => self.after_refutation(leader),
                Checked::Unfinished(reason) => return Ok(reason),
            }
        }
    }

    /// Falls back on what an earlier command has confirmed if this one has confirmed nothing, and explains the failures.
    pub(super) fn conclude(&mut self, ending: Ending) -> anyhow::Result<Ending> {
        if self.confirmed.is_some() || ending == Ending::Interrupted {
            return Ok(ending);
        }

        if let Some(earlier) = self.still_confirmed() {
            match self.prove(&earlier.sweep)? {
                Checked::Confirmed => self.confirmed = Some(earlier),
                Checked::Refuted => {}
                Checked::Unfinished(reason) => return Ok(reason),
            }
        }
        let is_stopped = self.make_missing_runs(None)?;
        Ok(if is_stopped {
            Ending::Interrupted
        } else {
            ending
        })
    }

    /// Runs the `first` round, if there is one, and then those that the race asks for.
    fn run_rounds(&mut self, mut first: Option<Next>) -> anyhow::Result<Ending> {
        loop {
            let left = self.unspent(RESERVED_CHECKS);
            let is_first = first.is_some();
            let (mut runs, purpose) =
                self.runs_of(first.take().unwrap_or_else(|| self.race.next(left)))?;
            match (runs.is_empty(), is_first) {
                // Runs reused from an earlier sweep already cover the first round.
                (true, true) => continue,
                (true, false) => return Ok(Ending::Settled),
                (false, _) if left == 0 => return Ok(Ending::Budget),
                (false, _) => runs.truncate(left),
            }
            self.report(runs.len(), self.race.best_so_far())?;
            self.observer.on(Event::Noted(&purpose))?;
            let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
            if self.execute(self.round(runs), self.run_duration(self.race.records()))? {
                return Ok(Ending::Interrupted);
            }
            let rows = self.attempts.grid().iter();
            self.race.take(
                rows.filter(|row| wanted.contains(&row.run.identity()))
                    .cloned(),
            );
            self.ensure_engine_works()?;
            if self.make_missing_runs(None)? {
                return Ok(Ending::Interrupted);
            }
            if self.is_incurable() {
                return Ok(Ending::Settled);
            }
            self.drop_ruled_out();
            if is_first {
                // Warn now, while the user can still avoid wasting the rest of the search.
                let records: Vec<RunRecord> = self.race.records().cloned().collect();
                self.warn(Warning::unread_timeouts(&Series::group(&records)))?;
            }
        }
    }

    /// Fails if the engine has failed in every run of the race. A run that was killed leaves the search undecided instead.
    fn ensure_engine_works(&self) -> anyhow::Result<()> {
        if self
            .race
            .records()
            .any(|record| !is_spoiled(record) || record.is_undecided())
        {
            return Ok(());
        }
        let records: Vec<RunRecord> = self.race.records().cloned().collect();
        ensure_results("the search", &records)
    }

    /// Converts the next round into a list of runs, and registers any new candidates. Also returns a
    /// description of the round for the user.
    fn runs_of(&mut self, next: Next) -> anyhow::Result<(Vec<RunSpec>, String)> {
        let (wanted, purpose): (Vec<(usize, u32)>, String) = match next {
            Next::Settled => return Ok(Default::default()),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let purpose = format!("search: try {} once", count(entered.len(), "configuration"));
                (
                    entered.into_iter().map(|index| (index, 1)).collect(),
                    purpose,
                )
            }
            Next::Repeat(wanted) => {
                let purpose = format!(
                    "search: repeat {} that may be best",
                    count(wanted.len(), "configuration")
                );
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

    /// Returns the batch that adds `runs` to the search's own folder.
    pub(super) fn round(&self, runs: Vec<RunSpec>) -> Batch {
        Batch {
            folder: PathBuf::new(),
            ..Batch::new(NodeVariant::ORIGINAL, Purpose::Search, self.tried(), runs)
        }
    }

    /// Returns a spec with every value that was given or tried, including those from before a resume.
    pub(super) fn tried(&self) -> SweepSpec {
        let points = self
            .race
            .candidates
            .iter()
            .map(|candidate| &candidate.point);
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
        if let Some(stored) = &self.attempts.spec {
            tried.grid.include(&stored.grid);
        }
        tried
    }
}
