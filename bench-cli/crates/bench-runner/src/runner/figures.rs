//! The figures of a short run, by which a sweep tells whether a node still behaves as it did.

use bench_harness::history::{History, OpType, OpValue};
use bench_harness::network::traffic::Traffic;
use serde::{Deserialize, Serialize};

/// Totals over a run that has ended before its recovery. The text of messages is left out, since it may have paths or IDs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShortRunTotals {
    /// The messages between nodes, and between nodes and services.
    pub messages: u64,
    pub bytes: u64,
    /// The operations that have succeeded.
    pub operations: u64,
    /// The sum of their latencies.
    pub latency_us: u64,
    /// How many values the reads of a set have lacked. It grows with the time that a value needs to spread.
    pub missing_values: u64,
    /// Whether a node has crashed, or has exceeded a limit of the runner.
    pub has_failed: bool,
}

impl ShortRunTotals {
    pub(super) fn new(history: &History, traffic: Traffic, has_failed: bool) -> ShortRunTotals {
        let mut figures = ShortRunTotals {
            messages: traffic.messages,
            bytes: traffic.bytes,
            has_failed,
            ..ShortRunTotals::default()
        };

        let events = history.events();
        let mut values: u64 = 0;
        for event in events {
            match (event.kind, &event.value) {
                (OpType::Invoke, OpValue::Element(_)) => values += 1,
                (OpType::Ok, OpValue::Read(read)) => {
                    figures.missing_values += values.saturating_sub(read.len.into())
                }
                _ => {}
            }
            if event.kind == OpType::Ok {
                figures.operations += 1;
                figures.latency_us += (event.time - events[event.invocation as usize].time) / 1_000;
            }
        }
        figures
    }

    pub fn totals(self) -> [u64; 5] {
        [
            self.messages,
            self.bytes,
            self.operations,
            self.latency_us,
            self.missing_values,
        ]
    }
}
