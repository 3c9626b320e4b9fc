//! The output of `bench-cli test` when stdout is not a terminal: Maelstrom's output, with explanations added.

use std::io::IsTerminal as _;
use std::path::Path;
use std::time::Duration;

use bench_analysis::published;
use bench_data::spec::Limits;
use bench_evidence::challenge::StageVerdict;
use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::page::SentMessages;
use bench_evidence::{out, outln};
use bench_harness::checker::Validity;
use bench_harness::results::Plots;
use bench_harness::settings::WorkloadKind;
use bench_report::formats::terminal::block::step_line;
use bench_report::plot;
use bench_runner::process::orphans;
use bench_runner::runner::{ExecutedRun, TestResult};
use bench_test::suite::roster::Roster;
use bench_test::suite::{RunReport, SuiteObserver, SuiteVerdict, TestCase, TestReport, TestSuite};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use super::ending::{self, Headline};
use super::{container_advice, with_address_notice};
use crate::cli::check::{self, CheckArgs};
use crate::cli::usage;

pub(in crate::cli) const CHECKING_REPETITION: &str = "Checking that the seed repeats this run";

/// Runs the suite, printing each run as it ends.
pub(super) fn run(suite: &TestSuite, roster: &Roster) -> TestReport {
    let mut printer = Printer {
        cases: suite.cases.len(),
        cases_left: 0,
        runs_left: 0,
        has_failure: roster.obstacles().next().is_some(),
        spinner: ProgressBar::hidden(),
    };
    let report = suite.run(&mut printer);
    // The verdict of a later challenge must not pass for that of the test.
    if let Some(failure) = report.failure()
        && report
            .runs
            .last()
            .is_some_and(|last| last.verdict == SuiteVerdict::Passed)
    {
        let others = report
            .runs
            .iter()
            .filter(|run| run.verdict != SuiteVerdict::Passed);
        let names: Vec<&str> = others.filter_map(|run| run.case.challenge_name()).collect();
        outln!();
        Headline {
            title: "Test".to_owned(),
            reason: format!(" in challenge {} above", names.join(", ")),
            ..Headline::of_run(failure)
        }
        .print();
    }
    report
}

struct Printer {
    cases: usize,
    /// The number of test cases that have not started yet.
    cases_left: usize,
    /// The number of runs of the current test case that have not started yet.
    runs_left: u64,
    /// Whether any run so far has not passed, or a challenge is not tested.
    has_failure: bool,
    spinner: ProgressBar,
}

impl SuiteObserver for Printer {
    fn case_started(&mut self, index: usize, case: &TestCase) {
        (self.cases_left, self.runs_left) = (self.cases - index - 1, case.count);
        if self.cases > 1
            && let Some((_, stage)) = case.challenge
        {
            outln!("Run {} of {}: {}", index + 1, self.cases, stage.flags());
        }
    }

    fn run_started(&mut self, config: &TestConfig) {
        self.runs_left -= 1;
        // Show a spinner, because a simulated run prints no log until it is certain that the run will not
        // fall back to real time.
        if config.clock == ClockKind::Simulated && !config.verbosity.shows_traffic() {
            self.spinner = spinner("Running");
        }
    }

    fn clock_decided(&mut self, config: &TestConfig, fallback: Option<&str>) {
        self.spinner.finish_and_clear();
        if let Some(reason) = fallback {
            outln!("Nodes run in real time, since {reason}");
            return container_advice(&config.node)
                .iter()
                .for_each(|advice| out!("{advice}\n"));
        }
        outln!(
            "Nodes run in simulated time, seed {}. With --real-time, they run in real time.",
            config.seed
        );
        with_address_notice(|notice| outln!("WARN {notice}"));
    }

    fn run_judged(&mut self, report: &RunReport, run: &ExecutedRun) {
        self.spinner.finish_and_clear();
        match &run.result {
            Ok(result) => print_results(report, result),
            Err(RunError::Interrupted(_)) => print_interrupted(run),
            Err(_) => {}
        }
        if report.verdict.blames_node() {
            self.spinner = spinner(CHECKING_REPETITION);
        }
    }

    fn run_finished(&mut self, report: &RunReport) {
        self.spinner.finish_and_clear();
        let is_last = is_last_of_challenge(report, self.runs_left);
        // Omit the advice if a sweep started this test, since the output then only goes to a log file.
        if let Some(advice) = soak_advice(report)
            && is_last
            && !orphans::is_marked()
        {
            out!("\n{advice}\n");
        }
        self.has_failure |= report.verdict != SuiteVerdict::Passed;
        let ends_challenge = is_last && report.case.challenge.is_some();
        if ends_challenge {
            print_challenge_notes(report);
        } else if adds_to_results(report) {
            outln!();
            Headline::of_run(report).print();
        }
        if report.verdict.blames_node() {
            outln!();
            ending::print_repetition(report);
        }
        // These are Maelstrom's last lines, which scripts look for.
        match report.verdict {
            SuiteVerdict::Passed if is_last && self.cases_left == 0 && !self.has_failure => {
                outln!("\n\nEverything looks good! ヽ(‘ー`)ノ");
            }
            SuiteVerdict::Invalid => outln!("\n\nAnalysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻"),
            SuiteVerdict::Unknown => {
                outln!("\n\nErrors occurred during analysis, but no anomalies found. ಠ~ಠ")
            }
            SuiteVerdict::Crashed
            | SuiteVerdict::NotStarted
            | SuiteVerdict::RunnerFailed
            | SuiteVerdict::Stale => {
                outln!("The run broke: {}", explanation(report));
            }
            SuiteVerdict::Passed | SuiteVerdict::ChallengeFailed | SuiteVerdict::Interrupted => {}
        }
        if ends_challenge
            && report.signal.is_none()
            && !matches!(
                report.verdict,
                SuiteVerdict::RunnerFailed | SuiteVerdict::Stale
            )
        {
            outln!();
            Headline::of_run(report).print();
        }
    }
}

/// Returns whether the verdict's sentence says something that Maelstrom's results and the explanation do not.
fn adds_to_results(report: &RunReport) -> bool {
    match report.verdict {
        SuiteVerdict::Passed => report.reservation().is_some(),
        SuiteVerdict::Invalid => {
            report.witnesses.is_empty() || report.validity != Some(Validity::Invalid)
        }
        SuiteVerdict::Unknown => report.validity != Some(Validity::Unknown),
        _ => false,
    }
}

/// Returns whether `report` is the last run of its challenge, or the last run of the test if there is no
/// challenge. A run that did not pass is always the last.
pub(super) fn is_last_of_challenge(report: &RunReport, runs_left: u64) -> bool {
    let is_last_stage = report
        .case
        .stage_number()
        .is_none_or(|(stage, stages)| stage == stages);
    report.verdict != SuiteVerdict::Passed || runs_left == 0 && is_last_stage
}

/// Suggests running `soak` after a test has passed in simulated time. Each simulated run tries only one
/// thread schedule, so it can miss race conditions.
pub(super) fn soak_advice(report: &RunReport) -> Option<String> {
    (report.verdict == SuiteVerdict::Passed && report.case.config.clock == ClockKind::Simulated)
        .then(|| {
            format!(
                "To search for races: {}",
                report.case.soak_command().render(Reader::User)
            )
        })
}

/// Returns the run's explanation. If `--bin` was given a whole command instead of a file, returns advice on
/// the correct flags instead.
pub(super) fn explanation(report: &RunReport) -> String {
    let node = &report.case.config.node;
    if report.verdict == SuiteVerdict::NotStarted
        && let Some(advice) = usage::advice(&node.bin.to_string_lossy(), &node.args)
    {
        return advice;
    }
    report.explanation.clone()
}

/// Shows a spinner on the terminal during work that prints nothing. The spinner disappears when it is
/// dropped.
pub(in crate::cli) fn spinner(message: &'static str) -> ProgressBar {
    let style =
        ProgressStyle::with_template("{msg}, {elapsed}").expect("the template is well-formed");
    let spinner = ProgressBar::no_length()
        .with_style(style)
        .with_finish(ProgressFinish::AndClear);
    if !spinner.is_hidden() {
        spinner.set_message(message);
        spinner.enable_steady_tick(Duration::from_millis(500));
    }
    spinner
}

/// Draws the plots of a run, and prints its results, explanation and warnings.
fn print_results(report: &RunReport, result: &TestResult) {
    draw_plots(report, result)
        .iter()
        .for_each(|warning| outln!("{warning}"));
    outln!("{}", result.results.compact());
    if !report.explanation.is_empty() {
        outln!("\n{}", report.explanation);
    }
    print_page(report);
    report
        .performance()
        .iter()
        .for_each(|text| outln!("\n{text}"));
    report
        .cause()
        .into_iter()
        .chain(report.other_causes())
        .for_each(|cause| outln!("\n{}", as_paragraph(cause)));
    for paragraph in traffic(result).iter().chain(&report.warnings) {
        outln!("\n{paragraph}");
    }
}

pub(in crate::cli) fn as_paragraph(text: &str) -> String {
    bench_evidence::output::wrap::message(text, bench_evidence::explain::width())
}

/// Draws the plots of a run whose files are kept. Returns a warning if that fails.
pub(super) fn draw_plots(report: &RunReport, result: &TestResult) -> Option<String> {
    let config = &report.case.config;
    if config.plots != Plots::Drawn {
        return None;
    }

    let directory = report.directory.as_ref()?;
    let error =
        plot::store::write(&result.history, config.settings.workload.name(), directory).err()?;
    Some(format!("WARN There are no plots of this run: {error:#}"))
}

/// Describes the most frequent messages of a broadcast that sends many.
pub(super) fn traffic(result: &TestResult) -> Option<String> {
    if result.history.workload() != WorkloadKind::Broadcast {
        return None;
    }

    let description = SentMessages::describe(&result.history, &result.journal);
    let description = description.trim_end();
    (!description.is_empty()).then(|| description.to_owned())
}

fn print_page(report: &RunReport) {
    // `outln!` would wrap the path at a space.
    page_line(report).iter().for_each(|line| out!("\n{line}\n"));
}

/// Returns the line that tells the user where `run.html` is. On a terminal, it uses the shorter, relative
/// path.
pub(super) fn page_line(report: &RunReport) -> Option<String> {
    let here = if std::io::stdout().is_terminal() {
        std::env::current_dir().ok()
    } else {
        None
    };
    Some(match report.page.as_ref()? {
        Ok(path) => {
            let relative: Option<&Path> = here.and_then(|here| path.strip_prefix(here).ok());
            step_line("Report", &relative.unwrap_or(path).to_string_lossy())
        }
        Err(error) => format!("WARN {error}"),
    })
}

fn print_interrupted(run: &ExecutedRun) {
    outln!(
        "Interrupted; the nodes were killed. The operations until then are checked without last reads:"
    );
    let args = CheckArgs {
        history: run.directory.clone().unwrap_or_default(),
        ..CheckArgs::default()
    };
    // Skip the check if a sweep started this test, because a sweep discards interrupted runs.
    if !orphans::is_marked()
        && let Err(error) = check::run(&args)
    {
        outln!("WARN {error:#}");
    }
    outln!("\nThe run was interrupted, so what seems lost may only have been on its way.");
}

/// Prints how a passed challenge ranks, and what it has not checked.
fn print_challenge_notes(report: &RunReport) {
    ranking(report)
        .iter()
        .chain(&unchecked_demand(report))
        .for_each(|note| outln!("{note}"));
    let has_verdict = report.signal.is_none()
        && !matches!(
            report.verdict,
            SuiteVerdict::RunnerFailed | SuiteVerdict::Stale
        );
    if let Some(name) = report.case.challenge_name()
        && has_verdict
        && report.verdict != SuiteVerdict::Passed
    {
        // Scripts look for this line.
        outln!("Challenge {name} is not passed.");
    }
}

/// Names what the text of a passed challenge demands beyond its run, with the command that checks it.
pub(super) fn unchecked_demand(report: &RunReport) -> Option<String> {
    let (challenge, _) = report.case.challenge?;
    (report.verdict == SuiteVerdict::Passed && challenge.demands_partitions()).then(|| {
        let check = match soak_advice(report) {
            Some(_) => "The search for races checks that too.".to_owned(),
            None => format!(
                "To check that:\n  {}",
                report.case.soak_command().render(Reader::User)
            ),
        };
        format!("The challenge also demands that no value is lost in a partition. {check}")
    })
}

/// Compares a passing run of challenge 3d or 3e with published solutions.
pub(super) fn ranking(report: &RunReport) -> Option<String> {
    let verdict = report
        .challenge
        .as_ref()
        .filter(|verdict| verdict.is_passed())?;
    let StageVerdict::Efficiency { msgs_per_op, .. } = verdict.outcome else {
        return None;
    };
    Some(published::compared(
        &verdict.challenge.name.parse::<Limits>().ok()?,
        msgs_per_op,
    ))
}
