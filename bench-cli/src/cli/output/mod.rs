//! Terminal output and report files. This module prints a sweep's tables and recommendations.

pub mod artifacts;
pub mod files;
pub mod invocation;
pub mod live;
pub(crate) mod patch;
pub mod progress;
mod ticker;

use std::path::{Component, Path};

use bench_harness::results::Plots;
use bench_report::advice::{Answer, Described};
use bench_report::{Sweep, advice, brief, summary};
use bench_sweep::analysis::Conclusions;
use bench_sweep::campaign::sweep::{CSV_FILE, Options, SweepResult, size_note};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::SweepSpec;
use bench_test::output::{terminal, wrap};
use bench_test::source::Source;
use bench_test::{out, outln};

use self::files::{Outputs, write_all};
use super::flags::display::{Extent, FormatArgs};
use super::flags::limits;
use super::flags::limits::LimitArgs;
use super::signals;

/// Formats `folder` as an absolute path.
fn absolute(folder: &Path) -> String {
    std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned()).display().to_string()
}

/// Prints the tables of a finished sweep, draws its plots and writes its report.
pub fn write_reports(
    ended: &SweepResult,
    directory: &Path,
    extent: Extent,
    limits: &LimitArgs,
    formats: &FormatArgs,
    plots: Plots,
) -> anyhow::Result<()> {
    write_reports_for(ended, (directory, None), extent, limits, formats, plots)
}

/// Like [`write_reports`], and writes the recommendations as patches for `source`.
pub(crate) fn write_reports_for(
    ended: &SweepResult,
    (directory, source): (&Path, Option<&Source>),
    extent: Extent,
    limits: &LimitArgs,
    formats: &FormatArgs,
    plots: Plots,
) -> anyhow::Result<()> {
    signals::mark_runs_finished();
    let SweepResult { records, spec, .. } = ended;
    if records.is_empty() {
        return Ok(());
    }
    let limits = limits.for_runs(records, Some(spec));
    let sweep = Sweep { records, spec: Some(spec), axis: spec.axis.as_ref(), limits: &limits };
    let conclusions = sweep.conclude(formats.fit_range());
    print(&conclusions, Some(spec), directory, extent);
    source.map_or(Ok(()), |source| patch::write_all(source, &conclusions, directory))?;
    write_all(sweep, &conclusions, &Outputs::next_to(&directory.join(CSV_FILE)), formats, plots)?
        .print(extent);
    Ok(())
}

/// Prints how much disk space a large sweep takes.
pub(super) fn print_size(records: &[RunRecord], options: &Options) {
    size_note(records, options).iter().for_each(|note| out!("{}", wrap::wrapped(note, prose_width())));
}

/// Prints the tables of a sweep, and which configurations meet the limits.
pub fn print(conclusions: &Conclusions<'_>, spec: Option<&SweepSpec>, folder: &Path, extent: Extent) {
    let why_no_verdict =
        limits::why_no_verdict(conclusions.records()).filter(|_| conclusions.limits().is_empty());
    match extent {
        Extent::Files => return,
        Extent::Brief => out!("{}", brief::render(conclusions, folder, width())),
        Extent::Full => outln!("{}", summary::render(conclusions, folder, prose_width()).trim_end()),
    }
    let here = std::env::current_dir().ok();
    let start = spec.and_then(|spec| spec.start(folder)).filter(|start| Some(start) != here.as_ref());
    // Use an absolute path if a relative one such as `.` could refer to another folder when the suggested
    // command is run.
    let is_named = folder.components().any(|part| matches!(part, Component::Normal(_)));
    let folder = if start.is_some() || !is_named { absolute(folder) } else { folder.display().to_string() };
    let described = spec.map(|spec| Described { spec, folder: Some(&folder) });
    if extent == Extent::Brief {
        if let Some(command) = advice::next_command(conclusions, described) {
            outln!("next: {}", invocation::as_typed(&command, start.as_deref()));
        }
        return why_no_verdict.iter().for_each(|why| out!("{}", wrap::wrapped(why, width())));
    }
    for answer in advice::all(conclusions, described) {
        outln!("\n{}", format_advice(answer, start.as_deref()));
    }
    why_no_verdict.iter().for_each(|why| outln!("\n{why}"));
    outln!();
}

/// Returns the line width for tables and summaries: the terminal's, capped at [`brief::WIDEST`].
pub(super) fn width() -> usize {
    terminal::columns().map_or(brief::WIDEST, |columns| columns.min(brief::WIDEST))
}

/// Returns the line width for prose. It is unlimited in a pipe, where scripts expect one sentence per line.
pub(super) fn prose_width() -> usize {
    terminal::columns().map_or(usize::MAX, |columns| columns.min(brief::WIDEST))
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
    answer.to_string().lines().map(lines).collect::<String>().trim_end().to_owned()
}
