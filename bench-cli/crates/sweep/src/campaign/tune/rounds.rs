//! Executes the rounds that a race asks for, as sweeps into the search's folder.

use std::fs;

use anyhow::Context as _;
use bench_harness::plural::count;

use super::race::Next;
use super::{Ending, Tuner};
use crate::analysis::{Series, Warning};
use crate::campaign::sweep::{self, CSV_FILE, Event, Existing, Observer, StoredSweep, SweepResult, folder};
use crate::record::RunRecord;
use crate::spec::{RunSpec, SweepSpec};

/// The number of checks to reserve budget for, since the first may fail. At most half of the budget is
/// reserved.
const RESERVED_CHECKS: usize = 2;

impl Tuner<'_> {
    /// Executes rounds of the race until it settles, the budget runs out, or the user stops it.
    pub(super) fn race(&mut self, observer: &mut impl Observer) -> anyhow::Result<Ending> {
        loop {
            let is_first = self.race.candidates.is_empty();
            let next = match is_first {
                true => Next::Try(self.race.space.coarse(self.outlook.most)),
                false => self.race.next(),
            };
            let mut runs = self.runs_of(next, observer)?;
            if runs.is_empty() {
                return Ok(Ending::Settled);
            }
            let left = self.unspent(RESERVED_CHECKS);
            if left == 0 {
                return Ok(Ending::Budget);
            }
            runs.truncate(left);
            if !self.measure(runs, observer)? {
                return Ok(Ending::Interrupted);
            }
            if is_first {
                // Warn now, while the user can still avoid wasting the rest of the search.
                let records: Vec<RunRecord> = self.race.records().cloned().collect();
                for warning in Series::group(&records).iter().filter_map(Warning::flat) {
                    observer.on(Event::Warned(&format!("warning: {warning}")))?;
                }
            }
        }
    }

    /// Expands the next round of the race into runs, entering any new candidates.
    fn runs_of(&mut self, next: Next, observer: &mut impl Observer) -> anyhow::Result<Vec<RunSpec>> {
        let wanted: Vec<(usize, u32)> = match next {
            Next::Settled => Vec::new(),
            Next::Try(points) => {
                let entered = self.race.enter(points)?;
                let points = count(entered.len(), "configuration");
                observer.on(Event::Noted(&format!("search: try {points} once")))?;
                entered.into_iter().map(|index| (index, 1)).collect()
            }
            Next::Repeat(wanted) => {
                let points = count(wanted.len(), "configuration");
                observer.on(Event::Noted(&format!("race: repeat {points} that may be best")))?;
                wanted
            }
        };
        let mut runs = Vec::new();
        for (index, most) in wanted {
            let one = &self.race.candidates[index];
            for repetition in one.records.len() as u32 + 1..=most {
                runs.push(self.race.space.run(&one.point, repetition)?);
            }
        }
        Ok(runs)
    }

    /// Executes those of `runs` that are not on disk, and passes all their records to the race. Returns false
    /// if the user stopped the search.
    fn measure(&mut self, runs: Vec<RunSpec>, observer: &mut impl Observer) -> anyhow::Result<bool> {
        let wanted: Vec<RunSpec> = runs.iter().map(RunSpec::identity).collect();
        let earlier = if self.resumes() { Vec::new() } else { self.earlier_checks()? };
        if !self.resumes() {
            folder::ensure_owned_by_sweep(&self.options.directory, &earlier)?;
        }
        let ended = sweep::run_chosen(&self.tried()?, Some(runs), &self.options, observer)?;
        // Only the first sweep needs to run the preflight checks and replace an earlier search.
        self.options.preflight = false;
        if !self.resumes() {
            self.options.existing = Existing::Resume;
            for check in earlier {
                fs::remove_dir_all(&check).with_context(|| format!("cannot remove {}", check.display()))?;
            }
        }
        if ended.stopped {
            return Ok(false);
        }
        let of_race = |record: &RunRecord| wanted.contains(&record.run.identity());
        self.race.take(ended.records.into_iter().filter(of_race));
        Ok(true)
    }

    /// Returns a spec with every value that was given or tried, including those from before a resume.
    fn tried(&self) -> anyhow::Result<SweepSpec> {
        let points = self.race.candidates.iter().map(|one| &one.point);
        let mut tried = self.race.space.sweep_of(points, 1);
        tried.grid.include(&self.spec.sweep.grid);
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
        let records = match self.resumes() && self.options.directory.join(CSV_FILE).exists() {
            true => StoredSweep::read(&self.options.directory)?.records,
            false => Vec::new(),
        };
        Ok(SweepResult { planned: records.len(), spec, records, stopped })
    }
}
