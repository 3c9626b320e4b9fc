//! Chooses the next runs when the node runs in process, and so each run costs milliseconds.

use super::{MIN_DIFFERENCE, Next, Race};

/// The minimum number of candidates to repeat in one round, if that many are still undecided.
const MIN_REPEATED: usize = 4;
/// While no candidate reliably meets the limits, a candidate is not repeated if its mean exceeds that of the
/// best undecided candidate by more than this factor.
const PLAINLY_WORSE: f64 = 1.5;

impl Race {
    /// Chooses the next round when runs are cheap. Candidates get only a few repetitions as long as there are
    /// promising new ones to try.
    pub(super) fn next_thorough(&self) -> Next {
        let early = self.repeats(self.most.div_ceil(4), 2);
        if !early.is_empty() {
            return Next::Repeat(early);
        }
        let mut points = self.midpoints();
        if points.is_empty()
            && let Some(leader) = self.leader()
        {
            let tried = self.candidates.iter().map(|one| &one.point);
            points = self.new_points(self.space.around(&self.candidates[leader].point, tried));
        }
        if !points.is_empty() {
            return Next::Try(points);
        }
        // Among many similar candidates, the apparent best is usually just lucky, so confirm it with more
        // runs.
        let late = self.repeats(self.most, self.most);
        if late.is_empty() {
            Next::Settled
        } else {
            Next::Repeat(late)
        }
    }

    /// Chooses the candidates to repeat, and returns the index of each with the total number of runs it
    /// should have. The total is at most `leading` for a candidate that reliably meets the limits, and at
    /// most `unclear` for one that has no verdict yet.
    fn repeats(&self, unclear: u32, leading: u32) -> Vec<(usize, u32)> {
        let leader = self.leader();
        let runs = |index: usize| self.candidates[index].records.len() as u32;
        let most = |index: usize| if self.passes(index) { leading } else { unclear };
        let mut open = self.ranked(|index| {
            !self.is_out(index) && runs(index) < most(index) && self.may_win(index, leader)
        });
        if let (None, Some(&best)) = (leader, open.first()) {
            open.retain(|&index| self.score(index) <= self.score(best) * PLAINLY_WORSE);
        }
        let field = open.len().div_ceil(2).max(MIN_REPEATED.min(open.len()));
        open[..field]
            .iter()
            .map(|&index| (index, (2 * runs(index)).clamp(1, most(index))))
            .collect()
    }

    fn may_win(&self, index: usize, leader: Option<usize>) -> bool {
        leader.is_none_or(|leader| {
            let is_better = self.score(index) < self.score(leader) * (1.0 - MIN_DIFFERENCE);
            index == leader || is_better && !self.is_worse(index, leader)
        })
    }
}
