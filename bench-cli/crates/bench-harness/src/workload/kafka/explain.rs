//! Builds a counterexample for the first `kafka` anomaly of each type.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use serde_json::json;

use super::anomalies::{Analysis, Anomaly, AnomalyKind, InventedMessage};
use super::operations::{LogAction, LogOperation, LogOperations};
use crate::checker::Exceptions;
use crate::checker::counterexample::CAUSES_FIRST;
use crate::workload::prelude::*;

/// Returns one counterexample per anomaly type, omitting anomalies that follow from those already reported.
pub(super) fn counterexamples(
    history: &History,
    operations: &LogOperations<'_>,
    analysis: &Analysis,
) -> Vec<Counterexample> {
    // The `(key, message)` pairs reported so far. Further anomalies that involve the same messages are
    // treated as consequences and skipped.
    let mut reported: BTreeSet<(usize, i64)> = BTreeSet::new();
    let has_last_polls = !have_all_lost_their_keys(history);
    let about = |kind: &str| {
        let explainer = |key| Explainer::new(history, operations, key);
        // Whether the anomaly is only that no poll returned a message.
        let mut is_unpolled = true;
        let (counterexample, count) = if kind == "unseen" {
            let all = analysis
                .unseen
                .iter()
                .flat_map(|(key, values)| values.iter().map(|value| (*key, *value)));
            let unseen: Vec<(usize, i64)> =
                all.filter(|message| !reported.contains(message)).collect();
            let &(key, value) = unseen.first()?;
            if Exceptions::of(history).count > 0 {
                // The polls got malformed replies, which are reported separately.
                return None;
            }
            (explainer(key).unseen(value)?, unseen.len())
        } else {
            let of = |key: usize, anomaly| affected(anomaly).iter().map(move |value| (key, *value));
            let found = analysis.anomalies.get(kind)?.iter();
            let causes: Vec<&(usize, Anomaly)> = found
                .filter(|(key, anomaly)| {
                    !of(*key, anomaly).all(|message| reported.contains(&message))
                })
                .collect();
            let (key, first) = causes.iter().min_by_key(|(_, anomaly)| sort_key(anomaly))?;
            is_unpolled = matches!(first.kind, AnomalyKind::Lost { .. });
            if has_last_polls || !is_unpolled {
                reported.extend(causes.iter().flat_map(|(key, anomaly)| of(*key, anomaly)));
            }
            (explainer(*key).explain(first)?, causes.len())
        };
        let counterexample = Counterexample {
            kind: kind.to_owned(),
            others: count - 1,
            ..counterexample
        };
        if is_unpolled && !has_last_polls {
            let Counterexample {
                kind,
                headline,
                advice,
                ..
            } = Counterexample::new("unassigned-polls", &[], Vec::new());
            return Some(Counterexample {
                kind,
                headline,
                advice,
                ..counterexample
            });
        }
        Some(counterexample)
    };
    merged(CAUSES_FIRST.lines().filter_map(about))
}

/// Returns whether each client that was assigned all keys at the end of the run was then replaced, after an error or a
/// timeout.
fn have_all_lost_their_keys(history: &History) -> bool {
    let events = history.events();
    let is_last_assignment =
        |op: &Op| op.is_final && op.kind == OpType::Ok && op.function == Function::Assign;
    let mut assignments = events
        .iter()
        .enumerate()
        .filter(|(_, op)| is_last_assignment(op))
        .peekable();
    assignments.peek().is_some()
        && assignments.all(|(index, assign)| {
            events[index..]
                .iter()
                .any(|later| later.process == assign.process && later.kind == OpType::Info)
        })
}

/// Explains a polled message that no client sent. `written` is the message as the node returned it.
pub(super) fn invented_message(
    history: &History,
    operations: &LogOperations<'_>,
    invented: InventedMessage,
    written: &Value,
) -> Counterexample {
    let InventedMessage { key, value, reader } = invented;
    let explainer = Explainer::new(history, operations, key);
    if written.as_int().is_none() {
        let poll = WitnessOp::new(
            history,
            reader,
            format!("poll {:?}", explainer.name),
            written.to_string(),
        );
        return Counterexample::new(
            "odd-message",
            &[("node", &history.node_at(reader)), ("value", written)],
            vec![poll],
        );
    }
    let witnesses = vec![explainer.witness(reader, value).remark("nobody sent it")];
    let polled = explainer
        .seen
        .iter()
        .find(|seen| seen.index == reader && seen.value == value);
    let offset = polled.and_then(|seen| seen.offset).unwrap_or_default();
    // Small offsets nearly always equal some message, so both numbers must match one acknowledged send.
    let is_swapped = explainer.find(true, value, offset).is_some()
        && explainer.find(false, value, offset).is_none();
    let name = if is_swapped {
        "swapped-pair"
    } else {
        "invented-message"
    };
    let details: [(&str, &dyn Display); 3] = [
        ("value", &value),
        ("node", &history.node_at(reader)),
        ("offset", &offset),
    ];
    explainer.counterexample(name, &details, witnesses, &[value])
}

/// Returns a sort key that orders anomalies of one type from earliest to latest.
fn sort_key(anomaly: &Anomaly) -> i64 {
    anomaly
        .operations
        .last()
        .map_or(anomaly.values[0], |last| i64::from(*last))
}

/// Returns the messages that an anomaly affects. For a forward jump, these are the skipped messages.
fn affected(anomaly: &Anomaly) -> &[i64] {
    match &anomaly.kind {
        AnomalyKind::Jump {
            delta: 2..,
            skipped,
        } => skipped,
        _ => &anomaly.values,
    }
}

/// Builds counterexamples for one key's log.
struct Explainer<'a> {
    history: &'a History,
    name: &'a str,
    /// Every send and poll of a message of this log, in history order.
    seen: Vec<Occurrence>,
}

/// One occurrence of a message in a send or a poll.
struct Occurrence {
    index: u32,
    /// The message's offset. `None` if the send did not succeed.
    offset: Option<i64>,
    value: i64,
    is_sent: bool,
}

impl Explainer<'_> {
    fn new<'a>(history: &'a History, operations: &LogOperations<'a>, key: usize) -> Explainer<'a> {
        let mut seen = Vec::new();
        for &LogOperation {
            index, ref action, ..
        } in &operations.all
        {
            match action {
                &LogAction::Send {
                    key: of,
                    value,
                    offset,
                } if of == key => {
                    seen.push(Occurrence {
                        index,
                        offset,
                        value,
                        is_sent: true,
                    });
                }
                LogAction::Poll(polled) => {
                    let list = polled
                        .iter()
                        .filter(|(of, _)| *of == key)
                        .flat_map(|(_, list)| list);
                    seen.extend(list.map(|&(offset, value)| Occurrence {
                        index,
                        offset: Some(offset),
                        value,
                        is_sent: false,
                    }));
                }
                _ => {}
            }
        }
        Explainer {
            history,
            name: operations.keys[key],
            seen,
        }
    }

    fn explain(&self, anomaly: &Anomaly) -> Option<Counterexample> {
        Some(
            match (&anomaly.kind, &anomaly.values[..], &anomaly.operations[..]) {
                (AnomalyKind::SharedOffset { offset, .. }, values, _) => {
                    self.shared(*offset, values)?
                }
                (AnomalyKind::Repeated { offsets }, &[value], _) => {
                    self.repeated(value, offsets)?
                }
                (AnomalyKind::Lost { .. }, &[value], &[later, writer]) => {
                    self.lost(value, writer, later)?
                }
                (AnomalyKind::Aborted, &[value], &[writer, reader]) => self.pair(
                    "refused-message",
                    value,
                    [writer, reader],
                    "returns the refused message",
                ),
                (AnomalyKind::Early, &[value], &[writer, reader]) => Counterexample {
                    failing: Some(reader),
                    ..self.pair(
                        "early-message",
                        value,
                        [reader, writer],
                        "sent after the poll",
                    )
                },
                (AnomalyKind::Jump { delta, skipped }, &[first, second], operations) => {
                    self.jump([first, second], *delta, skipped, operations)?
                }
                _ => return None,
            },
        )
    }

    /// Builds a counterexample from two operations on the same message. The text names the node that handled
    /// the first operation.
    fn pair(
        &self,
        name: &str,
        value: i64,
        [first, second]: [u32; 2],
        remark: &str,
    ) -> Counterexample {
        let witnesses = vec![
            self.witness(first, value),
            self.witness(second, value).remark(remark),
        ];
        self.counterexample(
            name,
            &[("node", &self.history.node_at(first)), ("value", &value)],
            witnesses,
            &[value],
        )
    }

    /// Explains an offset that has several messages.
    fn shared(&self, offset: i64, values: &[i64]) -> Option<Counterexample> {
        let first_at = |&value: &i64| {
            let index = self
                .find(true, offset, value)
                .or_else(|| self.find(false, offset, value))?;
            Some((index, value))
        };
        let mut seen: Vec<(u32, i64)> = values.iter().filter_map(first_at).collect();
        seen.sort_unstable();
        let [(one, first), (other, second), ..] = seen[..] else {
            return None;
        };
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
        let witnesses = vec![
            self.witness(one, first),
            self.witness(other, second).remark("the same offset"),
        ];
        Some(self.counterexample(name, &details, witnesses, &[first, second]))
    }

    /// Explains an acknowledged message that was never polled, although a later message was.
    fn lost(&self, value: i64, writer: u32, later_reader: u32) -> Option<Counterexample> {
        let offset = self.sent(writer)?;
        let later = || {
            self.seen
                .iter()
                .filter(|seen| !seen.is_sent && seen.offset > Some(offset))
        };
        let reader = later()
            .find(|seen| seen.index > writer)
            .map_or(later_reader, |seen| seen.index);
        let next = later()
            .min_by_key(|seen| (seen.offset, seen.value))
            .map_or(0, |seen| seen.value);
        let [node, other] = [writer, reader].map(|index| self.history.node_at(index));
        let details: [(&str, &dyn Display); 4] = [
            ("node", &node),
            ("other", &other),
            ("value", &value),
            ("offset", &offset),
        ];
        let poll = self
            .witness(reader, next)
            .remark(format!("later messages, but not {value}"));
        let is_first = self.seen.iter().filter_map(|seen| seen.offset).min() == Some(offset);
        // After an assignment, polls begin at the committed offset, except at the end of the run.
        let begins_at_start = |poll: &Occurrence| {
            let client = self.history.event(poll.index).process;
            let mut earlier = self.history.events()[..poll.index as usize].iter();
            earlier
                .rfind(|op| op.process == client && op.function == Function::Assign)
                .is_none_or(|assign| assign.is_final)
        };
        let was_asked_for = later().any(begins_at_start);
        let name = if is_first && was_asked_for {
            "lost-first-message"
        } else {
            "lost-message"
        };
        Some(self.counterexample(
            name,
            &details,
            vec![self.witness(writer, value), poll],
            &[value],
        ))
    }

    /// Explains a message that has several offsets.
    fn repeated(&self, value: i64, offsets: &[i64]) -> Option<Counterexample> {
        let sent = offsets
            .iter()
            .find_map(|&offset| Some((self.find(true, offset, value)?, offset)));
        let polled = offsets
            .iter()
            .filter_map(|&offset| Some((self.find(false, offset, value)?, offset)));
        let polled: Vec<(u32, i64)> = polled.collect();
        let is_polled = |offset| polled.iter().any(|(_, polled)| *polled == offset);
        let (name, (first, offset), (second, other), remark) = match (sent, &polled[..]) {
            (Some(sent), &[other, ..]) if !is_polled(sent.1) => {
                ("wrong-offset", sent, other, "another offset")
            }
            (_, &[one, other, ..]) => ("stored-twice", one, other, "a second time"),
            _ => return None,
        };
        let mut witnesses = vec![
            self.witness(first, value),
            self.witness(second, value).remark(remark),
        ];
        if first == second {
            witnesses.remove(0);
        }
        let node = self.history.node_at(first);
        let details: [(&str, &dyn Display); 4] = [
            ("node", &node),
            ("value", &value),
            ("offset", &offset),
            ("other", &other),
        ];
        Some(self.counterexample(name, &details, witnesses, &[value]))
    }

    /// Explains a client that skipped, repeated or reordered messages.
    fn jump(
        &self,
        [first, second]: [i64; 2],
        delta: i64,
        skipped: &[i64],
        operations: &[u32],
    ) -> Option<Counterexample> {
        let &last = operations.last()?;
        let affected = if delta > 1 {
            skipped.first().copied()
        } else {
            None
        };
        let send = affected.and_then(|value| self.send_of(value));
        let (name, remark) = match affected {
            Some(_) => ("skipped-message", ""),
            None if self.sent(last).is_some() => ("wrong-order", "the lower offset"),
            None if first == second => ("returned-again", "again"),
            None => ("read-backwards", "an earlier message"),
        };
        let mut witnesses: Vec<WitnessOp> = operations
            .iter()
            .map(|&index| self.witness(index, if index == last { second } else { first }))
            .collect();
        let last_witness = witnesses.pop().map(|last| last.remark(remark));
        witnesses.extend(last_witness);
        witnesses.extend(send.map(|send| {
            self.witness(send, affected.unwrap_or_default())
                .remark("skipped")
        }));
        witnesses.sort_by_key(|witness| witness.operation);
        let value = affected.unwrap_or(first);
        // `skipped` holds only the first skipped messages. Padding it is safe, because `list` prints fewer
        // messages than it holds and only counts the rest.
        let message = |position: usize| skipped.get(position).copied().unwrap_or_default();
        let all = list((0..delta.max(1) as usize - 1).map(message));
        let details: [(&str, &dyn Display); 6] = [
            ("skipped", &all),
            ("client", &self.history.event(last).process),
            ("node", &self.history.node_at(last)),
            ("first", &first),
            ("second", &second),
            ("value", &value),
        ];
        let values = [&[value, first, second], skipped].concat();
        Some(Counterexample {
            failing: Some(last),
            ..self.counterexample(name, &details, witnesses, &values)
        })
    }

    /// Explains an acknowledged message at the end of a log that no poll returned.
    fn unseen(&self, value: i64) -> Option<Counterexample> {
        let send = self.send_of(value)?;
        let last = self.seen.iter().rfind(|seen| !seen.is_sent);
        let last = last.map(|seen| self.witness(seen.index, seen.value));
        let last = last.map(|witness| witness.remark("the last poll of this log with messages"));
        let witnesses = std::iter::once(self.witness(send, value))
            .chain(last)
            .collect();
        let details: [(&str, &dyn Display); 3] = [
            ("node", &self.history.node_at(send)),
            ("value", &value),
            ("offset", &self.sent(send)?),
        ];
        Some(self.counterexample("unseen-message", &details, witnesses, &[value]))
    }

    fn counterexample(
        &self,
        name: &str,
        details: &[(&str, &dyn Display)],
        witnesses: Vec<WitnessOp>,
        values: &[i64],
    ) -> Counterexample {
        let log: (&str, &dyn Display) = ("log", &format!("log {:?}", self.name));
        let counterexample = Counterexample::new(name, &[details, &[log]].concat(), witnesses);
        Counterexample {
            picture: self.picture(values),
            subjects: vec![json!(self.name), json!(values[0])],
            ..counterexample
        }
    }

    /// Returns the offset assigned to the send at history index `index`, or `None` if that operation is not a
    /// successful send.
    fn sent(&self, index: u32) -> Option<i64> {
        self.seen
            .iter()
            .find(|seen| seen.is_sent && seen.index == index)?
            .offset
    }

    fn send_of(&self, message: i64) -> Option<u32> {
        Some(
            self.seen
                .iter()
                .find(|seen| seen.is_sent && seen.value == message)?
                .index,
        )
    }

    /// Returns the history index of the first send (if `is_sent`) or poll of `message` at `offset`.
    fn find(&self, is_sent: bool, offset: i64, message: i64) -> Option<u32> {
        let wanted = (is_sent, Some(offset), message);
        Some(
            self.seen
                .iter()
                .find(|seen| (seen.is_sent, seen.offset, seen.value) == wanted)?
                .index,
        )
    }

    /// Describes the operation at history index `index`. For a poll, only the messages surrounding the
    /// message `near` are shown.
    fn witness(&self, index: u32, near: i64) -> WitnessOp {
        /// The maximum number of a poll's messages to show.
        const SHOWN: usize = 4;
        let name = self.name;
        let list: Vec<&Occurrence> = self
            .seen
            .iter()
            .filter(|seen| seen.index == index)
            .collect();
        if let [
            Occurrence {
                is_sent: true,
                value,
                offset,
                ..
            },
        ] = list[..]
        {
            let answer = format!("ok, offset {}", offset.unwrap_or_default());
            return WitnessOp::new(
                self.history,
                index,
                format!("send {value} to {name:?}"),
                answer,
            );
        }
        let position = list
            .iter()
            .position(|seen| seen.value == near)
            .unwrap_or_default();
        let start = position
            .saturating_sub(1)
            .min(list.len().saturating_sub(SHOWN));
        let end = (start + SHOWN).min(list.len());
        let shown = list[start..end].iter();
        let shown =
            shown.map(|seen| format!("{}: {}", seen.offset.unwrap_or_default(), seen.value));
        let mut shown = shown.collect::<Vec<_>>().join(", ");
        if start > 0 {
            shown.insert_str(0, "…, ");
        }
        if end < list.len() {
            shown.push_str(", …");
        }
        WitnessOp::new(self.history, index, format!("poll {name:?}"), shown)
    }

    /// Draws the part of the log around `values`, combining what all clients saw.
    fn picture(&self, values: &[i64]) -> Diagram {
        const AROUND: usize = 4;
        let mut log: BTreeMap<i64, BTreeSet<i64>> = BTreeMap::new();
        for (offset, value) in self
            .seen
            .iter()
            .filter_map(|seen| Some((seen.offset?, seen.value)))
        {
            log.entry(offset).or_default().insert(value);
        }
        let is_involved = |held: &BTreeSet<i64>| values.iter().any(|value| held.contains(value));
        let position = log.values().position(is_involved).unwrap_or_default();
        let part = || {
            log.iter()
                .skip(position.saturating_sub(AROUND))
                .take(2 * AROUND + 1)
        };
        let offsets = part()
            .map(|(offset, _)| (offset.to_string(), false))
            .collect();
        let messages = part()
            .map(|(_, held)| (list(held.iter()), is_involved(held)))
            .collect();
        let name = format!("log {:?}", self.name);
        Diagram::Rows(vec![
            ValueRow {
                name: "offset".to_owned(),
                values: offsets,
            },
            ValueRow {
                name,
                values: messages,
            },
        ])
    }
}
