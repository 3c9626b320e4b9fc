//! The notes on fitted lines that name a sweep's folder: its stored range, and the commands that improve its lines.

use std::path::{Path, PathBuf};

use bench_analysis::Conclusions;
use bench_data::spec::FitRange;
use bench_evidence::errln;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::output::wrap::wrapped;
use bench_report::formats::markdown;
use bench_report::formats::terminal::fits;
use bench_report::plot::Selection;
use bench_report::sentences::next_steps::{self, Described};
use bench_report::sentences::slope_remark::{SlopeRemark, SweepFolders};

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
        advise: impl FnOnce(&Conclusions<'_>, Described<'_>) -> Option<CommandLine>,
    ) -> Option<String> {
        let spec = self.conclusions.runs().spec()?;
        let (folder, start) = as_argument(&self.folder, Some(spec));
        let described = Described {
            spec,
            folder: Some(&folder),
        };
        let command = advise(self.conclusions, described)?;
        Some(command.in_directory(start.as_deref()).render(Reader::User))
    }
}

/// Says of each stored range that it is used, or why it is not.
pub(crate) fn note_stored_ranges(sweeps: &[InFolder<'_, '_>]) {
    for sweep in sweeps {
        let Some(range) = sweep.conclusions.runs().notes().fit_range else {
            continue;
        };

        let folder = sweep.folder.display();
        if sweep.conclusions.fit_range() == Some(range) {
            errln!("From {folder}: --fit-range {range}");
        } else {
            errln!(
                "Not kept: --fit-range {range} of {folder}, because the horizontal axis has changed"
            );
        }
    }
}

/// Says that the next command will undo the range with which `plot` has rewritten a report. Empty if that is the stored range.
pub(crate) fn unstored_range(sweep: &InFolder<'_, '_>) -> String {
    let Some(command) = sweep.command(next_steps::storing_range) else {
        return String::new();
    };
    let sentence = "plot does not store --fit-range, so the next command will not use this range. To store it:";
    format!("{}  {command}\n", wrapped(sentence, prose_width()))
}

/// Formats the command that drops the timeouts which are too long for their runs. Empty if there are none.
pub(crate) fn overlong_timeouts(sweep: &InFolder<'_, '_>) -> String {
    let command = sweep.command(next_steps::dropping_overlong_timeouts);
    command
        .map(|command| format!("To drop the timeouts that are too long:\n  {command}\n"))
        .unwrap_or_default()
}

/// Returns the remark on the median's slope, unless all of `selection` can be quoted.
pub(super) fn slope_remark(
    selection: &Selection<'_>,
    sweeps: &[InFolder<'_, '_>],
) -> Option<SlopeRemark> {
    SlopeRemark::new(selection, &ShownSweeps(sweeps))
}

/// Formats the [`slope_remark`] for a terminal. Empty if there is none.
pub(crate) fn slope_remark_as_text(
    selection: &Selection<'_>,
    sweeps: &[InFolder<'_, '_>],
) -> String {
    slope_remark(selection, sweeps)
        .map(|remark| fits::slope_remark(&remark, width()))
        .unwrap_or_default()
}

/// Returns the finding of the [`slope_remark`] as a paragraph. Its advice is for the author of a post, and not for the
/// readers, so this prints it on stderr.
pub(crate) fn slope_remark_as_markdown(
    selection: &Selection<'_>,
    sweeps: &[InFolder<'_, '_>],
) -> String {
    let Some(remark) = slope_remark(selection, sweeps) else {
        return String::new();
    };

    if let Some(advice) = &remark.advice {
        errln!("{advice}");
    }
    if let Some(command) = &remark.command {
        errln!("  {command}");
    }
    format!("\n{}\n", markdown::escape(&remark.finding))
}

/// The sweeps on one screen.
struct ShownSweeps<'s, 'c, 'a>(&'s [InFolder<'c, 'a>]);

impl SweepFolders for ShownSweeps<'_, '_, '_> {
    fn has_chosen_range(&self, sweep: usize) -> bool {
        self.0[sweep].conclusions.fit_range().is_some()
    }

    fn extending(&self, sweep: usize, timeouts_ms: &[u64]) -> Option<String> {
        // New rows could change the result of the gate.
        if invocation::has_gate() {
            return None;
        }
        self.0[sweep].command(|conclusions, sweep| {
            next_steps::longer_timeouts(conclusions, sweep, timeouts_ms)
        })
    }

    fn fitting(&self, range: FitRange) -> Option<String> {
        match (invocation::plot_with_range(range), self.0) {
            (Some(plot), _) => Some(plot.render(Reader::User)),
            (None, [only]) => only
                .command(|conclusions, sweep| next_steps::fitting_range(conclusions, sweep, range)),
            (None, _) => None,
        }
    }
}

/// Names the sweeps that have no line because of `--answer-only`, each with the command that adds its grid.
pub(crate) fn missing_grids(sweeps: &[InFolder<'_, '_>]) -> String {
    let mut text = String::new();
    for sweep in sweeps {
        if let Some(command) = sweep.command(next_steps::missing_grid) {
            let sentence = format!(
                "{} has no grid yet, and so no line, since it was made with --answer-only. To add the grid:",
                sweep.folder.display()
            );
            text += &format!("{}  {command}\n", wrapped(&sentence, prose_width()));
        }
    }
    text
}
