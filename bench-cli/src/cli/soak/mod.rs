//! `bench-cli soak`: searches random simulated runs for faults of a node.

mod program;

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bench_harness::plural::count;
use bench_report::summary;
use bench_sweep::campaign::bundled_soak;
use bench_sweep::campaign::bundled_soak::{Case, CaseFailure, Passed};
use bench_sweep::spec::parameter::strategy;
use bench_sweep::stats::median::Spread;
use bench_test::options::durations::DefaultUnit;
use bench_test::options::setting_table::SettingDef;
use bench_test::options::settings_args::{SettingsArgs, positive};
use bench_test::output::sheet::Sheet;
use bench_test::{outln, parallel};
use clap::{Arg, ArgAction, Args};
use indicatif::{ProgressBar, ProgressStyle};
use node::StrategyKind;

pub use self::program::search_node;
use super::output;
use super::output::invocation;

/// Search for a run that breaks a node
///
/// Each run has other latencies and faults, and another order of threads.
#[derive(Clone, Debug, Args)]
#[command(
    mut_args(of_programs),
    after_help = "Examples:
  bench-cli soak --bin ./my-node -w kafka
  bench-cli soak --bin ./my-node --challenge 5b --for 1m
  bench-cli soak --bin ./my-node -w lin-kv --node-count 3 --nemesis kill,pause
  bench-cli soak --runs 1000 --strategy hub

soak reduces a failing run to a smaller one that fails in the same way, and prints the command that repeats it. Without \
--bin, it searches runs of the bundled node.

The runs have the faults that the node's challenge has. --nemesis, --loss and --duplication name others. The value of any \
other flag is the same in all runs.

Exit status: 0 if no run fails; 1 if one does; 2 if the flags are wrong; 130 if interrupted."
)]
pub struct SoakArgs {
    /// Program that runs as a node
    #[arg(long, value_name = "FILE", conflicts_with = "strategy")]
    bin: Option<PathBuf>,
    /// Challenge of Gossip Glomers that the node solves, such as 5b
    #[arg(long, value_name = "NAME", requires = "bin")]
    challenge: Option<String>,
    /// How long to search [default with --bin: 5m]
    #[arg(long = "for", value_name = "TIME", value_parser = |text: &str| positive(text, DefaultUnit::Seconds))]
    time: Option<Duration>,
    /// Number of runs [default: 10000 without --bin and --for]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Seed of the first run; each further run has the next one
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// Strategies of the bundled node to choose from [default: all]
    #[arg(long, value_name = "LIST", value_delimiter = ',', action = ArgAction::Set, value_parser = strategy)]
    strategy: Vec<StrategyKind>,
    /// Number of parallel runs [default: one per core]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    settings: SettingsArgs,
    /// Arguments of the node, after --
    #[arg(value_name = "NODE_ARGUMENTS", last = true, requires = "bin")]
    node_args: Vec<String>,
}

impl SoakArgs {
    fn jobs(&self) -> NonZeroUsize {
        self.jobs.unwrap_or_else(parallel::cores)
    }
}

/// The search chooses the settings of the bundled node, and those of other nodes that no flag gives.
fn of_programs(arg: Arg) -> Arg {
    match SettingDef::named(arg.get_id().as_str()) {
        Some(setting) => arg.help(setting.help).long_help(None).requires("bin"),
        None => arg,
    }
}

/// Runs the command; the exit status is 1 if a run failed.
///
/// # Errors
/// If a program cannot be searched.
pub fn run(args: &SoakArgs) -> anyhow::Result<ExitCode> {
    if let Some(bin) = &args.bin {
        return program::run(args, bin);
    }
    let strategies = if args.strategy.is_empty() { &StrategyKind::ALL[..] } else { &args.strategy };
    let started = Instant::now();
    let runs = args.runs.unwrap_or(if args.time.is_some() { u64::MAX } else { 10_000 });
    let numbers = args.seed..args.seed.saturating_add(runs);
    let style = ProgressStyle::with_template(match args.time {
        Some(_) => "runs: {pos}, {elapsed}",
        None => "{pos}/{len} runs [{wide_bar}] {elapsed} so far, {eta} left",
    });
    let bar = ProgressBar::new(runs).with_style(style.expect("the template is well-formed"));
    let (mut passed, mut failed) = (Vec::new(), None);
    bundled_soak::run(numbers, args.jobs().get(), strategies, |case, verdict| {
        bar.inc(1);
        match verdict {
            Ok(result) => passed.push((case.config.strategy, result)),
            Err(failure) => failed = Some((case, failure)),
        }
        failed.is_none() && args.time.is_none_or(|time| started.elapsed() < time)
    });
    bar.finish_and_clear();
    outln!("{}", table(&passed).text(0, output::width()));
    if let Some((case, failure)) = failed {
        report(&case, &failure);
        return Ok(ExitCode::FAILURE);
    }
    outln!("{} clean in {:.1} s", count(passed.len(), "run"), started.elapsed().as_secs_f64());
    Ok(ExitCode::SUCCESS)
}

fn table(passed: &[(StrategyKind, Passed)]) -> Sheet {
    let mut table =
        Sheet::new(&["strategy", "clean runs", "msgs/op (median, range)", "silent after (median, longest)"]);
    for strategy in StrategyKind::ALL {
        let of_strategy = || passed.iter().filter(|(of, _)| *of == strategy).map(|(_, result)| result);
        let messages = Spread::of(of_strategy().map(|result| result.msgs_per_op));
        let silence = Spread::of(of_strategy().map(|result| result.silent_after.as_secs_f64()));
        if let Some(silence) = silence {
            table.rows.push(vec![
                strategy.name().to_owned(),
                of_strategy().count().to_string(),
                summary::spread(messages, 2),
                format!("{:.1} s, {:.1} s", silence.median, silence.max),
            ]);
        }
    }
    table
}

fn report(case: &Case, failure: &CaseFailure) {
    outln!("run {} failed: {failure}", case.seed);
    outln!("  to repeat it: {}", invocation::as_typed(&case.command(), None));
    let began = Instant::now();
    let (reduced, failure) = bundled_soak::reduce(case, failure);
    if reduced != *case {
        let took = Duration::from_secs(began.elapsed().as_secs());
        outln!("reduced in {}: {failure}", humantime::format_duration(took));
        outln!("  to repeat it: {}", invocation::as_typed(&reduced.command(), None));
    }
}
