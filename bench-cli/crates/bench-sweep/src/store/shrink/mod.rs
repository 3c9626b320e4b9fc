//! Makes a stored sweep smaller: `cancel` takes out runs that were never made, and `drop` a measured timeout.

mod cancel;
mod drop;

use bench_data::record::RunRecord;
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::options::list::Choice;

pub use self::cancel::{
    is_selection, left_out_timeouts, may_cancel, note_addition, note_list, store_smaller_plan,
};
pub use self::drop::{DroppedTimeouts, TimeoutSelection};
use super::Snapshot;
use super::folder::SHARDS_FOLDER;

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

/// Returns whether the `stored` sweep is a shard, or consists of shards. Each shard has its own copy of the plan.
fn has_shards(stored: &Snapshot) -> anyhow::Result<bool> {
    let is_part = stored.origin()?.is_some_and(|origin| !origin.is_whole);
    Ok(is_part || stored.path().join(SHARDS_FOLDER).exists())
}
