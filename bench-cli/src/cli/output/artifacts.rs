//! Artifacts: the reports and plots that are derived from a sweep's records and stored next to them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, bail};
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::output::html;
use bench_evidence::text;
use bench_report::plot;
pub(crate) use bench_report::plot::LATENCY_FIT;
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::store::folder::files_in;
use bench_sweep::store::is_hidden_from_git;
use bench_sweep::store::versions::Version;

/// The HTML report, with all tables and plots.
pub(crate) const REPORT: &str = "report.html";
/// The sweep's records as JSON.
pub(crate) const JSON: &str = "sweep.json";
/// The medians of each configuration, for github-action-benchmark.
pub(crate) const BENCHMARK: &str = "benchmark.json";
/// The result of the sweep, for scripts.
pub(crate) const ANSWER: &str = "answer.json";
/// The summary tables in Markdown.
pub(crate) const SUMMARY: &str = "summary.md";
/// The CSV file with the median results of each configuration.
pub(crate) const SUMMARY_CSV: &str = "summary.csv";
/// The CSV file with the lines fitted to the results.
pub(crate) const FITS_CSV: &str = "fits.csv";
/// The results of `bench-cli confirm`.
pub(crate) const CONFIRMATION: &str = "confirm.md";
/// The results of `bench-cli parity`, as text.
pub(crate) const PARITY_TEXT: &str = "parity.txt";
/// The results of `bench-cli parity`, as CSV.
pub(crate) const PARITY_CSV: &str = "parity.csv";
/// The plot that overlays several sweeps. It is written into the last sweep's folder.
pub(crate) const COMPARISON: &str = "comparison.svg";
/// The subfolder for the other plots of several sweeps, next to [`COMPARISON`].
pub(crate) const COMPARISON_FOLDER: &str = "comparison";

/// The file formats in which every plot is written.
pub(crate) const PICTURE_FORMATS: [&str; 2] = ["svg", "png"];

/// The subfolder for publication figures.
pub(crate) const FIGURES: &str = "figures";
pub(crate) const FIGURE_FORMATS: [&str; 3] = ["svg", "png", "pdf"];

/// The file names of all artifacts other than a sweep's own plots.
const OTHERS: [&str; 9] = [
    REPORT,
    JSON,
    SUMMARY,
    SUMMARY_CSV,
    FITS_CSV,
    CONFIRMATION,
    PARITY_TEXT,
    PARITY_CSV,
    COMPARISON,
];

/// The file that lists those artifacts of a folder whose names vary. A name alone does not tell them from a copy that
/// the user has made, such as `best-old.patch`.
const WRITTEN: &str = ".written";

/// The patches that a sweep of the challenges has.
const USUAL_PATCHES: [&str; 3] = ["best.patch", "best-3d.patch", "best-3e.patch"];

/// Returns whether `name` is that of a plot which any sweep may have.
fn is_plot(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(stem, format)| {
        PICTURE_FORMATS.contains(&format)
            && plot::PLOTS.iter().any(|(picture, ..)| *picture == stem)
    })
}

/// Returns whether `name` may be that of a plot of one series.
fn is_like_plot_of_series(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(stem, format)| {
        PICTURE_FORMATS.contains(&format) && stem.starts_with(&format!("{LATENCY_FIT}-"))
    })
}

fn has_fixed_name(name: &str) -> bool {
    is_plot(name) || USUAL_PATCHES.contains(&name) || OTHERS.contains(&name)
}

/// Returns whether a sweep could overwrite a file with this name.
fn is_artifact(name: &str) -> bool {
    has_fixed_name(name) || is_like_plot_of_series(name) || is_like_patch(name)
}

fn is_like_patch(name: &str) -> bool {
    name.starts_with("best-") && name.ends_with(".patch")
}

fn read_written(folder: &Path) -> BTreeSet<String> {
    text::read(&folder.join(WRITTEN))
        .unwrap_or_default()
        .lines()
        .map(str::to_owned)
        .collect()
}

fn store_written(folder: &Path, names: &BTreeSet<String>) -> anyhow::Result<()> {
    if names.is_empty() {
        return remove_matching(folder, |name| name == WRITTEN);
    }
    write(
        folder,
        [(
            WRITTEN,
            names
                .iter()
                .map(|name| format!("{name}\n"))
                .collect::<String>(),
        )],
    )
}

/// Notes that bench-cli has written the files with these `names`, so that it may remove them later.
pub(super) fn note_written(
    folder: &Path,
    names: impl IntoIterator<Item = String>,
) -> anyhow::Result<()> {
    let before = read_written(folder);
    let mut written = before.clone();
    written.extend(
        names
            .into_iter()
            .filter(|name| is_artifact(name) && !has_fixed_name(name)),
    );
    if written == before {
        Ok(())
    } else {
        store_written(folder, &written)
    }
}

/// Removes the artifacts whose names match, and that bench-cli has written.
fn remove_written(folder: &Path, matches: impl Fn(&str) -> bool) -> anyhow::Result<()> {
    let mut written = read_written(folder);
    remove_matching(folder, |name| {
        matches(name) && (has_fixed_name(name) || written.contains(name))
    })?;
    written.retain(|name| !matches(name));
    store_written(folder, &written)
}

/// Removes the patches that bench-cli has written, except for those with the names in `kept`.
pub(super) fn remove_patches(folder: &Path, kept: &[&str]) -> anyhow::Result<()> {
    remove_written(folder, |name| is_patch(name) && !kept.contains(&name))
}

/// Returns whether one of the patches in `folder` is a copy of `stored`.
pub(crate) fn has_patch(folder: &Path, stored: &Path) -> bool {
    let Ok(wanted) = fs::read(stored) else {
        return false;
    };
    let patches = found(folder, is_patch).unwrap_or_default();
    patches
        .iter()
        .any(|file| fs::read(file).is_ok_and(|patch| patch == wanted))
}

fn is_patch(name: &str) -> bool {
    USUAL_PATCHES.contains(&name) || is_like_patch(name)
}

/// Removes the plots, the reports and the tables, which a new run has outdated.
pub(crate) fn remove_reports(folder: &Path) -> anyhow::Result<()> {
    remove_plots(folder)?;
    remove_written(folder, |name| {
        [REPORT, SUMMARY, SUMMARY_CSV, FITS_CSV].contains(&name)
    })
}

/// Returns whether `path` is a [`BENCHMARK`] file that bench-cli wrote. The name alone does not tell, since users'
/// scripts write such files for the same action.
pub(crate) fn is_own_benchmark(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| bench_report::formats::data::benchmark::is_own(&text))
}

pub(super) fn is_own_answer(path: &Path) -> bool {
    text::read(path).is_ok_and(|text| bench_report::formats::data::answer::is_own(&text))
}

/// Returns whether bench-cli has derived `entry` of a sweep's folder from its runs.
pub(crate) fn is_own(entry: &Path) -> bool {
    let folder = entry.with_file_name("");
    match entry
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .as_ref()
    {
        WRITTEN => true,
        BENCHMARK => is_own_benchmark(entry),
        ANSWER => is_own_answer(entry),
        FIGURES | COMPARISON_FOLDER => {
            entry.is_dir() && files_in(entry).iter().all(|file| is_figure(file))
        }
        name => !entry.is_dir() && (has_fixed_name(name) || read_written(&folder).contains(name)),
    }
}

fn is_figure(file: &Path) -> bool {
    let as_svg = file.with_extension("svg");
    let name = as_svg.file_name().unwrap_or_default().to_string_lossy();
    (is_plot(&name) || name == COMPARISON)
        && FIGURE_FORMATS
            .iter()
            .any(|format| file.extension() == Some(format.as_ref()))
}

pub(super) fn has_plots(folder: &Path) -> bool {
    found(folder, is_plot).is_ok_and(|plots| !plots.is_empty())
}

/// Lists the files in `folder` whose names match, sorted by name. A missing folder has none.
fn found(folder: &Path, matches: impl Fn(&str) -> bool) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    if !folder.is_dir() {
        return Ok(found);
    }
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(&matches) && !entry.file_type()?.is_dir() {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

/// Fails if `folder` holds no sweep but has files named like artifacts, which a sweep would overwrite.
pub(crate) fn ensure_no_foreign_files(folder: &Path) -> anyhow::Result<()> {
    if Version::is_stored_in(folder)
        || is_hidden_from_git(folder)
        || [CSV_FILE, SPEC_FILE]
            .iter()
            .any(|name| folder.join(name).exists())
    {
        return Ok(());
    }
    if let Some(file) = found(folder, is_artifact)
        .with_context(|| format!("cannot read {}", folder.display()))?
        .first()
    {
        bail!(
            "{} exists, but there is no {CSV_FILE} next to it, so no sweep wrote it; move it, or give another folder",
            file.display()
        );
    }
    Ok(())
}

/// Writes `(name, content)` pairs into `folder`, creating it if necessary.
pub(crate) fn write<'a>(
    folder: &Path,
    files: impl IntoIterator<Item = (&'a str, impl AsRef<[u8]>)>,
) -> anyhow::Result<()> {
    fs::create_dir_all(folder)
        .with_context(|| format!("cannot make the folder {}", folder.display()))?;
    files.into_iter().try_for_each(|(name, content)| {
        let path = folder.join(name);
        fs::write(&path, content).with_context(|| format!("cannot write {}", path.display()))
    })
}

/// Removes all artifacts from `folder`. Call this when the sweep's records are replaced.
pub(crate) fn remove(folder: &Path) -> anyhow::Result<()> {
    if is_own_benchmark(&folder.join(BENCHMARK)) {
        remove_matching(folder, |name| name == BENCHMARK)?;
    }
    if is_own_answer(&folder.join(ANSWER)) {
        remove_matching(folder, |name| name == ANSWER)?;
    }
    remove_plots(folder)?;
    remove_written(folder, is_artifact)
}

pub(crate) fn remove_plots(folder: &Path) -> anyhow::Result<()> {
    remove_plots_except(folder, "", &BTreeSet::new())
}

/// Removes the plots that bench-cli has written with this `prefix`, except for the files in `kept`.
///
/// Call this before the report is replaced. A clone lacks [`WRITTEN`], so only the links of the report tell which of its
/// plots are not the user's.
pub(super) fn remove_plots_except(
    folder: &Path,
    prefix: &str,
    kept: &BTreeSet<String>,
) -> anyhow::Result<()> {
    let is_outdated = |name: &str| is_plot_with_prefix(name, prefix) && !kept.contains(name);
    let report = text::read(&folder.join(format!("{prefix}{REPORT}"))).unwrap_or_default();
    let is_linked = |name: &str| report.contains(&format!("href=\"{}\"", html::relative_url(name)));

    remove_matching(folder, |name| is_outdated(name) && is_linked(name))?;
    if prefix.is_empty() {
        remove_written(folder, is_outdated)?;
    }
    Ok(())
}

fn is_plot_with_prefix(name: &str, prefix: &str) -> bool {
    let plot = name.strip_prefix(prefix).unwrap_or_default();
    is_plot(plot) || is_like_plot_of_series(plot)
}

/// Lists the plots in `folder` that only the user can draw again, since their flags are not stored.
pub(super) fn custom_plots(folder: &Path) -> Vec<PathBuf> {
    [FIGURES, COMPARISON, COMPARISON_FOLDER]
        .into_iter()
        .map(|name| folder.join(name))
        .filter(|entry| is_own(entry) && (entry.is_file() || !files_in(entry).is_empty()))
        .collect()
}

fn remove_matching(folder: &Path, matches: impl Fn(&str) -> bool) -> anyhow::Result<()> {
    for file in
        found(folder, matches).with_context(|| format!("cannot read {}", folder.display()))?
    {
        fs::remove_file(&file).with_context(|| format!("cannot remove {}", file.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn artifacts_are_known_by_their_names() {
        for name in [
            "report.html",
            "frontier.png",
            "msgs-per-op.svg",
            "latency-fit-hub-5nodes.svg",
        ] {
            assert!(is_artifact(name), "{name}");
        }
        for name in [
            "sweep.csv",
            "README.md",
            "frontier.csv",
            "my-frontier.png",
            "latency-fits.svg",
            "svg",
        ] {
            assert!(!is_artifact(name), "{name}");
        }
    }

    #[test]
    fn artifacts_without_rows_are_refused_and_nothing_else_is_removed() {
        let place = tempfile::tempdir().unwrap();
        let write = |name: &str| fs::write(place.path().join(name), "").unwrap();
        ensure_no_foreign_files(&place.path().join("none")).unwrap();
        write("notes.md");
        ensure_no_foreign_files(place.path()).unwrap();
        write("latency-fit-tree.png");
        let error = ensure_no_foreign_files(place.path())
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("latency-fit-tree.png exists, but there is no sweep.csv next to it"),
            "{error}"
        );
        write(CSV_FILE);
        write("latency-fit-old.png");
        write("best-old.patch");
        write("best-max-2000-ms.patch");
        note_written(
            place.path(),
            ["latency-fit-tree.png", "best-max-2000-ms.patch"].map(str::to_owned),
        )
        .unwrap();
        ensure_no_foreign_files(place.path()).unwrap();
        remove(place.path()).unwrap();
        let left = fs::read_dir(place.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name());
        let mut left: Vec<_> = left.collect();
        left.sort();
        assert_eq!(
            left,
            [
                "best-old.patch",
                "latency-fit-old.png",
                "notes.md",
                "sweep.csv"
            ]
        );
    }
}
