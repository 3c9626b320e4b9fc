//! Measures what the line may have overlooked. The line only proposes timeouts, so no result rests on it alone.
//!
//! | before the search | it makes |
//! |---|---|
//! | recommends a timeout below [`ABOVE_LATENCY`] times the network's latency, or none | a short run at that timeout |
//! | recommends a timeout, or none | a check of each timeout whose runs met the limits with clearly fewer messages |
//! | recommends a timeout far below one that was only too close to a limit | a check halfway between them |
//! | calls the node too slow | a whole run at the shortest timeout that could pass |

use bench_evidence::options::engine::EngineKind;

use super::{Found, Search, full_runs_at};
use crate::decision::CLEAR_GAIN;
use crate::decision::remedy::route;
use crate::plan::Halt;
use crate::plan::line::{Line, Sample, constant_latency_ms, rounded};
use crate::plan::short_runs::allows_short_runs;
use crate::plan::wave::at_timeouts;
use crate::runs::Purpose;

/// The multiple of the network's latency at which a batch arrives before the next tick, even if the timers are a little apart.
const ABOVE_LATENCY: f64 = 1.25;

/// A timeout so short that a shorter one would hardly lower the latency.
const SHORTEST_MS: u64 = 5;

/// The share of a limit on latency from which a run may be too close to it.
const CLOSE_LOAD: f64 = 0.9;

impl<'a> Search<'a> {
    /// Adds the runs that this module has asked for to those that are `known`.
    pub(super) fn add_overlooked_runs(&self, known: &mut Vec<Sample<'a>>) {
        let mut probes = self.samples(&[Purpose::Probe]);
        probes.retain(|probe| probe.record.batch_timeout_ms() == self.above_latency_ms());
        let mut whole = self.samples(&[Purpose::Search]);
        whole.retain(|sample| sample.record.run.repetition == 1);
        add_new(known, probes.into_iter().chain(whole));
    }

    fn above_latency_ms(&self) -> Option<u64> {
        let network_ms = constant_latency_ms(&self.run);
        let ms = rounded(ABOVE_LATENCY * network_ms).max(network_ms as u64 + 1);
        let is_in_range = self
            .range_ms
            .is_none_or(|(shortest, longest)| (shortest..=longest).contains(&ms));
        (network_ms > 0.0 && is_in_range && allows_short_runs(&self.run)).then_some(ms)
    }

    /// Halts to make a short run just above the network's latency, unless the `proposed` timeout is at least that long.
    pub(super) fn try_above_latency(
        &self,
        proposed: Option<u64>,
        known: &[Sample<'_>],
    ) -> Result<(), Halt> {
        let Some(ms) = self.above_latency_ms() else {
            return Ok(());
        };

        // Maelstrom is too slow to repeat what simulated time has tried.
        let simulated = self.sweep.simulated().into_iter();
        let simulated: Vec<_> = simulated.flat_map(|part| part.attempts()).collect();
        let is_tried = simulated
            .iter()
            .filter(|attempt| attempt.variant == self.variant && self.has(&attempt.record.run))
            .map(|attempt| attempt.record)
            .chain(known.iter().map(|sample| sample.record))
            .any(|record| record.batch_timeout_ms() == Some(ms));
        if proposed < Some(ms) && !is_tried && !self.is_futile(known) {
            self.probes_at(&[ms])?;
        }
        Ok(())
    }

    /// Returns whether the node's trouble is not with its figures, so that another timeout would tell nothing.
    fn is_futile(&self, known: &[Sample<'_>]) -> bool {
        self.is_starving()
            || known.iter().any(Sample::spoils_forecast)
            || !known.iter().any(|sample| sample.record.is_ok())
    }

    /// Finds the cheapest unchecked timeout whose runs have all met the limits, with clearly fewer messages than the
    /// `best` confirmed one.
    pub(super) fn cheaper_than(
        &self,
        best: Option<u64>,
        line: &Line,
        mut known: Vec<Sample<'a>>,
    ) -> Option<u64> {
        // The line lacks the first row, which is made beside any of the checks.
        if let [row] = self.samples(&[Purpose::Grid])[..] {
            add_new(&mut known, [row]);
        }
        let known = &known;
        let measured = Line::new(known, &self.limits);
        let max_messages = best.map_or(f64::INFINITY, |ms| {
            measured.messages_at(ms) * (1.0 - CLEAR_GAIN)
        });
        let mut points = measured.points;
        points.retain(|point| {
            let ms = point.ms as u64;
            // A short run of Maelstrom gives only a lower bound, which would make any shorter timeout look cheap.
            let is_only_bound =
                self.run.engine == EngineKind::Maelstrom && full_runs_at(known, ms).is_empty();
            point.messages <= max_messages
                && !(is_only_bound && Some(ms) < best)
                && point.ms > line.floor_ms
                && point.ms <= line.ceiling_ms
                && !self.has_checked(ms)
                && self.is_safe(ms)
                && self.may_pass(ms, line, known)
        });
        let cheapest = points
            .iter()
            .min_by(|a, b| a.messages.total_cmp(&b.messages));
        cheapest.map(|point| point.ms as u64)
    }

    /// Returns the timeout halfway between the `best` one and the next that was checked, if that one was only too close
    /// to a limit, and needs so few messages that half its gain is still clear.
    pub(super) fn halfway_above(
        &self,
        best: u64,
        line: &Line,
        known: &[Sample<'a>],
    ) -> Option<u64> {
        let checked = self.checks().into_iter().map(|check| check.timeout_ms());
        let close_ms = checked.filter(|ms| *ms > best).min()?;
        let measured = Line::new(known, &self.limits);
        let gain = 1.0 - measured.messages_at(close_ms) / measured.messages_at(best);
        let ms = rounded(best.midpoint(close_ms) as f64);
        let is_close = known.iter().any(|sample| {
            sample.record.batch_timeout_ms() == Some(close_ms)
                && self.misses_latency(sample, CLOSE_LOAD)
        });
        let is_promising =
            gain >= 2.0 * CLEAR_GAIN && is_close && self.may_pass(close_ms, line, known);
        (is_promising && self.is_safe(ms) && !self.has_checked(ms)).then_some(ms)
    }

    /// Halts to make a whole run at the shortest timeout that could pass, unless the runs so far already show that the
    /// node is too slow there.
    pub(crate) fn try_shortest(&self, found: &Found) -> Result<(), Halt> {
        let line = &found.line;
        let mut whole = self.samples(&[
            Purpose::Grid,
            Purpose::AsWritten,
            Purpose::Search,
            Purpose::Check,
        ]);
        whole.retain(|sample| sample.record.is_ok() && self.misses_latency(sample, 1.0));
        let is_open = found.confirmed_ms.is_none() && self.range_ms.is_none();
        if !is_open || whole.is_empty() || self.is_starving() {
            return Ok(());
        }

        let longest_ms = self.limits.timeout_bound_ms().unwrap_or(0);
        let Some(ms) = line.shortest_affordable(SHORTEST_MS..=longest_ms) else {
            return Ok(());
        };
        let is_shown = whole.iter().any(|slow| {
            let slow_ms = slow.timeout_ms() as u64;
            slow_ms <= ms
                || !line.has_messages_to_spare(slow_ms)
                || self.misses_without_timers(slow)
        });
        let is_excluded = ms as f64 <= line.floor_ms || !self.may_work(ms, line);
        if !is_shown && !is_excluded && !self.has_checked(ms) {
            let note = format!("Measuring {ms} ms in a full run{}", self.variant.suffix());
            self.whole_runs(&at_timeouts(&self.spec, &[ms], 1), Purpose::Search, &note)?;
        }
        Ok(())
    }

    /// Returns whether the `slow` run would still miss a limit on latency with one timeout less for each hop.
    fn misses_without_timers(&self, slow: &Sample<'_>) -> bool {
        self.limits.bounds.iter().any(|&(metric, limit)| {
            let measured = route(slow.record, metric).zip(metric.of(slow.record));
            measured.is_some_and(|(route, latency_ms)| {
                latency_ms - f64::from(route.hops) * slow.timeout_ms() >= limit
            })
        })
    }
}

/// Adds those of `samples` that `known` lacks.
pub(super) fn add_new<'a>(
    known: &mut Vec<Sample<'a>>,
    samples: impl IntoIterator<Item = Sample<'a>>,
) {
    for sample in samples {
        if !known.iter().any(|other| other.record.is(sample.record)) {
            known.push(sample);
        }
    }
}
