//! The plan of a sweep as one rectangle, which earlier releases stored in `extension.toml`.

use std::collections::HashMap;
use std::path::Path;

use crate::analysis::grid_plan::GridPlan;
use crate::record::RunRecord;
use crate::spec::{Grid, SweepSpec};
use crate::store::{SweepFolder, folder};

/// Reads a part of the sweep in `directory` that was asked for: an unfinished one, if there is any. Returns `None` if
/// all runs of `sweep.toml` were asked for.
///
/// # Errors
/// If the sweep's description is damaged.
pub fn read(directory: &Path) -> anyhow::Result<Option<SweepSpec>> {
    let sweep = SweepFolder::open(directory);
    let extension = sweep.extension()?;
    let (None, Some(whole)) = (&extension, sweep.spec()?) else {
        return Ok(extension);
    };
    let Some(plan) = sweep.partial_plan(&whole)? else {
        return Ok(None);
    };

    let rows = folder::records_in(directory)?;
    let mut part = None;
    for grid in plan.requests()? {
        let request = part.insert(SweepSpec {
            grid,
            ..whole.clone()
        });
        if missing_runs(request, &rows)? > 0 {
            break;
        }
    }
    Ok(part)
}

/// Counts the runs of `spec` that have not ended.
///
/// # Errors
/// As [`SweepSpec::runs`].
pub fn missing_runs(spec: &SweepSpec, records: &[RunRecord]) -> anyhow::Result<usize> {
    Ok(GridPlan::whole_grid(spec)?.pending(records)?.len())
}

impl GridPlan {
    /// Plans the `extension`, which was the last request. Of the earlier requests, only their `rows` are known.
    pub(crate) fn from_extension(
        whole: &SweepSpec,
        extension: &Grid,
        rows: &[RunRecord],
    ) -> anyhow::Result<GridPlan> {
        let mut plan = GridPlan::from_requests(whole, std::slice::from_ref(extension))?;
        plan.sample = extension.sample;
        // If no run has reached the largest number of any command, no later command has lowered it.
        if rows
            .iter()
            .any(|row| row.run.repetition >= whole.grid.repetitions)
        {
            plan.typed_runs = extension.repetitions;
        }

        // Runs end out of order, and a run that is missing between two others was cancelled.
        let mut ended: Vec<&RunRecord> = rows.iter().filter(|row| row.is_final(false)).collect();
        ended.sort_by_key(|row| row.run.repetition);
        let mut counts = HashMap::new();
        for RunRecord { run, .. } in ended {
            let count = counts.entry(run.configuration()).or_insert(0);
            if run.repetition == *count + 1 {
                *count = run.repetition;
                plan.raise(run, run.repetition);
            }
        }
        plan.keep_to_grid()?;
        Ok(plan)
    }
}
