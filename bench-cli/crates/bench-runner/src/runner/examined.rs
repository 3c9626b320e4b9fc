//! Collects the evidence of a completed run, and explains it.

use std::path::Path;

use bench_evidence::causes::backlog;
use bench_evidence::config::TestConfig;
use bench_evidence::explain::{diagnosis, early_end, silence};
use bench_evidence::judge::{Cause, Circumstance, Evidence, Finding, Findings, few_operations_in};
use bench_evidence::output_tail::OutputTail;
use bench_evidence::wire::protocol_error::ProtocolError;
use bench_harness::checker::counterexample::{Claim, Counterexample, list};
use bench_harness::checker::{Report, Validity};
use bench_harness::history::History;
use bench_harness::verdict;

use super::RunControl;
use super::driver::{DriverStats, Liveness};

/// The evidence of a completed run, and the texts of its [`TestResult`](super::TestResult).
pub(super) struct Examined {
    pub(super) report: Report,
    pub(super) evidence: Evidence,
    pub(super) counterexamples: Vec<Counterexample>,
    pub(super) cause: String,
    pub(super) diagnosis: String,
}

impl Examined {
    pub(super) fn new(
        spec: &TestConfig,
        control: &RunControl,
        history: &History,
        stats: &DriverStats,
        refused: &[(String, ProtocolError)],
        directory: &Path,
    ) -> Examined {
        let report = verdict::check(history, &spec.settings);
        let nodes: Vec<(String, OutputTail)> = spec
            .names
            .iter()
            .cloned()
            .zip(stats.output_tails.clone())
            .collect();
        let mut findings = Findings::default();
        findings.add_output(&nodes, refused);
        findings.add_data_race(directory);
        let stacks = silence::stacks(&nodes);
        let busy = backlog::busy_nodes(history, &stats.journal);
        let mut silences = stats.silences.clone();
        silences.retain(|silence| !busy.contains(&silence.node));
        findings.add_replies(history, &stats.breaches, &silences, &nodes);

        let advised = |anomaly: Counterexample| match (refused, anomaly.claim()) {
            ([], _) => findings.advised(anomaly),
            (_, Claim::Omission | Claim::Propagating) => Counterexample {
                advice: "This may follow from the messages that were not read.".to_owned(),
                ..anomaly
            },
            _ => anomaly,
        };
        let mut counterexamples: Vec<_> =
            early_end::anomalies(history, &report, Some(&stats.journal))
                .into_iter()
                .map(advised)
                .collect();
        let of_history = Findings::from_history(
            history,
            &spec.settings,
            &report,
            &counterexamples,
            Some(&stats.journal),
        );
        findings.extend(of_history.iter().cloned());
        findings.extend(of_runner(spec, control, stats, &report));

        let mut causes = findings.output_paragraphs();
        // A missing handler is better explained by the diagnosis, which shows a right reply.
        let is_stuck = findings.has(&Cause::Stuck)
            || findings.has(&Cause::NeverAnswered)
                && causes.is_empty()
                && (control.is_strict || report.validity() == Validity::Valid);
        if is_stuck {
            let mut counterexample = silence::counterexample(history, &silences);
            if findings.has(&Cause::Stuck)
                && let Some(counterexample) = &mut counterexample
            {
                silence::advise_from_dumps(counterexample, &nodes);
            }
            counterexamples.extend(counterexample);
            causes.extend((!stacks.is_empty()).then_some(stacks));
        }
        let broke = findings
            .iter()
            .find(|finding| finding.cause == Cause::BrokeAfterRun);
        causes.extend(broke.map(|finding| format!("Then, {}.", finding.sentence)));
        counterexamples.sort_by_key(|counterexample| match counterexample.claim() {
            Claim::WrongValue => 0,
            Claim::Stuck => 1,
            _ => 2,
        });
        let diagnosis = diagnosis::diagnose(history, &report, &nodes);
        let is_busy = findings.has(&Cause::BusyMachine) && stats.lateness.can_time_out_clients();
        let is_after_pause = !refused.is_empty()
            && refused
                .iter()
                .all(|(_, line)| matches!(line, ProtocolError::Resumed(..)));
        let evidence = Evidence::completed(findings, report.validity(), history)
            .under(Circumstance::BusyMachine, is_busy)
            .under(Circumstance::Pause, is_after_pause)
            .under(
                Circumstance::MessageLoss,
                spec.settings.message_faults.loss > 0.0,
            )
            .under(
                Circumstance::NoLivenessCheck,
                matches!(stats.liveness, Liveness::Unchecked),
            )
            .under(
                Circumstance::RepeatedRequests,
                matches!(stats.liveness, Liveness::Broken(..)),
            );
        Examined {
            report,
            evidence,
            counterexamples,
            cause: causes.join("\n\n"),
            diagnosis,
        }
    }
}

/// Returns the findings that only the runner can make.
fn of_runner(
    spec: &TestConfig,
    control: &RunControl,
    stats: &DriverStats,
    report: &Report,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    findings.extend(match &stats.liveness {
        Liveness::Checked(_) => None,
        Liveness::Broken(what, details) => {
            let sentence = format!("while clients repeated their requests after the run: {what}");
            Some(Finding::new(Cause::BrokeAfterRun, sentence).with_evidence(details))
        }
        Liveness::Unchecked => Some(Finding::new(
            Cause::LivenessUnknown,
            "requests timed out, and could not be repeated after the run",
        )),
    });
    if !stats.repeated_inits.is_empty() {
        let nodes = list(
            stats
                .repeated_inits
                .iter()
                .map(|node| &spec.names[node.index()]),
        );
        let finding = Finding::new(
            Cause::RepeatedInit,
            format!("{nodes} {}", ProtocolError::SecondInit.what()),
        );
        findings.push(finding.with_evidence(
            "WARN If the second init_ok comes a little later, Maelstrom reads nothing more from the node. Answer each \
             request once.",
        ));
    }
    if control.plan.is_none() && spec.max_operations.is_none() {
        findings.extend(few_operations_in(
            Some(&stats.journal),
            &spec.settings,
            report.stats.invocations,
            spec.clock,
        ));
    }
    let lateness = stats.lateness.warning(spec.settings.latency.mean);
    findings.extend(lateness.map(|text| {
        Finding::new(Cause::BusyMachine, "messages were delivered late").with_evidence(text)
    }));
    findings
}
