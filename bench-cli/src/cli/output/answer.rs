//! Prints the answer of a sweep, and writes it as `best.patch`.

use std::fs;
use std::path::{Path, PathBuf};

use bench_report::answer::Line;
use bench_sweep::analysis::conclusions::{Conclusions, FollowUp};
use bench_sweep::campaign::answer;
use bench_sweep::record::RunRecord;
use bench_sweep::spec::SweepSpec;
use bench_test::options::shell;
use bench_test::output::wrap;
use bench_test::{errln, out, outln};

use super::{artifacts, invocation, width};

/// Reads what has followed the grid in `folder`. If that is damaged, the grid still has its own answer.
pub(crate) fn read(folder: &Path, spec: Option<&SweepSpec>, grid: &[RunRecord]) -> FollowUp {
    let read = spec.map(|spec| answer::read(&Path::new(".").join(folder), spec, grid)).transpose();
    read.inspect_err(|error| errln!("warning: the runs after the grid are left out: {error:#}"))
        .ok()
        .flatten()
        .unwrap_or_default()
}

/// Pairs the name of each recommendation's patch with the stored patch of its configuration.
fn patches<'c>(conclusions: &'c Conclusions<'_>, folder: &Path) -> Vec<(&'c str, PathBuf)> {
    let recommended = conclusions.decisions().filter_map(|(_, decision)| decision.recommendation());
    recommended
        .filter_map(|best| Some((best.patch.as_deref()?, answer::patch_file(folder, best.run()))))
        .collect()
}

/// Replaces the patches in `folder` with those of `conclusions`.
pub(crate) fn write_patches(conclusions: &Conclusions<'_>, folder: &Path) -> anyhow::Result<()> {
    if conclusions.follow_up().source.is_none() {
        return Ok(());
    }
    artifacts::remove_patches(folder)?;
    for (name, stored) in patches(conclusions, folder) {
        match fs::read(&stored) {
            Ok(patch) => artifacts::write(folder, [(name, patch)])?,
            Err(error) => {
                errln!("warning: cannot read {}: {error}; resume the sweep to get {name}", stored.display())
            }
        }
    }
    Ok(())
}

pub(crate) fn print(lines: &[Line], conclusions: &Conclusions<'_>, folder: &Path) {
    for line in lines {
        match line {
            Line::Prose(text) => out!("{}", wrap::wrapped(text, width())),
            Line::Command(command) => outln!("    {}", invocation::as_typed(command, None)),
            Line::Patch(name) => outln!("    {}", apply_command(name, conclusions, folder)),
        }
    }
}

fn apply_command(name: &str, conclusions: &Conclusions<'_>, folder: &Path) -> String {
    // A command that writes no report leaves `best.patch` as it is, perhaps for other limits.
    let is_other = |(own, stored): &(&str, PathBuf)| {
        *own == name && fs::read(stored).ok() != fs::read(folder.join(name)).ok()
    };
    let file = patches(conclusions, folder)
        .into_iter()
        .find(is_other)
        .map_or_else(|| folder.join(name), |(_, stored)| stored);
    match &conclusions.follow_up().source {
        Some(source) if Path::new(".").canonicalize().ok().as_ref() != Some(source) => {
            format!("git -C {} apply {}", shell::path(source), shell::quote(&super::absolute(&file)))
        }
        _ => format!("git apply {}", shell::path(&file)),
    }
}
