//! Finds the gaps between adjacent candidates that may contain a better configuration, and bisects them.

use bench_evidence::options::list::Choice;

use super::{MIN_DIFFERENCE, Race};
use crate::plan::tune::space::Configuration;

/// The maximum number of gaps to bisect in one round.
const MAX_GAPS: usize = 4;

impl Race {
    /// Returns the midpoints of the most promising gaps between adjacent candidates, best first.
    pub(super) fn midpoints(&self) -> Vec<Configuration> {
        let leader = self.leader();
        let mut gaps: Vec<(f64, Configuration)> = Vec::new();
        for axis in self.space.numeric() {
            for line in self.lines(axis) {
                for pair in line.windows(2) {
                    let (low, high) = (pair[0], pair[1]);
                    if self.gap(axis, low, high) > self.min_gap() {
                        let point = self.space.between(
                            axis,
                            &self.candidates[low].point,
                            &self.candidates[high].point,
                        );
                        gaps.extend(self.promise((low, high), &line, leader).zip(point));
                    }
                }
            }
        }
        self.most_promising(gaps, MAX_GAPS)
    }

    /// Returns up to `most` new ones among the `scored` configurations, lowest score first.
    pub(super) fn most_promising(
        &self,
        mut scored: Vec<(f64, Configuration)>,
        most: usize,
    ) -> Vec<Configuration> {
        scored.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut points = self.new_points(scored.into_iter().map(|(_, point)| point).collect());
        points.truncate(most);
        points
    }

    /// Returns the smallest relative gap worth bisecting. Metrics are roughly proportional to parameters, so
    /// a smaller gap would be lost in noise even with the maximum number of runs.
    pub(super) fn min_gap(&self) -> f64 {
        /// The one-sided 95 % quantile of the normal distribution.
        const Z_95: f64 = 1.645;
        let error = self.noise.map_or(0.0, |noise| {
            noise.relative * (2.0 / f64::from(self.most)).sqrt()
        });
        MIN_DIFFERENCE.max(Z_95 * error)
    }

    pub(super) fn value(&self, axis: usize, index: usize) -> f64 {
        self.candidates[index].point[axis]
            .value
            .size()
            .unwrap_or_default()
    }

    /// Returns the distance between two candidates along `axis`, as a fraction of the larger value.
    pub(super) fn gap(&self, axis: usize, low: usize, high: usize) -> f64 {
        let value = |index: usize| self.value(axis, index);
        (value(high) - value(low)) / value(low).abs().max(value(high).abs())
    }

    /// Groups the candidates that differ only along `axis`, and sorts each group by that axis.
    pub(super) fn lines(&self, axis: usize) -> Vec<Vec<usize>> {
        let mut lines: Vec<Vec<usize>> = Vec::new();
        for index in 0..self.candidates.len() {
            let point = &self.candidates[index].point;
            match lines
                .iter_mut()
                .find(|line| differ_only_along(axis, &self.candidates[line[0]].point, point))
            {
                Some(line) => line.push(index),
                None => lines.push(vec![index]),
            }
        }
        let value = |index: &usize| self.value(axis, *index);
        lines
            .iter_mut()
            .for_each(|line| line.sort_by(|a, b| value(a).total_cmp(&value(b))));
        lines
    }

    /// Scores the gap between two adjacent candidates (lower is better), or returns `None` if it is not worth
    /// bisecting. The score is the best mean that a passing configuration in the gap could have, assuming
    /// that metrics lie between those at the two ends.
    fn promise(
        &self,
        (low, high): (usize, usize),
        line: &[usize],
        leader: Option<usize>,
    ) -> Option<f64> {
        let Some(leader) = leader else {
            // Nothing meets the limits yet, so search next to the candidate that comes closest.
            let least = |index: usize| self.excess(index);
            let nearest = line
                .iter()
                .copied()
                .min_by(|&a, &b| least(a).total_cmp(&least(b)))?;
            let excess = least(nearest);
            return ([low, high].contains(&nearest) && excess.is_finite()).then_some(excess);
        };
        let (of_low, of_high) = (self.score(low), self.score(high));
        let better = of_low.min(of_high);
        let bar = self.score(leader) * (1.0 - MIN_DIFFERENCE);
        // The gap contains the boundary between passing and failing.
        let differ = |is: fn(&Race, usize) -> bool| is(self, low) != is(self, high);
        if (differ(Race::is_out) || differ(Race::passes)) && better < bar {
            return Some(better);
        }
        // If both neighbours of the leader are worse, the optimum is in one of the two adjacent gaps.
        let index = line.iter().position(|&index| index == leader)?;
        let is_inside = index > 0 && index + 1 < line.len();
        let worse =
            |index: usize| self.score(index) > self.score(leader) * (1.0 + 3.0 * MIN_DIFFERENCE);
        let is_local_minimum = is_inside && worse(line[index - 1]) && worse(line[index + 1]);
        (is_local_minimum && [low, high].contains(&leader)).then_some(self.score(leader))
    }

    /// Returns how close a candidate is to meeting the limits, as the largest ratio of a metric's mean to
    /// that metric's limit. Returns infinity if a metric is missing.
    fn excess(&self, index: usize) -> f64 {
        let runs = self.evidence(index);
        self.limits
            .bounds
            .iter()
            .copied()
            .map(|(metric, limit)| {
                let sum: Option<f64> = runs.iter().map(|run| metric.of(run)).sum();
                match sum {
                    Some(sum) if !runs.is_empty() => sum / runs.len() as f64 / limit,
                    _ => f64::INFINITY,
                }
            })
            .fold(0.0, f64::max)
    }

    pub(super) fn new_points(&self, points: Vec<Configuration>) -> Vec<Configuration> {
        let mut new: Vec<Configuration> = Vec::new();
        for point in points {
            if self.space.contains(&point)
                && !new.contains(&point)
                && self.candidates.iter().all(|one| one.point != point)
            {
                new.push(point);
            }
        }
        new
    }
}

fn differ_only_along(axis: usize, a: &[Choice], b: &[Choice]) -> bool {
    a.iter()
        .zip(b)
        .enumerate()
        .all(|(at, (a, b))| at == axis || a == b)
}
