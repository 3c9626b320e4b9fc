//! Records which runs were asked for when a sweep was extended.
//!
//! `sweep.toml` covers every run in the folder. After a command that adds other timeouts with more
//! repetitions, it therefore also has runs that no command asked for. `extension.toml` then holds the part of
//! the grid that must be complete for the sweep to be finished.

use std::path::Path;
use std::{fs, io};

use anyhow::{Context as _, anyhow};

use super::folder::{self, EXTENSION_FILE};
use super::resume;
use crate::analysis::runs::RunCount;
use crate::record::RunRecord;
use crate::spec::SweepSpec;
use crate::spec::file::SpecFile;

/// Reads the extension of the sweep in `directory`. Returns `None` if all runs of `sweep.toml` were asked for.
///
/// # Errors
/// If the file exists but does not describe a sweep.
pub fn read(directory: &Path) -> anyhow::Result<Option<SweepSpec>> {
    folder::read_spec(&directory.join(EXTENSION_FILE)).map_err(|error| {
        anyhow!(
            "{}\nRestore that file, or delete it to ask for all runs of sweep.toml",
            format!("{error:#}").trim_end()
        )
    })
}

/// Counts the runs of `spec` that have not ended.
///
/// # Errors
/// As [`SweepSpec::runs`].
pub fn missing_runs(spec: &SweepSpec, records: &[RunRecord]) -> anyhow::Result<usize> {
    let ended = resume::ended_runs(records, false);
    Ok(spec
        .runs()?
        .iter()
        .filter(|run| !ended.contains_key(&run.identity()))
        .count())
}

/// Counts the runs of a sweep that lacks some of those that were asked for.
pub(crate) fn unfinished(
    spec: &SweepSpec,
    extension: Option<&SweepSpec>,
    records: &[RunRecord],
) -> anyhow::Result<Option<RunCount>> {
    let missing = missing_runs(extension.unwrap_or(spec), records)?;
    if missing == 0 {
        return Ok(None);
    }
    let done = spec.run_count() - missing_runs(spec, records)?;
    Ok(Some(RunCount {
        done,
        planned: done + missing,
    }))
}

/// Returns the extension after a command that asks for `wanted`. It includes the previous request if that is
/// unfinished. `whole` is the new content of `sweep.toml`; call this before it is written.
pub(crate) fn after(
    directory: &Path,
    (wanted, whole): (SweepSpec, &SweepSpec),
    records: &[RunRecord],
) -> anyhow::Result<Option<SweepSpec>> {
    let is_part = |spec: &SweepSpec| spec.run_count() < whole.run_count();
    if !is_part(&wanted) {
        return Ok(None);
    }
    let asked = match read(directory)?.or(folder::spec_in(directory)?) {
        Some(previous) if missing_runs(&previous, records)? > 0 => {
            resume::covering(&previous, wanted)
        }
        _ => wanted,
    };
    Ok(Some(asked).filter(is_part))
}

/// Writes the extension, or removes it. Call this before `sweep.toml` grows: a process that is killed in between then
/// leaves no plan with runs that nobody has asked for.
pub(crate) fn replace(directory: &Path, extension: Option<&SweepSpec>) -> anyhow::Result<()> {
    let path = directory.join(EXTENSION_FILE);
    let Some(extension) = extension else {
        return match fs::remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.with_context(|| format!("cannot remove {}", path.display())),
        };
    };

    let heading =
        "# The runs with which this sweep was last extended; sweep.toml has all its values.";
    let text = format!("{heading}\n{}", SpecFile::from(extension).to_toml()?);
    folder::replace_file(&path, &text)
}
