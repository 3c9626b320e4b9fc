//! `extension.toml`, which has the last request of an extended sweep that has no stored plan.

use std::collections::HashMap;

use anyhow::anyhow;
use bench_analysis::grid_plan::GridPlan;
use bench_data::record::RunRecord;
use bench_data::spec::{Grid, SweepSpec};

use crate::store::SweepFolder;

pub(crate) const EXTENSION_FILE: &str = "extension.toml";

/// Returns the plan of `folder`, whose `sweep.toml` has the grid of `whole`, if the folder has the file.
pub(in crate::store) fn plan(
    folder: &SweepFolder<'_>,
    whole: &SweepSpec,
) -> anyhow::Result<Option<GridPlan>> {
    let file = folder.file_named(EXTENSION_FILE);
    let extension = file.and_then(|file| Ok(file.spec()?.cloned()));
    let extension = extension.map_err(|error| {
        anyhow!(
            "{}\nRestore that file, or delete it to ask for all runs of sweep.toml",
            format!("{error:#}").trim_end()
        )
    })?;
    extension
        .map(|extension| plan_of_extension(whole, &extension.grid, &folder.rows()?))
        .transpose()
}

/// Plans the `extension`, which was the last request. Of the earlier requests, only their `rows` are known.
fn plan_of_extension(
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
