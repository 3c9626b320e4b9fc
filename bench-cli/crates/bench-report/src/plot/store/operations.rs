//! Extracts from a history the times of client operations and faults.

use bench_harness::history::{Function, History, OpType};
use bench_harness::nemesis::timeline;
use bench_harness::settings::Fault;

use crate::plot::style::Colour;

/// Nanoseconds per second.
const SECOND: f64 = 1e9;

/// A client operation.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct TimedOperation {
    pub(super) function: Function,
    /// `Ok`, `Fail` or `Info`; `Invoke` if the operation never completed.
    pub(super) outcome: OpType,
    /// The invocation time in seconds.
    pub(super) invoked: f64,
    /// The completion time in seconds.
    pub(super) completed: Option<f64>,
}

impl TimedOperation {
    /// Returns the latency in milliseconds, if the operation completed.
    pub(super) fn latency(&self) -> Option<f64> {
        Some((self.completed? - self.invoked) * 1e3)
    }
}

/// The kinds of fault, with their colours in Jepsen's plots.
pub(super) const FAULTS: [(Fault, Colour); 3] = [
    (Fault::Partition, Colour(0xe9, 0xdc, 0xa0)),
    (Fault::Kill, Colour(0xe9, 0xa4, 0xa0)),
    (Fault::Pause, Colour(0xa0, 0xb1, 0xe9)),
];

/// The periods in which one kind of fault was active.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct FaultRow {
    pub(super) name: &'static str,
    pub(super) colour: Colour,
    /// `(start, end)` in seconds.
    pub(super) intervals: Vec<(f64, f64)>,
}

/// The client operations and faults of a run.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Timeline {
    /// The client operations, in order of invocation.
    pub(super) clients: Vec<TimedOperation>,
    /// One row for each kind of fault that occurred in the run.
    pub(super) faults: Vec<FaultRow>,
    /// The time of the last event, in seconds.
    pub(super) end: f64,
}

impl Timeline {
    pub(super) fn from_history(history: &History) -> Timeline {
        let seconds = |time: u64| time as f64 / SECOND;
        let end = history
            .events()
            .last()
            .map_or(0.0, |event| seconds(event.time));
        let clients = history
            .operations()
            .map(|(invocation, completion)| TimedOperation {
                function: invocation.function,
                outcome: completion.unwrap_or(invocation).kind,
                invoked: seconds(invocation.time),
                completed: completion.map(|event| seconds(event.time)),
            });
        let all = timeline::periods(history);
        let faults = FAULTS.into_iter().map(|(fault, colour)| {
            let own = all.iter().filter(|period| period.fault == fault);
            let mut intervals: Vec<(f64, f64)> = own
                .map(|period| (seconds(period.began), seconds(period.ended).min(end)))
                .collect();
            // Among faults that end together, keep the first: it began earliest, so it covers the others.
            intervals.dedup_by_key(|(_, to)| *to);
            FaultRow {
                name: fault.name(),
                colour,
                intervals,
            }
        });
        let faults = faults.filter(|row| !row.intervals.is_empty()).collect();
        Timeline {
            clients: clients.collect(),
            faults,
            end,
        }
    }

    /// Returns the completed operations with their latencies in milliseconds.
    pub(super) fn completed(&self) -> impl Iterator<Item = (&TimedOperation, f64)> {
        self.clients
            .iter()
            .filter_map(|operation| Some((operation, operation.latency()?)))
    }

    /// Returns the length of the aggregation windows in whole seconds, at least 1.
    pub(super) fn window(&self) -> f64 {
        const WINDOWS: f64 = 20.0;
        (self.end / WINDOWS).ceil().max(1.0)
    }
}
