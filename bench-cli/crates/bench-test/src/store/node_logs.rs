//! Reads the logs of a run's nodes.

use std::fs;
use std::path::Path;

/// The folder in a run's directory with each node's stderr, as `NAME.log`.
pub(crate) const FOLDER: &str = "node-logs";

/// Lists the nodes that have a log in the run's `directory`, with n10 after n9.
pub(crate) fn names(directory: &Path) -> Vec<String> {
    let files = fs::read_dir(directory.join(FOLDER)).into_iter().flatten().flatten();
    let name = |file: fs::DirEntry| Some(file.file_name().to_str()?.strip_suffix(".log")?.to_owned());
    let mut names: Vec<String> = files.filter_map(name).filter(|name| !name.starts_with('.')).collect();
    names.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
    names
}

/// Iterates over each node's name and log, reading one log at a time.
pub(crate) fn read(directory: &Path) -> impl Iterator<Item = (String, Vec<u8>)> {
    names(directory).into_iter().filter_map(|name| {
        let log = fs::read(directory.join(FOLDER).join(format!("{name}.log"))).ok()?;
        Some((name, log))
    })
}
