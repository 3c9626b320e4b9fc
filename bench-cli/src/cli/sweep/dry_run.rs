//! `--dry-run`: prints the commands of a sweep, and how long it would take.

use std::process::ExitCode;

use bench_harness::plural::count;
use bench_runner::config::ensure_valid_settings;
use bench_runner::options::engine::ClockKind;
use bench_runner::parallel::cores;
use bench_runner::runner::probe;
use bench_runner::{errln, outln};
use bench_sweep::analysis::plan::{NextSteps, plan};
use bench_sweep::campaign::answer::simulation::Simulation;
use bench_sweep::campaign::sweep::{Existing, Jobs, Options, StoredSweep};
use bench_sweep::campaign::{answer, sweep};
use bench_sweep::engine::{Backend, Engine};
use bench_sweep::spec::{RunSpec, SweepSpec};

use super::local::LocalSweep;
use super::{SweepArgs, with_restart};
use crate::cli::output::artifacts;
use crate::cli::output::progress::{describe_parallelism, rounded};

/// Prints what the sweep would execute, and fails where the sweep would refuse to start.
pub(super) fn run(sweep: &LocalSweep, args: &SweepArgs) -> anyhow::Result<ExitCode> {
    let LocalSweep {
        spec,
        options,
        commands,
        ..
    } = sweep;
    sweep::validate_without_engine(spec, options)?;
    artifacts::ensure_no_foreign_files(&options.directory)?;
    let left = sweep::pending_after(spec, sweep.plan_change.as_ref(), options)
        .map_err(|error| with_restart(error, commands))?;
    let request = sweep.request(args)?;
    if options.shard.is_some() || !request.has_runs_beyond_grid() {
        return print_plan(spec, left, None, options);
    }
    let plan = plan(&request, &answer::attempts_so_far(options))?;
    if Simulation::before(&request, options)?.is_some() && probe::can_simulate().is_ok() {
        errln!(
            "if the node can run in simulated time, the search happens there first, and Maelstrom skips the short runs"
        );
    }
    let skips_listed =
        plan.skip_reason.is_some() || args.answer_only && request.supports_answer_only();
    print_plan(
        spec,
        if skips_listed { Some(Vec::new()) } else { left },
        Some(&plan),
        options,
    )
}

/// Prints the command for each run in `left`, the runs that remain to be done. If `left` is `None`, prints
/// the commands of all runs. A `plan` also counts the runs whose values depend on the results.
fn print_plan(
    spec: &SweepSpec,
    left: Option<Vec<RunSpec>>,
    plan: Option<&NextSteps>,
    options: &Options,
) -> anyhow::Result<ExitCode> {
    /// The maximum number of runs to list, which keeps the output of a huge sweep readable.
    const MAX_LISTED_RUNS: usize = 1000;
    let planned = plan.map_or(0, NextSteps::runs_left);
    if left.as_ref().is_some_and(Vec::is_empty) && planned == 0 {
        errln!("all runs are done already; nothing was done");
        return Ok(ExitCode::SUCCESS);
    }
    let (runs, listed) = match (left, options.shard) {
        (Some(left), _) => (
            left.iter().take(MAX_LISTED_RUNS).cloned().collect(),
            left.len(),
        ),
        (None, None) => (spec.first_runs(MAX_LISTED_RUNS)?, spec.run_count()),
        (None, shard) => spec.runs_of(shard).map(|runs| (runs.clone(), runs.len()))?,
    };
    let all = planned.max(listed);
    runs.iter()
        .try_for_each(|run| ensure_valid_settings(&run.settings))?;
    let commands = sweep::commands(spec, &runs, options)?;
    let engine = Engine::new(spec.engine, &options.programs)?;
    let jobs = options.jobs_of(&engine, &spec.node);
    let stored =
        (options.existing != Existing::Replace).then(|| StoredSweep::read(&options.directory).ok());
    let records = stored
        .flatten()
        .map(|sweep| sweep.records)
        .unwrap_or_default();
    let each = if runs.len() < all {
        // The first runs cover only the first parameter values, so estimate from an even sample instead.
        let mut some = spec.clone();
        some.grid.sample = Some(MAX_LISTED_RUNS as u32);
        sweep::measured_duration(&engine, &some.first_runs(MAX_LISTED_RUNS)?, &records)
    } else {
        sweep::measured_duration(&engine, &runs, &records)
    };
    // Until a run has been measured, assume that a core takes two.
    let most = jobs
        .now
        .unwrap_or(jobs.most.min(cores().saturating_add(cores().get())));
    let duration = Jobs { most, ..jobs }.duration(all, options.interval(&engine, &runs, each));
    if let Some(warning) = sweep::disk_warning(&runs, options) {
        errln!("{warning}");
    }
    if let Some(sampled) = spec.sampled() {
        errln!("sample: {sampled}");
    }
    if runs.len() < listed {
        errln!("these are the first {} runs", runs.len());
    }
    // In simulated time, programs differ in speed by a factor of ten.
    let is_measured = records
        .iter()
        .any(|record| record.is_ok() && record.run.engine == spec.engine);
    let time = match spec.backend() {
        Backend::Runner(ClockKind::Simulated) if !is_measured => {
            "; the time depends on the node's speed".to_owned()
        }
        _ => format!(", would take about {}", rounded(duration)),
    };
    let about = if all > listed { "about " } else { "" };
    errln!(
        "{about}{}, {}{time}; nothing was done",
        count(all, "run"),
        describe_parallelism(jobs, all)
    );
    if all > listed {
        errln!(
            "{} of them find and confirm the best timeout; their values depend on the results",
            all - listed
        );
    }
    for ((name, command), run) in commands.iter().zip(&runs) {
        match command {
            Some(command) => outln!("{command}"),
            None => outln!(
                "{name}: inside bench-cli, with the seed {}",
                run.seed.unwrap_or_default()
            ),
        }
    }
    Ok(ExitCode::SUCCESS)
}
