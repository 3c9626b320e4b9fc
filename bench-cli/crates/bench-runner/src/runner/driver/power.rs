//! Power loss: before a node restarts, its files lose some of what it had not synced.

use std::path::{Path, PathBuf};

use bench_evidence::config::DATA_VARIABLE;
use bench_evidence::error::{RunError, with_path};
use bench_evidence::judge::{Cause, Finding};
use bench_harness::address::NodeId;
use bench_harness::plural::count;
use simtime::{LostChange, Unreachable};

use super::Driver;
use crate::program::is_in_runtime_cache;
use crate::runner::clock::Clock;

/// How many of the changes that one power loss has taken are named.
const MAX_NAMED: usize = 3;

/// What the power losses of a run have done.
#[derive(Debug, Default)]
pub(in crate::runner) struct PowerLog {
    /// A paragraph for each power loss that took something.
    pub(in crate::runner) losses: Vec<String>,
    /// Why a pass says nothing about power loss: the nodes had state that it could not reach.
    pub(in crate::runner) limit: Option<Finding>,
}

impl Driver<'_> {
    /// Puts the nodes' working directory on the file system of their data folder, and has the tracer follow writes and
    /// syncs if the run has power losses. Call this before any node starts.
    pub(super) fn prepare_data_folder(&self) -> Result<(), RunError> {
        let given = self
            .spec
            .node
            .env
            .iter()
            .rfind(|(name, _)| name == DATA_VARIABLE)
            .map(|(_, path)| path.into());
        let Some(folder) = given.or_else(|| std::env::var_os(DATA_VARIABLE)) else {
            return Ok(());
        };
        // The nodes resolve a relative path in their working directory.
        let folder = self.testbed.directory.path().join(folder);
        if self.spec.settings.nemesis.faults.has_power_loss() || self.control.cuts_power() {
            let tracked = std::fs::create_dir_all(&folder)
                .and_then(|()| self.testbed.machine.track_disk(&folder));
            tracked.map_err(|error| with_path("use", &folder, &error))?;
        }
        if folder.exists() {
            self.testbed
                .directory
                .join_file_system(&folder, &self.spec.directory.join("store"));
        }
        Ok(())
    }

    /// Applies a power loss to the files of a node that is about to restart, if it has had one.
    pub(super) fn apply_power_loss(&mut self, node: NodeId) -> Result<(), RunError> {
        let Some(at) = self.run.take_power_loss(node) else {
            return Ok(());
        };
        // Not the time, so that a plan loses the same writes after other entries are deleted.
        let seed = self.spec.seed.rotate_left(32)
            ^ (u64::from(node.0) << 20 | u64::from(self.restarts[node.index()]));
        let lost = self.testbed.machine.lose_power(node.index(), seed)?;
        let name = self.names.of(node);
        if let Clock::Real(_) = self.clock {
            let text = "power losses were only kills, since they need simulated time";
            self.power.limit = Some(Finding::new(Cause::UnmodelledPowerLoss, text));
        }
        if !lost.is_empty() {
            let seconds = |nanos: u64| nanos.saturating_sub(self.origin()) as f64 / 1e9;
            let mut text = format!(
                "{name} lost power at {:.3} s. Of what it had not synced, that",
                seconds(at.as_nanos())
            );
            for LostChange { at, what } in lost.iter().take(MAX_NAMED) {
                text += &format!("\n  {what}");
                text.extend(at.map(|at| format!(", made at {:.3} s", seconds(at))));
            }
            if lost.len() > MAX_NAMED {
                text += &format!(
                    "\n  and took {}",
                    count(lost.len() - MAX_NAMED, "later change")
                );
            }
            self.power.losses.push(text);
        }
        Ok(())
    }

    /// Returns what the power losses have done. Call this when the nodes have ended.
    pub(super) fn take_power_log(&mut self) -> PowerLog {
        let mut log = std::mem::take(&mut self.power);
        let text = describe_unreached(
            self.testbed.machine.unreached_state(),
            self.testbed.directory.path(),
        );
        log.limit = log
            .limit
            .or(text.map(|text| Finding::new(Cause::UnmodelledPowerLoss, text)));
        log
    }
}

/// Names the files, which are sorted by reason. Returns `None` if none of them is the node's own.
fn describe_unreached(
    mut files: Vec<(Unreachable, PathBuf)>,
    working_directory: &Path,
) -> Option<String> {
    files.retain(|(reason, path)| *reason != Unreachable::Outside || !is_in_runtime_cache(path));
    let group = |files: &[(Unreachable, PathBuf)]| {
        let name = |path: &Path| {
            path.strip_prefix(working_directory)
                .unwrap_or(path)
                .display()
                .to_string()
        };
        let names: Vec<String> = files.iter().map(|(_, path)| name(path)).collect();
        let reason = match files[0].0 {
            Unreachable::Outside => format!("outside {DATA_VARIABLE}; keep state there"),
            Unreachable::Shared => {
                "written by several nodes; give each node its own files".to_owned()
            }
            Unreachable::Unknown => {
                "too large, or changed in a way that is not modelled".to_owned()
            }
        };
        format!("{} ({reason})", names.join(", "))
    };
    let groups: Vec<String> = files.chunk_by(|a, b| a.0 == b.0).map(group).collect();
    (!groups.is_empty()).then(|| {
        format!(
            "a power loss could not reach unsynced state that a node read back: {}",
            groups.join(" and ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_unreached_files_are_named_except_those_of_runtimes() {
        let outside = |path: &str| (Unreachable::Outside, PathBuf::from(path));
        let caches = vec![
            outside("/src/__pycache__/a.pyc"),
            outside("/tmp/hsperfdata_me/7"),
        ];
        assert_eq!(describe_unreached(caches, Path::new("/run")), None);
        let files = vec![
            outside("/run/log"),
            outside("/tmp/vote"),
            (Unreachable::Shared, "db".into()),
        ];
        assert_eq!(
            describe_unreached(files, Path::new("/run")).expect("a sentence"),
            "a power loss could not reach unsynced state that a node read back: log, /tmp/vote (outside DATA_DIR; \
             keep state there) and db (written by several nodes; give each node its own files)"
        );
    }
}
