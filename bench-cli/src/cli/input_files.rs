//! Tells the files that `plot` and `compare` can read from those that need `import`, and from a sweep's own reports.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::bail;
use bench_data::record::typed;
use bench_data::spec::Parameter;
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::options::shell;
use bench_evidence::output::wrap::wrapped;
use bench_evidence::{errln, text};
use bench_sweep::campaign::import::StoredRun;
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep};
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::csv_of;

use super::import::suggested_command;
use super::output;

/// Refuses those of `paths` that have Maelstrom's runs instead of a sweep or a table, with the command that imports them.
pub(super) fn ensure_no_runs(paths: &[PathBuf]) -> anyhow::Result<()> {
    // A report may quote Maelstrom, so this comes first.
    paths.iter().try_for_each(|path| ensure_no_report(path))?;
    paths
        .iter()
        .try_for_each(|path| ensure_no_large_stranger(path))?;

    let runs: Vec<PathBuf> = paths
        .iter()
        .filter(|path| needs_import(path))
        .cloned()
        .collect();
    let subject = match runs.as_slice() {
        [] => return Ok(()),
        [path] => format!("{} has", path.display()),
        [path, others @ ..] => format!("{} and {} more have", path.display(), others.len()),
    };

    for path in runs.iter().filter(|path| typed::has_known_headings(path)) {
        if let Err(error) = typed::read(path) {
            errln!("warning: {error:#}");
        }
    }
    bail!(
        "{subject} Maelstrom's results, but no sweep or table; to make a sweep of them:\n  {}",
        suggested_command(&runs)
    )
}

/// Refuses a large file that does not begin as a table, before it is read whole.
fn ensure_no_large_stranger(path: &Path) -> anyhow::Result<()> {
    let file = csv_of(path);
    if text::beginning_if_large(&file).is_some_and(|beginning| !typed::begins_a_table(&beginning)) {
        bail!(
            "{} does not begin as a {CSV_FILE} or a table of results; name a sweep's folder. If it has Maelstrom's \
             results, make a sweep of them:\n  {}",
            file.display(),
            suggested_command(&[path.to_owned()])
        );
    }
    Ok(())
}

/// Refuses JSON, HTML and SVG, whose lines would be tried as the rows of a typed table.
fn ensure_no_report(path: &Path) -> anyhow::Result<()> {
    let Some(format) = markup_of(path) else {
        return Ok(());
    };

    // Some reports lie in a folder within their sweep.
    let mut folders = path.ancestors().skip(1).take(2);
    match folders.find(|folder| folder.join(CSV_FILE).exists()) {
        Some(folder) => bail!(
            "{} is {format}, which bench-cli only writes; name its sweep's folder: {}",
            path.display(),
            shell::path(if folder == Path::new("") {
                Path::new(".")
            } else {
                folder
            })
        ),
        None => bail!(
            "{} is {format}, and no table; name a sweep's folder, its {CSV_FILE}, or a CSV or Markdown table",
            path.display()
        ),
    }
}

/// Names the format of a file whose extension and first character both say that it is no table.
fn markup_of(path: &Path) -> Option<&'static str> {
    const FIRST_BYTES: u64 = 64;

    let (format, openers) = match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
        "json" => ("JSON", "{["),
        "html" | "htm" => ("HTML", "<"),
        "svg" => ("SVG", "<"),
        _ => return None,
    };
    // A pipe can be read only once.
    if !path.is_file() {
        return None;
    }

    let mut start = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FIRST_BYTES).read_to_end(&mut start))
        .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
        .ok()?;
    let first = start.iter().find(|byte| byte.is_ascii_graphic())?;
    openers.as_bytes().contains(first).then_some(format)
}

fn needs_import(path: &Path) -> bool {
    if path.is_dir() {
        let is_sweep = csv_of(path).exists() || path.join(SPEC_FILE).exists();
        return !is_sweep && !StoredRun::all_in(path).is_empty();
    }
    if path.is_file() && path.extension().is_some_and(|extension| extension == "edn") {
        return true;
    }

    // The reason of a failed run in a sweep may quote Maelstrom.
    typed::has_saved_output(path)
        && !matches!(typed::read(path), Ok(Some(_)))
        && StoredSweep::read(path).is_err()
}

/// Reads `path` if it is a typed table, with its horizontal axis, and says how. Returns `None` if it may be a sweep.
///
/// # Errors
/// If it holds stored runs, with the command that imports them; or if the table is incomplete.
pub(super) fn read_table(path: &Path) -> anyhow::Result<Option<(StoredSweep, Option<Parameter>)>> {
    ensure_no_runs(&[path.to_owned()])?;
    let csv = csv_of(path);
    let Some(typed::TypedTable {
        records,
        axis,
        notes,
    }) = typed::read(&csv)?
    else {
        return Ok(None);
    };
    for note in notes {
        errln!(
            "{}",
            wrapped(&format!("{}: {note}", csv.display()), output::prose_width()).trim_end()
        );
    }
    Ok(Some((
        StoredSweep {
            folder: Snapshot::without_sweep(&csv.with_file_name("")).into(),
            csv,
            records,
            spec: None,
            torn_line: None,
            unread_latencies: 0,
        },
        axis,
    )))
}
