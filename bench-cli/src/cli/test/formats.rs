//! `--format json` and `--format junit`: what programs read of a test.

use std::time::Instant;

use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::WitnessOp;
use bench_harness::history::History;
use bench_test::options::engine::ClockKind;
use bench_test::options::usage::PROGRAM;
use bench_test::output::markup::escape;
use bench_test::page::FILE;
use bench_test::runner::{ExecutedRun, FAILED_STATUS, Repetition, RunError, TestConfig, TestResult};
use bench_test::{errln, out, outln, runner};
use clap::ValueEnum;
use serde_json::{Value as Json, json};

use super::{
    CRASHED, PlannedTest, command, explained, interrupted_status, repeat_advice, with_address_notice,
    write_page,
};

/// How a test prints its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum TestFormat {
    /// For people.
    Text,
    /// One JSON object for each run.
    Json,
    /// A report in the XML that CI servers read.
    Junit,
}

/// The result of one run.
#[derive(Default)]
struct Tested {
    name: String,
    seed: u64,
    seconds: f64,
    status: u8,
    /// What is wrong, in a line; empty if nothing is.
    fault: String,
    explanation: String,
    operations: Vec<Json>,
    directory: Option<String>,
    repeat: String,
    /// Whether `repeat` repeats the run; `None` for a run that passed.
    repetition: Option<Repetition>,
    clock: ClockKind,
    /// Why the run fell back to real time.
    fallback: Option<String>,
}

/// Executes tests until a run fails, and prints all results. Returns the exit status.
pub(super) fn print(tests: &[PlannedTest]) -> u8 {
    let mut all: Vec<Tested> = Vec::new();
    for (test, mut spec) in tests.iter().flat_map(|test| test.runs().map(move |spec| (test, spec))) {
        spec.verbosity.silent = true;
        let began = Instant::now();
        let run = runner::execute(&spec, &mut |fallback| {
            if fallback.is_none() {
                with_address_notice(|notice| errln!("warning: {notice}"));
            }
        });
        let mut tested = Tested::new(test, &run);
        match &run.result {
            Ok(finished) => tested.describe(test, &run.spec, finished),
            Err(RunError::Interrupted(signal)) => return 128 + signal.as_raw() as u8,
            Err(error) => {
                tested.status = if error.is_runners() { FAILED_STATUS } else { CRASHED };
                let folder = spec.directory.join("store/latest").canonicalize().ok();
                tested.directory =
                    folder.filter(|_| !error.is_runners()).map(|path| path.display().to_string());
                tested.explanation = error.to_string();
                tested.fault = tested.explanation.lines().next().unwrap_or_default().to_owned();
            }
        }
        tested.seconds = began.elapsed().as_secs_f64();
        let status = tested.status;
        tested.repetition = (status != 0).then(|| run.check_repetition());
        if let Some(status) = tested.repetition.and_then(interrupted_status) {
            return status;
        }
        all.push(tested);
        if status != 0 {
            break;
        }
    }
    if tests.iter().any(|test| test.format == TestFormat::Json) {
        all.iter().for_each(|tested| outln!("{}", tested.json()));
    } else {
        out!("{}", junit(&all));
    }
    all.last().map_or(0, |tested| tested.status)
}

impl Tested {
    fn new(test: &PlannedTest, run: &ExecutedRun) -> Tested {
        let words: Vec<_> = test.arguments.iter().map(|word| word.to_string_lossy()).collect();
        Tested {
            name: words.join(" "),
            seed: run.spec.seed,
            repeat: command(&run.spec, PROGRAM),
            clock: run.spec.clock,
            fallback: run.fallback.clone(),
            ..Tested::default()
        }
    }

    fn describe(&mut self, test: &PlannedTest, spec: &TestConfig, finished: &TestResult) {
        // The results do not depend on the page.
        if let Err(error) = write_page(spec, finished) {
            log::warn!("{} cannot be written: {error}", FILE);
        }
        self.status = finished.validity.exit_status();
        self.explanation = explained(spec, finished);
        self.directory = Some(finished.directory.display().to_string());
        if let Some(story) = finished.stories.first() {
            self.fault.clone_from(&story.headline);
            self.operations =
                story.moments.iter().map(|moment| operation(&finished.history, moment)).collect();
        } else if self.status != 0 {
            // Neither a heading nor the mark of a list.
            let first = self.explanation.lines().find(|line| !line.is_empty() && !line.ends_with(':'));
            self.fault = first.unwrap_or("the run is not valid").trim_start_matches("- ").to_owned();
        } else if let Some((false, words)) = test.verdict(finished) {
            self.status = Validity::Invalid.exit_status();
            self.fault = words;
            self.repeat = test.command(spec, PROGRAM);
        }
    }

    fn json(&self) -> Json {
        let repeats = match self.repetition {
            Some(Repetition::Exact) => Some(true),
            Some(Repetition::Differs | Repetition::RealTime) => Some(false),
            Some(Repetition::Unchecked | Repetition::Interrupted(_)) | None => None,
        };
        json!({
            "test": self.name,
            "seed": self.seed,
            "seconds": self.seconds,
            "exit_status": self.status,
            "fault": (!self.fault.is_empty()).then_some(&self.fault),
            "operations": self.operations,
            "explanation": self.explanation,
            "directory": self.directory,
            "repeat": self.repeat,
            "repeats": repeats,
            "clock": self.clock.name(),
            "fallback": self.fallback,
        })
    }
}

/// An operation that proves a fault.
fn operation(history: &History, moment: &WitnessOp) -> Json {
    json!({
        "seconds": history.began(moment.operation) as f64 / 1e9,
        "node": history.node_at(moment.operation),
        "request": moment.request,
        "answer": moment.answer,
        "remark": moment.remark,
    })
}

/// All results as a test suite. Characters that XML does not have become spaces.
fn junit(all: &[Tested]) -> String {
    let text = |text: &str| {
        let is_written = |c: char| !c.is_control() || matches!(c, '\n' | '\t');
        escape(&text.replace(|c: char| !is_written(c), " "))
    };
    let failures = all.iter().filter(|tested| tested.status != 0).count();
    let mut out = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"bench-cli\" tests=\"{}\" failures=\"{failures}\">\n",
        all.len()
    );
    for Tested { name, seconds, status, fault, explanation, repeat, repetition, fallback, .. } in all {
        out += &format!("<testcase classname=\"bench-cli\" name=\"{}\" time=\"{seconds:.3}\">", text(name));
        if *status != 0 {
            let advice = repeat_advice(repetition.unwrap_or(Repetition::Unchecked), repeat);
            let body = format!("{explanation}\n\n{advice}");
            out += &format!("<failure message=\"{}\">{}</failure>", text(fault), text(&body));
        }
        if let Some(reason) = fallback {
            out += &format!("<system-out>Nodes ran in real time, since {}</system-out>", text(reason));
        }
        out += "</testcase>\n";
    }
    out + "</testsuite>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_keeps_what_nodes_wrote_as_text() {
        let tested = Tested {
            name: "-w echo".to_owned(),
            seed: 7,
            seconds: 1.5,
            status: 1,
            fault: "n0 wrote \"</failure>\"".to_owned(),
            explanation: "a\u{1b}[0m & b".to_owned(),
            operations: Vec::new(),
            directory: None,
            repeat: "bench-cli test".to_owned(),
            ..Tested::default()
        };
        assert_eq!(tested.json()["fault"], "n0 wrote \"</failure>\"");
        let report = junit(&[tested]);
        assert!(
            report.contains("message=\"n0 wrote &quot;&lt;/failure&gt;&quot;\">a [0m &amp; b"),
            "{report}"
        );
        assert!(
            report.contains("tests=\"1\" failures=\"1\"") && report.contains("time=\"1.500\""),
            "{report}"
        );
    }
}
