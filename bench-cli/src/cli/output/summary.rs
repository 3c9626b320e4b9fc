//! The screen with which a sweep ends: its engine, its table and fits, its results, and its files.

use std::path::Path;

use bench_analysis::Conclusions;
use bench_analysis::conclusions::Grade;
use bench_analysis::conditions::Conditions;
use bench_data::spec::Limits;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::output::wrap::wrapped;
use bench_evidence::{out, outln};
use bench_report::block::{BlockPart, Ending, MAX_BLOCKS, Step, grid};
use bench_report::formats::terminal::full;
use bench_report::formats::terminal::short::{self, SummaryContent};
use bench_report::plot::{Selection, is_about_slopes};
use bench_report::sentences::next_steps::{self, Described};
use bench_report::sentences::{findings, heading};

use super::files::Written;
use super::fit_notes::{self, InFolder};
use super::{answer, as_argument, invocation, prose_width, width};
use crate::cli::flags::display::Extent;
use crate::cli::flags::engine::can_confirm_under_maelstrom;
use crate::cli::flags::limits;

/// What the screen shows. Every layout has the warnings and the failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    /// The fitted lines, for a command that draws one figure.
    Fits,
    /// The failed rows and the fitted lines, for a sweep with many series.
    Slopes,
    /// The table, the fitted lines, and a line for each challenge.
    Grid,
    /// The table, the fitted lines with their cause, and a block for each result.
    Results,
    /// All tables, findings and blocks.
    Full,
}

pub(crate) struct Summary<'c, 'a> {
    conclusions: &'c Conclusions<'a>,
    folder: &'c Path,
    layout: Layout,
}

impl<'c, 'a> Summary<'c, 'a> {
    /// Chooses the layout. A command `asks_for_result` if it names a challenge, a limit or a gate.
    pub fn new(
        conclusions: &'c Conclusions<'a>,
        folder: &'c Path,
        extent: Extent,
        asks_for_result: bool,
    ) -> Summary<'c, 'a> {
        let layout = match extent {
            Extent::Full => Layout::Full,
            _ if asks_for_result => Layout::Results,
            Extent::Files => Layout::Fits,
            Extent::Brief if was_made_for_result(conclusions) => Layout::Results,
            Extent::Brief if is_about_slopes(conclusions) => Layout::Slopes,
            Extent::Brief => Layout::Grid,
        };
        Summary {
            conclusions,
            folder,
            layout,
        }
    }

    /// Prints the engine and the measurements. `fallback` says why that engine is not Maelstrom.
    pub fn print_tables(&self, selection: &Selection<'_>, fallback: Option<&str>) {
        let tables = match self.layout {
            Layout::Fits => self.short_tables(selection, SummaryContent::Fits),
            Layout::Slopes => self.short_tables(selection, SummaryContent::FailedRowsAndFits),
            Layout::Grid => self.short_tables(selection, SummaryContent::TableAndFits),
            Layout::Results => self.short_tables(selection, SummaryContent::Explained),
            Layout::Full => full::render(self.conclusions, self.folder, prose_width()),
        };

        let heading = match (
            heading::node_and_engine(self.conclusions.records()),
            fallback,
        ) {
            (Some(heading), Some(reason)) => format!("{heading}, since {reason}"),
            (Some(heading), None) => heading,
            (None, _) => String::new(),
        };
        let text = format!("{}\n{tables}", wrapped(&heading, prose_width()));
        if !text.trim().is_empty() {
            outln!("{}", text.trim_matches('\n'));
        }

        let sweep = InFolder::new(self.folder, self.conclusions);
        out!("{}", fit_notes::overlong_timeouts(&sweep));
        out!("{}", fit_notes::slope_remark_as_text(selection, &[sweep]));
    }

    fn short_tables(&self, selection: &Selection<'_>, content: SummaryContent) -> String {
        short::measurements(self.conclusions, selection, self.folder, width(), content)
    }

    /// Returns the blocks of this layout, to which a command may add its own remarks.
    pub fn ending(&self) -> Ending {
        match self.layout {
            Layout::Fits | Layout::Slopes | Layout::Grid => grid::ending(self.conclusions),
            Layout::Results => Ending::new(self.conclusions),
            Layout::Full => Ending::in_full(self.conclusions, MAX_BLOCKS),
        }
    }

    /// Prints the results, what to do next, and the files that were `written`. `selection` is that of the tables.
    pub fn print_ending(
        &self,
        selection: &Selection<'_>,
        mut ending: Ending,
        written: Option<&Written>,
    ) {
        let spec = self.conclusions.runs().spec();
        let (folder, start) = as_argument(self.folder, spec);
        let start = start.as_deref();
        let described = spec.map(|spec| Described {
            spec,
            folder: Some(&folder),
        });

        match self.layout {
            Layout::Fits | Layout::Slopes => {}
            Layout::Grid => {
                self.print_result_lines();
                // A series at other settings takes the limits from the rows that had them.
                if self.has_rows_of_challenge() {
                    self.explain_missing_limits(&mut ending);
                }
                if self.is_undecided() {
                    self.add_next_step(&mut ending, selection, described, start);
                }
            }
            Layout::Results => {
                self.explain_missing_limits(&mut ending);
                self.add_next_step(&mut ending, selection, described, start);
            }
            Layout::Full => {
                self.print_findings(described, start);
                written.iter().for_each(|written| written.print_all());
                self.explain_missing_limits(&mut ending);
            }
        }

        if invocation::has_gate() {
            ending.leave_repetitions_to_gate();
        }
        if matches!(self.layout, Layout::Results | Layout::Full)
            && let Some(command) = confirm_command(self.conclusions, &folder)
        {
            let command = command.in_directory(start).render(Reader::User);
            ending
                .closing
                .push(BlockPart::Step(Step::Literal("Confirm", command)));
        }
        for (label, path) in written.iter().flat_map(|written| written.main_files()) {
            ending
                .closing
                .push(BlockPart::Step(Step::Literal(label, path)));
        }
        answer::print(ending, self.conclusions, self.folder);
    }

    fn print_result_lines(&self) {
        let lines = grid::lines(self.conclusions);
        if !lines.is_empty() {
            out!("\n{}", wrapped(&lines.join("\n"), prose_width()));
        }
    }

    fn print_findings(&self, described: Option<Described<'_>>, start: Option<&Path>) {
        for section in findings::all(self.conclusions, described) {
            if !section.findings.is_empty() || !section.next.is_empty() {
                out!("\n{}", section.to_text(prose_width(), start, Reader::User));
            }
        }
    }

    /// Returns whether the main result, which is the last, needs more runs.
    fn is_undecided(&self) -> bool {
        self.conclusions
            .answers()
            .last()
            .is_some_and(|answer| answer.outcome.grade() == Grade::Undecided)
    }

    fn has_command_for_slope(&self, selection: &Selection<'_>) -> bool {
        let sweep = InFolder::new(self.folder, self.conclusions);
        fit_notes::slope_remark(selection, &[sweep]).is_some_and(|remark| remark.command.is_some())
    }

    fn has_rows_of_challenge(&self) -> bool {
        let mut rows = self.conclusions.records().iter();
        rows.any(|row| Conditions::of(row.settings()) == Conditions::Challenge)
    }

    fn explain_missing_limits(&self, ending: &mut Ending) {
        if self.conclusions.limits().is_empty() {
            ending
                .closing
                .extend(limits::why_no_verdict(self.conclusions.records()).map(BlockPart::Text));
        }
    }

    fn add_next_step(
        &self,
        ending: &mut Ending,
        selection: &Selection<'_>,
        described: Option<Described<'_>>,
        start: Option<&Path>,
    ) {
        // No optional command follows the one that leads to the slope, unless the sweep is made to tune a source.
        let tunes_source = described.is_some_and(|sweep| sweep.spec.has_source());
        let next = next_steps::most_useful(self.conclusions, described).filter(|next| {
            tunes_source || !next.only_tunes() || !self.has_command_for_slope(selection)
        });
        if let Some(next) = next {
            let command = next.command.in_directory(start).render(Reader::User);
            let advice = [
                BlockPart::Text(format!("{}:", next.purpose)),
                BlockPart::Step(Step::Literal("Next", command)),
            ];
            ending.advise(&next.question, advice);
        }
    }
}

/// Returns whether the command that made a sweep has asked for a result, a patch or a forecast.
fn was_made_for_result(conclusions: &Conclusions<'_>) -> bool {
    let sweep = conclusions.runs();
    let has_question = sweep
        .spec()
        .is_some_and(|spec| !spec.limits.is_empty() || spec.has_source());
    let has_batcher = conclusions
        .with_lines()
        .records()
        .iter()
        .any(|record| record.run.has_batcher());
    has_question || has_batcher || sweep.notes().tuned.is_some()
}

/// Returns the command that checks a pass under Maelstrom, if that is installed and has not made the runs.
fn confirm_command(conclusions: &Conclusions<'_>, folder: &str) -> Option<CommandLine> {
    let runs = conclusions.runs();
    let has_pass = conclusions.scenarios().len() == 1
        && conclusions
            .answers()
            .iter()
            .any(|answer| answer.outcome.passed().is_some());
    if !has_pass
        || !conclusions.today().changed_files.is_empty()
        || !can_confirm_under_maelstrom(runs.spec()?)
    {
        return None;
    }

    let command = CommandLine::new("confirm")
        .with_operand(folder)
        .with("--engine", "maelstrom")
        .with("--runs", 3);
    Some(command.with_flags(Limits::words(conclusions.limits())))
}
