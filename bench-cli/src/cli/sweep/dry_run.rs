//! `--dry-run`: prints the commands of a sweep, and how long it would take.

use std::process::ExitCode;

use bench_analysis::plan::{NextSteps, plan};
use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::config::ensure_valid_settings;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::parallel::cores;
use bench_evidence::{errln, outln};
use bench_harness::plural::count;
use bench_runner::runner::probe;
use bench_sweep::campaign::sweep::{Existing, Jobs, Options};
use bench_sweep::campaign::waves::simulation::SimulatedSearch;
use bench_sweep::campaign::{sweep, waves};
use bench_sweep::engine::{Backend, Engine};
use bench_sweep::store::Snapshot;

use super::local::LocalSweep;
use super::{SweepArgs, shrink, with_restart};
use crate::cli::output::artifacts;
use crate::cli::output::progress::{describe_parallelism, rounded};

/// The maximum number of runs to list, which keeps the output of a huge sweep readable.
const MAX_LISTED_RUNS: usize = 1000;

/// The runs that a sweep has yet to make.
struct RemainingRuns {
    /// The first of those whose values are known in advance.
    listed: Vec<RunSpec>,
    /// The number of those whose values are known in advance.
    known: usize,
    /// Also counts those of a search, whose values depend on the results.
    total: usize,
}

/// Prints what the sweep would execute, and fails where the sweep would refuse to start.
pub(super) fn run(
    sweep: &LocalSweep,
    stored: &Snapshot,
    args: &SweepArgs,
) -> anyhow::Result<ExitCode> {
    print_remaining_runs(sweep, stored, args)?;
    shrink::offer_to_drop(stored, args, &sweep.spec, &sweep.options)?;
    Ok(ExitCode::SUCCESS)
}

fn print_remaining_runs(
    sweep: &LocalSweep,
    stored: &Snapshot,
    args: &SweepArgs,
) -> anyhow::Result<()> {
    let LocalSweep {
        spec,
        options,
        commands,
        ..
    } = sweep;
    sweep::validate_without_engine(spec, options)?;
    artifacts::ensure_no_foreign_files(&options.directory)?;
    let left = sweep::pending_runs(stored, spec, sweep.plan_change.as_ref(), options)
        .map_err(|error| with_restart(error, commands))?;
    let request = sweep.request(stored, args)?;
    if options.shard.is_some() || !request.has_runs_beyond_grid() {
        return print_plan(stored, spec, left, None, options);
    }
    let plan = plan(&request, &waves::attempts_so_far(stored, options))?;
    if SimulatedSearch::before(stored, &request, options)?.is_some()
        && probe::can_simulate().is_ok()
    {
        errln!(
            "if the node can run in simulated time, the search happens there first, and Maelstrom skips the short runs"
        );
    }
    let skips_listed =
        plan.skip_reason.is_some() || args.answer_only && request.supports_answer_only();
    print_plan(
        stored,
        spec,
        if skips_listed { Some(Vec::new()) } else { left },
        Some(&plan),
        options,
    )
}

/// Prints the command for each run in `left`, the runs that remain to be done. If `left` is `None`, prints
/// the commands of all runs. A `plan` also counts the runs whose values depend on the results.
fn print_plan(
    stored: &Snapshot,
    spec: &SweepSpec,
    left: Option<Vec<RunSpec>>,
    plan: Option<&NextSteps>,
    options: &Options,
) -> anyhow::Result<()> {
    let runs_of_plan = plan.map_or(0, NextSteps::runs_left);
    if left.as_ref().is_some_and(Vec::is_empty) && runs_of_plan == 0 {
        errln!("all runs are done already; nothing was done");
        return Ok(());
    }

    // Whatever can fail comes before the first line.
    let remaining = remaining_runs(spec, left, runs_of_plan, options)?;
    for run in &remaining.listed {
        ensure_valid_settings(&run.settings)?;
    }
    let commands = sweep::commands(stored, spec, &remaining.listed, options)?;
    let cost = describe_cost(stored, spec, &remaining, options)?;

    print_summary(spec, &remaining, &cost, options);
    for ((name, command), run) in commands.iter().zip(&remaining.listed) {
        match command {
            Some(command) => outln!("{command}"),
            None => outln!(
                "{name}: inside bench-cli, with the seed {}",
                run.seed.unwrap_or_default()
            ),
        }
    }
    Ok(())
}

fn remaining_runs(
    spec: &SweepSpec,
    left: Option<Vec<RunSpec>>,
    runs_of_plan: usize,
    options: &Options,
) -> anyhow::Result<RemainingRuns> {
    let (known, listed) = match (left, options.shard) {
        (Some(left), _) => (left.len(), left.into_iter().take(MAX_LISTED_RUNS).collect()),
        (None, None) => (spec.run_count(), spec.first_runs(MAX_LISTED_RUNS)?),
        (None, shard) => spec.runs_of(shard).map(|runs| (runs.len(), runs))?,
    };
    Ok(RemainingRuns {
        listed,
        known,
        total: runs_of_plan.max(known),
    })
}

/// Says how many runs would be made at a time, and how long they would take.
fn describe_cost(
    stored: &Snapshot,
    spec: &SweepSpec,
    remaining: &RemainingRuns,
    options: &Options,
) -> anyhow::Result<String> {
    let RemainingRuns { listed, total, .. } = remaining;
    let engine = Engine::new(spec.engine, &options.programs)?;
    options.recall_cost(&engine, spec, listed);
    let jobs = options.jobs_of(&engine, &spec.node);
    let records = kept_rows(stored, options);

    let one_run = if listed.len() < *total {
        // The first runs cover only the first parameter values, so estimate from an even sample instead.
        let mut sample = spec.clone();
        sample.grid.sample = Some(MAX_LISTED_RUNS as u32);
        sweep::measured_duration(&engine, &sample.first_runs(MAX_LISTED_RUNS)?, records)
    } else {
        sweep::measured_duration(&engine, listed, records)
    };
    // Until a run has been measured, assume that a core takes two.
    let most = jobs
        .now
        .unwrap_or(jobs.most.min(cores().saturating_add(cores().get())));
    let interval = options.interval(&engine, listed, one_run);
    let duration = Jobs { most, ..jobs }.duration(*total, interval);

    // In simulated time, programs differ in speed by a factor of ten.
    let is_measured = records
        .iter()
        .any(|record| record.is_ok() && record.run.engine == spec.engine);
    let parallelism = describe_parallelism(jobs, *total);
    Ok(match spec.backend() {
        Backend::Runner(ClockKind::Simulated) if !is_measured => {
            format!("{parallelism}; the time depends on the node's speed")
        }
        _ => format!("{parallelism}, would take about {}", rounded(duration)),
    })
}

/// Returns the rows that the sweep would keep.
fn kept_rows<'s>(stored: &'s Snapshot, options: &Options) -> &'s [RunRecord] {
    if options.existing == Existing::Replace {
        return &[];
    }
    stored.rows().unwrap_or_default()
}

fn print_summary(spec: &SweepSpec, remaining: &RemainingRuns, cost: &str, options: &Options) {
    let RemainingRuns {
        listed,
        known,
        total,
    } = remaining;
    if let Some(warning) = sweep::disk_warning(listed, options) {
        errln!("{warning}");
    }
    if let Some(sampled) = spec.sampled() {
        errln!("sample: {sampled}");
    }
    if listed.len() < *known {
        errln!("these are the first {} runs", listed.len());
    }

    let runs = count(*total, "run");
    if total == known {
        errln!("{runs}, {cost}; nothing was done");
    } else {
        errln!("about {runs}, {cost}; nothing was done");
        errln!(
            "{known} of them are listed below, and about {} more depend on the results: those of a search, of your \
             unmodified code, and with partitions",
            total - known
        );
    }
}
