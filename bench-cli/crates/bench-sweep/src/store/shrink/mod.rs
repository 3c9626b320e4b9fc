//! Makes a stored sweep smaller: `cancel` takes out runs that were never made, and `drop` a measured timeout.

mod cancel;
mod drop;

use std::path::Path;

use bench_runner::options::list::Choice;

pub use self::cancel::{Cancellation, is_selection, left_out_timeouts, note_list};
pub use self::drop::{DroppedTimeouts, TimeoutSelection};
use super::extension;
use super::folder::{self, SHARDS_FOLDER};
use super::origin::Origin;
use crate::record::RunRecord;
use crate::spec::{Parameter, SweepSpec};

fn timeouts(spec: &SweepSpec) -> &[Choice] {
    spec.grid.values(&Parameter::BatchTimeout)
}

fn retain_timeouts(spec: &mut SweepSpec, is_kept: impl Fn(&Choice) -> bool) {
    let mut kept = timeouts(spec).to_vec();
    kept.retain(is_kept);
    spec.grid.set(Parameter::BatchTimeout, kept);
}

fn has_timeout(row: &RunRecord, timeout: &Choice) -> bool {
    Parameter::BatchTimeout.of(&row.run).as_ref() == Some(&timeout.value)
}

fn is_measured(timeout: &Choice, rows: &[RunRecord]) -> bool {
    rows.iter().any(|row| has_timeout(row, timeout))
}

/// Returns whether the sweep in `directory` is a shard, or consists of shards. Each shard has its own copy of the plan.
fn has_shards(directory: &Path) -> anyhow::Result<bool> {
    let is_part = Origin::read(directory)?.is_some_and(|origin| !origin.is_whole);
    Ok(is_part || directory.join(SHARDS_FOLDER).exists())
}

/// Returns a plan that asks for no further run: the `whole` grid if that is finished, or else the configuration with the
/// most `rows`.
fn finished_part(whole: &SweepSpec, rows: &[RunRecord]) -> anyhow::Result<SweepSpec> {
    let mut part = whole.clone();
    if let Some(row) = rows.iter().max_by_key(|row| row.run.repetition) {
        part.grid.repetitions = row.run.repetition;
        if extension::missing_runs(&part, rows)? > 0 {
            part.grid = part.grid.among(&[&row.run]);
        }
    }
    Ok(part)
}

/// Stores `plan` as the runs that the sweep must have, and narrows the `whole` grid to that plan and the finished `rows`.
/// The grid keeps at least `min_runs`, so that only the user lowers that number.
fn store_plan(
    directory: &Path,
    mut whole: SweepSpec,
    plan: &SweepSpec,
    rows: &[RunRecord],
    min_runs: u32,
) -> anyhow::Result<()> {
    retain_timeouts(&mut whole, |timeout| {
        timeouts(plan).contains(timeout) || is_measured(timeout, rows)
    });
    let finished = rows.iter().map(|row| row.run.repetition);
    whole.grid.repetitions = finished.fold(plan.grid.repetitions.max(min_runs), u32::max);

    // The plan may be that of a command which also adds values.
    whole.grid.include(&plan.grid);
    let extension = (plan.run_count() < whole.run_count()).then_some(plan);
    folder::replace_plan(directory, &whole, extension)
}
