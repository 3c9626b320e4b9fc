//! The findings that follow from a history.

use bench_harness::checker::counterexample::{Claim, Counterexample};
use bench_harness::checker::{Outcomes, Report, Validity, WorkloadResult, missing_values};
use bench_harness::history::{Function, History, MalformedReply, OpType};
use bench_harness::plural::count;
use bench_harness::settings::{Settings, WorkloadKind};

use super::{Cause, Circumstance, Finding, Findings, Judgement, unanswered};
use crate::explain::{self, early_end};
use crate::store::journal::Journal;

impl Judgement {
    /// Returns what a page shows: the checker's `anomalies`, or else the proof of what it has let pass.
    pub fn counterexamples(
        &self,
        history: &History,
        anomalies: &[Counterexample],
        journal: Option<&Journal>,
    ) -> Vec<Counterexample> {
        if !anomalies.is_empty() {
            return anomalies.to_vec();
        }
        // A wrong value may be why the right one is missing.
        let proof = if self.findings().has(&Cause::Overlooked) {
            history.workload().overlooked(history)
        } else if self.findings().has(&Cause::MissingValues) {
            early_end::missing_at_the_end(history, journal)
        } else {
            let finding = self
                .main_finding()
                .filter(|finding| finding.cause.fails_operations());
            finding
                .and_then(|finding| Counterexample::failed_operations(history, finding.headline()))
        };
        Vec::from_iter(proof)
    }

    /// Returns when a node has logged the error that the verdict quotes.
    pub fn logged_error_at(&self, journal: &Journal) -> Option<u64> {
        let finding = self
            .main_finding()
            .filter(|finding| matches!(finding.cause, Cause::DataRace | Cause::ReportedError))?;
        // A single word may be in the sentence by chance.
        let is_quoted = |text: &str| text.contains(' ') && finding.sentence.contains(text);
        let line = journal
            .logs()
            .iter()
            .find(|line| is_quoted(line.text.trim()))?;
        Some(line.at)
    }

    fn main_finding(&self) -> Option<&Finding> {
        self.lead().or_else(|| self.reservations().next())
    }
}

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
            Validity::Valid => findings.extend(missing(history, settings, report, journal)),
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
        if report.validity() == Validity::Valid {
            findings.extend(unanswered::find(history, settings));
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
            doubt: (counterexample.kind == early_end::TOO_SHORT)
                .then_some(Circumstance::ShortRecovery),
            evidence: explain::text(history, std::slice::from_ref(counterexample), journal),
            ..Finding::new(cause, sentence.trim_suffix('.'))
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
fn missing(
    history: &History,
    settings: &Settings,
    report: &Report,
    journal: Option<&Journal>,
) -> Option<Finding> {
    // Such a value has a stable latency of the whole recovery, which spares most runs the search.
    report
        .workload
        .set
        .as_ref()?
        .stable_latencies
        .filter(|ms| u128::from(ms.max) >= settings.recovery.as_millis())?;
    let missing = missing_values(history, settings.client_count(), settings.node_count)?;
    let proof = early_end::missing_at_the_end(history, journal);
    if let Some(late) = proof.filter(|proof| proof.claim() == Claim::Propagating) {
        return Some(Finding::from_counterexample(
            Cause::MissingValues,
            history,
            &late,
            journal,
        ));
    }
    let sentence = format!("values were still missing from a final read: {missing}");
    Some(Finding::new(Cause::MissingValues, sentence))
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
