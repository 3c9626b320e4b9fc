//! Faults of the nodes, told by the operations that prove them.

use std::fmt::Display;

use serde_json::Value as Json;

use super::Stats;
use crate::address::NodeId;
use crate::edn::Value;
use crate::history::{Function, History, Op, OpType, TIMED_OUT};
use crate::{history, json};

/// The words of each story: a name, the broken promise, and where to look first. Names in braces stand for
/// what differs from run to run.
const WORDS: &str = include_str!("../../data/anomaly-texts.txt");

/// The types of anomalies in logs and transactions, a line for each: causes before their effects, and cycles
/// last.
pub const CAUSES_FIRST: &str = include_str!("../../data/anomaly-order.txt");

/// One fault.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Counterexample {
    /// Its type: Maelstrom's name, such as `lost-write`, if it has one.
    pub kind: String,
    /// How many more such faults the history has.
    pub others: usize,
    /// The broken promise. It begins with a name for the fault.
    pub headline: String,
    /// Where to look first.
    pub advice: String,
    /// The operations that prove it.
    pub moments: Vec<WitnessOp>,
    /// What shows it best.
    pub picture: Diagram,
    /// The values that a message about it contains.
    pub subjects: Vec<Json>,
    /// The last reads of the nodes that lack the value, if it is one of a set.
    pub lacking: Vec<u32>,
}

/// An operation in a story.
#[derive(Clone, Debug, PartialEq)]
pub struct WitnessOp {
    /// The index of its completion, or of its invocation if it has none.
    pub operation: u32,
    /// The request, in words.
    pub request: String,
    /// The reply, in words.
    pub answer: String,
    /// What is remarkable about it. May be empty.
    pub remark: String,
}

/// What shows a fault best.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Diagram {
    /// The operations over time.
    #[default]
    Timeline,
    /// A cycle: each operation came before the next one, as its remark says, and the last before the first.
    Cycle,
    /// Rows of values, such as a log with its offsets.
    Rows(Vec<ValueRow>),
}

/// A row of values.
#[derive(Clone, Debug, PartialEq)]
pub struct ValueRow {
    /// Its name.
    pub name: String,
    /// The values, and whether each is part of the fault.
    pub values: Vec<(String, bool)>,
}

impl Counterexample {
    /// The story with the words of this name, and what its braces stand for.
    pub fn new(name: &str, details: &[(&str, &dyn Display)], moments: Vec<WitnessOp>) -> Counterexample {
        let words = WORDS.split("\n\n").find_map(|words| words.strip_prefix(name)?.strip_prefix('\n'));
        let filled = details.iter().fold(words.unwrap_or(name).to_owned(), |words, (name, detail)| {
            words.replace(&format!("{{{name}}}"), &readable(detail.to_string()))
        });
        let (headline, advice) = filled.trim_end().split_once('\n').unwrap_or((&filled, ""));
        Counterexample {
            kind: name.to_owned(),
            headline: headline.to_owned(),
            advice: advice.to_owned(),
            moments,
            ..Counterexample::default()
        }
    }

    /// The name for the fault.
    pub fn name(&self) -> &str {
        self.headline.split(':').next().unwrap_or_default()
    }

    /// The nodes that lack a set's value, each with the time at which its last read began.
    pub fn lacking_nodes(&self, history: &History) -> impl Iterator<Item = (NodeId, u64)> {
        self.lacking
            .iter()
            .filter_map(|&read| Some((history.node_named(&history.node_at(read))?, history.began(read))))
    }

    /// How many more such faults there are, in words; empty if there is none.
    pub fn more(&self) -> String {
        if self.others == 0 { String::new() } else { format!("{} more of this type.", self.others) }
    }
}

/// One story for each name, in the order of the first ones.
pub fn merged(stories: impl IntoIterator<Item = Counterexample>) -> Vec<Counterexample> {
    let mut merged: Vec<Counterexample> = Vec::new();
    for story in stories {
        match merged.iter_mut().find(|other| other.name() == story.name()) {
            Some(other) => other.others += 1 + story.others,
            None => merged.push(story),
        }
    }
    merged
}

impl WitnessOp {
    /// The operation that ended with this event, or only began with it. `answer` counts if it succeeded.
    pub fn new(
        history: &History,
        operation: u32,
        request: impl Into<String>,
        answer: impl Into<String>,
    ) -> WitnessOp {
        let event = history.event(operation);
        let answer = if event.kind == OpType::Ok { answer.into() } else { problem(event) };
        let (request, answer) = (readable(request.into()), readable(answer));
        WitnessOp { operation, request, answer, remark: String::new() }
    }

    /// The same with a remark.
    pub fn remark(self, remark: impl Into<String>) -> WitnessOp {
        WitnessOp { remark: remark.into(), ..self }
    }
}

/// As much of a text as people read: a node may answer with megabytes.
fn readable(text: String) -> String {
    const LONGEST: usize = 1000;
    match text.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{} …", &text[..end]),
        None => text,
    }
}

/// What a client got instead of success, in words.
pub fn problem(event: &Op) -> String {
    match event.failure.as_deref().map(|failure| &failure.error) {
        None => "no answer".to_owned(),
        Some(Value::Keyword(name)) if **name == *TIMED_OUT => "no answer in time".to_owned(),
        Some(Value::Str(text)) => {
            text.trim_start_matches("indeterminate: ").lines().next().unwrap_or_default().to_owned()
        }
        Some(error) => error_in_words(error),
    }
}

/// The error that a node answered, without Clojure's marks.
pub fn error_in_words(error: &Value) -> String {
    match error {
        Value::Vector(parts) if parts.len() == 2 => {
            let [name, text] = [&parts[0], &parts[1]].map(ToString::to_string);
            format!("error {}: {}", name.trim_matches(':'), text.trim_matches('"'))
        }
        error => format!("error {error}"),
    }
}

/// A story for each function of which no operation succeeded: the first ones that failed in different ways.
pub fn never_successful(history: &History, stats: &Stats) -> Vec<Counterexample> {
    const SHOWN: usize = 3;
    let never = stats.by_function.iter().filter(|(of, outcomes)| *of != Function::Crash && outcomes.ok == 0);
    never
        .map(|(function, _)| {
            let mut moments: Vec<WitnessOp> = Vec::new();
            for (index, event) in (0..).zip(history.events()) {
                let is_end = event.function == *function && event.kind != OpType::Invoke;
                if is_end && moments.iter().all(|moment| moment.answer != readable(problem(event))) {
                    let value = json::from_edn(&history::file::value(history, &event.value, SHOWN));
                    let value = if value.is_null() { String::new() } else { format!(" {value}") };
                    moments.push(WitnessOp::new(history, index, format!("{}{value}", function.name()), ""));
                    if moments.len() == SHOWN {
                        break;
                    }
                }
            }
            Counterexample::new("never-successful", &[("function", &function.name())], moments)
        })
        .collect()
}

/// The story of a number that a node returned as a text.
pub fn number_as_text(history: &History) -> Option<Counterexample> {
    /// Such a node does it always, so the last events are enough.
    const LAST: usize = 200;
    if !history.workload().has_only_numbers() {
        return None;
    }
    let number = |event: &Op| -> Option<i64> {
        let value = history::file::value(history, &event.value, usize::MAX).to_string();
        value.split('"').skip(1).step_by(2).find_map(|text| text.parse().ok())
    };
    let events = (0..).zip(history.events()).skip(history.events().len().saturating_sub(LAST));
    let (index, event, value) =
        events.into_iter().find_map(|(index, event)| Some((index, event, number(event)?)))?;
    let moments = vec![WitnessOp::new(history, index, "read", format!("\"{value}\""))];
    Some(Counterexample::new(
        "number-as-text",
        &[("node", &history.node_of(event.process)), ("value", &value)],
        moments,
    ))
}

/// Values in words: `17, 18 and 19`, or the first few of many.
pub fn list(values: impl ExactSizeIterator<Item = impl ToString>) -> String {
    const SHOWN: usize = 5;
    let all = values.len();
    let mut shown: Vec<String> = values.take(SHOWN).map(|value| value.to_string()).collect();
    if all > SHOWN {
        shown.push(format!("{} more", all - SHOWN));
    }
    match shown.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => shown.concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_replies_are_shortened() {
        let long = "é".repeat(100_000);
        let story =
            Counterexample::new("echo", &[("node", &"n0"), ("sent", &"a"), ("received", &long)], Vec::new());
        assert!(story.headline.chars().count() + story.advice.chars().count() < 2000);
        assert!(format!("{}{}", story.headline, story.advice).contains("éé …"));
    }
}
