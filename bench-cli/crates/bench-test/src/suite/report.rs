//! The outcome of a test suite: one verdict per run, and the details that the output formats need.

use std::path::PathBuf;
use std::time::Duration;

use bench_harness::checker::Stats;
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::WitnessOp;
use bench_harness::history::History;
use bench_harness::plan::Plan;
use bench_harness::settings::WorkloadKind;
use rustix::process::Signal;
use serde::Serialize;

use super::anchor::Anchor;
use super::idle_entries;
use super::{TestCase, injections, performance, problems};
use crate::challenge::ChallengeVerdict;
use crate::judge::{Cause, Class, Finding, Findings, Policy};

use crate::error::RunError;
use crate::options::usage::PROGRAM;
use crate::page::{self, Highlights};
use crate::routes::{self, Followed, ROUTES_FILE};
use crate::runner::{ExecutedRun, FAILED_STATUS, PLAN_FILE, Repetition, TestResult};

/// Maelstrom's exit status for a run that ended without results.
pub const CRASHED_STATUS: u8 = 255;

/// The exit status of a replay whose plan no longer tests the node.
pub const STALE_STATUS: u8 = 3;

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
    /// Applies a command's policy. `validity` is that of Maelstrom's checkers, if the run has results.
    fn new(findings: &Findings, policy: Policy, validity: Option<Validity>) -> Verdict {
        let failure = findings.failure(policy);
        match (validity, findings.first().map(|first| &first.cause)) {
            (None, Some(Cause::Interrupted)) => Verdict::Interrupted,
            (None, Some(Cause::NotStarted)) => Verdict::NotStarted,
            (None, Some(Cause::Crash | Cause::SetUp)) => Verdict::Crashed,
            (None, Some(Cause::Storm)) if failure.is_some() => Verdict::Invalid,
            (None, _) => Verdict::RunnerFailed,
            // As in the search: a plan may be too small for Maelstrom's checkers.
            _ if policy == Policy::SEARCH => {
                if failure.is_some() {
                    Verdict::Invalid
                } else {
                    Verdict::Passed
                }
            }
            (Some(Validity::Invalid), _) => Verdict::Invalid,
            // Beyond Maelstrom's verdict, only a finding that it does not know of can fail the run.
            _ if findings.iter().any(|one| {
                policy.is_failed_by(one) && !one.cause.fails_maelstrom() && one.class != Class::Challenge
            }) =>
            {
                Verdict::Invalid
            }
            (Some(Validity::Unknown), _) => Verdict::Unknown,
            _ if failure.is_some() => Verdict::ChallengeFailed,
            _ => Verdict::Passed,
        }
    }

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
    pub findings: Findings,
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
    /// The messages and latencies of a valid broadcast, and its routes if it misses a limit. May be empty.
    performance: String,
    routes: Option<Followed>,
    /// The file with the run's plan, if it followed one.
    plan_file: Option<PathBuf>,
    anchors: Vec<Anchor>,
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
            findings: run.findings.clone(),
            validity: None,
            challenge: None,
            headline: String::new(),
            explanation: String::new(),
            warnings: Vec::new(),
            witnesses: Vec::new(),
            directory: run.directory.clone(),
            page: None,
            fallback: run.fallback.clone(),
            injections: String::new(),
            performance: String::new(),
            routes: None,
            plan_file: None,
            anchors: Anchor::of_stalls(
                run.injections.stalls.iter().map(|(_, stall)| stall),
                &run.spec.node.bin,
            ),
            repetition: None,
            signal: None,
            elapsed: Duration::ZERO,
        };
        match &run.result {
            Ok(result) => report.describe(run, result),
            Err(error) => report.abort(error),
        }
        if let (Policy::SEARCH, Ok(result)) = (case.policy(), &run.result) {
            report.findings.excuse_small_run(Stats::of(&result.history).all().ok > 0);
        }
        report.verdict = Verdict::new(&report.findings, case.policy(), report.validity);
        if report.verdict != Verdict::Passed {
            let lead =
                report.findings.lead(case.policy()).filter(|_| report.verdict != Verdict::ChallengeFailed);
            let lead = lead.or(report.findings.failure(case.policy())).or(report.findings.first());
            report.headline = lead.map(Finding::headline).unwrap_or_default();
            report.challenge.take_if(|_| lead.is_some_and(|lead| lead.cause != Cause::Limits));
            if report.explanation.is_empty() && report.verdict != Verdict::ChallengeFailed {
                report.explanation = lead.map(|lead| lead.evidence.clone()).unwrap_or_default();
            }
        }
        report.describe_injections(run);
        if let Some(plan) = case.plan.as_ref().filter(|_| report.verdict == Verdict::Passed) {
            report.qualify_pass(plan, run);
        }
        report
    }

    fn describe(&mut self, run: &ExecutedRun, result: &TestResult) {
        self.validity = Some(result.validity);
        self.warnings = problems::warnings(run, result);
        self.explanation = problems::paragraphs(&run.spec, result, &run.measurements).join("\n\n");
        if let Some(first) = result.stories.first() {
            self.witnesses = first.moments.iter().map(|op| Witness::new(&result.history, op)).collect();
        }
        if let (Validity::Valid, Some(stage)) = (result.validity, self.case.challenge) {
            let verdict = ChallengeVerdict::new(stage, &run.spec, result, &run.measurements);
            self.findings.extend(verdict.finding());
            self.challenge = Some(verdict);
        }
        let settings = &run.spec.settings;
        if result.validity == Validity::Valid
            && settings.workload == WorkloadKind::Broadcast
            && settings.node_count > 1
        {
            let routes = routes::follow(&result.history, &result.journal);
            self.performance =
                performance::describe(settings, self.challenge.as_ref(), &run.measurements, &routes);
            self.routes = Some(routes);
        }
    }

    fn describe_injections(&mut self, run: &ExecutedRun) {
        let planned = self
            .case
            .plan
            .as_ref()
            .map(|plan| injections::describe(plan, &run.injections, &run.spec, run.history()));
        self.injections =
            format!("{}\n{}", planned.unwrap_or_default(), injections::power_losses(&run.power_losses))
                .trim()
                .to_owned();
        if self.verdict != Verdict::Passed && !self.injections.is_empty() {
            self.explanation = format!("{}\n\n{}", self.explanation, self.injections);
        }
    }

    /// Says what a plan that has passed did not test.
    fn qualify_pass(&mut self, plan: &Plan, run: &ExecutedRun) {
        // What is left explains why Maelstrom's checkers would reject so small a run.
        if self.validity != Some(Validity::Valid) {
            self.explanation.clear();
        }
        if plan.operations.is_empty() {
            (self.verdict, self.headline) =
                (Verdict::RunnerFailed, "the plan is stale, since it has no operation".to_owned());
            self.explanation = format!("{}.\n{}", self.headline, self.case.search_advice());
            self.findings.extend([Finding::new(Cause::StalePlan, &self.headline)]);
        } else if let Some(finding) = idle_entries::finding(plan, run) {
            self.warnings.extend(Some(finding.evidence.clone()).filter(|text| !text.is_empty()));
            self.findings.extend([finding]);
        }
    }

    /// Returns the content of the run's plan file, if it followed a plan.
    #[doc(hidden)]
    pub fn plan_text(&self) -> Option<String> {
        let gap = if self.anchors.is_empty() { "" } else { "\n" };
        Some(
            self.anchors
                .iter()
                .fold(self.case.plan_text()? + gap, |text, anchor| format!("{text}{anchor}\n")),
        )
    }

    /// Saves the run's plan as a plan file in its folder, so that `--replay` can repeat the run.
    pub(super) fn write_plan(&mut self) {
        self.plan_file = self.plan_text().and_then(|text| self.write_file(PLAN_FILE, &text));
    }

    /// Writes a file into the run's folder, if it has one, and returns its path. A failure becomes a warning.
    fn write_file(&mut self, name: &str, text: &str) -> Option<PathBuf> {
        let file = self.directory.as_ref()?.join(name);
        if let Err(error) = std::fs::write(&file, text) {
            self.warnings.push(format!("WARN {} cannot be written: {error}", file.display()));
            return None;
        }
        Some(file)
    }

    /// Returns the messages and latencies of a valid broadcast, with its routes if it misses a limit.
    #[doc(hidden)]
    pub fn performance(&self) -> Option<&str> {
        Some(self.performance.as_str()).filter(|text| !text.is_empty())
    }

    /// Stores the routes in the run's folder, where a sweep reads them.
    pub(super) fn write_routes(&mut self) {
        if let Some(routes) = &self.routes {
            self.write_file(ROUTES_FILE, &format!("{}\n", serde_json::json!(routes)));
        }
    }

    pub fn has_plan_file(&self) -> bool {
        self.plan_file.is_some()
    }

    /// Stores the findings again if the challenge has added to those of the runner.
    pub(super) fn write_findings(&mut self, run: &ExecutedRun) {
        if let Some(directory) = self.directory.as_ref().filter(|_| self.findings != run.findings)
            && let Err(error) = self.findings.write(directory)
        {
            self.warnings.push(format!("WARN {error}"));
        }
    }

    fn abort(&mut self, error: &RunError) {
        if let RunError::Interrupted(signal) = error {
            self.signal = Some(*signal);
        }
        // The runner's own words for a storm are for a command that it does not fail.
        let is_storm = self.case.is_strict() && self.findings.has(&Cause::Storm);
        // The evidence has the error's text, and what the runner has found out about it.
        let evidence =
            self.findings.first().map_or_else(|| error.to_string(), |first| first.evidence.clone());
        self.explanation = if is_storm { error.headline() } else { evidence };
    }

    pub(crate) fn write_page(&mut self, run: &ExecutedRun) {
        let Ok(result) = &run.result else { return };
        let written = problems::write_page(
            &self.sentence(),
            &self.command(PROGRAM),
            &[self.injections.as_str(), &self.performance].join("\n\n"),
            Highlights {
                stalls: &run.injections.stalls,
                slowest: self.routes.iter().flatten().map(|routes| routes.slowest.value).next(),
            },
            result,
        );
        self.page = Some(written.map_err(|error| format!("{} cannot be written: {error}", page::FILE)));
    }

    /// Returns the verdict in one sentence. The terminal, `run.html`, JSON and JUnit all begin with it.
    pub fn sentence(&self) -> String {
        let sentence = self.plain_sentence();
        match self.reservation() {
            Some(finding) => {
                let passed = sentence.trim_end_matches('.');
                let comma = if passed.contains(',') { ';' } else { ',' };
                format!("{passed}{comma} but {}.", finding.sentence)
            }
            None => sentence,
        }
    }

    /// Returns what the node did wrong in a run that passed all the same.
    pub fn reservation(&self) -> Option<&Finding> {
        self.findings.reservation().filter(|_| self.verdict == Verdict::Passed)
    }

    fn plain_sentence(&self) -> String {
        let name = self.case.challenge_name();
        let subject = name.map_or_else(|| "Test".to_owned(), |name| format!("Challenge {name}"));
        let headline = &self.headline;
        match (self.verdict, &self.challenge, self.case.stage_number()) {
            (Verdict::Passed, _, Some((stage, stages))) if stage < stages => {
                format!("{subject}: stage {stage} of {stages} is valid.")
            }
            (_, Some(challenge), _) => challenge.to_string(),
            (Verdict::Passed, ..) if self.warnings.is_empty() || self.reservation().is_some() => {
                "Test passed.".to_owned()
            }
            (Verdict::Passed, ..) => "Test passed, with warnings.".to_owned(),
            (Verdict::ChallengeFailed, ..) => format!("{subject} failed: {headline}."),
            (Verdict::Invalid | Verdict::Crashed, ..) => {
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
            Verdict::RunnerFailed if self.findings.has(&Cause::StalePlan) => STALE_STATUS,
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
