//! The runs that a [proof](super::prove) still needs. Our own runner makes them under every engine, since Maelstrom
//! takes neither a seed nor a plan.

use std::time::Duration;

use bench_runner::options::engine::EngineKind;

use super::{Proof, prove};
use crate::analysis::SweepRuns;
use crate::analysis::conclusions::is_tried_with_partitions;
use crate::analysis::plan::{Batch, Wave};
use crate::analysis::runs::{Cuts, Design, Purpose};
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};

/// If the source's own timeout is too long to compare with, a failed timeout is compared with one that is shorter by
/// this factor.
const MUCH_SHORTER: u64 = 4;

/// Returns the control run for a failure on a healthy network.
pub(crate) fn control(sweep: &SweepRuns, spec: &SweepSpec) -> anyhow::Result<Option<Wave>> {
    let Some(run) = sweep.next_control() else {
        return Ok(None);
    };
    let note = format!(
        "Checking whether the timeout explains the failure at {} ms",
        run.batch_timeout_ms().unwrap_or(0)
    );
    let spec = SweepSpec {
        engine: run.engine,
        ..spec.clone()
    };
    Ok(Some(Wave::new(
        note,
        Batch::like(Design::OWN, Purpose::Control, &spec, vec![run])?,
    )))
}

/// Gives the unmodified code the partitions in which another value has failed. With `doubts_luck`, it also gets those
/// that were too short to hit a batch of that value.
pub(crate) fn reference(
    sweep: &SweepRuns,
    spec: &SweepSpec,
    doubts_luck: bool,
) -> anyhow::Result<Option<Wave>> {
    let lucky = if doubts_luck {
        sweep.slower_than_partitions()
    } else {
        None
    };
    for doubtful in sweep.failed_with_partitions().chain(lucky) {
        let Some(run) = reference_for(&doubtful.record.run, sweep, spec)? else {
            continue;
        };
        match sweep.partitioned(&run) {
            // One failure of the reference settles it.
            Some(record) if !record.is_ok() => break,
            Some(_) => {}
            None => {
                return wave(
                    format!("Testing your node with {}", Cuts::describe(&run)),
                    Design::OWN,
                    spec,
                    &[run],
                );
            }
        }
    }
    Ok(None)
}

/// Returns the run that meets the same partitions as `doubtful`, with a timeout that is not under suspicion.
fn reference_for(
    doubtful: &RunSpec,
    sweep: &SweepRuns,
    spec: &SweepSpec,
) -> anyhow::Result<Option<RunSpec>> {
    let attempts = sweep.attempts();
    let mut healthy: Vec<RunSpec> = attempts
        .iter()
        .filter(|attempt| attempt.design == Design::OWN && attempt.purpose != Purpose::Control)
        .map(|attempt| attempt.record.run.clone())
        .collect();
    if sweep.as_written().is_empty() && !sweep.written.is_empty() {
        healthy.extend(spec.runs()?);
    }
    let reference = healthy
        .iter()
        .filter(|run| sweep.is_as_written(run))
        .filter_map(|run| Cuts::of(doubtful).apply(run))
        .find(|run| run.settings == doubtful.settings);
    let Some(mut reference) = reference else {
        return Ok(None);
    };

    if sweep.is_too_slow_as_written() {
        // All doubtful runs of a line share one reference, so that a failed reference does not ask for another.
        let shorter = sweep.longest_with_partitions_ms(doubtful) / MUCH_SHORTER;
        let Some(mut at_shorter) = SweepSpec::like(Some(spec), &[doubtful]) else {
            return Ok(None);
        };
        at_shorter
            .grid
            .set_timeouts([Duration::from_millis(shorter.max(1))]);
        reference = at_shorter.first_run()?;
    }
    Ok(doubtful.seed.map(|seed| RunSpec {
        seed: Some(seed),
        engine: doubtful.engine,
        ..reference
    }))
}

/// Returns the runs with partitions of the unmodified code, if it meets `limits` and the node has not failed yet.
pub(crate) fn as_written(
    sweep: &SweepRuns,
    spec: &SweepSpec,
    limits: &Limits,
) -> anyhow::Result<Option<Wave>> {
    let mut runs = Vec::new();
    let measured = sweep.as_written();
    for RunRecord { run, .. } in measured.iter().filter(|record| record.run.repetition == 1) {
        let mut repetitions = measured
            .iter()
            .filter(|record| record.run.configuration() == run.configuration());
        if repetitions.all(|record| limits.are_met_by(record))
            && matches!(
                prove(sweep, run, limits),
                Proof::Proven | Proof::LacksPartitions
            )
        {
            runs.extend(partitions(sweep, Design::OWN, spec, run, limits));
        }
    }
    wave(
        "Testing your unmodified code with network partitions",
        Design::OWN,
        spec,
        &runs,
    )
}

/// Lists the runs with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
pub(crate) fn partitions(
    sweep: &SweepRuns,
    design: Design,
    spec: &SweepSpec,
    run: &RunSpec,
    limits: &Limits,
) -> Vec<RunSpec> {
    if limits.challenge().is_empty() || !is_tried_with_partitions(spec) {
        return Vec::new();
    }

    let made = sweep.of_design(design);

    let mut missing = Vec::new();
    for mut run in Cuts::ALL.iter().filter_map(|cuts| cuts.apply(run)) {
        let Some(repetition) = made.map_or(Some(1), |made| made.next_with_partitions(&run)) else {
            continue;
        };
        // Where simulated time is missing, its runs fall back to real time.
        if run.engine == EngineKind::Maelstrom {
            run.engine = EngineKind::Simulated;
        }
        run.repetition = repetition;
        // All values meet the same cuts.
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
pub(crate) fn wave(
    note: impl Into<String>,
    design: Design,
    spec: &SweepSpec,
    runs: &[RunSpec],
) -> anyhow::Result<Option<Wave>> {
    if runs.is_empty() {
        return Ok(None);
    }
    Ok(Some(Wave {
        note: note.into(),
        batches: batches(design, spec, runs)?,
    }))
}

/// Divides `runs`, which try configurations of `spec`, among their folders.
pub(crate) fn batches(
    design: Design,
    spec: &SweepSpec,
    runs: &[RunSpec],
) -> anyhow::Result<Vec<Batch>> {
    let mut batches = Vec::new();
    // The long cut finds more losses, and so comes first.
    for cuts in [Cuts::Long, Cuts::Short] {
        let runs: Vec<RunSpec> = runs
            .iter()
            .filter(|run| Cuts::of(run) == cuts)
            .cloned()
            .collect();
        let Some(engine) = runs.first().map(|run| run.engine) else {
            continue;
        };
        let folder = match cuts {
            Cuts::Long => Design::LONG_CUT_FOLDER,
            Cuts::Short if spec.engine == EngineKind::Maelstrom => Design::SHORT_CUTS_FOLDER,
            Cuts::Short => Design::PARTITIONS_FOLDER,
        };
        let batch = Batch::like(
            design,
            Purpose::Partitions,
            &SweepSpec {
                engine,
                ..spec.clone()
            },
            runs,
        )?;
        batches.push(Batch {
            folder: design.folder().join(folder),
            cuts: Some(cuts),
            ..batch
        });
    }
    Ok(batches)
}
