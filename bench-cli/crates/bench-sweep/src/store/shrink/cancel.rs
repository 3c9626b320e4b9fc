//! Cancels the runs that were planned and never made, when a command asks for less.

use std::collections::HashSet;
use std::path::Path;

use bench_runner::options::list::Choice;

use super::{has_shards, is_measured, retain_timeouts, store_plan, timeouts};
use crate::analysis::SweepRuns;
use crate::record::RunRecord;
use crate::spec::{RunSpec, SweepSpec};
use crate::store::attempts_table::{self, AttemptsTable};
use crate::store::{Session, extension, folder, resume};

/// The smaller plan of an unfinished sweep.
#[derive(Debug)]
pub struct Cancellation {
    /// How many planned runs will no longer be made.
    pub runs: usize,
    /// The plan that had them.
    pub earlier_plan: SweepSpec,
    whole: SweepSpec,
    plan: SweepSpec,
    rows: Vec<RunRecord>,
}

impl Cancellation {
    /// Compares the plan of the sweep in `directory` with the runs that a command wants. Only what the user has typed
    /// cancels anything: a lower number of runs, or a list of timeouts that [`is_selection`].
    ///
    /// # Errors
    /// If the sweep cannot be read.
    pub fn find(
        directory: &Path,
        wanted: &SweepSpec,
        has_typed_runs: bool,
        selects_timeouts: bool,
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
        if selects_timeouts && whole.grid.sample.is_none() {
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
            earlier_plan: planned,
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
        store_plan(directory, self.whole, &self.plan, &self.rows, 1)?;
        session.save()
    }
}

/// Returns whether the typed timeouts of `wanted` choose among those of the sweep in `directory`. A list of only new
/// timeouts adds them instead, and means the same when its command is repeated, although they are stored by then.
///
/// # Errors
/// If the sweep cannot be read.
pub fn is_selection(directory: &Path, wanted: &SweepSpec) -> anyhow::Result<bool> {
    let Some(stored) = folder::spec_in(directory)? else {
        return Ok(false);
    };
    let last_added = AttemptsTable::read(directory)?
        .unwrap_or_default()
        .added_timeouts;
    let repeats_timeouts = timeouts(wanted)
        .iter()
        .any(|timeout| timeouts(&stored).contains(timeout));
    Ok(repeats_timeouts && last_added != spelled_alike(wanted))
}

/// Stores whether the typed timeouts of `wanted` are an addition. Call this before they are stored themselves.
///
/// # Errors
/// If `sweep.toml` cannot be read or written.
pub fn note_list(directory: &Path, wanted: &SweepSpec) -> anyhow::Result<()> {
    let added = if is_selection(directory, wanted)? {
        Vec::new()
    } else {
        spelled_alike(wanted)
    };
    attempts_table::set_added_timeouts(directory, added)
}

fn spelled_alike(spec: &SweepSpec) -> Vec<String> {
    timeouts(spec)
        .iter()
        .map(|timeout| timeout.value.to_string())
        .collect()
}

/// Lists the measured timeouts of the sweep in `directory` that `wanted` leaves out.
///
/// # Errors
/// If the sweep cannot be read.
pub fn left_out_timeouts(directory: &Path, wanted: &SweepSpec) -> anyhow::Result<Vec<Choice>> {
    let stored = folder::spec_in(directory)?;
    let mut left_out = stored.as_ref().map_or(&[][..], timeouts).to_vec();
    left_out.retain(|timeout| !timeouts(wanted).contains(timeout));

    if !left_out.is_empty() {
        let rows = folder::records_in(directory)?;
        left_out.retain(|timeout| is_measured(timeout, &rows));
    }
    Ok(left_out)
}
