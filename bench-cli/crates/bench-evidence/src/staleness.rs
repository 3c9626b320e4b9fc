//! Each value's stable latency against the time of its broadcast, which `run.html` and `stable-latency.png` show.

use bench_harness::checker::missed_by_final_reads;
use bench_harness::checker::set_full::{self, Fate};
use bench_harness::history::History;
use bench_harness::nemesis::timeline;
use bench_harness::plural::count;
use bench_harness::settings::{Fault, WorkloadKind};

const NANOS_PER_SECOND: f64 = 1e9;

/// The values of a run of `broadcast`. Times are in seconds, and latencies in milliseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Staleness {
    /// When each stable value was broadcast, and its stable latency.
    pub stable: Vec<(f64, f64)>,
    /// When each lost value was broadcast, and the value. Unlike in `results.edn`, it is lost if any node lacks it at the end.
    pub lost: Vec<(f64, String)>,
    /// Each fault with its start and its end, as far as those lie before `end`.
    pub faults: Vec<(Fault, f64, f64)>,
    /// The time of the last broadcast.
    pub end: f64,
}

impl Staleness {
    /// Returns `None` for another workload, or if no value was read or lost.
    pub fn new(history: &History) -> Option<Staleness> {
        if history.workload() != WorkloadKind::Broadcast {
            return None;
        }

        let seconds = |time: u64| time as f64 / NANOS_PER_SECOND;
        let mut values = Staleness::default();
        let missed = missed_by_final_reads(history);
        for (value, time, fate) in set_full::fates(history) {
            let time = seconds(time);
            values.end = values.end.max(time);
            if missed.contains(&value) || matches!(fate, Fate::Lost { .. }) {
                values.lost.push((time, history.edn(value).to_string()));
            } else if let Fate::Stable { latency_ms } = fate {
                values.stable.push((time, latency_ms as f64));
            }
        }
        for period in timeline::periods(history) {
            let (start, end) = (seconds(period.began), seconds(period.ended).min(values.end));
            if start < end {
                values.faults.push((period.fault, start, end));
            }
        }
        (!values.stable.is_empty() || !values.lost.is_empty()).then_some(values)
    }

    /// Returns the latency at which lost values are marked, which lies above all stable ones.
    pub fn level_of_lost(&self) -> f64 {
        let latencies = self.stable.iter().map(|(_, latency)| *latency);
        1.1 * latencies.fold(1.0, f64::max)
    }

    /// Says how many values are lost, as in `3 of 980 values are lost`.
    pub fn losses(&self) -> String {
        let values = count(self.stable.len() + self.lost.len(), "value");
        match self.lost.len() {
            0 => format!("none of {values} is lost"),
            1 => format!("1 of {values} is lost"),
            lost => format!("{lost} of {values} are lost"),
        }
    }
}
