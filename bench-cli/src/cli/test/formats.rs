//! Prints the results of `bench-cli test` as JSON lines or as a JUnit report.

use bench_evidence::config::TestConfig;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::usage::PROGRAM;
use bench_evidence::output::terminal;
use bench_evidence::{errln, out};
use bench_runner::runner::Reproducibility;
use bench_test::flags::test_args::EarlyExit;
use bench_test::suite::roster::{ProgramObstacle, Roster};
use bench_test::suite::{RunReport, SuiteObserver, SuiteVerdict, TestReport, TestSuite};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus};
use serde_json::{Value as Json, json};

use super::with_address_notice;

/// Runs the suite silently, then prints all runs in one format.
pub(super) fn run(
    mut suite: TestSuite,
    roster: &Roster,
    format: fn(&[RunReport], &Roster) -> String,
) -> TestReport {
    suite
        .cases
        .iter_mut()
        .for_each(|case| case.config.verbosity.silent = true);
    let report = suite.run(&mut Warnings);
    out!("{}", format(&report.runs, roster));
    report
}

/// Reports why no test has run, in one format, and on stderr for the job's log.
pub(super) fn print_early_exit(exit: &EarlyExit, format: fn(&EarlyExit) -> String) {
    errln!("{}", exit.text.trim_end());
    out!("{}", format(exit));
}

const NOT_RUN: &str = "No test has run.";

pub(super) fn json_of_early_exit(EarlyExit { text, status }: &EarlyExit) -> String {
    let fields = json!({ "passed": false, "exit_status": status, "fault": text.trim_end() });
    terminal::with_unicode_escapes(&json_line(NOT_RUN, &fields))
}

pub(super) fn junit_of_early_exit(exit: &EarlyExit) -> String {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    status
        .set_message(NOT_RUN)
        .set_description(terminal::plain(&exit.text).into_owned());

    let mut case = TestCase::new("set-up", status);
    case.set_classname(PROGRAM);
    junit_document([case])
}

/// An observer that prints warnings on stderr, since stdout is reserved for the machine-readable report.
struct Warnings;

impl SuiteObserver for Warnings {
    fn clock_decided(&mut self, _config: &TestConfig, fallback: Option<&str>) {
        if fallback.is_none() {
            with_address_notice(|notice| errln!("warning: {notice}"));
        }
    }

    fn run_finished(&mut self, report: &RunReport) {
        if let Some(Err(error)) = &report.page {
            errln!("warning: {error}");
        }
    }
}

pub(super) fn json_lines(runs: &[RunReport], roster: &Roster) -> String {
    let tested = runs
        .iter()
        .map(|run| json_line(&run.sentence(), &json(run)));
    let untested = roster.obstacles().map(|(challenge, obstacle)| {
        let fields = json!({
            "passed": false,
            "challenge": challenge,
            "exit_status": obstacle.exit_status(),
            "fault": obstacle.to_string(),
        });
        json_line(&obstacle.sentence(challenge), &fields)
    });
    terminal::with_unicode_escapes(&tested.chain(untested).collect::<String>())
}

fn json_line(verdict: &str, fields: &Json) -> String {
    // The keys of a `Json` object are sorted, so the verdict is spliced in to come first.
    format!(
        "{{\"verdict\":{},{}\n",
        json!(verdict),
        &fields.to_string()[1..]
    )
}

fn json(run: &RunReport) -> Json {
    let repeats = match run.repetition {
        Some(Reproducibility::Exact) => Some(true),
        Some(Reproducibility::Differs | Reproducibility::RealTime) => Some(false),
        Some(Reproducibility::Unchecked | Reproducibility::Interrupted(_)) | None => None,
    };
    json!({
        "passed": run.verdict == SuiteVerdict::Passed,
        "challenge": run.case.challenge_name(),
        "test": run.case.name,
        "seed": run.case.config.seed,
        "seconds": run.elapsed.as_secs_f64(),
        "exit_status": run.exit_status(),
        "fault": (!run.headline.is_empty()).then_some(&run.headline),
        "findings": run.judgement.findings(),
    "operations": run.witnesses,
        "explanation": run.explanation,
        "warnings": run.warnings,
        "directory": run.directory.as_ref().map(|path| path.display().to_string()),
        "repeat": run.command().render(Reader::Anyone),
        "repeats": repeats,
        "clock": run.case.config.clock.name(),
        "fallback": run.fallback,
    })
}

pub(super) fn junit(runs: &[RunReport], roster: &Roster) -> String {
    let untested = roster
        .obstacles()
        .map(|(challenge, obstacle)| untested_case(challenge, obstacle));
    junit_document(runs.iter().map(junit_case).chain(untested))
}

fn untested_case(challenge: &str, obstacle: &ProgramObstacle) -> TestCase {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    status.set_message(terminal::plain(&obstacle.sentence(challenge)).into_owned());

    let mut case = TestCase::new(format!("challenge {challenge}"), status);
    case.set_classname(PROGRAM);
    case
}

fn junit_case(run: &RunReport) -> TestCase {
    // Make control characters visible. The XML serializer would drop them, and they may be the very reason
    // why a reply is wrong.
    let plain = |text: &str| terminal::plain(text).into_owned();
    let mut status = TestCaseStatus::success();
    if run.verdict != SuiteVerdict::Passed {
        status = TestCaseStatus::non_success(NonSuccessKind::Failure);
        status.set_message(plain(&run.sentence()));
        status.set_description(plain(
            format!("{}\n\n{}", run.explanation, run.repeat_advice()).trim_start(),
        ));
    }
    let challenge = run
        .case
        .challenge_name()
        .map(|name| format!("challenge {name}, "))
        .unwrap_or_default();
    let name = format!(
        "{challenge}seed {}: {}",
        run.case.config.seed, run.case.name
    );
    let fallback = run
        .fallback
        .iter()
        .map(|reason| format!("Nodes ran in real time, since {reason}"));
    let lines: Vec<String> = [run.sentence()]
        .into_iter()
        .chain(fallback)
        .chain(run.warnings.clone())
        .collect();
    let mut case = TestCase::new(plain(&name), status);
    case.set_classname(PROGRAM)
        .set_time(run.elapsed)
        .set_system_out(plain(&lines.join("\n")));
    case
}

/// Serializes one test suite. Its element is the root, without `<testsuites>`, as users' scripts expect.
fn junit_document(cases: impl IntoIterator<Item = TestCase>) -> String {
    let mut suite = quick_junit::TestSuite::new(PROGRAM);
    suite.add_test_cases(cases);
    let mut report = Report::new(PROGRAM);
    report.add_test_suite(suite);
    let xml = report.to_string().expect("a string accepts any report");
    let start = xml.find("<testsuite ").expect("the report has a suite");
    let end = xml.rfind("</testsuites>").expect("the report is closed");
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}",
        &xml[start..end]
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn junit_escapes_what_nodes_wrote() {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
        status
            .set_message("n0 wrote \"</failure>\"")
            .set_description("a\u{1b}[0m & b\0");
        let xml = junit_document([TestCase::new("-w echo", status)]);
        assert!(
            xml.contains("message=\"n0 wrote &quot;&lt;/failure&gt;&quot;\">a &amp; b<"),
            "{xml}"
        );
        assert!(
            xml.contains("?>\n<testsuite name=\"bench-cli\" tests=\"1\""),
            "{xml}"
        );
        assert!(
            xml.contains("failures=\"1\"") && xml.ends_with("</testsuite>\n"),
            "{xml}"
        );
    }
}
