//! Executes the rounds of a search. Each round is a small sweep that writes to the search's folder.

use std::fs;

use anyhow::Context as _;
use bench_harness::plural::count;

use super::check_folders;
use super::progress::Measured;
use super::race::Next;
use super::{Ending, Tuner};
use crate::analysis::{Series, Warning};
use crate::campaign::sweep::{self, Event, Existing, Observer, Options, SweepResult, folder};
use crate::record::RunRecord;
use crate::spec::{RunSpec, SweepSpec};

/// The number of checks to reserve budget for, since the first may fail. At most half of the budget is
/// reserved.
const RESERVED_CHECKS: usize = 2;

impl Tuner<'_> {
    /// Executes rounds of the race until it settles, the budget runs out, or the user stops it.
    pub(super) fn race(&mut self, observer: &mut impl Observer) -> anyhow::Result<Ending> {
        loop {
            let is_first = !std::mem::replace(&mut self.has_begun, true);
            let left = self.unspent(RESERVED_CHECKS);
            let next = match is_first {
                true => Next::Try(self.race.space.coarse(self.outlook.most)),
                false => self.race.next(left),
            };
            let (mut runs, purpose) = self.runs_of(next)?;
            match (runs.is_empty(), is_first) {
                // Runs reused from an earlier sweep already cover the first round, so skip it.
                (true, true) => continue,
                (true, false) => return Ok(Ending::Settled),
                (false, _) if left == 0 => return Ok(Ending::Budget),
                (false, _) => runs.truncate(left),
            }
            self.report(runs.len(), self.race.best_so_far(), observer)?;
            observer.on(Event::Noted(&purpose))?;
            if !self.measure(runs, observer)? {
                return Ok(Ending::Interrupted);
            }
            if is_first {
                // Warn now, while the user can still avoid wasting the rest of the search.
                let records: Vec<RunRecord> = self.race.records().cloned().collect();
                for warning in Warning::unread_timeouts(&Series::group(&records)) {
                    observer.on(Event::Warned(&format!("warning: {warning}")))?;
                }
            }
        }
    }

    /// Converts the next round into a list of runs, and registers any new candidates. Also returns a
    /// description of the round for the user.
    fn runs_of(&mut self, next: Next) -> anyhow::Result<(Vec<RunSpec>, String)> {
        let (wanted, purpose): (Vec<(usize, u32)>, String) = match next {
            Next::Settled => return Ok(Default::default()),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let runs = self.race.first_runs();
                let purpose = match &entered[..] {
                    [one] if self.race.follows_grid => format!("search: try {}", self.name(*one)),
                    _ => format!("search: try {} once", count(entered.len(), "configuration")),
                };
                (entered.into_iter().map(|index| (index, runs)).collect(), purpose)
            }
            Next::Repeat(wanted) => {
                let purpose =
                    format!("search: repeat {} that may be best", count(wanted.len(), "configuration"));
                (wanted, purpose)
            }
        };
        let mut runs = Vec::new();
        for (index, most) in wanted {
            let one = &self.race.candidates[index];
            for repetition in one.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&one.point, repetition)?);
            }
        }
        Ok((runs, purpose))
    }

    /// Executes those of `runs` that are not on disk, and passes all their records to the race. Returns false
    /// if the user stopped the search.
    fn measure(&mut self, runs: Vec<RunSpec>, observer: &mut impl Observer) -> anyhow::Result<bool> {
        let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
        let mut observer = Measured { observer, each: self.run_duration(self.race.records()) };
        let ended = self.sweep_in_folder(runs, &self.options.clone(), &mut observer)?;
        // Only the first round needs the preflight checks.
        self.options.preflight = false;
        if ended.stopped {
            return Ok(false);
        }
        if ended.records.iter().any(|record| record.measured.attempts > 1) {
            self.read_failures()?;
        }
        let of_race = |record: &RunRecord| wanted.contains(&record.run.identity());
        self.race.take(ended.records.into_iter().filter(of_race));
        Ok(true)
    }

    /// Executes `runs` in the search's folder. The first call replaces an earlier search, if the user asked.
    pub(super) fn sweep_in_folder(
        &mut self,
        runs: Vec<RunSpec>,
        options: &Options,
        observer: &mut impl Observer,
    ) -> anyhow::Result<SweepResult> {
        let earlier = if self.resumes() { Vec::new() } else { check_folders(&self.options.directory) };
        if !self.resumes() {
            folder::ensure_owned_by_sweep(&self.options.directory, &earlier)?;
        }
        let ended = sweep::run_chosen(&self.tried()?, Some(runs), options, observer)?;
        if !self.resumes() {
            self.options.existing = Existing::Resume;
            for check in earlier {
                fs::remove_dir_all(&check).with_context(|| format!("cannot remove {}", check.display()))?;
            }
            sweep::ledger::replace(&self.options.directory, None)?;
        }
        Ok(ended)
    }

    /// Returns a spec with every value that was given or tried, including those from before a resume.
    pub(super) fn tried(&self) -> anyhow::Result<SweepSpec> {
        let points = self.race.candidates.iter().map(|one| &one.point);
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
        if self.resumes()
            && let Some(there) = folder::spec_in(&self.options.directory)?
        {
            tried.grid.include(&there.grid);
        }
        Ok(tried)
    }

    /// Loads the runs of the race as a [`SweepResult`].
    pub(super) fn ended(&self, ending: Ending) -> anyhow::Result<SweepResult> {
        let stopped = ending == Ending::Interrupted;
        let spec = self.tried()?;
        let records = if self.resumes() { folder::records_in(&self.options.directory)? } else { Vec::new() };
        Ok(SweepResult { planned: records.len(), spec, records, stopped })
    }
}
