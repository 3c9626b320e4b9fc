//! Cancels the runs that were planned and never made, when a command asks for less.

use std::collections::HashSet;
use std::path::Path;

use bench_runner::options::list::Choice;

use super::{has_shards, is_measured, retain_timeouts, store_plan, timeouts};
use crate::analysis::SweepRuns;
use crate::record::RunRecord;
use crate::spec::{RunSpec, SweepSpec};
use crate::store::{Session, extension, folder, resume};

/// The smaller plan of an unfinished sweep.
#[derive(Debug)]
pub struct Cancellation {
    /// How many planned runs will no longer be made.
    pub runs: usize,
    whole: SweepSpec,
    plan: SweepSpec,
    rows: Vec<RunRecord>,
}

impl Cancellation {
    /// Compares the plan of the sweep in `directory` with the runs that a command wants. Only what the user has typed
    /// cancels anything: a lower number of runs, or a list that repeats some stored timeouts and leaves out others.
    ///
    /// # Errors
    /// If the sweep cannot be read.
    pub fn find(
        directory: &Path,
        wanted: &SweepSpec,
        has_typed_runs: bool,
        has_typed_timeouts: bool,
    ) -> anyhow::Result<Option<Cancellation>> {
        let Some(whole) = folder::spec_in(directory)? else {
            return Ok(None);
        };
        let planned = extension::read(directory)?.unwrap_or_else(|| whole.clone());

        let mut plan = planned.clone();
        if has_typed_runs {
            plan.grid.repetitions = plan.grid.repetitions.min(wanted.grid.repetitions);
        }
        // Fewer values would give another sample.
        if has_typed_timeouts && repeats_timeouts(wanted, &whole) && whole.grid.sample.is_none() {
            retain_timeouts(&mut plan, |timeout| timeouts(wanted).contains(timeout));
            if timeouts(&plan).is_empty() {
                plan = resume::extended(&whole, wanted)?;
            }
        }
        if plan == planned || has_shards(directory)? {
            return Ok(None);
        }

        // A search leaves out runs by design, and those are not planned.
        let sweep = SweepRuns::read_so_far(directory)?;
        if sweep.missing_data.unfinished_grid.is_none() {
            return Ok(None);
        }

        let rows = folder::records_in(directory)?;
        let still_planned: HashSet<RunSpec> = plan.runs()?.iter().map(RunSpec::identity).collect();
        let ended = resume::ended_runs(&rows, false);
        let mut cancelled: Vec<RunSpec> = planned.runs()?.iter().map(RunSpec::identity).collect();
        cancelled.retain(|run| !still_planned.contains(run) && !ended.contains_key(run));

        if cancelled.is_empty() {
            return Ok(None);
        }
        Ok(Some(Cancellation {
            runs: cancelled.len(),
            whole,
            plan,
            rows,
        }))
    }

    /// Stores the smaller plan. The caller holds the folder's lock.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn execute(self, directory: &Path) -> anyhow::Result<()> {
        // The record describes the parts by how they differ from `sweep.toml`, so that changes only in a session.
        let session = Session::begin(directory)?;
        store_plan(directory, self.whole, &self.plan, &self.rows)?;
        session.save()
    }
}

fn repeats_timeouts(wanted: &SweepSpec, stored: &SweepSpec) -> bool {
    timeouts(wanted)
        .iter()
        .any(|timeout| timeouts(stored).contains(timeout))
}

/// Lists the measured timeouts of the sweep in `directory` that `wanted` leaves out, if it repeats others.
///
/// # Errors
/// If the sweep cannot be read.
pub fn left_out_timeouts(directory: &Path, wanted: &SweepSpec) -> anyhow::Result<Vec<Choice>> {
    let mut left_out = match folder::spec_in(directory)? {
        Some(stored) if repeats_timeouts(wanted, &stored) => timeouts(&stored).to_vec(),
        _ => Vec::new(),
    };
    left_out.retain(|timeout| !timeouts(wanted).contains(timeout));

    if !left_out.is_empty() {
        let rows = folder::records_in(directory)?;
        left_out.retain(|timeout| is_measured(timeout, &rows));
    }
    Ok(left_out)
}
