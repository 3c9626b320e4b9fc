//! What a log must not do.
//!
//! The order of a log is that of the offsets at which its messages were acknowledged or polled, without the
//! gaps between them. So offsets may be of any size. After one sort, everything follows from one look at each
//! message.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::operations::{LogAction, LogOperation, LogOperations, Placed};
use crate::workload::prelude::*;

/// One anomaly.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Anomaly {
    pub(super) fault: LogFault,
    /// The messages that it happened to.
    pub(super) values: Vec<i64>,
    /// The operations that show it, by the indices of their completions.
    pub(super) operations: Vec<u32>,
}

/// What is wrong.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum LogFault {
    /// An offset has several messages.
    SharedOffset { offset: i64, index: usize },
    /// A message has several offsets.
    Repeated { offsets: Vec<i64> },
    /// An acknowledged message was never polled, although a later one was: by the first operation. The second
    /// one had sent it.
    Lost { index: usize, later_index: usize },
    /// A poll saw a message whose `send` had failed.
    Aborted,
    /// A poll saw a message before its `send` began. The `send` comes first here.
    Early,
    /// From one message to the next, a client did not move one place ahead in the log.
    Jump { delta: i64, skipped: Vec<i64> },
}

impl Anomaly {
    fn new(fault: LogFault, values: impl Into<Vec<i64>>, operations: impl Into<Vec<u32>>) -> Anomaly {
        Anomaly { fault, values: values.into(), operations: operations.into() }
    }

    /// How far it is from what is right, to show the greatest first.
    pub(super) fn size(&self) -> usize {
        match &self.fault {
            LogFault::SharedOffset { .. } => self.values.len(),
            LogFault::Repeated { offsets } => offsets.len(),
            LogFault::Jump { delta, .. } => delta.unsigned_abs() as usize,
            LogFault::Lost { .. } | LogFault::Aborted | LogFault::Early => 0,
        }
    }

    /// Whether a client missed messages.
    fn is_skip(&self) -> bool {
        matches!(self.fault, LogFault::Jump { delta: 2.., .. })
    }
}

/// A message in a poll that nobody sent to this log. Maelstrom's checker cannot handle that.
#[derive(Clone, Copy, Debug)]
pub(super) struct Invented {
    pub(super) key: usize,
    pub(super) value: i64,
    pub(super) reader: u32,
}

/// All anomalies of a history.
#[derive(Debug, Default)]
pub(super) struct Analysis {
    /// By Maelstrom's name of their type, each with its key.
    pub(super) anomalies: BTreeMap<&'static str, Vec<(usize, Anomaly)>>,
    /// The acknowledged messages of each key that nobody polled.
    pub(super) unseen: BTreeMap<usize, Vec<i64>>,
}

/// What is known of one message.
#[derive(Debug, Default)]
struct LogEntry {
    /// Its `send`, and how that ended.
    writer: Option<(u32, OpType)>,
    /// The first poll that saw it.
    reader: Option<u32>,
    /// Its offsets, without repetitions.
    offsets: Vec<i64>,
    /// Its first and last place in the log.
    places: Option<(usize, usize)>,
}

/// One key's log.
#[derive(Debug, Default)]
struct KeyLog {
    messages: FxHashMap<i64, LogEntry>,
    /// The messages in order: one for each offset.
    order: Vec<i64>,
    /// The place of each message in `order`.
    index: FxHashMap<i64, usize>,
}

impl KeyLog {
    fn place(&mut self, (offset, value): Placed) -> &mut LogEntry {
        let message = self.messages.entry(value).or_default();
        if !message.offsets.contains(&offset) {
            message.offsets.push(offset);
        }
        message
    }

    /// Sorts the messages by their offsets. Returns the offsets with several.
    fn sort(&mut self) -> Vec<Anomaly> {
        let all = self.messages.iter();
        let mut placed: Vec<Placed> =
            all.flat_map(|(value, message)| message.offsets.iter().map(|offset| (*offset, *value))).collect();
        placed.sort_unstable();
        let mut shared = Vec::new();
        for (index, of_offset) in placed.chunk_by(|one, other| one.0 == other.0).enumerate() {
            let (offset, first) = of_offset[0];
            self.order.push(first);
            self.index.insert(first, index);
            let values: Vec<i64> = of_offset.iter().map(|(_, value)| *value).collect();
            for value in &values {
                let places = &mut self.messages.entry(*value).or_default().places;
                *places = Some((places.map_or(index, |(first, _)| first), index));
            }
            if values.len() > 1 {
                shared.push(Anomaly::new(LogFault::SharedOffset { offset, index }, values, []));
            }
        }
        shared
    }

    /// The step from one message to another, if it is not to the next one. A message without a place may be
    /// anywhere.
    fn jump(&self, from: i64, to: i64, operations: &[u32]) -> Option<Anomaly> {
        const SHOWN: usize = 32;
        let (start, end) = (*self.index.get(&from)?, *self.index.get(&to)?);
        let delta = end as i64 - start as i64;
        let skipped = self.order[..end].iter().skip(start + 1).take(SHOWN).copied().collect();
        (delta != 1).then(|| Anomaly::new(LogFault::Jump { delta, skipped }, [from, to], operations))
    }

    /// The acknowledged messages that no poll saw, and those of them that are lost.
    fn unseen(&self) -> (Vec<i64>, Vec<Anomaly>) {
        let read = self.messages.values().filter_map(|message| Some((message.places?.0, message.reader?)));
        let latest = read.max();
        let (mut unseen, mut lost) = (Vec::new(), Vec::new());
        for (&value, message) in self.messages.iter().filter(|(_, message)| message.reader.is_none()) {
            let Some((writer, OpType::Ok)) = message.writer else { continue };
            unseen.push(value);
            if let (Some((index, last)), Some((later_index, later_reader))) = (message.places, latest)
                && last <= later_index
            {
                lost.push(Anomaly::new(
                    LogFault::Lost { index, later_index },
                    [value],
                    [later_reader, writer],
                ));
            }
        }
        unseen.sort_unstable();
        (unseen, lost)
    }
}

/// The last message of each key that a process polled and sent, each with its operation.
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
    pub(super) fn of(operations: &LogOperations<'_>, history: &History) -> Result<Analysis, Invented> {
        let mut logs: Vec<KeyLog> = operations.keys.iter().map(|_| KeyLog::default()).collect();
        for LogOperation { index, kind, action, .. } in &operations.all {
            match action {
                &LogAction::Send { key, value, offset } => {
                    logs[key].messages.entry(value).or_default().writer = Some((*index, *kind));
                    offset.map(|offset| logs[key].place((offset, value)));
                }
                LogAction::Poll(polled) => {
                    for (key, messages) in polled {
                        for &placed in messages {
                            logs[*key].place(placed).reader.get_or_insert(*index);
                        }
                    }
                }
                LogAction::Assign(_) => {}
            }
        }
        let mut analysis = Analysis::default();
        for (key, log) in logs.iter_mut().enumerate() {
            analysis.add("inconsistent-offsets", key, log.sort());
            let repeated = log.messages.iter().filter(|(_, message)| message.offsets.len() > 1);
            let repeated = repeated.map(|(&value, LogEntry { offsets, .. })| {
                let mut offsets = offsets.clone();
                offsets.sort_unstable();
                Anomaly::new(LogFault::Repeated { offsets }, [value], [])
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
                    if let Some((last, before)) = positions.sent.insert(key, (value, operation.index)) {
                        let jump = logs[key].jump(last, value, &[before, operation.index]);
                        analysis.add("nonmonotonic-send", key, jump.filter(|jump| !jump.is_skip()));
                    }
                }
                LogAction::Poll(polled) => {
                    for (key, messages) in polled {
                        let values: Vec<i64> = messages.iter().map(|(_, value)| *value).collect();
                        analysis.check_poll(*key, &logs[*key], &values, operation.index, history)?;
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

    fn add(&mut self, name: &'static str, key: usize, anomalies: impl IntoIterator<Item = Anomaly>) {
        let mut anomalies = anomalies.into_iter().peekable();
        if anomalies.peek().is_some() {
            self.anomalies.entry(name).or_default().extend(anomalies.map(|anomaly| (key, anomaly)));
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
    ) -> Result<(), Invented> {
        for pair in values.windows(2) {
            self.add_jump(
                ["int-poll-skip", "int-nonmonotonic-poll"],
                key,
                log.jump(pair[0], pair[1], &[reader]),
            );
        }
        for &value in values {
            let writer = log.messages.get(&value).and_then(|message| message.writer);
            let (writer, kind) = writer.ok_or(Invented { key, value, reader })?;
            if kind == OpType::Fail {
                self.add("G1a", key, [Anomaly::new(LogFault::Aborted, [value], [writer, reader])]);
            } else if history.event(writer).invocation > reader {
                self.add("G1c-realtime", key, [Anomaly::new(LogFault::Early, [value], [writer, reader])]);
            }
        }
        Ok(())
    }
}
