//! Prints the answer of a sweep, with commands that work from the current directory.

use std::fs;
use std::path::Path;

use bench_analysis::Conclusions;
use bench_data::spec::RunSpec;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::shell;
use bench_evidence::output::terminal;
use bench_report::block::{BlockPart, Ending, Step};
use bench_report::formats::terminal::block::{self, Style};
use bench_report::sentences::answer::values;
use bench_sweep::campaign::waves::{PatchState, patch_file};
use bench_sweep::store::Snapshot;
use console::Color;

use super::prose_width;
use super::status_area::{self, EarlyResult};

/// Prints the `ending` of the sweep in `folder` on stdout.
pub(crate) fn print(ending: Ending, conclusions: &Conclusions<'_>, folder: &Path) {
    terminal::styled_to_stdout(&text(
        ending,
        conclusions,
        folder,
        console::colors_enabled(),
    ));
}

/// Like [`print()`], but writes to stderr, between the progress lines.
pub(crate) fn announce(ending: Ending, conclusions: &Conclusions<'_>, folder: &Path) {
    terminal::styled_to_stderr(
        &(text(
            ending,
            conclusions,
            folder,
            console::colors_enabled_stderr(),
        ) + "\n"),
    );
}

/// Keeps the block of `question` on the terminal while later runs are made.
pub(crate) fn pin(question: String, ending: Ending, conclusions: &Conclusions<'_>, folder: &Path) {
    let mut summary = ending.clone();
    for block in &mut summary.blocks {
        block
            .parts
            .retain(|part| matches!(part, BlockPart::Step(Step::Apply(_))));
    }
    let [block, summary] = [ending, summary].map(|ending| {
        text(
            ending,
            conclusions,
            folder,
            console::colors_enabled_stderr(),
        )
    });
    status_area::pin(question, EarlyResult { block, summary });
}

fn text(
    mut ending: Ending,
    conclusions: &Conclusions<'_>,
    folder: &Path,
    has_colours: bool,
) -> String {
    add_undo(&mut ending, conclusions, folder);
    let style = Style {
        width: prose_width(),
        command: &|step| command(step, conclusions, folder),
        highlight: &|verdict| highlight(verdict, has_colours),
    };
    block::render(&ending, &style)
}

pub(crate) fn highlight(verdict: &str, has_colours: bool) -> String {
    let colour = match verdict {
        "passed" | "within the limits" => Color::Green,
        "failed" | "missed" => Color::Red,
        _ => Color::Yellow,
    };
    console::style(verdict)
        .fg(colour)
        .bold()
        .force_styling(has_colours)
        .to_string()
}

fn command(step: &Step, conclusions: &Conclusions<'_>, folder: &Path) -> String {
    if let Some(obstacle) = step.obstacle(conclusions) {
        return obstacle;
    }

    let (argument, start) = super::as_argument(folder, conclusions.runs().spec());
    match step {
        Step::Apply(name) => apply_command(name, conclusions, folder),
        _ => step.render(
            conclusions,
            Path::new(&argument),
            start.as_deref(),
            Reader::User,
        ),
    }
}

fn apply_command(name: &str, conclusions: &Conclusions<'_>, folder: &Path) -> String {
    let mut file = folder.join(name);
    let answers = conclusions.answers();
    let owner = answers
        .iter()
        .find(|answer| answer.patches.iter().any(|patch| patch == name));
    if let Some(best) = owner.and_then(|answer| answer.outcome.passed()) {
        // A command that writes no report leaves `best.patch` as it is, and git may have left the patches of other code.
        let stored = Snapshot::read(folder)
            .inspect_err(|error| {
                log::debug!("the sweep in {} is not read: {error:#}", folder.display())
            })
            .ok();
        let patch = stored.and_then(|stored| stored.folder().patch(best.run()));
        let places = [file, patch_file(folder, best.run())];
        match places
            .into_iter()
            .find(|place| patch.is_some() && fs::read(place).ok() == patch)
        {
            Some(place) => file = place,
            None => return "to get the patch, repeat the sweep beside your code".to_owned(),
        }
    }
    let Some(base) = &conclusions.runs().notes().patch_base else {
        return format!("git apply {}", shell::path(&file));
    };
    match PatchState::read(&file, &base.source) {
        PatchState::Applied => format!("{name} is applied already"),
        PatchState::Stale if rejected_patch(conclusions, folder).is_none() => {
            format!("{name} no longer applies, since that constant has another value by now")
        }
        PatchState::Applies | PatchState::Stale => git("apply", &file, &base.source),
    }
}

/// Finds a patch that the user has applied during the sweep, and that later runs have rejected. Also returns its source.
fn rejected_patch<'a>(
    conclusions: &Conclusions<'a>,
    folder: &Path,
) -> Option<(&'a RunSpec, &'a Path)> {
    let source = &conclusions.runs().notes().patch_base.as_ref()?.source;
    let mut withdrawn = conclusions.withdrawn().into_iter();
    let applied = withdrawn
        .find(|run| PatchState::read(&patch_file(folder, run), source) == PatchState::Applied)?;
    Some((applied, source))
}

/// Says how to undo a [`rejected_patch`], before the step that applies another.
fn add_undo(ending: &mut Ending, conclusions: &Conclusions<'_>, folder: &Path) {
    let Some((applied, source)) = rejected_patch(conclusions, folder) else {
        return;
    };
    let Some(block) = ending.blocks.first_mut() else {
        return;
    };
    if !conclusions.today().changed_files.is_empty() {
        return;
    }

    let undo = [
        BlockPart::Text(format!(
            "Your code now has {}, which is no longer recommended.",
            values(applied)
        )),
        BlockPart::Step(Step::Literal(
            "Undo",
            git("apply -R", &patch_file(folder, applied), source),
        )),
    ];
    let apply = block
        .parts
        .iter()
        .position(|part| matches!(part, BlockPart::Step(Step::Apply(_))));
    let index = apply.unwrap_or(block.parts.len());
    block.parts.splice(index..index, undo);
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
