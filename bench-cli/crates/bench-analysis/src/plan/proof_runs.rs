//! The runs that a [proof](crate::Proof) still needs. Our own runner makes them under every engine, since Maelstrom
//! takes neither a seed nor a plan.

use std::time::Duration;

use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec, SweepSpec};
use bench_evidence::causes::Defect;
use bench_evidence::options::engine::EngineKind;

use crate::SweepRuns;
use crate::check::FRESH_RUNS;
use crate::plan::{RunBatch, Wave};
use crate::proof::{Proof, ProofResult, at_timeout};
use crate::runs::is_tried_with_partitions;
use crate::runs::{NodeVariant, PartitionKind, Purpose};

/// If the node has no timeout of its own to compare with, a failed timeout is compared with one that is shorter by
/// this factor.
const MUCH_SHORTER: u64 = 4;

/// Returns the next control runs for a failure.
pub fn control(proof: Proof<'_>, spec: &SweepSpec) -> anyhow::Result<Option<Wave>> {
    let Some((failed, runs)) = proof.next_controls(spec)? else {
        return Ok(None);
    };
    let run = runs[0].clone();
    let note = if run.parameters == failed.parameters {
        format!(
            "Checking whether the timeout explains the failure at {} ms",
            failed.batch_timeout_ms().unwrap_or(0)
        )
    } else {
        "Checking whether a value of --param explains a failure".to_owned()
    };
    let spec = SweepSpec {
        engine: run.engine,
        ..spec.clone()
    };
    let has_partitions = !run.settings.nemesis.faults.is_empty();
    let batch = RunBatch {
        partition_kind: has_partitions.then(|| PartitionKind::of(&run)),
        ..RunBatch::like(NodeVariant::ORIGINAL, Purpose::Control, &spec, runs)?
    };
    Ok(Some(Wave::new(note, batch)))
}

/// Gives a reference the partitions in which a value has failed. With `doubts_luck`, the unmodified code also gets those
/// that were too short to hit a batch of that value.
pub fn reference(
    proof: Proof<'_>,
    spec: &SweepSpec,
    doubts_luck: bool,
) -> anyhow::Result<Option<Wave>> {
    let sweep = proof.runs();
    let lucky = if doubts_luck && !sweep.notes().source_values.is_empty() {
        sweep.slower_than_partitions()
    } else {
        None
    };
    for doubtful in proof.failed_with_partitions().chain(lucky) {
        let mut has_failed = false;
        for run in references_for(&doubtful.record.run, sweep, spec)? {
            let Some(record) = sweep.partitioned(&run) else {
                let note = format!("Testing your node with {}", PartitionKind::describe(&run));
                return wave(note, NodeVariant::ORIGINAL, spec, &[run]);
            };
            has_failed |= !record.is_ok();
        }
        // One failure of a reference settles it.
        if has_failed {
            break;
        }
    }
    Ok(None)
}

/// Lists the runs that meet the same partitions as `doubtful`, with values that are not under suspicion.
fn references_for(
    doubtful: &RunSpec,
    sweep: &SweepRuns,
    spec: &SweepSpec,
) -> anyhow::Result<Vec<RunSpec>> {
    if doubtful.seed.is_none() {
        return Ok(Vec::new());
    }

    let mut attempts = sweep.attempts();
    attempts.retain(|attempt| {
        attempt.variant == NodeVariant::ORIGINAL && attempt.purpose != Purpose::Control
    });
    if sweep.notes().source_values.is_empty() {
        attempts.retain(|attempt| attempt.record.is_ok() && !attempt.record.run.has_batcher());
    }
    // The parameters with the most messages are the likeliest to survive.
    attempts.sort_by(|a, b| {
        b.record
            .msgs_per_op()
            .unwrap_or(0.0)
            .total_cmp(&a.record.msgs_per_op().unwrap_or(0.0))
    });
    let mut healthy: Vec<RunSpec> = attempts
        .iter()
        .map(|attempt| attempt.record.run.clone())
        .collect();
    if sweep.as_written().is_empty() && !sweep.notes().source_values.is_empty() {
        healthy.extend(spec.runs()?);
    }
    let mut known = healthy
        .iter()
        .filter_map(|run| PartitionKind::of(doubtful).apply(run))
        .filter(|run| run.settings == doubtful.settings);

    // All doubtful runs of a series share one reference, so that a failed reference does not ask for another.
    let shorter_ms = (sweep.longest_with_partitions_ms(doubtful) / MUCH_SHORTER).max(1);
    let mut references = Vec::new();
    if sweep.notes().source_values.is_empty() {
        let shorter = known.clone().filter(|run| {
            run.differs_only_in_timeout(doubtful) && run.batch_timeout < doubtful.batch_timeout
        });
        references.extend(shorter.min_by_key(|run| {
            run.batch_timeout_ms()
                .map(|ms| (ms > shorter_ms, ms.abs_diff(shorter_ms)))
        }));
        references.extend(known.find(|run| run.parameters != doubtful.parameters));
    } else if sweep.is_too_slow_as_written() {
        references.push(at_timeout(
            spec,
            doubtful,
            Some(Duration::from_millis(shorter_ms)),
        )?);
    } else {
        references.extend(known.find(|run| sweep.has_source_values(run)));
    }

    for reference in &mut references {
        reference.seed = doubtful.seed;
        reference.engine = doubtful.engine;
    }
    Ok(references)
}

/// Returns the runs with partitions of the unmodified code, if it meets `limits` and the node has not failed yet.
pub fn as_written(
    proof: Proof<'_>,
    spec: &SweepSpec,
    limits: &Limits,
) -> anyhow::Result<Option<Wave>> {
    let sweep = proof.runs();
    let mut runs = Vec::new();
    let measured = sweep.as_written();
    for RunRecord { run, .. } in measured.iter().filter(|record| record.run.repetition == 1) {
        let mut repetitions = measured
            .iter()
            .filter(|record| record.run.configuration() == run.configuration());
        if repetitions.all(|record| limits.are_met_by(record))
            && matches!(
                proof.prove(run, limits),
                ProofResult::Proven | ProofResult::LacksPartitions
            )
        {
            runs.extend(partitions(sweep, NodeVariant::ORIGINAL, spec, run, limits));
        }
    }
    wave(
        "Testing your unmodified code with network partitions",
        NodeVariant::ORIGINAL,
        spec,
        &runs,
    )
}

/// Lists the runs with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
pub fn partitions(
    sweep: &SweepRuns,
    variant: NodeVariant,
    spec: &SweepSpec,
    run: &RunSpec,
    limits: &Limits,
) -> Vec<RunSpec> {
    if limits.challenge.is_none() || !is_tried_with_partitions(spec) {
        return Vec::new();
    }

    let made = sweep.of_variant(variant);

    let mut missing = Vec::new();
    for mut run in PartitionKind::ALL
        .iter()
        .filter_map(|partition_kind| partition_kind.apply(run))
    {
        let Some(repetition) = made.map_or(Some(1), |made| next_with_partitions(made, &run)) else {
            continue;
        };
        // Where simulated time is missing, its runs fall back to real time.
        if run.engine == EngineKind::Maelstrom {
            run.engine = EngineKind::Simulated;
        }
        run.repetition = repetition;
        // All values meet the same partitions.
        let of_any_value = RunSpec {
            batch_timeout: None,
            parameters: Vec::new(),
            ..run.clone()
        };
        run.seed = Some(of_any_value.seed_from(spec.seed));
        missing.push(run);
    }
    missing
}

/// Returns the wave of `runs`, which have partitions, unless there are none.
pub fn wave(
    note: impl Into<String>,
    variant: NodeVariant,
    spec: &SweepSpec,
    runs: &[RunSpec],
) -> anyhow::Result<Option<Wave>> {
    if runs.is_empty() {
        return Ok(None);
    }
    Ok(Some(Wave {
        note: note.into(),
        batches: batches(variant, spec, runs)?,
    }))
}

/// Divides `runs`, which try configurations of `spec`, among their folders.
pub(crate) fn batches(
    variant: NodeVariant,
    spec: &SweepSpec,
    runs: &[RunSpec],
) -> anyhow::Result<Vec<RunBatch>> {
    let mut batches = Vec::new();
    // The long partition finds more losses, and so comes first.
    for partition_kind in [PartitionKind::Long, PartitionKind::Short] {
        let runs: Vec<RunSpec> = runs
            .iter()
            .filter(|run| PartitionKind::of(run) == partition_kind)
            .cloned()
            .collect();
        let Some(engine) = runs.first().map(|run| run.engine) else {
            continue;
        };
        let folder = match partition_kind {
            PartitionKind::Long => NodeVariant::LONG_PARTITION_FOLDER,
            PartitionKind::Short if spec.engine == EngineKind::Maelstrom => {
                NodeVariant::SHORT_PARTITIONS_FOLDER
            }
            PartitionKind::Short => NodeVariant::PARTITIONS_FOLDER,
        };
        let batch = RunBatch::like(
            variant,
            Purpose::Partitions,
            &SweepSpec {
                engine,
                ..spec.clone()
            },
            runs,
        )?;
        batches.push(RunBatch {
            folder: variant.folder().join(folder),
            partition_kind: Some(partition_kind),
            ..batch
        });
    }
    Ok(batches)
}

/// Returns the repetition that the configuration of `run`, which has partitions, still needs.
///
/// Clients that wait for a peer stop at the first partition, so such a node needs several runs.
fn next_with_partitions(sweep: &SweepRuns, run: &RunSpec) -> Option<u32> {
    let Some(record) = sweep.partitioned(run) else {
        return Some(1);
    };
    let made = sweep
        .attempts_with_partitions()
        .map(|attempt| &attempt.record.run);
    let last = made
        .filter(|made| made.configuration() == run.configuration())
        .map(|made| made.repetition)
        .max()?;
    let clients_wait = sweep
        .grid()
        .iter()
        .any(|row| row.causes().of(Defect::ClientWaits).is_some());
    let has_chance = PartitionKind::of(run) == PartitionKind::Short;
    (record.is_ok() && clients_wait && has_chance && last < FRESH_RUNS).then_some(last + 1)
}
