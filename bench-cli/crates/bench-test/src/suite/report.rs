//! The outcome of a test suite: one verdict per run, and the details that the output formats need.

use std::path::PathBuf;
use std::time::Duration;

use bench_evidence::causes::{CAUSES_FILE, Causes, RunProblems};
use bench_evidence::challenge::ChallengeVerdict;
use bench_evidence::error::RunError;
use bench_evidence::explain;
use bench_evidence::judge::{Cause, Finding, Judgement, judge};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::page::{self, Highlights};
use bench_evidence::routes::{self, ROUTES_FILE, RoutesResult};
use bench_evidence::store::PLAN_FILE;
use bench_evidence::store::verdict::{self, StoredVerdict};
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::WitnessOp;
use bench_harness::history::History;
use bench_runner::runner::{ExecutedRun, Reproducibility, TestResult};
use rustix::process::Signal;
use serde::Serialize;

use super::anchor::Anchor;
use super::{SuiteVerdict, TestCase, idle_entries, injections, performance, problems};

/// The reports of the runs that a suite executed. A challenge stops at its first failure, so only its last run
/// can have failed.
#[derive(Debug)]
pub struct TestReport {
    pub runs: Vec<RunReport>,
}

impl TestReport {
    pub fn failure(&self) -> Option<&RunReport> {
        self.runs
            .iter()
            .find(|run| run.verdict != SuiteVerdict::Passed)
    }

    pub(crate) fn exit_status(&self) -> u8 {
        let interrupted = self.runs.last().filter(|run| run.signal.is_some());
        interrupted
            .or(self.failure())
            .map_or(0, RunReport::exit_status)
    }
}

/// The outcome of one run. It does not include the history, so thousands of reports fit in memory.
#[derive(Debug)]
pub struct RunReport {
    /// The test case, with the seed and the clock that this run actually used.
    pub case: TestCase,
    pub judgement: Judgement,
    pub verdict: SuiteVerdict,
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
    routes: Option<RoutesResult>,
    causes: Causes,
    miss: RunProblems,
    /// The file with the run's plan, if it followed one.
    plan_file: Option<PathBuf>,
    anchors: Vec<Anchor>,
    /// For a failed run, whether a second run with the same seed reproduced it.
    pub repetition: Option<Reproducibility>,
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
        let mut evidence = case.evidence(run);
        let mut idle = case
            .plan
            .as_ref()
            .and_then(|plan| idle_entries::finding(plan, run));
        if idle.is_some() && !judge(&evidence, case.policy()).failures().is_empty() {
            idle = None;
        }
        evidence.findings.extend(idle.clone());
        let judgement = judge(&evidence, case.policy());
        let mut report = RunReport {
            case: TestCase {
                config: run.spec.clone(),
                count: 1,
                ..case.clone()
            },
            verdict: SuiteVerdict::new(&judgement, evidence.validity),
            judgement,
            validity: evidence.validity,
            challenge: case.challenge_verdict(run),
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
            causes: Causes::default(),
            miss: RunProblems::default(),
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
            Err(error) => report.abort(run, error),
        }
        report.warnings.extend(
            idle.map(|finding| finding.evidence)
                .filter(|text| !text.is_empty()),
        );
        report.explain_verdict();
        report.describe_injections(run);
        report
    }

    /// Sets the headline, and makes the explanation fit the verdict.
    fn explain_verdict(&mut self) {
        let missed_demand = if self.verdict == SuiteVerdict::ChallengeFailed {
            self.judgement.failures().first()
        } else {
            None
        };
        let Some(lead) = missed_demand.or(self.judgement.lead()) else {
            // What is left explains why Maelstrom's checkers would reject so small a run.
            if self.validity != Some(Validity::Valid) {
                self.explanation.clear();
            }
            return;
        };
        self.headline = if self.verdict == SuiteVerdict::Unknown {
            lead.with_doubt()
        } else {
            lead.headline()
        };
        self.challenge
            .take_if(|own| lead.cause != Cause::Limits || own.is_passed() || lead.doubt.is_some());
        if self.verdict == SuiteVerdict::Stale {
            self.explanation = format!("{}.\n{}", self.headline, self.case.search_advice());
        } else if self.explanation.is_empty() && self.verdict != SuiteVerdict::ChallengeFailed {
            self.explanation.clone_from(&lead.evidence);
        }
    }

    fn describe(&mut self, run: &ExecutedRun, result: &TestResult) {
        self.warnings = problems::warnings(run, result);
        if let Some(first) = result.stories.first() {
            self.witnesses = first
                .moments
                .iter()
                .map(|op| Witness::new(&result.history, op))
                .collect();
        }
        let settings = &run.spec.settings;
        if result.validity == Validity::Valid && routes::exist_in(&result.history) {
            let routes = routes::follow(&result.history, &result.journal);
            self.performance = performance::describe(
                settings,
                self.challenge.as_ref(),
                &run.measurements,
                &routes,
            );
            self.routes = Some(routes);
        }
        let routes = self.routes.iter().flatten().next();
        self.causes = Causes::find(&result.history, &result.journal, routes, &result.stories);
        self.miss = performance::miss(self.case.all_limits(), &run.measurements, result.validity);
        let mut paragraphs = if routes::exist_in(&result.history) {
            problems::paragraphs_with(self.traffic_warning(run), result)
        } else {
            problems::paragraphs(&run.spec, result, &run.measurements)
        };
        if result.stories.is_empty() && self.judgement.findings().has(&Cause::MissingValues) {
            let journal = Some(&result.journal);
            let proof = self
                .judgement
                .counterexamples(&result.history, &[], journal);
            paragraphs.push(explain::text(&result.history, &proof, journal));
        }
        self.explanation = paragraphs.join("\n\n");
    }

    /// Warns of a wasteful defect that is not the verdict's cause. Without such a defect, a storm gets its figure alone.
    fn traffic_warning(&self, run: &ExecutedRun) -> Option<String> {
        match self.causes.waste() {
            Some(waste) => {
                (self.cause() != Some(&waste.text)).then(|| format!("WARN {}", waste.text))
            }
            None => problems::message_storm_warning(
                run.measurements.msgs_per_op()?,
                run.spec.settings.node_count,
            ),
        }
    }

    /// Returns the one cause of a failure or of a missed limit, unless the explanation has it already.
    pub fn cause(&self) -> Option<&str> {
        if !self.verdict.blames_node() {
            return None;
        }

        let has_failed =
            self.miss.has_failed || self.judgement.findings().has(&Cause::MissingValues);
        let lead = self.causes.lead(RunProblems {
            has_failed,
            ..self.miss
        })?;
        (!lead.defect.is_in_timeline()).then_some(&lead.text)
    }

    /// Returns the defects that the messages prove, beside that cause and the explanation.
    pub fn other_causes(&self) -> impl Iterator<Item = &str> {
        let others = self
            .causes
            .0
            .iter()
            .filter(|other| !other.defect.is_in_timeline());
        let others = others.filter(|other| self.causes.waste() != Some(other));
        others
            .map(|other| other.text.as_str())
            .filter(|text| Some(*text) != self.cause())
    }

    fn describe_injections(&mut self, run: &ExecutedRun) {
        let planned = self
            .case
            .plan
            .as_ref()
            .map(|plan| injections::describe(plan, run));
        self.injections = format!(
            "{}\n{}",
            planned.unwrap_or_default(),
            injections::power_losses(&run.power_losses)
        )
        .trim()
        .to_owned();
        if self.verdict != SuiteVerdict::Passed && !self.injections.is_empty() {
            self.explanation = format!("{}\n\n{}", self.explanation, self.injections);
        }
    }

    /// Returns the content of the run's plan file, if it followed a plan.
    pub fn plan_text(&self) -> Option<String> {
        let gap = if self.anchors.is_empty() { "" } else { "\n" };
        Some(
            self.anchors
                .iter()
                .fold(self.case.plan_text()? + gap, |text, anchor| {
                    format!("{text}{anchor}\n")
                }),
        )
    }

    /// Adds to the runner's files, if the run has a folder: the plan for `--replay`, the routes for a sweep, the
    /// findings as they were judged, the verdict, and on request the page.
    pub(crate) fn write_files(&mut self, run: &ExecutedRun, has_page: bool) {
        let Some(directory) = self.directory.clone() else {
            return;
        };
        self.plan_file = self
            .plan_text()
            .and_then(|text| self.write_file(PLAN_FILE, &text));
        if let Some(routes) = &self.routes {
            self.write_file(ROUTES_FILE, &format!("{}\n", serde_json::json!(routes)));
        }
        if !self.causes.0.is_empty() {
            self.write_file(
                CAUSES_FILE,
                &format!("{}\n", serde_json::json!(self.causes)),
            );
        }
        let findings = self.judgement.findings();
        if let Some(Err(error)) =
            (*findings != run.evidence.weighed()).then(|| findings.write(&directory))
        {
            self.warnings.push(format!("WARN {error}"));
        }
        let verdict = StoredVerdict {
            outcome: self.judgement.answer().into(),
            sentence: self.sentence(),
        };
        self.write_file(verdict::FILE, &format!("{}\n", serde_json::json!(verdict)));
        if has_page {
            self.write_page(run);
        }
    }

    /// Writes a file into the run's folder, if it has one, and returns its path. A failure becomes a warning.
    fn write_file(&mut self, name: &str, text: &str) -> Option<PathBuf> {
        let file = self.directory.as_ref()?.join(name);
        if let Err(error) = std::fs::write(&file, text) {
            self.warnings.push(format!(
                "WARN {} cannot be written: {error}",
                file.display()
            ));
            return None;
        }
        Some(file)
    }

    /// Returns the messages and latencies of a valid broadcast, with its routes if it misses a limit.
    pub fn performance(&self) -> Option<&str> {
        Some(self.performance.as_str()).filter(|text| !text.is_empty())
    }

    /// Points `store/latest` back at this run. If that fails, the link stays at a later run.
    pub fn make_latest(&self) {
        if let Some(Err(error)) = self
            .directory
            .as_deref()
            .map(bench_evidence::store::link_latest)
        {
            log::warn!("{error}");
        }
    }

    pub fn has_plan_file(&self) -> bool {
        self.plan_file.is_some()
    }

    fn abort(&mut self, run: &ExecutedRun, error: &RunError) {
        if let (RunError::Limit { .. }, Some((history, journal))) = (error, &run.partial) {
            self.causes = Causes::find(history, journal, None, &[]);
        }
        if let RunError::Interrupted(signal) = error {
            self.signal = Some(*signal);
        }
        // The runner's own words for a storm are for a command that it does not fail.
        let is_storm = self.case.is_strict() && self.judgement.findings().has(&Cause::Storm);
        // The evidence has the error's text, and what the runner has found out about it.
        let evidence = self
            .judgement
            .findings()
            .first()
            .map_or_else(|| error.to_string(), |first| first.evidence.clone());
        self.explanation = if is_storm { error.headline() } else { evidence };
    }

    fn write_page(&mut self, run: &ExecutedRun) {
        let Ok(result) = &run.result else { return };
        let mut preface = vec![self.injections.as_str(), &self.performance];
        let waste = self.causes.waste().map(|waste| waste.text.as_str());
        preface.extend(waste.filter(|text| Some(*text) != self.cause()));
        preface.extend(self.cause().into_iter().chain(self.other_causes()));
        let written = problems::write_page(
            &self.sentence(),
            &self.command().render(Reader::Anyone),
            &preface.join("\n\n"),
            Highlights {
                stalls: &run.injections.held_threads(),
                slowest: self
                    .routes
                    .iter()
                    .flatten()
                    .map(|routes| routes.slowest.value)
                    .next(),
                error_at: self.judgement.logged_error_at(&result.journal),
            },
            result,
            &self.judgement,
        );
        self.page =
            Some(written.map_err(|error| format!("{} cannot be written: {error}", page::FILE)));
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
            None => self.with_maelstroms_verdict(sentence),
        }
    }

    /// Adds to the sentence on a failure that Maelstrom would not have noticed it, if that is so.
    pub fn with_maelstroms_verdict(&self, sentence: String) -> String {
        if self.verdict == SuiteVerdict::Invalid && self.validity == Some(Validity::Valid) {
            format!(
                "{}. Maelstrom would have accepted this run.",
                sentence.trim_end_matches('.')
            )
        } else {
            sentence
        }
    }

    /// Returns what the node did wrong in a run that passed all the same.
    pub fn reservation(&self) -> Option<&Finding> {
        self.judgement.reservations().next()
    }

    /// Says, as the end of the verdict on a missed limit, that the run did not have the challenge's flags.
    pub fn deviation(&self) -> String {
        let TestCase {
            challenge, config, ..
        } = &self.case;
        let Some((challenge, stage)) = challenge else {
            return String::new();
        };
        let name = challenge.name;
        match stage.deviations(&config.settings, config.max_operations) {
            flags if flags.is_empty() => String::new(),
            _ if self.has_faults_beyond_challenge() => {
                format!(
                    ". The run is valid, but it is not challenge {name}, whose limits are for a healthy network."
                )
            }
            flags => format!(". But this run is not challenge {name}, which has {flags}."),
        }
    }

    /// Returns whether faults can explain a missed limit of the challenge.
    fn has_faults_beyond_challenge(&self) -> bool {
        self.challenge
            .as_ref()
            .is_some_and(|challenge| !challenge.is_passed())
            && !self.case.config.settings.nemesis.faults.is_empty()
    }

    fn plain_sentence(&self) -> String {
        let name = self.case.challenge_name();
        let subject = name.map_or_else(|| "Test".to_owned(), |name| format!("Challenge {name}"));
        let headline = &self.headline;
        match (self.verdict, &self.challenge, self.case.stage_number()) {
            (SuiteVerdict::Passed, _, Some((stage, stages))) if stage < stages => {
                format!("{subject}: stage {stage} of {stages} is valid.")
            }
            (_, Some(challenge), _) if !challenge.is_passed() => {
                format!("{challenge}{}", self.deviation())
            }
            (_, Some(challenge), _) => challenge.to_string(),
            (SuiteVerdict::Passed, ..)
                if self.warnings.is_empty() || self.reservation().is_some() =>
            {
                "Test passed.".to_owned()
            }
            (SuiteVerdict::Passed, ..) => "Test passed, with warnings.".to_owned(),
            // The run missed a limit of the user's, not one of the challenge.
            (SuiteVerdict::ChallengeFailed, ..)
                if self
                    .judgement
                    .lead()
                    .is_some_and(|lead| lead.cause == Cause::Limits) =>
            {
                format!("Test failed: {headline}.")
            }
            (SuiteVerdict::ChallengeFailed, ..) => format!("{subject} failed: {headline}."),
            (SuiteVerdict::Invalid | SuiteVerdict::Crashed, ..) => {
                format!("{subject} failed: {headline}")
            }
            (SuiteVerdict::Unknown, ..) => format!("{subject} is undecided: {headline}"),
            (SuiteVerdict::NotStarted | SuiteVerdict::RunnerFailed | SuiteVerdict::Stale, ..) => {
                format!("{subject} has no result: {headline}")
            }
            (SuiteVerdict::Interrupted, ..) => format!("{subject} was interrupted."),
        }
    }

    /// Returns the exit status that Maelstrom uses for this verdict. After a signal, returns 128 plus the
    /// signal's number, as shells do.
    pub fn exit_status(&self) -> u8 {
        self.signal.map_or(self.verdict.exit_status(), |signal| {
            128 + signal.as_raw() as u8
        })
    }

    /// Returns the command that repeats this run. If its challenge has several stages, the command lists this
    /// stage's flags explicitly, since `--challenge` would run all stages.
    pub fn command(&self) -> CommandLine {
        if let Some(plan) = &self.plan_file {
            return self.case.replay_command(plan);
        }
        let challenge = if self.case.stage_number().is_none() {
            self.case.challenge
        } else {
            None
        };
        TestCase {
            challenge,
            ..self.case.clone()
        }
        .command()
    }

    /// Returns advice on how to repeat a failed run, including the command. The text promises an exact
    /// repetition only if a second run has confirmed it.
    pub fn repeat_advice(&self) -> String {
        let command = self.command().render(Reader::Anyone);
        match self.repetition_caveat() {
            Some(caveat) => format!("{caveat}\nTo run this test again: {command}"),
            None if self.repetition == Some(Reproducibility::Exact) => {
                format!("To repeat this run: {command}")
            }
            None => format!("To run this test again: {command}"),
        }
    }

    /// Says why the same command may give another run, if that is known.
    pub fn repetition_caveat(&self) -> Option<&'static str> {
        match self.repetition? {
            Reproducibility::Differs => Some(
                "WARN This run does not repeat: a second run with the same seed had another history. Likely \
                 causes are rdrand, files or caches on disk, and address randomisation.",
            ),
            Reproducibility::RealTime => {
                Some("A run in real time does not repeat exactly, even with the same seed.")
            }
            Reproducibility::Exact
            | Reproducibility::Unchecked
            | Reproducibility::Interrupted(_) => None,
        }
    }
}
