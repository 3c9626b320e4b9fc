//! Cancels the runs that were planned and never made, when a command asks for less.

use bench_analysis::grid_plan::GridPlan;
use bench_data::spec::SweepSpec;
use bench_evidence::options::list::Choice;

use super::{has_shards, is_measured, timeouts};
use crate::store::{Session, Snapshot, attempts_table, spec_file};

/// Returns whether the `stored` sweep has runs that a command may cancel. A search leaves out runs by design,
/// and each shard has its own copy of the plan.
///
/// # Errors
/// If the sweep cannot be read.
pub fn may_cancel(stored: &Snapshot) -> anyhow::Result<bool> {
    let sweep = stored.runs()?;
    Ok(sweep.missing_data().unfinished_grid.is_some() && !has_shards(stored)?)
}

/// Stores a plan that has lost runs. The caller holds the folder's lock.
///
/// # Errors
/// If a file cannot be written.
pub fn store_smaller_plan(stored: Snapshot, plan: &GridPlan) -> anyhow::Result<Snapshot> {
    // The record describes the parts by how they differ from `sweep.toml`, so that changes only in a session.
    let (session, stored) = Session::begin(stored)?;
    session.save(spec_file::replace_plan(stored, plan)?)
}

/// Returns whether the typed timeouts of `wanted` choose among those of the `stored` sweep. A list of only new
/// timeouts adds them instead, and means the same when its command is repeated, although they are stored by then.
///
/// # Errors
/// If the sweep cannot be read.
pub fn is_selection(stored: &Snapshot, wanted: &SweepSpec) -> anyhow::Result<bool> {
    let Some(spec) = stored.spec()? else {
        return Ok(false);
    };
    let last_added = stored
        .attempts_table()?
        .cloned()
        .unwrap_or_default()
        .added_timeouts;
    let repeats_timeouts = timeouts(wanted)
        .iter()
        .any(|timeout| timeouts(spec).contains(timeout));
    Ok(repeats_timeouts && last_added != spelled_alike(wanted))
}

/// Stores whether the typed timeouts of `wanted` are an addition. Call this before they are stored themselves.
///
/// # Errors
/// If `sweep.toml` cannot be read or written.
pub fn note_list(stored: Snapshot, wanted: &SweepSpec) -> anyhow::Result<Snapshot> {
    let added = if is_selection(&stored, wanted)? {
        Vec::new()
    } else {
        spelled_alike(wanted)
    };
    attempts_table::set_added_timeouts(stored, added)
}

/// Records that the timeouts of `wanted` extend the previous version's grid, and do not replace it.
///
/// # Errors
/// If `sweep.toml` cannot be read or written.
pub fn note_addition(stored: Snapshot, wanted: &SweepSpec) -> anyhow::Result<Snapshot> {
    if stored.spec()?.is_none() {
        return Ok(stored);
    }
    attempts_table::set_added_timeouts(stored, spelled_alike(wanted))
}

fn spelled_alike(spec: &SweepSpec) -> Vec<String> {
    timeouts(spec)
        .iter()
        .map(|timeout| timeout.value.to_string())
        .collect()
}

/// Lists the measured timeouts of the `stored` sweep that `wanted` leaves out.
///
/// # Errors
/// If the sweep cannot be read.
pub fn left_out_timeouts(stored: &Snapshot, wanted: &SweepSpec) -> anyhow::Result<Vec<Choice>> {
    let mut left_out = stored.spec()?.map_or(&[][..], timeouts).to_vec();
    left_out.retain(|timeout| !timeouts(wanted).contains(timeout));

    if !left_out.is_empty() {
        let rows = stored.rows()?;
        left_out.retain(|timeout| is_measured(timeout, rows));
    }
    Ok(left_out)
}
