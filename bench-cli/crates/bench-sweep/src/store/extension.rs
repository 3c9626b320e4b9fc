//! Records which runs were asked for when a sweep was extended.
//!
//! `sweep.toml` covers every run in the folder. After a command that adds other timeouts with more
//! repetitions, it therefore also has runs that no command asked for. `extension.toml` then holds the part of
//! the grid that must be complete for the sweep to be finished.

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::{fs, io};

use anyhow::{Context as _, anyhow};

use super::folder::{self, EXTENSION_FILE};
use super::resume;
use crate::analysis::runs::RunCount;
use crate::record::RunRecord;
use crate::spec::compatibility::covering;
use crate::spec::file::SpecFile;
use crate::spec::run::ConfigurationId;
use crate::spec::{RunSpec, SweepSpec};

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
        Some(previous) if missing_runs(&previous, records)? > 0 => joined(previous, wanted),
        _ => wanted,
    };
    Ok(Some(asked).filter(is_part))
}

/// Joins an unfinished plan with a further request.
fn joined(mut unfinished: SweepSpec, wanted: SweepSpec) -> SweepSpec {
    // A sample that has the configurations of two others has most of the grid, which nobody has asked for.
    if unfinished.grid.sample.is_some() && unfinished.grid.axes != wanted.grid.axes {
        unfinished.grid.repetitions = unfinished.grid.repetitions.max(wanted.grid.repetitions);
        return unfinished;
    }
    covering(&unfinished, wanted)
}

/// Returns the `--runs` that the sweep in `directory` supplies to a command that has none. That is the number of its
/// plan, or more if every measured configuration has more.
pub(super) fn default_runs(
    directory: &Path,
    whole: &SweepSpec,
    plan: &SweepSpec,
) -> anyhow::Result<u32> {
    let runs_by_configuration = runs_by_configuration(directory)?;

    // `sweep.toml` has the largest number of any command. If no run has reached it, no later command has lowered it.
    let largest = whole.grid.repetitions;
    if runs_by_configuration.values().all(|&runs| runs < largest) {
        return Ok(largest);
    }
    let fewest = runs_by_configuration.into_values().fold(largest, u32::min);
    Ok(fewest.max(plan.grid.repetitions))
}

/// What a command has typed about the grid.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct TypedGrid {
    /// The names of the parameters whose values it lists.
    pub parameters: Vec<String>,
    pub runs: Option<u32>,
}

/// Narrows `spec` to the runs that some command has asked for, and returns those of them that lie outside its grid.
///
/// `sweep.toml` combines the values and repetitions of all commands, so it can have runs that nobody wants. A command
/// that lists no new values therefore gets the grid of the plan. The returned runs are those that were made before.
/// With a typed `--runs`, they are that many runs of each measured configuration.
///
/// # Errors
/// If the sweep cannot be read.
#[doc(hidden)]
pub fn keep_to_plan(
    directory: &Path,
    spec: &mut SweepSpec,
    typed: &TypedGrid,
) -> anyhow::Result<Vec<RunSpec>> {
    let (Some(plan), Some(mut whole)) = (read(directory)?, folder::spec_in(directory)?) else {
        return Ok(Vec::new());
    };
    let planned: HashSet<_> = plan.runs()?.iter().map(RunSpec::configuration).collect();

    let lists_more_than_plan = whole.grid.axes.iter().any(|(parameter, values)| {
        typed.parameters.iter().any(|name| name == parameter.name())
            && plan.grid.values(parameter) != values
    });
    if lists_more_than_plan || spec.grid.axes != whole.grid.axes {
        if typed.runs.is_none()
            && let Some(runs) = runs_outside_plan(directory, spec, &planned)?
        {
            spec.grid.repetitions = spec.grid.repetitions.min(runs);
        }
        return Ok(Vec::new());
    }

    let repetitions = typed.runs.unwrap_or(plan.grid.repetitions);
    let made: HashSet<_> = folder::records_in(directory)?
        .iter()
        .map(|row| row.run.slot())
        .collect();
    let measured: HashSet<_> = made
        .iter()
        .map(|(configuration, _)| configuration)
        .collect();
    let is_planned =
        |run: &RunSpec| run.repetition <= repetitions && planned.contains(&run.configuration());

    whole.grid.repetitions = typed.runs.unwrap_or(whole.grid.repetitions);
    spec.grid = whole.grid;
    let mut wanted = spec.runs()?;
    wanted.retain(|run| match typed.runs {
        _ if is_planned(run) => true,
        Some(_) => measured.contains(&run.configuration()),
        None => made.contains(&run.slot()),
    });
    if wanted.len() == spec.run_count() {
        return Ok(Vec::new());
    }

    spec.grid = plan.grid;
    spec.grid.repetitions = repetitions;
    wanted.retain(|run| !is_planned(run));
    Ok(wanted)
}

/// Returns the fewest runs of any configuration of `spec`, if all are measured and none is `planned`. The runs that
/// were typed for other configurations are not meant for these.
fn runs_outside_plan(
    directory: &Path,
    spec: &SweepSpec,
    planned: &HashSet<ConfigurationId>,
) -> anyhow::Result<Option<u32>> {
    let measured = runs_by_configuration(directory)?;
    let wanted = spec.runs()?;
    let counts = wanted.iter().map(|run| {
        let configuration = run.configuration();
        let runs = measured.get(&configuration).copied();
        runs.filter(|_| !planned.contains(&configuration))
    });
    // `None` is less than any number.
    Ok(counts.min().flatten())
}

/// Returns the highest repetition of each measured configuration.
fn runs_by_configuration(directory: &Path) -> anyhow::Result<HashMap<ConfigurationId, u32>> {
    let mut highest = HashMap::new();
    for RunRecord { run, .. } in folder::records_in(directory)? {
        let runs = highest.entry(run.configuration()).or_insert(0);
        *runs = run.repetition.max(*runs);
    }
    Ok(highest)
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
