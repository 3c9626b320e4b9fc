//! Prints the answer of a sweep, and writes it as `best.patch`.

use std::fs;
use std::path::{Path, PathBuf};

use bench_report::sentences::answer::{Line, resume_command};
use bench_report::sentences::forecast::repeat_command;
use bench_report::sentences::unfinished::confirm_command;
use bench_runner::options::shell;
use bench_runner::output::wrap;
use bench_runner::{errln, out};
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::plan::Proposal;
use bench_sweep::campaign::answer;

use super::{artifacts, invocation, width};

/// Pairs the name of each recommendation's patch with the stored patch of its configuration.
fn patches(conclusions: &Conclusions<'_>, folder: &Path) -> Vec<(String, PathBuf)> {
    let mut patches = Vec::new();
    for best in conclusions
        .decisions()
        .filter_map(|(_, decision)| decision.recommendation())
    {
        patches.extend(
            best.patch_names()
                .map(|name| (name.to_owned(), answer::patch_file(folder, best.run()))),
        );
    }
    // `best.patch` is for the last limits, even while only simulated time has an answer to those.
    for Proposal {
        patches: names,
        run,
        ..
    } in conclusions.open_proposals()
    {
        patches.retain(|(name, _)| !names.contains(name));
        patches.extend(
            names
                .into_iter()
                .map(|name| (name, answer::patch_file(folder, &run))),
        );
    }
    patches
}

/// Replaces the patches in `folder` with those of `conclusions`.
pub(crate) fn write_patches(conclusions: &Conclusions<'_>, folder: &Path) -> anyhow::Result<()> {
    if conclusions.runs().patch_base.is_none() {
        return Ok(());
    }
    artifacts::remove_patches(folder)?;
    for (name, stored) in patches(conclusions, folder) {
        match fs::read(&stored) {
            Ok(patch) => {
                artifacts::write(folder, [(name.as_str(), patch)])?;
                artifacts::note_written(folder, [name])?;
            }
            Err(error) => {
                errln!(
                    "warning: cannot read {}: {error}; resume the sweep to get {name}",
                    stored.display()
                )
            }
        }
    }
    Ok(())
}

/// Removes the patches of an answer that was withdrawn.
pub(crate) fn remove_patches(conclusions: &Conclusions<'_>, folder: &Path) -> anyhow::Result<()> {
    if conclusions.runs().patch_base.is_some() {
        artifacts::remove_patches(folder)
    } else {
        Ok(())
    }
}

pub(crate) fn print(lines: &[Line], conclusions: &Conclusions<'_>, folder: &Path) {
    out!("{}", text(lines, conclusions, folder));
}

pub(crate) fn text(lines: &[Line], conclusions: &Conclusions<'_>, folder: &Path) -> String {
    let (argument, start) = super::as_argument(folder, conclusions.runs().spec.as_ref());
    let mut text = String::new();
    for line in lines {
        let command = match &line.for_current_node(conclusions) {
            Line::Prose(prose) => {
                text += &wrap::wrapped(prose, width());
                continue;
            }
            Line::Command(command) => invocation::as_typed(command, None),
            Line::Patch(name) => apply_command(name, conclusions, folder),
            Line::Confirm => {
                invocation::as_typed(&confirm_command(Path::new(&argument)), start.as_deref())
            }
            Line::Repeat(flags) => invocation::as_typed(
                &repeat_command(Path::new(&argument), flags),
                start.as_deref(),
            ),
            Line::Resume(flags) => invocation::as_typed(
                &resume_command(conclusions, Path::new(&argument), flags),
                start.as_deref(),
            ),
        };
        text += &format!("    {command}\n");
    }
    text
}

fn apply_command(name: &str, conclusions: &Conclusions<'_>, folder: &Path) -> String {
    // A command that writes no report leaves `best.patch` as it is, perhaps for other limits.
    let is_other = |(own, stored): &(String, PathBuf)| {
        *own == name && fs::read(stored).ok() != fs::read(folder.join(name)).ok()
    };
    let file = patches(conclusions, folder)
        .into_iter()
        .find(is_other)
        .map_or_else(|| folder.join(name), |(_, stored)| stored);
    match conclusions
        .runs()
        .patch_base
        .as_ref()
        .map(|base| &base.source)
    {
        Some(source) if is_stale(&file, source) => {
            format!("{name} no longer applies, since that constant has another value by now")
        }
        Some(source) if Path::new(".").canonicalize().ok().as_ref() != Some(source) => {
            format!(
                "git -C {} apply {}",
                shell::path(source),
                shell::quote(&super::absolute(&file))
            )
        }
        _ => format!("git apply {}", shell::path(&file)),
    }
}

/// Returns whether a file in `source` lacks a line that `patch` replaces, as it does once the patch is applied.
fn is_stale(patch: &Path, source: &Path) -> bool {
    let patch = fs::read(patch).unwrap_or_default();
    let mut file = None;
    for line in String::from_utf8_lossy(&patch).lines() {
        if let Some(path) = line.strip_prefix("--- a/") {
            file = fs::read(source.join(path)).ok();
        } else if let Some((old, file)) = line.strip_prefix('-').zip(file.as_ref())
            && !String::from_utf8_lossy(file)
                .lines()
                .any(|line| line == old)
        {
            return true;
        }
    }
    false
}
