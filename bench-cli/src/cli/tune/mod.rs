//! `bench-cli tune`: searches for the best configuration that meets the limits, and confirms it with fresh
//! runs.

mod space;
mod text;

use std::process::ExitCode;
use std::time::Duration;

use bench_analysis::Today;
use bench_analysis::gate::{Task, exit_status};
use bench_analysis::{View, conclude};
use bench_data::record::Metric;
use bench_data::spec::SweepSpec;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::durations::DefaultUnit;
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_evidence::options::size_limits::{MAX_RUNS, count};
use bench_evidence::{errln, outln};
use bench_report::block::{Ending, has_several_settings};
use bench_sweep::campaign::sweep::{CSV_FILE, EarlyStopWatch, Existing};
use bench_sweep::campaign::tune::{self, Searches};
use bench_sweep::campaign::waves;
use bench_sweep::engine::Backend;
use bench_sweep::supervise::stop::Stop;
use bench_test::flags::settings_args::{self, SettingsArgs};
use bench_test::flags::shared::BuildArgs;
use clap::Args;

use self::text::{print_answer, print_heading, print_outlook, print_run_counts};
use super::flags::description::{self, DescriptionArgs, strategies_help, timeouts_help};
use super::flags::display::{Extent, FormatArgs, PlotsArgs};
use super::flags::limits::{self, LimitArgs};
use super::flags::runs::{OutputDirArgs, RunArgs};
use super::gate;
use super::output::invocation::Commands;
use super::output::live::{self, LiveReport};
use super::output::progress::Screen;
use super::output::{self, Reports, artifacts};
use super::signals::{INTERRUPTED, STOPPING};
use super::usage::one_of;

/// Find the best configuration within limits, and confirm it
#[derive(Clone, Debug, Args)]
#[command(mut_args(settings_args::with_lists))]
#[command(mut_arg("limit", |arg| arg.long_help(limit_help())))]
#[command(mut_arg("batch_timeout", |arg| arg.long_help(timeouts_help("up to the longest that the limits allow"))))]
#[command(mut_arg("strategy", |arg| arg.long_help(strategies_help(STRATEGIES))))]
#[command(mut_arg("spec", |arg| arg.help(SPEC_HELP).long_help(SPEC_HELP).hide_short_help(false)))]
#[command(mut_arg("sample", |arg| arg.hide(true)))]
#[command(mut_arg("verbose", |arg| arg.hide_short_help(true)))]
#[command(mut_arg("jobs", |arg| arg.hide_short_help(true)))]
#[command(mut_arg("repetitions", |arg| arg.help(repetitions_help()).hide_short_help(true)))]
#[command(mut_arg("seed", |arg| arg.help(description::SEED_HELP)))]
#[command(after_help = "Examples:
  bench-cli tune --source . --challenge 3e
  bench-cli tune --bin ./gossip --param fanout=1..=5 --node-args '{fanout}'")]
#[command(after_long_help = "Examples:
  bench-cli tune --source . --challenge 3e
  bench-cli tune
  bench-cli tune --limit 3d --strategy tree,hub --topology grid,line,tree4
  bench-cli tune --max-msgs-per-op 2 --max-latency 500ms --minimize max
  bench-cli tune --spec results/mine --name best
  bench-cli tune --limit 3e --engine maelstrom --node-count 9
  bench-cli tune --bin ./my-node --node-args '--wait {batch_timeout_ms}'
  bench-cli tune --for 10m --bin ./gossip --param k=1..=5 \\
      --param period=50ms,500ms --node-args '{k} {period_ms}'

A configuration has one value for each parameter. tune chooses among the values that you give. For numbers and \
durations, it also tries values in between. Settings other than the topology are not chosen: each combination of them \
gets its own search and result.

First, it runs a few values once. It drops configurations that miss a limit or are significantly worse than the best, \
repeats the others, and tries values around the best. The search ends with one configuration that meets the limits \
with room to spare. Additional runs on the engine of --engine then confirm that configuration. Their folders are \
check-1, check-2 and so on.

The search itself runs the bundled node in simulated time, unless it has --node-args or --node-env. It runs your own \
node on the engine of --engine, too. Such runs are slow, so it then repeats only the best configuration, and needs about \
15 runs for one parameter. With --source, the values in your code are measured too, and stay unless others are better.

Exit status: 0 if a configuration is confirmed for all settings; 1 if not, or if a run cannot be executed; 2 if the flags \
are wrong; 4 if none is confirmed and a run was killed undecided; 130 if it was interrupted.")]
pub struct TuneArgs {
    /// Minimize msgs, median or max
    ///
    /// These are msgs/op, the median latency and the max latency.
    #[arg(long, value_name = "WHAT", value_parser = one_of(&MINIMIZE), default_value = "msgs")]
    #[arg(hide_possible_values = true)]
    minimize: Metric,
    /// How long to search, such as 30m
    ///
    /// This time includes the runs that confirm the result. [default: no limit]
    #[arg(long = "for", value_name = "TIME", conflicts_with = "budget")]
    #[arg(value_parser = |text: &str| settings_args::positive(text, DefaultUnit::Seconds))]
    time: Option<Duration>,
    /// Maximum number of runs, including those that confirm the result [default: no limit]
    #[arg(long, value_name = "N", hide_short_help = true, value_parser = run_budget)]
    budget: Option<usize>,
    /// Print what would run, and run nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    description: DescriptionArgs,
    #[command(flatten)]
    runs: RunArgs,
    #[command(flatten)]
    build: BuildArgs,
    #[command(flatten)]
    place: OutputDirArgs,
    /// Replace an earlier search in the same folder
    ///
    /// Without it, the search is resumed.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    formats: FormatArgs,
    #[command(flatten)]
    plots: PlotsArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    settings: SettingsArgs,
}

/// The challenge whose limits apply by default.
const DEFAULT_LIMIT: &str = "3e";
/// The help of `--limit`.
fn limit_help() -> String {
    format!(
        "{} [default: that of --challenge or --spec, else {DEFAULT_LIMIT}]",
        limits::challenges()
    )
}

/// The help of `--spec`.
const SPEC_HELP: &str = "A sweep to start from, with its runs: its folder or sweep.toml";

/// The strategies that are searched by default.
const STRATEGIES: &str = "hub,direct";

/// The help of `--runs`.
fn repetitions_help() -> String {
    let [simulated, real] = [EngineKind::Simulated, EngineKind::Embedded].map(tune::check_runs);
    format!(
        "Minimum number of runs that confirm the result [default: that of --spec, else {simulated} of the bundled node in \
         simulated time, else {real}]"
    )
}

fn run_budget(text: &str) -> Result<usize, String> {
    count::<usize, MAX_RUNS>(text).map_err(|error| format!("{error}; for a time, use --for"))
}

/// The values of `--minimize`.
const MINIMIZE: [(&str, Metric); 6] = [
    ("msgs/op", Metric::MsgsPerOp),
    ("msgs", Metric::MsgsPerOp),
    ("median", Metric::P50),
    ("max", Metric::Max),
    ("messages", Metric::MsgsPerOp),
    ("latency", Metric::Max),
];

/// Searches for the best configuration, and prints it. Exits with 1 if none is confirmed.
pub fn run(args: &TuneArgs) -> anyhow::Result<ExitCode> {
    let directory = args.place.directory("tune", args.description.source())?;
    let (_lock, stored) = super::sweep::open_folder(&directory, !args.dry_run)?;
    description::build(
        &args.description.in_place_build_args(&args.build),
        args.dry_run,
        args.runs.verbosity.quiet,
    )?;
    let existing = if args.force {
        Existing::Replace
    } else {
        Existing::Resume
    };
    let (spec, node) = args.spec(&stored, existing)?;
    let commands = Commands::new(&directory, Vec::new());
    artifacts::ensure_no_foreign_files(&directory)?;
    let options = args.runs.options(
        &directory,
        existing,
        &args.description.engine,
        node,
        STOPPING,
    )?;
    let given = args.given_sweep(&directory)?;
    if args.dry_run {
        if let Some(given) = &given {
            outln!(
                "reuse: the runs of {} that have these settings and this build of the node",
                given.csv.display()
            );
        }
        for scenario in spec.scenarios() {
            print_heading(&scenario);
            print_outlook(&scenario.spec, &options)?;
        }
        outln!("nothing was done");
        return Ok(ExitCode::SUCCESS);
    }
    if !args.force && directory.join(CSV_FILE).exists() && !directory.join("check-1").exists() {
        let folder = bench_evidence::options::shell::path(&directory);
        errln!(
            "warning: tune adds its runs to those in {folder}; to keep a baseline as it is, use --spec {folder} and another --name"
        );
    }
    let mut screen = Screen::new(args.runs.detail())
        .in_rounds()
        .with_report(LiveReport::of_tune(&directory, &args.limits));
    if has_unknown_speed(&spec.sweep) {
        screen.await_measurement();
    }
    let mut watch = EarlyStopWatch::new(&spec.sweep, &options, &mut screen);
    watch.ensure_rows_are_usable(&stored)?;
    let searches = tune::run_each(stored, &spec, given.as_ref(), &options, &mut watch);
    if let Err(error) = &searches {
        watch.store_loss(error)?;
    }
    let (searches, mut stored) = searches?;
    let Searches { found, searched } = &searches;
    if !searched.stopped {
        stored = waves::adopt(stored, &searches, &spec, &options)?;
    }
    drop(screen);
    if args.force && given.is_some() {
        // `screen` was not notified that `--force` replaced the earlier search, so remove the stale reports
        // here.
        artifacts::remove(&directory)?;
    }
    if options.stop.current() != Stop::No {
        if directory.join(CSV_FILE).exists() {
            live::write(
                &stored,
                &stored.runs_in_brief()?,
                Today::UNCHANGED,
                &args.limits,
                false,
            )?;
        }
        errln!(
            "interrupted; finished runs are saved; to resume:\n  {}",
            commands.resume.render(Reader::User)
        );
        return Ok(ExitCode::from(INTERRUPTED));
    }
    let reports = Reports {
        directory: &directory,
        extent: Extent::Files,
        limits: &args.limits,
        formats: &args.formats,
        plots: args.plots.plots(),
        gate: None,
        fallback: None,
    };
    if let Some(rows) = reports.read_rows(searched, &stored) {
        let conclusions = &rows.fit_and_judge();
        reports
            .write_plots_and_files(&rows, conclusions)?
            .print_all();
        output::print_size(&stored, &searched.records, &options);
        output::print_failures(conclusions, &directory, args.runs.extent());
        let is_table = args.runs.extent() != Extent::Full && has_several_settings(conclusions);
        for (scenario, found) in found {
            if is_table {
                text::print_beside_table(scenario, found);
                continue;
            }
            print_heading(scenario);
            if scenario.flags.is_empty() {
                outln!();
            }
            print_run_counts(found, given.as_ref());
            print_answer(
                found,
                &scenario.spec,
                conclusions,
                &directory,
                args.runs.extent(),
            );
        }
        if is_table {
            output::answer::print(Ending::new(conclusions), conclusions, &directory);
        }
    }

    let runs = stored.runs_with_grid(Some(&searched.spec), &searched.records);
    let task = Task::Tune {
        has_recommendation: found.iter().all(|(_, found)| found.recommended.is_some()),
    };
    let status = exit_status(task, &conclude(&runs, View::new(&[spec.limits])));
    if status == gate::UNDECIDED && searched.records.iter().any(|run| run.is_undecided()) {
        gate::print_killed(&searched.records);
    }
    Ok(ExitCode::from(status))
}

/// Returns whether the duration of a run depends on the speed of the node program, as in simulated time.
fn has_unknown_speed(sweep: &SweepSpec) -> bool {
    sweep.backend() == Backend::Runner(ClockKind::Simulated)
}
