//! Records the code that was submitted, so that a task which has waited in the queue does not measure later edits.

use std::path::Path;

use bench_data::spec::{Node, SweepSpec};

use super::SlurmPaths;
use crate::campaign::sweep::Options;
use crate::store::Snapshot;
use crate::store::code::{Code, TodaysCode};
use crate::store::folder::{SHARDS_FOLDER, files_in, has_rows};
use crate::store::node_files;
use crate::store::origin::Origin;
use crate::store::sameness::Occasion;

/// Stores the list of today's code beside the scripts of the `stored` sweep.
///
/// # Errors
/// If a shard has runs of other code.
pub(super) fn record(stored: &Snapshot, spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.node == Node::Bundled {
        return Ok(());
    }
    let folder = stored.path();
    options.observe_node(stored, spec)?;
    let today = options.todays_code(spec)?;
    for shard in files_in(&folder.join(SHARDS_FOLDER)) {
        if has_rows(&shard) {
            Code::read(&Snapshot::read(&shard)?)
                .compare_with_today(&today)
                .ensure_same(Occasion::Shard(&shard))?;
        }
    }

    let place = Snapshot::read(&SlurmPaths(folder).slurm())?;
    let list = options.kept_node.list().unwrap_or_default();
    let place = Origin {
        key: Some(list.committed.digest()),
        ..Origin::default()
    }
    .write(place)?;
    node_files::write(place, &list).map(drop)
}

/// Fails if the shard in `directory` belongs to a sweep that was submitted with other code.
pub(crate) fn ensure_unchanged(directory: &Path, today: &TodaysCode<'_>) -> anyhow::Result<()> {
    let Some(folder) = directory.ancestors().nth(2) else {
        return Ok(());
    };
    let submitted = Code::read(&Snapshot::read(&SlurmPaths(folder).slurm())?);
    submitted
        .compare_with_today(today)
        .ensure_not_other(Occasion::Task(folder))
}
