//! The findings that follow from a history.

use std::collections::BTreeSet;

use bench_harness::checker::counterexample::{Claim, Counterexample, list};
use bench_harness::checker::{Outcomes, Report, Validity, WorkloadResult, missing_values};
use bench_harness::history::{Function, History, MalformedReply, Op, OpType, Process};
use bench_harness::plural::count;
use bench_harness::settings::{Settings, WorkloadKind};

use super::{Cause, Finding, Findings};
use crate::explain;
use crate::store::journal::Journal;

impl Findings {
    /// Judges a complete history by what Maelstrom's checkers report, and by what they let pass. `anomalies` are
    /// the counterexamples of `report`, perhaps with better advice.
    pub fn from_history(
        history: &History,
        settings: &Settings,
        report: &Report,
        anomalies: &[Counterexample],
        journal: Option<&Journal>,
    ) -> Findings {
        let mut findings = Findings::default();
        let workload = &report.workload;
        match workload.validity {
            Validity::Valid => findings.extend(missing(history, settings, report)),
            _ if !anomalies.is_empty() => findings.extend(anomalies.iter().map(|anomaly| {
                Finding::from_counterexample(cause(anomaly), history, anomaly, journal)
            })),
            _ => findings.extend([unexplained(history, workload)]),
        }
        let overlooked = workload
            .overlooked
            .as_ref()
            .and_then(|_| history.workload().overlooked(history));
        findings.extend(
            overlooked.map(|found| {
                Finding::from_counterexample(Cause::Overlooked, history, &found, None)
            }),
        );
        findings.extend(never_succeeded(history, report));
        if report.availability.validity == Validity::Invalid {
            let (ok, all) = (report.stats.all().ok, report.stats.all().count());
            let sentence =
                format!("{ok} of {all} operations succeeded, less than --availability demands");
            findings.extend([Finding::new(Cause::Availability, sentence)]);
        }
        if is_unread_counter(history) {
            findings.extend([Finding::new(
                Cause::NoFinalRead,
                "no last read succeeded, so the sum was not checked",
            )]);
        }
        if workload.validity == Validity::Valid {
            findings.extend(refused_final_reads(history));
        }
        findings
    }
}

impl Finding {
    pub(super) fn from_counterexample(
        cause: Cause,
        history: &History,
        counterexample: &Counterexample,
        journal: Option<&Journal>,
    ) -> Finding {
        let (title, sentence) = counterexample
            .headline
            .split_once(": ")
            .unwrap_or(("", &counterexample.headline));
        Finding {
            title: title.to_owned(),
            evidence: explain::text(history, std::slice::from_ref(counterexample), journal),
            ..Finding::new(cause, sentence.strip_suffix('.').unwrap_or(sentence))
        }
    }
}

/// Describes a history that the checker does not pass, although it has no counterexample.
fn unexplained(history: &History, workload: &WorkloadResult) -> Finding {
    let note = workload.notes.first().cloned();
    if workload.validity == Validity::Unknown {
        return Finding::new(
            Cause::Undecided,
            note.unwrap_or("the checker has nothing to decide on".to_owned()),
        );
    }
    if !workload.has_anomaly() {
        return Finding::new(
            Cause::Undecided,
            "too few transactions succeeded to compare them",
        );
    }
    let malformed = history.events().iter().find_map(|event| {
        let (request, problems) = event.failure.as_ref()?.malformation()?;
        Some(format!(
            "{} {}",
            history.node_of(event.process),
            MalformedReply::phrase(&request, &problems)
        ))
    });
    // Without a counterexample, nothing shows that late messages could excuse the history.
    let sentence = malformed
        .or(note)
        .unwrap_or("the checker finds the history invalid".to_owned());
    Finding::new(Cause::WrongValue(String::new()), sentence)
}

fn cause(anomaly: &Counterexample) -> Cause {
    match anomaly.claim() {
        Claim::WrongValue => Cause::WrongValue(anomaly.kind.clone()),
        Claim::Omission | Claim::Propagating => Cause::Omission(anomaly.kind.clone()),
        Claim::Stuck => Cause::Stuck,
        Claim::Nothing => Cause::Undecided,
    }
}

/// Finds values that a final read lacks. Maelstrom's checker calls them stable unless the very last read does.
fn missing(history: &History, settings: &Settings, report: &Report) -> Option<Finding> {
    // Such a value has a stable latency of the whole recovery, which spares most runs the search.
    report
        .workload
        .set
        .as_ref()?
        .stable_latencies
        .filter(|ms| u128::from(ms.max) >= settings.recovery.as_millis())?;
    let missing = missing_values(history, settings.client_count(), settings.node_count)?;
    let finding = Finding::new(
        Cause::MissingValues,
        format!("values were still missing from a final read: {missing}"),
    );
    Some(finding.with_evidence(format!(
        "WARN Values were lost, which Maelstrom's checker lets pass: {missing}."
    )))
}

fn never_succeeded(history: &History, report: &Report) -> Vec<Finding> {
    let finding = |&(function, outcomes): &(Function, Outcomes)| {
        let sentence = format!(
            "no {function} operation succeeded in {}",
            count(outcomes.count() as usize, "attempt")
        );
        let examples = Counterexample::never_successful(history, function);
        Finding::new(Cause::NeverSucceeded, sentence).with_evidence(explain::text(
            history,
            &[examples],
            None,
        ))
    };
    report.stats.never_successful().map(finding).collect()
}

fn is_unread_counter(history: &History) -> bool {
    matches!(
        history.workload(),
        WorkloadKind::GCounter | WorkloadKind::PnCounter
    ) && !history
        .events()
        .iter()
        .any(|event| event.is_final && event.kind == OpType::Ok)
}

/// Finds broadcast nodes that answer their final reads only with errors. Maelstrom's checker never sees what they lack.
fn refused_final_reads(history: &History) -> Option<Finding> {
    let events = history.events();
    // A correct node may refuse reads while it recovers from a fault.
    let had_faults = events.iter().any(|event| event.process == Process::Nemesis);
    if history.workload() != WorkloadKind::Broadcast || had_faults {
        return None;
    }

    let final_reads: Vec<&Op> = events.iter().filter(|event| event.is_final).collect();
    let mut nodes: BTreeSet<_> = final_reads
        .iter()
        .filter(|read| is_refused(read))
        .map(|read| history.node_of(read.process))
        .collect();
    for read in final_reads.iter().filter(|read| read.kind == OpType::Ok) {
        nodes.remove(&history.node_of(read.process));
    }
    if nodes.is_empty() {
        return None;
    }

    let sentence = format!(
        "{} answered the last read with an error, so values may be missing there",
        list(nodes.iter())
    );
    Some(Finding::new(Cause::NoFinalRead, sentence))
}

/// Returns whether the node has replied with an error. Timeouts and malformed replies have findings of their own.
fn is_refused(completion: &Op) -> bool {
    let failure = completion.failure.as_ref();
    !completion.is_time_out() && failure.is_some_and(|failure| failure.malformation().is_none())
}

#[cfg(test)]
mod tests {
    use bench_harness::history::file::read_edn_of;

    use super::*;

    const OK: &str = ":type :ok, :value [1]";
    const REFUSED: &str = r#":type :fail, :value nil, :error [:temporarily-unavailable "busy"]"#;
    const TIMED_OUT: &str = ":type :fail, :value nil, :error :net-timeout";

    /// Judges the final reads of four clients on two nodes, which end in these `completions`.
    fn finding(completions: [&str; 4]) -> Option<String> {
        let mut text = String::new();
        for (process, completion) in completions.into_iter().enumerate() {
            for (step, fields) in [":type :invoke, :value nil", completion]
                .into_iter()
                .enumerate()
            {
                let index = 2 * process + step;
                text += &format!(
                    "{{:index {index}, :time {index}, :process {process}, :f :read, :final? true, {fields}}}\n"
                );
            }
        }
        let mut history = read_edn_of(&text, WorkloadKind::Broadcast).unwrap();
        history.set_nodes(&["n0", "n1"].map(str::to_owned), 4);
        refused_final_reads(&history).map(|finding| finding.sentence)
    }

    #[test]
    fn a_node_that_refuses_all_its_final_reads_is_named() {
        assert_eq!(
            finding([OK, REFUSED, OK, REFUSED]).as_deref(),
            Some("n1 answered the last read with an error, so values may be missing there")
        );
        assert_eq!(finding([OK, REFUSED, OK, OK]), None);
        assert_eq!(finding([OK, TIMED_OUT, OK, TIMED_OUT]), None);
    }
}
