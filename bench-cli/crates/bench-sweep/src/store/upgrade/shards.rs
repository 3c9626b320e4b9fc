//! Shards that have no `sweep.toml`.

use std::path::Path;

use bench_data::record::csv_file::{self, CSV_FILE};
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::text;

use crate::store::Snapshot;
use crate::store::resume::ensure_records_match;

/// Infers the spec of a sweep from the rows of those `folders` that have none.
pub(crate) fn infer_spec<'a>(
    folders: impl Iterator<Item = &'a Path>,
) -> anyhow::Result<Option<SweepSpec>> {
    let mut records = Vec::new();
    for folder in folders {
        let csv = folder.join(CSV_FILE);
        if Snapshot::read(folder)?.spec()?.is_none()
            && text::read_lossy(&csv).is_ok_and(|text| text.contains('\n'))
        {
            records.extend(csv_file::read(&csv)?.records);
        }
    }
    let runs: Vec<&RunSpec> = records.iter().map(|record| &record.run).collect();
    let Some(mut spec) = SweepSpec::like(None, &runs) else {
        return Ok(None);
    };
    spec.grid.repetitions = runs.iter().map(|run| run.repetition).max().unwrap_or(1);
    spec.seed = runs
        .iter()
        .filter_map(|run| run.seed)
        .min()
        .unwrap_or(spec.seed);
    ensure_records_match(&records, &spec)?;
    Ok(Some(spec))
}
