//! Records the code that was submitted, so that a task which has waited in the queue does not measure later edits.

use std::path::Path;

use bench_data::spec::{Node, SweepSpec};

use super::SlurmPaths;
use crate::campaign::sweep::Options;
use crate::store::code::{Code, TodaysCode};
use crate::store::folder::{SHARDS_FOLDER, files_in, has_rows};
use crate::store::node_files;
use crate::store::origin::Origin;
use crate::store::sameness::Occasion;

/// Stores the list of today's code beside the scripts of the sweep in `folder`.
///
/// # Errors
/// If a shard has runs of other code.
pub(super) fn record(folder: &Path, spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.node == Node::Bundled {
        return Ok(());
    }
    options.observe_node(spec)?;
    let today = options.todays_code(spec)?;
    for shard in files_in(&folder.join(SHARDS_FOLDER)) {
        if has_rows(&shard) {
            Code::read(&shard)
                .compare_with_today(&today)
                .ensure_same(Occasion::Shard(&shard))?;
        }
    }

    let place = SlurmPaths(folder).slurm();
    let list = options.kept_node.list().unwrap_or_default();
    Origin {
        key: Some(list.committed.digest()),
        ..Origin::default()
    }
    .write(&place)?;
    node_files::write(&place, &list)
}

/// Fails if the shard in `directory` belongs to a sweep that was submitted with other code.
pub(crate) fn ensure_unchanged(directory: &Path, today: &TodaysCode<'_>) -> anyhow::Result<()> {
    let Some(folder) = directory.ancestors().nth(2) else {
        return Ok(());
    };
    let submitted = Code::read(&SlurmPaths(folder).slurm());
    submitted
        .compare_with_today(today)
        .ensure_not_other(Occasion::Task(folder))
}
