//! The notes on fitted lines that name a sweep's folder: its stored range, and the commands that improve its lines.

use std::path::{Path, PathBuf};
use std::time::Duration;

use bench_report::formats::markdown;
use bench_report::plot::Selection;
use bench_report::sentences::cut_off::Remark;
use bench_report::sentences::next_steps::{self, Described};
use bench_runner::errln;
use bench_runner::output::wrap::wrapped;
use bench_sweep::analysis::{Conclusions, FitRange};
use bench_sweep::spec::Limits;

use super::{as_argument, invocation, prose_width, width};

/// The conclusions of a sweep, and the folder that a command must name.
pub(crate) struct InFolder<'c, 'a> {
    folder: PathBuf,
    conclusions: &'c Conclusions<'a>,
}

impl<'c, 'a> InFolder<'c, 'a> {
    pub fn new(folder: &Path, conclusions: &'c Conclusions<'a>) -> InFolder<'c, 'a> {
        InFolder {
            folder: folder.to_owned(),
            conclusions,
        }
    }

    /// Returns the command that `advise` builds for this sweep, as the user can paste it.
    fn command(
        &self,
        advise: impl FnOnce(&Conclusions<'_>, Described<'_>) -> Option<String>,
        as_typed: fn(&str, Option<&Path>) -> String,
    ) -> Option<String> {
        let spec = self.conclusions.runs().spec.as_ref()?;
        let (folder, start) = as_argument(&self.folder, Some(spec));
        let described = Described {
            spec,
            folder: Some(&folder),
        };
        let command = advise(self.conclusions, described)?;
        Some(as_typed(&command, start.as_deref()))
    }
}

/// Says of each stored range that it is used, or why it is not.
pub(crate) fn note_stored_ranges(sweeps: &[InFolder<'_, '_>]) {
    for sweep in sweeps {
        let range = sweep.conclusions.runs().fit_range;
        if range == FitRange::ALL {
            continue;
        }

        let folder = sweep.folder.display();
        let is_shared = (sweeps.iter()).all(|other| other.conclusions.runs().fit_range == range);
        if sweep.conclusions.fit_range() == range {
            errln!("From {folder}: --fit-range {range}");
        } else if is_shared {
            errln!(
                "Not kept: --fit-range {range} of {folder}, because the horizontal axis has changed"
            );
        } else {
            errln!(
                "Not kept: --fit-range {range} of {folder}, because the other sweeps do not have it"
            );
        }
    }
}

/// Says that the next command will undo the range with which `plot` has rewritten a report. Empty if that is the stored range.
pub(crate) fn unstored_range(sweep: &InFolder<'_, '_>) -> String {
    let Some(command) = sweep.command(next_steps::storing_range, invocation::as_typed) else {
        return String::new();
    };
    let sentence = "plot does not store --fit-range, so the next command will not use this range. To store it:";
    format!("{}  {command}\n", wrapped(sentence, prose_width()))
}

/// Formats the command that drops the timeouts which are too long for their runs. Empty if there are none.
pub(crate) fn overlong_timeouts(sweep: &InFolder<'_, '_>) -> String {
    let command = sweep.command(next_steps::dropping_overlong_timeouts, invocation::as_typed);
    command
        .map(|command| format!("To drop the timeouts that are too long:\n  {command}\n"))
        .unwrap_or_default()
}

/// Formats the remark on runs that cut off latencies, for a terminal. Empty if no line of `selection` needs it.
pub(crate) fn cut_off(selection: &Selection<'_>, sweeps: &[InFolder<'_, '_>]) -> String {
    let Some(remark) = cut_off_remark(selection, sweeps) else {
        return String::new();
    };
    let commands: String = (remark.commands.iter())
        .map(|command| format!("  {command}\n"))
        .collect();
    wrapped(&remark.text, width()) + &commands
}

pub(crate) fn cut_off_in_markdown(
    selection: &Selection<'_>,
    sweeps: &[InFolder<'_, '_>],
) -> String {
    let remark = Remark::new(selection, |index, time_limit| {
        next_steps::longer_runs_in_report(sweeps[index].conclusions, time_limit)
    });
    remark
        .map(|remark| format!("\n{}", markdown::cut_off(&remark)))
        .unwrap_or_default()
}

fn cut_off_remark(selection: &Selection<'_>, sweeps: &[InFolder<'_, '_>]) -> Option<Remark> {
    Remark::new(selection, |index, time_limit| {
        sweeps[index].command(
            |conclusions, sweep| longer_runs(conclusions, sweep, time_limit),
            invocation::as_typed_for_any_engine,
        )
    })
}

fn longer_runs(
    conclusions: &Conclusions<'_>,
    sweep: Described<'_>,
    time_limit: Duration,
) -> Option<String> {
    let mut command = next_steps::longer_runs(conclusions, sweep, time_limit)?;
    // The limits of the challenges apply unasked only to runs of their length, and a gate may need them.
    if invocation::has_gate() && sweep.spec.limits.is_empty() {
        for (name, value) in Limits::flags(conclusions.limits()) {
            command += &format!(" --{name} {value}");
        }
    }
    Some(command)
}

/// Formats the command that adds longer timeouts to a grid without a trend. Empty if that would not help.
pub(crate) fn longer_timeouts(sweep: &InFolder<'_, '_>) -> String {
    let command = sweep.command(next_steps::longer_timeouts, invocation::as_typed);
    command
        .map(|command| format!("To add longer timeouts:\n  {command}\n"))
        .unwrap_or_default()
}

/// Names the sweeps that have no line because of `--answer-only`, each with the command that adds its grid.
pub(crate) fn missing_grids(sweeps: &[InFolder<'_, '_>]) -> String {
    let mut text = String::new();
    for sweep in sweeps {
        if let Some(command) = sweep.command(next_steps::missing_grid, invocation::as_typed) {
            let sentence = format!(
                "{} has no grid yet, and so no line, since it was made with --answer-only. To add the grid:",
                sweep.folder.display()
            );
            text += &format!("{}  {command}\n", wrapped(&sentence, prose_width()));
        }
    }
    text
}
