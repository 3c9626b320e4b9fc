//! The brief output of `bench-cli test`, used on a terminal or with `--quiet`. It has the result,
//! and only what the user needs for the next step.

use bench_evidence::config::TestConfig;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::output::{terminal, wrap};
use bench_evidence::{out, outln};
use bench_harness::plural::count;
use bench_runner::runner::ExecutedRun;
use bench_test::suite::{RunReport, SuiteObserver, SuiteVerdict, TestCase, TestReport, TestSuite};
use indicatif::ProgressBar;

use super::ending::{self, Headline};
use super::text::{self, CHECKING_REPETITION, spinner};
use super::{container_advice, with_address_notice};
use crate::cli::check::{self, CheckArgs};

/// The maximum number of terminal rows that the output of a passing test should take up.
const MAX_ROWS: usize = 12;

/// Runs the suite, printing one verdict per challenge.
pub(super) fn run(mut suite: TestSuite, is_quiet: bool) -> TestReport {
    suite
        .cases
        .iter_mut()
        .for_each(|case| case.config.verbosity.silent = true);
    let mut printer = Printer {
        is_quiet,
        cases: suite.cases.len(),
        cases_left: 0,
        runs_left: 0,
        runs: 0,
        rows: 0,
        notes: Vec::new(),
        spinner: ProgressBar::hidden(),
    };
    suite.run(&mut printer)
}

struct Printer {
    is_quiet: bool,
    cases: usize,
    /// The number of test cases that have not started yet.
    cases_left: usize,
    /// The number of runs of the current test case that have not started yet.
    runs_left: u64,
    /// The number of runs of the current challenge so far.
    runs: usize,
    /// The number of terminal rows printed so far for challenges that passed.
    rows: usize,
    /// The warnings about the current challenge. They are held back until its verdict is printed.
    notes: Vec<String>,
    spinner: ProgressBar,
}

impl SuiteObserver for Printer {
    fn case_started(&mut self, index: usize, case: &TestCase) {
        (self.cases_left, self.runs_left) = (self.cases - index - 1, case.count);
    }

    fn run_started(&mut self, config: &TestConfig) {
        self.runs_left -= 1;
        self.runs += 1;
        if !config.verbosity.shows_traffic() {
            self.spinner = spinner("Running");
            self.spinner.set_message(format!(
                "Running {}, seed {}",
                config.settings.workload, config.seed
            ));
        }
    }

    fn run_judged(&mut self, report: &RunReport, run: &ExecutedRun) {
        let plot_warning = run
            .result
            .as_ref()
            .ok()
            .and_then(|result| text::draw_plots(report, result));
        self.spinner.finish_and_clear();
        let has_passed = report.verdict == SuiteVerdict::Passed;
        if !has_passed {
            // Drop the warnings of earlier runs, which the user could mistake for causes of this failure.
            self.notes.clear();
        }
        let mut notes = report.warnings.clone();
        notes.extend(
            report
                .fallback
                .iter()
                .map(|reason| format!("Nodes ran in real time, since {reason}")),
        );
        // The verdict's line has the reservation.
        let said = report
            .reservation()
            .map(|finding| finding.headline())
            .unwrap_or_default();
        notes.extend(has_passed.then(|| without_prefix(&report.explanation, &said).to_owned()));
        notes.extend(
            run.warning
                .iter()
                .map(|warning| format!("WARN {warning}"))
                .chain(plot_warning),
        );
        if report.case.config.clock == ClockKind::Simulated {
            with_address_notice(|notice| notes.push(format!("WARN {notice}")));
        }
        notes.retain(|note| !note.is_empty() && !self.notes.contains(note));
        self.notes.extend(notes);
        if !text::is_last_of_challenge(report, self.runs_left) {
            return;
        }
        if has_passed {
            self.print_pass(report, run);
        } else {
            self.print_failure(report, run);
        }
        self.runs = 0;
        self.notes.clear();
        if report.verdict.blames_node() {
            self.spinner = spinner(CHECKING_REPETITION);
        }
    }

    fn run_finished(&mut self, report: &RunReport) {
        self.spinner.finish_and_clear();
        if report.verdict.blames_node() {
            ending::print_repetition(report);
            if self.cases_left > 0 {
                outln!();
            }
        }
    }
}

impl Printer {
    fn print_pass(&mut self, report: &RunReport, run: &ExecutedRun) {
        let screen = Screen {
            columns: terminal::columns().unwrap_or(usize::MAX),
        };
        self.rows += Headline::of_run(report).print();
        let mut lines = Vec::new();
        if !self.is_quiet
            && let Some(text) = report.performance()
        {
            lines.extend(screen.wrapped(text));
        }
        let mut footer = Vec::new();
        if !self.is_quiet && self.cases_left == 0 {
            self.notes.extend(
                text::ranking(report)
                    .into_iter()
                    .chain(text::unchecked_demand(report)),
            );
            footer.extend(
                self.container_advice(report)
                    .iter()
                    .flat_map(|advice| advice.lines())
                    .map(|line| terminal::plain(line).into_owned()),
            );
            footer.extend(screen.wrapped(&self.summary(report, run)));
            // Do not wrap the path and the command, so that the user can copy them.
            footer.extend(
                text::page_line(report)
                    .into_iter()
                    .chain(text::soak_advice(report)),
            );
        }
        let notes = self
            .notes
            .iter()
            .flat_map(|note| screen.wrapped(note))
            .filter(|line| !line.is_empty());
        let room = MAX_ROWS.saturating_sub(self.rows + screen.rows(&lines) + screen.rows(&footer));
        let notes: Vec<String> = notes.collect();
        lines.extend(if terminal::columns().is_some() {
            screen.cut(notes, room)
        } else {
            notes
        });
        lines.extend(footer);
        self.rows += screen.rows(&lines);
        lines.iter().for_each(|line| out!("{line}\n"));
    }

    /// Describes the last run: its size, clock and seed.
    fn summary(&self, report: &RunReport, run: &ExecutedRun) -> String {
        let TestConfig {
            settings,
            clock,
            seed,
            ..
        } = &report.case.config;
        let runs = if self.runs > 1 {
            format!("{} runs; the last: ", self.runs)
        } else {
            String::new()
        };
        format!(
            "{runs}{}, {}, {}, {} time, seed {seed}",
            settings.workload,
            count(settings.node_count, "node"),
            count(run.measurements.operations as usize, "operation"),
            clock.name()
        )
    }

    /// Prints the evidence, and then the headline, which a long explanation must not push off the screen.
    fn print_failure(&self, report: &RunReport, run: &ExecutedRun) {
        if report.verdict == SuiteVerdict::Interrupted {
            Headline::of_run(report).print();
            return print_interrupted(run);
        }

        let mut paragraphs = Vec::from_iter(report.performance().map(str::to_owned));
        let explanation = text::explanation(report);
        if !without_prefix(&explanation, &report.headline).is_empty() {
            paragraphs.push(explanation);
        }
        paragraphs.extend(self.notes.iter().cloned());
        if !self.is_quiet
            && let Ok(result) = &run.result
        {
            paragraphs.extend(text::traffic(result));
        }
        paragraphs.extend(report.cause().map(text::as_paragraph));
        for paragraph in paragraphs {
            outln!("{paragraph}");
            outln!();
        }
        self.container_advice(report)
            .iter()
            .for_each(|advice| out!("{advice}\n\n"));
        ending::print_failure(report);
    }

    fn container_advice(&self, report: &RunReport) -> Option<String> {
        let is_useful = report.fallback.is_some()
            && !self.is_quiet
            && report.verdict != SuiteVerdict::NotStarted;
        is_useful.then(|| container_advice(&report.case.config.node))?
    }
}

fn print_interrupted(run: &ExecutedRun) {
    let args = CheckArgs {
        history: run.directory.clone().unwrap_or_default(),
        ..CheckArgs::default()
    };
    match check::check(&args, false, |_| Ok(())) {
        Ok(0) => outln!("The operations until then are valid."),
        Ok(_) => outln!(
            "\nThe operations until then were checked without last reads, so what seems lost may only have been on \
             its way. For the results:\n  {}",
            CommandLine::new("check")
                .with_operand("store/latest")
                .render(Reader::User)
        ),
        Err(error) => outln!("WARN {error:#}"),
    }
}

/// Removes `headline` from the start of `text`, ignoring differences in line wrapping.
fn without_prefix<'a>(text: &'a str, headline: &str) -> &'a str {
    let rest = headline
        .split_whitespace()
        .try_fold(text, |rest, word| rest.trim_start().strip_prefix(word));
    // A crash's explanation goes on in the line of its headline.
    let rest = rest.and_then(|rest| {
        rest.strip_prefix('.')
            .map(str::trim_start)
            .or((rest.is_empty() || rest.starts_with('\n')).then_some(rest))
    });
    rest.map_or(text, |rest| rest.trim_start_matches('\n'))
}

/// Counts the terminal rows that text takes up, including the extra rows of lines that wrap.
#[derive(Clone, Copy)]
struct Screen {
    columns: usize,
}

impl Screen {
    fn wrapped(self, text: &str) -> Vec<String> {
        wrap::message(&terminal::plain(text), self.columns)
            .lines()
            .map(str::to_owned)
            .collect()
    }

    fn rows(self, lines: &[String]) -> usize {
        lines
            .iter()
            .map(|line| line.chars().count().div_ceil(self.columns).max(1))
            .sum()
    }

    /// Drops lines from the end until `lines` fits into `rows` terminal rows, and adds a hint on how to see
    /// the rest. The first line is always kept.
    fn cut(self, mut lines: Vec<String>, rows: usize) -> Vec<String> {
        if lines.len() > 1 && self.rows(&lines) > rows {
            while lines.len() > 1 && self.rows(&lines) >= rows {
                lines.pop();
            }
            lines.push("… to see the rest, add | cat to the command".to_owned());
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headline_is_not_said_twice() {
        assert_eq!(
            without_prefix("Lost a\n    value.\n  0.1 s", "Lost a value."),
            "  0.1 s"
        );
        assert_eq!(
            without_prefix("WARN x\n\nLost a value.", "Lost a value."),
            "WARN x\n\nLost a value."
        );
    }

    #[test]
    fn notes_are_cut_to_the_rows_that_are_left() {
        let screen = Screen { columns: 80 };
        let notes = vec!["x".repeat(100); 5];
        assert_eq!(screen.cut(notes.clone(), 10), notes);
        assert_eq!(screen.rows(&screen.cut(notes, 5)), 5);
    }
}
