//! The table that ends a test of several challenges with `--source`.

use bench_evidence::challenge::StageVerdict;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::terminal;
use bench_evidence::{out, outln};
use bench_test::suite::roster::{ProgramObstacle, Roster, RosterEntry};
use bench_test::suite::{RunReport, SuiteVerdict, TestReport};

use super::ending::Headline;

const HEADER: [&str; 3] = ["challenge", "program", "verdict"];

pub(super) fn print(roster: &Roster, report: &TestReport) {
    if roster.0.is_empty() {
        return;
    }
    if roster.obstacles().next().is_some() {
        outln!("\n{}", roster.describe_obstacles());
    }

    let mut sheet = Sheet::new(&HEADER);
    sheet.numbers = 0..0;
    for entry in &roster.0 {
        let program = entry
            .program
            .as_ref()
            .map_or("-".to_owned(), |path| path.display().to_string());
        sheet.rows.push(vec![
            entry.challenge.to_owned(),
            program,
            verdict(entry, report).to_owned(),
        ]);
    }
    out!(
        "\n{}\n",
        sheet.text(HEADER.len() - 1, terminal::columns().unwrap_or(usize::MAX))
    );
}

fn verdict(entry: &RosterEntry, report: &TestReport) -> &'static str {
    // A challenge stops at its first failure, so its last run decides.
    let last_run = report
        .runs
        .iter()
        .rfind(|run| run.case.challenge_name() == Some(entry.challenge));
    match (&entry.obstacle, last_run) {
        (Some(ProgramObstacle::NoProgram), _) => "not tested: no program fits",
        (Some(ProgramObstacle::SeveralPrograms(_)), _) => "not tested: several programs fit",
        (Some(ProgramObstacle::BuildFailed(_)), _) => "not tested: the build failed",
        (None, None) => "not tested",
        (None, Some(run)) => verdict_of_run(run),
    }
}

fn verdict_of_run(run: &RunReport) -> &'static str {
    let outcome = run.challenge.as_ref().map(|verdict| &verdict.outcome);
    match (run.verdict, outcome) {
        (SuiteVerdict::Passed, Some(StageVerdict::Deviates(_))) => "valid, but with other flags",
        (SuiteVerdict::Passed, Some(StageVerdict::PassedWithoutMessages)) => {
            "passed, with a warning"
        }
        (SuiteVerdict::Passed, _) if run.reservation().is_some() => "passed, with a warning",
        _ => Headline::of_run(run).result,
    }
}
