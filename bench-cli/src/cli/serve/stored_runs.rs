//! Finds the runs that `test`, `soak` and Maelstrom have left in a store.

use std::path::{Path, PathBuf};

use bench_evidence::store::verdict::StoredVerdict;
use bench_evidence::{listing, page};
use bench_report::formats::html::index::{ListedTest, Tests, start_time};

/// The most runs that are listed. The page reads them again every few seconds.
const MAX_LISTED: usize = 100;
/// The files that a run links to, most useful first. Maelstrom writes no `run.html`.
const FILES: [&str; 5] = [
    page::FILE,
    "timeline.html",
    "results.edn",
    "jepsen.log",
    "node-logs/",
];

/// Lists the newest runs, `WORKLOAD/TIME`, of `stores`. Each store comes with the prefix of its URLs.
pub(super) fn newest(stores: &[(&str, PathBuf)]) -> Tests {
    let mut runs = Vec::new();
    for (prefix, store) in stores {
        let all = folders(store).flat_map(|workload| folders(&workload));
        runs.extend(all.filter(|run| is_run(run)).map(|run| (*prefix, run)));
    }
    // Folders are named by their start time.
    runs.sort_by(|(_, one), (_, other)| other.file_name().cmp(&one.file_name()));
    Tests {
        newest: runs
            .iter()
            .take(MAX_LISTED)
            .map(|(prefix, run)| listed_test(prefix, run))
            .collect(),
        all: runs.len(),
    }
}

fn listed_test(prefix: &str, run: &Path) -> ListedTest {
    ListedTest {
        prefix: prefix.to_owned(),
        workload: name(run.parent().unwrap_or(run)),
        started: name(run),
        verdict: StoredVerdict::read(run),
        files: FILES
            .into_iter()
            .filter(|file| run.join(file).exists())
            .collect(),
    }
}

/// Returns whether `folder` is that of a stored test.
pub(super) fn is_run(folder: &Path) -> bool {
    ["jepsen.log", "history.edn"]
        .iter()
        .any(|file| folder.join(file).is_file())
}

pub(super) fn is_named_by_time(folder: &Path) -> bool {
    start_time(&name(folder)).is_some()
}

/// Returns whether `entry` is one of the files of a run that the index or the run's page links to.
pub(super) fn is_file_of_run(entry: &Path) -> bool {
    let mut linked = FILES
        .iter()
        .chain(&["history.edn", "history.txt", "messages.svg"]);
    linked.any(|file| entry.ends_with(file))
}

fn name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Lists the folders in `folder`, without hidden ones and links such as `latest`.
fn folders(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let is_listed =
        |path: &PathBuf| path.is_dir() && !path.is_symlink() && !name(path).starts_with('.');
    listing::paths(folder).into_iter().filter(is_listed)
}
