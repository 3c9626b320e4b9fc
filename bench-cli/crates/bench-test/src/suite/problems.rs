//! Gathers everything that is wrong with a completed run, for the terminal and for `run.html`.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use bench_evidence::config::TestConfig;
use bench_evidence::explain::{self, performer};
use bench_evidence::judge::{Cause, Class, Judgement};
use bench_evidence::measure::{Measurements, message_storm};
use bench_evidence::output::wrap;
use bench_evidence::page::{self, Highlights, RunPage, SentMessages};
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Claim;
use bench_harness::nemesis::timeline;
use bench_harness::settings::Fault;
use bench_runner::runner::{ExecutedRun, TestResult};

/// Words that mark a line of a node's stderr as a likely error.
const ERROR_WORDS: [&str; 12] = [
    "cannot",
    "denied",
    "discard",
    "drop",
    "error",
    "exceeded",
    "fail",
    "full",
    "refused",
    "timed out",
    "timeout",
    "unable",
];

/// Returns the paragraphs that explain what went wrong in a run, with the likely causes first. Returns no
/// paragraphs if nothing went wrong.
pub(crate) fn paragraphs(
    config: &TestConfig,
    result: &TestResult,
    measured: &Measurements,
) -> Vec<String> {
    paragraphs_with(excess_traffic_warning(config, result, measured), result)
}

/// Like [`paragraphs`], with the caller's warning about the `traffic` between nodes.
pub(super) fn paragraphs_with(traffic: Option<String>, result: &TestResult) -> Vec<String> {
    let traffic = traffic.unwrap_or_default();
    let wrapped = |text: &str| wrap::message(text, explain::width());
    let anomalies = explain::text(&result.history, &result.stories, Some(&result.journal));
    let causes = match result.stories.first() {
        // If nodes stopped answering, `result.cause` holds their stack traces. These are evidence for the
        // anomaly, so they are printed after it.
        Some(first) if first.claim() == Claim::Stuck => {
            [anomalies, result.cause.clone(), wrapped(&traffic)]
        }
        _ => [wrapped(&traffic), wrapped(&result.cause), anomalies],
    };
    let details = [
        logged_errors(result),
        result.diagnosis.trim_end().to_owned(),
    ];
    let all = causes
        .into_iter()
        .chain(details)
        .chain(result.overlooked.clone());
    all.filter(|paragraph| !paragraph.is_empty()).collect()
}

/// Returns warnings that the run's results may be unreliable. They do not affect the verdict.
pub(crate) fn warnings(run: &ExecutedRun, result: &TestResult) -> Vec<String> {
    let (config, measured, settings) = (&run.spec, &run.measurements, &run.spec.settings);
    // Excess traffic overloads the machine and makes timers fire late. Warn about late timers only if the
    // traffic does not already explain them.
    let has_excess_traffic = || excess_traffic_warning(config, result, measured).is_some();
    let of_findings = run
        .evidence
        .findings
        .iter()
        .filter_map(|finding| match finding.cause {
            Cause::RepeatedInit => Some(finding.evidence.clone()),
            Cause::BusyMachine if !has_excess_traffic() => Some(finding.evidence.clone()),
            Cause::FewOperations if finding.class == Class::Warning => {
                Some(format!("WARN The run is incomplete: {}.", finding.sentence))
            }
            // More clients would not help a run that the machine has starved.
            Cause::FewOperations
                if result.validity == Validity::Valid
                    && run.evidence.findings.has(&Cause::BusyMachine) =>
            {
                Some(format!("WARN The {}.", finding.sentence))
            }
            // After a failure, this would distract from its cause.
            Cause::FewOperations if result.validity == Validity::Valid => Some(format!(
                "WARN The {}. {}.",
                finding.sentence, finding.evidence
            )),
            _ => None,
        });
    let mut warnings: Vec<String> = of_findings.collect();
    if result.validity == Validity::Valid
        && measured.never_communicated(settings)
        && !run.evidence.findings.has(&Cause::MissingValues)
    {
        warnings.push(
            "WARN No node sent a message to another one, so each knows only what its own clients wrote. The \
             checker lets that pass."
                .to_owned(),
        );
    }
    if let Some(kill) = &config.output_kill
        && timeline::periods(&result.history)
            .iter()
            .all(|period| period.fault != Fault::Kill)
    {
        warnings.push(format!(
            "WARN {} was not killed: it made no more than {} outputs.",
            kill.node, kill.outputs
        ));
    }
    warnings
}

/// Quotes the last line of stderr that looks like an error, for each node involved in the first anomaly.
/// Returns an empty string if the cause of the failure is already known.
fn logged_errors(result: &TestResult) -> String {
    let first = if result.cause.is_empty() {
        result.stories.first()
    } else {
        None
    };
    let witnesses = first.map_or(&[][..], |anomaly| &anomaly.moments);
    let asked = witnesses
        .iter()
        .map(|op| result.history.node_at(op.operation));
    let deciders = witnesses
        .iter()
        .filter_map(|op| performer::node(&result.history, &result.journal, op));
    let nodes: BTreeSet<_> = asked.chain(deciders.map(Cow::Borrowed)).collect();
    let last_error = |node: &Cow<'_, str>| {
        let path = result.directory.join(format!("node-logs/{node}.log"));
        let log = std::fs::read(&path)
            .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
            .ok()?;
        // Skip lines with JSON: some libraries log every message, and a message may contain an error word.
        let is_error = |line: &&str| {
            let line = line.to_lowercase();
            !line.contains('{') && ERROR_WORDS.iter().any(|word| line.contains(word))
        };
        let line =
            bench_evidence::quote::quote(String::from_utf8_lossy(&log).lines().rfind(is_error)?);
        Some(format!("{node} wrote to STDERR: {line}"))
    };
    nodes
        .iter()
        .filter_map(last_error)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Warns if the nodes send far more messages than needed. Applies only to workloads that replicate a set.
fn excess_traffic_warning(
    TestConfig { settings, node, .. }: &TestConfig,
    result: &TestResult,
    measured: &Measurements,
) -> Option<String> {
    if !settings.workload.is_set() {
        return None;
    }
    let round_trip = 2 * settings.latency.mean;
    if let Some(timeout) = node.batcher {
        let retries = result
            .journal
            .premature_retries(round_trip + timeout, timeout)?;
        return Some(format!(
            "WARN The nodes send requests again while the answers wait in the batcher, where a round trip takes up to \
             {} ms. {:.0} % of their messages were such repeats. That is their retry timeout, not the cost of batching.",
            (round_trip + 2 * timeout).as_millis(),
            retries.share * 100.0
        ));
    }
    let premature = result.journal.premature_retries(round_trip, Duration::ZERO).map(|retries| {
        let names = result.history.nodes();
        let [src, dest] = [retries.link.0, retries.link.1].map(|node| names[node.index()].as_str());
        format!(
            "WARN {src} sent requests to {dest} again after {} ms, before the answer could arrive: a round trip \
             takes {} ms. {:.0} % of all messages between nodes were such repeats. Wait longer before sending again.",
            retries.after.as_millis(),
            round_trip.as_millis(),
            retries.share * 100.0
        )
    });
    premature.or_else(|| message_storm_warning(measured.msgs_per_op()?, settings.node_count))
}

pub(super) fn message_storm_warning(msgs_per_op: f64, nodes: usize) -> Option<String> {
    let flooding = message_storm::flooding(nodes);
    let max = message_storm::most_per_operation(nodes);
    (msgs_per_op > max as f64).then(|| {
        format!(
            "WARN The nodes sent {msgs_per_op:.0} messages per operation. Flooding with acknowledgements needs \
             {flooding} among {nodes} nodes."
        )
    })
}

/// Writes `run.html` into the folder of the run, and returns its path.
pub(crate) fn write_page(
    heading: &str,
    title: &str,
    preface: &str,
    highlights: Highlights<'_>,
    result: &TestResult,
    judgement: &Judgement,
) -> io::Result<PathBuf> {
    let overlooked = result.overlooked.as_deref().unwrap_or_default();
    let problems = [
        preface,
        &result.cause,
        &logged_errors(result),
        &result.diagnosis,
        overlooked,
    ]
    .join("\n\n");
    let page = RunPage {
        title,
        validity: result.validity,
        history: &result.history,
        stories: &judgement.counterexamples(
            &result.history,
            &result.stories,
            Some(&result.journal),
        ),
        sent: Some(&SentMessages::of(&result.history, &result.journal)),
        problems: &problems,
    };
    for (name, content) in page.files(heading, highlights) {
        std::fs::write(result.directory.join(name), content)?;
    }
    Ok(result.directory.join(page::FILE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_traffic_far_above_flooding_is_a_storm() {
        assert_eq!(message_storm_warning(600.5, 25), None);
        assert!(
            message_storm_warning(8040.0, 25)
                .expect("a warning")
                .contains("8040 messages")
        );
        assert!(message_storm_warning(83.5, 5).is_some());
        assert_eq!(message_storm_warning(20.5, 5), None);
        assert_eq!(message_storm_warning(30.5, 1), None);
    }
}
