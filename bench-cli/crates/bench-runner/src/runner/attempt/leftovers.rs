//! Finds the files of earlier runs and attempts that a node has met at a fixed path, such as `/tmp/state`.

use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::time::Duration;

use bench_evidence::config::{DATA_VARIABLE, TestConfig};
use bench_evidence::options::engine::ClockKind;
use simtime::PathUse;

use super::Testbed;
use crate::program::is_in_runtime_cache;
use crate::runner::used_files::UsedFiles;

/// The most paths to remember for a node, which may make up new names in every run.
const MAX_REMEMBERED: usize = 10_000;

/// Files have the times of a coarse clock, which ticks within this time. A simulation that begins in the tick of an
/// earlier one's write would take that file for its own.
const FILE_CLOCK_TICK: Duration = Duration::from_millis(20);

impl Testbed {
    /// Returns the paths that the nodes have used, except in folders that are new in each attempt.
    fn paths_outside_run(&self, spec: &TestConfig) -> Vec<(PathBuf, PathUse)> {
        let store = std::path::absolute(spec.directory.join("store")).ok();
        let own = self.directory.is_new().then(|| self.directory.path());
        let is_new = |path: &Path| {
            own.into_iter()
                .chain(store.as_deref())
                .any(|new| path.starts_with(new))
        };
        let mut paths = self.machine.used_paths();
        paths.retain(|(path, _)| !is_new(path));
        paths
    }

    /// Like [`Testbed::paths_outside_run`], without caches.
    fn lasting_paths(&self, spec: &TestConfig) -> Vec<(PathBuf, PathUse)> {
        let mut paths = self.paths_outside_run(spec);
        paths.retain(|(path, _)| !is_in_runtime_cache(path));
        paths
    }

    pub(in crate::runner) fn used_files(&self, spec: &TestConfig) -> UsedFiles {
        let run = std::path::absolute(&spec.directory).unwrap_or_default();

        let mut files = UsedFiles::default();
        for (path, used) in self.paths_outside_run(spec) {
            let was_file = used.before.as_ref().is_some_and(std::fs::Metadata::is_file);
            if !used.is_input
                || path.starts_with(&run)
                || path.to_str().is_none()
                || !(was_file || path.is_file())
            {
                continue;
            }
            if used.is_changed {
                files.written.insert(path.clone());
            }
            if !used.is_changed || used.finder.is_some() {
                files.found.insert(path);
            }
        }
        files
    }

    pub(super) fn remember_written_paths(&self, spec: &TestConfig) {
        let paths = self.lasting_paths(spec);
        if paths.iter().any(|(_, used)| used.is_written) {
            std::thread::sleep(FILE_CLOCK_TICK);
        }
        let paths = paths
            .into_iter()
            .filter(|(_, used)| used.is_written && used.is_read);
        let mut written = self
            .record
            .written
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let room = MAX_REMEMBERED.saturating_sub(written.len());
        written.extend(paths.map(|(path, _)| path).take(room));
    }

    /// Returns a paragraph for the explanation of a failure, if a file of an earlier run may have caused it.
    pub(in crate::runner) fn leftover_warning(&self, spec: &TestConfig) -> Option<String> {
        let written = self
            .record
            .written
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let (subject, paths): (String, Vec<PathBuf>) = if spec.clock == ClockKind::Real {
            // In real time, it is unknown what the nodes open.
            (
                "The nodes may have".to_owned(),
                written
                    .iter()
                    .filter(|path| path.exists())
                    .cloned()
                    .collect(),
            )
        } else {
            let mut found = self.lasting_paths(spec);
            // Runs of other processes leave no record. But a file that the node writes now, it wrote then too.
            found.retain(|(path, used)| {
                used.finder.is_some() && (used.is_written || written.contains(path))
            });
            let finder = spec.names.get(found.first()?.1.finder?)?;
            (
                finder.clone(),
                found.into_iter().map(|(path, _)| path).collect(),
            )
        };
        let first = paths.first()?.display();
        let others = if paths.len() > 1 {
            format!(" (one of {} such files)", paths.len())
        } else {
            String::new()
        };
        let advice = if self.directory.is_new() {
            "Keep files in the working directory, which is new in each run"
        } else {
            "Use only absolute paths to start the node, so that each run gets a new working directory. Keep files there"
        };
        Some(format!(
            "WARN {subject} found {first}, which an earlier run or attempt wrote{others}. That may be why this run \
             failed. {advice}, or with kills in {DATA_VARIABLE}."
        ))
    }
}
