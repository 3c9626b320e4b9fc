//! The operations of a history: invocations with their completions, and the times of faults.

use bench_harness::history::{Function, History, Kind};
use bench_harness::nemesis::timeline;
use bench_harness::settings::Fault;

use crate::plot::style::Colour;

/// Nanoseconds per second.
const SECOND: f64 = 1e9;

/// An operation of a client.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct TimedOperation {
    pub(super) function: Function,
    /// `Ok`, `Fail` or `Info`; `Invoke` if the history ends before.
    pub(super) outcome: Kind,
    /// When it was invoked, in seconds.
    pub(super) invoked: f64,
    /// When it completed, in seconds.
    pub(super) completed: Option<f64>,
}

impl TimedOperation {
    /// How long it took, in ms.
    pub(super) fn latency(&self) -> Option<f64> {
        Some((self.completed? - self.invoked) * 1e3)
    }
}

/// The kinds of fault, with their colours in jepsen's plots.
const FAULTS: [(Fault, Colour); 3] = [
    (Fault::Partition, Colour(0xe9, 0xdc, 0xa0)),
    (Fault::Kill, Colour(0xe9, 0xa4, 0xa0)),
    (Fault::Pause, Colour(0xa0, 0xb1, 0xe9)),
];

/// The times of one kind of fault, in seconds.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct FaultRow {
    pub(super) name: &'static str,
    pub(super) colour: Colour,
    /// From its begin to its end.
    pub(super) intervals: Vec<(f64, f64)>,
}

/// The operations of a run.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Timeline {
    /// Those of clients, by invocation.
    pub(super) clients: Vec<TimedOperation>,
    /// The faults of the run.
    pub(super) faults: Vec<FaultRow>,
    /// The time of the last event, in seconds.
    pub(super) end: f64,
}

impl Timeline {
    /// The operations of a history.
    pub(super) fn of(history: &History) -> Timeline {
        let seconds = |time: u64| time as f64 / SECOND;
        let end = history.events().last().map_or(0.0, |event| seconds(event.time));
        let clients = history.operations().map(|(invocation, completion)| TimedOperation {
            function: invocation.function,
            outcome: completion.unwrap_or(invocation).kind,
            invoked: seconds(invocation.time),
            completed: completion.map(|event| seconds(event.time)),
        });
        let all = timeline::periods(history);
        let faults = FAULTS.into_iter().map(|(fault, colour)| {
            let own = all.iter().filter(|period| period.fault == fault);
            let mut intervals: Vec<(f64, f64)> =
                own.map(|period| (seconds(period.began), seconds(period.ended).min(end))).collect();
            // Of faults that end together, the first began first.
            intervals.dedup_by_key(|(_, to)| *to);
            FaultRow { name: fault.name(), colour, intervals }
        });
        let faults = faults.filter(|row| !row.intervals.is_empty()).collect();
        Timeline { clients: clients.collect(), faults, end }
    }

    /// The operations that completed, with their latencies in ms.
    pub(super) fn completed(&self) -> impl Iterator<Item = (&TimedOperation, f64)> {
        self.clients.iter().filter_map(|operation| Some((operation, operation.latency()?)))
    }

    /// The length in seconds of the windows over which curves average, at least a second.
    pub(super) fn window(&self) -> f64 {
        const WINDOWS: f64 = 20.0;
        (self.end / WINDOWS).ceil().max(1.0)
    }
}
