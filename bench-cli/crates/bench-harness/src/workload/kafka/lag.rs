//! Computes `:worst-realtime-lag`: how far polls trailed behind the logs.

use rustc_hash::FxHashMap;

use super::operations::{LogAction, LogOperations, OffsetMessage};
use crate::workload::prelude::*;

/// Finds the greatest lag of any poll. A poll's lag is the age of the oldest known message that the process
/// still has not seen after the poll, measured at the poll's invocation.
///
/// Lag only grows until the process sees more of a key or is reassigned, so only the last poll before such a
/// change needs checking.
pub(super) fn worst(operations: &LogOperations<'_>, history: &History) -> Value {
    let time = |index: u32| history.event(index).time;
    // For each key, every new maximum offset with the time at which it became known.
    let mut known: Vec<Vec<(i64, u64)>> = vec![Vec::new(); operations.keys.len()];
    for operation in &operations.all {
        let mut note = |key: usize, offset: i64| {
            if known[key]
                .last()
                .is_none_or(|(highest, _)| *highest < offset)
            {
                known[key].push((offset, time(operation.index)));
            }
        };
        match &operation.action {
            &LogAction::Send {
                key,
                offset: Some(offset),
                ..
            } => note(key, offset),
            LogAction::Poll(polled) => polled.iter().for_each(|(key, messages)| {
                highest(messages)
                    .into_iter()
                    .for_each(|offset| note(*key, offset));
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
    // For each process, the highest offset polled from each key, and the invocation time of its last poll.
    let mut processes: FxHashMap<u32, (FxHashMap<usize, i64>, Option<u64>)> = FxHashMap::default();
    for operation in operations
        .all
        .iter()
        .filter(|operation| operation.kind == OpType::Ok)
    {
        let (offsets, last_poll) = processes.entry(operation.process).or_default();
        match &operation.action {
            LogAction::Assign(keys) => {
                offsets
                    .iter()
                    .for_each(|(key, offset)| note(operation.process, (*key, *offset), *last_poll));
                *offsets = keys
                    .iter()
                    .map(|key| (*key, offsets.get(key).copied().unwrap_or(-1)))
                    .collect();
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
        offsets
            .iter()
            .for_each(|(key, offset)| note(*process, (*key, *offset), *last_poll));
    }
    let (lag, polled, whose) = worst;
    let seconds = |nanoseconds: u64| Value::Float(nanoseconds as f64 / 1e9);
    let whose = whose.map(|(process, key)| {
        let key = Value::Str(operations.keys[key].to_owned());
        [("process", Value::Int(i64::from(process))), ("key", key)]
    });
    let whose = whose.into_iter().flatten();
    Value::record(
        [("time", seconds(polled))]
            .into_iter()
            .chain(whose)
            .chain([("lag", seconds(lag))]),
    )
}

fn highest(messages: &[OffsetMessage]) -> Option<i64> {
    messages.iter().map(|(offset, _)| *offset).max()
}
