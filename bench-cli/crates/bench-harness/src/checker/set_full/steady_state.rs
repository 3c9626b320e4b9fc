//! The median stable latency in the steady state of a run.
//!
//! A stable latency ends at the last read that missed the value. The reads stop at the time limit, which cuts off the
//! latencies of the last values. Those values are left out here, as a benchmark leaves out its ramp-down.
//!
//! In a node that batches, latency is a sawtooth: a value that just misses a batch waits for a whole timeout. A part of a
//! period would add only slow or only fast values, so the steady state is a whole number of timeouts long.
//!
//! It counts the values that were sent at least one max latency before the regular reads end. A run has no steady state if
//! that would span under three batch timeouts, or under a quarter of the values.

use std::ops::Range;
use std::time::Duration;

use rustc_hash::FxHashSet;

use super::quantile;
use crate::function::Function;
use crate::history::{History, OpType};

/// With a smaller share of the values, the median would describe the start of the run.
const MIN_SHARE: f64 = 0.25;

/// The shortest steady state, in batch timeouts.
pub const MIN_TIMEOUTS: u32 = 3;

/// A stable value.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Sample {
    /// The time of its acknowledgement, in nanoseconds.
    pub acknowledged: Option<u64>,
    pub latency_ms: u64,
}

/// The stable values of a run, and the time at which its reads stop.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SteadyState {
    samples: Vec<Sample>,
    last_read: Option<u64>,
}

impl SteadyState {
    pub(super) fn new(history: &History, samples: Vec<Sample>) -> SteadyState {
        SteadyState {
            samples,
            last_read: last_ordinary_read(history),
        }
    }

    /// Returns the median latency of the values that were acknowledged in the steady state, or `None` if that is too short.
    pub fn median(&self, batch_timeout: Option<Duration>) -> Option<Duration> {
        let span = self.span(batch_timeout)?;
        let mut latencies: Vec<u64> = (self.samples.iter())
            .filter(|sample| sample.acknowledged.is_some_and(|time| span.contains(&time)))
            .map(|sample| sample.latency_ms)
            .collect();
        if (latencies.len() as f64) < MIN_SHARE * self.samples.len() as f64 {
            return None;
        }

        latencies.sort_unstable();
        quantile(&latencies, 0.5).map(Duration::from_millis)
    }

    /// Returns the times of the steady state, which ends one max latency before the last read. What is left over of a
    /// timeout is taken from its start, where the nodes' timers have not settled yet.
    fn span(&self, batch_timeout: Option<Duration>) -> Option<Range<u64>> {
        let max_ms = self.samples.iter().map(|sample| sample.latency_ms).max()?;
        let end = self.last_read?.checked_sub(max_ms * 1_000_000)?;
        let period = batch_timeout.unwrap_or_default().as_nanos() as u64;
        if period == 0 {
            return Some(0..end);
        }

        let acknowledgements = self.samples.iter().filter_map(|sample| sample.acknowledged);
        let first = acknowledgements.min()?;
        let periods = end.checked_sub(first)? / period;
        (periods >= MIN_TIMEOUTS.into()).then_some(end - periods * period..end)
    }
}

/// Returns when the last read began that is not a final one.
fn last_ordinary_read(history: &History) -> Option<u64> {
    let mut reads = (history.events().iter().rev())
        .filter(|event| event.function == Function::Read && event.kind == OpType::Invoke);
    if reads.clone().any(|read| read.is_final) {
        return Some(reads.find(|read| !read.is_final)?.time);
    }

    // `g-set` does not mark its final reads, but each client makes only one.
    let mut clients = FxHashSet::default();
    Some(reads.find(|read| !clients.insert(read.process))?.time)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Op, OpValue, Process};

    const SECOND: u64 = 1_000_000_000;

    /// Returns a value for each of ten seconds. The read at 10 s is the last, and so cuts off their latencies.
    fn cut_off(latency_s: u64) -> Vec<Sample> {
        let sample = |second: u64| Sample {
            acknowledged: Some(second * SECOND),
            latency_ms: 1000 * latency_s.min(10 - second) - second,
        };
        (0..10).map(sample).collect()
    }

    fn median_ms(last_read: u64, samples: &[Sample], timeout_s: Option<u64>) -> Option<u128> {
        let state = SteadyState {
            samples: samples.to_vec(),
            last_read: Some(last_read),
        };
        Some(
            state
                .median(timeout_s.map(Duration::from_secs))?
                .as_millis(),
        )
    }

    fn median_before(last_read: u64, samples: &[Sample]) -> Option<u128> {
        median_ms(last_read, samples, None)
    }

    /// Returns a value for every 10 ms of `seconds`, each of which waits for the next multiple of 3 s.
    fn sawtooth(seconds: u64) -> Vec<Sample> {
        let sample = |ms: u64| Sample {
            acknowledged: Some(ms * 1_000_000),
            latency_ms: 3000 - ms % 3000,
        };
        (0..1000 * seconds).step_by(10).map(sample).collect()
    }

    #[test]
    fn a_part_of_a_timeout_is_left_out() {
        // Before 10 s, there are three periods, and the slowest third of another.
        assert_eq!(median_ms(13 * SECOND, &sawtooth(13), Some(3)), Some(1510));
        assert_eq!(median_ms(13 * SECOND, &sawtooth(13), None), Some(1670));
        assert_eq!(median_ms(13 * SECOND, &sawtooth(13), Some(0)), Some(1670));
    }

    #[test]
    fn three_timeouts_must_remain() {
        assert_eq!(median_ms(12 * SECOND, &sawtooth(12), Some(3)), Some(1510));
        assert_eq!(median_ms(12 * SECOND - 1, &sawtooth(12), Some(3)), None);
    }

    #[test]
    fn the_values_within_the_max_of_the_last_read_are_left_out() {
        // The values of seconds 0 to 3 remain. With all values, the median would be 5996 ms.
        assert_eq!(median_before(10 * SECOND, &cut_off(6)), Some(5999));
    }

    #[test]
    fn a_quarter_of_the_values_must_remain() {
        assert_eq!(median_before(10 * SECOND, &cut_off(7)), Some(6999));
        assert_eq!(median_before(10 * SECOND, &cut_off(8)), None);
        assert_eq!(median_before(SECOND, &cut_off(8)), None);
        assert_eq!(median_before(SECOND, &[]), None);
    }

    /// Returns a history in which each `(client, is_final)` invokes a read, one in each second from 0 on.
    fn reads(clients: &[(u32, bool)]) -> History {
        let mut history = History::default();
        for (index, &(client, is_final)) in (0..).zip(clients) {
            history.push(Op {
                time: u64::from(index) * SECOND,
                process: Process::Client(client),
                kind: OpType::Invoke,
                function: Function::Read,
                value: OpValue::Nil,
                is_final,
                failure: None,
                invocation: index,
            });
        }
        history
    }

    #[test]
    fn reads_that_are_marked_as_final_are_not_ordinary() {
        let history = reads(&[(0, false), (1, false), (2, false), (0, true), (1, true)]);
        assert_eq!(last_ordinary_read(&history), Some(2 * SECOND));
        assert_eq!(last_ordinary_read(&reads(&[(0, true), (1, true)])), None);
    }

    #[test]
    fn without_marks_the_last_read_of_each_client_is_final() {
        let history = reads(&[0, 1, 0, 1, 0].map(|client| (client, false)));
        assert_eq!(last_ordinary_read(&history), Some(2 * SECOND));
        assert_eq!(last_ordinary_read(&reads(&[(0, false), (1, false)])), None);
    }
}
