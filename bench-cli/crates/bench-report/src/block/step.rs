//! What to do next. A command depends on where its reader stands, so a block only says which one it is.

use std::path::Path;

use bench_analysis::Conclusions;
use bench_analysis::plan::Missing;
use bench_analysis::runs::Searcher;
use bench_data::spec::{Limits, command};
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;

use crate::sentences::next_steps::limit_flags;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Apply the patch with this name in the sweep's folder.
    Apply(String),
    /// Run this `test` command, which repeats a failed run.
    Replay(String),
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
        let spec = conclusions.runs().spec.as_ref();
        match conclusions.missing() {
            [Missing::Confirm(_)] => Step::ResumeConfirm,
            _ if spec.is_some_and(|spec| Limits::flags(&spec.limits) == flags) => {
                Step::Resume(Vec::new())
            }
            _ => Step::Resume(limit_flags(conclusions.limits())),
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
            _ if conclusions.runs().changed_files.is_empty() => None,
            Step::Apply(name) => Some(format!("{name} is for the earlier source")),
            _ => Some("first restore the earlier source".to_owned()),
        }
    }

    /// Returns the command for the sweep in `folder`.
    pub fn command(&self, conclusions: &Conclusions<'_>, folder: &Path) -> String {
        match self {
            Step::Apply(name) => format!("git apply {}", shell::path(&folder.join(name))),
            Step::Replay(text) | Step::Literal(_, text) => text.clone(),
            Step::Resume(flags) => resume_command(conclusions, folder, flags),
            Step::ResumeConfirm => format!("{PROGRAM} confirm {}", shell::path(folder)),
            Step::Repeat(flags) => format!(
                "{PROGRAM} sweep --spec {} {}",
                shell::path(folder),
                shell::join(flags)
            ),
        }
    }

    /// Returns the command for a reader in the node's folder, or its obstacle.
    pub(crate) fn in_report(&self, conclusions: &Conclusions<'_>) -> String {
        let runs = conclusions.runs();
        let folder = runs
            .patch_base
            .as_ref()
            .map_or(&runs.folder, |base| &base.sweep);
        self.obstacle(conclusions)
            .unwrap_or_else(|| self.command(conclusions, folder))
    }
}

/// Returns the command that resumes the sweep in `folder`.
fn resume_command(conclusions: &Conclusions<'_>, folder: &Path, flags: &[String]) -> String {
    let runs = conclusions.runs();
    let command =
        if runs.tuned.is_some() || runs.missing_data.unfinished_search == Some(Searcher::Tune) {
            format!("{PROGRAM} tune --spec {0} --out {0}", shell::path(folder))
        } else {
            command::resume(runs.spec.as_ref(), folder)
        };

    let mut flags = flags.to_vec();
    if runs.planning.is_some_and(|planning| planning.answer_only) {
        flags.push("--answer-only".to_owned());
    }
    format!("{command} {}", shell::join(&flags))
        .trim_end()
        .to_owned()
}
