//! What an engine's figures are compared with: recorded runs of real Maelstrom that are built in, or another
//! sweep; and the sweep that measures the same.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::ensure;
use bench_test::options::engine::EngineKind;
use bench_test::options::value::Value;
use node::StrategyKind;

use super::sweep::StoredSweep;
use crate::record::{RunRecord, csv_file};
use crate::spec::{Node, Parameter, RunSpec, SweepSpec};

/// The recorded runs: real Maelstrom v0.2.4 at the challenge's settings, as a sweep has them. All are of the
/// tree's protocol; the parameter `node` says who wrote the node.
const RECORDED: &str = include_str!("../../data/maelstrom-runs.csv");

/// Which of the recorded runs of real Maelstrom to compare with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordedNodes {
    /// Those of the tutorial's own node, in Go.
    Article,
    /// Those of this repository's node with the same protocol.
    Tree,
    /// The runs of both nodes.
    Both,
}

/// What is compared with.
pub struct Reference {
    /// What it is, for the table's title.
    pub name: String,
    /// Its runs.
    pub records: Vec<RunRecord>,
    /// How often a sweep that is compared with it measures each point.
    repetitions: u32,
    /// The seed of such a sweep.
    seed: u64,
}

impl Reference {
    /// The built-in runs.
    ///
    /// # Errors
    /// If they cannot be read, which would be a slip in this program.
    pub fn built_in(nodes: RecordedNodes) -> anyhow::Result<Reference> {
        let (other, name) = match nodes {
            RecordedNodes::Article => ("tree", "the tutorial's node in Go"),
            RecordedNodes::Tree => ("article", "this repository's tree"),
            RecordedNodes::Both => ("", "the tutorial's node in Go and this repository's tree"),
        };
        let mut records = csv_file::parse(RECORDED)?.records;
        records.retain(|record| record.run.parameters.iter().all(|(_, value)| *value != Value::word(other)));
        // They are of one protocol, whoever wrote the node.
        records.iter_mut().for_each(|record| record.run.parameters.clear());
        let name = format!("real Maelstrom v0.2.4 (recorded runs of {name})");
        Ok(Reference { name, records, repetitions: 7, seed: 1 })
    }

    /// The runs of a sweep.
    ///
    /// # Errors
    /// If its CSV cannot be read.
    pub fn of_sweep(path: &Path) -> anyhow::Result<Reference> {
        let StoredSweep { csv, records, spec, .. } = StoredSweep::read(path)?;
        let engine = records.first().map_or("", |record| record.run.engine.name());
        let runs = || records.iter().map(|record| &record.run);
        Ok(Reference {
            name: format!("{} ({engine})", csv.display()),
            repetitions: runs().map(|run| run.repetition).max().unwrap_or(1),
            // With the same seed, both have the same launches and operations.
            seed: spec.map(|spec| spec.seed).or(runs().filter_map(|run| run.seed).min()).unwrap_or(1),
            records,
        })
    }

    /// The sweep that measures the same settings, with the same strategies or with another program.
    ///
    /// # Errors
    /// If the reference has no strategy of this repository's node and there is no other program.
    pub fn sweep(&self, engine: EngineKind, program: Option<PathBuf>) -> anyhow::Result<SweepSpec> {
        let ok = self.records.iter().filter(|record| record.is_ok());
        let runs: Vec<&RunSpec> = ok.map(|record| &record.run).collect();
        let mut spec = SweepSpec::bundled(engine, &StrategyKind::ALL, &[Duration::ZERO]);
        spec.grid = spec.grid.among(&runs);
        spec.grid.repetitions = self.repetitions;
        spec.seed = self.seed;
        if let Some(program) = program {
            spec.grid.set(Parameter::Strategy, Vec::new());
            spec.node = Node::Program(program);
        }
        ensure!(
            spec.node != Node::Bundled || !spec.grid.values(&Parameter::Strategy).is_empty(),
            "no run that is ok in {} is of this repository's node; --bin says which node to run",
            self.name
        );
        Ok(spec)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_recorded_timeout_has_runs_of_both_nodes() {
        let runs = |reference| Reference::built_in(reference).unwrap().records;
        let (article, tree, both) =
            (runs(RecordedNodes::Article), runs(RecordedNodes::Tree), runs(RecordedNodes::Both));
        assert_eq!((article.len(), tree.len(), both.len()), (30, 67, 97));
        for records in [article, tree] {
            for timeout in [25, 50, 100, 200, 400, 600, 800].map(Duration::from_millis) {
                assert!(records.iter().any(|one| one.run.batch_timeout == Some(timeout)), "{timeout:?}");
            }
        }
    }

    #[test]
    fn the_same_settings_are_measured_with_strategies_or_a_program() {
        let reference = Reference::built_in(RecordedNodes::Both).unwrap();
        let bundled = reference.sweep(EngineKind::Simulated, None).unwrap();
        assert_eq!(bundled.run_count(), 7 * 7);
        assert_eq!(bundled.first_run().unwrap().strategy, Some(StrategyKind::Tree));
        let program = reference.sweep(EngineKind::Embedded, Some("x".into())).unwrap();
        assert_eq!((program.run_count(), program.first_run().unwrap().strategy), (7 * 7, None));
    }
}
