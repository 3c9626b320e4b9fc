//! Cancels the runs that were planned and never made, when a command asks for less.

use std::path::Path;

use bench_analysis::grid_plan::GridPlan;
use bench_data::spec::SweepSpec;
use bench_runner::options::list::Choice;

use super::{has_shards, is_measured, timeouts};
use crate::store::attempts_table::{self, AttemptsTable};
use crate::store::{Session, folder, read_runs_so_far};

/// Returns whether the sweep in `directory` has runs that a command may cancel. A search leaves out runs by design,
/// and each shard has its own copy of the plan.
///
/// # Errors
/// If the sweep cannot be read.
pub fn may_cancel(directory: &Path) -> anyhow::Result<bool> {
    let sweep = read_runs_so_far(directory)?;
    Ok(sweep.missing_data().unfinished_grid.is_some() && !has_shards(directory)?)
}

/// Stores a plan that has lost runs. The caller holds the folder's lock.
///
/// # Errors
/// If a file cannot be written.
pub fn store_smaller_plan(directory: &Path, plan: &GridPlan) -> anyhow::Result<()> {
    // The record describes the parts by how they differ from `sweep.toml`, so that changes only in a session.
    let session = Session::begin(directory)?;
    folder::replace_plan(directory, plan)?;
    session.save()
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

/// Records that the timeouts of `wanted` extend the previous version's grid, and do not replace it.
///
/// # Errors
/// If `sweep.toml` cannot be read or written.
pub fn note_addition(directory: &Path, wanted: &SweepSpec) -> anyhow::Result<()> {
    if folder::spec_in(directory)?.is_none() {
        return Ok(());
    }
    attempts_table::set_added_timeouts(directory, spelled_alike(wanted))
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
