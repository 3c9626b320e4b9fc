//! Reads what a gate must know about the plan of a stored sweep.

use std::path::Path;

use bench_analysis::SweepRuns;
use bench_analysis::gate::{GatedSweep, Planned};

use super::StoredSweep;

/// Reads what was planned from the folder of `sweep`, whose attempts are `runs`. Messages call the sweep `name`.
pub fn gated_sweep<'a>(name: &str, sweep: &'a StoredSweep, runs: &'a SweepRuns) -> GatedSweep<'a> {
    let Some(spec) = &sweep.spec else {
        return GatedSweep::from_bare_csv(name, runs, sweep.torn_line.is_some());
    };

    let folder = sweep
        .csv
        .parent()
        .filter(|folder| *folder != Path::new(""))
        .unwrap_or(Path::new("."));
    let start = spec
        .start(folder)
        .filter(|start| Some(start) != std::env::current_dir().ok().as_ref());
    // A command that begins with `cd` needs the absolute path.
    let absolute = start
        .as_ref()
        .and_then(|_| std::path::absolute(folder).ok());
    let stored = &sweep.folder;

    let planned = Planned {
        spec,
        folder: absolute.unwrap_or_else(|| folder.to_owned()),
        start,
        build: stored.build().clone(),
        maelstrom: super::maelstrom_file::maelstrom_in(folder)
            .ok()
            .flatten()
            .filter(|stored| stored.is_typed_here)
            .map(|stored| stored.path),
        start_date: stored.dates().map(|dates| dates.current),
        shard: stored
            .origin()
            .ok()
            .flatten()
            .and_then(|origin| origin.shard),
        is_search: is_search(sweep),
        plan: stored
            .folder()
            .plan(spec)
            .inspect_err(|error| log::debug!("{} has no plan: {error:#}", folder.display()))
            .ok(),
    };
    GatedSweep::new(name, runs, planned)
}

/// Returns whether `sweep` was written by a `tune` search. Such a sweep has a `check-1` folder, or more
/// repetitions than its spec asks for.
pub(crate) fn is_search(sweep: &StoredSweep) -> bool {
    let repetitions = sweep
        .spec
        .as_ref()
        .map_or(u32::MAX, |spec| spec.grid.repetitions);
    !sweep.folder.folder().checks().is_empty()
        || sweep
            .records
            .iter()
            .any(|record| record.run.repetition > repetitions)
}
