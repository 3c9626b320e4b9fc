//! Chooses the next runs when each run starts processes, and so costs seconds.
//!
//! The default strategy repeats every candidate that may be the best. To save runs, this one repeats only the
//! *incumbent*: the best candidate whose runs so far predict that it meets the limits. It looks for better
//! candidates with single runs, by interpolating where the predicted upper bound reaches a limit (regula
//! falsi). It does not try to get within a few per cent of a limit, where a verdict would take tens of runs.

use super::{Next, Race};
use crate::analysis::Metric;
use crate::campaign::tune::space::Configuration;
use crate::stats::groups::Groups;

/// The smallest relative improvement that is worth a new candidate.
const MIN_GAIN: f64 = 0.03;
/// The relative standard deviation to assume until repeated runs have measured it. In later estimates, this
/// prior counts as one repetition.
const PRIOR_NOISE: f64 = 0.02;
/// The safety margin: how many standard deviations a candidate's mean should be below each limit. The
/// prediction interval of six runs needs 3.1, and the rest allows for error in the estimated deviation.
const HEADROOM: f64 = 3.5;
/// The number of runs after which the search starts to widen its safety margin, so that it ends sooner. This
/// number is multiplied by the square of the number of parameters.
const PATIENCE: usize = 16;
/// Once the search has exceeded its `PATIENCE`, the safety margin grows by one standard deviation for every
/// `RUNS_PER_DEVIATION` further runs.
const RUNS_PER_DEVIATION: f64 = 3.0;
/// The number of runs to add to a candidate in one round of repetitions.
const STEP: u32 = 3;
/// The maximum number of new candidates in one round.
const MAX_NEW: usize = 2;

impl Race {
    /// Chooses the next round, given that the budget allows `left` more runs.
    pub(super) fn next_frugal(&self, left: usize) -> Next {
        let unmeasured = |index: usize| self.evidence(index).is_empty() && !self.is_out(index);
        let is_disturbed = |index| unmeasured(index) && (1..STEP).contains(&self.runs(index));
        if let Some(&index) = self.ranked(is_disturbed).first() {
            return self.repeat(index);
        }
        let Some(incumbent) = self.incumbent() else {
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

    /// Returns the best candidate that is expected to meet the limits.
    pub(super) fn incumbent(&self) -> Option<usize> {
        self.ranked(|index| self.is_safe(index)).first().copied()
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

    /// Returns by how many runs the search has exceeded `patience()`. Runs of failed checks count as well.
    fn overrun(&self) -> usize {
        (self.records().count() - self.reused + self.checked).saturating_sub(self.patience())
    }

    /// Returns the largest ratio of any of a candidate's metrics to that metric's limit. Each metric is taken
    /// as its mean plus `deviations` standard deviations.
    fn load(&self, index: usize, deviations: f64) -> f64 {
        let Some(assessed) = &self.candidates[index].assessed else { return f64::INFINITY };
        let ratio = |(metric, limit): (Metric, f64)| {
            let Some(predicted) = assessed.predicted(metric) else { return f64::INFINITY };
            predicted.mean * (1.0 + deviations * self.noise_near(metric, predicted.mean)) / limit
        };
        self.limits.bounds().into_iter().map(ratio).fold(self.bytes_load(index), f64::max)
    }

    /// Adds the current safety margin to each of the candidate's metrics, divides by that metric's limit, and
    /// returns the largest ratio. A result below 1 predicts that the candidate meets the limits.
    fn bound(&self, index: usize) -> f64 {
        self.load(index, HEADROOM + self.overrun() as f64 / RUNS_PER_DEVIATION)
    }

    /// Pools the relative standard deviation of `metric` over the candidates whose mean is similar to `mean`.
    fn noise_near(&self, metric: Metric, mean: f64) -> f64 {
        let mut points = Vec::new();
        for (index, one) in self.candidates.iter().enumerate() {
            let own = one.assessed.as_ref().and_then(|assessed| assessed.predicted(metric));
            if own.is_some_and(|own| (mean / 1.5..=mean * 1.5).contains(&own.mean)) {
                points.extend(
                    self.evidence(index)
                        .into_iter()
                        .filter_map(|record| Some((index as f64, metric.of(record)?))),
                );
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

    /// Returns whether a candidate is ready for the final check. A small number of runs may all pass by luck,
    /// so a candidate needs the maximum number of runs unless it is well within the limits.
    fn is_established(&self, index: usize) -> bool {
        self.meets(index) && (self.runs(index) >= self.most || self.load(index, 1.5 * HEADROOM) < 1.0)
    }

    /// Chooses the next round when no candidate is expected to meet the limits. Repeats the most promising
    /// candidate, or else tries new configurations near the one that comes closest to the limits.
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

    /// Returns new configurations that may beat `incumbent`, the best candidate expected to meet the limits.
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
            // Look for neighbours only along unexplored axes. The loop above has already covered the others.
            let own = &self.candidates[incumbent].point;
            let around = self.space.around(own, self.candidates.iter().map(|one| &one.point));
            let is_unexplored = |point: &Configuration| explored.iter().all(|&axis| point[axis] == own[axis]);
            nearby.extend(around.into_iter().filter(is_unexplored));
            return self.new_points(nearby);
        }
        points
    }

    /// Estimates how far `axis` can move from the candidate `from`, which is expected to meet the limits,
    /// towards its neighbour `to`, which is not. Returns the estimated score and the configuration at that
    /// boundary.
    fn boundary(&self, axis: usize, from: usize, to: usize) -> Option<(f64, Configuration)> {
        /// The ratio of metric to limit to aim for. It is just below 1, so that most attempts pass.
        const TARGET: f64 = 0.99;
        /// A candidate whose ratio of metric to limit is below this value is far from the limits. A steep
        /// rise from there to `to` may be a sudden jump, which linear interpolation would not locate.
        const FAR: f64 = 0.9;
        if !self.is_safe(from) || self.is_safe(to) || self.gap(axis, from, to).abs() < MIN_GAIN {
            return None;
        }
        let (near, far) = (self.bound(from), self.bound(to).max(2.0 - TARGET));
        let least = if near < FAR { 0.3 } else { 0.0 };
        let fraction = ((TARGET - near) / (far - near)).clamp(least, 0.85);
        // Interpolate the score with the harmonic mean. This is exact if the number of messages is
        // proportional to 1 / timeout, and optimistic if the metric is linear.
        let score = 1.0 / ((1.0 - fraction) / self.score(from) + fraction / self.score(to));
        let point =
            self.space.towards(axis, &self.candidates[from].point, &self.candidates[to].point, fraction)?;
        Some((score, point))
    }

    /// If `incumbent` scores better than both of its neighbours in `line`, returns the configurations halfway
    /// to those neighbours, since the true minimum may lie in between.
    fn valley(&self, axis: usize, line: &[usize], incumbent: usize) -> Vec<Configuration> {
        /// The smallest relative gap to bisect. The metric is almost flat near a minimum, so bisecting a
        /// narrower gap would gain nothing.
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
