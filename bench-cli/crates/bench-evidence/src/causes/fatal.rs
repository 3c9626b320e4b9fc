//! Deadlocks, crashes and invalid output, which no batch timeout cures.

use std::path::Path;

use bench_harness::history::History;

use super::{Causes, Defect, Explanation};
use crate::explain::{goroutines, silence};
use crate::judge::{Cause, Circumstance, Finding, Findings};
use crate::store::abort::on_one_line;
use crate::store::{maelstrom_log, node_logs};

const LOCK_ADVICE: &str =
    "Look for a lock that is never released, or a handler that holds a lock while it waits.";

impl Causes {
    /// Puts a deadlock or a crash first, if the run in `directory` had one, and adds its invalid output. `log` is the end
    /// of the engine's output.
    #[must_use]
    pub fn with_fatal(mut self, findings: &Findings, directory: &Path, log: &str) -> Causes {
        self.0.extend(invalid_line(findings, directory));
        let Some(fatal) = crash(findings, directory, log).or_else(|| hang(findings, directory))
        else {
            return self;
        };

        // The messages that a dead node did not send say nothing about its design.
        self.0.retain(|cause| {
            !matches!(
                cause.defect,
                Defect::SendsNothing | Defect::SendsOneWay | Defect::OmitsValue
            )
        });
        self.0.insert(0, fatal);
        self
    }

    /// Returns the deadlock or the crash of the run.
    pub fn fatal(&self) -> Option<&Explanation> {
        self.of(Defect::Crashes).or_else(|| self.of(Defect::Hangs))
    }
}

impl Findings {
    /// Returns whether a node did not even answer the requests that were repeated after the run.
    pub fn prove_silence(&self) -> bool {
        self.iter().any(|finding| {
            matches!(finding.cause, Cause::Stuck | Cause::NeverAnswered) && finding.doubt.is_none()
        })
    }
}

fn crash(findings: &Findings, directory: &Path, log: &str) -> Option<Explanation> {
    let text = match credible(findings, &Cause::Crash) {
        Some(crash) => as_sentence(&crash.sentence),
        None => match maelstrom_log::node_crash_in(log, directory) {
            Some(crash) => as_sentence(&crash),
            None => dead_handler(findings)?,
        },
    };
    Some(Explanation {
        defect: Defect::Crashes,
        percent: 0,
        text,
    })
}

fn invalid_line(findings: &Findings, directory: &Path) -> Option<Explanation> {
    if !findings.has(&Cause::StrayLine) {
        return None;
    }

    let (node, error) = maelstrom_log::refusals(directory, &History::default())
        .into_iter()
        .find(|(_, error)| error.is_invalid_line())?;
    Some(Explanation {
        defect: Defect::PrintsInvalidLine,
        percent: 0,
        text: as_sentence(&format!("{node} {}", error.what())),
    })
}

/// Describes an error after which a node is silent. An error alone proves nothing, since a correct node may log one.
fn dead_handler(findings: &Findings) -> Option<String> {
    let error = credible(findings, &Cause::ReportedError)?;
    let silence = credible(findings, &Cause::NeverAnswered)?;
    Some(format!(
        "{} {}",
        as_sentence(&error.sentence),
        as_sentence(&silence.sentence)
    ))
}

fn hang(findings: &Findings, directory: &Path) -> Option<Explanation> {
    let stuck = credible(findings, &Cause::Stuck)?;

    let mut places = None;
    let mut dumps = Vec::new();
    for (name, log) in node_logs::read(directory) {
        let log = String::from_utf8_lossy(&log);
        places = places.or_else(|| silence::waiting_places(&name, &log));
        dumps.extend(goroutines::dump_in(&log).map(str::to_owned));
    }

    let mut sentences = vec![as_sentence(&stuck.sentence)];
    sentences.extend(places);
    sentences.push(goroutines::advice(&dumps).unwrap_or_else(|| LOCK_ADVICE.to_owned()));
    Some(Explanation {
        defect: Defect::Hangs,
        percent: 0,
        text: sentences.join(" "),
    })
}

/// Returns the finding with this cause, unless a fault may explain it. A run in real time has no liveness check, so the
/// lack of one is no objection.
fn credible<'a>(findings: &'a Findings, cause: &Cause) -> Option<&'a Finding> {
    findings.iter().find(|finding| {
        finding.cause == *cause
            && matches!(finding.doubt, None | Some(Circumstance::NoLivenessCheck))
    })
}

fn as_sentence(text: &str) -> String {
    let line = on_one_line(text);
    if line.ends_with('…') {
        line
    } else {
        format!("{}.", line.trim_end_matches('.'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fatal_finding_replaces_the_cause_of_a_loss() {
        let of_maelstrom = "Test crashed!\na.B: Node n1 crashed with exit status 3.";
        for (found, log, expected) in [
            (vec![Cause::Stuck], "", Defect::Hangs),
            (vec![Cause::Crash], "", Defect::Crashes),
            (vec![], of_maelstrom, Defect::Crashes),
            (
                vec![Cause::ReportedError, Cause::NeverAnswered],
                "",
                Defect::Crashes,
            ),
            (
                vec![Cause::ReportedError, Cause::MissingValues],
                "",
                Defect::OmitsValue,
            ),
            (
                vec![],
                "Test crashed!\na.B: Divide by zero",
                Defect::OmitsValue,
            ),
        ] {
            let mut findings = Findings::default();
            findings.extend(found.into_iter().map(|cause| Finding::new(cause, "n1")));
            let loss = Explanation {
                defect: Defect::OmitsValue,
                percent: 0,
                text: String::new(),
            };

            let causes = Causes(vec![loss]).with_fatal(&findings, Path::new("/none"), log);
            let defects: Vec<Defect> = causes.0.iter().map(|cause| cause.defect).collect();
            assert_eq!(defects, [expected]);
        }
    }

    #[test]
    fn a_node_can_hang_in_real_time_but_not_by_lost_messages() {
        for (doubt, is_fatal) in [
            (Circumstance::NoLivenessCheck, true),
            (Circumstance::MessageLoss, false),
        ] {
            let mut findings = Findings::default();
            findings.extend([Finding {
                doubt: Some(doubt),
                ..Finding::new(Cause::Stuck, "n1")
            }]);
            assert_eq!(hang(&findings, Path::new("/none")).is_some(), is_fatal);
        }
    }
}
