//! Copies of a healthy sweep's folder between its waves, so that a mishap does not repeat all runs before it.

use std::path::Path;

use bench_analysis::SweepRuns;
use bench_analysis::plan::NextSteps;
use bench_sweep::campaign::sweep::{Event, Observer};
use bench_sweep::campaign::waves::Narrator;
use bench_sweep::engine::RunRequest;
use tempfile::TempDir;

use super::cluster::{Cluster, Mishap, Node};
use super::commands::{Project, Strict};
use crate::common::{copy_folder, folder_in_memory};

struct Checkpoint {
    folder: TempDir,
    runs: Vec<RunRequest>,
}

/// Oldest first.
#[derive(Default)]
pub struct Checkpoints(Vec<Checkpoint>);

impl Checkpoints {
    pub fn record(project: &Project, node: Node) -> Checkpoints {
        let folder = folder_in_memory();
        let cluster = Cluster::new(node, Mishap::None);
        let mut recorder = Recorder {
            folder: folder.path(),
            cluster: &cluster,
            checkpoints: Vec::new(),
        };
        project.narrated_sweep(folder.path(), &cluster, &mut recorder);
        Checkpoints(recorder.checkpoints)
    }

    /// Brings the empty `folder` and a new `cluster` to a checkpoint before the run with this index, if there is one.
    ///
    /// A whole wave is left before that of the run, since a command treats its first wave differently.
    pub fn restore(&self, index: usize, folder: &Path, cluster: &Cluster) {
        let mut earlier = self
            .0
            .iter()
            .rev()
            .filter(|checkpoint| checkpoint.runs.len() <= index);
        if let Some(checkpoint) = earlier.nth(1) {
            copy_folder(checkpoint.folder.path(), folder);
            cluster
                .history
                .borrow_mut()
                .runs
                .clone_from(&checkpoint.runs);
        }
    }
}

struct Recorder<'a> {
    folder: &'a Path,
    cluster: &'a Cluster,
    checkpoints: Vec<Checkpoint>,
}

impl Observer for Recorder<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        Strict.on(event)
    }
}

impl Narrator for Recorder<'_> {
    fn planned(&mut self, _: &NextSteps, _: Option<&SweepRuns>) -> anyhow::Result<()> {
        let folder = folder_in_memory();
        copy_folder(self.folder, folder.path());
        self.checkpoints.push(Checkpoint {
            folder,
            runs: self.cluster.history.borrow().runs.clone(),
        });
        Ok(())
    }
}
