//! A test as text: Maelstrom's output, with explanations added.

use std::path::Path;
use std::time::Duration;

use bench_harness::results::Plots;
use bench_harness::settings::WorkloadKind;
use bench_report::plot;
use bench_sweep::analysis::published;
use bench_sweep::spec::Limits;
use bench_test::challenge::{ChallengeOutcome, ChallengeVerdict};
use bench_test::explain::problems;
use bench_test::options::engine::ClockKind;
use bench_test::output::terminal;
use bench_test::page::Traffic;
use bench_test::plan::{Observer, RunReport, TestCase, TestPlan, Verdict};
use bench_test::process::orphans;
use bench_test::runner::{ExecutedRun, RunError, TestConfig, TestResult};
use bench_test::{errln, outln};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use super::with_address_notice;
use crate::cli::check::{self, CheckArgs};
use crate::cli::output::invocation;
use crate::cli::usage;

pub(in crate::cli) const CHECKING_REPETITION: &str = "Checking that the seed repeats this run";

/// Runs the plan, printing each run as it ends. Returns the exit status.
pub(super) fn run(plan: &TestPlan) -> u8 {
    // A sweep has done this for all its runs.
    if !orphans::is_marked()
        && let Some(message) = orphans::end(Path::new("."))
    {
        errln!("{message}");
    }
    let report = plan.run(&mut Printer { cases: plan.cases.len(), spinner: ProgressBar::hidden() });
    if let Some(last) = report.runs.last() {
        print_challenge_verdict(last);
    }
    report.exit_status()
}

struct Printer {
    cases: usize,
    spinner: ProgressBar,
}

impl Observer for Printer {
    fn case_started(&mut self, index: usize, case: &TestCase) {
        if let Some((_, stage)) = case.challenge.filter(|_| self.cases > 1) {
            outln!("Run {} of {}: {}", index + 1, self.cases, stage.flags());
        }
    }

    fn run_started(&mut self, config: &TestConfig) {
        // The log of a simulated run is held back until its clock is certain.
        if config.clock == ClockKind::Simulated && !config.verbosity.shows_traffic() {
            self.spinner = spinner("Running");
        }
    }

    fn clock_decided(&mut self, config: &TestConfig, fallback: Option<&str>) {
        self.spinner.finish_and_clear();
        if let Some(reason) = fallback {
            return outln!("Nodes run in real time, since {reason}");
        }
        outln!("Nodes run in simulated time, seed {}. With --real-time, they run in real time.", config.seed);
        with_address_notice(|notice| outln!("WARN {notice}"));
    }

    fn run_judged(&mut self, report: &RunReport, run: &ExecutedRun) {
        self.spinner.finish_and_clear();
        match &run.result {
            Ok(result) => print_results(report, run, result),
            Err(RunError::Interrupted(_)) => print_interrupted(&run.spec),
            Err(_) => {}
        }
        if report.verdict.blames_node() {
            self.spinner = spinner(CHECKING_REPETITION);
        }
    }

    fn run_finished(&mut self, report: &RunReport) {
        self.spinner.finish_and_clear();
        let repeat = || outln!("\n{}", report.repeat_advice(&invocation::program()));
        let valid = || outln!("\n\nEverything looks good! ヽ(‘ー`)ノ");
        match report.verdict {
            Verdict::Passed => valid(),
            Verdict::ChallengeFailed => {
                valid();
                repeat();
            }
            Verdict::Invalid => {
                repeat();
                outln!("\n\nAnalysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻");
            }
            Verdict::Unknown => {
                repeat();
                outln!("\n\nErrors occurred during analysis, but no anomalies found. ಠ~ಠ");
            }
            Verdict::Crashed => {
                repeat();
                outln!("The run broke: {}", report.explanation);
            }
            Verdict::NotStarted => {
                let node = &report.case.config.node;
                let advice = usage::advice(&node.bin.to_string_lossy(), &node.args);
                outln!("The run broke: {}", advice.as_ref().unwrap_or(&report.explanation));
            }
            Verdict::RunnerFailed => outln!("The run broke: {}", report.explanation),
            Verdict::Interrupted => {}
        }
    }
}

/// Shows on a terminal that silent work is in progress, until the spinner is dropped.
pub(in crate::cli) fn spinner(message: &'static str) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg}, {elapsed}").expect("the template is well-formed");
    let spinner = ProgressBar::no_length().with_style(style).with_finish(ProgressFinish::AndClear);
    if !spinner.is_hidden() {
        spinner.set_message(message);
        spinner.enable_steady_tick(Duration::from_millis(500));
    }
    spinner
}

/// Draws the plots of a run, and prints its results, explanation and warnings.
fn print_results(report: &RunReport, run: &ExecutedRun, result: &TestResult) {
    let workload = run.spec.settings.workload;
    if run.spec.plots == Plots::Drawn
        && let Err(error) = plot::store::write(&result.history, workload.name(), &result.directory)
    {
        outln!("WARN There are no plots of this run: {error:#}");
    }
    outln!("{}", abridged(&result.results.pretty(), &result.directory));
    if !report.explanation.is_empty() {
        outln!("\n{}", report.explanation);
    }
    print_page(report);
    if workload == WorkloadKind::Broadcast {
        let traffic = Traffic::of(&result.history, &result.journal).in_words();
        if !traffic.is_empty() {
            outln!("\n{}", traffic.trim_end());
        }
    }
    for warning in problems::warnings(&run.spec, result, &run.measurements) {
        outln!("\n{warning}");
    }
}

pub(in crate::cli) fn print_page(report: &RunReport) {
    match &report.page {
        Some(Ok(path)) => outln!("\nMessage by message: {}", path.display()),
        Some(Err(error)) => outln!("\nWARN {error}"),
        None => {}
    }
}

/// Cuts the middle out of long results on a terminal. Pipes get them whole, as from Maelstrom.
fn abridged(results: &str, directory: &Path) -> String {
    const HEAD: usize = 40;
    const TAIL: usize = 5;
    let lines: Vec<&str> = results.lines().collect();
    if terminal::columns().is_none() || lines.len() <= HEAD + TAIL + 1 {
        return results.to_owned();
    }
    let (head, tail) = (lines[..HEAD].join("\n"), lines[lines.len() - TAIL..].join("\n"));
    let file = directory.join("results.edn");
    format!("{head}\n … {} more lines are in {}\n{tail}", lines.len() - HEAD - TAIL, file.display())
}

fn print_interrupted(config: &TestConfig) {
    outln!("Interrupted; the nodes were killed. The operations until then are checked without last reads:");
    let args = CheckArgs { history: config.directory.join("store/latest"), ..CheckArgs::default() };
    // A sweep discards its interrupted runs.
    if !orphans::is_marked()
        && let Err(error) = check::run(&args)
    {
        outln!("WARN {error:#}");
    }
    outln!("\nThe run was interrupted, so what seems lost may only have been on its way.");
}

fn print_challenge_verdict(report: &RunReport) {
    let Some((challenge, _)) = report.case.challenge else { return };
    if let Some(verdict) = &report.challenge {
        outln!("\n{verdict}");
        print_ranking(verdict);
    } else if report.signal.is_none()
        && (report.verdict.blames_node() || report.verdict == Verdict::NotStarted)
    {
        outln!("\nChallenge {} is not passed.", challenge.name);
    }
}

/// Compares a passing run of 3d or 3e with published solutions.
fn print_ranking(verdict: &ChallengeVerdict) {
    if let ChallengeOutcome::Efficiency { msgs_per_op, .. } = verdict.outcome
        && verdict.is_passed()
        && let Ok(limits) = verdict.challenge.name.parse::<Limits>()
    {
        outln!("{}", published::compared(&limits, msgs_per_op));
    }
}
