//! Estimates, from runs at a few timeouts, the longest timeout that leaves room below the limits.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_data::stats::ceiling::ceilings;
use bench_evidence::causes::Defect;
use bench_evidence::measure::estimate::latency_factor;
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::engine::EngineKind;
use bench_harness::settings::LatencyDistribution;

use crate::lateness::{self, MachineEffect, machine_effect};
use crate::proof::distance::is_too_near;
use crate::runs::{Attempt, Length};
use crate::service::{Baseline, ServiceChange};

/// The load to aim for. The rest is for the error of the estimate, so that the first check usually confirms.
pub const AIMED_LOAD: f64 = 0.97;

/// The load up to which a timeout is checked if none has room. A ceiling lies about this far above the mean.
const MAX_SQUEEZED_LOAD: f64 = 1.06;

/// Two timeouts give a slope only if the longer one is this many times the shorter.
const MIN_BASE: f64 = 1.25;

/// How far a line is followed beyond the longest measured timeout, as a factor.
const MAX_REACH: f64 = 5.0;

/// A failure rules out the timeouts within this factor.
const FAILURE_RADIUS: f64 = 1.04;

/// A run in the series.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample<'a> {
    pub(crate) record: &'a RunRecord,
    /// Present for a short run.
    pub(crate) length: Option<Length>,
}

/// What the runs at one timeout show. Each load is a share of its limit, and 1 leaves no room.
#[derive(Clone, Copy, Debug)]
pub(super) struct Point {
    pub(crate) ms: f64,
    /// The highest load on a latency.
    pub(crate) latency: f64,
    /// The highest load on messages or bytes.
    pub(crate) cost: f64,
    pub(crate) messages: f64,
    pub(crate) median_ms: f64,
}

/// The timeout that the line points to.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Aim {
    /// It is expected to leave room below all limits.
    Roomy(u64),
    /// It may just pass, between too many messages and too much latency.
    Squeezed(u64),
    /// It is the longest that is fast enough, and needs too many messages.
    TooCostly(u64),
    TooSlow,
}

#[derive(Clone, Debug)]
pub(super) struct Line {
    /// By ascending timeout.
    pub(crate) points: Vec<Point>,
    /// The timeouts at which the node has failed.
    pub(crate) failed_ms: Vec<f64>,
    /// Those of them that are shown to have caused their failure.
    pub(crate) breaking_ms: Vec<f64>,
    /// Longer timeouts are not tried, since one has [spoiled the forecast](Sample::spoils_forecast), lost values or served less.
    pub(crate) ceiling_ms: f64,
    /// No shorter timeout is tried, since one has lost values or served less, unlike the source's own, longer one.
    pub(crate) floor_ms: f64,
    /// The [`constant_latency_ms`] of the runs.
    network_ms: f64,
}

impl Aim {
    pub(super) fn timeout_ms(self) -> Option<u64> {
        match self {
            Aim::Roomy(ms) | Aim::Squeezed(ms) | Aim::TooCostly(ms) => Some(ms),
            Aim::TooSlow => None,
        }
    }
}

impl<'a> Sample<'a> {
    pub(super) fn whole(record: &'a RunRecord) -> Sample<'a> {
        Sample {
            record,
            length: None,
        }
    }

    pub(super) fn of(attempt: &Attempt<'a>) -> Sample<'a> {
        Sample {
            record: attempt.record,
            length: attempt.length,
        }
    }

    pub(super) fn timeout_ms(&self) -> f64 {
        self.record.batch_timeout_ms().unwrap_or(0) as f64
    }

    pub(super) fn is_storm(&self) -> bool {
        self.record.storm().is_some()
    }

    /// Lists the metrics in which a whole run would reach `factor` times its limit. A late run misses no latency.
    pub(super) fn missed(&self, limits: &Limits, factor: f64) -> Vec<Metric> {
        if machine_effect(limits, self.record) == MachineEffect::Spoiled {
            return Vec::new();
        }

        let mut bounds = limits.bounds.clone();
        bounds.retain(|(metric, limit)| {
            self.value(*metric)
                .is_some_and(|value| value >= factor * limit)
        });
        let missed = bounds.into_iter().map(|(metric, _)| metric);
        missed
            .filter(|metric| !(metric.is_latency() && self.record.is_late()))
            .collect()
    }

    /// Returns whether this short run shows that a forecast is not worth its runs: the node's clients wait for the batcher,
    /// or the node repeats so many requests that a run of full length would take minutes.
    pub(super) fn spoils_forecast(&self) -> bool {
        /// From about this rate on, simulating a cluster takes longer than running it.
        const MAX_BYTES_PER_SECOND: f64 = 1e6;
        if !self.record.run.has_batcher() || self.length.is_none() {
            return false;
        }
        let causes = self.record.causes();
        let bytes_per_second =
            Metric::BytesPerOp.of(self.record).unwrap_or(0.0) * self.record.settings().rate;
        let is_swamped = causes.of(Defect::RepeatsBehindBatcher).is_some()
            && bytes_per_second > MAX_BYTES_PER_SECOND;
        causes.of(Defect::ClientWaits).is_some() || is_swamped
    }

    /// Estimates what a run of full length would have measured.
    pub(super) fn value(&self, metric: Metric) -> Option<f64> {
        let value = metric.of(self.record)?;
        let Some(short) = self.length else {
            return Some(value);
        };
        let full = Length::of(self.record.settings());
        if !metric.is_latency() {
            if self.record.run.engine == EngineKind::Maelstrom {
                // It does not say how many messages the recovery had, so assume the best: those of a steady timer.
                return Some(value * (full.stretch() / short.stretch()).min(1.0));
            }
            let stretch = full.operations.div_duration_f64(short.operations);
            return Some(
                value
                    * self
                        .record
                        .cost_factor_of_longer_run(stretch)
                        .unwrap_or(1.0),
            );
        }
        let median_ms = Metric::P50.of(self.record)?;
        Some(value * latency_factor(median_ms, short.operations, full.operations))
    }
}

impl Line {
    /// The ratio of two timeouts whose runs differ clearly, if the timer matters at all.
    pub(super) const WIDE_RANGE: f64 = 3.0;

    pub(super) fn new(samples: &[Sample<'_>], limits: &Limits) -> Line {
        let mut by_timeout: BTreeMap<u64, Vec<Sample<'_>>> = BTreeMap::new();
        let mut line = Line {
            points: Vec::new(),
            failed_ms: Vec::new(),
            breaking_ms: Vec::new(),
            ceiling_ms: f64::INFINITY,
            floor_ms: 0.0,
            network_ms: samples
                .first()
                .map_or(0.0, |sample| constant_latency_ms(&sample.record.run)),
        };
        for &sample in samples.iter().filter(|sample| {
            sample.record.is_result()
                && machine_effect(limits, sample.record) != MachineEffect::Spoiled
        }) {
            let ms = sample.record.batch_timeout_ms().unwrap_or(0);
            if sample.spoils_forecast() {
                line.ceiling_ms = line.ceiling_ms.min(ms as f64 / MIN_BASE);
            }
            if sample.record.is_ok() {
                by_timeout.entry(ms).or_default().push(sample);
            } else {
                line.failed_ms.push(ms as f64);
            }
        }
        let timeouts: Vec<f64> = by_timeout.keys().map(|ms| *ms as f64).collect();
        let groups: Vec<Vec<Sample<'_>>> = by_timeout
            .into_values()
            .map(|group| best_evidence(group, limits))
            .collect();
        for (&ms, group) in timeouts.iter().zip(&groups) {
            let messages = mean(group, Metric::MsgsPerOp);
            let median_ms = mean(group, Metric::P50);
            line.points.push(Point {
                ms,
                latency: 0.0,
                cost: 0.0,
                messages,
                median_ms,
            });
        }
        let room = samples
            .first()
            .map_or(0.0, |sample| room_for_maelstrom(sample.record.run.engine));
        let along_timeout = [timeouts.into_iter().enumerate().collect()];
        for &(metric, limit) in &limits.bounds {
            let runs: Vec<Vec<f64>> = groups.iter().map(|group| values(group, metric)).collect();
            let lines = if metric.is_latency() {
                &along_timeout[..]
            } else {
                &[]
            };
            for (point, ceiling) in line.points.iter_mut().zip(ceilings(&runs, room, lines)) {
                let load = if metric.is_latency() {
                    &mut point.latency
                } else {
                    &mut point.cost
                };
                *load = load.max(ceiling / limit);
            }
        }
        line.distrust_cheap_estimates(&groups, limits);
        line.points
            .retain(|point| point.latency.is_finite() && point.cost.is_finite());
        line.with_room_for_cut(samples, limits)
    }

    /// Raises the cost of a short run to that of whole runs at a longer timeout, but not above what it has measured.
    ///
    /// The estimate for a whole run is too low if the messages grow with the length of a run, as endless retries do.
    fn distrust_cheap_estimates(&mut self, groups: &[Vec<Sample<'_>>], limits: &Limits) {
        let mut of_longer_timeouts = 0.0_f64;
        for (point, group) in self.points.iter_mut().zip(groups).rev() {
            if group[0].length.is_none() {
                of_longer_timeouts = point.cost;
                continue;
            }
            let measured = group[0].record.msgs_per_op().zip(limits.msgs_per_op());
            let load = measured.map_or(0.0, |(messages, limit)| messages / limit);
            point.cost = point.cost.max(of_longer_timeouts.min(load));
        }
    }

    /// Keeps the search away from the timeouts at which whole runs among `samples` have served clients clearly less.
    pub(super) fn avoid_poor_service(
        &mut self,
        samples: &[Sample<'_>],
        baseline: &Baseline,
        source_timeout_ms: u64,
    ) {
        let mut by_timeout: BTreeMap<u64, Vec<&RunRecord>> = BTreeMap::new();
        for sample in samples.iter().filter(|sample| sample.length.is_none()) {
            let ms = sample.record.batch_timeout_ms().unwrap_or(0);
            by_timeout.entry(ms).or_default().push(sample.record);
        }

        for (ms, runs) in by_timeout {
            let Some(change) = baseline
                .compare(&runs)
                .filter(ServiceChange::is_clearly_worse)
            else {
                continue;
            };
            if ms > source_timeout_ms {
                let tolerable_ms = change.tolerable_ms(source_timeout_ms as f64, ms as f64);
                self.ceiling_ms = self.ceiling_ms.min(tolerable_ms);
            } else {
                self.floor_ms = self.floor_ms.max(ms as f64);
            }
        }
    }

    /// Finds the best timeout from `shortest_ms` to `longest_ms`.
    pub(super) fn aim(&self, shortest_ms: u64, longest_ms: u64) -> Aim {
        let first = self.points.first();
        if first.is_none_or(|first| self.ceiling_ms <= first.ms / MIN_BASE) {
            return Aim::TooSlow;
        }
        let possible = |load| self.possible_timeouts(shortest_ms, longest_ms, load);
        let roomy = possible(AIMED_LOAD).last();
        if let Some(ms) = roomy.filter(|ms| self.cost_at(*ms as f64) < 1.0) {
            return Aim::Roomy(ms);
        }
        let squeezed = possible(MAX_SQUEEZED_LOAD)
            .min_by(|a, b| self.load_at(*a).total_cmp(&self.load_at(*b)));
        match (squeezed, roomy) {
            (Some(ms), _) if self.load_at(ms) <= MAX_SQUEEZED_LOAD => Aim::Squeezed(ms),
            (_, Some(ms)) => Aim::TooCostly(ms),
            (_, None) => Aim::TooSlow,
        }
    }

    /// Lists the round timeouts from `shortest_ms` to `longest_ms` at which the load on a latency may be at most `load`.
    fn possible_timeouts(
        &self,
        shortest_ms: u64,
        longest_ms: u64,
        load: f64,
    ) -> impl Iterator<Item = u64> {
        round_timeouts()
            .skip_while(move |ms| *ms < shortest_ms || *ms as f64 <= self.floor_ms)
            .take_while(move |ms| *ms <= longest_ms)
            .filter(move |ms| {
                let ms = *ms as f64;
                self.latency_at(ms) <= load
                    && ms <= self.longest_possible(self.points_about(ms), load)
                    && !self.is_near_failure(ms)
            })
    }

    /// Returns the points that can speak against `ms`. Those below the network's latency cannot if `ms` is above it.
    fn points_about(&self, ms: f64) -> &[Point] {
        if ms <= self.network_ms {
            return &self.points;
        }
        let below = self
            .points
            .partition_point(|point| point.ms <= self.network_ms);
        &self.points[below..]
    }

    /// Returns the bound that `points` set on the timeouts whose latency is within `load`, for where the line misleads.
    fn longest_possible(&self, points: &[Point], load: f64) -> f64 {
        let reach = self
            .points
            .last()
            .map_or(0.0, |last| last.ms.max(1.0) * MAX_REACH);
        // A short run can be fast at a timeout that overloads the node, since its queues have had no time to grow.
        let fastest_ms = points
            .iter()
            .filter(|point| point.ms > self.floor_ms)
            .min_by(|a, b| a.latency.total_cmp(&b.latency))
            .map_or(self.floor_ms, |fastest| fastest.ms);
        // Latency falls at most in proportion to the timeout. So a fast run below a slow one may have been luck.
        let too_slow = points
            .iter()
            .filter(|point| point.ms >= fastest_ms && point.latency > load.max(1.0));
        let below_slow = too_slow.map(|point| point.ms * load / point.latency);
        below_slow
            .chain(self.below_failures())
            .fold(reach.min(self.ceiling_ms), f64::min)
    }

    /// Returns the timeout halfway to the failures, if the node fails at several beyond all that were correct.
    fn below_failures(&self) -> Option<f64> {
        let correct = self
            .points
            .iter()
            .filter(|point| point.latency < 1.0 && !self.failed_ms.contains(&point.ms));
        let longest_correct = correct.map(|point| point.ms).fold(0.0, f64::max);
        let beyond: Vec<f64> = self
            .failed_ms
            .iter()
            .copied()
            .filter(|ms| *ms > longest_correct)
            .collect();
        let shortest = beyond.iter().copied().reduce(f64::min)?;
        beyond
            .iter()
            .any(|ms| *ms != shortest)
            .then(|| f64::midpoint(longest_correct, shortest))
    }

    fn is_near_failure(&self, ms: f64) -> bool {
        let is_within_radius =
            |failed: &f64| (failed / FAILURE_RADIUS..=failed * FAILURE_RADIUS).contains(&ms);
        self.failed_ms.iter().any(is_within_radius)
            || self
                .breaking_ms
                .iter()
                .any(|breaking| is_too_near(ms, *breaking))
    }

    pub(super) fn load_at(&self, ms: u64) -> f64 {
        self.latency_at(ms as f64).max(self.cost_at(ms as f64))
    }

    pub(super) fn is_too_costly(&self, ms: u64) -> bool {
        self.cost_at(ms as f64) > MAX_SQUEEZED_LOAD
    }

    pub(super) fn has_messages_to_spare(&self, ms: u64) -> bool {
        self.cost_at(ms as f64) < AIMED_LOAD
    }

    /// Returns the shortest round timeout in `range` at which the node is expected to meet the limits on messages.
    pub(super) fn shortest_affordable(&self, range: RangeInclusive<u64>) -> Option<u64> {
        round_timeouts()
            .take_while(|ms| ms <= range.end())
            .find(|ms| ms >= range.start() && self.cost_at(*ms as f64) < 1.0)
    }

    fn latency_at(&self, ms: f64) -> f64 {
        // A slope from a slow run below the network's latency to a fast one above it would promise far too much.
        let points = match self.points.last() {
            Some(last) if ms > last.ms => self.points_about(last.ms),
            _ => &self.points,
        };
        match nearest(points, ms) {
            Some((near, Some(far))) => {
                let slope = (far.latency - near.latency) / (far.ms - near.ms);
                let is_between = (ms - near.ms) * (ms - far.ms) <= 0.0;
                near.latency + if is_between { slope } else { slope.max(0.0) } * (ms - near.ms)
            }
            Some((near, None)) => near.latency * ms / near.ms.max(1.0),
            None => f64::INFINITY,
        }
    }

    fn cost_at(&self, ms: f64) -> f64 {
        self.falling_at(ms, |point| point.cost)
    }

    pub(super) fn messages_at(&self, ms: u64) -> f64 {
        self.falling_at(ms as f64, |point| point.messages)
    }

    /// Estimates a figure that is linear in the number of ticks, as messages are.
    fn falling_at(&self, ms: f64, figure: fn(&Point) -> f64) -> f64 {
        let ticks = |ms: f64| ms.max(1.0).recip();
        match nearest(&self.points, ms) {
            Some((near, Some(far))) => {
                let share = (ticks(ms) - ticks(near.ms)) / (ticks(far.ms) - ticks(near.ms));
                let proportional = figure(near) * (ticks(ms) / ticks(near.ms)).min(1.0);
                (figure(near) + share * (figure(far) - figure(near)))
                    .max(proportional.min(figure(far)))
            }
            Some((near, None)) => figure(near) * ticks(ms) / ticks(near.ms),
            None => f64::INFINITY,
        }
    }

    /// Returns whether `ms` lies so close to measured timeouts that another probe would hardly move the estimate.
    pub(super) fn covers(&self, ms: u64) -> bool {
        const MAX_GAP: f64 = 2.0;
        const NEAR: f64 = 1.15;
        let ms = ms as f64;
        self.points.windows(2).any(|pair| {
            (pair[0].ms..=pair[1].ms).contains(&ms) && pair[1].ms <= MAX_GAP * pair[0].ms
        }) || self.points.len() > 1
            && self
                .points
                .iter()
                .any(|point| (point.ms / NEAR..=point.ms * NEAR).contains(&ms))
    }

    /// Returns whether the runs show that the timer delays no value: over a wide range, the median does not rise.
    pub(super) fn delays_nothing(&self) -> bool {
        /// A value that waits for a timer waits half its period on average. This is a tenth of that.
        const MAX_SLOPE: f64 = 0.05;
        let [first, .., last] = &self.points[..] else {
            return false;
        };
        // Long timeouts need a smaller ratio: waiting half of their difference would already double the median.
        let is_wide =
            last.ms >= Line::WIDE_RANGE * first.ms || last.ms - first.ms >= 2.0 * first.median_ms;
        is_wide && last.median_ms - first.median_ms < MAX_SLOPE * (last.ms - first.ms)
    }
}

/// Returns the two `points` around `ms`, or else the nearest and one that is far enough from it to give a slope.
fn nearest(points: &[Point], ms: f64) -> Option<(&Point, Option<&Point>)> {
    let (first, last) = points.first().zip(points.last())?;
    if ms <= first.ms {
        let base_ms = first.ms.max(1.0) * MIN_BASE;
        return Some((first, points.iter().find(|point| point.ms > base_ms)));
    }
    match points.windows(2).find(|pair| ms <= pair[1].ms) {
        Some(pair) => Some((&pair[0], Some(&pair[1]))),
        None => Some((
            last,
            points.iter().rfind(|point| point.ms * MIN_BASE < last.ms),
        )),
    }
}

/// Returns the network's latency in `run` if that is constant, and otherwise 0.
///
/// Stable latency need not rise with the timeout across this value. At a timeout just above it, a batch arrives in time
/// for the receiver's next tick. At one just below it, the batch misses that tick, and waits for another.
pub(super) fn constant_latency_ms(run: &RunSpec) -> f64 {
    let latency = run.settings.latency;
    if latency.distribution == LatencyDistribution::Constant {
        milliseconds(latency.mean)
    } else {
        0.0
    }
}

/// Keeps the runs of full length that count, or else the short ones.
fn best_evidence<'a>(mut samples: Vec<Sample<'a>>, limits: &Limits) -> Vec<Sample<'a>> {
    if samples.iter().any(|sample| sample.length.is_none()) {
        samples.retain(|sample| sample.length.is_none());
    }
    let evidence = lateness::evidence(limits, samples.iter().map(|sample| sample.record));
    if !evidence.is_empty() {
        samples.retain(|sample| evidence.iter().any(|record| record.is(sample.record)));
    }
    samples
}

fn values(samples: &[Sample<'_>], metric: Metric) -> Vec<f64> {
    samples
        .iter()
        .filter_map(|sample| sample.value(metric))
        .collect()
}

fn mean(samples: &[Sample<'_>], metric: Metric) -> f64 {
    let values = values(samples, metric);
    values.iter().sum::<f64>() / values.len().max(1) as f64
}

/// Returns the room to leave for Maelstrom, under which the user will try the answer.
pub fn room_for_maelstrom(measured_on: EngineKind) -> f64 {
    /// Its medians are mostly within 3 % of ours, and were 7 % higher at worst.
    const ROOM: f64 = 0.05;
    if measured_on == EngineKind::Maelstrom {
        0.0
    } else {
        ROOM
    }
}

/// Returns the distance between the timeouts that a person would write, around `ms`.
pub fn timeout_step(ms: f64) -> f64 {
    match ms {
        ..30.0 => 1.0,
        ..300.0 => 5.0,
        ..1000.0 => 10.0,
        ..3000.0 => 50.0,
        _ => 100.0,
    }
}

pub(super) fn rounded(ms: f64) -> u64 {
    let step = timeout_step(ms);
    ((ms / step).round() * step).max(1.0) as u64
}

pub(super) fn rounded_down(ms: f64) -> u64 {
    let step = timeout_step(ms);
    ((ms / step).floor() * step).max(1.0) as u64
}

fn round_timeouts() -> impl Iterator<Item = u64> {
    std::iter::successors(Some(1), |ms| Some(ms + timeout_step(*ms as f64) as u64))
}

/// Returns whether the `runs` of a check so far leave room below the `limits`. Otherwise the search may reject their
/// timeout as too close.
pub fn leave_room(runs: &[RunRecord], limits: &Limits) -> bool {
    let line = Line::new(&Vec::from_iter(runs.iter().map(Sample::whole)), limits);
    line.points
        .iter()
        .all(|point| line.load_at(point.ms as u64) < 1.0)
}
