//! Decides what belongs to a sweep or to a stored test. The server hands out nothing else.

use std::path::Path;

use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::shard::SHARDS_FOLDER;
use bench_evidence::listing;
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::store::ANSWER_FOLDER;
use bench_sweep::store::folder::{CONFIRM_FOLDER, MAELSTROM_FILE, is_named_like_ours};

use super::stored_runs::{is_file_of_run, is_named_by_time, is_run};
use crate::cli::output::artifacts;

/// A stored test lies this many levels below its store, in `WORKLOAD/TIME`.
const STORE_DEPTH: usize = 2;

/// Returns whether `path`, which lies below `root`, may be shown.
pub(super) fn is_result(root: &Path, path: &Path) -> bool {
    // This file has paths of this machine.
    if path.ends_with(MAELSTROM_FILE) {
        return false;
    }
    let mut upwards = path.ancestors().take_while(|part| part.starts_with(root));
    upwards.any(|part| part != root && (is_entry_of_run(part) || is_entry_of_sweep(part)))
        || path.is_dir() && leads_to_results(path, STORE_DEPTH)
}

/// The folder that a store gives to a run has nothing else. A run's files may also have been put beside the user's own.
fn is_entry_of_run(entry: &Path) -> bool {
    entry
        .parent()
        .is_some_and(|folder| is_run(folder) && (is_named_by_time(folder) || is_file_of_run(entry)))
}

fn is_sweep(folder: &Path) -> bool {
    [CSV_FILE, SPEC_FILE]
        .iter()
        .any(|file| folder.join(file).is_file())
}

/// A sweep may share its folder with the user's own files.
fn is_entry_of_sweep(entry: &Path) -> bool {
    entry.parent().is_some_and(is_sweep)
        && (is_named_like_ours(entry)
            || artifacts::is_own(entry)
            || [SHARDS_FOLDER, ANSWER_FOLDER, CONFIRM_FOLDER]
                .iter()
                .any(|name| entry.ends_with(name)))
}

fn leads_to_results(folder: &Path, depth: usize) -> bool {
    is_sweep(folder)
        || is_run(folder)
        || depth > 0
            && listing::paths(folder)
                .iter()
                .any(|below| leads_to_results(below, depth - 1))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_the_files_of_sweeps_and_tests_are_shown() {
        let root = tempfile::tempdir().unwrap();
        let files = [
            ("results/a/sweep.csv", true),
            ("results/a/report.html", true),
            ("results/a/runs/r1/log.txt", true),
            ("results/a/answer/search/probe-1/sweep.csv", true),
            ("store/echo/20260101T093000.000+0100/history.edn", true),
            ("store/echo/20260101T093000.000+0100/rate.png", true),
            ("store/echo/renamed/history.edn", true),
            ("store/echo/renamed/node-logs/n0.log", true),
            ("history.edn", true),
            ("results/a/maelstrom.toml", false),
            ("results/a/confirm/maelstrom.toml", false),
            ("results/a/notes.txt", false),
            ("results/notes.txt", false),
            ("private/sweep.txt", false),
            ("passwords.txt", false),
        ];
        for (file, _) in files {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        for (path, is_shown) in files
            .into_iter()
            .chain([("store", true), ("private", false)])
        {
            assert_eq!(
                is_result(root.path(), &root.path().join(path)),
                is_shown,
                "{path}"
            );
        }
    }
}
