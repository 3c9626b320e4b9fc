//! Chooses the next runs when each run starts processes, and so costs seconds.
//!
//! The race repeats every candidate that may be best. This search repeats only the *incumbent*: the best
//! candidate whose runs so far predict that it meets the limits. It finds better ones with single runs, by
//! interpolating where the predicted upper bound reaches a limit (regula falsi). It gives up the last few per
//! cent next to a limit, where a verdict takes tens of runs.

use super::{Next, Race};
use crate::analysis::Metric;
use crate::campaign::tune::space::Configuration;
use crate::stats::groups::Groups;

/// The smallest relative improvement that is worth a new candidate.
const MIN_GAIN: f64 = 0.03;
/// The relative standard deviation to assume before any repetition. It has the weight of one repetition.
const PRIOR_NOISE: f64 = 0.02;
/// How many standard deviations a candidate should stay below each limit. The prediction interval of six runs
/// is 3.1 wide, and the deviation is itself an estimate.
const HEADROOM: f64 = 3.5;
/// The number of runs per parameter after which the search prefers a safe answer to a better one.
const PATIENCE: usize = 16;
/// The number of further runs for which the headroom then grows by one standard deviation.
const RUNS_PER_DEVIATION: f64 = 3.0;
/// The number of runs by which a candidate is repeated in one round.
const STEP: u32 = 3;
/// The maximum number of new candidates in one round.
const MAX_NEW: usize = 2;

impl Race {
    /// Chooses the next round, given that the budget allows `left` more runs.
    pub(super) fn next_frugal(&self, left: usize) -> Next {
        let unmeasured =
            |index: usize| self.candidates[index].evidence().next().is_none() && !self.is_out(index);
        let is_disturbed = |index| unmeasured(index) && (1..STEP).contains(&self.runs(index));
        if let Some(&index) = self.ranked(is_disturbed).first() {
            return self.repeat(index);
        }
        let Some(&incumbent) = self.ranked(|index| self.is_safe(index)).first() else {
            return self.without_incumbent();
        };
        let is_established = self.is_established(incumbent);
        if !is_established && left <= self.most as usize {
            return self.repeat(incumbent);
        }
        let is_overdue = self.overrun() > self.patience() / 4;
        if is_overdue && self.leader().is_some() {
            return Next::Settled;
        }
        let points = self.improvements(incumbent);
        match (points.is_empty(), is_established) {
            (false, _) => Next::Try(points),
            (true, false) => self.repeat(incumbent),
            (true, true) => Next::Settled,
        }
    }

    fn runs(&self, index: usize) -> u32 {
        self.candidates[index].records.len() as u32
    }

    fn repeat(&self, index: usize) -> Next {
        Next::Repeat(vec![(index, (self.runs(index) + 1).next_multiple_of(STEP).min(self.most))])
    }

    fn patience(&self) -> usize {
        PATIENCE * self.space.dimensions().max(1).pow(2)
    }

    /// Returns the number of runs beyond the search's patience, including those of refuted checks.
    fn overrun(&self) -> usize {
        (self.records().count() - self.reused + self.checked).saturating_sub(self.patience())
    }

    /// Returns the largest ratio of a metric to its limit, after adding `deviations` to the candidate's mean.
    fn load(&self, index: usize, deviations: f64) -> f64 {
        let Some(assessed) = &self.candidates[index].assessed else { return f64::INFINITY };
        let ratio = |(figure, limit): (Metric, f64)| {
            let Some(predicted) = assessed.figure(figure) else { return f64::INFINITY };
            predicted.mean * (1.0 + deviations * self.noise_near(figure, predicted.mean)) / limit
        };
        self.limits.figures().into_iter().map(ratio).fold(0.0, f64::max)
    }

    /// Returns the load with the headroom that the search currently asks for.
    fn bound(&self, index: usize) -> f64 {
        self.load(index, HEADROOM + self.overrun() as f64 / RUNS_PER_DEVIATION)
    }

    /// Pools the relative standard deviation of `figure` over the candidates whose mean is similar to `mean`.
    fn noise_near(&self, figure: Metric, mean: f64) -> f64 {
        let mut points = Vec::new();
        for (index, one) in self.candidates.iter().enumerate() {
            let own = one.assessed.as_ref().and_then(|assessed| assessed.figure(figure));
            if own.is_some_and(|own| (mean / 1.5..=mean * 1.5).contains(&own.mean)) {
                points.extend(one.evidence().filter_map(|record| Some((index as f64, figure.of(record)?))));
            }
        }
        let groups = Groups::of(&points);
        let weight = groups.degrees_of_freedom() as f64;
        let measured = groups.relative_noise().unwrap_or_default();
        ((PRIOR_NOISE.powi(2) + weight * measured.powi(2)) / (1.0 + weight)).sqrt()
    }

    /// Returns whether a candidate meets the limits reliably, or is expected to after more runs.
    fn is_safe(&self, index: usize) -> bool {
        self.meets(index) || !self.is_out(index) && self.runs(index) < self.most && self.bound(index) < 1.0
    }

    /// Returns whether a candidate is ready for a check. Few runs may agree by luck, so they suffice only far
    /// from the limits.
    fn is_established(&self, index: usize) -> bool {
        self.meets(index) && (self.runs(index) >= self.most || self.load(index, 1.5 * HEADROOM) < 1.0)
    }

    /// Chooses the next round while no candidate is safe: repeats the most promising one, or searches next to
    /// the one that comes closest to the limits.
    fn without_incumbent(&self) -> Next {
        if self.overrun() >= self.patience() {
            return Next::Settled;
        }
        let open = self.ranked(|index| !self.is_out(index) && self.runs(index) < self.most);
        if let Some(index) = open.into_iter().min_by(|&a, &b| self.bound(a).total_cmp(&self.bound(b))) {
            return self.repeat(index);
        }
        let mut points = self.midpoints();
        points.truncate(MAX_NEW);
        if points.is_empty() { Next::Settled } else { Next::Try(points) }
    }

    /// Returns new configurations that may be better than the incumbent.
    fn improvements(&self, incumbent: usize) -> Vec<Configuration> {
        let bar = self.score(incumbent) * (1.0 - MIN_GAIN);
        let mut boundaries = Vec::new();
        let mut nearby = Vec::new();
        let mut explored = Vec::new();
        for axis in self.space.numeric() {
            for line in self.lines(axis) {
                let both_ways = line.windows(2).flat_map(|pair| [(pair[0], pair[1]), (pair[1], pair[0])]);
                boundaries.extend(both_ways.filter_map(|(from, to)| self.boundary(axis, from, to)));
                if line.len() > 1 && line.contains(&incumbent) {
                    nearby.extend(self.valley(axis, &line, incumbent));
                    explored.push(axis);
                }
            }
        }
        boundaries.retain(|(score, _)| *score < bar);
        boundaries.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut points = self.new_points(boundaries.into_iter().map(|(_, point)| point).collect());
        points.truncate(MAX_NEW);
        if points.is_empty() && self.overrun() == 0 {
            // Along an explored axis, the gaps have been considered already.
            let own = &self.candidates[incumbent].point;
            let around = self.space.around(own, self.candidates.iter().map(|one| &one.point));
            let is_unexplored = |point: &Configuration| explored.iter().all(|&axis| point[axis] == own[axis]);
            nearby.extend(around.into_iter().filter(is_unexplored));
            return self.new_points(nearby);
        }
        points
    }

    /// Returns the last safe configuration on the way from the safe candidate `from` to its unsafe neighbour
    /// `to`, with its estimated score.
    fn boundary(&self, axis: usize, from: usize, to: usize) -> Option<(f64, Configuration)> {
        /// The bound to aim for: a little inside, so that most attempts are safe.
        const TARGET: f64 = 0.99;
        /// Below this bound, a steep rise towards `to` may be a step, which interpolation would not find.
        const FAR: f64 = 0.9;
        if !self.is_safe(from) || self.is_safe(to) || self.gap(axis, from, to).abs() < MIN_GAIN {
            return None;
        }
        let (near, far) = (self.bound(from), self.bound(to).max(2.0 - TARGET));
        let least = if near < FAR { 0.3 } else { 0.0 };
        let fraction = ((TARGET - near) / (far - near)).clamp(least, 0.85);
        // The harmonic mean is exact for messages that fall as 1 / timeout, and optimistic for a linear metric.
        let score = 1.0 / ((1.0 - fraction) / self.score(from) + fraction / self.score(to));
        let point =
            self.space.towards(axis, &self.candidates[from].point, &self.candidates[to].point, fraction)?;
        Some((score, point))
    }

    /// Returns the midpoints on both sides of the incumbent if it is a local minimum of `line`.
    fn valley(&self, axis: usize, line: &[usize], incumbent: usize) -> Vec<Configuration> {
        /// Near a minimum the metric is flat, so narrower gaps gain nothing.
        const MIN_GAP: f64 = 0.15;
        let Some(&[low, _, high]) = line.windows(3).find(|three| three[1] == incumbent) else {
            return Vec::new();
        };
        let rises = [low, high].map(|index| self.score(index) / self.score(incumbent) - 1.0);
        if rises.iter().any(|&rise| rise < 0.0) || rises.iter().all(|&rise| rise < MIN_GAIN) {
            return Vec::new();
        }
        let wide = [(low, incumbent), (incumbent, high)]
            .into_iter()
            .filter(|&(a, b)| self.gap(axis, a, b) > MIN_GAP);
        wide.filter_map(|(a, b)| {
            self.space.between(axis, &self.candidates[a].point, &self.candidates[b].point)
        })
        .collect()
    }
}

#[cfg(test)]
mod tests;
