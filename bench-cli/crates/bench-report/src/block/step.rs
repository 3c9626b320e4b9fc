//! What to do next. A command depends on where its reader stands, so a block only says which one it is.

use std::path::Path;

use bench_analysis::Conclusions;
use bench_analysis::plan::UnfinishedStep;
use bench_analysis::runs::Searcher;
use bench_data::spec::{Limits, command};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::shell;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Apply the patch with this name in the sweep's folder.
    Apply(String),
    /// Run this `test` command, which repeats a failed run.
    Replay(CommandLine),
    /// Resume the sweep with these flags.
    Resume(Vec<String>),
    ResumeConfirm,
    /// Repeat the sweep in a new folder, with these flags.
    Repeat(Vec<String>),
    /// A label, and a command or a path that is shown as it is.
    Literal(&'static str, String),
}

impl Step {
    /// Returns the step that supplies what an unfinished sweep lacks.
    pub(super) fn to_finish(conclusions: &Conclusions<'_>) -> Step {
        let flags = Limits::flags(conclusions.limits());
        let spec = conclusions.runs().spec();
        match conclusions.missing() {
            [UnfinishedStep::Confirm(_)] => Step::ResumeConfirm,
            _ if spec.is_some_and(|spec| Limits::flags(&spec.limits) == flags) => {
                Step::Resume(Vec::new())
            }
            _ => Step::Resume(Limits::words(conclusions.limits())),
        }
    }

    pub(crate) fn label(&self) -> &'static str {
        match self {
            Step::Apply(_) => "Apply",
            Step::Replay(_) => "Replay",
            Step::Resume(_) | Step::ResumeConfirm => "Resume",
            Step::Repeat(_) => "Try",
            Step::Literal(label, _) => label,
        }
    }

    /// Says why the command would be refused, or would run other code than the sweep has measured.
    pub fn obstacle(&self, conclusions: &Conclusions<'_>) -> Option<String> {
        match self {
            Step::Literal(..) => None,
            _ if conclusions.today().changed_files.is_empty() => None,
            Step::Apply(name) => Some(format!("{name} is for the earlier source")),
            _ => Some("first restore the earlier source".to_owned()),
        }
    }

    /// Returns the text for the sweep in `folder`. A command on that sweep runs in the directory `start`.
    pub fn render(
        &self,
        conclusions: &Conclusions<'_>,
        folder: &Path,
        start: Option<&Path>,
        reader: Reader,
    ) -> String {
        let command = match self {
            Step::Apply(name) => return format!("git apply {}", shell::path(&folder.join(name))),
            Step::Literal(_, text) => return text.clone(),
            Step::Replay(test) => return test.render(reader),
            Step::Resume(flags) => resume_command(conclusions, folder, flags),
            Step::ResumeConfirm => CommandLine::new("confirm").with_operand(folder),
            // The spec of `tune` is a whole space of values, of which a sweep would measure all.
            Step::Repeat(flags) if is_of_tune(conclusions) => CommandLine::new("tune")
                .with_path("--spec", folder)
                .with_flags(flags.clone()),
            Step::Repeat(flags) => CommandLine::new("sweep")
                .with_path("--spec", folder)
                .with_flags(flags.clone()),
        };
        command.in_directory(start).render(reader)
    }

    /// Returns the command for a reader in the node's folder, or its obstacle.
    pub(crate) fn in_report(&self, conclusions: &Conclusions<'_>) -> String {
        let runs = conclusions.runs();
        let folder = runs
            .notes()
            .patch_base
            .as_ref()
            .map_or(&runs.notes().folder, |base| &base.sweep);
        self.obstacle(conclusions)
            .unwrap_or_else(|| self.render(conclusions, folder, None, Reader::Anyone))
    }
}

fn is_of_tune(conclusions: &Conclusions<'_>) -> bool {
    let runs = conclusions.runs();
    runs.notes().tuned.is_some() || runs.missing_data().unfinished_search == Some(Searcher::Tune)
}

/// Returns the command that resumes the sweep in `folder`.
fn resume_command(conclusions: &Conclusions<'_>, folder: &Path, flags: &[String]) -> CommandLine {
    let runs = conclusions.runs();
    let command = if is_of_tune(conclusions) {
        CommandLine::new("tune")
            .with_path("--spec", folder)
            .with_path("--out", folder)
    } else {
        command::resume(runs.spec(), folder)
    };

    let command = command.with_flags(flags.to_vec());
    if runs
        .notes()
        .planning
        .is_some_and(|planning| planning.answer_only)
    {
        return command::without_runs_for_plots(command);
    }
    command
}
