//! How close each candidate is to the limits, where runs are too costly for a verdict on each.

use bench_data::stats::ceiling::ceilings;

use super::{Cost, Race};
use crate::plan::room_for_maelstrom;

impl Race {
    /// Recomputes the loads of all candidates, since each new run changes the pooled noise.
    pub(super) fn update_loads(&mut self) {
        if self.cost == Cost::Milliseconds {
            return;
        }
        let room = room_for_maelstrom(self.space.engine());
        let along_timeout = self.lines_along_timeout();
        self.candidates
            .iter_mut()
            .for_each(|candidate| candidate.loads.clear());
        for &(metric, limit) in &self.limits.bounds {
            let runs: Vec<Vec<f64>> = (0..self.candidates.len())
                .map(|index| {
                    self.evidence(index)
                        .iter()
                        .filter_map(|run| metric.of(run))
                        .collect()
                })
                .collect();
            let lines = if metric.is_latency() {
                &along_timeout[..]
            } else {
                &[]
            };
            for (candidate, ceiling) in self.candidates.iter_mut().zip(ceilings(&runs, room, lines))
            {
                candidate.loads.push(ceiling / limit);
            }
        }
    }

    fn lines_along_timeout(&self) -> Vec<Vec<(usize, f64)>> {
        let Some(axis) = self.space.timeout_axis() else {
            return Vec::new();
        };
        let lines = self.lines(axis).into_iter();
        lines
            .map(|line| {
                line.into_iter()
                    .map(|index| (index, self.value(axis, index)))
                    .collect()
            })
            .collect()
    }

    /// Returns a candidate's highest load. Below 1, it is expected to meet the limits.
    pub(super) fn load(&self, index: usize) -> f64 {
        self.candidates[index]
            .loads
            .iter()
            .copied()
            .fold(0.0, f64::max)
    }

    pub(super) fn is_own(&self, index: usize) -> bool {
        self.evidence(index)
            .first()
            .is_some_and(|record| self.space.is_own(&record.run))
    }

    /// Returns whether a candidate is far enough from the limits to be worth a check. The values of the node's source
    /// need no headroom: they yield only to better ones, or if a run misses.
    pub(in crate::plan::tune) fn has_headroom(&self, index: usize) -> bool {
        self.cost == Cost::Seconds
            && self.is_open(index)
            && (self.load(index) < 1.0 || self.is_own(index))
    }

    /// Returns whether a candidate has runs, and neither they nor a check speak against it.
    fn is_open(&self, index: usize) -> bool {
        !self.candidates[index].is_refuted && self.judgement(index).is_within_limits()
    }

    /// Returns the candidate with the most headroom among those that have never missed a limit.
    pub(super) fn safest(&self) -> Option<usize> {
        let open = self.ranked(|index| self.is_open(index));
        open.into_iter()
            .min_by(|&a, &b| self.load(a).total_cmp(&self.load(b)))
    }
}
