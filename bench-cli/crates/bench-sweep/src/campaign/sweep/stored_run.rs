//! Repeats a stored simulated run, to tell whether the node behaves as it did if the note of its witness cannot. That note
//! is lost with an upgrade of bench-cli, and in a clone.

use bench_data::record::RunRecord;
use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::error::RunError;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_runner::runner::SIMULATOR_REVISION;
use bench_runner::runner::short_run::{ShortRun, ShortRunInterrupted};

use super::Options;
use crate::store::Snapshot;
use crate::store::behaviour::{self, Behaviour, Sample};

/// A stored run, with today's command for its node.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct StoredRun {
    run: RunSpec,
    node: NodeCommand,
    seed: u64,
    sample: Sample,
}

impl StoredRun {
    /// Finds a run of the sweep in `folder` that the command with `spec` could make too. This builds a source.
    pub(super) fn find(
        folder: &Snapshot,
        spec: &SweepSpec,
        options: &Options,
    ) -> anyhow::Result<Option<StoredRun>> {
        let all = folder.runs_in_brief()?;
        let runs = if all.grid().iter().any(RunRecord::is_simulated) {
            &all
        } else {
            all.or_simulated()
        };
        // The cheapest run to repeat has the fewest messages.
        let mut rows: Vec<&RunRecord> = runs
            .grid()
            .iter()
            .filter(|row| is_repeatable(row))
            .collect();
        rows.sort_by(|a, b| sample_of(a).figures[0].total_cmp(&sample_of(b).figures[0]));
        let Some((row, run)) = rows
            .into_iter()
            .find_map(|row| Some((row, as_typed(&row.run, spec)?)))
        else {
            return Ok(None);
        };

        let kept = &options.kept_node;
        kept.build(std::slice::from_ref(&run))?;
        let mut node = NodeCommand {
            start_date: Some(
                runs.notes()
                    .dates
                    .unwrap_or_default()
                    .of_run(row.measured.started_at),
            ),
            ..kept.command(&options.programs, &run)?
        };
        node.env.extend(row.former_jit());
        Ok(row.run.seed.map(|seed| StoredRun {
            run,
            node,
            seed,
            sample: sample_of(row),
        }))
    }

    /// Repeats the run, and makes as many variations of it as the comparison takes.
    pub(super) fn compare(&self) -> Result<Behaviour, ShortRunInterrupted> {
        let mut interrupted = None;
        let today = (0..).map_while(|variation| {
            self.repeat(variation).unwrap_or_else(|signal| {
                interrupted = Some(signal);
                None
            })
        });
        let behaviour = behaviour::compare(std::slice::from_ref(&self.sample), today);
        interrupted.map_or(Ok(behaviour), Err)
    }

    /// Returns `None` if the runner, and not the node, has kept the run from ending.
    fn repeat(&self, variation: u64) -> Result<Option<Sample>, ShortRunInterrupted> {
        let run = ShortRun::new(&self.node, &self.run.settings, ClockKind::Simulated);
        let outcome = run
            .with_seed(self.seed)
            .with_variation(variation)
            .measured()
            .execute()?;
        if matches!(
            outcome.error,
            Some(RunError::NotSimulated(_) | RunError::Io(_))
        ) {
            return Ok(None);
        }

        let measured = outcome.measurements.unwrap_or_default();
        let (median, max) = measured
            .stable_latencies
            .map_or((0, 0), |all| (all.median, all.max));
        let msgs_per_op = measured.msgs_per_op().unwrap_or_default();
        Ok(Some(Sample {
            figures: vec![
                msgs_per_op,
                measured.operations as f64,
                median as f64,
                max as f64,
            ],
            has_failed: outcome.measurements.is_none(),
        }))
    }
}

/// Returns whether the row has passed, on a simulator that gives its seed the same history as today's.
fn is_repeatable(row: &RunRecord) -> bool {
    let simulator = format!("+sim{SIMULATOR_REVISION}");
    row.is_simulated()
        && row.is_ok()
        && row.run.seed.is_some()
        && row.measured.engine_version.ends_with(&simulator)
}

/// Returns the run of `spec` that equals the `stored` one. Nothing else of a folder may reach the node's command.
fn as_typed(stored: &RunSpec, spec: &SweepSpec) -> Option<RunSpec> {
    for (name, value) in &stored.parameters {
        let typed = spec.grid.values(&Parameter::User(name.clone()));
        if value.as_word().is_some() && !typed.iter().any(|choice| choice.value == *value) {
            return None;
        }
    }

    let single = SweepSpec {
        engine: stored.engine,
        ..SweepSpec::like(Some(spec), &[stored])?
    };
    let run = single.first_run().ok()?;
    let is_same = run.configuration() == stored.configuration()
        && run.args == stored.args
        && run.env == stored.env;
    is_same.then_some(run)
}

fn sample_of(row: &RunRecord) -> Sample {
    let metrics = row.metrics().cloned().unwrap_or_default();
    let latencies = metrics
        .stable
        .map_or([None; 2], |stable| [stable.p50, stable.max]);
    let [median, max] = latencies.map(|latency| latency.unwrap_or_default().as_millis() as f64);
    let operations = metrics.operations.unwrap_or_default() as f64;
    Sample {
        figures: vec![
            metrics.msgs_per_op.unwrap_or_default(),
            operations,
            median,
            max,
        ],
        has_failed: false,
    }
}
