//! How `test` and `soak` end: with a headline and labelled steps, in the words and colours of a sweep's block.
//!
//! JSON, JUnit and `run.html` have [`RunReport::sentence`] instead, on whose words scripts rely.

use bench_evidence::challenge::StageVerdict;
use bench_evidence::judge::Cause;
use bench_evidence::options::command_line::Reader;
use bench_evidence::output::{terminal, wrap};
use bench_evidence::{out, outln};
use bench_report::formats::terminal::block::step_line;
use bench_test::suite::{RunReport, SuiteVerdict};

use super::text::page_line;
use crate::cli::output::answer::highlight;
use crate::cli::output::prose_width;

pub(in crate::cli) struct Headline {
    pub title: String,
    pub result: &'static str,
    /// Begins with a space or punctuation, unless it is empty.
    pub reason: String,
}

impl Headline {
    pub fn of_run(report: &RunReport) -> Headline {
        let title = report
            .case
            .challenge_name()
            .map_or("Test".to_owned(), |name| format!("Challenge {name}"));
        let misses_limits = report
            .judgement
            .failures()
            .iter()
            .all(|finding| finding.cause == Cause::Limits);
        let finding = format!(" – {}", report.headline);
        let (result, reason) = match report.verdict {
            SuiteVerdict::Passed => of_valid_run(report),
            SuiteVerdict::ChallengeFailed if misses_limits => (
                "missed",
                format!(" with {}{}", report.headline, report.deviation()),
            ),
            SuiteVerdict::ChallengeFailed | SuiteVerdict::Invalid | SuiteVerdict::Crashed => {
                ("failed", report.with_maelstroms_verdict(finding))
            }
            SuiteVerdict::Unknown => ("undecided", finding),
            SuiteVerdict::NotStarted | SuiteVerdict::RunnerFailed | SuiteVerdict::Stale => {
                ("no result", finding)
            }
            SuiteVerdict::Interrupted => ("interrupted", String::new()),
        };
        Headline {
            title,
            result,
            reason,
        }
    }

    /// Prints the headline, and returns its number of rows.
    pub fn print(&self) -> usize {
        let Headline {
            title,
            result,
            reason,
        } = self;
        let rows = wrap::to_width(
            &terminal::plain(&format!("{title}: {result}{reason}")),
            prose_width(),
        );
        let coloured =
            rows.join("\n")
                .replacen(result, &highlight(result, console::colors_enabled()), 1);
        terminal::styled_to_stdout(&(coloured + "\n"));
        rows.len()
    }
}

fn of_valid_run(report: &RunReport) -> (&'static str, String) {
    let outcome = report.challenge.as_ref().map(|verdict| &verdict.outcome);
    let (mut result, mut reason) = match outcome {
        Some(StageVerdict::Deviates(flags)) => (
            "valid",
            format!(
                ", but this run is not challenge {}, which has {flags}",
                report.case.challenge_name().unwrap_or_default()
            ),
        ),
        Some(StageVerdict::PassedWithoutMessages) => (
            "passed",
            ", although no node sent a message to another one".to_owned(),
        ),
        None if !report.warnings.is_empty() && report.reservation().is_none() => {
            ("passed", ", with warnings".to_owned())
        }
        _ => ("passed", String::new()),
    };

    let demands_partitions = report
        .case
        .challenge
        .is_some_and(|(challenge, _)| challenge.demands_partitions());
    if demands_partitions
        && !report
            .case
            .config
            .settings
            .nemesis
            .faults
            .cell()
            .contains("partition")
    {
        result = "within the limits";
        reason.insert_str(0, " (partitions not tested)");
    }
    if let Some(figures) = outcome.and_then(StageVerdict::figures) {
        reason += &format!(" with {figures}");
    }
    if let Some(finding) = report.reservation() {
        reason += &format!(", but {}", finding.sentence);
    }
    (result, reason)
}

/// Prints a command or a path on one line, so that it can be pasted.
pub(in crate::cli) fn print_step(label: &str, text: &str) {
    out!("{}\n", step_line(label, text));
}

/// Prints the headline of a run that has not passed, and the path of its page.
pub(in crate::cli) fn print_failure(report: &RunReport) {
    Headline::of_run(report).print();
    outln!();
    page_line(report).iter().for_each(|line| out!("{line}\n"));
}

/// Prints the command of a failed run. It is a replay only if a second run has had the same history.
pub(in crate::cli) fn print_repetition(report: &RunReport) {
    report
        .repetition_caveat()
        .iter()
        .for_each(|caveat| outln!("{caveat}"));
    let is_exact = report.repetition == Some(bench_runner::runner::Reproducibility::Exact);
    print_step(
        if is_exact { "Replay" } else { "Rerun" },
        &report.command().render(Reader::User),
    );
}
