//! Terminal output and report files. This module publishes the results of a sweep.

pub(crate) mod answer;
pub(crate) mod answer_files;
pub mod artifacts;
mod committed;
pub(crate) mod earlier;
mod estimate;
pub mod files;
pub(crate) mod fit_notes;
pub mod invocation;
pub mod live;
pub mod progress;
pub(crate) mod provisional;
pub(crate) mod results;
mod second_constant;
pub(crate) mod status_area;
pub(crate) mod summary;
mod ticker;

use std::path::{Component, Path, PathBuf};

use bench_harness::results::Plots;
use bench_report::Sweep;
use bench_report::block::{Ending, MAX_BLOCKS, Part, Step};
use bench_report::formats::terminal::{WIDEST, failures};
use bench_report::plot::Selection;
use bench_report::sentences::findings::Answer;
use bench_runner::options::shell;
use bench_runner::output::{terminal, wrap};
use bench_runner::{out, outln};
use bench_sweep::analysis::{Conclusions, SweepRuns, View, conclude};
use bench_sweep::campaign::sweep::{Options, SweepResult, size_note};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::SweepSpec;

use self::earlier::Earlier;
use self::files::{Outputs, Written, write_all};
use self::summary::Summary;
use super::flags::display::{Extent, FormatArgs};
use super::flags::limits::LimitArgs;
use super::gate::FailIfArgs;
use super::signals;

/// Formats `folder` as an absolute path.
fn absolute(folder: &Path) -> String {
    std::path::absolute(folder)
        .unwrap_or_else(|_| folder.to_owned())
        .display()
        .to_string()
}

/// How the results of a sweep are shown and written.
#[derive(Clone, Copy)]
pub(crate) struct Reports<'a> {
    pub directory: &'a Path,
    pub extent: Extent,
    pub limits: &'a LimitArgs,
    pub formats: &'a FormatArgs,
    pub plots: Plots,
    /// The command's gate, which the results must explain.
    pub gate: Option<&'a FailIfArgs>,
    /// Why bench-cli has chosen another engine than Maelstrom, if it has.
    pub fallback: Option<&'a str>,
}

impl Reports<'_> {
    /// Writes the plots, the report and the patches of a sweep, and prints its tables and its answer.
    pub fn publish(&self, ended: &SweepResult) -> anyhow::Result<()> {
        self.publish_with_size(ended, None, None)
    }

    /// Like [`Reports::publish`]. With the sweep's `options`, it also says how large the folder is, and with an
    /// `earlier` version what has changed.
    pub fn publish_with_size(
        &self,
        ended: &SweepResult,
        options: Option<&Options>,
        earlier: Option<&Earlier>,
    ) -> anyhow::Result<()> {
        signals::mark_runs_finished();
        self.conclude(ended, |conclusions, write| {
            let asks_for_result =
                self.gate.is_some_and(FailIfArgs::given) || !self.limits.given().is_empty();
            let summary = Summary::new(conclusions, self.directory, self.extent, asks_for_result);
            summary.print_tables(&Selection::whole(conclusions), self.fallback);
            let written = write();
            options
                .iter()
                .for_each(|options| print_size(&ended.records, options));
            // The result comes last, and even if a file could not be written.
            let mut ending = summary.ending();
            if self.gate.is_some_and(FailIfArgs::judges_unpatched) && !ended.stopped {
                ending.judge_unpatched(conclusions);
            }
            if ended.stopped && options.is_some() {
                ending = without_resume(ending);
            }
            if let Some(earlier) = earlier
                && !ended.stopped
            {
                earlier.add_change(&mut ending, conclusions, self.directory);
            }
            if let Some(source) = options.and_then(|options| options.kept_node.source())
                && !ended.stopped
            {
                ending
                    .closing
                    .extend(second_constant::advice(conclusions, source));
                ending
                    .closing
                    .extend(second_constant::runs_for_plots(conclusions, self.directory));
            }
            summary.print_ending(ending, written.as_ref().ok());
            written.map(drop)
        })
    }

    /// Writes the files of a sweep, and prints only its failed runs.
    pub fn publish_without_tables(&self, ended: &SweepResult) -> anyhow::Result<()> {
        signals::mark_runs_finished();
        self.conclude(ended, |conclusions, write| {
            print_failures(conclusions, self.directory, self.extent);
            write().map(drop)
        })
    }

    /// Concludes from a sweep that has any runs. `show` gets its conclusions, and a function that writes its
    /// files, which takes long for a large sweep.
    pub fn conclude(
        &self,
        SweepResult { records, spec, .. }: &SweepResult,
        show: impl FnOnce(&Conclusions<'_>, &dyn Fn() -> anyhow::Result<Written>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let limits = self.limits.for_runs(records, Some(spec));
        let runs = SweepRuns::read_folder(self.directory, Some(spec), records)
            .with_changed_files(self.directory);
        let sweep = Sweep {
            records,
            spec: Some(spec),
            axis: spec.axis.as_ref(),
            limits: &limits,
        };
        let conclusions = conclude(&runs, sweep.view(self.formats.fit_range()));
        let outputs = Outputs::in_folder(self.directory);

        show(&conclusions, &|| {
            write_all(sweep, &conclusions, &outputs, self.formats, self.plots)
        })
    }
}

/// Prints and stores the result of a sweep that gets no report, because it has no rows or must end at once.
pub(crate) fn publish_answer(directory: &Path, limits: &LimitArgs) -> anyhow::Result<()> {
    let runs = SweepRuns::read_so_far(directory)?.with_changed_files(directory);
    let Some(spec) = &runs.spec else {
        return Ok(());
    };
    let limits = limits.for_spec(spec)?;
    let conclusions = conclude(&runs, View::new(&limits))
        .with_foreign_limits(answer_files::are_foreign(&limits, &runs));

    answer_files::update(&conclusions, &Outputs::in_folder(directory))?;
    print_failures(&conclusions, directory, Extent::Brief);
    let ending = without_resume(Ending::new(&conclusions, MAX_BLOCKS));
    answer::print(ending, &conclusions, directory);
    Ok(())
}

/// Returns the ending of a sweep that was stopped. The command goes on to print how to resume, with all the user's flags.
fn without_resume(mut ending: Ending) -> Ending {
    ending
        .closing
        .retain(|part| !matches!(part, Part::Step(Step::Resume(_))));
    ending
}

/// Prints how much disk space a large sweep takes.
pub(super) fn print_size(records: &[RunRecord], options: &Options) {
    size_note(records, options)
        .iter()
        .for_each(|note| outln!("{note}"));
}

/// Prints the failed attempts, for a command that prints no tables.
pub(crate) fn print_failures(conclusions: &Conclusions<'_>, folder: &Path, extent: Extent) {
    let detail = if extent == Extent::Full {
        failures::Detail::Full
    } else {
        failures::Detail::Short
    };
    out!("{}", failures::render(conclusions, folder, width(), detail));
}

/// Returns `folder` as a suggested command names it, and the directory in which to run that, unless it is this one.
fn as_argument(folder: &Path, spec: Option<&SweepSpec>) -> (String, Option<PathBuf>) {
    let here = std::env::current_dir().ok();
    let start = spec
        .and_then(|spec| spec.start(folder))
        .filter(|start| Some(start) != here.as_ref());
    // A relative path such as `.` could refer to another folder when the command is run.
    let is_named = folder
        .components()
        .any(|part| matches!(part, Component::Normal(_)));
    let folder = if start.is_some() || !is_named {
        absolute(folder)
    } else {
        shell::path_argument(folder)
    };
    (folder, start)
}

/// Returns the line width for tables and summaries: the terminal's, capped at [`WIDEST`].
pub(super) fn width() -> usize {
    terminal::columns().map_or(WIDEST, |columns| columns.min(WIDEST))
}

/// Returns the line width for prose. It is unlimited in a pipe, where scripts expect one sentence per line.
pub(super) fn prose_width() -> usize {
    terminal::columns().map_or(usize::MAX, |columns| columns.min(WIDEST))
}

/// Formats advice for the terminal, wrapping the prose but not the suggested commands. If `start` is given,
/// each command begins by changing to that directory.
pub(super) fn format_advice(mut answer: Answer, start: Option<&Path>) -> String {
    for (_, command) in &mut answer.next {
        *command = invocation::as_typed(command, start);
    }
    let lines = |line: &str| match line.strip_prefix("    ") {
        Some(_) => format!("{line}\n"),
        None => wrap::wrapped(line, prose_width()),
    };
    answer
        .to_string()
        .lines()
        .map(lines)
        .collect::<String>()
        .trim_end()
        .to_owned()
}
