//! Control runs: extra runs in simulated time that share one seed and differ only in one parameter. Any effect of
//! the parameter changes their results, however small it is.

use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};

use bench_data::record::{Metrics, RunRecord};
use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;

use crate::campaign::sweep::{Keep, Options, run_chosen};
use crate::store::Snapshot;

/// The most control runs for one parameter. A sweep that needs more is not stopped.
const MAX_CONTROL_RUNS: usize = 200;

/// Whether a parameter affects the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Present,
    Absent,
    /// Control runs cannot tell, for example because a seed does not repeat the node's runs.
    Unknown,
}

/// Runs every value of `parameter` with every planned combination of the other parameters, until two results differ.
/// One combination is not enough: a retry timeout, for example, matters only under loss.
pub(super) fn effect(
    spec: &SweepSpec,
    parameter: &Parameter,
    options: &Options,
) -> anyhow::Result<Effect> {
    let Some(combinations) = combinations(spec, parameter)? else {
        return Ok(Effect::Unknown);
    };
    for control in combinations {
        let runs = control.runs()?;
        let [first, between @ .., last] = runs.as_slice() else {
            continue;
        };
        // The extremes are the likeliest to differ, which saves the runs between them.
        let mut results = execute(&control, &[first.clone(), last.clone()], options)?;
        if are_identical(&results) && !between.is_empty() {
            results.extend(execute(&control, between, options)?);
        }
        if results
            .iter()
            .any(|record| record.fell_back() || !record.is_result())
        {
            return Ok(Effect::Unknown);
        }
        if !are_identical(&results) {
            results.retain(|record| record.run.identity() == first.identity());
            results.extend(execute(&control, std::slice::from_ref(first), options)?);
            let is_noise = results.iter().all(RunRecord::is_ok) && !are_identical(&results);
            return Ok(if is_noise {
                Effect::Unknown
            } else {
                Effect::Present
            });
        }
    }
    Ok(Effect::Absent)
}

/// Returns a simulated sweep over `parameter` for each planned combination of the other parameters, or `None` if
/// they have too many runs.
pub(super) fn combinations(
    spec: &SweepSpec,
    parameter: &Parameter,
) -> anyhow::Result<Option<Vec<SweepSpec>>> {
    let mut once = SweepSpec {
        engine: EngineKind::Simulated,
        axis: None,
        ..spec.clone()
    };
    once.grid.repetitions = 1;
    if once.run_count() > MAX_CONTROL_RUNS {
        return Ok(None);
    }
    let values = spec.grid.values(parameter);
    let mut combinations = Vec::new();
    for run in once.runs()? {
        let mut control = SweepSpec::like(Some(&once), &[&run]).context("no run")?;
        control.grid.set(parameter.clone(), values.to_vec());
        if !combinations.contains(&control) {
            combinations.push(control);
        }
    }
    Ok(Some(combinations).filter(|all| all.len() * values.len() <= MAX_CONTROL_RUNS))
}

/// Executes two `runs` of `spec` in a temporary folder below `parent`. Returns their records in the same order, if both
/// have passed on the engine that they name.
pub(super) fn pair(
    spec: &SweepSpec,
    runs: &[RunSpec; 2],
    seed: u64,
    options: &Options,
    parent: &Path,
) -> Option<[RunRecord; 2]> {
    let mut control = SweepSpec {
        engine: runs[0].engine,
        axis: None,
        seed,
        ..SweepSpec::like(Some(spec), &runs.each_ref())?
    };
    control.grid.repetitions = 1;

    let mut records = execute_in(parent, &control, runs, options)
        .inspect_err(|error| log::warn!("cannot make control runs: {error:#}"))
        .ok()?;
    records.retain(|record| record.is_ok() && !record.fell_back());
    records.sort_by_key(|record| record.run.configuration() != runs[0].configuration());
    records.try_into().ok()
}

/// Makes `run` again, in a temporary folder below `parent`.
pub(super) fn repeat(
    spec: &SweepSpec,
    run: &RunSpec,
    options: &Options,
    parent: &Path,
) -> Option<RunRecord> {
    let control = SweepSpec {
        axis: None,
        ..SweepSpec::like(Some(spec), &[run])?
    };
    execute_in(parent, &control, std::slice::from_ref(run), options)
        .inspect_err(|error| log::warn!("cannot make a control run: {error:#}"))
        .ok()?
        .pop()
}

/// Executes `runs` with the seed of `spec`, in a temporary folder.
fn execute(
    spec: &SweepSpec,
    runs: &[RunSpec],
    options: &Options,
) -> anyhow::Result<Vec<RunRecord>> {
    execute_in(&std::env::temp_dir(), spec, runs, options)
}

fn execute_in(
    parent: &Path,
    spec: &SweepSpec,
    runs: &[RunSpec],
    options: &Options,
) -> anyhow::Result<Vec<RunRecord>> {
    let folder = tempfile::tempdir_in(parent)?;
    let dates = options.dates(spec, &Snapshot::read(&options.directory)?);
    let options = Options {
        keep: Keep::None,
        preflight: false,
        jobs: options.jobs,
        programs: options.programs.clone(),
        stop: options.stop.clone(),
        kept_node: options.kept_node.for_other_folder(dates.current),
        ..Options::new(folder.path())?
    };
    let seed = match spec.engine {
        EngineKind::Maelstrom => None,
        _ => Some(spec.first_run()?.seed_from(spec.seed)),
    };
    let seeded = runs
        .iter()
        .map(|run| RunSpec {
            seed,
            ..run.clone()
        })
        .collect();
    // This thread is inside the outer sweep's Tokio runtime, and runtimes cannot be nested.
    let sweep = || run_chosen(spec, Some(seeded), &options, &mut ());
    let result = std::thread::scope(|scope| scope.spawn(sweep).join());
    let records = result
        .map_err(|_| anyhow!("a control run panicked"))??
        .records;
    ensure!(records.len() == runs.len(), "the control runs were stopped");
    Ok(records)
}

/// Returns the metrics without the steady state, which is cut to the timeout that the run was given, used or not.
fn observed(record: &RunRecord) -> Option<Metrics> {
    Some(Metrics {
        steady_p50: None,
        ..record.metrics()?.clone()
    })
}

/// Returns whether all runs passed, with the same results.
fn are_identical(records: &[RunRecord]) -> bool {
    records.iter().all(|record| {
        let first = &records[0];
        record.is_ok()
            && observed(record) == observed(first)
            && record.measured.load == first.measured.load
            && record.measured.details == first.measured.details
    })
}
