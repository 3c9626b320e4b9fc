//! How long a client had missed a message.

use rustc_hash::FxHashMap;

use super::operations::{LogAction, LogOperations, Placed};
use crate::workload::prelude::*;

/// The longest time for which a process had missed a message when it began to poll.
///
/// From poll to poll, what a process misses gets only older. So only the last poll counts before it sees more
/// of a key or is assigned others.
pub(super) fn worst(operations: &LogOperations<'_>, history: &History) -> Value {
    let time = |index: u32| history.event(index).time;
    // Each key's offsets that were higher than all before, with their times.
    let mut known: Vec<Vec<(i64, u64)>> = vec![Vec::new(); operations.keys.len()];
    for operation in &operations.all {
        let mut note = |key: usize, offset: i64| {
            if known[key].last().is_none_or(|(highest, _)| *highest < offset) {
                known[key].push((offset, time(operation.index)));
            }
        };
        match &operation.action {
            &LogAction::Send { key, offset: Some(offset), .. } => note(key, offset),
            LogAction::Poll(polled) => polled.iter().for_each(|(key, messages)| {
                highest(messages).into_iter().for_each(|offset| note(*key, offset));
            }),
            _ => {}
        }
    }
    let mut worst = (0, 0, None);
    let mut note = |process: u32, (key, offset): (usize, i64), polled: Option<u64>| {
        let newer = known[key].partition_point(|(other, _)| *other <= offset);
        if let (Some(polled), Some((_, since))) = (polled, known[key].get(newer)) {
            let lag = polled.saturating_sub(*since);
            if lag > worst.0 || worst.2.is_none() {
                worst = (lag, polled, Some((process, key)));
            }
        }
    };
    // Of each process, the highest offset of each key, and when its last poll began.
    let mut processes: FxHashMap<u32, (FxHashMap<usize, i64>, Option<u64>)> = FxHashMap::default();
    for operation in operations.all.iter().filter(|operation| operation.kind == OpType::Ok) {
        let (offsets, last_poll) = processes.entry(operation.process).or_default();
        match &operation.action {
            LogAction::Assign(keys) => {
                offsets.iter().for_each(|(key, offset)| note(operation.process, (*key, *offset), *last_poll));
                *offsets = keys.iter().map(|key| (*key, offsets.get(key).copied().unwrap_or(-1))).collect();
                *last_poll = None;
            }
            LogAction::Poll(polled) => {
                for (key, messages) in polled {
                    let offset = offsets.entry(*key).or_insert(-1);
                    note(operation.process, (*key, *offset), *last_poll);
                    *offset = highest(messages).unwrap_or(-1).max(*offset);
                }
                *last_poll = Some(time(history.event(operation.index).invocation));
            }
            LogAction::Send { .. } => {}
        }
    }
    for (process, (offsets, last_poll)) in &processes {
        offsets.iter().for_each(|(key, offset)| note(*process, (*key, *offset), *last_poll));
    }
    let (lag, polled, whose) = worst;
    let seconds = |nanoseconds: u64| Value::Float(nanoseconds as f64 / 1e9);
    let whose = whose.map(|(process, key)| {
        let key = Value::Str(operations.keys[key].to_owned());
        [("process", Value::Int(i64::from(process))), ("key", key)]
    });
    let whose = whose.into_iter().flatten();
    Value::record([("time", seconds(polled))].into_iter().chain(whose).chain([("lag", seconds(lag))]))
}

fn highest(messages: &[Placed]) -> Option<i64> {
    messages.iter().map(|(offset, _)| *offset).max()
}
