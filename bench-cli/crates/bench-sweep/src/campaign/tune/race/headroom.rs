//! How close each candidate is to the limits, where runs are too costly for a verdict on each.

use bench_test::options::engine::EngineKind;

use super::{Cost, Race};
use crate::analysis::plan::ROOM_FOR_MAELSTROM;
use crate::stats::ceiling::{SlowGroup, allow_for_unseen_groups};

impl Race {
    /// Recomputes the loads of all candidates, since each new run changes the pooled noise.
    pub(super) fn update_loads(&mut self) {
        if self.cost == Cost::Milliseconds {
            return;
        }
        let room = if self.space.engine() == EngineKind::Maelstrom { 0.0 } else { ROOM_FOR_MAELSTROM };
        self.candidates.iter_mut().for_each(|one| one.loads.clear());
        for (metric, limit) in self.limits.goal().bounds {
            let values = |index| self.evidence(index).iter().filter_map(|run| metric.of(run)).collect();
            let groups = SlowGroup::of_each(&(0..self.candidates.len()).map(values).collect::<Vec<_>>());
            let ceiling = |own: &SlowGroup| own.ceiling(groups.iter().flatten(), room);
            let mut ceilings: Vec<f64> =
                groups.iter().map(|own| own.as_ref().map_or(f64::INFINITY, ceiling)).collect();
            if let Some(axis) = self.space.timeout_axis().filter(|_| metric.is_latency()) {
                for line in self.lines(axis) {
                    let line: Vec<_> =
                        line.into_iter().map(|index| (index, self.value(axis, index))).collect();
                    allow_for_unseen_groups(&line, &groups, &mut ceilings);
                }
            }
            self.candidates
                .iter_mut()
                .zip(ceilings)
                .for_each(|(one, ceiling)| one.loads.push(ceiling / limit));
        }
    }

    /// Returns a candidate's highest load. Below 1, it is expected to meet the limits.
    pub(super) fn load(&self, index: usize) -> f64 {
        self.candidates[index].loads.iter().copied().fold(0.0, f64::max)
    }

    pub(super) fn is_own(&self, index: usize) -> bool {
        self.evidence(index).first().is_some_and(|record| self.space.is_own(&record.run))
    }

    /// Returns whether a candidate is far enough from the limits to be worth a check. The values of the node's source
    /// need no headroom: they yield only to better ones, or if a run misses.
    pub(in crate::campaign::tune) fn has_headroom(&self, index: usize) -> bool {
        self.cost == Cost::Seconds && self.is_open(index) && (self.load(index) < 1.0 || self.is_own(index))
    }

    /// Returns whether a candidate has runs, and neither they nor a check speak against it.
    fn is_open(&self, index: usize) -> bool {
        !self.candidates[index].is_refuted && self.judgement(index).is_within_limits()
    }

    /// Returns the candidate with the most headroom among those that have never missed a limit.
    pub(super) fn safest(&self) -> Option<usize> {
        let open = self.ranked(|index| self.is_open(index));
        open.into_iter().min_by(|&a, &b| self.load(a).total_cmp(&self.load(b)))
    }
}
