//! The outcome of a test suite: one verdict per run, and the details that the output formats need.

use std::path::PathBuf;
use std::time::Duration;

use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::WitnessOp;
use bench_harness::history::History;
use bench_harness::plan::Plan;
use rustix::process::Signal;
use serde::Serialize;

use super::{TestCase, injections, problems};
use crate::challenge::ChallengeVerdict;

use crate::error::RunError;
use crate::options::usage::PROGRAM;
use crate::page;
use crate::runner::{ExecutedRun, FAILED_STATUS, PLAN_FILE, Repetition, TestResult};

/// Maelstrom's exit status for a run that ended without results.
pub const CRASHED_STATUS: u8 = 255;

/// The reports of the runs that a suite executed. A challenge stops at its first failure, so only its last run
/// can have failed.
#[derive(Debug)]
pub struct TestReport {
    pub runs: Vec<RunReport>,
}

impl TestReport {
    pub fn failure(&self) -> Option<&RunReport> {
        self.runs.iter().find(|run| run.verdict != Verdict::Passed)
    }

    pub fn exit_status(&self) -> u8 {
        let interrupted = self.runs.last().filter(|run| run.signal.is_some());
        interrupted.or(self.failure()).map_or(0, RunReport::exit_status)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Passed,
    /// The history is valid, but the run misses a requirement of its challenge.
    ChallengeFailed,
    Invalid,
    /// The checker cannot decide.
    Unknown,
    /// A node crashed or could not be set up.
    Crashed,
    /// The node's program could not be executed.
    NotStarted,
    /// The runner could not continue, through no fault of the nodes.
    RunnerFailed,
    Interrupted,
}

impl Verdict {
    /// Returns whether the verdict points to a bug in the node, so that the run is worth reproducing.
    pub fn blames_node(self) -> bool {
        matches!(self, Verdict::ChallengeFailed | Verdict::Invalid | Verdict::Unknown | Verdict::Crashed)
    }
}

/// The outcome of one run. It does not include the history, so thousands of reports fit in memory.
#[derive(Debug)]
pub struct RunReport {
    /// The test case, with the seed and the clock that this run actually used.
    pub case: TestCase,
    pub verdict: Verdict,
    /// The checker's verdict, if the run has results.
    pub validity: Option<Validity>,
    /// Whether the run passed its challenge. `None` if there is no challenge, or the run is not valid.
    pub challenge: Option<ChallengeVerdict>,
    /// What is wrong, in one line. Empty if the run passed.
    pub headline: String,
    /// What is wrong and why, in paragraphs. A run that passed can have warnings here.
    pub explanation: String,
    /// Reasons to distrust the run that do not affect its verdict.
    pub warnings: Vec<String>,
    /// The operations that prove the first anomaly.
    pub witnesses: Vec<Witness>,
    pub directory: Option<PathBuf>,
    /// The path of `run.html`, or why it could not be written.
    pub page: Option<Result<PathBuf, String>>,
    /// Why the run fell back to real time.
    pub fallback: Option<String>,
    /// A description of the thread stalls and message faults that took effect.
    injections: String,
    /// The file with the run's plan, if it followed one.
    plan_file: Option<PathBuf>,
    /// For a failed run, whether a second run with the same seed reproduced it.
    pub repetition: Option<Repetition>,
    /// The signal that interrupted either the run or the second run that tried to reproduce it.
    pub signal: Option<Signal>,
    pub elapsed: Duration,
}

/// An operation that proves an anomaly. The fields are the keys of `--format json`.
#[derive(Debug, Serialize)]
pub struct Witness {
    seconds: f64,
    node: String,
    request: String,
    answer: String,
    remark: String,
}

impl Witness {
    fn new(history: &History, op: &WitnessOp) -> Witness {
        Witness {
            seconds: history.began(op.operation) as f64 / 1e9,
            node: history.node_at(op.operation).into_owned(),
            request: op.request.clone(),
            answer: op.answer.clone(),
            remark: op.remark.clone(),
        }
    }
}

impl RunReport {
    pub(crate) fn new(case: &TestCase, run: &ExecutedRun) -> RunReport {
        let mut report = RunReport {
            case: TestCase { config: run.spec.clone(), count: 1, ..case.clone() },
            verdict: Verdict::Passed,
            validity: None,
            challenge: None,
            headline: String::new(),
            explanation: String::new(),
            warnings: Vec::new(),
            witnesses: Vec::new(),
            directory: None,
            page: None,
            fallback: run.fallback.clone(),
            injections: String::new(),
            plan_file: None,
            repetition: None,
            signal: None,
            elapsed: Duration::ZERO,
        };
        match &run.result {
            Ok(result) => report.judge(run, result),
            Err(error) => report.abort(error),
        }
        if let Some(plan) = &case.plan {
            report.describe_injections(plan, run);
        }
        report
    }

    fn judge(&mut self, run: &ExecutedRun, result: &TestResult) {
        self.validity = Some(result.validity);
        self.warnings = problems::warnings(&run.spec, result, &run.measurements);
        self.directory = Some(result.directory.clone());
        self.explanation = problems::paragraphs(&run.spec, result, &run.measurements).join("\n\n");
        let overlooked = result.overlooked.as_ref().filter(|_| self.case.strict);
        self.verdict = match result.validity {
            Validity::Valid if overlooked.is_none() => Verdict::Passed,
            Validity::Unknown if overlooked.is_none() => Verdict::Unknown,
            _ => Verdict::Invalid,
        };
        if let Some(first) = result.stories.first() {
            self.headline.clone_from(&first.headline);
            self.witnesses = first.moments.iter().map(|op| Witness::new(&result.history, op)).collect();
        } else if self.verdict != Verdict::Passed {
            let text = overlooked.unwrap_or(&self.explanation);
            let first = text.lines().find(|line| !line.is_empty() && !line.ends_with(':'));
            self.headline = first.unwrap_or("the run is not valid").trim_start_matches("- ").to_owned();
        }
        if let (Verdict::Passed, Some(stage)) = (self.verdict, self.case.challenge) {
            let verdict = ChallengeVerdict::new(stage, &run.spec, result, &run.measurements);
            if !verdict.is_passed() {
                (self.verdict, self.headline) = (Verdict::ChallengeFailed, verdict.to_string());
            }
            self.challenge = Some(verdict);
        }
    }

    fn describe_injections(&mut self, plan: &Plan, run: &ExecutedRun) {
        let history = run.result.as_ref().ok().map(|result| &result.history);
        self.injections = injections::describe(plan, &run.injections, &run.spec.names, history);
        if self.verdict != Verdict::Passed && !self.injections.is_empty() {
            self.explanation = format!("{}\n\n{}", self.explanation, self.injections);
        }
        let has_begun = |index: &usize| run.injections.stalls.iter().any(|(_, stall)| stall.index == *index);
        if let Some(index) = (0..plan.stalls.len()).find(|index| !has_begun(index)) {
            let location = &plan.stalls[index].location;
            self.warnings.push(format!(
                "WARN No thread reached the stall at {location}. If the code has moved, correct the line in the plan."
            ));
        }
    }

    /// Saves the run's plan as a plan file in its folder, so that `--replay` can repeat the run.
    pub(super) fn write_plan(&mut self) {
        let (Some(text), Some(directory)) = (self.case.plan_text(), &self.directory) else { return };
        let file = directory.join(PLAN_FILE);
        match std::fs::write(&file, text) {
            Ok(()) => self.plan_file = Some(file),
            Err(error) => self.warnings.push(format!("WARN {} cannot be written: {error}", file.display())),
        }
    }

    fn abort(&mut self, error: &RunError) {
        self.verdict = match error {
            RunError::Interrupted(signal) => {
                self.signal = Some(*signal);
                Verdict::Interrupted
            }
            _ if error.is_runners() => Verdict::RunnerFailed,
            RunError::Launch { .. } => Verdict::NotStarted,
            _ => Verdict::Crashed,
        };
        if !error.is_runners() {
            self.directory = self.case.config.directory.join("store/latest").canonicalize().ok();
        }
        self.explanation = error.to_string();
        self.headline = self.explanation.lines().next().unwrap_or_default().to_owned();
    }

    pub(crate) fn write_page(&mut self, run: &ExecutedRun) {
        let Ok(result) = &run.result else { return };
        let written = problems::write_page(
            &self.sentence(),
            &self.command(PROGRAM),
            &self.injections,
            &run.injections.stalls,
            result,
        );
        self.page = Some(written.map_err(|error| format!("{} cannot be written: {error}", page::FILE)));
    }

    /// Returns the verdict in one sentence. The terminal, `run.html`, JSON and JUnit all begin with it.
    pub fn sentence(&self) -> String {
        let name = self.case.challenge_name();
        let subject = name.map_or_else(|| "Test".to_owned(), |name| format!("Challenge {name}"));
        let headline = &self.headline;
        match (self.verdict, &self.challenge, self.case.stage_number()) {
            (Verdict::Passed, _, Some((stage, stages))) if stage < stages => {
                format!("{subject}: stage {stage} of {stages} is valid.")
            }
            (_, Some(challenge), _) => challenge.to_string(),
            (Verdict::Passed, ..) if self.warnings.is_empty() => "Test passed.".to_owned(),
            (Verdict::Passed, ..) => "Test passed, with warnings.".to_owned(),
            (Verdict::ChallengeFailed | Verdict::Invalid | Verdict::Crashed, ..) => {
                format!("{subject} failed: {headline}")
            }
            (Verdict::Unknown, ..) => format!("{subject} is undecided: {headline}"),
            (Verdict::NotStarted | Verdict::RunnerFailed, ..) => {
                format!("{subject} has no result: {headline}")
            }
            (Verdict::Interrupted, ..) => format!("{subject} was interrupted."),
        }
    }

    /// Returns the exit status that Maelstrom uses for this verdict. After a signal, returns 128 plus the
    /// signal's number, as shells do.
    pub fn exit_status(&self) -> u8 {
        if let Some(signal) = self.signal {
            return 128 + signal.as_raw() as u8;
        }
        match self.verdict {
            Verdict::Passed => 0,
            Verdict::ChallengeFailed | Verdict::Invalid => Validity::Invalid.exit_status(),
            Verdict::Unknown => Validity::Unknown.exit_status(),
            Verdict::Crashed | Verdict::NotStarted => CRASHED_STATUS,
            Verdict::RunnerFailed | Verdict::Interrupted => FAILED_STATUS,
        }
    }

    /// Returns the command that repeats this run. If its challenge has several stages, the command lists this
    /// stage's flags explicitly, since `--challenge` would run all stages.
    pub fn command(&self, program: &str) -> String {
        if let Some(plan) = &self.plan_file {
            return self.case.replay_command(program, plan);
        }
        let challenge = self.case.challenge.filter(|_| self.case.stage_number().is_none());
        TestCase { challenge, ..self.case.clone() }.command(program)
    }

    /// Returns advice on how to repeat a failed run, including the command. The text promises an exact
    /// repetition only if a second run has confirmed it.
    pub fn repeat_advice(&self, program: &str) -> String {
        let command = self.command(program);
        let caveat = match self.repetition.unwrap_or(Repetition::Unchecked) {
            Repetition::Exact => return format!("To repeat this run: {command}"),
            Repetition::Differs => {
                "WARN This run does not repeat: a second run with the same seed had another history. Likely \
                 causes are rdrand, files or caches on disk, and address randomisation."
            }
            Repetition::RealTime => "A run in real time does not repeat exactly, even with the same seed.",
            Repetition::Unchecked | Repetition::Interrupted(_) => {
                "No complete second run has checked that the seed repeats this run."
            }
        };
        format!("{caveat}\nTo run this test again: {command}")
    }
}
