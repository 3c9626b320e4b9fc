//! Finds the sweeps below a folder, and reads their progress.

use std::fs;
use std::path::Path;

use bench_data::record::{ALL_RUNS_FILE, LATENCIES_FILE, csv_file};
use bench_data::spec::file::SPEC_FILE;
use bench_report::formats::html::index::Listed;
use bench_sweep::campaign::sweep::{CSV_FILE, RUNS_FOLDER};
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::check_folders;
use bench_sweep::store::versions::Lock;
use bench_sweep::store::{ANSWER_FOLDER, LEFTOVERS_FOLDER};

use crate::cli::output::artifacts::{FITS_CSV, REPORT, SUMMARY};

/// How many directory levels are searched. Sweeps may be nested, as in `results/cluster/tune-1/search`.
const MAX_DEPTH: usize = 5;

/// Lists the sweeps below `root`, sorted by path. Skips symlinks and unreadable folders.
pub(super) fn below(root: &Path) -> Vec<Listed> {
    let mut entries = Vec::new();
    search(root, Path::new(""), MAX_DEPTH, &mut entries);
    entries
}

/// Returns whether a command is running in `folder`, from its first build to its last plot. That of a shard locks only its table.
pub(super) fn is_running(folder: &Path) -> bool {
    Lock::is_held(folder) || csv_file::is_being_written(&folder.join(CSV_FILE))
}

fn search(root: &Path, relative: &Path, depth: usize, entries: &mut Vec<Listed>) {
    let folder = root.join(relative);
    let csv = folder.join(CSV_FILE);
    let is_running = is_running(&folder);
    if csv.is_file() || is_running {
        // The files that the index page links to.
        let files = [
            REPORT,
            SUMMARY,
            CSV_FILE,
            ALL_RUNS_FILE,
            FITS_CSV,
            LATENCIES_FILE,
            SPEC_FILE,
        ];
        entries.push(Listed {
            folder: relative.display().to_string(),
            runs: Snapshot::read(&folder)
                .and_then(|stored| stored.runs_in_brief())
                .map_err(|error| format!("{error:#}")),
            is_running,
            files: files
                .into_iter()
                .filter(|name| folder.join(name).is_file() || is_running && *name == REPORT)
                .map(str::to_owned)
                .collect(),
        });
    }
    let Some(depth) = depth.checked_sub(1) else {
        return;
    };
    let checks = check_folders(&folder);
    let folders = fs::read_dir(&folder).into_iter().flatten().flatten();
    let mut folders: Vec<_> = folders
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.file_name())
        // Skip the folders that contain the output and logs of runs, or what is left of them, but no sweeps.
        .filter(|name| name != RUNS_FOLDER && name != LEFTOVERS_FOLDER)
        // Their runs are on the card of their sweep.
        .filter(|name| {
            !csv.is_file() || name != ANSWER_FOLDER && !checks.contains(&folder.join(name))
        })
        .collect();
    folders.sort();
    for name in folders {
        search(root, &relative.join(name), depth, entries);
    }
}

#[cfg(test)]
mod tests {
    use bench_data::record::parameter_columns::ParameterColumns;

    use super::*;

    #[test]
    fn a_card_links_to_the_table_of_all_the_runs_that_it_counts() {
        let place = tempfile::tempdir().unwrap();
        for file in [CSV_FILE, ALL_RUNS_FILE] {
            fs::write(place.path().join(file), "").unwrap();
        }
        assert_eq!(below(place.path())[0].files, [CSV_FILE, ALL_RUNS_FILE]);
    }

    #[test]
    fn sweeps_are_found_wherever_they_are_and_a_writer_is_seen() {
        let place = tempfile::tempdir().unwrap();
        for folder in ["a", "a/check-1", "b/c", "b/runs/x"] {
            fs::create_dir_all(place.path().join(folder)).unwrap();
            fs::write(place.path().join(folder).join(CSV_FILE), "").unwrap();
        }
        let csv = place.path().join("b/c").join(CSV_FILE);
        fs::remove_file(&csv).unwrap();
        let open =
            csv_file::CsvFile::open(&csv, ParameterColumns::default(), false, false).unwrap();
        let found = || -> Vec<(String, bool)> {
            below(place.path())
                .into_iter()
                .map(|entry| (entry.folder, entry.is_running))
                .collect()
        };
        assert_eq!(found(), [("a".into(), false), ("b/c".into(), true)]);
        let begun = below(place.path()).remove(1).runs.unwrap();
        assert!(
            begun.ended().is_empty(),
            "a sweep whose first run has not ended"
        );
        drop(open);
        assert_eq!(found()[1], ("b/c".into(), false));
        assert!(
            below(place.path())[0].runs.is_err(),
            "an empty file is not a sweep"
        );
    }
}
