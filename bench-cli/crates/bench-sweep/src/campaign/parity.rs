//! Loads the reference runs for a parity check, which compares an engine's results with known ones. The
//! reference is either the built-in recordings of real Maelstrom or another sweep.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::ensure;
use bench_data::record::{RunRecord, csv_file};
use bench_data::spec::{Node, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;
use node::StrategyKind;

use super::sweep::StoredSweep;

/// Runs of real Maelstrom v0.2.4 at the challenge's settings, in the format of `sweep.csv`. All use the tree
/// protocol; the parameter `node` identifies the implementation.
const RECORDED: &str = include_str!("../../data/maelstrom-runs.csv");

/// Which of the recorded runs of real Maelstrom to compare with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordedNodes {
    /// The runs of the tutorial's Go node.
    Article,
    /// The runs of the bundled node with the `tree` strategy, which is the tutorial's protocol.
    Tree,
    /// The runs of both nodes.
    Both,
}

/// The runs that an engine is compared with.
pub struct Reference {
    /// A description for the table's title.
    pub name: String,
    pub records: Vec<RunRecord>,
    /// The number of repetitions for the sweep that is compared with this reference.
    repetitions: u32,
    /// The seed for the sweep that is compared with this reference.
    seed: u64,
}

impl Reference {
    /// Loads the built-in recordings of real Maelstrom.
    ///
    /// # Errors
    /// If the embedded CSV is malformed, which would be a bug.
    pub fn built_in(nodes: RecordedNodes) -> anyhow::Result<Reference> {
        let (other, name) = match nodes {
            RecordedNodes::Article => ("tree", "the tutorial's node in Go"),
            RecordedNodes::Tree => ("article", "this repository's tree"),
            RecordedNodes::Both => ("", "the tutorial's node in Go and this repository's tree"),
        };
        let mut records = csv_file::parse(RECORDED)?.records;
        records.retain(|record| {
            record
                .run
                .parameters
                .iter()
                .all(|(_, value)| *value != ParameterValue::word(other))
        });
        // Both nodes implement the same protocol, so treat them as one series.
        records
            .iter_mut()
            .for_each(|record| record.run.parameters.clear());
        let name = format!("real Maelstrom v0.2.4 (recorded runs of {name})");
        Ok(Reference {
            name,
            records,
            repetitions: 7,
            seed: 1,
        })
    }

    /// Loads a stored sweep as the reference. `path` is its folder or its CSV.
    pub fn of_sweep(path: &Path) -> anyhow::Result<Reference> {
        let StoredSweep {
            csv, records, spec, ..
        } = StoredSweep::read(path)?;
        let engine = records
            .first()
            .map_or("", |record| record.run.engine.name());
        let runs = || records.iter().map(|record| &record.run);
        Ok(Reference {
            name: format!("{} ({engine})", csv.display()),
            repetitions: runs().map(|run| run.repetition).max().unwrap_or(1),
            // Reuse the seed, so that both sweeps have the same node launches and operations.
            seed: spec
                .map(|spec| spec.seed)
                .or(runs().filter_map(|run| run.seed).min())
                .unwrap_or(1),
            records,
        })
    }

    /// Builds a sweep that repeats the reference's settings on `engine`. Runs `program` if given, or else the
    /// bundled node with the reference's strategies.
    ///
    /// # Errors
    /// If no `program` is given, and the reference has no ok run of the bundled node.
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
            "{} has no ok run of the bundled node; choose a node with --bin",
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
        let (article, tree, both) = (
            runs(RecordedNodes::Article),
            runs(RecordedNodes::Tree),
            runs(RecordedNodes::Both),
        );
        assert_eq!((article.len(), tree.len(), both.len()), (30, 67, 97));
        for records in [article, tree] {
            for timeout in [25, 50, 100, 200, 400, 600, 800].map(Duration::from_millis) {
                assert!(
                    records
                        .iter()
                        .any(|one| one.run.batch_timeout == Some(timeout)),
                    "{timeout:?}"
                );
            }
        }
    }

    #[test]
    fn the_same_settings_are_measured_with_strategies_or_a_program() {
        let reference = Reference::built_in(RecordedNodes::Both).unwrap();
        let bundled = reference.sweep(EngineKind::Simulated, None).unwrap();
        assert_eq!(bundled.run_count(), 7 * 7);
        assert_eq!(
            bundled.first_run().unwrap().strategy,
            Some(StrategyKind::Tree)
        );
        let program = reference
            .sweep(EngineKind::Embedded, Some("x".into()))
            .unwrap();
        assert_eq!(
            (program.run_count(), program.first_run().unwrap().strategy),
            (7 * 7, None)
        );
    }
}
