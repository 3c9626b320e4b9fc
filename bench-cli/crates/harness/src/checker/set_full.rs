//! The fate of each value that clients add to a set: jepsen's `set-full` checker.
//!
//! A value is *known* from the completion of its broadcast or of the first read that saw it. It is *stable*
//! if the last read (by invocation) that missed it began before the last one that saw it; the time from known
//! to just after that miss is its stable latency. It is *lost* if the last read that saw it, if any, began
//! before one that missed it after it was known. Otherwise it was never read.
//!
//! Jepsen visits every value at every read. This checker groups reads of one process that extend each other.
//! Their lists only grow. So a value's place in the list gives the first read that saw it, and the previous
//! read is the last one that missed it. The last read of a group missed all values that are not in the list.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use super::validity::Validity;
use crate::function::Function;
use crate::history::{Element, History, LogId, OpType, OpValue, Process};

/// The fate of all values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SetFull {
    /// Invalid if values were lost, unknown if none is stable.
    pub validity: Validity,
    /// The number of values that clients tried to add.
    pub attempts: usize,
    /// The number of stable values.
    pub stable: usize,
    /// Values that were known and that the last reads missed.
    pub lost: Vec<Element>,
    /// Values that were neither stable nor lost.
    pub never_read: Vec<Element>,
    /// Stable values that a read missed after they were known.
    pub stale: Vec<Element>,
    /// The stale values with the longest latencies, longest first, at most eight.
    pub worst_stale: Vec<Stale>,
    /// The times from known to stable, in milliseconds. `None` if no value is stable.
    pub stable_latencies: Option<Quantiles>,
    /// How long each stable value took to become stable, in milliseconds, shortest first.
    pub sorted_stable_latencies: Vec<u64>,
    /// The times from known to last seen, of lost values, in milliseconds.
    pub lost_latencies: Option<Quantiles>,
}

/// A value that a read missed after it was known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stale {
    /// The value.
    pub element: Element,
    /// From known to stable, in milliseconds.
    pub stable_latency: u64,
    /// The index of the event that made it known.
    pub known: u32,
    /// The index of the invocation of the last read that missed it, if any did.
    pub last_absent: Option<u32>,
}

/// Order statistics of latencies in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quantiles {
    /// The smallest.
    pub min: u64,
    /// The median.
    pub median: u64,
    /// The 95th percentile.
    pub p95: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The largest.
    pub max: u64,
}

impl Quantiles {
    /// The quantiles of these values, which this sorts. `None` without values.
    pub fn of(values: &mut [u64]) -> Option<Quantiles> {
        values.sort_unstable();
        let at = |point| quantile(values, point);
        Some(Quantiles { min: at(0.0)?, median: at(0.5)?, p95: at(0.95)?, p99: at(0.99)?, max: at(1.0)? })
    }
}

/// Quantile p of n sorted values: the element at min(n − 1, ⌊n·p⌋), as in jepsen. `None` without values.
pub fn quantile<T: Copy>(sorted: &[T], point: f64) -> Option<T> {
    let last = sorted.len().checked_sub(1)?;
    Some(sorted[last.min((sorted.len() as f64 * point) as usize)])
}

/// The state of one value. Events are given by their indices.
#[derive(Clone, Copy, Debug)]
struct ValueState {
    element: Element,
    /// The invocation of its broadcast. Reads that completed before it do not count.
    added: u32,
    /// The event that made it known, or [`NEVER`].
    known: u32,
    /// The invocation of the last read that saw it, and of the last that missed it: indices from 1, or 0
    /// without such a read.
    last_present: u32,
    last_absent: u32,
    /// The last of the series visited so far whose list has this value, or [`NEVER`].
    listed_by: u32,
}

/// The index of what did not happen: after those of all events.
const NEVER: u32 = u32::MAX;

/// Successive reads of one process whose lists extend each other.
struct ReadSequence {
    /// `None` if the node replied without a list.
    log: Option<LogId>,
    reads: Vec<Read>,
}

#[derive(Clone, Copy)]
struct Read {
    invoked: u32,
    completed: u32,
    len: u32,
}

impl ReadSequence {
    fn last(&self) -> Read {
        *self.reads.last().expect("a series begins with a read")
    }
}

/// Checks the values of a history.
pub fn check(history: &History) -> SetFull {
    let (mut states, series) = gather(history);
    for (number, series) in (0..).zip(series) {
        observe(history, &mut states, &series, number);
    }
    let mut states: Vec<ValueState> = states.into_values().collect();
    states.sort_unstable_by_key(|state| state.element);
    summarise(history, states.iter())
}

/// Every value with its broadcast, and every series of reads.
fn gather(history: &History) -> (FxHashMap<Element, ValueState>, Vec<ReadSequence>) {
    let mut states: FxHashMap<Element, ValueState> = FxHashMap::default();
    let mut series: Vec<ReadSequence> = Vec::new();
    let mut current: FxHashMap<Process, usize> = FxHashMap::default();
    for (index, event) in (0..).zip(history.events()) {
        match (event.function, event.kind, &event.value) {
            (_, OpType::Invoke, &OpValue::Element(element)) => {
                states.insert(element, ValueState::added(element, index));
            }
            (_, OpType::Ok, OpValue::Element(element)) => {
                if let Some(state) = states.get_mut(element) {
                    state.learn(index);
                }
            }
            (Function::Read, OpType::Ok, value) => {
                let (log, len) = match value {
                    OpValue::Read(value) => (Some(value.log), value.len),
                    _ => (None, 0),
                };
                let extended = current.get(&event.process).copied().filter(|&at| {
                    let series: &ReadSequence = &series[at];
                    series.log == log && series.last().len <= len
                });
                let at = extended.unwrap_or_else(|| {
                    current.insert(event.process, series.len());
                    series.push(ReadSequence { log, reads: Vec::new() });
                    series.len() - 1
                });
                series[at].reads.push(Read { invoked: event.invocation, completed: index, len });
            }
            _ => {}
        }
    }
    (states, series)
}

/// Records for every value which reads of a series saw it and which missed it.
fn observe(
    history: &History,
    states: &mut FxHashMap<Element, ValueState>,
    series: &ReadSequence,
    number: u32,
) {
    let log = series.log.map_or(&[][..], |log| history.log(log));
    let mut visited = 0;
    for (place, read) in series.reads.iter().enumerate() {
        let len = read.len as usize;
        for element in &log[visited..len] {
            let Some(state) = states.get_mut(element) else { continue };
            if std::mem::replace(&mut state.listed_by, number) != number {
                state.observe(series, place);
            }
        }
        visited = len;
    }
    states.values_mut().filter(|state| state.listed_by != number).for_each(|state| state.miss(series.last()));
}

impl ValueState {
    /// The state when the broadcast of the value begins.
    fn added(element: Element, index: u32) -> ValueState {
        ValueState { element, added: index, known: NEVER, last_present: 0, last_absent: 0, listed_by: NEVER }
    }

    /// A series lists the value from its read at `place` on.
    fn observe(&mut self, series: &ReadSequence, place: usize) {
        let (without, with) = series.reads.split_at(place);
        // A node may list a value before its broadcast.
        if let Some(first) = with.iter().find(|read| read.completed > self.added) {
            self.learn(first.completed);
            self.last_present = self.last_present.max(series.last().invoked + 1);
        }
        if let Some(last) = without.last() {
            self.miss(*last);
        }
    }

    /// At this index, its broadcast was acknowledged, or a read that saw it completed.
    fn learn(&mut self, completed: u32) {
        self.known = self.known.min(completed);
    }

    /// This read does not list it.
    fn miss(&mut self, read: Read) {
        if read.completed > self.added {
            self.last_absent = self.last_absent.max(read.invoked + 1);
        }
    }
}

fn summarise<'a>(history: &History, states: impl Iterator<Item = &'a ValueState>) -> SetFull {
    let time = |index: u32| history.event(index).time;
    let mut result = SetFull::default();
    let (mut stable_latencies, mut stale) = (Vec::new(), Vec::new());
    let mut lost_latencies = Vec::new();
    for state in states {
        result.attempts += 1;
        // From known until just after the later event, in whole milliseconds.
        let latency = |known: u32, until: Option<u32>| {
            until.map_or(0, |until| (time(until) + 1).saturating_sub(time(known)) / 1_000_000)
        };
        let known = Some(state.known).filter(|&known| known != NEVER);
        match (known, state.last_present.checked_sub(1), state.last_absent.checked_sub(1)) {
            (Some(known), Some(present), absent) if absent.is_none_or(|absent| absent < present) => {
                let stable_latency = latency(known, absent);
                stable_latencies.push(stable_latency);
                if stable_latency > 0 {
                    result.stale.push(state.element);
                    stale.push(Stale { element: state.element, stable_latency, known, last_absent: absent });
                }
            }
            (Some(known), present, Some(absent)) if known < absent => {
                lost_latencies.push(latency(known, present));
                result.lost.push(state.element);
            }
            _ => result.never_read.push(state.element),
        }
    }
    result.worst_stale = worst(stale);
    result.stable = stable_latencies.len();
    result.stable_latencies = Quantiles::of(&mut stable_latencies);
    result.sorted_stable_latencies = stable_latencies;
    result.lost_latencies = Quantiles::of(&mut lost_latencies);
    result.validity = match (result.lost.is_empty(), result.stable) {
        (false, _) => Validity::Invalid,
        (true, 0) => Validity::Unknown,
        (true, _) => Validity::Valid,
    };
    result
}

/// Up to eight values with the longest latencies, longest first; among equals, the last value first.
fn worst(mut stale: Vec<Stale>) -> Vec<Stale> {
    const SHOWN: usize = 8;
    let longest_first = |stale: &Stale| Reverse((stale.stable_latency, stale.element));
    stale.sort_unstable_by_key(longest_first);
    stale.truncate(SHOWN);
    stale
}
