//! `bench-cli simulate`: one run in simulated time, with its history.

use std::cell::LazyCell;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use bench_data::record::StableLatencies;
use bench_data::spec::parameter::strategy;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::durations::{DefaultUnit, parse_duration};
use bench_evidence::options::size_limits::{ensure_size_can_run, ensure_strategy_can_run};
use bench_evidence::options::usage::UsageError;
use bench_evidence::output::wrap;
use bench_evidence::page::{FILE, Highlights, RunPage, SentMessages};
use bench_evidence::store::space;
use bench_evidence::{out, outln};
use bench_harness::checker::Validity;
use bench_harness::plural::count;
use bench_harness::settings::Settings;
use bench_harness::{checker, history, results};
use bench_sweep::campaign::bundled_soak::{Case, CaseFailure};
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::engine::in_process::{SimulatedRun, Storage};
use bench_test::flags::settings_args::SettingsArgs;
use clap::Args;
use node::StrategyKind;

use super::flags::cargo_workspace::ensure_no_member;
use super::flags::no_effect;
use super::output::{artifacts, prose_width};

/// The names of the files written into `--out`.
const HISTORY: &str = "history.edn";
const RESULTS: &str = "results.edn";

/// Run the bundled node once in simulated time
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:
  bench-cli simulate --strategy tree --batch-timeout 200ms --seed 7
  bench-cli simulate --nemesis partition --loss 0.05 --out /tmp/run
  bench-cli simulate --nemesis kill,pause --nemesis-interval 2s --check

Exit status: 0 if the run passed; 1 if it or --check failed, or if the run cannot be executed; 2 if it is undecided, or \
if the flags are wrong.")]
pub struct SimulateArgs {
    /// The node's strategy: tree, hub, direct or gossip
    #[arg(long, value_name = "NAME", default_value = "hub", value_parser = strategy)]
    strategy: StrategyKind,
    /// The node's batch timeout
    #[arg(long, value_name = "TIME", default_value = "300ms")]
    #[arg(value_parser = |text: &str| parse_duration(text, DefaultUnit::Milliseconds))]
    batch_timeout: Duration,
    /// Seed of all random choices; equal seeds give equal histories
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// Let killed nodes forget everything, as the bundled node does without --data-dir
    #[arg(long)]
    no_log: bool,
    /// Output folder for history.edn, results.edn and run.html, which shows the messages
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Print the results as EDN instead of a summary
    #[arg(long)]
    edn: bool,
    /// Replace the files of an earlier run in the same folder
    #[arg(long, requires = "out")]
    force: bool,
    /// Also check that every final read has every value, that nodes fall silent, and that messages are few
    /// (as soak does)
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    settings: SettingsArgs,
}

impl SimulateArgs {
    /// Builds the simulation that the flags describe.
    fn case(&self) -> anyhow::Result<Case> {
        let config = node::Config {
            strategy: self.strategy,
            batch_timeout: self.batch_timeout,
        };
        let storage = if self.no_log {
            Storage::Memory
        } else {
            Storage::Log
        };
        let settings = self.settings.applied_to(Settings::default())?;
        ensure_size_can_run(&settings, None)
            .and(ensure_strategy_can_run(self.strategy, &settings))
            .map_err(|error| UsageError::new(error.0))?;
        Ok(Case {
            settings,
            config,
            storage,
            seed: self.seed,
            budget: None,
        })
    }
}

/// Simulates one run. Exits as Maelstrom does (0 valid, 1 invalid, 2 unknown), or with 1 if `--check` fails.
pub fn run(args: &SimulateArgs) -> anyhow::Result<ExitCode> {
    if !args.force
        && let Some(out) = &args.out
    {
        ensure_no_earlier_run(out)?;
    }
    args.out.as_deref().map_or(Ok(()), ensure_no_member)?;
    let case = args.case()?;
    if let Some(out) = &args.out {
        space::ensure_room(space::estimated_size(&case.settings, None), out)?;
    }
    no_effect::of_settings(&args.settings, std::slice::from_ref(&case.settings));
    anyhow::ensure!(
        !case.settings.nemesis.faults.has_power_loss(),
        UsageError::new(format!(
            "--nemesis power needs a node with files; use {}",
            CommandLine::new("test")
                .with("--bin", "glomers-node")
                .render(Reader::User)
        ))
    );
    if args.no_log
        && !case
            .settings
            .nemesis
            .faults
            .contains(bench_harness::settings::Fault::Kill)
    {
        no_effect::warn("--no-log", "without --nemesis kill");
    }
    // Runs are deterministic, so `check` and `simulate` see the same run.
    let checked = if args.check {
        case.check().map(|_| ())
    } else {
        Ok(())
    };
    if let Err(failure @ CaseFailure::Panicked(_)) = checked {
        bail!("{failure}");
    }
    // Only run.html needs the message journal, so record it only with --out.
    let finished = case.simulate(args.out.is_some())?;
    let results = LazyCell::new(|| {
        results::results(
            &finished.history,
            finished.counts,
            &finished.report,
            results::Plots::Skipped,
        )
        .pretty()
    });
    if let Some(out) = &args.out {
        let mut history = Vec::new();
        history::file::write_edn(&finished.history, &mut history)?;
        let sent = finished
            .journal
            .as_ref()
            .map(|journal| SentMessages::of(&finished.history, journal));
        let page = RunPage {
            title: &case.command().render(Reader::Anyone),
            validity: finished.report.validity(),
            history: &finished.history,
            stories: &finished.report.workload.stories,
            sent: sent.as_ref(),
            problems: "",
        };
        artifacts::write(
            out,
            [(HISTORY, history.as_slice()), (RESULTS, results.as_bytes())],
        )?;
        // Remove any explanation that an earlier, failed run left in the folder.
        let explanation = out.join(bench_evidence::explain::EXPLANATION_FILE);
        if let Err(error) = std::fs::remove_file(&explanation)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            log::debug!("{} is not removed: {error}", explanation.display());
        }
        artifacts::write(out, page.files(page.verdict(), Highlights::default()))?;
    }
    if args.edn {
        outln!("{}", *results);
    } else {
        out!("{}", summary(&case, &finished));
        if let Some(out) = &args.out {
            outln!(
                "wrote {HISTORY}, {RESULTS} and {} into {}",
                FILE,
                out.display()
            );
        }
    }
    if let Err(failure) = checked {
        bail!("{failure}");
    }
    Ok(ExitCode::from(finished.report.validity().exit_status()))
}

/// Summarizes the run's verdict and metrics in a few lines.
fn summary(case: &Case, finished: &SimulatedRun) -> String {
    let Case {
        settings,
        config,
        seed,
        ..
    } = case;
    let metrics = finished.metrics(settings, Some(config.batch_timeout));
    let mut lines = vec![format!(
        "{}, batch timeout {} ms, {}, seed {seed}: {}",
        config.strategy.name(),
        config.batch_timeout.as_millis(),
        count(settings.node_count, "node"),
        match metrics.validity {
            Validity::Valid => "valid",
            Validity::Invalid => "invalid",
            Validity::Unknown => "unknown",
        }
    )];
    let number =
        |ratio: Option<f64>| ratio.map_or_else(|| "no".to_owned(), |ratio| format!("{ratio:.2}"));
    lines.push(format!(
        "  messages        {} per operation between nodes, {} with clients",
        number(metrics.msgs_per_op),
        number(metrics.msgs_per_op_all)
    ));
    lines.push(match metrics.stable {
        Some(StableLatencies {
            p50: Some(p50),
            p95: Some(p95),
            p99: Some(p99),
            max: Some(max),
            ..
        }) => {
            let [p50, p95, p99, max] = [p50, p95, p99, max].map(|latency| latency.as_millis());
            format!("  stable latency  median {p50} ms, p95 {p95} ms, p99 {p99} ms, max {max} ms")
        }
        _ => "  stable latency  none: no value became stable".to_owned(),
    });
    let shown = |count: Option<u64>| count.unwrap_or_default();
    lines.push(format!(
        "  operations      {}, {} failed for certain, {} with unknown outcome",
        shown(metrics.operations),
        shown(metrics.fail_count),
        shown(metrics.info_count)
    ));
    lines.push(format!(
        "  values          {} broadcast, {} stable, {} lost, {} never read",
        shown(metrics.attempt_count),
        shown(metrics.stable_count),
        shown(metrics.lost_count),
        shown(metrics.never_read_count)
    ));
    let missing = checker::missing_values(
        &finished.history,
        settings.client_count(),
        settings.node_count,
    );
    let missing = missing
        .map(|missing| wrap::wrapped(&format!("  missing         {missing}"), prose_width()));
    lines.join("\n") + "\n" + &missing.unwrap_or_default()
}

/// Fails if `folder` holds a sweep or an earlier run.
fn ensure_no_earlier_run(folder: &Path) -> anyhow::Result<()> {
    match [HISTORY, RESULTS, CSV_FILE]
        .into_iter()
        .find(|name| folder.join(name).exists())
    {
        None => Ok(()),
        Some(name) => bail!(
            "there is {} already; give another --out",
            folder.join(name).display()
        ),
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Faults, Nemesis};
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Probe {
        #[command(flatten)]
        simulate: SimulateArgs,
    }

    #[test]
    fn the_command_that_a_soak_prints_repeats_and_checks_its_case() {
        for number in 0..200 {
            let mut case = Case::draw(number, &StrategyKind::ALL);
            let command = case.command().render(Reader::Anyone);
            let words = command.split_whitespace().skip(1);
            let args = Probe::try_parse_from(words).unwrap().simulate;
            if case.settings.nemesis.faults.is_empty() {
                // Without faults, the command omits the other nemesis settings, so they revert to the
                // defaults.
                case.settings.nemesis = Nemesis {
                    faults: Faults::NONE,
                    ..args
                        .settings
                        .applied_to(Settings::default())
                        .unwrap()
                        .nemesis
                };
            }
            assert_eq!(args.case().unwrap(), case, "{command}");
            assert!(args.check);
        }
    }
}
