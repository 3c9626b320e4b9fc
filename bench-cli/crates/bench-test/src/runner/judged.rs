//! Puts the evidence of a completed run before the judge.

use std::path::Path;

use bench_harness::checker::counterexample::{Claim, Counterexample, list};
use bench_harness::checker::{Report, Validity};
use bench_harness::history::History;
use bench_harness::verdict;

use super::RunControl;
use super::driver::DriverStats;
use crate::config::TestConfig;
use crate::explain::{diagnosis, early_end, silence};
use crate::judge::{Cause, Finding, Findings, few_operations};
use crate::output_tail::OutputTail;
use crate::wire::protocol_error::ProtocolError;

/// The findings of a completed run, and the texts of its [`TestResult`](super::TestResult).
pub(super) struct Judged {
    pub(super) report: Report,
    pub(super) findings: Findings,
    pub(super) counterexamples: Vec<Counterexample>,
    pub(super) cause: String,
    pub(super) diagnosis: String,
}

impl Judged {
    pub(super) fn new(
        spec: &TestConfig,
        control: &RunControl,
        history: &History,
        stats: &DriverStats,
        refused: &[(String, ProtocolError)],
        directory: &Path,
    ) -> Judged {
        let report = verdict::check(history, &spec.settings);
        let nodes: Vec<(String, OutputTail)> =
            spec.names.iter().cloned().zip(stats.output_tails.clone()).collect();
        let advised = |anomaly: Counterexample| match (refused, anomaly.claim()) {
            ([], _) => early_end::explain(history, &stats.journal, anomaly),
            (_, Claim::Omission) => Counterexample {
                advice: "This may follow from the messages that were not read.".to_owned(),
                ..anomaly
            },
            _ => anomaly,
        };
        let mut counterexamples: Vec<_> = report.workload.stories.iter().cloned().map(advised).collect();

        let mut findings =
            Findings::from_history(history, &spec.settings, &report, &counterexamples, Some(&stats.journal));
        findings.add_output(&nodes, refused);
        findings.add_data_race(directory);
        let stacks = silence::stacks(&nodes);
        findings.add_silences(history, &stats.silences, &stacks);
        findings.extend(circumstances(spec, control, stats, &report));
        if !stats.is_liveness_checked {
            findings.excuse(|cause| matches!(cause, Cause::Stuck | Cause::NeverAnswered));
        }
        if findings.has(&Cause::BusyMachine) {
            findings.excuse_absences();
        }
        // Random losses can delay a value for any time.
        if spec.settings.message_faults.loss > 0.0 {
            findings.excuse(|cause| *cause == Cause::MissingValues);
        }

        let mut causes = findings.output_paragraphs();
        // A missing handler is better explained by the diagnosis, which shows a right reply.
        let is_stuck = findings.has(&Cause::Stuck)
            || findings.has(&Cause::NeverAnswered)
                && causes.is_empty()
                && (control.is_strict || report.validity() == Validity::Valid);
        if is_stuck {
            counterexamples.extend(silence::counterexample(history, &stats.silences));
            causes.extend((!stacks.is_empty()).then_some(stacks));
        }
        counterexamples.sort_by_key(|one| (one.claim() != Claim::WrongValue, one.claim() != Claim::Stuck));
        let diagnosis = diagnosis::diagnose(history, &report, &nodes);
        Judged { report, findings, counterexamples, cause: causes.join("\n\n"), diagnosis }
    }
}

/// Returns the findings that only the runner can make.
fn circumstances(
    spec: &TestConfig,
    control: &RunControl,
    stats: &DriverStats,
    report: &Report,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !stats.is_liveness_checked {
        findings.push(Finding::new(
            Cause::LivenessUnknown,
            "requests timed out, and could not be repeated after the run",
        ));
    }
    if !stats.repeated_inits.is_empty() {
        let nodes = list(stats.repeated_inits.iter().map(|node| &spec.names[node.index()]));
        let finding =
            Finding::new(Cause::RepeatedInit, format!("{nodes} {}", ProtocolError::SecondInit.what()));
        findings.push(finding.with_evidence(
            "WARN If the second init_ok comes a little later, Maelstrom reads nothing more from the node. Answer each \
             request once.",
        ));
    }
    if control.plan.is_none() && spec.max_operations.is_none() {
        findings.extend(few_operations(&spec.settings, report.stats.invocations));
    }
    let lateness = stats.lateness.warning(spec.settings.latency.mean);
    findings
        .extend(lateness.map(|text| {
            Finding::new(Cause::BusyMachine, "messages were delivered late").with_evidence(text)
        }));
    findings
}
