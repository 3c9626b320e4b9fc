//! The directory with a run's files, `store/<workload>/<time>/`, and the links to the latest one.
//!
//! [`log`](mod@self::log) writes `jepsen.log`, [`journal`] records the messages, and [`abort`] says why a run
//! has no results. [`net_journal`] reads the messages that Maelstrom recorded.

pub mod abort;
pub mod invocation;
pub mod journal;
pub mod log;
pub mod maelstrom_log;
pub mod net_journal;
pub mod node_logs;
pub mod recorded;
pub mod settings;
pub mod space;
pub mod termination;
pub mod verdict;

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::{fs, io};

use bench_harness::settings::WorkloadKind;
use jiff::ZonedDateTime;

use crate::error::with_path;

/// The name of the file in a run's directory that holds its plan. `test --replay` reads this file.
pub const PLAN_FILE: &str = "plan.txt";
/// The file in a run's directory that holds the runner's own metrics, or the reason why the run was aborted.
pub const METRICS_FILE: &str = "embedded.edn";

/// One run's directory.
#[derive(Debug)]
pub struct Store {
    root: PathBuf,
    /// The run's directory, named after its start time.
    path: PathBuf,
}

impl Store {
    /// Creates the directory of a run that starts now, and points `store/current` and `latest` at it, as
    /// Maelstrom does when a run starts.
    pub fn create(directory: &Path, workload: WorkloadKind) -> io::Result<Store> {
        let store = Store::create_unlinked(directory, workload)?;
        store.link(&store.root, "current")?;
        store.link_latest()?;
        Ok(store)
    }

    /// Creates the directory of a run that starts now, and leaves the links as they are.
    pub fn create_unlinked(directory: &Path, workload: WorkloadKind) -> io::Result<Store> {
        let root = std::path::absolute(directory.join("store"))?;
        let runs = root.join(workload.name());
        let is_new = !root.exists();
        fs::create_dir_all(&runs).map_err(|error| with_path("create", &runs, &error))?;
        if is_new && let Err(error) = fs::write(root.join(".gitignore"), "*\n") {
            ::log::debug!("{}/.gitignore is not written: {error}", root.display());
        }
        // The directory is named after the current millisecond. If another run has taken that name, try
        // again.
        let path = loop {
            let path = runs.join(
                ZonedDateTime::now()
                    .strftime("%Y%m%dT%H%M%S%.3f%z")
                    .to_string(),
            );
            match fs::create_dir(&path) {
                Ok(()) => break path,
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    std::thread::sleep(std::time::Duration::from_millis(1));
                }
                Err(error) => return Err(with_path("create", &path, &error)),
            }
        };
        let store = Store { root, path };
        fs::create_dir(store.file(node_logs::FOLDER))?;
        Ok(store)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Points `store/latest` and `store/<workload>/latest` at this run.
    pub fn link_latest(&self) -> io::Result<()> {
        self.link(&self.root, "latest")?;
        self.link(self.path.parent().unwrap_or(&self.root), "latest")
    }

    /// Atomically points the symlink `folder/name` at the run's directory, by a relative path.
    fn link(&self, folder: &Path, name: &str) -> io::Result<()> {
        let (link, target) = (
            folder.join(name),
            self.path.strip_prefix(folder).unwrap_or(&self.path),
        );
        let fresh = link.with_extension(format!("{}.new", std::process::id()));
        std::os::unix::fs::symlink(target, &fresh)
            .and_then(|()| fs::rename(&fresh, &link))
            .map_err(|error| with_path("link", &link, &error))
    }

    /// Writes `text` and a newline to the file `name` in the run's directory.
    pub fn write(&self, name: &str, text: &str) -> io::Result<()> {
        self.write_with(name, |out| writeln!(out, "{text}"))
    }

    /// Writes a file under a temporary name and renames it, so that a file under its final name is always
    /// complete.
    pub fn write_with(
        &self,
        name: &str,
        write: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
    ) -> io::Result<()> {
        let partial = self.file(&format!("{name}.partial"));
        let result = File::create(&partial)
            .map(BufWriter::new)
            .and_then(|mut out| {
                write(&mut out)?;
                out.flush()
            });
        result
            .and_then(|()| fs::rename(&partial, self.file(name)))
            .map_err(|error| {
                // It may be what has filled the disk.
                if let Err(error) = fs::remove_file(&partial) {
                    ::log::debug!("{} is not removed: {error}", partial.display());
                }
                with_path("write", &self.file(name), &error)
            })
    }
}

/// Points the links `latest` at the run in the directory `run`.
pub fn link_latest(run: &Path) -> io::Result<()> {
    Store {
        root: run.ancestors().nth(2).unwrap_or(run).to_owned(),
        path: run.to_owned(),
    }
    .link_latest()
}

/// Removes a run's directory, and the links that pointed at it.
pub fn remove_run(run: &Path) -> io::Result<()> {
    fs::remove_dir_all(run).map_err(|error| with_path("remove", run, &error))?;
    let folders = run.ancestors().skip(1).take(2);
    let links = folders.flat_map(|folder| ["latest", "current"].map(|name| folder.join(name)));
    links
        .filter(|link| link.is_symlink() && !link.exists())
        .try_for_each(fs::remove_file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_lead_to_the_newest_run() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let first = Store::create(directory.path(), WorkloadKind::GSet).expect("a store");
        let second = Store::create(directory.path(), WorkloadKind::GSet).expect("a second store");
        assert_ne!(first.path(), second.path());
        second.write("results.edn", "{}").expect("a written file");
        for link in ["store/latest", "store/current", "store/g-set/latest"] {
            let text = fs::read_to_string(directory.path().join(link).join("results.edn"));
            assert_eq!(text.expect("a file behind the link"), "{}\n");
        }
    }
}
