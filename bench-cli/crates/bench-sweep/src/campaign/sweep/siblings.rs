//! What a shard needs to know about the other shards of its sweep.

use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;

use super::{Existing, Options};
use crate::store::code::{Code, TodaysCode};
use crate::store::sameness::Occasion;
use crate::store::{Snapshot, folder, resume};

/// Reads the other shards that are visible on this machine.
pub(super) fn siblings(
    Options {
        directory, shard, ..
    }: &Options,
) -> impl Iterator<Item = Snapshot> {
    let folders = match directory.parent() {
        Some(parent) if shard.is_some() => folder::files_in(parent),
        _ => Vec::new(),
    };
    folders
        .into_iter()
        .filter(|other| other.file_name() != directory.file_name())
        .filter_map(|other| Snapshot::read(&other).ok())
}

/// Returns the records of this sweep's other shards. Skips unreadable shards, such as one that has just
/// started.
pub(super) fn recorded_by_siblings(spec: &SweepSpec, options: &Options) -> Vec<RunRecord> {
    if options.existing == Existing::Replace {
        return Vec::new();
    }
    let records = siblings(options).filter_map(|shard| {
        resume::extended(shard.intact_spec()?, spec).ok()?;
        Some(shard.rows().ok()?.to_vec())
    });
    records.flatten().collect()
}

/// Fails if the other shards use a different build of the user's node. Otherwise only the merge would notice,
/// after all shards have run.
pub(super) fn ensure_siblings_match(
    options: &Options,
    today: &TodaysCode<'_>,
) -> anyhow::Result<()> {
    // The other shards have passed this check, so one of them is enough to compare with.
    let mut others = siblings(options).map(|other| (Code::read(&other), other));
    match others.find(|(code, _)| code.list().is_some()) {
        Some((code, other)) => code
            .compare_with_today(today)
            .ensure_same(Occasion::Shard(other.path())),
        None => Ok(()),
    }
}
