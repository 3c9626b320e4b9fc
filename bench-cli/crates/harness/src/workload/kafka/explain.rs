//! What went wrong with the logs: the story of the first anomaly of each type.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde_json::json;

use super::anomalies::{Analysis, Anomaly, Invented, LogFault};
use super::operations::{LogAction, LogOperation, LogOperations};
use crate::checker::Exceptions;
use crate::checker::counterexample::CAUSES_FIRST;
use crate::workload::prelude::*;

/// The stories of a history.
pub(super) fn of(
    history: &History,
    operations: &LogOperations<'_>,
    analysis: &Analysis,
) -> Vec<Counterexample> {
    // The messages of the faults so far. Another fault of the same ones is a consequence.
    let mut told: BTreeSet<(usize, i64)> = BTreeSet::new();
    let about = |kind: &str| {
        let teller = |key| Explainer::new(history, operations, key);
        let (story, count) = if kind == "unseen" {
            let all =
                analysis.unseen.iter().flat_map(|(key, values)| values.iter().map(|value| (*key, *value)));
            let unseen: Vec<(usize, i64)> = all.filter(|message| !told.contains(message)).collect();
            let &(key, value) = unseen.first()?;
            if Exceptions::of(history).count > 0 {
                // The polls got malformed replies, which are reported by themselves.
                return None;
            }
            (teller(key).unseen(value)?, unseen.len())
        } else {
            let of = |key: usize, anomaly| missed(anomaly).iter().map(move |value| (key, *value));
            let found = analysis.anomalies.get(kind)?.iter();
            let causes: Vec<&(usize, Anomaly)> = found
                .filter(|(key, anomaly)| !of(*key, anomaly).all(|message| told.contains(&message)))
                .collect();
            told.extend(causes.iter().flat_map(|(key, anomaly)| of(*key, anomaly)));
            let (key, first) = causes.iter().min_by_key(|(_, anomaly)| when(anomaly))?;
            (teller(*key).tell(first)?, causes.len())
        };
        Some(Counterexample { kind: kind.to_owned(), others: count - 1, ..story })
    };
    merged(CAUSES_FIRST.lines().filter_map(about))
}

/// The story of a message that nobody sent, which the node has `written` so.
pub(super) fn of_invented(
    history: &History,
    operations: &LogOperations<'_>,
    invented: Invented,
    written: &Value,
) -> Counterexample {
    let Invented { key, value, reader } = invented;
    let teller = Explainer::new(history, operations, key);
    if written.as_int().is_none() {
        let poll = WitnessOp::new(history, reader, format!("poll {:?}", teller.name), written.to_string());
        return Counterexample::new(
            "odd-message",
            &[("node", &history.node_at(reader)), ("value", written)],
            vec![poll],
        );
    }
    let moments = vec![teller.moment(reader, value).remark("nobody sent it")];
    let polled = teller.seen.iter().find(|seen| seen.index == reader && seen.value == value);
    let offset = polled.and_then(|seen| seen.offset).unwrap_or_default();
    let name = if teller.send_of(offset).is_some() { "swapped-pair" } else { "invented-message" };
    let details: [(&str, &dyn Display); 3] =
        [("value", &value), ("node", &history.node_at(reader)), ("offset", &offset)];
    teller.story(name, &details, moments, &[value])
}

/// A number that is smaller for earlier anomalies of one type.
fn when(anomaly: &Anomaly) -> i64 {
    anomaly.operations.last().map_or(anomaly.values[0], |last| i64::from(*last))
}

/// The messages that clients should have got in another way.
fn missed(anomaly: &Anomaly) -> &[i64] {
    match &anomaly.fault {
        LogFault::Jump { delta: 2.., skipped } => skipped,
        _ => &anomaly.values,
    }
}

/// Tells what happened to one log.
struct Explainer<'a> {
    history: &'a History,
    name: &'a str,
    /// The messages that operations sent and polled, in order.
    seen: Vec<Seen>,
}

/// A message in an operation.
struct Seen {
    index: u32,
    /// Only known if the operation succeeded.
    offset: Option<i64>,
    value: i64,
    is_sent: bool,
}

impl Explainer<'_> {
    fn new<'a>(history: &'a History, operations: &LogOperations<'a>, key: usize) -> Explainer<'a> {
        let mut seen = Vec::new();
        for &LogOperation { index, ref action, .. } in &operations.all {
            match action {
                &LogAction::Send { key: of, value, offset } if of == key => {
                    seen.push(Seen { index, offset, value, is_sent: true });
                }
                LogAction::Poll(polled) => {
                    let list = polled.iter().filter(|(of, _)| *of == key).flat_map(|(_, list)| list);
                    seen.extend(list.map(|&(offset, value)| Seen {
                        index,
                        offset: Some(offset),
                        value,
                        is_sent: false,
                    }));
                }
                _ => {}
            }
        }
        Explainer { history, name: operations.keys[key], seen }
    }

    fn tell(&self, anomaly: &Anomaly) -> Option<Counterexample> {
        Some(match (&anomaly.fault, &anomaly.values[..], &anomaly.operations[..]) {
            (LogFault::SharedOffset { offset, .. }, values, _) => self.shared(*offset, values)?,
            (LogFault::Repeated { offsets }, &[value], _) => self.repeated(value, offsets)?,
            (LogFault::Lost { .. }, &[value], &[later, writer]) => self.lost(value, writer, later)?,
            (LogFault::Aborted, &[value], &[writer, reader]) => {
                self.pair("refused-message", value, [writer, reader], "it is there")
            }
            (LogFault::Early, &[value], &[writer, reader]) => {
                self.pair("early-message", value, [reader, writer], "sent only now")
            }
            (LogFault::Jump { delta, skipped }, &[first, second], operations) => {
                self.jump([first, second], *delta, skipped, operations)?
            }
            _ => return None,
        })
    }

    /// The story of a message with two operations, about the node of the first.
    fn pair(&self, name: &str, value: i64, [first, second]: [u32; 2], remark: &str) -> Counterexample {
        let moments = vec![self.moment(first, value), self.moment(second, value).remark(remark)];
        self.story(name, &[("node", &self.history.node_at(first)), ("value", &value)], moments, &[value])
    }

    /// The story of an offset with several messages.
    fn shared(&self, offset: i64, values: &[i64]) -> Option<Counterexample> {
        let first_at = |&value: &i64| {
            let index = self.find(true, offset, value).or_else(|| self.find(false, offset, value))?;
            Some((index, value))
        };
        let mut seen: Vec<(u32, i64)> = values.iter().filter_map(first_at).collect();
        seen.sort_unstable();
        let [(one, first), (other, second), ..] = seen[..] else { return None };
        let [node, other_node] = [one, other].map(|index| self.history.node_at(index));
        let began = self.history.began(other);
        let name = match () {
            () if self.sent(one).is_none() || self.sent(other).is_none() => "shared-offset",
            () if node != other_node => "shared-offset-by-two",
            () if self.history.event(one).time < began => "shared-offset-in-turn",
            () => "shared-offset-by-one",
        };
        let details: [(&str, &dyn Display); 5] = [
            ("first", &first),
            ("second", &second),
            ("offset", &offset),
            ("node", &node),
            ("other", &other_node),
        ];
        let moments = vec![self.moment(one, first), self.moment(other, second).remark("the same offset")];
        Some(self.story(name, &details, moments, &[first, second]))
    }

    /// The story of a message that polls left out.
    fn lost(&self, value: i64, writer: u32, later_reader: u32) -> Option<Counterexample> {
        let offset = self.sent(writer)?;
        let later = || self.seen.iter().filter(|seen| !seen.is_sent && seen.offset > Some(offset));
        let reader = later().find(|seen| seen.index > writer).map_or(later_reader, |seen| seen.index);
        let next = later().min_by_key(|seen| (seen.offset, seen.value)).map_or(0, |seen| seen.value);
        let [node, other] = [writer, reader].map(|index| self.history.node_at(index));
        let details: [(&str, &dyn Display); 4] =
            [("node", &node), ("other", &other), ("value", &value), ("offset", &offset)];
        let poll = self.moment(reader, next).remark(format!("later messages, but not {value}"));
        let is_first = self.seen.iter().filter_map(|seen| seen.offset).min() == Some(offset);
        let name = if is_first { "lost-first-message" } else { "lost-message" };
        Some(self.story(name, &details, vec![self.moment(writer, value), poll], &[value]))
    }

    /// The story of a message with several offsets.
    fn repeated(&self, value: i64, offsets: &[i64]) -> Option<Counterexample> {
        let sent = offsets.iter().find_map(|&offset| Some((self.find(true, offset, value)?, offset)));
        let polled = offsets.iter().filter_map(|&offset| Some((self.find(false, offset, value)?, offset)));
        let polled: Vec<(u32, i64)> = polled.collect();
        let is_polled = |offset| polled.iter().any(|(_, polled)| *polled == offset);
        let (name, (first, offset), (second, other), remark) = match (sent, &polled[..]) {
            (Some(sent), &[other, ..]) if !is_polled(sent.1) => {
                ("wrong-offset", sent, other, "another offset")
            }
            (_, &[one, other, ..]) => ("stored-twice", one, other, "a second time"),
            _ => return None,
        };
        let mut moments = vec![self.moment(first, value), self.moment(second, value).remark(remark)];
        if first == second {
            moments.remove(0);
        }
        let node = self.history.node_at(first);
        let details: [(&str, &dyn Display); 4] =
            [("node", &node), ("value", &value), ("offset", &offset), ("other", &other)];
        Some(self.story(name, &details, moments, &[value]))
    }

    /// The story of a client that did not move one place ahead in the log.
    fn jump(
        &self,
        [first, second]: [i64; 2],
        delta: i64,
        skipped: &[i64],
        operations: &[u32],
    ) -> Option<Counterexample> {
        let &last = operations.last()?;
        let missed = skipped.first().filter(|_| delta > 1).copied();
        let send = missed.and_then(|value| self.send_of(value));
        let (name, remark) = match missed {
            Some(_) => ("skipped-message", ""),
            None if self.sent(last).is_some() => ("wrong-order", "the lower offset"),
            None if first == second => ("returned-again", "again"),
            None => ("read-backwards", "back again"),
        };
        let mut moments: Vec<WitnessOp> = operations
            .iter()
            .map(|&index| self.moment(index, if index == last { second } else { first }))
            .collect();
        let last_moment = moments.pop().map(|last| last.remark(remark));
        moments.extend(last_moment);
        moments.extend(send.map(|send| self.moment(send, missed.unwrap_or_default()).remark("skipped")));
        moments.sort_by_key(|moment| moment.operation);
        let value = missed.unwrap_or(first);
        // `skipped` has only the first messages, which are more than a list shows.
        let message = |place: usize| skipped.get(place).copied().unwrap_or_default();
        let all = list((0..delta.max(1) as usize - 1).map(message));
        let details: [(&str, &dyn Display); 6] = [
            ("skipped", &all),
            ("client", &self.history.event(last).process),
            ("node", &self.history.node_at(last)),
            ("first", &first),
            ("second", &second),
            ("value", &value),
        ];
        Some(self.story(name, &details, moments, &[&[value, first, second], skipped].concat()))
    }

    /// The story of an acknowledged message at the end of a log that nobody polled.
    fn unseen(&self, value: i64) -> Option<Counterexample> {
        let send = self.send_of(value)?;
        let last = self.seen.iter().rfind(|seen| !seen.is_sent);
        let last = last.map(|seen| self.moment(seen.index, seen.value));
        let last = last.map(|moment| moment.remark("the last poll of this log with messages"));
        let moments = std::iter::once(self.moment(send, value)).chain(last).collect();
        let details: [(&str, &dyn Display); 3] =
            [("node", &self.history.node_at(send)), ("value", &value), ("offset", &self.sent(send)?)];
        Some(self.story("unseen-message", &details, moments, &[value]))
    }

    fn story(
        &self,
        name: &str,
        details: &[(&str, &dyn Display)],
        moments: Vec<WitnessOp>,
        values: &[i64],
    ) -> Counterexample {
        let log: (&str, &dyn Display) = ("log", &format!("log {:?}", self.name));
        let story = Counterexample::new(name, &[details, &[log]].concat(), moments);
        Counterexample {
            picture: self.picture(values),
            subjects: vec![json!(self.name), json!(values[0])],
            ..story
        }
    }

    /// The offset that an operation got for its message, if it sent one and succeeded.
    fn sent(&self, index: u32) -> Option<i64> {
        self.seen.iter().find(|seen| seen.is_sent && seen.index == index)?.offset
    }

    fn send_of(&self, message: i64) -> Option<u32> {
        Some(self.seen.iter().find(|seen| seen.is_sent && seen.value == message)?.index)
    }

    /// The first operation that sent or polled a message at this offset.
    fn find(&self, is_sent: bool, offset: i64, message: i64) -> Option<u32> {
        let wanted = (is_sent, Some(offset), message);
        Some(self.seen.iter().find(|seen| (seen.is_sent, seen.offset, seen.value) == wanted)?.index)
    }

    /// An operation, with the messages near this one.
    fn moment(&self, index: u32, near: i64) -> WitnessOp {
        /// How many messages of a poll are shown.
        const SHOWN: usize = 4;
        let name = self.name;
        let list: Vec<&Seen> = self.seen.iter().filter(|seen| seen.index == index).collect();
        if let [Seen { is_sent: true, value, offset, .. }] = list[..] {
            let answer = format!("ok, offset {}", offset.unwrap_or_default());
            return WitnessOp::new(self.history, index, format!("send {value} to {name:?}"), answer);
        }
        let place = list.iter().position(|seen| seen.value == near).unwrap_or_default();
        let start = place.saturating_sub(1).min(list.len().saturating_sub(SHOWN));
        let end = (start + SHOWN).min(list.len());
        let shown = list[start..end].iter();
        let shown = shown.map(|seen| format!("{}: {}", seen.offset.unwrap_or_default(), seen.value));
        let mut shown = shown.collect::<Vec<_>>().join(", ");
        if start > 0 {
            shown.insert_str(0, "…, ");
        }
        if end < list.len() {
            shown.push_str(", …");
        }
        WitnessOp::new(self.history, index, format!("poll {name:?}"), shown)
    }

    /// The log around these messages, as all clients together saw it.
    fn picture(&self, values: &[i64]) -> Diagram {
        const AROUND: usize = 4;
        let mut log: BTreeMap<i64, BTreeSet<i64>> = BTreeMap::new();
        for (offset, value) in self.seen.iter().filter_map(|seen| Some((seen.offset?, seen.value))) {
            log.entry(offset).or_default().insert(value);
        }
        let is_told = |held: &BTreeSet<i64>| values.iter().any(|value| held.contains(value));
        let place = log.values().position(is_told).unwrap_or_default();
        let part = || log.iter().skip(place.saturating_sub(AROUND)).take(2 * AROUND + 1);
        let offsets = part().map(|(offset, _)| (offset.to_string(), false)).collect();
        let messages = part().map(|(_, held)| (list(held.iter()), is_told(held))).collect();
        let name = format!("log {:?}", self.name);
        Diagram::Rows(vec![
            ValueRow { name: "offset".to_owned(), values: offsets },
            ValueRow { name, values: messages },
        ])
    }
}
