//! Records the code that was submitted, so that a task which has waited in the queue does not measure later edits.

use std::path::Path;

use anyhow::{bail, ensure};
use bench_data::spec::{Node, SweepSpec};

use super::SlurmPaths;
use crate::campaign::sweep::{Options, SHARDS_FOLDER};
use crate::store::code::{Code, Sameness};
use crate::store::folder::{files_in, has_rows};
use crate::store::origin::{Origin, store_provenance};

/// Stores the digests of today's code beside the scripts of the sweep in `folder`.
///
/// # Errors
/// If a shard has runs of other code.
pub(super) fn record(folder: &Path, spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    if spec.node == Node::Bundled {
        return Ok(());
    }
    options.observe_node(spec)?;
    let now = options.todays_code(spec)?;
    for shard in files_in(&folder.join(SHARDS_FOLDER)) {
        ensure!(
            !has_rows(&shard) || Code::read(&shard).compare_with_today(&now) != Sameness::Other,
            "the node has changed since the shard in {} began; runs of two builds are not one sweep\nUndo the change to \
             resume, or give another --out or --name",
            shard.display()
        );
    }

    let place = SlurmPaths(folder).slurm();
    let origin = options.kept_node.origin(&now.entry)?;
    Origin {
        is_whole: false,
        ..origin
    }
    .write(&place)?;
    let source = options.kept_node.source();
    source.map_or(Ok(()), |source| store_provenance(source, &place, false))
}

/// Fails if the shard of `options` belongs to a sweep that was submitted with other code.
pub(crate) fn ensure_unchanged(spec: &SweepSpec, options: &Options) -> anyhow::Result<()> {
    let Some(folder) = options.directory.ancestors().nth(2) else {
        return Ok(());
    };
    let place = SlurmPaths(folder).slurm();
    if Origin::read(&place)?.is_some()
        && Code::read(&place).compare_with_today(&options.todays_code(spec)?) == Sameness::Other
    {
        bail!(
            "{} has changed since the sweep in {} was submitted, so this task measures nothing\nUndo the change and submit \
             the sweep again, or submit the new code with another --out or --name",
            spec.node.shown(),
            folder.display()
        );
    }
    Ok(())
}
