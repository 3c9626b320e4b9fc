//! The findings that follow from what the nodes wrote, and from what they did not answer.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::path::Path;

use bench_harness::checker::counterexample::list;
use bench_harness::history::{History, Op};

use super::{Cause, Finding, Findings};
use crate::causes::{Causes, Defect, backlog};
use crate::explain::silence::{self, Silence};
use crate::output_tail::OutputTail;
use crate::stack_trace::ErrorReport;
use crate::store::journal::Journal;
use crate::store::{maelstrom_log, node_logs};
use crate::wire::protocol_error::ProtocolError;

impl Findings {
    /// Adds what the nodes' last lines and protocol errors show. `nodes` has each node's name and last lines.
    pub fn add_output(
        &mut self,
        nodes: &[(String, OutputTail)],
        refused: &[(String, ProtocolError)],
    ) {
        let errors = nodes
            .iter()
            .filter_map(|(name, tail)| Some((name, ErrorReport::first(&tail.stderr)?)));
        let errors: Vec<_> = errors.filter(|(_, report)| !report.is_race()).collect();
        if let Some((_, first)) = errors.first() {
            let names = list(errors.iter().map(|(name, _)| name));
            self.extend([Finding::new(
                Cause::ReportedError,
                format!("{names} reported an error on STDERR: {first}"),
            )]);
        }
        for (index, (_, line)) in refused.iter().enumerate() {
            let is_same =
                |(_, other): &&(String, ProtocolError)| discriminant(other) == discriminant(line);
            if refused[..index].iter().any(|earlier| is_same(&earlier)) {
                continue;
            }
            let names: BTreeSet<&String> = refused
                .iter()
                .filter(is_same)
                .map(|(name, _)| name)
                .collect();
            let names = list(names.iter());
            let is_late = matches!(line, ProtocolError::Late(..) | ProtocolError::Resumed(..));
            let cause = if is_late {
                Cause::LateReply
            } else {
                Cause::StrayLine
            };
            let evidence = format!(
                "{}\nAs under Maelstrom, nothing more was read from {names}.",
                line.advice()
            );
            self.extend([
                Finding::new(cause, format!("{names} {}", line.what())).with_evidence(evidence)
            ]);
        }
        self.extend(
            nodes
                .iter()
                .filter(|(_, tail)| !tail.unfinished.is_empty())
                .map(|(name, tail)| {
                    Finding::new(
                        Cause::UnfinishedLine,
                        format!("{name} {}", tail.silence().unwrap_or_default()),
                    )
                }),
        );
    }

    /// Describes what the nodes' output shows, one paragraph for each finding.
    pub fn output_paragraphs(&self) -> Vec<String> {
        let of_output = self
            .iter()
            .filter(|finding| finding.cause.is_root() && finding.cause != Cause::Stuck);
        of_output
            .map(|finding| {
                format!("{}\n{}", finding.sentence, finding.evidence)
                    .trim_end()
                    .to_owned()
            })
            .collect()
    }

    /// Adds the first report of a race detector in the logs of the run in `directory`. The whole logs are
    /// searched, since the node goes on after a report, and may be restarted.
    pub fn add_data_race(&mut self, directory: &Path) {
        let race = node_logs::read(directory)
            .find_map(|(name, log)| Some((name, ErrorReport::first_race(&log)?)));
        self.extend(race.map(|(name, report)| {
            Finding::new(
                Cause::DataRace,
                format!("{name} reported a data race: {report}"),
            )
            .with_evidence(format!(
                "The stacks of both accesses are in node-logs/{name}.log."
            ))
        }));
    }

    /// Adds the nodes that do not answer, with the stacks of their threads. `nodes` has each node's name and last lines.
    pub(super) fn add_silences(
        &mut self,
        history: &History,
        silences: &[Silence],
        nodes: &[(String, OutputTail)],
    ) {
        let Some(mut counterexample) = silence::counterexample(history, silences) else {
            return;
        };
        let has_stopped = silences.iter().any(Silence::has_answered);
        // A handler that died, or output that is not read, explains the silence better than a lock does.
        let is_explained = self
            .iter()
            .any(|finding| finding.cause.is_root() && finding.cause > Cause::Stuck);
        if is_explained {
            counterexample.advice =
                "Fix what the node wrote first, since that can cause such a silence.".to_owned();
        }
        let cause = if has_stopped && !is_explained {
            Cause::Stuck
        } else {
            Cause::NeverAnswered
        };
        if cause == Cause::Stuck {
            silence::advise_from_dumps(&mut counterexample, nodes);
        }

        let stacks = silence::stacks(nodes);
        let mut finding = Finding::from_counterexample(cause, history, &counterexample, None);
        finding.evidence = format!("{}\n\n{stacks}", finding.evidence)
            .trim_end()
            .to_owned();
        self.extend([finding]);
    }

    /// Adds what the logs, the history and the `journal` show of a run whose nodes are gone, such as a run of Maelstrom.
    pub fn add_stored(&mut self, directory: &Path, history: &History, journal: Option<&Journal>) {
        let nodes: Vec<_> = node_logs::read(directory)
            .map(|(name, log)| (name, OutputTail::from_stderr(&log)))
            .collect();
        self.add_output(&nodes, &maelstrom_log::refusals(directory, history));
        self.add_data_race(directory);
        let needs_journal = journal.is_some() && history.events().iter().any(Op::is_time_out);
        let journal = if needs_journal { journal } else { None };
        let breaches = journal.map(Journal::unmatched_replies).unwrap_or_default();
        let mut silences = silence::silenced(history);
        if let Some(journal) = journal {
            let busy = backlog::busy_nodes(history, journal);
            silences.retain(|silence| !busy.contains(&silence.node));
        }
        // In a storm, requests wait behind the messages of peers. That proves no deadlock.
        if !silences.is_empty()
            && journal.is_some_and(|journal| {
                Causes::find(history, journal, None, &[])
                    .of(Defect::ForwardsKnown)
                    .is_some()
            })
        {
            silences.clear();
        }
        self.add_replies(history, &breaches, &silences, &[]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(tail: OutputTail, refused: &[(String, ProtocolError)]) -> Findings {
        let mut findings = Findings::default();
        findings.add_output(&[("n0".to_owned(), tail)], refused);
        findings
    }

    #[test]
    fn an_unfinished_line_and_an_error_are_named() {
        let said = |tail| found(tail, &[]).output_paragraphs().concat();
        let unfinished = OutputTail {
            unfinished: "{}".to_owned(),
            ..OutputTail::default()
        };
        assert_eq!(
            said(unfinished),
            "n0 wrote a message without a newline at its end: {}"
        );
        let stderr =
            "Traceback (most recent call last):\n  File \"/n.py\", line 3\nKeyError: 6".to_owned();
        assert_eq!(
            said(OutputTail {
                stderr,
                ..OutputTail::default()
            }),
            "n0 reported an error on STDERR: KeyError: 6 (/n.py:3)"
        );
    }

    #[test]
    fn a_line_that_ended_the_reading_is_the_cause() {
        let line = |node: &str, line: ProtocolError| (node.to_owned(), line);
        let late = || ProtocolError::Late("broadcast", std::time::Duration::from_secs(5));
        let refused = [
            line("n2", late()),
            line("n1", ProtocolError::NotJson("got 5".to_owned())),
            line("n1", late()),
        ];
        let paragraphs = found(OutputTail::default(), &refused).output_paragraphs();
        let [prints, late] = &paragraphs[..] else {
            panic!("{paragraphs:?}")
        };
        assert!(
            late.starts_with("n1 and n2 answered broadcast after more than 5s, when"),
            "{late}"
        );
        assert!(
            late.ends_with("nothing more was read from n1 and n2."),
            "{late}"
        );
        assert!(
            prints
                .starts_with("n1 printed a line to STDOUT which was not well-formed JSON: got 5\n"),
            "{prints}"
        );
    }
}
