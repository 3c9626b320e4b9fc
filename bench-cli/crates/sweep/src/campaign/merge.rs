//! Puts the shards of a sweep together: a folder like that of a sweep on one machine.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use bench_test::text;

use super::sweep::folder::{add_distributions, files_in, label, spec_in, write_spec};
use super::sweep::origin::Origin;
use super::sweep::{
    CSV_FILE, SHARDS_FOLDER, SweepResult, differences, recorded, refuse_other_records, refuse_rebuilt,
};
use crate::record::csv_file::{CsvFile, Rows};
use crate::record::distribution::{LATENCIES_FILE, LatencyFile};
use crate::record::parameter_columns::ParameterColumns;
use crate::record::{RunRecord, csv_file};
use crate::spec::file::SPEC_FILE;
use crate::spec::shard::Shard;
use crate::spec::{Names, Node, RunSpec, SweepSpec};

/// A sweep that was put together from its shards.
#[derive(Clone, Debug)]
pub struct Merged {
    /// The sweep, with its records in the order in which one machine would have made them.
    pub sweep: SweepResult,
    /// How many records were left out since another one is of the same run.
    pub doubled: usize,
    /// Files with a last line that was cut off in the writing, and its number; the line is not a record.
    pub torn: Vec<(PathBuf, usize)>,
    /// The runs that no shard has.
    pub missing: Vec<Missing>,
    /// How many builds of bench-cli made the records, as far as they are known.
    pub builds: usize,
}

/// Runs without a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// The shard that has them; `None` if the shards are not all of one division.
    pub shard: Option<Shard>,
    /// Their names.
    pub runs: Vec<String>,
}

/// The shards in the folder of a sweep, by name.
///
/// # Errors
/// If the folder has none.
pub fn shards_in(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let shards = folder.join(SHARDS_FOLDER);
    let entries = fs::read_dir(&shards).with_context(|| {
        format!("cannot read {}; name the folder of a sweep with shards, or the shards", shards.display())
    })?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<PathBuf>>>()?;
    // A shard makes its folder a moment before its records' file.
    // On NFS, the list is newer than what is remembered of its files.
    paths.retain(|path| files_in(path).iter().any(|file| file.ends_with(CSV_FILE)));
    paths.sort();
    ensure!(!paths.is_empty(), "no shard in {} has started", shards.display());
    Ok(paths)
}

/// Puts `shards` together in the folder `out`. Runs that `out` has from an earlier merge stay, unless
/// `replace` says otherwise.
///
/// # Errors
/// If a shard is of another sweep than the first or another build of the user's node, `out` is, or something
/// cannot be read or written.
pub fn merge(out: &Path, shards: &[PathBuf], replace: bool) -> anyhow::Result<Merged> {
    let described =
        described(shards.iter().map(PathBuf::as_path).chain([out].into_iter().filter(|_| !replace)))?;
    let mut parts = Vec::new();
    for path in shards {
        parts.extend(SweepPart::read(path, out, described.as_ref())?);
    }
    // Some shards may have had no run since the sweep was extended. Of equal ones, the first one counts.
    let widest = parts.iter().rev().max_by_key(|part| part.spec.run_count());
    let mut widest = widest.context("none of the shards has started")?.clone();
    // All may have had none, if it was extended after an earlier merge.
    if !replace
        && let Some(there) = spec_in(out)?
        && there.run_count() > widest.spec.run_count()
        && differences(&widest.spec, &there, true).is_empty()
    {
        widest.spec = there;
    }
    parts.iter().try_for_each(|other| widest.refuse_other(other))?;
    let spec = widest.spec.clone();
    let plan = spec.runs()?;

    fs::create_dir_all(out).with_context(|| format!("cannot make the folder {}", out.display()))?;
    let parameters = ParameterColumns::of(&plan);
    let (mut csv, Rows { records, .. }) =
        CsvFile::open(&out.join(CSV_FILE), parameters.clone(), replace, true)?;
    let of_shards: Vec<RunRecord> = parts.iter().flat_map(|part| part.records.clone()).collect();
    let doubled = of_shards.len() - recorded(&of_shards).len();
    let mut earlier = Vec::new();
    if !records.is_empty() {
        let there = SweepPart::of_records(out, records, described.as_ref())?;
        widest
            .refuse_other(&there)
            .context("cannot add to the rows that are there, which --force would replace")?;
        earlier = there.records;
    }
    let records = best(of_shards, earlier, &plan);
    write_spec(out, &spec, true)?;
    let origins: Vec<&Origin> = parts.iter().filter_map(|part| part.origin.as_ref()).collect();
    // Those of earlier versions say less.
    if let Some(origin) = origins.iter().find(|origin| origin.node.is_some()).or(origins.first()) {
        Origin { shard: None, ..(*origin).clone() }.write(out)?;
    }
    csv.rewrite(&records)?;
    LatencyFile::open(out, parameters, true)
        .and_then(|mut latencies| latencies.append(&records))
        .with_context(|| format!("cannot write {}", out.join(LATENCIES_FILE).display()))?;
    let missing = missing(&spec, &plan, &records, division(&parts))?;
    let builds = origins.iter().map(|origin| &origin.build).collect::<HashSet<_>>().len();
    let torn = parts.iter().filter_map(|part| Some((part.folder.join(CSV_FILE), part.torn_line?))).collect();
    let sweep = SweepResult { spec, records, planned: plan.len(), stopped: !missing.is_empty() };
    Ok(Merged { sweep, doubled, torn, missing, builds })
}

/// The description of the sweep in `folders` that have none, since an early version made them. It follows
/// from all of their runs.
fn described<'a>(folders: impl Iterator<Item = &'a Path>) -> anyhow::Result<Option<SweepSpec>> {
    let mut records = Vec::new();
    for folder in folders {
        let csv = folder.join(CSV_FILE);
        if spec_in(folder)?.is_none() && text::read(&csv).is_ok_and(|text| has_begun(&text)) {
            records.extend(csv_file::read(&csv)?.records);
        }
    }
    let runs: Vec<&RunSpec> = records.iter().map(|record| &record.run).collect();
    let Some(mut spec) = SweepSpec::like(None, &runs) else { return Ok(None) };
    spec.grid.repetitions = runs.iter().map(|run| run.repetition).max().unwrap_or(1);
    spec.seed = runs.iter().filter_map(|run| run.seed).min().unwrap_or(spec.seed);
    refuse_other_records(&records, &spec)?;
    Ok(Some(spec))
}

/// Whether a `sweep.csv` has more than a part of its first line, which is written along with the first
/// record.
fn has_begun(csv: &str) -> bool {
    csv.contains('\n')
}

/// A folder with a part of a sweep.
#[derive(Clone)]
struct SweepPart {
    folder: PathBuf,
    spec: SweepSpec,
    /// None of a sweep that was not divided.
    origin: Option<Origin>,
    records: Vec<RunRecord>,
    torn_line: Option<usize>,
}

impl SweepPart {
    /// Reads a shard; `None` if it was stopped before it could say what it is. Its logs are named relative to
    /// `out`. If it has no description, it is of the sweep `described`.
    fn read(folder: &Path, out: &Path, described: Option<&SweepSpec>) -> anyhow::Result<Option<SweepPart>> {
        let csv = folder.join(CSV_FILE);
        let text = text::read(&csv)
            .with_context(|| format!("cannot read {}: is that the folder of a shard?", csv.display()))?;
        let Rows { mut records, torn_line, .. } = match has_begun(&text) {
            true => csv_file::read(&csv)?,
            false if spec_in(folder)?.is_none() => return Ok(None),
            false => Rows { torn_line: (!text.is_empty()).then_some(1), ..Rows::default() },
        };
        records.iter_mut().for_each(|record| relocate_log(record, folder, out));
        Ok(Some(SweepPart { torn_line, ..SweepPart::of_records(folder, records, described)? }))
    }

    /// A folder whose records are known.
    fn of_records(
        folder: &Path,
        mut records: Vec<RunRecord>,
        described: Option<&SweepSpec>,
    ) -> anyhow::Result<SweepPart> {
        let spec = spec_in(folder)?.or_else(|| described.cloned()).with_context(|| {
            format!("{} has no {SPEC_FILE}, and its runs do not say how others are made", folder.display())
        })?;
        let origin = Origin::read(folder)?;
        label(&mut records, &spec);
        add_distributions(&mut records, folder);
        Ok(SweepPart { folder: folder.to_owned(), spec, origin, records, torn_line: None })
    }

    /// Refuses a part of another sweep or another build, by name. A smaller one may have been extended.
    fn refuse_other(&self, other: &SweepPart) -> anyhow::Result<()> {
        let is_smaller = other.spec.run_count() < self.spec.run_count();
        let differing = differences(&other.spec, &self.spec, is_smaller);
        let differing: Vec<String> =
            differing.iter().map(|(name, there, own)| format!("{name}: {there} and not {own}")).collect();
        if !differing.is_empty() {
            bail!(
                "{} belongs to another sweep than {}:\n  {}",
                other.folder.display(),
                self.folder.display(),
                differing.join("\n  ")
            );
        }
        let Node::Program(program) = &self.spec.node else { return Ok(()) };
        let is_same = self.origin.as_ref().zip(other.origin.as_ref());
        let is_same = is_same.and_then(|(own, other)| own.has_same_node(other)).unwrap_or_else(|| {
            // A program that was not modified since has only one build.
            [self, other].iter().all(|part| refuse_rebuilt(program, &part.records, false).is_ok())
        });
        ensure!(
            is_same,
            "{} may be of another build of {} than {}; runs of two builds are not one sweep",
            other.folder.display(),
            program.display(),
            self.folder.display()
        );
        Ok(())
    }
}

/// The division that all parts are of; `None` if there are several, or a part is not a shard.
fn division(parts: &[SweepPart]) -> Option<u32> {
    let mut counts = parts.iter().map(|part| part.origin.as_ref()?.shard.map(Shard::count));
    let first = counts.next()??;
    counts.all(|count| count == Some(first)).then_some(first)
}

/// Names a record's log relative to `out`, or absolutely if it is elsewhere.
fn relocate_log(record: &mut RunRecord, folder: &Path, out: &Path) {
    if record.measured.log.is_empty() {
        return;
    }
    let log = folder.join(&record.measured.log);
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let log = absolute(&log);
    record.measured.log = log.strip_prefix(absolute(out)).unwrap_or(&log).display().to_string();
}

/// One record of each run: ok ones come first, then those of shards, then those that began first. They are in
/// the order of `plan`, followed by those of an earlier extent of the sweep.
fn best(shards: Vec<RunRecord>, earlier: Vec<RunRecord>, plan: &[RunSpec]) -> Vec<RunRecord> {
    let shards = shards.into_iter().map(|record| (false, record));
    let mut all: Vec<_> = shards.chain(earlier.into_iter().map(|record| (true, record))).collect();
    all.sort_by_key(|(is_earlier, record)| (!record.is_ok(), *is_earlier, record.measured.started_at));
    let mut best = HashMap::new();
    for (_, record) in all {
        best.entry(record.run.identity()).or_insert(record);
    }
    let mut records: Vec<RunRecord> = plan.iter().filter_map(|run| best.remove(&run.identity())).collect();
    let mut others: Vec<RunRecord> = best.into_values().collect();
    others.sort_by_key(|record| (record.measured.started_at, record.run.repetition, record.run.seed));
    records.extend(others);
    records
}

/// The runs of `plan` without a record, for each shard if there are `count`.
fn missing(
    spec: &SweepSpec,
    plan: &[RunSpec],
    records: &[RunRecord],
    count: Option<u32>,
) -> anyhow::Result<Vec<Missing>> {
    let there = recorded(records);
    let names = Names::among(plan);
    let name = |runs: &[RunSpec]| -> Vec<String> {
        runs.iter().filter(|run| !there.contains_key(&run.identity())).map(|run| names.run(run)).collect()
    };
    let mut missing = match count {
        None => vec![Missing { shard: None, runs: name(plan) }],
        Some(count) => spec
            .shards(count)?
            .into_iter()
            .map(|(shard, runs)| Missing { shard: Some(shard), runs: name(&runs) })
            .collect(),
    };
    missing.retain(|missing| !missing.runs.is_empty());
    Ok(missing)
}
