//! Keeps a patch for each configuration, so that `plot` needs no source.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_test::source::{ChangedFile, Source, relative};

use super::PATCHES;
use crate::record::RunRecord;
use crate::spec::RunSpec;
use crate::spec::names::plain_name;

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
