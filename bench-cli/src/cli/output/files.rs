//! Writes the plots and reports of a sweep next to its CSV.
//!
//! Plots and tables are drawn again each time, and only those that have changed are written. A plot that no longer applies
//! is removed, and so is an outdated one under `--no-plots`. Figures with the user's own flags are left alone.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use bench_analysis::Today;
use bench_analysis::plan::RunsLeft;
use bench_analysis::plan::Tally;
use bench_analysis::{Conclusions, SweepRuns, conclude};
use bench_data::record::{ALL_RUNS_FILE, LATENCIES_FILE, ROUTES_FILE, RunRecord};
use bench_data::spec::Node;
use bench_evidence::output::wrap;
use bench_evidence::{errln, out, text};
use bench_harness::results::Plots;
use bench_report::formats::data::{self, benchmark};
use bench_report::formats::{html, markdown};
use bench_report::plot::{Selection, SelectionPlots};
use bench_report::{Picture, Sweep, SweepReport, plot};
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep};
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::replace_file;
use bench_sweep::store::versions::{VersionHistory, read_named};
use bench_sweep::store::{is_hidden_from_git, renew_ignore_file};

use super::artifacts::{
    BENCHMARK, FIGURE_FORMATS, FIGURES, FITS_CSV, JSON, PICTURE_FORMATS, REPORT, SUMMARY,
    SUMMARY_CSV,
};
use super::committed::{Committed, Stamps};
use super::earlier::Earlier;
use super::{absolute, answer_files, artifacts, width};
use crate::cli::flags::display::FormatArgs;
use crate::cli::flags::limits::LimitArgs;

/// The location of the files derived from a CSV.
///
/// They are written next to the CSV. Unless it is called `sweep.csv`, their names are prefixed with its stem,
/// so that several CSVs can share a folder.
#[derive(Clone, Debug)]
pub struct Outputs {
    pub(super) stored: Arc<Snapshot>,
    /// The folder that holds the CSV.
    pub folder: PathBuf,
    /// The CSV's file name.
    pub(super) csv: String,
    /// The sweep's name in reports.
    pub title: String,
    /// Prepended to each output file's name. Empty for `sweep.csv`.
    prefix: String,
}

impl Outputs {
    /// For a table that belongs to no sweep.
    pub fn next_to(csv: &Path) -> Outputs {
        let folder = csv
            .parent()
            .filter(|folder| !folder.as_os_str().is_empty())
            .unwrap_or(Path::new("."));
        let (title, prefix) = match csv.file_stem() {
            Some(stem) if !csv.ends_with(CSV_FILE) => {
                let stem = stem.to_string_lossy().into_owned();
                (stem.clone(), format!("{stem}-"))
            }
            _ => (folder_name(folder), String::new()),
        };
        let csv = csv
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        Outputs {
            stored: Snapshot::without_sweep(folder).into(),
            folder: folder.to_owned(),
            csv,
            title,
            prefix,
        }
    }

    pub(crate) fn in_folder(stored: &Snapshot) -> Outputs {
        Outputs {
            stored: stored.share(),
            ..Outputs::next_to(&stored.path().join(CSV_FILE))
        }
    }

    pub(crate) fn of(sweep: &StoredSweep) -> Outputs {
        Outputs {
            stored: Arc::clone(&sweep.folder),
            ..Outputs::next_to(&sweep.csv)
        }
    }

    pub(crate) fn absolute_folder(&self) -> String {
        absolute(&self.folder)
    }

    /// Names the file that has all the runs which a report of `conclusions` shows.
    pub(super) fn table_of_runs(&self, conclusions: &Conclusions<'_>) -> String {
        let runs = conclusions.runs();
        let has_more = runs.simulated().is_some()
            || runs
                .attempts()
                .iter()
                .any(|attempt| attempt.retried.is_none() && !attempt.is_row());
        if has_more && self.stored.folder().has_record() {
            ALL_RUNS_FILE.to_owned()
        } else {
            self.csv.clone()
        }
    }

    fn prefixed(&self, mut pictures: Vec<Picture>) -> Vec<Picture> {
        pictures
            .iter_mut()
            .for_each(|picture| picture.name.insert_str(0, &self.prefix));
        pictures
    }

    pub(super) fn name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.folder.join(self.name(name))
    }
}

/// Returns the folder's name, which serves as the sweep's title.
fn folder_name(folder: &Path) -> String {
    let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    folder.file_name().map_or_else(
        || "Sweep".to_owned(),
        |name| name.to_string_lossy().into_owned(),
    )
}

/// Writes every output of a result: `answer.json`, the patches, the plots, the reports and the requested `formats`. An existing
/// `sweep.json` or `benchmark.json` is rewritten even if it was not requested, so that it does not go stale.
pub fn write_all(
    sweep: Sweep<'_>,
    conclusions: &Conclusions<'_>,
    outputs: &Outputs,
    formats: &FormatArgs,
    plots: Plots,
) -> anyhow::Result<Written> {
    // A clone lacks the file, which hides itself.
    if outputs.stored.folder().has_record() || is_hidden_from_git(&outputs.folder) {
        renew_ignore_file(&outputs.folder);
    }
    answer_files::update(conclusions, outputs)?;

    let committed = Committed::in_folder(&outputs.folder);
    let records = sweep.records;
    let pictures = if plots == Plots::Skipped {
        remove_outdated_plots(conclusions, outputs)?;
        Vec::new()
    } else {
        let pictures = draw(conclusions, outputs, warn_left_out)?;
        replace_plots(&pictures, outputs, &committed)?;
        pictures
    };

    let title = &outputs.title;
    let csv = &outputs.table_of_runs(conclusions);
    let folder = outputs.absolute_folder();
    let history = history(sweep, outputs);
    let mut shown = pictures.clone();
    if plots != Plots::Skipped {
        shown.extend(
            SelectionPlots::new(&Selection::whole(conclusions)).draw_for_phone(conclusions),
        );
        shown.extend(
            history
                .as_ref()
                .and_then(|history| draw_versions(history, sweep)),
        );
    }
    let change = history.and_then(|history| change_since_last_version(&history, conclusions));
    let report = SweepReport {
        title,
        folder: &folder,
        csv,
        fits: None,
        sweep,
        pictures: &shown,
        change: change.as_deref(),
        progress: None,
    };
    let written = write_texts(
        &report,
        conclusions,
        outputs,
        formats,
        &pictures,
        &committed,
    )?;

    let has_latencies = records
        .iter()
        .any(|record| record.stable_distribution().is_some());
    let of_runs = [LATENCIES_FILE, ROUTES_FILE]
        .into_iter()
        .filter(|name| has_latencies && outputs.folder.join(name).exists());
    Ok(Written {
        csv: csv.clone(),
        main_picture: plot::main_picture(&pictures, conclusions)
            .map(|picture| format!("{}.png", picture.name)),
        folder: outputs.folder.clone(),
        files: written
            .into_iter()
            .chain([csv.clone()])
            .chain(of_runs.map(str::to_owned))
            .collect(),
        pictures,
    })
}

/// Makes `pictures` the only plots of the sweep.
fn replace_plots(
    pictures: &[Picture],
    outputs: &Outputs,
    committed: &Committed,
) -> anyhow::Result<()> {
    let folder = &outputs.folder;
    let mut names: BTreeSet<String> = pictures.iter().flat_map(file_names).collect();
    artifacts::remove_plots_except(folder, &outputs.prefix, &names)?;
    write_pictures(pictures, folder, &PICTURE_FORMATS)?;

    // The list of written files must not become an untracked file beside committed plots.
    if !is_hidden_from_git(folder) {
        names.retain(|name| !committed.has(name));
    }
    artifacts::note_written(folder, names)
}

/// Removes each plot that differs from what `conclusions` would draw, for a command that writes no plots.
fn remove_outdated_plots(conclusions: &Conclusions<'_>, outputs: &Outputs) -> anyhow::Result<()> {
    let folder = &outputs.folder;
    let mut current = BTreeSet::new();
    if artifacts::has_plots(folder) {
        // A plot that cannot be drawn is outdated, and no reason for this command to fail.
        for picture in draw(conclusions, outputs, |_, _| {}).unwrap_or_default() {
            let is_current = |name: &String| plot::is_written(&picture.svg, &folder.join(name));
            current.extend(file_names(&picture).into_iter().filter(is_current));
        }
    }
    artifacts::remove_plots_except(folder, &outputs.prefix, &current)
}

fn file_names(picture: &Picture) -> [String; PICTURE_FORMATS.len()] {
    PICTURE_FORMATS.map(|format| format!("{}.{format}", picture.name))
}

fn draw(
    conclusions: &Conclusions<'_>,
    outputs: &Outputs,
    on_left_out: fn(&str, anyhow::Error),
) -> anyhow::Result<Vec<Picture>> {
    if !conclusions
        .records()
        .iter()
        .chain(conclusions.with_lines().records())
        .any(RunRecord::is_ok)
    {
        return Ok(Vec::new());
    }
    let selection = Selection::whole(conclusions);
    let figures = SelectionPlots::new(&selection);
    Ok(outputs.prefixed([figures.draw_all(on_left_out), figures.draw_separately()?].concat()))
}

/// Finds the earlier versions of a sweep of the user's node.
fn history(sweep: Sweep<'_>, outputs: &Outputs) -> Option<VersionHistory> {
    let has_versions = sweep.spec?.node != Node::Bundled && outputs.prefix.is_empty();
    has_versions.then(|| VersionHistory::read(&outputs.stored, true, None))
}

/// Returns what the terminal says of an edit, once the sweep has finished.
fn change_since_last_version(
    history: &VersionHistory,
    conclusions: &Conclusions<'_>,
) -> Option<String> {
    let spec = conclusions.runs().spec()?;
    if history.earlier.is_empty() || Tally::new(conclusions.runs()).left != RunsLeft::Exactly(0) {
        return None;
    }
    Earlier::of_stored(history, spec).change(conclusions)
}

/// Draws the versions up to this one, if there are several. Only the report has the figure, since a file of that name
/// may be the user's.
fn draw_versions(history: &VersionHistory, sweep: Sweep<'_>) -> Option<Picture> {
    /// Each takes time to read, at the end of every sweep.
    const MAX_VERSIONS: usize = 20;
    let folders = history.distinct();
    let recent = &folders[folders.len().saturating_sub(MAX_VERSIONS)..];
    (recent.len() > 1).then(|| plot::versions::picture(&read_named(recent), sweep.limits))
}

/// Rewrites the reports of a sweep that has moved to `folder`, so that their commands name no other sweep.
pub(crate) fn rewrite_reports(folder: &Path) -> anyhow::Result<()> {
    if !folder.join(REPORT).exists() {
        return Ok(());
    }
    let stored = StoredSweep::read(folder)?;
    let (runs, today) = stored.runs();
    rewrite_all(&stored, &runs, &today)
}

/// Writes the outputs of a stored sweep again, for its own limits. It gets plots only if it has had some.
pub(crate) fn rewrite_all(
    stored: &StoredSweep,
    runs: &SweepRuns,
    today: &Today,
) -> anyhow::Result<()> {
    let spec = stored.spec.as_ref();
    let limits = LimitArgs::default().for_runs(&stored.records, spec);
    let sweep = Sweep {
        records: &stored.records,
        spec,
        axis: spec.and_then(|spec| spec.axis.as_ref()),
        limits: &limits,
    };
    let conclusions = conclude(runs, sweep.view(None).with_today(today));
    let outputs = Outputs::of(stored);
    let plots = if artifacts::has_plots(&outputs.folder) {
        Plots::Drawn
    } else {
        Plots::Skipped
    };
    write_all(sweep, &conclusions, &outputs, &FormatArgs::default(), plots).map(drop)
}

/// The files of a sweep, of which the report is the first.
pub struct Written {
    csv: String,
    main_picture: Option<String>,
    folder: PathBuf,
    files: Vec<String>,
    pictures: Vec<Picture>,
}

impl Written {
    pub fn report(&self) -> PathBuf {
        self.folder.join(&self.files[0])
    }

    /// Returns the files that users take away, each after its label.
    pub fn main_files(&self) -> Vec<(&'static str, String)> {
        let mut files = vec![("CSV", self.folder.join(&self.csv).display().to_string())];
        if let Some(name) = &self.main_picture {
            files.push(("Plot", self.folder.join(name).display().to_string()));
        }
        files.push(("Report", self.report().display().to_string()));
        files
    }

    pub fn print_all(&self) {
        let files = format!("in {}: {}", self.folder.display(), self.files.join(", "));
        out!("\n{}", wrap::wrapped(&files, width()));
        if !self.pictures.is_empty() {
            out!(
                "{}",
                wrap::wrapped(
                    &format!("plots: {}", listed(&self.pictures, &PICTURE_FORMATS)),
                    width()
                )
            );
        }
    }
}

/// Writes the reports, the tables and, if needed, the JSON files. Returns the file names.
fn write_texts(
    report: &SweepReport<'_>,
    conclusions: &Conclusions<'_>,
    outputs: &Outputs,
    formats: &FormatArgs,
    pictures: &[Picture],
    committed: &Committed,
) -> anyhow::Result<Vec<String>> {
    let configurations = data::configurations(conclusions)?;
    let fits = data::fitted_lines(conclusions)?;
    let tables = [configurations.as_str(), fits.as_deref().unwrap_or_default()];
    let stamps = Stamps::new(report, conclusions, outputs, &tables, pictures);
    let fits_name = outputs.name(FITS_CSV);
    let report = &SweepReport {
        fits: fits.is_some().then_some(&fits_name),
        ..*report
    };
    write_reports(report, conclusions, outputs, &stamps, committed)?;
    warn_of_custom_plots(outputs, &configurations);

    let mut files = vec![(SUMMARY_CSV, configurations)];
    match fits {
        Some(fits) => files.push((FITS_CSV, fits)),
        // There are no fits for this axis. Remove any file left from fits against another axis, since it
        // would be stale. The file usually does not exist, so ignore errors.
        None => drop(std::fs::remove_file(outputs.file(FITS_CSV))),
    }
    if formats.has_json() || outputs.file(JSON).exists() {
        files.push((JSON, data::json(report.sweep.records)?));
    }
    if formats.has_benchmark() || artifacts::is_own_benchmark(&outputs.file(BENCHMARK)) {
        files.push((BENCHMARK, benchmark::json(conclusions)?));
    }
    for (name, text) in &files {
        replace_file(&outputs.file(name), text)?;
    }

    let names = [REPORT, SUMMARY]
        .into_iter()
        .chain(files.iter().map(|(name, _)| *name));
    Ok(names.map(|name| outputs.name(name)).collect())
}

/// Writes `summary.md` and `report.html`, unless they are committed and only their surroundings have changed.
fn write_reports(
    report: &SweepReport<'_>,
    conclusions: &Conclusions<'_>,
    outputs: &Outputs,
    stamps: &Stamps,
    committed: &Committed,
) -> anyhow::Result<()> {
    let summary = if let Some(kept) = committed.current_summary(outputs, stamps) {
        kept
    } else {
        let summary = markdown::summary::render(conclusions, report.change);
        replace_file(&outputs.file(SUMMARY), &summary)?;
        summary
    };

    let page = html::report::render(report, conclusions);
    if committed.has_current_report(outputs, stamps, &page) {
        return Ok(());
    }
    replace_file(&outputs.file(REPORT), &stamps.add_to(page, &summary))
}

/// Names the plots that this command cannot draw again, if `summary.csv` is about to change to `configurations`.
fn warn_of_custom_plots(outputs: &Outputs, configurations: &str) {
    let stored = text::read(&outputs.file(SUMMARY_CSV)).unwrap_or_default();
    if !outputs.prefix.is_empty() || stored.lines().eq(configurations.lines()) {
        return;
    }
    for path in artifacts::custom_plots(&outputs.folder) {
        errln!(
            "warning: {} may show earlier runs; repeat the plot command that drew it",
            path.display()
        );
    }
}

/// Draws publication figures into the `figures` subfolder, leaving the report's plots untouched. Returns a note
/// that names them.
pub(crate) fn draw_figures(
    figures: &SelectionPlots<'_, '_>,
    outputs: &Outputs,
) -> anyhow::Result<String> {
    let folder = figures_folder(outputs)?;
    let pictures = outputs.prefixed(figures.draw_all(warn_left_out));
    write_pictures(&pictures, &folder, &FIGURE_FORMATS)?;
    Ok(format!(
        "\nin {}: {}\n",
        folder.display(),
        listed(&pictures, &FIGURE_FORMATS)
    ))
}

/// Draws every plot of several sweeps into a subfolder of `parent`, which keeps them apart from a sweep's own.
pub(crate) fn draw_combined(
    figures: &SelectionPlots<'_, '_>,
    parent: &Path,
    formats: &[&str],
) -> anyhow::Result<String> {
    let folder = parent.join(artifacts::COMPARISON_FOLDER);
    ensure!(
        !folder.join(CSV_FILE).exists(),
        "{} is a sweep, whose plots would be replaced; name a file with -o",
        folder.display()
    );
    std::fs::create_dir_all(&folder)
        .with_context(|| format!("cannot make the folder {}", folder.display()))?;
    // A plot of an earlier comparison may not apply to this one.
    artifacts::remove_plots(&folder)?;
    let pictures = figures.draw_all(warn_left_out);
    write_pictures(&pictures, &folder, formats)?;
    Ok(wrap::wrapped(
        &format!("in {}: {}", folder.display(), listed(&pictures, formats)),
        width(),
    ))
}

/// Creates the subfolder for publication figures, and returns its path.
pub(crate) fn figures_folder(outputs: &Outputs) -> anyhow::Result<PathBuf> {
    let folder = outputs.folder.join(FIGURES);
    std::fs::create_dir_all(&folder)
        .with_context(|| format!("cannot make the folder {}", folder.display()))?;
    Ok(folder)
}

/// Formats the plots' names and extensions as `a, b (.svg, .png)`.
fn listed(pictures: &[Picture], formats: &[&str]) -> String {
    let names: Vec<&str> = pictures
        .iter()
        .map(|picture| picture.name.as_str())
        .collect();
    format!("{} (.{})", names.join(", "), formats.join(", ."))
}

fn warn_left_out(name: &str, reason: anyhow::Error) {
    errln!("left out {name}: {reason}");
}

/// Writes one plot to a file that the user has named.
pub(crate) fn write_picture(svg: &str, file: &Path) -> anyhow::Result<()> {
    // A viewer draws an SVG with its own fonts.
    if !file
        .extension()
        .is_some_and(|extension| extension.eq_ignore_ascii_case("svg"))
    {
        warn_of_font([svg]);
    }
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder)
            .with_context(|| format!("cannot make the folder {}", folder.display()))?;
    }
    plot::write(svg, file)
}

fn warn_of_font<'a>(svgs: impl IntoIterator<Item = &'a str>) {
    if let Some(warning) = plot::font_warning(svgs) {
        errln!("warning: {warning}");
    }
}

/// Writes each plot in all `formats`. Uses one thread per plot, since rendering takes about 0.1 s.
fn write_pictures(pictures: &[Picture], folder: &Path, formats: &[&str]) -> anyhow::Result<()> {
    warn_of_font(pictures.iter().map(|picture| picture.svg.as_str()));
    std::thread::scope(|scope| {
        let threads: Vec<_> = pictures
            .iter()
            .map(|picture| scope.spawn(move || write_in_formats(picture, folder, formats)))
            .collect();
        threads
            .into_iter()
            .try_for_each(|thread| thread.join().expect("drawing does not panic"))
    })
}

fn write_in_formats(picture: &Picture, folder: &Path, formats: &[&str]) -> anyhow::Result<()> {
    formats
        .iter()
        .map(|format| format!("{}.{format}", picture.name))
        .try_for_each(|name| plot::write(&picture.svg, &folder.join(name)))
}
