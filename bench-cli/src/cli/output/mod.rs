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
pub(crate) mod second_constant;
pub(crate) mod status_area;
pub(crate) mod summary;
mod ticker;

use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use bench_analysis::Today;
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits, SweepSpec};
use bench_evidence::options::shell;
use bench_evidence::output::terminal;
use bench_evidence::{out, outln};
use bench_harness::results::Plots;
use bench_report::Sweep;
use bench_report::block::Ending;
use bench_report::formats::terminal::{WIDEST, failures};
use bench_report::plot::Selection;
use bench_sweep::campaign::sweep::{Options, SweepResult, size_note};
use bench_sweep::store::{Snapshot, read_today};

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

/// The runs of a sweep with the limits that apply to them. [`Conclusions`] borrow from this.
pub(crate) struct Rows<'a> {
    ended: &'a SweepResult,
    stored: Arc<Snapshot>,
    runs: SweepRuns,
    today: Today,
    limits: Vec<Limits>,
    fit_range: Option<FitRange>,
}

impl Rows<'_> {
    /// Judges each configuration by the limits, and gives each series a `Curve`, which fits its lines on first use.
    pub fn fit_and_judge(&self) -> Conclusions<'_> {
        let view = self.sweep().view(self.fit_range);
        conclude(&self.runs, view.with_today(&self.today))
    }

    fn sweep(&self) -> Sweep<'_> {
        let SweepResult { records, spec, .. } = self.ended;
        Sweep {
            records,
            spec: Some(spec),
            axis: spec.axis.as_ref(),
            limits: &self.limits,
        }
    }
}

impl Reports<'_> {
    /// Prints the tables and the result of a sweep that other processes have measured, and writes its files.
    pub fn publish(&self, ended: &SweepResult) -> anyhow::Result<()> {
        let Some(rows) = self.read_rows(ended, &Snapshot::read(self.directory)?) else {
            return Ok(());
        };
        let conclusions = rows.fit_and_judge();
        self.print_tables(&conclusions);
        let written = self.write_plots_and_files(&rows, &conclusions);
        let ending = self.ending(&conclusions, ended);
        self.print_ending(&conclusions, ending, written.as_ref().ok());
        written.map(drop)
    }

    /// Reads all runs of a sweep that has made its last one. Returns `None` if it has no rows.
    pub fn read_rows<'r>(&self, ended: &'r SweepResult, stored: &Snapshot) -> Option<Rows<'r>> {
        signals::mark_runs_finished();
        let SweepResult { records, spec, .. } = ended;
        if records.is_empty() {
            return None;
        }

        let runs = stored.runs_with_grid(Some(spec), records);
        Some(Rows {
            ended,
            limits: self.limits.for_runs(records, Some(spec)),
            today: read_today(&runs, stored),
            stored: stored.share(),
            runs,
            fit_range: self.formats.fit_range(),
        })
    }

    pub fn print_tables(&self, conclusions: &Conclusions<'_>) {
        self.summary(conclusions)
            .print_tables(&Selection::whole(conclusions), self.fallback);
    }

    /// Writes the plots, the report and the patches, which takes long for a large sweep.
    pub fn write_plots_and_files(
        &self,
        rows: &Rows<'_>,
        conclusions: &Conclusions<'_>,
    ) -> anyhow::Result<Written> {
        let outputs = Outputs::in_folder(&rows.stored);
        write_all(
            rows.sweep(),
            conclusions,
            &outputs,
            self.formats,
            self.plots,
        )
    }

    /// Returns the results, to which a command may add its own remarks.
    pub fn ending(&self, conclusions: &Conclusions<'_>, ended: &SweepResult) -> Ending {
        let mut ending = self.summary(conclusions).ending();
        if self.gate.is_some_and(FailIfArgs::judges_unpatched) && !ended.stopped {
            ending.judge_unpatched(conclusions);
        }
        ending
    }

    pub fn print_ending(
        &self,
        conclusions: &Conclusions<'_>,
        ending: Ending,
        written: Option<&Written>,
    ) {
        self.summary(conclusions)
            .print_ending(&Selection::whole(conclusions), ending, written);
    }

    fn summary<'c, 'r>(&'c self, conclusions: &'c Conclusions<'r>) -> Summary<'c, 'r> {
        let asks_for_result =
            self.gate.is_some_and(FailIfArgs::given) || !self.limits.given().is_empty();
        Summary::new(conclusions, self.directory, self.extent, asks_for_result)
    }
}

/// Prints and stores the result of a sweep that gets no plots, because it has no rows or must end at once.
pub(crate) fn publish_answer(stored: &Snapshot, limit_args: &LimitArgs) -> anyhow::Result<()> {
    let (directory, runs) = (stored.path(), stored.runs()?);
    let today = read_today(&runs, stored);
    let Some(spec) = runs.spec() else {
        return Ok(());
    };
    let limits = limit_args.for_spec(spec)?;
    let conclusions = conclude(&runs, View::new(&limits).with_today(&today))
        .with_foreign_limits(answer_files::are_foreign(&limits, &runs));

    answer_files::update(&conclusions, &Outputs::in_folder(stored))?;
    live::write(stored, &runs, &today, limit_args, false)?;
    print_failures(&conclusions, directory, Extent::Brief);
    // The command goes on to print how to resume, with all the user's flags.
    let ending = Ending::new(&conclusions).without_resume();
    answer::print(ending, &conclusions, directory);
    Ok(())
}

/// Prints how much disk space a large sweep takes.
pub(super) fn print_size(stored: &Snapshot, records: &[RunRecord], options: &Options) {
    size_note(stored, records, options)
        .iter()
        .for_each(|note| outln!("{note}"));
}

/// Prints the failed attempts, for a command that prints no tables.
pub(crate) fn print_failures(conclusions: &Conclusions<'_>, folder: &Path, extent: Extent) {
    let detail = if extent == Extent::Full {
        failures::FailureDetail::Full
    } else {
        failures::FailureDetail::Short
    };
    out!("{}", failures::render(conclusions, folder, width(), detail));
}

/// Returns `folder` as a suggested command names it, and the directory in which to run that, unless it is this one.
pub(super) fn as_argument(folder: &Path, spec: Option<&SweepSpec>) -> (String, Option<PathBuf>) {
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
