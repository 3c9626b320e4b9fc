//! Polls the shards' CSV files for new records.

use std::collections::HashSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use bench_data::record::{RunRecord, csv_file};
use bench_data::spec::RunSpec;
use bench_data::spec::shard::Shard;

use crate::campaign::sweep::CSV_FILE;
use crate::store::folder::{files_in, shard_folder};

/// A poller for the shards' CSV files. Rereads a file only if its length has changed.
#[derive(Debug)]
pub(super) struct ShardRows {
    files: Vec<(PathBuf, u64)>,
    /// The runs returned so far. The attempt count distinguishes a retry from the failed run that it
    /// replaces.
    seen: HashSet<(RunSpec, u32)>,
}

impl ShardRows {
    /// Creates a poller for the sweep in `folder`, without reading anything yet.
    pub(super) fn new(folder: &Path, shards: u32) -> ShardRows {
        let csv = |shard| shard_folder(folder, shard).join(CSV_FILE);
        ShardRows {
            files: Shard::all(shards).map(|shard| (csv(shard), 0)).collect(),
            seen: HashSet::new(),
        }
    }

    /// Returns the records added since the last call. Skips unreadable files: either a shard is still writing
    /// them, or [`merge`](crate::campaign::merge) will report the error.
    pub(super) fn new_rows(&mut self) -> Vec<RunRecord> {
        let mut new = Vec::new();
        for (csv, length) in &mut self.files {
            let Some(now) = length_of(csv).filter(|now| now != length) else {
                continue;
            };
            match csv_file::read(csv) {
                Ok(rows) => {
                    *length = now;
                    new.extend(rows.records);
                }
                Err(error) => log::debug!("{} is skipped: {error:#}", csv.display()),
            }
        }
        new.retain(|record| {
            self.seen
                .insert((record.run.identity(), record.measured.attempts))
        });
        new
    }
}

/// Returns the current length of a file. NFS caches lengths and missing files, so this lists the folder and
/// opens the file, both of which revalidate the cache.
fn length_of(csv: &Path) -> Option<u64> {
    if !csv.exists() {
        files_in(csv.parent()?);
    }
    Some(File::open(csv).ok()?.metadata().ok()?.len())
}
