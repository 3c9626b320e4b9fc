//! Jepsen's `set-full` checker, which classifies each value added to a set as stable, lost or never read.
//!
//! A value is *known* once its broadcast, or the first read that saw it, has completed. Reads are ordered by
//! invocation. A value is:
//!
//! - *stable* if the last read that saw it began after every read that missed it. Its stable latency runs
//!   from when it became known until just after the last miss began.
//! - *lost* if a read missed it after it was known, and no later read saw it.
//! - *never read* otherwise.
//!
//! Jepsen visits every value at every read. This checker instead groups a process's reads into sequences in
//! which each list extends the previous one. A value's index in the list then gives the first read that saw
//! it, and the read before that is the last that missed it. The last read of a sequence missed all values
//! that are not in the list.

pub mod steady_state;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use self::steady_state::{Sample, SteadyState};
use super::validity::Validity;
use crate::function::Function;
use crate::history::{Element, History, LogId, OpType, OpValue, Process};

/// The result of the `set-full` checker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SetFull {
    /// The verdict: invalid if any value was lost, and unknown if no value is stable.
    pub(crate) validity: Validity,
    /// The number of values that clients tried to add.
    pub attempts: usize,
    /// The number of stable values.
    pub(crate) stable: usize,
    /// The values that were acknowledged or read at some point, but that the last reads did not return.
    pub lost: Vec<Element>,
    /// Values that were neither stable nor lost.
    pub(crate) never_read: Vec<Element>,
    /// The stable values that some read failed to return after they had been acknowledged or read.
    pub(crate) stale: Vec<Element>,
    /// The stale values with the longest latencies, longest first, at most eight.
    pub worst_stale: Vec<Stale>,
    /// Quantiles of the stable latencies, in milliseconds. `None` if no value is stable.
    pub stable_latencies: Option<Quantiles>,
    /// The stable latency of each stable value, in milliseconds, in ascending order.
    pub sorted_stable_latencies: Vec<u64>,
    pub steady_state: SteadyState,
    /// Quantiles of the time from when a lost value became known until a read last saw it, in milliseconds.
    pub(crate) lost_latencies: Option<Quantiles>,
}

/// A value that some read failed to return after the value had been acknowledged or read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stale {
    pub element: Element,
    /// The time from when the value became known until it was stable, in milliseconds.
    pub(crate) stable_latency: u64,
    /// The history index of the first completion that acknowledged or returned the value.
    pub(crate) known: u32,
    /// The history index of the invocation of the last read that missed the value, if any did.
    pub(crate) last_absent: Option<u32>,
}

/// Order statistics of latencies, in the unit of the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quantiles {
    pub min: u64,
    pub median: u64,
    pub p95: u64,
    pub p99: u64,
    pub max: u64,
}

impl Quantiles {
    /// Sorts `values` in place and returns their quantiles, or `None` if `values` is empty.
    pub(crate) fn of(values: &mut [u64]) -> Option<Quantiles> {
        values.sort_unstable();
        let at = |point| quantile(values, point);
        Some(Quantiles {
            min: at(0.0)?,
            median: at(0.5)?,
            p95: at(0.95)?,
            p99: at(0.99)?,
            max: at(1.0)?,
        })
    }
}

/// Returns quantile p of n sorted values as Jepsen does: the element at index min(n − 1, ⌊n·p⌋). Returns
/// `None` if `sorted` is empty.
pub fn quantile<T: Copy>(sorted: &[T], point: f64) -> Option<T> {
    let last = sorted.len().checked_sub(1)?;
    Some(sorted[last.min((sorted.len() as f64 * point) as usize)])
}

/// What the checker has learnt about one value. The `u32` fields refer to events by history index.
#[derive(Clone, Copy, Debug)]
struct ValueState {
    element: Element,
    /// The history index at which the value's broadcast was invoked. Reads that completed earlier are
    /// ignored.
    added: u32,
    /// The history index of the first completion that acknowledged or returned the value, or [`NEVER`].
    known: u32,
    /// The history index of the acknowledgement, or [`NEVER`].
    acknowledged: u32,
    /// The invocations of the last read that saw the value and of the last that missed it. Each is the
    /// history index plus one, or 0 if there is no such read.
    last_present: u32,
    last_absent: u32,
    /// The number of the latest [`ReadSequence`] whose list contains the value, or [`NEVER`].
    listed_by: u32,
}

/// A placeholder index for an event that did not happen. It is greater than all real indices.
const NEVER: u32 = u32::MAX;

/// Successive reads by one process, where each read returned the previous read's list as a prefix.
struct ReadSequence {
    /// The list that the reads returned prefixes of, or `None` if the node replied without a list.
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

/// Classifies every value that clients tried to add.
pub fn check(history: &History) -> SetFull {
    summarise(history, final_states(history).iter())
}

/// What has become of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Stable {
        latency_ms: u64,
    },
    /// The latency ends with the last read that saw it.
    Lost {
        latency_ms: u64,
    },
    NeverRead,
}

/// Returns each value with the time in nanoseconds at which a client tried to add it, and its fate.
pub fn fates(history: &History) -> Vec<(Element, u64, Fate)> {
    let states = final_states(history).into_iter();
    states
        .map(|state| {
            (
                state.element,
                history.event(state.added).time,
                state.fate(history),
            )
        })
        .collect()
}

/// Returns the state of each value after all reads, by ascending value.
fn final_states(history: &History) -> Vec<ValueState> {
    let (mut states, series) = gather(history);
    for (number, series) in (0..).zip(series) {
        observe(history, &mut states, &series, number);
    }
    let mut states: Vec<ValueState> = states.into_values().collect();
    states.sort_unstable_by_key(|state| state.element);
    states
}

/// Collects the initial state of every added value, and groups the reads into sequences.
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
                    state.acknowledged = index;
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
                    series.push(ReadSequence {
                        log,
                        reads: Vec::new(),
                    });
                    series.len() - 1
                });
                series[at].reads.push(Read {
                    invoked: event.invocation,
                    completed: index,
                    len,
                });
            }
            _ => {}
        }
    }
    (states, series)
}

/// Records for every value which reads of a sequence saw it and which missed it.
fn observe(
    history: &History,
    states: &mut FxHashMap<Element, ValueState>,
    series: &ReadSequence,
    number: u32,
) {
    let log = series.log.map_or(&[][..], |log| history.log(log));
    let mut visited = 0;
    for (position, read) in series.reads.iter().enumerate() {
        let len = read.len as usize;
        for element in &log[visited..len] {
            let Some(state) = states.get_mut(element) else {
                continue;
            };
            if std::mem::replace(&mut state.listed_by, number) != number {
                state.observe(series, position);
            }
        }
        visited = len;
    }
    states
        .values_mut()
        .filter(|state| state.listed_by != number)
        .for_each(|state| state.miss(series.last()));
}

impl ValueState {
    /// Creates the state of a value whose broadcast is invoked at history index `index`.
    fn added(element: Element, index: u32) -> ValueState {
        ValueState {
            element,
            added: index,
            known: NEVER,
            acknowledged: NEVER,
            last_present: 0,
            last_absent: 0,
            listed_by: NEVER,
        }
    }

    /// Records that the value is present in the read at `position` and in all later reads of `series`, and
    /// absent from the earlier ones.
    fn observe(&mut self, series: &ReadSequence, position: usize) {
        let (without, with) = series.reads.split_at(position);
        // A node may return a value before its broadcast is invoked. Such reads do not count.
        if let Some(first) = with.iter().find(|read| read.completed > self.added) {
            self.learn(first.completed);
            self.last_present = self.last_present.max(series.last().invoked + 1);
        }
        if let Some(last) = without.last() {
            self.miss(*last);
        }
    }

    /// Marks the value as known at the history index `completed`, which is either its acknowledgement or the
    /// completion of a read that returned it.
    fn learn(&mut self, completed: u32) {
        self.known = self.known.min(completed);
    }

    fn fate(&self, history: &History) -> Fate {
        if self.known == NEVER {
            return Fate::NeverRead;
        }

        // The time from when the value became known until just after the event `until`, in whole milliseconds.
        let latency = |until: Option<u32>| {
            let time = |index: u32| history.event(index).time;
            until.map_or(0, |until| {
                (time(until) + 1).saturating_sub(time(self.known)) / 1_000_000
            })
        };
        match (
            self.last_present.checked_sub(1),
            self.last_absent.checked_sub(1),
        ) {
            (Some(present), absent) if absent.is_none_or(|absent| absent < present) => {
                Fate::Stable {
                    latency_ms: latency(absent),
                }
            }
            (present, Some(absent)) if self.known < absent => Fate::Lost {
                latency_ms: latency(present),
            },
            _ => Fate::NeverRead,
        }
    }

    /// Records that `read` does not contain the value.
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
    let mut samples = Vec::new();
    for state in states {
        result.attempts += 1;
        match state.fate(history) {
            Fate::Stable {
                latency_ms: stable_latency,
            } => {
                stable_latencies.push(stable_latency);
                samples.push(Sample {
                    acknowledged: (state.acknowledged != NEVER).then(|| time(state.acknowledged)),
                    latency_ms: stable_latency,
                });
                if stable_latency > 0 {
                    result.stale.push(state.element);
                    stale.push(Stale {
                        element: state.element,
                        stable_latency,
                        known: state.known,
                        last_absent: state.last_absent.checked_sub(1),
                    });
                }
            }
            Fate::Lost { latency_ms } => {
                lost_latencies.push(latency_ms);
                result.lost.push(state.element);
            }
            Fate::NeverRead => result.never_read.push(state.element),
        }
    }
    result.steady_state = SteadyState::new(history, samples);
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

/// Returns up to eight values with the longest latencies, longest first. Ties go to the greater value.
fn worst(mut stale: Vec<Stale>) -> Vec<Stale> {
    const SHOWN: usize = 8;
    let longest_first = |stale: &Stale| Reverse((stale.stable_latency, stale.element));
    stale.sort_unstable_by_key(longest_first);
    stale.truncate(SHOWN);
    stale
}
