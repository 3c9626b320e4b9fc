//! `bench-cli soak`: searches simulated runs for one that breaks a node.

mod search;

use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bench_data::spec::parameter::strategy;
use bench_data::stats::median::Spread;
use bench_evidence::options::command_line::Reader;
use bench_evidence::outln;
use bench_evidence::output::sheet::Sheet;
use bench_harness::plural::count;
use bench_report::tables::cells;
use bench_sweep::campaign::bundled_soak;
use bench_sweep::campaign::bundled_soak::{Case, CaseFailure, Passed};
use bench_test::flags::search_args::SearchArgs;
use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use node::StrategyKind;

use super::output;

/// Search for a run that breaks a node
///
/// Runs differ in their latencies, faults and thread schedules.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli soak --bin ./my-node -w kafka
  bench-cli soak --bin ./my-node --challenge 5b --for 1m
  bench-cli soak --bin ./my-node -w lin-kv --node-count 3 --nemesis kill,pause
  bench-cli soak --runs 1000 --strategy hub

soak reduces a failing run to a smaller one that fails in the same way, and prints the command that repeats it. Without \
--bin or --source, it searches runs of the bundled node.

The runs have the faults that the node's challenge has. --nemesis, --loss and --duplication name others. The value of any \
other flag is the same in all runs.

Exit status: 0 if all runs passed; 1 if one failed, or none can be judged; 2 if the flags are wrong, or --bin cannot be run; \
4 if it is undecided; 130 if interrupted.")]
pub struct SoakArgs {
    /// Strategies of the bundled node to choose from [default: all]
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = strategy)]
    #[arg(conflicts_with = "program", display_order = 100)]
    strategy: Vec<StrategyKind>,
    #[command(flatten)]
    search: SearchArgs,
}

/// Runs the command; the exit status is 1 if a run failed.
///
/// # Errors
/// If the flags are wrong, or the node cannot run in simulated time.
pub fn run(args: &SoakArgs) -> anyhow::Result<ExitCode> {
    let strategies = if args.strategy.is_empty() {
        &StrategyKind::ALL[..]
    } else {
        &args.strategy
    };
    args.search.prepare()?;
    match &args.search.bin {
        Some(bin) => search::run(&args.search, bin),
        None if args.search.has_source() => search::run(&args.search, Path::new("")),
        None => Ok(soak_bundled_node(&args.search, strategies)),
    }
}

fn soak_bundled_node(args: &SearchArgs, strategies: &[StrategyKind]) -> ExitCode {
    let started = Instant::now();
    let runs = args.runs.unwrap_or(if args.time.is_some() {
        u64::MAX
    } else {
        10_000
    });
    let numbers = args.seed..args.seed.saturating_add(runs);
    let style = ProgressStyle::with_template(match args.time {
        Some(_) => "runs: {pos}, {elapsed}",
        None => "{pos}/{len} runs [{wide_bar}] {elapsed} so far, {eta} left",
    });
    let bar = ProgressBar::new(runs).with_style(style.expect("the template is well-formed"));
    if args.verbosity.quiet {
        bar.set_draw_target(ProgressDrawTarget::hidden());
    }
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
    if !args.verbosity.quiet {
        outln!("{}", table(&passed).text(0, output::width()));
    }
    if let Some((case, failure)) = failed {
        report(&case, &failure);
        return ExitCode::FAILURE;
    }
    outln!(
        "{} passed in {:.1} s",
        count(passed.len(), "run"),
        started.elapsed().as_secs_f64()
    );
    ExitCode::SUCCESS
}

fn table(passed: &[(StrategyKind, Passed)]) -> Sheet {
    let mut table = Sheet::new(&[
        "strategy",
        "passed runs",
        "msgs/op (median, range)",
        "silent after (median, longest)",
    ]);
    for strategy in StrategyKind::ALL {
        let results: Vec<&Passed> = passed
            .iter()
            .filter(|(of, _)| *of == strategy)
            .map(|(_, result)| result)
            .collect();
        let messages = Spread::of(results.iter().map(|result| result.msgs_per_op));
        let silence = Spread::of(
            results
                .iter()
                .map(|result| result.silent_after.as_secs_f64()),
        );
        if let Some(silence) = silence {
            table.rows.push(vec![
                strategy.name().to_owned(),
                results.len().to_string(),
                cells::spread(messages, 2),
                format!("{:.1} s, {:.1} s", silence.median, silence.max),
            ]);
        }
    }
    table
}

fn report(case: &Case, failure: &CaseFailure) {
    outln!("run {} failed: {failure}", case.seed);
    outln!("  to repeat it: {}", case.command().render(Reader::User));
    let began = Instant::now();
    let (reduced, failure) = bundled_soak::reduce(case, failure);
    if reduced != *case {
        let took = Duration::from_secs(began.elapsed().as_secs());
        outln!("reduced in {}: {failure}", node::durations::format(took));
        outln!("  to repeat it: {}", reduced.command().render(Reader::User));
    }
}
