//! Parses the completed operations of a `kafka` history from EDN into a compact form.

use rustc_hash::FxHashMap;

use crate::workload::prelude::*;

/// A message with its offset: `(offset, message)`.
pub(super) type OffsetMessage = (i64, i64);

/// The completed operations of a history. They refer to a key by its index in `keys`.
#[derive(Debug, Default)]
pub(super) struct LogOperations<'a> {
    pub(super) keys: Vec<&'a str>,
    pub(super) all: Vec<LogOperation>,
}

/// A completed `send`, `poll` or `assign`.
#[derive(Debug)]
pub(super) struct LogOperation {
    /// The history index of the completion.
    pub(super) index: u32,
    pub(super) process: u32,
    pub(super) kind: OpType,
    pub(super) action: LogAction,
}

#[derive(Debug)]
pub(super) enum LogAction {
    Send {
        key: usize,
        value: i64,
        /// The offset assigned to the message, or `None` if the send did not succeed.
        offset: Option<i64>,
    },
    /// A successful poll, with the messages returned for each key.
    Poll(Vec<(usize, Vec<OffsetMessage>)>),
    Assign(Vec<usize>),
}

impl<'a> LogOperations<'a> {
    pub(super) fn new(history: &'a History) -> LogOperations<'a> {
        let mut operations = LogOperations::default();
        let mut numbers = FxHashMap::default();
        for (index, event) in (0..)
            .zip(history.events())
            .filter(|(_, event)| event.kind != OpType::Invoke)
        {
            let mut key = |name: &'a Value| {
                let name = if let Value::Str(name) = name {
                    name
                } else {
                    ""
                };
                *numbers.entry(name).or_insert_with(|| {
                    operations.keys.push(name);
                    operations.keys.len() - 1
                })
            };
            if let (Process::Client(process), Some(action)) =
                (event.process, action(event, &mut key))
            {
                operations.all.push(LogOperation {
                    index,
                    process,
                    kind: event.kind,
                    action,
                });
            }
        }
        operations
    }
}

fn action<'a>(event: &'a Op, key: &mut impl FnMut(&'a Value) -> usize) -> Option<LogAction> {
    let items = event.value.edn().items()?;
    if event.function == Function::Assign {
        return Some(LogAction::Assign(items.iter().map(key).collect()));
    }
    if event.lacks_messages() {
        // The poll's result is unknown, so forget the process's positions, as an empty assignment does.
        return Some(LogAction::Assign(Vec::new()));
    }
    match items.first()?.items()? {
        [_, name, sent] => {
            let (offset, value) =
                placed(sent).map_or((None, int(sent)), |(offset, value)| (Some(offset), value));
            Some(LogAction::Send {
                key: key(name),
                value,
                offset,
            })
        }
        [_, Value::Map(polled)] => {
            let messages = |list: &Value| {
                list.items()
                    .into_iter()
                    .flatten()
                    .filter_map(placed)
                    .collect()
            };
            Some(LogAction::Poll(
                polled
                    .iter()
                    .map(|(name, list)| (key(name), messages(list)))
                    .collect(),
            ))
        }
        _ => None,
    }
}

fn placed(pair: &Value) -> Option<OffsetMessage> {
    if let [offset, value] = pair.items()? {
        Some((offset.as_int()?, int(value)))
    } else {
        None
    }
}

/// Converts a message to an integer. Any other value becomes `i64::MIN`, which clients never send.
fn int(value: &Value) -> i64 {
    value.as_int().unwrap_or(i64::MIN)
}

/// Finds `message` in a poll's result, and returns its original EDN value.
pub(super) fn written(poll: &Op, message: i64) -> Option<&Value> {
    let logs = poll
        .value
        .edn()
        .items()?
        .first()?
        .items()?
        .get(1)?
        .entries()?;
    let pairs = logs.iter().filter_map(|(_, list)| list.items()).flatten();
    pairs
        .filter_map(|pair| pair.items()?.get(1))
        .find(|value| int(value) == message)
}
