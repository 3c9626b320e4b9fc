//! `--on slurm`: submits a sweep to a cluster, and follows its jobs.

use std::num::NonZeroU32;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, bail};
use bench_analysis::SweepRuns;
use bench_data::record::{CAUSES_FILE, LATENCIES_FILE, ROUTES_FILE, TALLIES_FILE};
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::size_limits::{self, MAX_RUNS};
use bench_evidence::options::usage::random_seed;
use bench_evidence::{errln, out, outln};
use bench_harness::plural::count;
use bench_sweep::campaign::slurm::script::Scripts;
use bench_sweep::campaign::slurm::{ClusterSweep, SlurmPaths, active_jobs, client, script};
use bench_sweep::campaign::sweep::{CSV_FILE, Existing, Options, SHARDS_FOLDER, SweepResult};
use bench_sweep::campaign::{merge, sweep, waves};
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::{self, ORIGIN_FILE};
use bench_sweep::store::{Session, remove_entry};
use clap::Args;

use super::SweepArgs;
use super::ending::finish;
use crate::cli::flags::resolve::ResolvedFlags;
use crate::cli::output::artifacts;
use crate::cli::output::invocation::Commands;
use crate::cli::output::progress::Screen;
use crate::cli::signals::{DETACHING, INTERRUPTED};

/// The flags for running on a cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Clusters")]
pub struct ClusterArgs {
    /// Execute the sweep as an array of Slurm jobs, and follow them
    ///
    /// Ctrl-C detaches. The same command attaches again, or submits missing shards.
    #[arg(long, value_parser = ["slurm"], value_name = "CLUSTER", requires = "shards", conflicts_with = "shard")]
    #[arg(hide_short_help = true)]
    on: Option<String>,
    /// Number of shards, each a task of the array; required with --on
    #[arg(long, value_name = "N", requires = "on", hide_short_help = true)]
    #[arg(value_parser = size_limits::count::<NonZeroU32, MAX_RUNS>)]
    pub(super) shards: Option<NonZeroU32>,
    /// Options of sbatch for all jobs, such as '--partition=short --time=2:00:00'
    #[arg(long, value_name = "OPTIONS", requires = "on", allow_hyphen_values = true, value_parser = script::options)]
    #[arg(hide_short_help = true)]
    pub(super) sbatch: Option<SbatchOptions>,
}

/// The parsed `--sbatch`: one list of words for each option and its value.
type SbatchOptions = Vec<Vec<String>>;

/// Executes a sweep on a cluster in `shards` parts, follows the jobs, and prints the results.
pub(super) fn run(args: &SweepArgs, shards: NonZeroU32) -> anyhow::Result<ExitCode> {
    // Make the path absolute, because the jobs may start in another working directory.
    let directory = std::path::absolute(args.directory()?).context("--out")?;
    let (commands, existing) = (Commands::new(&directory, Vec::new()), args.existing());
    let replaces = existing == Existing::Replace;
    let stored = Snapshot::read(&directory)?;
    let resumed = args.read_resumed(&[&stored], None)?;
    let command = args.typed_command(&resumed)?;
    let ResolvedFlags {
        description,
        node,
        engine_reason,
        rebuild,
        ..
    } = args
        .resolver(&resumed)
        .resolve(&command)?
        .with_source_timeout();
    let engine = &args.description.engine;
    let mut spec = args.description.complete(&description, random_seed())?;
    if !args.dry_run {
        rebuild.run(false)?;
    }
    let why = engine.probe_node(&mut spec, &node, Some(&stored), engine_reason, args.dry_run)?;
    let options = args
        .runs
        .options(&directory, existing, engine, node, DETACHING)?;
    sweep::validate(&spec, &options)?;
    artifacts::ensure_no_foreign_files(&directory)?;
    let spec = if replaces {
        folder::ensure_owned_by_sweep(
            &directory,
            &folder::files_in(&directory.join(SHARDS_FOLDER)),
        )?;
        spec
    } else {
        sweep::extended(&spec, &stored)?
    };
    let mut sweep = ClusterSweep::open(&directory, &spec, shards.get(), existing)?
        .with_description(description);
    if args.dry_run {
        return print_scripts(args, &options, &sweep).map(|()| ExitCode::SUCCESS);
    }
    let mut screen = Screen::new(args.runs.detail());
    screen.note(&why.line(spec.engine));
    let jobs = match active_jobs(&directory)? {
        Some(jobs) if replaces => bail!(
            "jobs {0} still execute the sweep in {1}; to cancel them:\n  {2}",
            jobs.shown(),
            directory.display(),
            jobs.cancelling()
        ),
        Some(jobs) => {
            screen.note(&format!("attached to jobs {}", jobs.shown()));
            Some(jobs)
        }
        None if sweep.remaining.is_empty() => None,
        None => {
            // Do everything that can fail before removing the old results.
            client::find_sbatch()?;
            let scripts = scripts(args, &options, sweep.shards)?;
            args.description
                .in_place_build_args(&args.build)
                .run(args.runs.verbosity.quiet)?;
            if replaces {
                remove(&directory)?;
            }
            let jobs = sweep.submit(&scripts, &options)?;
            screen.note(&format!(
                "submitted {} as job {}, and the merge as job {}",
                count(sweep.remaining.len(), "shard"),
                jobs.array,
                jobs.merge
            ));
            Some(jobs)
        }
    };
    if let Some(jobs) = jobs
        && !sweep.follow(&jobs, &options, &mut screen)?
    {
        errln!(
            "detached; jobs {0} keep running. To attach again:\n  {1}\nTo cancel them:\n  {2}",
            jobs.shown(),
            commands.resume.render(Reader::User),
            jobs.cancelling()
        );
        return Ok(ExitCode::from(INTERRUPTED));
    }
    let ended = if sweep.known == 0 {
        SweepResult {
            planned: spec.run_count(),
            spec: spec.clone(),
            records: Vec::new(),
            stopped: true,
        }
    } else {
        // Merge here too, in case the merge job failed.
        let warn = |warning: &str| errln!("warning: {warning}");
        merge::merge(&directory, &merge::shards_in(&directory)?, false, warn)?.sweep
    };
    let (session, stored) = Session::begin(Snapshot::read(&directory)?)?;
    waves::store_patches(&SweepRuns::from_rows(&ended.records), &options)?;
    let stored = session.save(stored.read_again()?)?;
    args.reports(&directory).publish(&ended)?;
    if ended.stopped {
        errln!(
            "missing: {} of {}; to submit again:\n  {}",
            ended.planned - ended.records.len(),
            count(ended.planned, "run"),
            commands.resume.render(Reader::User)
        );
    }
    finish(args, ended, &stored, Some(commands.resume))
}

/// Prints the scripts that would be submitted.
fn print_scripts(
    args: &SweepArgs,
    options: &Options,
    sweep: &ClusterSweep<'_>,
) -> anyhow::Result<()> {
    // If Slurm is not installed here, assume that no jobs are active.
    let active = active_jobs(&options.directory).inspect_err(|error| {
        log::debug!(
            "the jobs of {} are unknown: {error:#}",
            options.directory.display()
        )
    });
    if let Ok(Some(jobs)) = active {
        let shown = jobs.shown();
        errln!("jobs {shown} execute the sweep now; without --dry-run, bench-cli attaches to them");
        return Ok(());
    }
    let numbers = sweep.numbers();
    if numbers.is_empty() {
        errln!("all runs are done already; nothing would be submitted");
        return Ok(());
    }
    let scripts = scripts(args, options, sweep.shards)?;
    let layout = SlurmPaths(&options.directory);
    out!("{}", scripts.array(&numbers));
    outln!("\n{}", scripts.merge().trim_end());
    errln!(
        "{} would be submitted as {} and {}; nothing was done",
        count(numbers.len(), "shard"),
        layout.array_script().display(),
        layout.merge_script().display()
    );
    Ok(())
}

/// Builds the batch scripts of the array job and the merge job.
fn scripts(args: &SweepArgs, options: &Options, shards: u32) -> anyhow::Result<Scripts> {
    let mut sbatch = script::defaults(|name| std::env::var(name).ok());
    // If an option is repeated, sbatch uses the last one, so the user's options override the defaults.
    sbatch.extend(args.cluster.sbatch.iter().flatten().cloned());
    let mut sweep_flags = args.runs.words();
    sweep_flags.extend(args.description.engine.maelstrom_args()?);
    if options.existing == Existing::RetryFailed {
        sweep_flags.push("--retry-failed".to_owned());
    }
    Ok(Scripts {
        folder: options.directory.clone(),
        working_directory: std::env::current_dir()?,
        program: options.programs.bench_cli.clone(),
        shards,
        options: sbatch,
        sweep_flags,
        merge_flags: args
            .formats
            .words()
            .into_iter()
            .chain(args.plots.words())
            .collect(),
    })
}

/// Removes an earlier sweep.
fn remove(directory: &Path) -> anyhow::Result<()> {
    artifacts::remove(directory)?;
    let own = [
        CSV_FILE,
        LATENCIES_FILE,
        ROUTES_FILE,
        CAUSES_FILE,
        TALLIES_FILE,
        ORIGIN_FILE,
        SPEC_FILE,
    ]
    .map(|name| directory.join(name));
    // The rows go last, so that they stay if a folder cannot be removed.
    let paths = SlurmPaths(directory).of_slurm().into_iter();
    for path in paths.chain([directory.join(SHARDS_FOLDER)]).chain(own) {
        remove_entry(&path)?;
    }
    Ok(())
}
