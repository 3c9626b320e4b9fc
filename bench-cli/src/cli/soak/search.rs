//! `bench-cli soak --bin`: searches for the run that breaks a program.

use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use bench_harness::plural::count;
use bench_harness::settings::{Latency, Settings};
use bench_test::challenge::maelstrom_defaults;
use bench_test::options::search_args::SearchArgs;
use bench_test::options::shell;
use bench_test::options::usage::differing_flags;
use bench_test::outln;
use bench_test::plan::{Observer, RunReport};
use bench_test::runner::{ExecutedRun, RunError, TestConfig};
use bench_test::search::{FailedTrial, Search, SearchResult, SearchStage, ShrunkFailure};
use indicatif::{ProgressBar, ProgressStyle};

use crate::cli::output::invocation;
use crate::cli::signals;
use crate::cli::test::text::{CHECKING_REPETITION, print_page, spinner};

/// Returns the arguments with which `test` executes some runs of the search's settings in real time.
fn real_time_arguments(settings: &Settings, bin: &Path, node_args: &[String]) -> String {
    let implied = Settings { workload: settings.workload, ..maelstrom_defaults() };
    let (workload, bin) = (settings.workload.to_string(), bin.display().to_string());
    let mut words =
        ["--real-time", "--test-count", "20", "--bin", &bin, "-w", &workload].map(str::to_owned).to_vec();
    words.extend(differing_flags(settings, &implied));
    words.extend((!node_args.is_empty()).then(|| "--".to_owned()));
    words.extend_from_slice(node_args);
    shell::join(&words)
}

/// Searches, and prints the smallest run that fails.
pub(super) fn run(args: &SearchArgs, bin: &Path) -> anyhow::Result<ExitCode> {
    let search = args.search(bin)?;
    outln!("Searching runs of {} with {}.", search.settings.workload, faults(&search.settings));
    let style = ProgressStyle::with_template("runs: {pos}, {elapsed}{wide_msg}");
    let bar = ProgressBar::no_length().with_style(style.expect("the template is well-formed"));
    let started = Instant::now();
    let ended = search.run(&mut |step| match step {
        SearchStage::Search => bar.inc(1),
        SearchStage::Reduce(failing) => {
            bar.set_message(format!("; one fails, making it smaller: {}", size(failing.failure.operations)));
        }
    });
    bar.finish_and_clear();
    let SearchResult { passed, unsteady, found, signal } = ended.map_err(|error| match error {
        RunError::NotSimulated(_) => anyhow!(
            "{error}\nA search needs many runs. To try some in real time: bench-cli test {}",
            real_time_arguments(&search.settings, bin, &search.node.args)
        ),
        _ => error.into(),
    })?;
    if unsteady > 0 {
        outln!(
            "WARN {} failed, and passed when repeated: the node depends on more than the seed.",
            count(unsteady as usize, "run")
        );
    }
    let took = humantime::format_duration(Duration::from_secs(started.elapsed().as_secs()));
    let Some(found) = found else {
        outln!("{} passed in {took}: {}.", count(passed as usize, "run"), tried(&search));
        return Ok(signal.map_or(ExitCode::SUCCESS, |_| ExitCode::from(signals::INTERRUPTED)));
    };
    outln!(
        "Run {} failed. The smallest run found that fails in the same way, after {took}:",
        passed + unsteady + 1
    );
    outln!("{}\n", sizes(&found));
    let mut printer = FailurePrinter { found: &found, spinner: ProgressBar::hidden() };
    let report = search.plan(&found.smallest, Path::new(".")).run(&mut printer);
    if let Some(name) = &args.challenge
        && let Some(latency) = slower(&found.smallest.trial.settings, &search.settings)
    {
        outln!(
            "\nChallenge {name} has {latency}, unlike this run; test --challenge {name} shows whether it fails, too."
        );
    }
    let run = &report.runs[0];
    outln!("\n{}", run.repeat_advice(&invocation::program()));
    Ok(run.signal.map_or(ExitCode::FAILURE, |_| ExitCode::from(signals::INTERRUPTED)))
}

/// Prints the final run of the smallest failing trial.
struct FailurePrinter<'a> {
    found: &'a ShrunkFailure,
    spinner: ProgressBar,
}

impl Observer for FailurePrinter<'_> {
    fn clock_decided(&mut self, _config: &TestConfig, fallback: Option<&str>) {
        fallback.inspect(|reason| outln!("Nodes run in real time, since {reason}\n"));
    }

    fn run_judged(&mut self, report: &RunReport, run: &ExecutedRun) {
        outln!("{}", report.explanation);
        print_page(report);
        if !self.found.is_like_run(&run.result) {
            outln!("\nWARN This run failed twice, and then passed: the node depends on more than the seed.");
        }
        self.spinner = spinner(CHECKING_REPETITION);
    }

    fn run_finished(&mut self, _report: &RunReport) {
        self.spinner.finish_and_clear();
    }
}

/// Describes the challenge's latency if the run's network is slower, or can reorder messages.
fn slower(run: &Settings, challenge: &Settings) -> Option<String> {
    let (own, Latency { mean, distribution }) = (run.latency, challenge.latency);
    let is_slower = own.mean > mean || own.distribution != distribution && !own.mean.is_zero();
    is_slower.then(|| format!("a {distribution} latency of {} ms", mean.as_millis()))
}

/// Describes the faults that the search may inject.
fn faults(settings: &Settings) -> String {
    let mut kinds: Vec<String> = settings.nemesis.faults.kinds().map(|kind| kind.name().to_owned()).collect();
    let messages = settings.message_faults;
    for (part, name) in [(messages.loss, "lost"), (messages.duplication, "repeated")] {
        if part > 0.0 {
            kinds.push(format!("{} % of messages {name}", part * 100.0));
        }
    }
    match kinds.is_empty() {
        true => "no faults (add some with --nemesis)".to_owned(),
        false => format!("these faults: {}", kinds.join(", ")),
    }
}

fn tried(search: &Search) -> String {
    format!("up to {}, with {}", count(search.settings.node_count, "node"), faults(&search.settings))
}

fn size(operations: usize) -> String {
    count(operations, "operation")
}

/// Describes the size of the failing run after and before shrinking.
fn sizes(found: &ShrunkFailure) -> String {
    let words = |failing: &FailedTrial| {
        let nodes = count(failing.trial.settings.node_count, "node");
        // A crash ends the run before its operations are counted.
        if failing.failure.is_crash() {
            return format!("{nodes}, a crash");
        }
        format!("{nodes}, {}, {}", size(failing.failure.operations), count(failing.failure.faults, "fault"))
    };
    format!("{} (at first {})", words(&found.smallest), words(&found.first))
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::LatencyDistribution;

    use super::*;

    #[test]
    fn a_network_that_the_challenge_does_not_have_is_named() {
        let with = |ms, distribution| {
            let latency = Latency { mean: Duration::from_millis(ms), distribution };
            Settings { latency, ..Settings::default() }
        };
        let [constant, uniform] = [LatencyDistribution::Constant, LatencyDistribution::Uniform];
        let none = "a constant latency of 0 ms";
        assert_eq!(slower(&with(10, uniform), &with(0, constant)).as_deref(), Some(none));
        assert_eq!(slower(&with(0, constant), &with(100, constant)), None);
        assert!(slower(&with(10, uniform), &with(100, constant)).is_some());
    }
}
