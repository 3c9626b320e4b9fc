//! Reads the logs of a run's nodes.

use std::fs;
use std::path::{Path, PathBuf};

use bench_harness::history::History;
use bench_harness::settings::{Settings, node_names};

use crate::{listing, optional_file};

/// The folder in a run's directory with each node's stderr, as `NAME.log`.
pub(crate) const FOLDER: &str = "node-logs";

/// Lists the nodes that have a log in the run's `directory`, with n10 after n9.
pub(crate) fn names(directory: &Path) -> Vec<String> {
    let name = |file: PathBuf| Some(file.file_name()?.to_str()?.strip_suffix(".log")?.to_owned());
    let mut names: Vec<String> = listing::paths(&directory.join(FOLDER))
        .into_iter()
        .filter_map(name)
        .collect();
    names.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
    names
}

/// Gives `history` the names of the logs in the run's `directory`, since Maelstrom begins at n1 without `--node-count`.
pub fn name_nodes(history: &mut History, directory: &Path, settings: &Settings) {
    let mut names = names(directory);
    if names.len() != settings.node_count {
        names = node_names(settings.node_count);
    }
    history.set_nodes(&names, settings.client_count());
}

/// Returns the path of the log of the node `name`.
pub(crate) fn path(directory: &Path, name: &str) -> PathBuf {
    directory.join(FOLDER).join(format!("{name}.log"))
}

/// Iterates over each node's name and log, reading one log at a time.
pub(crate) fn read(directory: &Path) -> impl Iterator<Item = (String, Vec<u8>)> {
    names(directory).into_iter().filter_map(|name| {
        let log = optional_file::read(&path(directory, &name), fs::read)?;
        Some((name, log))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_finder_is_not_the_log_of_a_node() {
        let run = tempfile::tempdir().unwrap();
        fs::create_dir(run.path().join(FOLDER)).unwrap();
        for name in ["n10.log", "n9.log", "._n9.log", ".DS_Store"] {
            fs::write(run.path().join(FOLDER).join(name), "").unwrap();
        }
        assert_eq!(names(run.path()), ["n9", "n10"]);
    }
}
