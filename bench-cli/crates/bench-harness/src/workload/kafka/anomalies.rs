//! Finds the anomalies in a `kafka` history.
//!
//! A log's order is that of the offsets at which its messages were acknowledged or polled. A message's
//! *index* is its position in that order, ignoring gaps, so offsets may be arbitrarily large. After one sort,
//! the analysis takes linear time.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::operations::{LogAction, LogOperation, LogOperations, OffsetMessage};
use crate::workload::prelude::*;

/// An anomaly in one key's log.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Anomaly {
    pub(super) kind: AnomalyKind,
    /// The messages involved.
    pub(super) values: Vec<i64>,
    /// The history indices of the completions that show the anomaly.
    pub(super) operations: Vec<u32>,
}

/// The type of an [`Anomaly`], with its details.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum AnomalyKind {
    /// Several different messages were seen at the same offset.
    SharedOffset { offset: i64, index: usize },
    /// The same message was seen at several offsets.
    Repeated { offsets: Vec<i64> },
    /// An acknowledged message was never polled, although a later message was. The anomaly's operations are
    /// the poll of the later message and the `send` of the lost one.
    Lost { index: usize, later_index: usize },
    /// A poll saw a message whose `send` had failed.
    Aborted,
    /// A poll saw a message before its `send` was invoked. The anomaly's operations are the `send` and the
    /// poll.
    Early,
    /// Two messages that a client sent or polled in succession are `delta` positions apart in the log,
    /// although they should be adjacent.
    Jump { delta: i64, skipped: Vec<i64> },
}

impl Anomaly {
    fn new(
        kind: AnomalyKind,
        values: impl Into<Vec<i64>>,
        operations: impl Into<Vec<u32>>,
    ) -> Anomaly {
        Anomaly {
            kind,
            values: values.into(),
            operations: operations.into(),
        }
    }

    /// Returns the anomaly's magnitude, by which the examples in `results.edn` are ranked.
    pub(super) fn size(&self) -> usize {
        match &self.kind {
            AnomalyKind::SharedOffset { .. } => self.values.len(),
            AnomalyKind::Repeated { offsets } => offsets.len(),
            AnomalyKind::Jump { delta, .. } => delta.unsigned_abs() as usize,
            AnomalyKind::Lost { .. } | AnomalyKind::Aborted | AnomalyKind::Early => 0,
        }
    }

    /// Returns whether a client jumped forward over messages.
    fn is_skip(&self) -> bool {
        matches!(self.kind, AnomalyKind::Jump { delta: 2.., .. })
    }
}

/// A polled message that no client sent to this key. Maelstrom's checker cannot analyse such a history.
#[derive(Clone, Copy, Debug)]
pub(super) struct InventedMessage {
    pub(super) key: usize,
    pub(super) value: i64,
    pub(super) reader: u32,
}

/// All anomalies of a history.
#[derive(Debug, Default)]
pub(super) struct Analysis {
    /// The anomalies with their key indices, grouped by Maelstrom's name for their type.
    pub(super) anomalies: BTreeMap<&'static str, Vec<(usize, Anomaly)>>,
    /// For each key, the acknowledged messages that no poll returned.
    pub(super) unseen: BTreeMap<usize, Vec<i64>>,
}

/// What the history shows about one message.
#[derive(Debug, Default)]
struct LogEntry {
    /// The history index and the type of the completion of the message's `send`.
    writer: Option<(u32, OpType)>,
    /// The history index of the first poll that returned the message.
    reader: Option<u32>,
    /// The distinct offsets at which the message was seen.
    offsets: Vec<i64>,
    /// The message's lowest and highest index in the log.
    indices: Option<(usize, usize)>,
}

/// One key's log.
#[derive(Debug, Default)]
struct KeyLog {
    messages: FxHashMap<i64, LogEntry>,
    /// The messages in order: one for each offset.
    order: Vec<i64>,
    /// The index of each message in `order`.
    index: FxHashMap<i64, usize>,
}

impl KeyLog {
    fn record_offset(&mut self, (offset, value): OffsetMessage) -> &mut LogEntry {
        let message = self.messages.entry(value).or_default();
        if !message.offsets.contains(&offset) {
            message.offsets.push(offset);
        }
        message
    }

    /// Orders the messages by offset. Returns an anomaly for each offset that has several messages.
    fn sort(&mut self) -> Vec<Anomaly> {
        let all = self.messages.iter();
        let mut placed: Vec<OffsetMessage> = all
            .flat_map(|(value, message)| message.offsets.iter().map(|offset| (*offset, *value)))
            .collect();
        placed.sort_unstable();
        let mut shared = Vec::new();
        for (index, of_offset) in placed.chunk_by(|one, other| one.0 == other.0).enumerate() {
            let (offset, first) = of_offset[0];
            self.order.push(first);
            self.index.insert(first, index);
            let values: Vec<i64> = of_offset.iter().map(|(_, value)| *value).collect();
            for value in &values {
                let indices = &mut self.messages.entry(*value).or_default().indices;
                *indices = Some((indices.map_or(index, |(first, _)| first), index));
            }
            if values.len() > 1 {
                shared.push(Anomaly::new(
                    AnomalyKind::SharedOffset { offset, index },
                    values,
                    [],
                ));
            }
        }
        shared
    }

    /// Returns an anomaly unless message `to` directly follows `from` in the log. Returns `None` if either
    /// message has no known index.
    fn jump(&self, from: i64, to: i64, operations: &[u32]) -> Option<Anomaly> {
        const SHOWN: usize = 32;
        let (start, end) = (*self.index.get(&from)?, *self.index.get(&to)?);
        let delta = end as i64 - start as i64;
        let skipped = self.order[..end]
            .iter()
            .skip(start + 1)
            .take(SHOWN)
            .copied()
            .collect();
        (delta != 1)
            .then(|| Anomaly::new(AnomalyKind::Jump { delta, skipped }, [from, to], operations))
    }

    /// Returns the acknowledged messages that no poll returned. Also returns a `Lost` anomaly for each of
    /// them that a poll skipped by returning a later message.
    fn unseen(&self) -> (Vec<i64>, Vec<Anomaly>) {
        let read = self
            .messages
            .values()
            .filter_map(|message| Some((message.indices?.0, message.reader?)));
        let latest = read.max();
        let (mut unseen, mut lost) = (Vec::new(), Vec::new());
        for (&value, message) in self
            .messages
            .iter()
            .filter(|(_, message)| message.reader.is_none())
        {
            let Some((writer, OpType::Ok)) = message.writer else {
                continue;
            };
            unseen.push(value);
            if let (Some((index, last)), Some((later_index, later_reader))) =
                (message.indices, latest)
                && last <= later_index
            {
                lost.push(Anomaly::new(
                    AnomalyKind::Lost { index, later_index },
                    [value],
                    [later_reader, writer],
                ));
            }
        }
        unseen.sort_unstable();
        (unseen, lost)
    }
}

/// A process's position in each log: the last message that it polled and the last one that it sent, each with
/// the history index of the operation.
#[derive(Debug, Default)]
struct Positions {
    polled: FxHashMap<usize, (Option<i64>, u32)>,
    sent: FxHashMap<usize, (i64, u32)>,
}

impl Analysis {
    /// Finds all anomalies.
    ///
    /// # Errors
    /// If a poll saw a message that nobody sent.
    pub(super) fn new(
        operations: &LogOperations<'_>,
        history: &History,
    ) -> Result<Analysis, InventedMessage> {
        let mut logs: Vec<KeyLog> = operations.keys.iter().map(|_| KeyLog::default()).collect();
        for LogOperation {
            index,
            kind,
            action,
            ..
        } in &operations.all
        {
            match action {
                &LogAction::Send { key, value, offset } => {
                    logs[key].messages.entry(value).or_default().writer = Some((*index, *kind));
                    offset.map(|offset| logs[key].record_offset((offset, value)));
                }
                LogAction::Poll(polled) => {
                    for (key, messages) in polled {
                        for &placed in messages {
                            logs[*key]
                                .record_offset(placed)
                                .reader
                                .get_or_insert(*index);
                        }
                    }
                }
                LogAction::Assign(_) => {}
            }
        }
        let mut analysis = Analysis::default();
        for (key, log) in logs.iter_mut().enumerate() {
            analysis.add("inconsistent-offsets", key, log.sort());
            let repeated = log
                .messages
                .iter()
                .filter(|(_, message)| message.offsets.len() > 1);
            let repeated = repeated.map(|(&value, LogEntry { offsets, .. })| {
                let mut offsets = offsets.clone();
                offsets.sort_unstable();
                Anomaly::new(AnomalyKind::Repeated { offsets }, [value], [])
            });
            analysis.add("duplicate", key, repeated);
            let (unseen, lost) = log.unseen();
            analysis.add("lost-write", key, lost);
            if !unseen.is_empty() {
                analysis.unseen.insert(key, unseen);
            }
        }
        let mut positions: FxHashMap<u32, Positions> = FxHashMap::default();
        for operation in &operations.all {
            let positions = positions.entry(operation.process).or_default();
            match &operation.action {
                LogAction::Assign(keys) if operation.kind != OpType::Fail => {
                    let keys: FxHashSet<usize> = keys.iter().copied().collect();
                    positions.polled.retain(|key, _| keys.contains(key));
                    positions.sent.retain(|key, _| keys.contains(key));
                }
                &LogAction::Send { key, value, .. } if operation.kind != OpType::Fail => {
                    if let Some((last, before)) =
                        positions.sent.insert(key, (value, operation.index))
                    {
                        let jump = logs[key].jump(last, value, &[before, operation.index]);
                        analysis.add(
                            "nonmonotonic-send",
                            key,
                            jump.filter(|jump| !jump.is_skip()),
                        );
                    }
                }
                LogAction::Poll(polled) => {
                    for (key, messages) in polled {
                        let values: Vec<i64> = messages.iter().map(|(_, value)| *value).collect();
                        analysis.check_poll(
                            *key,
                            &logs[*key],
                            &values,
                            operation.index,
                            history,
                        )?;
                        let last = (values.last().copied(), operation.index);
                        let Some((Some(from), before)) = positions.polled.insert(*key, last) else {
                            continue;
                        };
                        let Some(&to) = values.first() else { continue };
                        let jump = logs[*key].jump(from, to, &[before, operation.index]);
                        analysis.add_jump(["poll-skip", "nonmonotonic-poll"], *key, jump);
                    }
                }
                _ => {}
            }
        }
        Ok(analysis)
    }

    fn add(
        &mut self,
        name: &'static str,
        key: usize,
        anomalies: impl IntoIterator<Item = Anomaly>,
    ) {
        let mut anomalies = anomalies.into_iter().peekable();
        if anomalies.peek().is_some() {
            self.anomalies
                .entry(name)
                .or_default()
                .extend(anomalies.map(|anomaly| (key, anomaly)));
        }
    }

    fn add_jump(&mut self, [skip, back]: [&'static str; 2], key: usize, jump: Option<Anomaly>) {
        if let Some(jump) = jump {
            self.add(if jump.is_skip() { skip } else { back }, key, [jump]);
        }
    }

    /// Checks the messages of one key in one poll.
    fn check_poll(
        &mut self,
        key: usize,
        log: &KeyLog,
        values: &[i64],
        reader: u32,
        history: &History,
    ) -> Result<(), InventedMessage> {
        for pair in values.windows(2) {
            self.add_jump(
                ["int-poll-skip", "int-nonmonotonic-poll"],
                key,
                log.jump(pair[0], pair[1], &[reader]),
            );
        }
        for &value in values {
            let writer = log.messages.get(&value).and_then(|message| message.writer);
            let (writer, kind) = writer.ok_or(InventedMessage { key, value, reader })?;
            if kind == OpType::Fail {
                self.add(
                    "G1a",
                    key,
                    [Anomaly::new(
                        AnomalyKind::Aborted,
                        [value],
                        [writer, reader],
                    )],
                );
            } else if history.event(writer).invocation > reader {
                self.add(
                    "G1c-realtime",
                    key,
                    [Anomaly::new(AnomalyKind::Early, [value], [writer, reader])],
                );
            }
        }
        Ok(())
    }
}
