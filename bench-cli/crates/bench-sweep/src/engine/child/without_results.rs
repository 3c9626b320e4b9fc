//! Decides whether a run that has left no readable `results.edn` counts against the node.
//!
//! People start Maelstrom through scripts, which may change the working directory or lose the exit status. Such a run
//! says nothing about the node, unless the log or what there is of the results shows a failure.

use bench_data::record::saved_output::{self, SavedContent};
use bench_data::record::{RunOutcome, Status, Validity};
use bench_harness::settings::Settings;

use super::exit_outcome::{RunFiles, excusing_plots};
use crate::engine::locate::java_complaint;

/// Classifies a run that has not crashed. `expected` is the verdict that its exit status stands for, and `error` says
/// what is wrong with its results.
pub(super) fn classify(
    expected: Validity,
    error: &anyhow::Error,
    files: &RunFiles,
    log: &str,
    settings: &Settings,
) -> RunOutcome {
    if expected != Validity::Valid && files.has_store() {
        return RunOutcome::failed(Status::Unreadable, error.to_string());
    }

    let results = files.text("results.edn").unwrap_or_default();
    let failure = [log, &results]
        .into_iter()
        .find_map(|output| failure_in(output, settings));
    if let Some(failure) = failure {
        return failure.with_detail(&whereabouts(error, files, log));
    }

    // A script that pipes into `tee` exits with 0 even if Java is missing.
    let has_begun = files.has_store() || written_path(log).is_some();
    let complaint = if has_begun { None } else { complaint_in(log) };
    if expected == Validity::Valid && complaint.is_none() {
        let reason = format!(
            "Maelstrom exited with 0, but {}",
            whereabouts(error, files, log)
        );
        RunOutcome::failed(Status::RunnerFailed, reason)
    } else {
        // Java has the same exit statuses as Maelstrom's verdicts.
        let reason = format!(
            "Maelstrom did not start: {}",
            java_complaint(complaint.unwrap_or(log))
        );
        RunOutcome::failed(Status::RunnerFailed, reason).before_start()
    }
}

/// Finds the line in which Java, the shell or a container engine says why it cannot go on. A script may print other
/// lines before it.
fn complaint_in(log: &str) -> Option<&str> {
    const SIGNS: [&str; 9] = [
        "(class file version ",
        "unrecognized",
        "not found",
        "no such file",
        "permission denied",
        "unable to",
        "cannot",
        "could not",
        "error",
    ];
    SIGNS
        .iter()
        .find_map(|sign| log.lines().find(|line| line.to_lowercase().contains(sign)))
}

/// Returns the failure that Maelstrom's `output`, or a part of its results, shows.
fn failure_in(output: &str, settings: &Settings) -> Option<RunOutcome> {
    let last_run = saved_output::parse(output)
        .ok()
        .and_then(|mut runs| runs.pop());
    if let Some(SavedContent::Results(metrics)) = last_run.map(|run| run.content) {
        // Under faults, a value may take longer than the recovery without being lost.
        let missed = || (!settings.nemesis.faults.is_empty()).then_some(0);
        let outcome = excusing_plots(metrics, |metrics| {
            RunOutcome::of(metrics, settings.recovery, missed)
        });
        return (outcome.status() != Status::Ok).then_some(outcome);
    }

    match saved_output::objection_in(output)? {
        Validity::Invalid => Some(RunOutcome::failed(
            Status::Invalid,
            "Maelstrom found the run invalid",
        )),
        _ => Some(RunOutcome::failed(
            Status::Unknown,
            "Maelstrom could not check the run",
        )),
    }
}

/// Says where the results were looked for, and where Maelstrom has written them.
fn whereabouts(error: &anyhow::Error, files: &RunFiles, log: &str) -> String {
    if files.results_path().exists() {
        return error.to_string();
    }

    let missing = format!("there is no {}", files.results_path().display());
    match written_path(log) {
        Some(path) => format!(
            "{missing}. Its log says that it wrote {path}, so a script around it must keep the working directory"
        ),
        None => format!(
            "{missing}. A script around it, or in its place, must leave store/latest in the working directory"
        ),
    }
}

/// Finds the path in a line such as `… jepsen.store Wrote /home/a/store/broadcast/…/results.edn`.
fn written_path(log: &str) -> Option<&str> {
    log.lines()
        .rev()
        .filter(|line| line.contains("jepsen.store"))
        .filter_map(|line| Some(line.split_once(" Wrote ")?.1.trim_end()))
        .find(|path| path.ends_with("results.edn"))
}
