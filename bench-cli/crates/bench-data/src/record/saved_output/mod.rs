//! Finds the results in what a user has saved of Maelstrom's output: a whole log, or an excerpt in a write-up.
//!
//! This module only finds them. [`results_edn`] parses them, as it parses a `results.edn`.

mod excerpt;
mod fragment;
mod lines;
mod number_map;
mod prefix;
#[cfg(test)]
mod tests;
mod whole_log;

use std::path::Path;

use anyhow::{Context as _, ensure};
use bench_evidence::store::invocation::{COMMAND_HEADING, StoredCommand};
use bench_evidence::store::maelstrom_log;
use bench_evidence::text;
use bench_harness::settings::WorkloadKind;

use self::lines::LineNumbers;
pub use self::whole_log::StoreFiles;
use super::{Metrics, Validity, results, results_edn};

/// Maelstrom's results begin with its first checker.
const START_OF_RESULTS: &str = "{:perf";

/// No grid that is run by hand has more.
const MAX_RESULTS: usize = 1000;

/// One run in saved output.
#[derive(Clone, Debug)]
pub struct SavedRun {
    /// Empty unless the output has the run's command line.
    pub invocation: StoredCommand,
    pub workload: WorkloadKind,
    pub content: SavedContent,
    /// Present if the output has all operations of a broadcast run, and so can be judged as its store is.
    pub store: Option<StoreFiles>,
    /// Why an excerpt did not get a verdict that stands near it.
    pub warning: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum SavedContent {
    Results(Metrics),
    /// Figures of which nothing says whether their run was correct.
    WithoutVerdict(Metrics),
    Crash(String),
    /// The log ends before its results.
    Unfinished,
}

/// Lists the runs in the file at `path`, in their order.
///
/// # Errors
/// If the file is larger than a `results.edn` may be, or a figure cannot be read with certainty.
pub fn read(path: &Path) -> anyhow::Result<Vec<SavedRun>> {
    let context = || format!("cannot import {}", path.display());
    let text = text::decode_lossy(&results::read_bytes(path)?);
    parse(&text).with_context(context)
}

/// Like `read`, for the text of a file.
pub fn parse(text: &str) -> anyhow::Result<Vec<SavedRun>> {
    let text = prefix::strip(&console::strip_ansi_codes(text).replace("\r\n", "\n"));
    for mark in [
        COMMAND_HEADING,
        START_OF_RESULTS,
        ":servers",
        ":all ",
        ":stable-latencies",
    ] {
        ensure!(
            text.matches(mark).nth(MAX_RESULTS).is_none(),
            "it has more than {MAX_RESULTS} results; divide it among several files"
        );
    }

    let lines = LineNumbers::new(&text);
    let mut runs = Vec::new();
    for log in split_before(&text, COMMAND_HEADING) {
        runs.extend(runs_of_log(log, &lines)?);
    }
    Ok(runs)
}

/// Returns the worst verdict that any checker or last line in `text` gives, unless that is a pass.
pub fn objection_in(text: &str) -> Option<Validity> {
    let fragments = fragment::split(text, &LineNumbers::new(text)).ok()?;
    let is_stated = |verdict: &Validity| fragments.iter().any(|fragment| fragment.states(*verdict));
    [Validity::Invalid, Validity::Unknown]
        .into_iter()
        .find(is_stated)
}

/// Reads a part of `file` that has at most one command line, at its start.
fn runs_of_log(log: &str, file: &LineNumbers<'_>) -> anyhow::Result<Vec<SavedRun>> {
    let invocation = StoredCommand::from_log(log);
    let logged_workload = invocation.flag("workload");
    let run = |content| SavedRun {
        invocation: StoredCommand::default(),
        workload: logged_workload.unwrap_or_default(),
        content,
        store: None,
        warning: None,
    };

    let mut runs = Vec::new();
    let mut before = "";
    for mut part in split_before(log, START_OF_RESULTS) {
        if let Some((finished, rest)) = finished_run(before, part, logged_workload) {
            runs.push(finished);
            part = rest;
        }
        for excerpt in excerpt::find(part, file)? {
            runs.push(SavedRun {
                warning: excerpt.warning,
                ..run(excerpt.content)
            });
        }
        before = part;
    }

    // In a write-up, a crash without its command line may be the prelude to the figures that follow.
    let until_results = log.split(START_OF_RESULTS).next().unwrap_or_default();
    match maelstrom_log::crash_in_text(until_results) {
        Some(reason) if logged_workload.is_some() || runs.is_empty() => {
            runs.insert(0, run(SavedContent::Crash(reason)))
        }
        None if logged_workload.is_some() && runs.is_empty() => {
            runs.push(run(SavedContent::Unfinished))
        }
        _ => {}
    }

    // The command line is only known to be that of the first run.
    if let Some(first) = runs.first_mut() {
        first.invocation = invocation;
    }
    Ok(runs)
}

/// Reads the whole results with which `text` begins, if it does, and returns the text after them too. `log` is what
/// precedes them.
fn finished_run<'a>(
    log: &str,
    text: &'a str,
    logged_workload: Option<WorkloadKind>,
) -> Option<(SavedRun, &'a str)> {
    if !text.starts_with(START_OF_RESULTS) {
        return None;
    }
    let (results, rest) = results_edn::parse_first(text).ok()?;
    let results_text = &text[..text.len() - rest.len()];
    if fragment::is_interrupted(results_text) {
        return None;
    }

    let workload = results::workload_of(&results).or(logged_workload)?;
    let metrics = results::metrics(&results, workload).ok()?;

    let store = if workload == WorkloadKind::Broadcast {
        metrics
            .operations
            .and_then(|operations| StoreFiles::restore(log, results_text, operations))
    } else {
        None
    };
    let run = SavedRun {
        invocation: StoredCommand::default(),
        workload,
        content: SavedContent::Results(metrics),
        store,
        warning: None,
    };
    Some((run, rest))
}

/// Splits `text` so that every part but the first begins with `mark`.
fn split_before<'a>(text: &'a str, mark: &str) -> Vec<&'a str> {
    let mut bounds = vec![0];
    bounds.extend(text.match_indices(mark).map(|(start, _)| start));
    bounds.push(text.len());
    bounds
        .windows(2)
        .map(|pair| &text[pair[0]..pair[1]])
        .collect()
}
