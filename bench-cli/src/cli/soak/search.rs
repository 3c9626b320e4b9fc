//! `bench-cli soak --bin`: searches for the run that breaks a program.

use std::io::IsTerminal as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::judge::Finding;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::usage::UsageError;
use bench_evidence::{errln, out, outln};
use bench_harness::plural::count;
use bench_harness::settings::{Latency, Settings};
use bench_runner::program::Unrunnable;
use bench_runner::runner::ExecutedRun;
use bench_test::flags::search_args::SearchArgs;
use bench_test::search::{
    Exploration, Explorer, FailedTrial, FirstFailure, RunGroup, SearchAnswer, SearchProgress,
    SearchStage, ShrunkFailure,
};
use bench_test::suite::{RunReport, SuiteObserver};
use indicatif::{ProgressBar, ProgressStyle};

use crate::cli::flags::cargo_workspace;
use crate::cli::test::ending::{self, Headline};
use crate::cli::test::text::{CHECKING_REPETITION, spinner};
use crate::cli::{STORE, container, gate, signals, usage};

/// The longest plan file that is also printed.
const MAX_PRINTED_LINES: usize = 40;

/// Searches for a run in which the node `bin` fails, and prints the smallest such run.
pub(super) fn run(args: &SearchArgs, bin: &Path) -> anyhow::Result<ExitCode> {
    cargo_workspace::ensure_no_member(Path::new(STORE))?;
    let explorer = args.explorer(bin)?;
    let (search, bin) = (&explorer.search, &explorer.search.node.bin);
    if let Some(problem) = Unrunnable::of_file(bin) {
        let advice =
            usage::advice(&bin.to_string_lossy(), &search.node.args).unwrap_or_else(|| {
                format!(
                    "--bin {} {problem}.\n  To fix it: {}",
                    bin.display(),
                    problem.remedy
                )
            });
        return Err(UsageError::new(advice).into());
    }
    args.warnings(search)
        .iter()
        .for_each(|warning| errln!("warning: {warning}"));
    let is_quiet = args.verbosity.quiet;
    if !is_quiet {
        print_subject(&explorer);
    }
    let style = ProgressStyle::with_template("runs: {pos}, {elapsed}{wide_msg}");
    let bar = if is_quiet {
        ProgressBar::hidden()
    } else {
        ProgressBar::no_length()
    };
    let bar = bar.with_style(style.expect("the template is well-formed"));
    bar.enable_steady_tick(Duration::from_millis(500));
    let started = Instant::now();
    let took = || node::durations::format(Duration::from_secs(started.elapsed().as_secs()));
    let ended = explorer.run(Path::new("."), &mut |progress| match progress {
        SearchProgress::Stage(SearchStage::Search) => bar.inc(1),
        SearchProgress::Stage(SearchStage::Reduce(failing)) => {
            bar.set_message(format!("; shrinking a failure: {}", size(failing)))
        }
        SearchProgress::Failed(number, report, tactics) => bar.suspend(|| {
            let lead = report
                .judgement
                .lead()
                .map(Finding::headline)
                .unwrap_or_default();
            outln!("Run {number} failed after {}: {lead}", took());
            args.without
                .iter()
                .for_each(|_| outln!("Its tactics: {}", tactics.join(" ")));
            ending::print_step("Rerun", &report.command().render(Reader::User));
        }),
        SearchProgress::RealTime(reason) => bar.suspend(|| {
            outln!("Searching in real time, since {reason}");
            outln!("That is slower, has no stalls or aimed faults, and a failure may not repeat.");
            container::advice(bin, search.node.source.as_ref())
                .iter()
                .for_each(|advice| out!("{advice}\n"));
        }),
    });
    bar.finish_and_clear();
    let exploration = ended.map_err(|error| match error {
        RunError::Launch { .. } if !error.is_runners() => UsageError::new(error.to_string()).into(),
        _ => anyhow::Error::from(error),
    })?;
    let mut is_interrupted = exploration.signal.is_some();
    match exploration.first.as_ref().zip(exploration.found.as_ref()) {
        None => print_account(&explorer, &exploration, &took(), is_quiet),
        Some((first, found)) if first.has_recurred == Some(true) => {
            is_interrupted = print_smallest(&explorer, &first.report, found, &took());
        }
        Some((first, _)) => print_first(first),
    }
    let answer = exploration.ledger.answer();
    if !is_interrupted {
        print_headline(&explorer, &answer, exploration.ledger.passed as usize);
    }
    Ok(match answer {
        _ if is_interrupted => ExitCode::from(signals::INTERRUPTED),
        SearchAnswer::Pass => ExitCode::SUCCESS,
        SearchAnswer::Fail | SearchAnswer::NothingJudged(_) => ExitCode::FAILURE,
        SearchAnswer::Undecided(_) => ExitCode::from(gate::UNDECIDED),
    })
}

/// Ends a search that has found no failure. A failure has the headline of its run.
fn print_headline(explorer: &Explorer, answer: &SearchAnswer, passed: usize) {
    let (result, reason) = match answer {
        SearchAnswer::Pass => ("passed", format!(" in {}", count(passed, "run"))),
        SearchAnswer::Undecided(why) | SearchAnswer::NothingJudged(why) => {
            ("undecided", format!(" – {why}"))
        }
        SearchAnswer::Fail => return,
    };
    // The search may have ended before its run with the challenge's own settings.
    let title = explorer.challenge.map_or("Search".to_owned(), |challenge| {
        format!("Search of challenge {}", challenge.name)
    });
    outln!();
    Headline {
        title,
        result,
        reason,
    }
    .print();
}

fn print_subject(explorer: &Explorer) {
    let settings = &explorer.search.settings;
    outln!(
        "Searching runs of {} with {}.",
        settings.workload,
        faults(explorer)
    );
    // The default is that of the challenges, which may be weaker than the default of `test`.
    if SettingDef::named("consistency_models")
        .is_some_and(|setting| setting.scope.includes(settings))
    {
        outln!(
            "They must be {}; --consistency-models demands another model.",
            settings.consistency_models
        );
    }
}

/// Says what a search without a failure has covered, and what it has not.
fn print_account(
    explorer: &Explorer,
    Exploration {
        ledger,
        coverage,
        untried,
        ..
    }: &Exploration,
    took: &str,
    is_quiet: bool,
) {
    outln!(
        "{} passed in {took}: {}.",
        count(ledger.passed as usize, "run"),
        tried(explorer)
    );
    print_tally(&ledger.warned, |runs, first| {
        format!("But in {runs}, {first}.")
    });
    print_tally(&ledger.partial, |runs, first| {
        format!("{runs} could be judged only in part. In the first, {first}.")
    });
    for tally in [&ledger.doubted, &ledger.unresolved] {
        print_tally(tally, |runs, first| {
            format!("{runs} could not be judged. In the first, {first}.")
        });
    }
    if is_quiet {
        return;
    }
    coverage.iter().for_each(|coverage| outln!("{coverage}"));
    if !untried.is_empty() {
        outln!("Not tried: {}.", untried.join("; "));
    }
}

/// Prints the `sentence` about the number of runs and their first finding, if there is one, and how to rerun it.
fn print_tally(tally: &RunGroup, sentence: impl Fn(String, String) -> String) {
    let Some(first) = tally.finding() else { return };
    outln!(
        "{}",
        sentence(count(tally.runs as usize, "run"), first.with_doubt())
    );
    tally
        .report
        .iter()
        .for_each(|report| ending::print_step("Rerun", &report.command().render(Reader::User)));
}

/// Explains a failure that could not be repeated, and so was not shrunk.
fn print_first(first: &FirstFailure) {
    outln!();
    print_explanation(&first.report);
    if first.has_recurred == Some(false) {
        outln!("\nWARN This failure did not repeat: the node depends on more than the seed.");
    }
    outln!();
    ending::print_failure(&first.report);
    ending::print_repetition(&first.report);
}

/// Executes the smallest failing run again for its files, and explains it. Returns whether a signal ended that.
fn print_smallest(
    explorer: &Explorer,
    first: &RunReport,
    found: &ShrunkFailure,
    took: &str,
) -> bool {
    let search = &explorer.search;
    if found.first.failure.can_shrink() && explorer.shrink_runs != Some(0) {
        outln!("\nThe smallest run found that fails in the same way, after {took}:");
        outln!(
            "{} (at first {})\n",
            size(&found.smallest),
            size(&found.first)
        );
    } else {
        outln!("\n{}\n", size(&found.first));
    }
    let mut printer = FailurePrinter {
        spinner: ProgressBar::hidden(),
    };
    let report = search
        .suite(&found.smallest, Path::new("."))
        .run(&mut printer);
    let run = &report.runs[0];
    if !has_failed(run) {
        print_explanation(first);
        outln!(
            "\nWARN This is the run as it was found. The last repetition did not fail: {}",
            run.sentence()
        );
        first.make_latest();
        print_ending(first);
        return run.signal.is_some();
    }
    if let Some(name) = explorer.challenge.map(|challenge| challenge.name)
        && let Some(latency) = slower(&found.smallest.trial.settings, &search.settings)
    {
        outln!(
            "\nChallenge {name} has {latency}, unlike this run; test --challenge {name} shows whether it fails, too."
        );
    }
    print_ending(run);
    run.signal.is_some()
}

fn has_failed(run: &RunReport) -> bool {
    !run.judgement.failures().is_empty()
}

fn print_ending(run: &RunReport) {
    match run.plan_text() {
        Some(plan) if !run.has_plan_file() => {
            out!("\nSave this plan as plan.txt:\n\n{plan}");
            outln!();
            ending::print_failure(run);
            ending::print_step(
                "Replay",
                &run.case
                    .replay_command(Path::new("plan.txt"))
                    .render(Reader::User),
            );
        }
        plan => {
            // The log of a CI job may be all that is left of the run.
            plan.iter()
                .filter(|plan| {
                    plan.lines().count() <= MAX_PRINTED_LINES && !std::io::stdout().is_terminal()
                })
                .for_each(|plan| out!("\n{plan}"));
            outln!();
            ending::print_failure(run);
            ending::print_repetition(run);
        }
    }
}

fn print_explanation(report: &RunReport) {
    if !report.explanation.is_empty() {
        outln!("{}", report.explanation);
    }
}

/// An observer that prints the explanation when the smallest failing run is repeated for the report.
struct FailurePrinter {
    spinner: ProgressBar,
}

impl SuiteObserver for FailurePrinter {
    fn clock_decided(&mut self, _config: &TestConfig, fallback: Option<&str>) {
        fallback.inspect(|reason| outln!("Nodes run in real time, since {reason}\n"));
    }

    fn run_judged(&mut self, report: &RunReport, _run: &ExecutedRun) {
        if has_failed(report) {
            print_explanation(report);
        }
        self.spinner = spinner(CHECKING_REPETITION);
    }

    fn run_finished(&mut self, _report: &RunReport) {
        self.spinner.finish_and_clear();
    }
}

/// Describes the challenge's network latency if the run's network is slower than the challenge's or can
/// reorder messages. Returns `None` otherwise.
fn slower(run: &Settings, challenge: &Settings) -> Option<String> {
    let (own, Latency { mean, distribution }) = (run.latency, challenge.latency);
    let is_slower = own.mean > mean || own.distribution != distribution && !own.mean.is_zero();
    is_slower.then(|| format!("a {distribution} latency of {} ms", mean.as_millis()))
}

/// Describes the faults that the search may inject.
fn faults(explorer: &Explorer) -> String {
    let settings = &explorer.search.settings;
    let faults = Some(settings.nemesis.faults).filter(|faults| !faults.is_empty());
    let mut kinds: Vec<String> = faults
        .map(|faults| faults.cell().replace('+', ", "))
        .into_iter()
        .collect();
    kinds.extend(explorer.has_clock_faults.then(|| "clock".to_owned()));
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

fn tried(explorer: &Explorer) -> String {
    format!(
        "up to {}, with {}",
        count(explorer.search.settings.node_count, "node"),
        faults(explorer)
    )
}

fn size(FailedTrial { trial, failure }: &FailedTrial) -> String {
    let mut parts = vec![count(trial.settings.node_count, "node")];
    // If the node crashed before the run's operations were counted, omit the counts instead of printing
    // zeros.
    if !failure.is_crash() || failure.operations > 0 {
        parts.extend([
            count(failure.operations, "operation"),
            count(failure.faults, "fault"),
        ]);
    }
    parts.extend((failure.stalls() > 0).then(|| count(failure.stalls(), "stall")));
    parts.extend(failure.is_crash().then(|| "a crash".to_owned()));
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::LatencyDistribution;

    use super::*;

    #[test]
    fn a_network_that_the_challenge_does_not_have_is_named() {
        let with = |ms, distribution| {
            let latency = Latency {
                mean: Duration::from_millis(ms),
                distribution,
            };
            Settings {
                latency,
                ..Settings::default()
            }
        };
        let [constant, uniform] = [LatencyDistribution::Constant, LatencyDistribution::Uniform];
        let none = "a constant latency of 0 ms";
        assert_eq!(
            slower(&with(10, uniform), &with(0, constant)).as_deref(),
            Some(none)
        );
        assert_eq!(slower(&with(0, constant), &with(100, constant)), None);
        assert!(slower(&with(10, uniform), &with(100, constant)).is_some());
    }
}
