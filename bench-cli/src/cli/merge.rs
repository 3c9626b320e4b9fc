//! `bench-cli merge`: merges the shards of a sweep.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{View, conclude};
use bench_data::spec::file::SPEC_FILE;
use bench_data::spec::names::first_names;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::{errln, outln};
use bench_harness::plural::count;
use bench_sweep::campaign::merge;
use bench_sweep::campaign::merge::MissingRuns;
use bench_sweep::store::Snapshot;
use bench_sweep::store::{Session, folder};
use clap::Args;

use super::flags::cargo_workspace::ensure_no_member;
use super::flags::display::{Extent, FormatArgs, PlotsArgs};
use super::flags::limits::LimitArgs;
use super::gate::{self, FailIfArgs};
use super::output;
use super::output::artifacts;

/// Merge the shards of a sweep
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli merge results/mine
  bench-cli merge results/mine --fail-if 'msgs_per_op>2'
  bench-cli merge results/mine host1/shards/1-of-2 host2/shards/2-of-2

merge refuses shards of another sweep, and shards that another build of your node made. If a run has \
several rows, it keeps one that passed. If there are more, or none, it prefers one from a shard, and then the \
one that began first. \
The result is a folder like that of any sweep. Merge again after further runs. Logs stay with their shards.

Exit status: 0 if every run is there and passed, else 1; 2 if the flags are wrong. With --fail-if: 3 if a condition holds, \
and 4 if runs are missing.")]
pub struct MergeArgs {
    /// Output folder of the whole sweep
    #[arg(value_name = "OUT")]
    out: PathBuf,
    /// Folders of shards [default: those in OUT/shards]
    #[arg(value_name = "SHARD")]
    shards: Vec<PathBuf>,
    /// Replace the rows in OUT instead of adding to them
    #[arg(long)]
    force: bool,
    /// Print all tables, warnings and recommendations
    #[arg(short, long)]
    verbose: bool,
    #[command(flatten)]
    fail_if: FailIfArgs,
    #[command(flatten)]
    formats: FormatArgs,
    #[command(flatten)]
    plots: PlotsArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

/// Merges the shards and writes the reports. Exits with 1 if a run is missing or failed.
pub fn run(args: &MergeArgs) -> anyhow::Result<ExitCode> {
    let out = &args.out;
    let shards = if args.shards.is_empty() {
        merge::shards_in(out)?
    } else {
        args.shards.clone()
    };
    // The folder of a later release must stay untouched, even with `--force`.
    let stored = Snapshot::read(out)?;
    ensure_no_member(out)?;
    artifacts::ensure_no_foreign_files(out)?;
    if args.force {
        folder::ensure_owned_by_sweep(out, &[])?;
        artifacts::remove(out)?;
    }
    let (session, stored) = Session::begin(stored)?;
    let merged = merge::merge(out, &shards, args.force, |warning| {
        errln!("warning: {warning}")
    })?;
    let stored = session.save(stored.read_again()?)?;
    for (csv, line) in &merged.torn {
        errln!(
            "warning: line {line} of {} is cut off and left out",
            csv.display()
        );
    }
    if merged.builds > 1 {
        errln!(
            "warning: {} builds of bench-cli made these shards; the columns bench_version and started_at tell their rows \
             apart",
            merged.builds
        );
    }
    let sweep = &merged.sweep;
    output::Reports {
        directory: out,
        extent: Extent::from_verbose(args.verbose),
        limits: &args.limits,
        formats: &args.formats,
        plots: args.plots.plots(),
        gate: Some(&args.fail_if),
        fallback: None,
    }
    .publish(sweep)?;
    let all = count(sweep.planned, "run");
    outln!(
        "merged {}: {} of {all}",
        count(shards.len(), "shard"),
        sweep.records.len()
    );
    if merged.doubled > 0 {
        outln!(
            "left out {} of runs that were recorded more than once",
            count(merged.doubled, "record")
        );
    }
    for missing in &merged.missing {
        outln!("{}", describe(missing, out));
    }
    if sweep.stopped {
        outln!(
            "then merge again; to execute all missing runs here instead:\n  {}",
            resume(out).render(Reader::User)
        );
    }
    let lacks_runs = sweep.stopped;
    let stored = gate::stored(merged.sweep, &stored);
    let (runs, today) = args.fail_if.runs_to_judge(&stored);
    let limits = args.limits.for_runs(&stored.records, stored.spec.as_ref());
    let conclusions = conclude(&runs, View::new(&limits).with_today(&today));
    if let Some(answer) = args.fail_if.evaluate(&stored, &conclusions, |sweep| sweep) {
        gate::print(&answer);
        return Ok(exit_status(Task::Check(&answer), &conclusions).into());
    }
    Ok(gate::finish(&stored, &conclusions, None, lacks_runs))
}

/// Lists the missing runs, with the command that executes them if they belong to a known shard.
fn describe(MissingRuns { shard, runs }: &MissingRuns, out: &Path) -> String {
    let (names, lacking) = (first_names(runs, 5), count(runs.len(), "run"));
    match shard {
        Some(shard) => {
            let command = resume(out).with("--shard", shard).render(Reader::User);
            format!(
                "shard {shard} lacks {lacking}: {names}; to execute the rest of it:\n  {command}"
            )
        }
        None => format!("{lacking} missing: {names}"),
    }
}

fn resume(out: &Path) -> CommandLine {
    CommandLine::new("sweep")
        .with_path("--spec", out.join(SPEC_FILE))
        .with_path("--out", out)
}
