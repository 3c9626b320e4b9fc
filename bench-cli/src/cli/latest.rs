//! Finds the sweeps that a command takes if none is named.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bench_evidence::errln;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::usage::UsageError;
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::store::versions::Version;

use super::output::artifacts::{CONFIRMATION, PARITY_TEXT};

/// Lists the sweeps in `root/results` and `root`, by when their rows were written. Archives do not count.
fn by_age(root: &Path) -> Vec<(SystemTime, PathBuf)> {
    let mut found = Vec::new();
    for parent in [Path::new("results"), Path::new("")] {
        for entry in fs::read_dir(root.join(parent))
            .into_iter()
            .flatten()
            .flatten()
        {
            let folder = entry.path();
            // These commands repeat a part of another sweep.
            let is_repetition = [CONFIRMATION, PARITY_TEXT]
                .iter()
                .any(|name| folder.join(name).exists());
            let csv = fs::metadata(folder.join(CSV_FILE))
                .ok()
                .filter(|csv| csv.len() > 0 && !is_repetition && !Version::is_archive_in(&folder));
            found.extend(
                csv.and_then(|csv| Some((csv.modified().ok()?, parent.join(entry.file_name())))),
            );
        }
    }
    found.sort();
    found
}

/// Returns `path`, or else the sweep in `results` that has this name.
pub(super) fn by_name(path: &Path) -> PathBuf {
    let named = Path::new("results").join(path);
    if path.exists() || !named.exists() {
        return path.to_owned();
    }
    errln!("the sweep {}: {}", path.display(), named.display());
    named
}

pub(super) fn sweep(root: &Path) -> Result<PathBuf, UsageError> {
    let latest = by_age(root).pop().map(|(_, folder)| folder);
    latest.ok_or_else(|| {
        let plot = CommandLine::new("plot").with_operand("SWEEP");
        UsageError::new(format!(
            "there is no sweep in results or this folder; name one:\n  {}",
            plot.render(Reader::User)
        ))
    })
}

/// Returns the two latest sweeps, the older one first.
pub(super) fn two_sweeps(root: &Path) -> Result<[PathBuf; 2], UsageError> {
    let problem = match by_age(root).as_slice() {
        [.., (_, before), (_, after)] => return Ok([before.clone(), after.clone()]),
        [(_, only)] => format!("{} is the only sweep", only.display()),
        [] => "there is no sweep".to_owned(),
    };
    let compare = CommandLine::new("compare")
        .with_operand("BEFORE")
        .with_operand("AFTER");
    Err(UsageError::new(format!(
        "{problem} in results or this folder; name two:\n  {}",
        compare.render(Reader::User)
    )))
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn the_latest_two_are_chosen_by_time_and_not_by_name() {
        let root = tempfile::tempdir().unwrap();
        let add = |name: &str, seconds| {
            let folder = root.path().join(name);
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join(CSV_FILE), "rows").unwrap();
            let csv = fs::File::options()
                .write(true)
                .open(folder.join(CSV_FILE))
                .unwrap();
            csv.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
                .unwrap();
        };
        add("results/old", 1);
        assert!(
            two_sweeps(root.path())
                .unwrap_err()
                .to_string()
                .starts_with("results/old is the only sweep")
        );
        for (name, seconds) in [
            ("results/before", 2),
            ("after", 3),
            ("results/confirmed", 4),
        ] {
            add(name, seconds);
        }
        fs::write(root.path().join("results/confirmed").join(CONFIRMATION), "").unwrap();
        assert_eq!(
            two_sweeps(root.path()).unwrap(),
            ["results/before", "after"].map(PathBuf::from)
        );
    }
}
