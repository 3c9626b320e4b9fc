//! Prints the answer of a sweep, with commands that work from the current directory.

use std::fs;
use std::path::Path;

use bench_report::sentences::answer::{Line, resume_command, values};
use bench_report::sentences::forecast::repeat_command;
use bench_report::sentences::unfinished::confirm_command;
use bench_runner::options::shell;
use bench_runner::out;
use bench_runner::output::wrap;
use bench_sweep::analysis::Conclusions;
use bench_sweep::campaign::answer::{PatchState, patch_file};

use super::{answer_files, invocation, width};

pub(crate) fn print(lines: &[Line], conclusions: &Conclusions<'_>, folder: &Path) {
    out!("{}", text(lines, conclusions, folder));
}

pub(crate) fn text(lines: &[Line], conclusions: &Conclusions<'_>, folder: &Path) -> String {
    let (argument, start) = super::as_argument(folder, conclusions.runs().spec.as_ref());
    let mut text = undo_of_rejected_patch(conclusions, folder).unwrap_or_default();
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
    let mut file = folder.join(name);
    // A command that writes no report leaves `best.patch` as it is, perhaps for other limits.
    for (other, stored) in answer_files::patches(&conclusions.answers(), folder) {
        if other == name && fs::read(&stored).ok() != fs::read(&file).ok() {
            file = stored;
        }
    }

    let Some(base) = &conclusions.runs().patch_base else {
        return format!("git apply {}", shell::path(&file));
    };
    match PatchState::read(&file, &base.source) {
        PatchState::Applied => format!("{name} is applied already"),
        PatchState::Stale if undo_of_rejected_patch(conclusions, folder).is_none() => {
            format!("{name} no longer applies, since that constant has another value by now")
        }
        PatchState::Applies | PatchState::Stale => git("apply", &file, &base.source),
    }
}

/// Says how to undo a patch that the user has applied during the sweep, and that later runs have rejected.
fn undo_of_rejected_patch(conclusions: &Conclusions<'_>, folder: &Path) -> Option<String> {
    let source = &conclusions.runs().patch_base.as_ref()?.source;
    let applied = conclusions
        .withdrawn()
        .into_iter()
        .find(|run| PatchState::read(&patch_file(folder, run), source) == PatchState::Applied)?;
    let undo = git("apply -R", &patch_file(folder, applied), source);
    Some(format!(
        "Your code has {}, which is no longer recommended. To undo that patch:\n    {undo}\n",
        values(applied)
    ))
}

fn git(command: &str, patch: &Path, source: &Path) -> String {
    if Path::new(".")
        .canonicalize()
        .is_ok_and(|here| here == source)
    {
        format!("git {command} {}", shell::path(patch))
    } else {
        format!(
            "git -C {} {command} {}",
            shell::path(source),
            shell::quote(&super::absolute(patch))
        )
    }
}
