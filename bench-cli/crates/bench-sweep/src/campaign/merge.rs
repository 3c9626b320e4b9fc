//! Merges the shards of a sweep into one folder, as if a single machine had executed all runs.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use bench_analysis::Proof;
use bench_data::record::attempts::{Replaced, RetryReason, is_same_attempt};
use bench_data::record::csv_file::{CsvFile, Rows};
use bench_data::record::details::{self, SideTables};
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{RunRecord, csv_file};
use bench_data::spec::compatibility::differences;
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::shard::Shard;
use bench_data::spec::{Names, Node, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::text;

use super::sweep::{CSV_FILE, SHARDS_FOLDER, SweepResult};
use crate::store::attempts_table::{self, AttemptsTable};
use crate::store::code::Code;
use crate::store::folder::{add_details, files_in, relocate_log};
use crate::store::node_files;
use crate::store::origin::Origin;
use crate::store::resume::recorded;
use crate::store::sameness::Occasion;
use crate::store::spec_file::Extras;
use crate::store::spec_file::SpecToStore;
use crate::store::upgrade::{self, shards::infer_spec};
use crate::store::{Snapshot, replaced, series_names};

/// The result of merging shards.
#[derive(Clone, Debug)]
pub struct Merged {
    /// The merged sweep, with its records in grid order.
    pub sweep: SweepResult,
    /// The number of records dropped as duplicates of the same run.
    pub doubled: usize,
    /// The path and line number of each truncated last line. These lines are ignored.
    pub torn: Vec<(PathBuf, usize)>,
    /// The planned runs that none of the shards has recorded.
    pub missing: Vec<MissingRuns>,
    /// The number of distinct builds that the shards' `origin.toml` files name.
    pub builds: usize,
}

/// Planned runs that have no record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingRuns {
    /// The shard that should have executed the runs; `None` if the inputs do not agree on a shard count.
    pub shard: Option<Shard>,
    /// The names of the runs.
    pub runs: Vec<String>,
}

/// Lists the folders of a sweep's shards, sorted by name.
///
/// # Errors
/// If the shards cannot be listed, or none has started.
pub fn shards_in(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let shards = folder.join(SHARDS_FOLDER);
    let entries = fs::read_dir(&shards).with_context(|| {
        format!(
            "cannot read {}; name the folder of a sweep with shards, or the shards",
            shards.display()
        )
    })?;
    let mut paths = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<std::io::Result<Vec<PathBuf>>>()?;
    // A shard creates its folder shortly before its CSV. List the folder instead of calling `exists`, since
    // NFS may have cached that the CSV is missing.
    paths.retain(|path| files_in(path).iter().any(|file| file.ends_with(CSV_FILE)));
    paths.sort();
    ensure!(
        !paths.is_empty(),
        "no shard in {} has started",
        shards.display()
    );
    Ok(paths)
}

/// Merges `shards` into the folder `out`. Keeps the runs from an earlier merge, unless `replace` is set. Calls `warn` for
/// each `latencies.csv` or `routes.csv` that cannot be read completely.
///
/// # Errors
/// If the shards and `out` do not all belong to the same sweep and the same build of the user's node, or on
/// I/O errors.
pub fn merge(
    out: &Path,
    shards: &[PathBuf],
    replace: bool,
    mut warn: impl FnMut(&str),
) -> anyhow::Result<Merged> {
    let stored = Snapshot::read(out)?;
    let earlier_merge = (!replace).then_some(out);
    let inferred = infer_spec(shards.iter().map(PathBuf::as_path).chain(earlier_merge))?;
    let mut parts = Vec::new();
    for path in shards {
        parts.extend(SweepPart::read(path, out, inferred.as_ref())?);
    }
    // A shard that has not run since the sweep was extended has an outdated spec. Use the largest spec, and
    // the first one on a tie.
    let widest = parts.iter().rev().max_by_key(|part| part.spec.run_count());
    let mut widest = widest.context("none of the shards has started")?.clone();
    // If the sweep was extended after an earlier merge, only `out` may have the current spec.
    if !replace
        && let Some(merged) = stored.spec()?
        && merged.run_count() > widest.spec.run_count()
        && differences(&widest.spec, merged, true).is_empty()
    {
        widest.spec = merged.clone();
    }
    parts
        .iter()
        .try_for_each(|other| widest.ensure_compatible(other))?;
    let spec = widest.spec.clone();
    let grid = spec.runs()?;

    fs::create_dir_all(out).with_context(|| format!("cannot make the folder {}", out.display()))?;
    let parameters = ParameterColumns::of(&grid);
    let (mut csv, Rows { mut records, .. }) =
        CsvFile::open(&out.join(CSV_FILE), parameters.clone(), replace, true)?;
    // Other merges may have run until the CSV was locked.
    let stored = stored.read_again()?;
    upgrade::store(&stored, &mut csv, &mut records)?;
    let shard_records: Vec<RunRecord> =
        parts.iter().flat_map(|part| part.records.clone()).collect();
    let doubled = shard_records.len() - recorded(&shard_records).len();
    let mut earlier = Vec::new();
    if !records.is_empty() {
        let merged = SweepPart::from_records(&stored, records, inferred.as_ref())?;
        widest
            .ensure_compatible(&merged)
            .context("cannot merge into the existing rows ; give another --out")?;
        earlier = merged.records;
    }
    let mut replaced = Vec::new();
    for part in &parts {
        for mut attempt in part.stored.working_material().replaced()? {
            relocate_log(&mut attempt.record, &part.folder, out);
            replaced.push(attempt);
        }
    }
    let failed: Vec<RunRecord> = shard_records
        .iter()
        .chain(&earlier)
        .filter(|run| !run.is_ok())
        .cloned()
        .collect();
    let records = deduplicate(shard_records, earlier, &grid);
    let dropped = failed
        .into_iter()
        .filter(|failed| !records.iter().any(|kept| is_same_attempt(kept, failed)));
    replaced.extend(dropped.map(|record| Replaced {
        record,
        reason: RetryReason::Duplicate,
    }));
    if replace {
        replaced::remove(out)?;
    }
    replaced::store(out, replaced)?;
    let mut latencies = SideTables::open(out, parameters, replace)?;
    let damaged = parts.iter().filter(|part| part.has_unread_lines);
    let of_shards: Vec<String> = damaged
        .flat_map(|part| details::warnings(&part.folder, &part.records))
        .collect();
    of_shards
        .iter()
        .chain(latencies.warnings())
        .for_each(|warning| warn(warning));
    let mut extras = Extras::from(widest.stored.intact_description());
    // The first shard that has left the former date tells which rows had it.
    if let Some(dates) = &mut extras.dates {
        let changes = parts
            .iter()
            .filter_map(|part| part.stored.dates()?.changed_at);
        dates.changed_at = changes.min();
    }
    let earlier_attempts_table = if replace {
        None
    } else {
        AttemptsTable::with_plan(stored.attempts_table()?.cloned(), None)?
    };
    // The output folder may be one of the parts, so the lists are read first.
    let lists: Option<Vec<_>> = (parts.iter())
        .map(|part| part.stored.node_files().cloned())
        .collect();
    let content = SpecToStore {
        spec: &spec,
        extras: &extras,
        is_whole_grid: true,
        attempts_table: Some(&earlier_attempts_table.unwrap_or_default()),
        node_digest: None,
        has_converted_rows: true,
    };
    let mut stored = content.write(stored)?;
    let origins: Vec<&Origin> = parts
        .iter()
        .filter_map(|part| part.origin.as_ref())
        .collect();
    if let Some(origin) = origins
        .iter()
        .find(|origin| origin.key.is_some())
        .or(origins.first())
    {
        let list = lists.into_iter().flatten().reduce(|mut all, more| {
            all.include(more);
            all
        });
        stored = Origin {
            shard: None,
            is_whole: false,
            files: None,
            ..(*origin).clone()
        }
        .write(stored)?;
        if let Some(list) = list {
            stored = node_files::write(stored, &list)?;
        }
    }
    latencies.rewrite(&records)?;
    csv.rewrite(&records)?;
    stored = stored.with_other_files_changed();
    for part in &parts {
        // The rows tell whether a short run has only lacked time.
        let rows = part.stored.rows().unwrap_or_default();
        let earlier = part.stored.runs_with_grid(Some(&part.spec), rows);
        if Proof::new(&earlier)
            .failures()
            .iter()
            .any(|failure| !failure.attempt.is_row())
        {
            stored = attempts_table::inherit(stored, &earlier, &part.folder)?;
        }
    }
    let runs = stored.runs_with_grid(Some(&spec), &records);
    attempts_table::write(stored, &runs)?;
    let missing = missing(&spec, &grid, &records, shard_count(&parts))?;
    let builds = origins
        .iter()
        .map(|origin| &origin.build)
        .collect::<HashSet<_>>()
        .len();
    let torn = parts
        .iter()
        .filter_map(|part| Some((part.folder.join(CSV_FILE), part.torn_line?)))
        .collect();
    let sweep = SweepResult {
        spec,
        records,
        planned: grid.len(),
        stopped: !missing.is_empty(),
    };
    Ok(Merged {
        sweep,
        doubled,
        torn,
        missing,
        builds,
    })
}

/// Returns whether a `sweep.csv` has a complete header line. The header is written with the first record.
fn has_header(csv: &str) -> bool {
    csv.contains('\n')
}

/// The contents of one shard's folder, or of an earlier merge.
#[derive(Clone)]
struct SweepPart {
    folder: PathBuf,
    stored: Arc<Snapshot>,
    spec: SweepSpec,
    /// `None` if the folder has no `origin.toml`.
    origin: Option<Origin>,
    records: Vec<RunRecord>,
    torn_line: Option<usize>,
    /// Whether `latencies.csv` or `routes.csv` has lines that cannot be read.
    has_unread_lines: bool,
}

impl SweepPart {
    /// Reads a shard, and makes its log paths relative to `out`. Uses `inferred` if the shard has no
    /// `sweep.toml`. Returns `None` if the shard stopped before writing either a spec or a record.
    fn read(
        folder: &Path,
        out: &Path,
        inferred: Option<&SweepSpec>,
    ) -> anyhow::Result<Option<SweepPart>> {
        let stored = Snapshot::read(folder)?;
        let csv = folder.join(CSV_FILE);
        let text = text::read_appended(&csv).with_context(|| {
            format!(
                "cannot read {}: is that the folder of a shard?",
                csv.display()
            )
        })?;
        let Rows {
            mut records,
            torn_line,
            ..
        } = match has_header(&text) {
            true => csv_file::read(&csv)?,
            false if stored.spec()?.is_none() => return Ok(None),
            false => Rows {
                torn_line: (!text.is_empty()).then_some(1),
                ..Rows::default()
            },
        };
        records
            .iter_mut()
            .for_each(|record| relocate_log(record, folder, out));
        Ok(Some(SweepPart {
            torn_line,
            ..SweepPart::from_records(&stored, records, inferred)?
        }))
    }

    /// Creates a part from records that have already been read from the `stored` folder.
    fn from_records(
        stored: &Snapshot,
        mut records: Vec<RunRecord>,
        inferred: Option<&SweepSpec>,
    ) -> anyhow::Result<SweepPart> {
        let folder = stored.path();
        let spec = stored.spec()?.or(inferred).cloned().with_context(|| {
            format!(
                "{} has no {SPEC_FILE}, and the sweep cannot be inferred from its runs",
                folder.display()
            )
        })?;
        let origin = stored.origin()?.cloned();
        upgrade::rows(stored.format(), &mut records);
        series_names::apply(&mut records, &spec);
        let has_unread_lines = add_details(&mut records, stored) > 0;
        Ok(SweepPart {
            folder: folder.to_owned(),
            stored: stored.share(),
            spec,
            origin,
            records,
            torn_line: None,
            has_unread_lines,
        })
    }

    fn start_date(&self) -> StartDate {
        self.stored.dates().unwrap_or_default().current
    }

    /// Fails if `other` belongs to a different sweep or build. A smaller sweep is accepted if `self` extends
    /// it.
    fn ensure_compatible(&self, other: &SweepPart) -> anyhow::Result<()> {
        let is_smaller = other.spec.run_count() < self.spec.run_count();
        let mut differing = differences(&other.spec, &self.spec, is_smaller);
        let (stored, own) = (other.start_date(), self.start_date());
        // Shards that begin on different days cannot agree on a date that follows the calendar.
        if stored != own
            && !StartDate::follows_calendar(self.spec.first_run()?.settings.workload)
            && self.spec.engine == EngineKind::Simulated
            && self.spec.node != Node::Bundled
        {
            differing.push(("start_date", stored.to_string(), own.to_string()));
        }
        let differing: Vec<String> = differing
            .iter()
            .map(|(name, stored, own)| format!("{name}: {stored} and not {own}"))
            .collect();
        if !differing.is_empty() {
            bail!(
                "{} belongs to another sweep than {}:\n  {}",
                other.folder.display(),
                self.folder.display(),
                differing.join("\n  ")
            );
        }
        if self.spec.node == Node::Bundled {
            return Ok(());
        }
        // If that is unknown, the merged sweep has no list either, and so vouches for no code.
        let sameness = Code::read(&self.stored).compare(&Code::read(&other.stored));
        sameness.ensure_not_other(Occasion::Merging(&self.folder, &other.folder))
    }
}

/// Returns the shard count that all parts agree on; `None` if they disagree or a part is not a shard.
fn shard_count(parts: &[SweepPart]) -> Option<u32> {
    let mut counts = parts
        .iter()
        .map(|part| part.origin.as_ref()?.shard.map(Shard::count));
    let first = counts.next()??;
    counts.all(|count| count == Some(first)).then_some(first)
}

/// Removes duplicate records of the same run. A successful record is preferred to a failed one, then a
/// shard's record to one from an earlier merge, and then the earliest. The result is in the order of `grid`,
/// followed by any records that are no longer in the grid.
fn deduplicate(
    shards: Vec<RunRecord>,
    earlier: Vec<RunRecord>,
    grid: &[RunSpec],
) -> Vec<RunRecord> {
    let shards = shards.into_iter().map(|record| (false, record));
    let mut all: Vec<_> = shards
        .chain(earlier.into_iter().map(|record| (true, record)))
        .collect();
    all.sort_by_key(|(is_earlier, record)| {
        (!record.is_ok(), *is_earlier, record.measured.started_at)
    });
    let mut best = HashMap::new();
    for (_, record) in all {
        best.entry(record.run.identity()).or_insert(record);
    }
    let mut records: Vec<RunRecord> = grid
        .iter()
        .filter_map(|run| best.remove(&run.identity()))
        .collect();
    let mut others: Vec<RunRecord> = best.into_values().collect();
    others.sort_by_key(|record| {
        (
            record.measured.started_at,
            record.run.repetition,
            record.run.seed,
        )
    });
    records.extend(others);
    records
}

/// Lists the runs of `grid` that have no record, grouped by shard if the shard `count` is known.
fn missing(
    spec: &SweepSpec,
    grid: &[RunSpec],
    records: &[RunRecord],
    count: Option<u32>,
) -> anyhow::Result<Vec<MissingRuns>> {
    let stored = recorded(records);
    let names = Names::among(grid);
    let mut missing = match count {
        None => vec![MissingRuns {
            shard: None,
            runs: unrecorded(grid, &stored, &names),
        }],
        Some(count) => spec
            .shards(count)?
            .into_iter()
            .map(|(shard, runs)| MissingRuns {
                shard: Some(shard),
                runs: unrecorded(&runs, &stored, &names),
            })
            .collect(),
    };
    missing.retain(|missing| !missing.runs.is_empty());
    Ok(missing)
}

/// Names those of `runs` that have no `stored` record.
fn unrecorded(
    runs: &[RunSpec],
    stored: &HashMap<RunSpec, &RunRecord>,
    names: &Names,
) -> Vec<String> {
    runs.iter()
        .filter(|run| !stored.contains_key(&run.identity()))
        .map(|run| names.run(run))
        .collect()
}
