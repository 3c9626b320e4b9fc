//! The rows of all shards, as they come.

use std::collections::HashSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use crate::campaign::sweep::CSV_FILE;
use crate::campaign::sweep::folder::{files_in, shard_folder};
use crate::record::{RunRecord, csv_file};
use crate::spec::RunSpec;
use crate::spec::shard::Shard;

/// Reads a shard's file only if its length has changed.
#[derive(Debug)]
pub(super) struct ShardRows {
    files: Vec<(PathBuf, u64)>,
    /// A run that is repeated since it failed has another number of attempts.
    seen: HashSet<(RunSpec, u32)>,
}

impl ShardRows {
    /// Those of a sweep in `folder` with so many shards; none is read yet.
    pub(super) fn new(folder: &Path, shards: u32) -> ShardRows {
        let csv = |shard| shard_folder(folder, shard).join(CSV_FILE);
        ShardRows { files: Shard::all(shards).map(|shard| (csv(shard), 0)).collect(), seen: HashSet::new() }
    }

    /// The rows that have come since the last call. A file that cannot be read is one that a shard is just
    /// writing, or that [`merge`](crate::campaign::merge) will complain about.
    pub(super) fn new_rows(&mut self) -> Vec<RunRecord> {
        let mut new = Vec::new();
        for (csv, length) in &mut self.files {
            let Some(now) = length_of(csv).filter(|now| now != length) else { continue };
            if let Ok(rows) = csv_file::read(csv) {
                *length = now;
                new.extend(rows.records);
            }
        }
        new.retain(|record| self.seen.insert((record.run.identity(), record.measured.attempts)));
        new
    }
}

/// The length of a file now. NFS remembers for a while that there was none, and how long it was. It asks its
/// server again when a folder is listed, or a file is opened.
fn length_of(csv: &Path) -> Option<u64> {
    if !csv.exists() {
        files_in(csv.parent()?);
    }
    Some(File::open(csv).ok()?.metadata().ok()?.len())
}
