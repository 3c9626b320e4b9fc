//! Counterexamples: an anomaly, the operations that prove it, and advice for the node's author.

use std::fmt::Display;

use serde_json::Value as Json;

use super::Stats;
use crate::address::NodeId;
use crate::edn::Value;
use crate::history::{Function, History, MalformedReply, Op, OpType, OpValue, Process, TIMED_OUT};
use crate::plural::enumeration;
use crate::{history, json};

/// The message templates, separated by blank lines. Each has three lines: its name, a headline and advice.
/// `{name}` is a placeholder. For the manual, the first one with a title may have a fourth: its keys in `results.edn`.
const TEMPLATES: &str = include_str!("../../data/anomaly-texts.txt");

/// The anomaly types of the Kafka and transaction workloads, one per line, in the order in which they are
/// reported: causes before their effects, and cycles last.
pub(crate) const CAUSES_FIRST: &str = include_str!("../../data/anomaly-order.txt");

/// The anomaly types that claim less than a wrong value. Each line has a [`Claim`], a colon and types.
const CLAIMS: &str = include_str!("../../data/anomaly-claims.txt");

/// What a counterexample proves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// A client saw a value that no delay or loss of messages explains.
    WrongValue,
    /// A write is missing at the end, as it would also be if messages had not arrived.
    Omission,
    /// A write is missing at the end, and was still on its way.
    Propagating,
    /// Requests get no answer.
    Stuck,
    /// The checker rejects the history, but the history is too poor to show a bug.
    Nothing,
}

crate::named!(Claim, "claim",
    WrongValue => "wrong-value", Omission => "omission", Propagating => "propagating", Stuck => "stuck",
    Nothing => "nothing");

/// An anomaly and the operations that prove it, prepared for display.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Counterexample {
    /// The anomaly type: Maelstrom's name, such as `lost-write`, or else the name of the message template.
    pub kind: String,
    /// The number of further anomalies of this type in the history.
    pub others: usize,
    /// One sentence that states the anomaly. It begins with a title and a colon, as in `Lost value: …`.
    pub headline: String,
    /// Advice on where to look for the bug.
    pub advice: String,
    /// The operations that prove the anomaly.
    pub moments: Vec<WitnessOp>,
    /// The history index of the one among them that has gone wrong. Unless a checker knows better, it is the last to end.
    pub failing: Option<u32>,
    /// The diagram that illustrates the anomaly.
    pub picture: Diagram,
    /// The keys and values involved, used to find the related messages between nodes.
    pub subjects: Vec<Json>,
    /// If a value was lost from a set, the history indices of the last reads of the nodes that lack the
    /// value.
    pub lacking: Vec<u32>,
}

/// An operation that is part of a [`Counterexample`].
#[derive(Clone, Debug, PartialEq)]
pub struct WitnessOp {
    /// The history index of the operation's completion, or of its invocation if it never completed.
    pub operation: u32,
    /// A summary of the request, such as `write 3 to 0`.
    pub request: String,
    /// A summary of the reply, or of the error if the operation did not succeed.
    pub answer: String,
    /// A note on the operation's role in the anomaly. May be empty.
    pub remark: String,
}

/// The kind of diagram that illustrates an anomaly.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Diagram {
    /// The operations on a time axis.
    #[default]
    Timeline,
    /// A dependency cycle. Each operation precedes the next for the reason in its remark, and the last
    /// precedes the first.
    Cycle,
    /// Rows of values, such as a log with its offsets.
    Rows(Vec<ValueRow>),
}

/// A labelled row of [`Diagram::Rows`].
#[derive(Clone, Debug, PartialEq)]
pub struct ValueRow {
    /// The row's label.
    pub name: String,
    /// The text of each cell, and whether to highlight the cell as part of the anomaly.
    pub values: Vec<(String, bool)>,
}

impl Counterexample {
    /// Creates a counterexample from the template `name` in `data/anomaly-texts.txt`. `details` maps the
    /// template's placeholders to their values.
    pub fn new(
        name: &str,
        details: &[(&str, &dyn Display)],
        witnesses: Vec<WitnessOp>,
    ) -> Counterexample {
        let template = TEMPLATES
            .split("\n\n")
            .find_map(|template| template.strip_prefix(name)?.strip_prefix('\n'));
        let lines = Vec::from_iter(template.unwrap_or(name).lines().take(2));
        let filled = details
            .iter()
            .fold(lines.join("\n"), |template, (name, detail)| {
                template.replace(&format!("{{{name}}}"), &truncated(detail.to_string()))
            });
        let (headline, advice) = filled.split_once('\n').unwrap_or((&filled, ""));
        Counterexample {
            kind: name.to_owned(),
            headline: headline.to_owned(),
            advice: advice.to_owned(),
            failing: witnesses.iter().map(|witness| witness.operation).max(),
            moments: witnesses,
            ..Counterexample::default()
        }
    }

    pub fn claim(&self) -> Claim {
        let mut lines = CLAIMS.lines().filter_map(|line| line.split_once(": "));
        let line = lines.find(|(_, kinds)| kinds.split(' ').any(|kind| kind == self.kind));
        line.and_then(|(claim, _)| claim.parse().ok())
            .unwrap_or(Claim::WrongValue)
    }

    /// Returns the anomaly's title: the headline up to its colon.
    pub fn name(&self) -> &str {
        self.headline.split(':').next().unwrap_or_default()
    }

    /// Returns the nodes that lack the lost value, each with the invocation time of its last read.
    pub fn lacking_nodes(&self, history: &History) -> impl Iterator<Item = (NodeId, u64)> {
        self.lacking.iter().filter_map(|&read| {
            Some((
                history.node_named(&history.node_at(read))?,
                history.began(read),
            ))
        })
    }

    /// Returns a sentence such as `3 more of this type.`, or an empty string if there are no further
    /// anomalies.
    pub fn more(&self) -> String {
        if self.others == 0 {
            String::new()
        } else {
            format!("{} more of this type.", self.others)
        }
    }
}

/// Keeps the first counterexample with each title, and counts the later ones in its `others` field.
pub(crate) fn merged(
    counterexamples: impl IntoIterator<Item = Counterexample>,
) -> Vec<Counterexample> {
    let mut merged: Vec<Counterexample> = Vec::new();
    for counterexample in counterexamples {
        match merged
            .iter_mut()
            .find(|other| other.name() == counterexample.name())
        {
            Some(other) => other.others += 1 + counterexample.others,
            None => merged.push(counterexample),
        }
    }
    merged
}

impl WitnessOp {
    /// Describes the operation at history index `operation`. If the operation did not succeed, its error
    /// replaces `answer`.
    pub fn new(
        history: &History,
        operation: u32,
        request: impl Into<String>,
        answer: impl Into<String>,
    ) -> WitnessOp {
        let event = history.event(operation);
        let answer = if event.kind == OpType::Ok {
            answer.into()
        } else {
            problem(event)
        };
        let (request, answer) = (truncated(request.into()), truncated(answer));
        WitnessOp {
            operation,
            request,
            answer,
            remark: String::new(),
        }
    }

    /// Sets the remark.
    pub fn remark(self, remark: impl Into<String>) -> WitnessOp {
        WitnessOp {
            remark: remark.into(),
            ..self
        }
    }
}

/// Truncates a text for display, because a node's reply may be megabytes long.
fn truncated(text: String) -> String {
    const MAX_CHARS: usize = 1000;
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{} …", &text[..end]),
        None => text,
    }
}

/// Describes why an operation did not succeed: a timeout, an error reply or a client crash.
pub fn problem(event: &Op) -> String {
    match event.failure.as_deref().map(|failure| &failure.error) {
        None => "no answer".to_owned(),
        Some(Value::Keyword(name)) if **name == *TIMED_OUT => "no answer in time".to_owned(),
        Some(Value::Str(text)) => match MalformedReply::parse(text) {
            Some(MalformedReply {
                node,
                request,
                problems,
                ..
            }) => {
                format!("{node} {}", MalformedReply::phrase(&request, &problems))
            }
            None => text
                .trim_start_matches("indeterminate: ")
                .lines()
                .next()
                .unwrap_or_default()
                .to_owned(),
        },
        Some(error) => error_in_words(error),
    }
}

/// Formats an error such as `[:abort "text"]` as `error abort: text`.
pub fn error_in_words(error: &Value) -> String {
    match error {
        Value::Vector(parts) if parts.len() == 2 => {
            let [name, text] = [&parts[0], &parts[1]].map(ToString::to_string);
            format!(
                "error {}: {}",
                name.trim_matches(':'),
                text.trim_matches('"')
            )
        }
        error => format!("error {error}"),
    }
}

/// Returns a counterexample for each type of operation, such as `read`, that never succeeded. Each
/// counterexample shows up to three operations that failed with different errors.
pub fn never_successful(history: &History, stats: &Stats) -> Vec<Counterexample> {
    stats
        .never_successful()
        .map(|&(function, _)| Counterexample::never_successful(history, function))
        .collect()
}

impl Counterexample {
    /// Shows the different ways in which the operations of `function` ended, none of which succeeded.
    pub fn never_successful(history: &History, function: Function) -> Counterexample {
        Counterexample::new(
            "never-successful",
            &[("function", &function.name())],
            different_failures(history, |event| event.function == function),
        )
    }

    /// Shows the different ways in which the clients' operations have failed, if any has.
    pub fn failed_operations(history: &History, headline: String) -> Option<Counterexample> {
        let moments =
            different_failures(history, |event| matches!(event.process, Process::Client(_)));
        let first = moments.first()?.operation;
        let subject = match history.event(history.event(first).invocation).value {
            OpValue::Element(element) => Some(json::from_edn(&history.edn(element))),
            _ => None,
        };
        Some(Counterexample {
            headline,
            failing: Some(first),
            subjects: Vec::from_iter(subject),
            ..Counterexample::new(FAILED_OPERATIONS, &[], moments)
        })
    }
}

/// The kind of [`Counterexample::failed_operations`].
pub const FAILED_OPERATIONS: &str = "failed-operations";

/// Returns the first operations that are `wanted` and have failed, each with another error.
fn different_failures(history: &History, wanted: impl Fn(&Op) -> bool) -> Vec<WitnessOp> {
    const SHOWN: usize = 3;
    let mut witnesses: Vec<WitnessOp> = Vec::new();
    for (index, event) in (0..).zip(history.events()) {
        if !matches!(event.kind, OpType::Fail | OpType::Info) || !wanted(event) {
            continue;
        }
        let answer = truncated(problem(event));
        if witnesses.iter().any(|witness| witness.answer == answer) {
            continue;
        }

        let request = match json::from_edn(&history::file::value(history, &event.value, SHOWN)) {
            Json::Null => event.function.name().to_owned(),
            value => format!("{} {value}", event.function.name()),
        };
        witnesses.push(WitnessOp::new(history, index, request, ""));
        if witnesses.len() == SHOWN {
            break;
        }
    }
    witnesses
}

/// Returns a counterexample if a node returned a number as a JSON string, such as `"7"` for `7`.
pub(crate) fn number_as_text(history: &History) -> Option<Counterexample> {
    /// The number of events to scan at the end of the history. A node with this bug shows it in every reply,
    /// so a sample is enough.
    const SCANNED_EVENTS: u32 = 200;
    let end = history.events().len() as u32;
    number_as_text_among(history, end.saturating_sub(SCANNED_EVENTS)..end)
}

/// Like [`number_as_text`], for the events with these indices.
pub(crate) fn number_as_text_among(
    history: &History,
    indices: impl Iterator<Item = u32>,
) -> Option<Counterexample> {
    if !history.workload().has_only_numbers() {
        return None;
    }
    let number = |event: &Op| -> Option<i64> {
        let value = history::file::value(history, &event.value, usize::MAX).to_string();
        value
            .split('"')
            .skip(1)
            .step_by(2)
            .find_map(|text| text.parse().ok())
    };
    let mut events = indices.map(|index| (index, history.event(index)));
    let (index, event, value) =
        events.find_map(|(index, event)| Some((index, event, number(event)?)))?;
    let witnesses = vec![WitnessOp::new(
        history,
        index,
        "read",
        format!("\"{value}\""),
    )];
    Some(Counterexample::new(
        "number-as-text",
        &[("node", &history.node_of(event.process)), ("value", &value)],
        witnesses,
    ))
}

/// Formats a time of the history as "1.234 s".
pub fn seconds(nanoseconds: u64) -> String {
    format!("{:.3} s", nanoseconds as f64 / 1e9)
}

/// Formats values as an English list: `17, 18 and 19`. A long list ends in `and 12 more`.
pub fn list(values: impl ExactSizeIterator<Item = impl ToString>) -> String {
    const SHOWN: usize = 5;
    let all = values.len();
    let mut shown: Vec<String> = values.take(SHOWN).map(|value| value.to_string()).collect();
    if all > SHOWN {
        shown.push(format!("{} more", all - SHOWN));
    }
    enumeration(&shown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_replies_are_shortened() {
        let long = "é".repeat(100_000);
        let counterexample = Counterexample::new(
            "echo",
            &[("node", &"n0"), ("sent", &"a"), ("received", &long)],
            Vec::new(),
        );
        assert!(
            counterexample.headline.chars().count() + counterexample.advice.chars().count() < 2000
        );
        assert!(format!("{}{}", counterexample.headline, counterexample.advice).contains("éé …"));
    }

    #[test]
    fn each_listed_claim_is_that_of_a_known_anomaly() {
        for (claim, kinds) in CLAIMS.lines().map(|line| line.split_once(": ").unwrap()) {
            for kind in kinds.split(' ') {
                assert!(
                    TEMPLATES
                        .lines()
                        .chain(CAUSES_FIRST.lines())
                        .any(|line| line == kind),
                    "{kind}"
                );
                assert_eq!(
                    Counterexample::new(kind, &[], Vec::new()).claim().name(),
                    claim
                );
            }
        }
    }
}
