//! Chooses the next runs when each run starts processes, and so costs seconds.
//!
//! The *incumbent* is the best candidate that has headroom. The search follows the line through it and its neighbour
//! to where that headroom is used up (regula falsi), and measures there. It does not try to get within a few per cent
//! of a limit, where a verdict would take tens of runs.

use bench_data::record::Metric;

use super::{Next, Race};
use crate::decision::MIN_GAIN;
use crate::plan::AIMED_LOAD;
use crate::plan::tune::space::Configuration;

/// The number of runs, checks included, after which no new candidate is tried.
const MAX_RUNS: usize = 24;

/// The number of runs that the incumbent needs before its check.
const MIN_RUNS: u32 = 3;

/// The maximum number of new candidates in one round.
const MAX_NEW: usize = 2;

impl Race {
    /// Chooses the next round, given that the budget allows `left` more runs.
    pub(super) fn next_frugal(&self, left: usize) -> Next {
        let unmeasured = |index: usize| self.evidence(index).is_empty() && !self.is_out(index);
        let is_disturbed = |index| unmeasured(index) && (1..MIN_RUNS).contains(&self.runs(index));
        if let Some(&index) = self.ranked(is_disturbed).first() {
            return Next::Repeat(vec![(index, MIN_RUNS)]);
        }
        let unproven = self.leader().filter(|&leader| self.runs(leader) < MIN_RUNS);
        let points = match self.incumbent() {
            _ if self.is_overdue() || unproven.is_some() && left < MIN_RUNS as usize => Vec::new(),
            Some(incumbent) => self.improvements(incumbent),
            None => self.first_passes(),
        };
        match unproven {
            _ if !points.is_empty() => Next::Try(points),
            Some(leader) => Next::Repeat(vec![(leader, MIN_RUNS)]),
            None => Next::Settled,
        }
    }

    /// Returns the best candidate that is expected to meet the limits. The source's own values win a tie.
    pub(super) fn incumbent(&self) -> Option<usize> {
        let own = self.as_written();
        let safe = self.ranked(|index| {
            self.has_headroom(index) && own.is_none_or(|own| !self.wins_by_noise(index, own))
        });
        let best = *safe.first()?;
        let as_good = safe
            .into_iter()
            .find(|&index| self.is_own_and_as_good(index, best));
        Some(as_good.unwrap_or(best))
    }

    /// Returns the best candidate with the source's own values, unless a run speaks against it.
    fn as_written(&self) -> Option<usize> {
        self.ranked(|index| self.has_headroom(index) && self.is_own(index))
            .first()
            .copied()
    }

    /// Returns the candidate with the source's own values, if `checked` has others and is not clearly better. Unlike the
    /// scores of the race, the comparison includes the runs of checks.
    pub(in crate::plan::tune) fn as_written_if_as_good(&self, checked: usize) -> Option<usize> {
        let as_written = self.as_written()?;
        let median = |index| Some(self.metric.spread(self.evidence(index))?.median);
        let has_gain = median(checked)? < median(as_written)? * (1.0 - MIN_GAIN);
        (!has_gain && !self.is_own(checked)).then_some(as_written)
    }

    fn is_own_and_as_good(&self, index: usize, best: usize) -> bool {
        self.is_own(index) && self.score(index) * (1.0 - MIN_GAIN) <= self.score(best)
    }

    /// Returns whether only noise can make a candidate beat `own`: a shorter batch timeout should need more messages.
    fn wins_by_noise(&self, index: usize, own: usize) -> bool {
        self.metric == Metric::MsgsPerOp
            && self
                .space
                .timeout_axis()
                .is_some_and(|axis| self.is_lower_on_same_line(axis, index, own))
            && !self.is_worse(own, index)
    }

    fn is_lower_on_same_line(&self, axis: usize, index: usize, other: usize) -> bool {
        self.value(axis, index) < self.value(axis, other)
            && self
                .lines(axis)
                .iter()
                .any(|line| line.contains(&index) && line.contains(&other))
    }

    fn runs(&self, index: usize) -> u32 {
        self.candidates[index].records.len() as u32
    }

    /// Allows the runs to look for the limit again, below the candidate whose check has failed. Without them, the search
    /// would fall back to whatever it had tried before, however far away.
    pub(in crate::plan::tune) fn extend_after_refutation(&mut self, refuted: usize) {
        self.extra_runs += self.candidates[refuted].fresh.len() + MIN_RUNS as usize;
    }

    fn is_overdue(&self) -> bool {
        let most = MAX_RUNS * self.space.dimensions().max(1).pow(2);
        self.spent() >= most + self.extra_runs
    }

    /// Returns the lines along which the search may move, each with its axis.
    fn open_lines(&self) -> impl Iterator<Item = (usize, Vec<usize>)> {
        self.space
            .numeric()
            .flat_map(|axis| self.lines(axis).into_iter().map(move |line| (axis, line)))
    }

    /// Returns new configurations that may meet the limits, while no candidate is expected to.
    fn first_passes(&self) -> Vec<Configuration> {
        let mut scored = Vec::new();
        for (axis, line) in self.open_lines() {
            for pair in line.windows(2) {
                // Between too many messages and too high a latency, both limits may be met.
                let (low, high) = (&self.candidates[pair[0]], &self.candidates[pair[1]]);
                let is_bracket = low
                    .loads
                    .iter()
                    .zip(&high.loads)
                    .all(|(a, b)| a.min(*b) < 1.0);
                let reach = self
                    .reach(pair[0], pair[1])
                    .filter(|reach| is_bracket && (0.0..1.0).contains(reach));
                let point = reach
                    .and_then(|reach| self.space.towards(axis, &low.point, &high.point, reach));
                scored.extend(point.map(|point| (self.score(pair[0]), point)));
            }
        }
        match self.most_promising(scored, MAX_NEW) {
            none if none.is_empty() && self.safest().is_none() => {
                self.midpoints().into_iter().take(MAX_NEW).collect()
            }
            points => points,
        }
    }

    /// Returns new configurations that may beat `incumbent`.
    fn improvements(&self, incumbent: usize) -> Vec<Configuration> {
        let (mut scored, mut nearby, mut explored) = (Vec::new(), Vec::new(), Vec::new());
        for (axis, line) in self.open_lines() {
            let both_ways = line
                .windows(2)
                .flat_map(|pair| [(pair[0], pair[1]), (pair[1], pair[0])]);
            scored.extend(both_ways.filter_map(|(from, to)| self.boundary(axis, from, to)));
            if line.len() > 1 && line.contains(&incumbent) {
                nearby.extend(self.valley(axis, &line, incumbent));
                explored.push(axis);
            }
        }
        scored.retain(|(score, _)| *score < self.score(incumbent) * (1.0 - MIN_GAIN));
        let points = self.most_promising(scored, MAX_NEW);
        if !points.is_empty() {
            return points;
        }
        let own = &self.candidates[incumbent].point;
        let around = self
            .space
            .around(own, self.candidates.iter().map(|one| &one.point));
        nearby.extend(
            around
                .into_iter()
                .filter(|point| explored.iter().all(|&axis| point[axis] == own[axis])),
        );
        self.new_points(nearby)
    }

    /// Returns where the first rising load reaches its target, as a multiple of the way from `from` to `to`.
    fn reach(&self, from: usize, to: usize) -> Option<f64> {
        let loads = self.candidates[from]
            .loads
            .iter()
            .zip(&self.candidates[to].loads);
        let rising = loads.filter(|(near, far)| far > near && far.is_finite());
        rising
            .map(|(near, far)| (AIMED_LOAD - near) / (far - near))
            .min_by(f64::total_cmp)
    }

    /// Estimates the score at a multiple of the way from `from` to `to`. The harmonic mean is exact if messages are
    /// proportional to 1 / timeout, and optimistic if the metric is linear.
    fn score_at(&self, from: usize, to: usize, fraction: f64) -> f64 {
        ((1.0 - fraction) / self.score(from) + fraction / self.score(to))
            .max(0.0)
            .recip()
    }

    /// Estimates how far `axis` can move from the candidate `from`, which is expected to meet the limits, towards
    /// its neighbour `to`, which is not. Returns the estimated score and the configuration there.
    fn boundary(&self, axis: usize, from: usize, to: usize) -> Option<(f64, Configuration)> {
        /// A rise from a load below this may be a sudden jump, which interpolation would approach very slowly.
        const FAR: f64 = 0.8;
        if !self.has_headroom(from)
            || self.has_headroom(to)
            || self.gap(axis, from, to).abs() < MIN_GAIN
        {
            return None;
        }
        let least = if self.load(from) < FAR { 0.3 } else { 0.0 };
        let fraction = self.reach(from, to).unwrap_or(0.5).clamp(least, 0.95);
        let point = self.space.towards(
            axis,
            &self.candidates[from].point,
            &self.candidates[to].point,
            fraction,
        )?;
        Some((self.score_at(from, to, fraction), point))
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
            self.space.towards(
                axis,
                &self.candidates[a].point,
                &self.candidates[b].point,
                0.5,
            )
        })
        .collect()
    }
}

#[cfg(test)]
mod tests;
