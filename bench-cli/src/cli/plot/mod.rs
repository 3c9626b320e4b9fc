//! `bench-cli plot`: redraws the plots of a sweep, or draws several together.

mod versions;
mod view;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use bench_analysis::Today;
use bench_analysis::conclusions::best_timeouts::BestTimeouts;
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::Parameter;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::usage::UsageError;
use bench_evidence::{errln, out, outln};
use bench_harness::results::Plots;
use bench_report::formats::markdown;
use bench_report::formats::terminal::fits;
use bench_report::plot::SlopeAxis;
use bench_report::plot::{Choices, Selection, SelectionPlots};
use bench_report::{Sweep, plot};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::{csv_of, has_rows};
use clap::Args;
use clap::builder::PossibleValuesParser;

use self::versions::{Figure, Versions};
use self::view::ViewArgs;
use super::compare::{CompareArgs, DifferencesFormat};
use super::flags::display::{AxisArgs, Extent, FormatArgs};
use super::flags::limits::LimitArgs;
use super::gate::{self, FailIfArgs, SubsetArgs};
use super::output::answer_files::are_foreign;
use super::output::artifacts::{COMPARISON, FIGURE_FORMATS, PICTURE_FORMATS};
use super::output::files::{
    Outputs, draw_combined, draw_figures, figures_folder, write_all, write_picture,
};
use super::output::fit_notes::{self, InFolder};
use super::output::summary::Summary;
use super::sweeps::Sweeps;
use super::{compare, latest, output};

const GATES: &str = "Gates for CI";
const FORMAT_HELP: &str =
    "markdown prints the table and the equations; json and benchmark add a file";

/// Plot the fitted lines of one or more sweeps, and write the report
#[derive(Clone, Debug, Args)]
#[command(
    mut_arg("fail_if", |arg| arg.help_heading(GATES)),
    mut_arg("subset", |arg| arg.help_heading(GATES)),
    mut_arg("format", |arg| arg.hide_short_help(false).hide_possible_values(true).help(FORMAT_HELP)),
    mut_arg("fit_range", |arg| arg.hide_short_help(false)),
    after_help = "Examples:
  bench-cli plot results/grid -o fit.png
  bench-cli plot results/both --y steady --series hub,tree -o median.png
  bench-cli plot results/both --format markdown
  bench-cli plot results/before results/after -o both.png",
    after_long_help = "Examples:
  bench-cli plot results/hub
  bench-cli plot results/hub -o hub.png
  bench-cli plot results/both --y steady --series hub,tree -o median.png
  bench-cli plot results/both --no-limits --format markdown
  bench-cli plot results/mine --versions --format markdown -o versions.png
  bench-cli plot results/hub --plot frontier --y median -o frontier.svg
  bench-cli plot results/many --plot slopes --x hops -o slopes.png
  bench-cli plot results/hub --x-range 0..500 --y-range 0..600 -o zoom.png
  bench-cli plot results/hub --width 84mm --font-size 8 --no-title
  bench-cli plot results/hub --title 'Batching' --width 1200px --no-limits
  bench-cli plot results/hub --rename 'hub=Star topology' --no-others
  bench-cli plot results/hub --plot trade-off --log-x --log-y -o wide-range.png
  bench-cli plot results/hub --limit 3d
  bench-cli plot results/hub --fail-if 'msgs_per_op>2'
  bench-cli plot results/gossip --x period
  bench-cli plot results/before results/after results/best
  bench-cli plot results/gossip results/tree --plot frontier -o nodes.pdf
  bench-cli plot results/hub --fit-range 400..800
  bench-cli plot results/hub --format markdown
  bench-cli plot results/hub --format json
  bench-cli plot results/hub --format benchmark

Exit status: 0 if the plots are drawn; 1 if a sweep cannot be read or has no run that passed; 2 if the flags are wrong. \
With --fail-if, as for sweep; with --fail-on-regression, as for compare."
)]
pub struct PlotArgs {
    /// The folder of a sweep, its CSV, or a table that you typed; several are drawn together, and compared with the first
    /// [default: the latest in results or this folder]
    #[arg(value_name = "SWEEP")]
    csvs: Vec<PathBuf>,
    /// Write one figure into this .png, .svg or .pdf file [default: all figures, into the sweep's folder]
    ///
    /// Without -o, the figures and report.html are written beside the sweep's CSV file. If a flag changes what the
    /// figures show, they go into the subfolder figures instead, and the report stays as it is. A comparison of several
    /// sweeps goes into the last one's folder, as comparison.svg and the subfolder comparison.
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// The plot that -o writes [default: latency-fit, or the comparison of several sweeps]
    #[arg(long, value_name = "NAME", requires = "output")]
    #[arg(value_parser = PossibleValuesParser::new(plot::PLOTS.iter().map(|(name, ..)| *name)))]
    plot: Option<String>,
    /// Compare all versions of your node, each at its best timeout
    #[arg(long)]
    versions: bool,
    /// Print all tables, warnings and recommendations
    #[arg(short, long)]
    verbose: bool,
    #[command(flatten)]
    axis: AxisArgs,
    #[command(flatten)]
    formats: FormatArgs,
    #[command(flatten)]
    view: ViewArgs,
    #[command(flatten)]
    limits: LimitArgs,
    /// With several sweeps: exit with status 3 if a later one is significantly worse than the first
    #[arg(long, help_heading = GATES)]
    fail_on_regression: bool,
    #[command(flatten)]
    subset: SubsetArgs,
    #[command(flatten)]
    fail_if: FailIfArgs,
}

impl PlotArgs {
    /// Returns whether `--x` names what the slopes are drawn against. The lines are then still fitted to the batch timeout.
    fn is_axis_of_slopes<'r>(
        &self,
        x: &Parameter,
        records: impl IntoIterator<Item = &'r RunRecord>,
    ) -> bool {
        let varying = Parameter::varying(records.into_iter().map(|record| &record.run));
        self.plot.as_deref() == Some(plot::SLOPES)
            && *x != Parameter::BatchTimeout
            && varying.contains(&Parameter::BatchTimeout)
    }
    /// Returns whether `--x` names the measured hops, and no parameter of `records`.
    fn is_against_hops<'r>(
        &self,
        records: impl IntoIterator<Item = &'r RunRecord>,
    ) -> Result<bool, UsageError> {
        const HOPS: &str = "hops";
        let mut parameters = records
            .into_iter()
            .flat_map(|record| &record.run.parameters);
        if self.axis.x.as_deref() != Some(HOPS) || parameters.any(|(name, _)| name == HOPS) {
            return Ok(false);
        }
        if self.plot.as_deref() != Some(plot::SLOPES) {
            return Err(UsageError::new(
                "only slopes can be drawn against the hops; add --plot slopes -o slopes.png",
            ));
        }
        Ok(true)
    }

    fn named_sweeps(&self) -> anyhow::Result<Vec<PathBuf>> {
        if !self.csvs.is_empty() {
            return Ok(self.csvs.iter().map(|path| latest::by_name(path)).collect());
        }
        let latest = latest::sweep(Path::new("."))?;
        errln!("the latest sweep: {}", latest.display());
        Ok(vec![latest])
    }

    fn choices(&self) -> Result<Choices<'_>, UsageError> {
        self.view.choices(!self.limits.given().is_empty())
    }

    /// Returns whether the user has left out the limits, series or metrics that decide which configuration is best.
    fn asks_for_rows(&self, selection: &Selection<'_>) -> bool {
        self.view.no_limits || selection.is_partial() || !self.view.y.is_empty()
    }

    /// Warns of flags that the plot of `--plot` ignores.
    fn warn_of_idle_flags(&self) {
        let plot = self.plot.as_deref();
        if self.view.no_others && self.output.is_some() && plot != Some("frontier") {
            errln!("warning: --no-others has no effect on this plot; add --plot frontier");
        }
        if self.view.log_y && plot.is_some_and(|plot| !["latency-fit", "trade-off"].contains(&plot))
        {
            errln!(
                "warning: --log-y has no effect on this plot; it is for latency-fit and trade-off"
            );
        }
    }

    fn format(&self) -> DifferencesFormat {
        if self.formats.has_markdown() {
            DifferencesFormat::Markdown
        } else {
            DifferencesFormat::Text
        }
    }

    /// Returns whether a gate or a file for programs is wanted. These take only the rows of `sweep.csv`.
    fn needs_rows(&self) -> bool {
        self.fail_if.given() || self.formats.has_json() || self.formats.has_benchmark()
    }
}

/// Redraws the plots and the report of one sweep, or compares several sweeps.
pub fn run(args: &PlotArgs) -> anyhow::Result<ExitCode> {
    args.warn_of_idle_flags();
    let named = args.named_sweeps()?;
    let versions = if args.versions {
        Versions::read(&named)?
    } else {
        Versions::default()
    };
    let figure = versions.draw(args)?;
    let sweeps = if versions.with_rows.is_empty() {
        &named
    } else {
        &versions.with_rows
    };
    let [sweep] = sweeps.as_slice() else {
        return compare_all(args, sweeps, &versions, figure);
    };
    ensure_flags_suit_one_sweep(args)?;
    let Some(figure) = figure else {
        return plot_one(args, sweep, OutputFile::Unwritten);
    };

    // The figure comes first, since it also shows versions that have failed or have no rows.
    write_comparison(args, &figure.svg, &csv_of(&figure.latest))?;
    match versions.read_simulated(args)? {
        Some(simulated) if !args.needs_rows() => {
            if args.formats.has_markdown() {
                let combined = simulated.combine(View::new(&simulated.limits()));
                let selection = Selection::from_combined(&combined, args.choices()?)?;
                out!(
                    "{}",
                    markdown_of_several(args, &simulated, &combined, &selection)
                );
            }
            Ok(ExitCode::SUCCESS)
        }
        _ => plot_one(args, sweep, OutputFile::HasVersions),
    }
}

/// The state of the file that `-o` names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OutputFile {
    Unwritten,
    HasVersions,
}

fn ensure_flags_suit_one_sweep(args: &PlotArgs) -> anyhow::Result<()> {
    ensure!(
        !args.fail_on_regression && !args.subset.subset,
        UsageError::new(
            "--fail-on-regression and --subset compare sweeps; give the CSV of a second one"
        )
    );
    args.output.as_deref().map_or(Ok(()), plot::check_output)?;
    ensure!(
        args.output.is_none() || !args.formats.has_json() && !args.formats.has_benchmark(),
        UsageError::new(
            "-o draws only one file, and cannot be used with --format json or benchmark"
        )
    );
    Ok(())
}

fn plot_one(args: &PlotArgs, path: &Path, output_file: OutputFile) -> anyhow::Result<ExitCode> {
    let choices = args.choices()?;
    if args.view.given() && (args.formats.has_json() || args.formats.has_benchmark()) {
        errln!(
            "warning: --format json and benchmark have no effect beside the flags of a figure; give them in a command of their own"
        );
    }
    let csv = csv_of(path);
    // `all-runs.csv` stands for its folder, which may have a result without any row in `sweep.csv`.
    let path = if path.is_file() && csv != path {
        &Outputs::next_to(&csv).folder
    } else {
        path
    };
    let wants_result = path.is_dir() && args.output.is_none() && !args.formats.has_markdown();
    if wants_result && !has_rows(path) {
        // There is nothing to draw, but a storm or the simulated runs may have given a result.
        output::publish_answer(&Snapshot::read(path)?, &args.limits)?;
    }

    let (stored, own_axis) = super::sweep::read_with_axis(path)?;
    if wants_result && args.fail_if.given() && !stored.records.iter().any(RunRecord::is_ok) {
        output::publish_answer(&stored.folder, &args.limits)?;
    }
    let (runs, today) = args.fail_if.runs_to_judge(&stored);
    let limits = args.limits.for_runs(&stored.records, stored.spec.as_ref());
    let gated = args
        .fail_if
        .given()
        .then(|| conclude(&runs, View::new(&limits).with_today(&today)));
    let answer = gated
        .as_ref()
        .and_then(|gated| args.fail_if.evaluate(&stored, gated, |sweep| sweep));
    let Some((answer, gated)) = answer.zip(gated) else {
        return redraw(args, &stored, &runs, &today, own_axis, choices, output_file)
            .map(|()| ExitCode::SUCCESS);
    };
    if stored.records.iter().any(RunRecord::is_ok) {
        redraw(args, &stored, &runs, &today, own_axis, choices, output_file)?;
    }
    if args.formats.has_markdown() {
        errln!("{}", gate::text(&answer).trim_end());
    } else {
        gate::print(&answer);
    }
    Ok(exit_status(Task::Check(&answer), &gated).into())
}

/// Prints the tables of one sweep, and writes its plots.
fn redraw(
    args: &PlotArgs,
    stored: &StoredSweep,
    runs: &SweepRuns,
    today: &Today,
    own_axis: Option<Parameter>,
    choices: Choices<'_>,
    output_file: OutputFile,
) -> anyhow::Result<()> {
    let StoredSweep {
        csv, records, spec, ..
    } = stored;
    let outputs = Outputs::of(stored);
    let (axis, of_slopes) = if args.is_against_hops(records)? {
        (None, Some(SlopeAxis::Hops))
    } else {
        let mut axis = args
            .axis
            .resolve(records.iter().map(|record| &record.run))?;
        let of_slopes = axis.take_if(|axis| {
            Some(&*axis) != own_axis.as_ref() && args.is_axis_of_slopes(axis, records)
        });
        (axis, of_slopes.map(SlopeAxis::Parameter))
    };
    let axis = axis.or(own_axis);
    let limits = args.limits.for_runs(records, spec.as_ref());
    let sweep = Sweep {
        records,
        spec: spec.as_ref(),
        axis: axis.as_ref(),
        limits: &limits,
    };
    let conclusions = conclude(runs, sweep.view(args.formats.fit_range()).with_today(today))
        .with_foreign_limits(are_foreign(&limits, runs));
    let sweeps = [InFolder::new(&outputs.folder, &conclusions)];
    if args.formats.fit_range().is_none() {
        fit_notes::note_stored_ranges(&sweeps);
    }
    let mut selection = Selection::new(&conclusions, choices)?.with_slopes_against(of_slopes);
    // A gate judges the whole sweep, so the printed result must be for the whole sweep too.
    let of_shown_series = if args.fail_if.given() {
        None
    } else {
        selection.judge_shown_series(&conclusions)
    };
    let figures = SelectionPlots::new(&selection);
    // A figure that is refused must not follow a table that looks like success.
    let picture = match &args.plot {
        _ if output_file == OutputFile::HasVersions || !has_figures(&conclusions) => None,
        Some(name) => Some(figures.draw(name)?),
        None if args.output.is_some() || args.view.has_height() => Some(figures.draw_main()?),
        None => None,
    };
    note_zeros(&selection);

    let extent = if args.output.is_some() && !args.verbose {
        Extent::Files
    } else {
        Extent::from_verbose(args.verbose)
    };
    let asks_for_result = args.fail_if.given() || !args.limits.given().is_empty();
    let shown = of_shown_series.as_ref().unwrap_or(&conclusions);
    let summary = Summary::new(shown, &outputs.folder, extent, asks_for_result);
    let is_table = args.formats.has_markdown();
    if runs.notes().patch_base.is_none()
        && !args.limits.given().is_empty()
        && outputs.folder.join("best.patch").exists()
    {
        errln!(
            "warning: best.patch is still that of the sweep's own limits; to renew it, resume the sweep with these"
        );
    }
    if is_table {
        out!(
            "{}",
            markdown_of_one(args, &conclusions, &selection, &sweeps)
        );
    } else {
        summary.print_tables(&selection, None);
    }
    args.format().note(&fit_notes::missing_grids(&sweeps));

    let mut written = Ok(None);
    if !records.is_empty() && args.output.is_none() && !args.view.given() {
        written = write_all(sweep, &conclusions, &outputs, &args.formats, Plots::Drawn).map(Some);
        if args.formats.fit_range().is_some() {
            args.format().note(&fit_notes::unstored_range(&sweeps[0]));
        }
    }
    // The table is all that is printed, so that it can be redirected into a file.
    if !is_table {
        let mut ending = summary.ending();
        if args.fail_if.judges_unpatched() {
            ending.judge_unpatched(&conclusions);
        }
        summary.print_ending(
            &selection,
            ending,
            written.as_ref().ok().and_then(Option::as_ref),
        );
    }
    written?;
    ensure!(
        has_figures(&conclusions),
        "there is nothing to draw: no run in {} passed",
        csv.display()
    );

    match (&args.output, picture) {
        (Some(file), Some(svg)) => {
            write_picture(&svg, file)?;
            if !is_table {
                outln!("drew {}", file.display());
            }
        }
        (None, _) if args.view.given() => args.format().note(&draw_figures(&figures, &outputs)?),
        _ => {}
    }
    Ok(())
}

fn has_figures(conclusions: &Conclusions<'_>) -> bool {
    let mut records = (conclusions.records().iter()).chain(conclusions.with_lines().records());
    records.any(RunRecord::is_ok)
}

fn note_zeros(selection: &Selection<'_>) {
    if let Some(note) = selection.note_on_zeros() {
        errln!("note: {note}");
    }
}

/// Formats every shown configuration, and the fitted lines.
fn markdown_of_grid(selection: &Selection<'_>, sweeps: &[InFolder<'_, '_>]) -> String {
    markdown::grid::medians(selection) + &markdown_of_lines(selection, sweeps)
}

fn markdown_of_lines(selection: &Selection<'_>, sweeps: &[InFolder<'_, '_>]) -> String {
    markdown::grid::fitted_lines(selection)
        + &fit_notes::slope_remark_as_markdown(selection, sweeps)
}

/// Formats each design at its best configuration, unless the user asks for all rows.
fn markdown_of_several(
    args: &PlotArgs,
    sweeps: &Sweeps,
    combined: &Combined<'_>,
    selection: &Selection<'_>,
) -> String {
    let in_folders = sweeps.in_folders(combined);
    if args.asks_for_rows(selection) {
        return markdown_of_grid(selection, &in_folders);
    }

    let best_timeouts = combined.best_timeouts();
    let table = if args.versions || best_timeouts.is_empty() {
        markdown::comparison::designs(combined, selection, &args.view.rename)
    } else {
        markdown::best_timeouts::render(&best_timeouts, &args.view.rename)
    };
    table + &markdown_of_lines(selection, &in_folders)
}

/// Formats the best timeouts of a search among several designs or settings, and the grid if there is one.
fn markdown_of_one(
    args: &PlotArgs,
    conclusions: &Conclusions<'_>,
    selection: &Selection<'_>,
    sweeps: &[InFolder<'_, '_>],
) -> String {
    let runs = conclusions.runs();
    let mut tables = BestTimeouts::from_sweep(conclusions);
    tables.retain(BestTimeouts::has_several_cells);
    if tables.is_empty() || !runs.has_searched() || args.asks_for_rows(selection) {
        return markdown_of_grid(selection, sweeps);
    }

    let mut text = markdown::best_timeouts::render(&tables, &args.view.rename);
    if args.verbose || !runs.is_only_answer() && runs.notes().tuned.is_none() {
        text += &format!("\n{}", markdown_of_grid(selection, sweeps));
    }
    text
}

/// Draws several sweeps together, names the best configuration of each, and compares those that have pairs. The
/// figure `of_versions` replaces their curves.
fn compare_all(
    args: &PlotArgs,
    csvs: &[PathBuf],
    versions: &Versions,
    of_versions: Option<Figure>,
) -> anyhow::Result<ExitCode> {
    ensure!(
        !args.fail_if.given(),
        UsageError::new(
            "--fail-if applies to one sweep; to gate several, use --fail-on-regression"
        )
    );
    ensure!(
        !args.formats.given()
            || args.formats.has_markdown()
                && !args.formats.has_json()
                && !args.formats.has_benchmark(),
        UsageError::new(format!(
            "several sweeps have only --format markdown; for JSON, use {}",
            CommandLine::new("compare")
                .with("--format", "json")
                .render(Reader::User)
        ))
    );
    args.output.as_deref().map_or(Ok(()), plot::check_output)?;
    let choices = args.choices()?;
    let mut sweeps = Sweeps::read(csvs, args.limits.given())?;
    versions.label(&mut sweeps, csvs, args);
    let (axis, of_slopes) = axes_of_several(args, &sweeps)?;
    let view = View {
        axis: axis.as_ref(),
        fit_range: args.formats.fit_range(),
        limits: &sweeps.limits(),
        today: Today::UNCHANGED,
    };
    let combined = sweeps.combine(view);
    let in_folders = sweeps.in_folders(&combined);
    if view.fit_range.is_none() {
        fit_notes::note_stored_ranges(&in_folders);
    }
    let selection = Selection::from_combined(&combined, choices)?.with_slopes_against(of_slopes);
    let figures = SelectionPlots::new(&selection);
    let svg = match (&args.plot, of_versions) {
        (Some(name), _) => figures.draw(name)?,
        (None, Some(figure)) => figure.svg,
        (None, None) => figures.draw_comparison()?,
    };
    note_zeros(&selection);

    let format = args.format();
    let compared = CompareArgs {
        csvs: csvs.to_vec(),
        format,
        output: None,
        fail_on_regression: args.fail_on_regression,
        subset: args.subset,
        all: args.verbose,
        threshold: None,
        begins_with_designs: true,
        are_versions: args.versions,
    };
    let wants_figure = args.output.is_some() || args.view.given();
    let instead_of_comparison = match format {
        _ if args.verbose || args.fail_on_regression => None,
        DifferencesFormat::Markdown => {
            Some(markdown_of_several(args, &sweeps, &combined, &selection))
        }
        _ if wants_figure && !args.versions && selection.has_lines() => {
            let lines = fits::render(&selection, output::width());
            Some(lines + &fit_notes::slope_remark_as_text(&selection, &in_folders))
        }
        _ => None,
    };
    let outcome = if let Some(text) = instead_of_comparison {
        out!("{text}");
        compare::warn_of_runs(&combined);
        compare::caveats(&sweeps, view.limits, args.versions)
            .iter()
            .for_each(|caveat| errln!("warning: {caveat}"));
        None
    } else {
        Some(compare::report(&compared, &sweeps, &combined, true)?)
    };
    format.note(&fit_notes::missing_grids(&in_folders));
    if format == DifferencesFormat::Text && args.verbose && !args.versions {
        for sweep in &sweeps.stored {
            outln!("read {}", sweep.csv.display());
        }
    }

    let last = csv_of(csvs.last().context("no sweep is given")?);
    write_comparison(args, &svg, &last)?;
    match &args.output {
        Some(_) => {}
        None if args.view.given() => {
            let folder = figures_folder(&Outputs::next_to(&last))?;
            format.note(&draw_combined(&figures, &folder, &FIGURE_FORMATS)?);
        }
        None => format.note(&draw_combined(
            &figures,
            &last.with_file_name(""),
            &PICTURE_FORMATS,
        )?),
    }
    Ok(outcome.map_or(ExitCode::SUCCESS, compare::ComparisonEnding::finish))
}

/// Returns what `--x` names: the axis of the fits, or that of the slopes.
fn axes_of_several(
    args: &PlotArgs,
    sweeps: &Sweeps,
) -> anyhow::Result<(Option<Parameter>, Option<SlopeAxis>)> {
    if args.is_against_hops(sweeps.records())? {
        return Ok((None, Some(SlopeAxis::Hops)));
    }

    // A sweep that lacks the parameter keeps its own axis.
    let mut axis = args
        .axis
        .resolve(sweeps.records().map(|record| &record.run))
        .or_else(|error| {
            let runs = sweeps
                .stored
                .iter()
                .map(|sweep| sweep.records.iter().map(|record| &record.run));
            runs.flat_map(|runs| args.axis.resolve(runs))
                .next()
                .ok_or(error)
        })?;
    let of_slopes = axis.take_if(|axis| args.is_axis_of_slopes(axis, sweeps.records()));
    Ok((axis, of_slopes.map(SlopeAxis::Parameter)))
}

/// Writes a figure of several sweeps to the file of `-o`, or else next to `last_csv`.
fn write_comparison(args: &PlotArgs, svg: &str, last_csv: &Path) -> anyhow::Result<()> {
    let files = match &args.output {
        Some(file) => vec![file.clone()],
        None if args.view.given() => {
            let file = figures_folder(&Outputs::next_to(last_csv))?.join(COMPARISON);
            FIGURE_FORMATS
                .iter()
                .map(|format| file.with_extension(format))
                .collect()
        }
        None => vec![last_csv.with_file_name(COMPARISON)],
    };
    for file in files {
        write_picture(svg, &file)?;
        args.format().note(&format!("drew {}\n", file.display()));
    }
    Ok(())
}
