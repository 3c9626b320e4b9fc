//! What a shard needs to know about the other shards of its sweep.

use std::path::PathBuf;

use bench_data::record::{RunRecord, csv_file};
use bench_data::spec::SweepSpec;

use super::{CSV_FILE, Existing, Options};
use crate::store::code::{Code, TodaysCode};
use crate::store::sameness::Occasion;
use crate::store::{folder, resume};

/// Returns the folders of the other shards that are visible on this machine.
pub(super) fn siblings(
    Options {
        directory, shard, ..
    }: &Options,
) -> impl Iterator<Item = PathBuf> {
    let all = directory
        .parent()
        .filter(|_| shard.is_some())
        .map(folder::files_in)
        .unwrap_or_default();
    all.into_iter()
        .filter(|other| other.file_name() != directory.file_name())
}

/// Returns the records of this sweep's other shards. Skips unreadable shards, such as one that has just
/// started.
pub(super) fn recorded_by_siblings(spec: &SweepSpec, options: &Options) -> Vec<RunRecord> {
    if options.existing == Existing::Replace {
        return Vec::new();
    }
    let records = siblings(options).filter_map(|folder| {
        let stored = folder::spec_in(&folder).ok()??;
        resume::extended(&stored, spec).ok()?;
        csv_file::read(&folder.join(CSV_FILE)).ok()
    });
    records.flat_map(|rows| rows.records).collect()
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
            .ensure_same(Occasion::Shard(&other)),
        None => Ok(()),
    }
}
