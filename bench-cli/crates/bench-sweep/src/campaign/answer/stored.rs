//! Reads what has followed a grid, and keeps a patch for each configuration, so that `plot` needs no source.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_test::options::usage::PROGRAM;
use bench_test::source::{ChangedFile, Source, relative};

use super::manifest::{Confirmed, Manifest};
use super::{PARTITIONS, PATCHES, SEARCH};
use crate::analysis::conclusions::{Confirmation, FollowUp, Partitioned};
use crate::campaign::sweep::folder;
use crate::campaign::tune;
use crate::record::RunRecord;
use crate::spec::names::plain_name;
use crate::spec::{Limits, RunSpec, SweepSpec};

/// Reads what has followed the `grid` of the sweep in `directory`.
///
/// # Errors
/// If one of its files is damaged.
pub fn read(directory: &Path, spec: &SweepSpec, grid: &[RunRecord]) -> anyhow::Result<FollowUp> {
    let manifest = Manifest::read(directory)?.unwrap_or_else(|| from_checks(directory, spec, grid));
    let runs = |folder: &Path| -> anyhow::Result<Vec<RunRecord>> {
        let mut records = folder::records_in(folder)?;
        folder::label(&mut records, spec);
        Ok(records)
    };
    let mut further = runs(&directory.join(SEARCH))?;
    // After the patch, the grid has the recommended value too.
    let known: HashSet<RunSpec> = grid.iter().map(|record| record.run.identity()).collect();
    further.retain(|record| !known.contains(&record.run.identity()));
    for check in tune::check_folders(&directory.join(SEARCH)) {
        further.extend(runs(&check)?);
    }
    let confirmation = |Confirmed { check, scenario, limits }| {
        anyhow::Ok(Confirmation { goal: limits.goal(), scenario, runs: runs(&directory.join(check))? })
    };
    let partitioned = |record: RunRecord| {
        let sweep = SweepSpec::like(Some(spec), &[&record.run])?;
        Some(Partitioned {
            command: sweep.seeded_test_command(PROGRAM, &Limits::default(), record.run.seed)?,
            record,
        })
    };
    let here = directory.canonicalize().unwrap_or_default();
    let source =
        manifest.source.map(|source| directory.join(source).canonicalize().unwrap_or_else(|_| here.clone()));
    Ok(FollowUp {
        further,
        confirmations: manifest.confirmed.into_iter().map(confirmation).collect::<Result<_, _>>()?,
        partitioned: runs(&directory.join(PARTITIONS))?.into_iter().filter_map(partitioned).collect(),
        own: folder::build_in(directory).own_values(),
        tuned: manifest.tuned.as_ref().map(Limits::goal),
        folder_from_source: source.as_ref().map(|source| relative(&here, source)),
        source,
    })
}

/// Derives the manifest of a search that has none from the verdicts of its checks.
fn from_checks(directory: &Path, spec: &SweepSpec, searched: &[RunRecord]) -> Manifest {
    let Some(&limits) = spec.limits.first() else { return Manifest::default() };
    let checks = tune::stored_checks(directory, searched, limits);
    let confirmed = checks.iter().filter(|check| check.is_confirmed);
    Manifest {
        tuned: (!checks.is_empty()).then_some(limits),
        confirmed: confirmed
            .map(|check| Confirmed { check: (&check.folder).into(), scenario: String::new(), limits })
            .collect(),
        ..Manifest::default()
    }
}

/// Returns the file with the patch that gives the source the values of `run`.
pub fn patch_file(directory: &Path, run: &RunSpec) -> PathBuf {
    let values =
        run.values().iter().map(|(name, value)| format!("{name}-{value}")).collect::<Vec<_>>().join("-");
    let name = match plain_name(&values) {
        name if name == values.to_lowercase() => name,
        altered => format!("{altered}-{:08x}", crc32fast::hash(values.as_bytes())),
    };
    directory.join(PATCHES).join(format!("{name}.patch"))
}

/// Writes the patch of each configuration in `records`.
pub(super) fn write_patches<'a>(
    directory: &Path,
    source: &Source,
    records: impl Iterator<Item = &'a RunRecord>,
) -> anyhow::Result<()> {
    let files: BTreeMap<_, _> =
        records.map(|record| (patch_file(directory, &record.run), &record.run)).collect();
    let base = source.patch_base()?;
    for (file, run) in files {
        let patch = unified_diff(&source.changed_files(&run.values())?, &base)?;
        let written = fs::create_dir_all(directory.join(PATCHES)).and_then(|()| fs::write(&file, patch));
        written.with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(())
}

/// Formats a patch for `git apply` in the folder `base`.
fn unified_diff(files: &[ChangedFile<'_>], base: &Path) -> std::io::Result<Vec<u8>> {
    let mut patch = Vec::new();
    for ChangedFile { path, old, new } in files {
        patch.extend(format!("--- a/{0}\n+++ b/{0}\n", relative(path, base).display()).bytes());
        similar::TextDiff::from_lines(*old, &new[..]).unified_diff().to_writer(&mut patch)?;
    }
    Ok(patch)
}
