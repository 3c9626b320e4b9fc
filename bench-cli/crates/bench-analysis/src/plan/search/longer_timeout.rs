//! Tries a clearly longer timeout before a search gives up, since a node that is overloaded needs one.

use bench_data::record::{Metric, RunRecord};
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::engine::EngineKind;

use super::overlooked::add_new;
use super::{Found, Search};
use crate::Proof;
use crate::plan::Halt;
use crate::plan::line::{Line, Sample, rounded};
use crate::plan::wave::at_timeouts;
use crate::proof::CLEAR_MISS;
use crate::proof::{Cause, LateValues, Overload};
use crate::runs::Purpose;

/// The factor from the longest timeout so far to the next.
const STEP: f64 = 3.0;
/// The smallest such factor that is worth a run.
const MIN_STEP: f64 = 1.5;
/// The shortest and the longest timeout to try, as shares of the longest that could meet the limits.
const MIN_SHARE_OF_BOUND: f64 = 0.25;
const MAX_SHARE_OF_BOUND: f64 = 0.75;
/// A search that ends as too slow has tried a timeout within [`MIN_STEP`] of this share, or a longer one.
const LONG_SHARE_OF_BOUND: f64 = 0.5;

/// Chooses the next longer timeout from the runs so far.
type NextLonger<'a> = fn(&Search<'a>, &[Sample<'a>]) -> Option<u64>;

impl<'a> Search<'a> {
    /// Confirms a timeout. If none passes and a longer one shows an overload, searches on from there.
    pub(crate) fn confirm_or_go_longer(&self, mut known: Vec<Sample<'a>>) -> Result<Found, Halt> {
        let found = self.confirm(known.clone())?;
        if found.confirmed_ms.is_some() {
            return Ok(found);
        }

        let mut tried = known.clone();
        tried.extend(self.samples(&[
            Purpose::Grid,
            Purpose::AsWritten,
            Purpose::Search,
            Purpose::Check,
        ]));
        match self.probe_upwards(&tried, Search::next_before_giving_up)? {
            Some(longer) => {
                known.push(longer);
                known = self.probe(known, longer.timeout_ms())?;
            }
            // A longer timeout may have met the limits without showing an overload.
            None => add_new(&mut known, self.samples(&[Purpose::Probe])),
        }
        self.confirm(known)
    }

    /// Probes ever longer timeouts than those of `known`, as long as one could show that the node is overloaded. Returns
    /// the probe that has shown it. Halts to make the missing ones.
    pub(crate) fn try_longer_timeout(
        &self,
        known: &[Sample<'a>],
    ) -> Result<Option<Sample<'a>>, Halt> {
        self.probe_upwards(known, Search::next_longer_ms)
    }

    fn probe_upwards(
        &self,
        known: &[Sample<'a>],
        next_ms: NextLonger<'a>,
    ) -> Result<Option<Sample<'a>>, Halt> {
        // A part in simulated time has had its own probes, and the timeout of a batcher overloads no node.
        if self.sweep.simulated().is_some() || self.variant.batcher {
            return Ok(None);
        }

        let mut tried = known.to_vec();
        tried.retain(|sample| sample.record.is_result() && !sample.record.is_late());
        while let Some(ms) = next_ms(self, &tried) {
            let Some(probe) = self.probes_at(&[ms])?.pop() else {
                break;
            };
            if probe.record.is_ok() && tried.iter().any(|sample| self.is_overloaded(sample)) {
                return Ok(Some(probe));
            }
            tried.push(probe);
        }
        Ok(None)
    }

    /// Also goes longer if no median suggests an overload: a queue on a few links, or a short one, hardly raises it.
    fn next_before_giving_up(&self, tried: &[Sample<'_>]) -> Option<u64> {
        if let Some(ms) = self.next_longer_ms(tried) {
            return Some(ms);
        }

        let longest_ms = longest_timeout_ms(tried)? as f64;
        let long_ms = LONG_SHARE_OF_BOUND * self.limits.timeout_bound_ms()? as f64;
        let is_too_slow = tried.iter().any(|sample| self.misses_latency(sample, 1.0));
        if !is_too_slow || MIN_STEP * longest_ms > long_ms {
            return None;
        }
        Some(rounded(self.step_from(longest_ms)?.min(long_ms)))
    }

    fn step_from(&self, ms: f64) -> Option<f64> {
        let bound_ms = self.limits.timeout_bound_ms()? as f64;
        Some((STEP * ms).clamp(MIN_SHARE_OF_BOUND * bound_ms, MAX_SHARE_OF_BOUND * bound_ms))
    }

    fn next_longer_ms(&self, tried: &[Sample<'_>]) -> Option<u64> {
        let longest_ms = longest_timeout_ms(tried)?;
        let (longest, shorter): (Vec<_>, Vec<_>) =
            (tried.iter()).partition(|sample| sample.record.batch_timeout_ms() == Some(longest_ms));

        // If the longest timeout is the slowest, going longer has not helped, unless the search has only gone down.
        let has_gone_longer = self
            .source_timeout_ms
            .is_none_or(|own_ms| longest_ms as f64 >= MIN_STEP * own_ms as f64);
        let at_longest_ms = longest.iter().filter_map(median_ms).reduce(f64::min)?;
        let at_shorter_ms = shorter.iter().filter_map(median_ms).reduce(f64::max);
        if has_gone_longer
            && at_shorter_ms.is_some_and(|at_shorter_ms| at_shorter_ms <= at_longest_ms)
        {
            return None;
        }

        let next_ms = self.step_from(longest_ms as f64)?;
        // A run of Maelstrom is dear, so it is made only for a median that no timeout within the limits explains.
        let compared_ms = match self.run.engine {
            EngineKind::Maelstrom => self.limits.timeout_bound_ms()? as f64,
            _ => next_ms,
        };
        // Even without a queue, a value waits half a timeout on average, and then crosses the network.
        let least_median_ms = compared_ms / 2.0 + milliseconds(self.run.settings.latency.mean);

        let is_worth_a_run = next_ms >= MIN_STEP * longest_ms as f64
            && tried
                .iter()
                .any(|sample| self.may_be_overloaded(sample, least_median_ms));
        is_worth_a_run.then(|| rounded(next_ms))
    }

    fn may_be_overloaded(&self, sample: &Sample<'_>, least_median_ms: f64) -> bool {
        self.is_troubled(sample) && median_ms(sample).is_some_and(|ms| ms > least_median_ms)
    }

    /// Returns whether a run has lost values, or was too slow by more than the luck of its slowest value.
    fn is_troubled(&self, sample: &Sample<'_>) -> bool {
        sample.record.has_lost_values()
            || self.misses_latency(sample, CLEAR_MISS)
            || sample.missed(&self.limits, 1.0).contains(&Metric::P50)
    }

    pub(super) fn misses_latency(&self, sample: &Sample<'_>, factor: f64) -> bool {
        let missed = sample.missed(&self.limits, factor);
        missed.iter().any(|metric| metric.is_latency())
    }

    /// Returns whether a run has lost values or was too slow, and an overload explains that.
    fn is_overloaded(&self, sample: &Sample<'_>) -> bool {
        let run = &sample.record.run;
        if sample.record.has_lost_values() {
            self.proof
                .overloads(self.variant, run)
                .contains(&Overload::Severe)
        } else {
            self.misses_latency(sample, 1.0)
                && !self.delays.has_struck(run)
                && !self.proof.overloads(self.variant, run).is_empty()
        }
    }

    /// Returns the timeout above which the search begins anew: the longest among `known` that overloads the node, while a
    /// clearly longer one is fast enough. A timeout that is only a little longer may have been faster by luck.
    /// So may one that its check has rejected, and the search then returns to the shorter ones.
    pub(super) fn overloaded_ms(&self, known: &[Sample<'_>], line: &Line) -> Option<u64> {
        let mut fast = known.to_vec();
        fast.retain(|sample| {
            sample.record.is_ok() && !sample.record.is_late() && !self.misses_latency(sample, 1.0)
        });
        for ms in self.checks().iter().map(|check| check.timeout_ms()) {
            if line.load_at(ms) >= 1.0 {
                fast.retain(|sample| sample.record.batch_timeout_ms() != Some(ms));
            }
        }
        let fast_ms = longest_timeout_ms(&fast)? as f64;

        let mut overloaded = known.to_vec();
        overloaded.retain(|sample| {
            MIN_STEP * sample.timeout_ms() <= fast_ms && self.is_overloaded(sample)
        });
        longest_timeout_ms(&overloaded)
    }

    /// Halts to repeat the runs below `ms` that alone show an overload, since one long pause can raise a median too, and
    /// those whose narrow miss may be the machine's.
    pub(super) fn repeat_single_slow_runs(&self, ms: u64) -> Result<(), Halt> {
        let simulated = self.sweep.simulated();
        let simulated =
            simulated.map(|sweep| LateValues::new(Proof::new(sweep), self.variant, &self.limits));
        for slow in self.delays.in_one_run() {
            let (run, slow_ms) = (
                &slow.record.run,
                slow.record.batch_timeout_ms().unwrap_or(0),
            );
            let matters = slow.cause == Cause::Unconfirmed
                || slow_ms < ms
                    && !simulated
                        .as_ref()
                        .is_some_and(|delays| delays.show_overload(run));
            if self.has(run) && matters {
                let note = format!("Checking whether {slow_ms} ms is always too slow");
                self.whole_runs(
                    &at_timeouts(&self.spec, &[slow_ms], 2),
                    Purpose::Search,
                    &note,
                )?;
            }
        }
        Ok(())
    }
}

fn longest_timeout_ms(samples: &[Sample<'_>]) -> Option<u64> {
    let records = samples.iter().map(|sample| sample.record);
    records.filter_map(RunRecord::batch_timeout_ms).max()
}

fn median_ms(sample: &Sample<'_>) -> Option<f64> {
    sample.record.median_of_delivered().map(milliseconds)
}
