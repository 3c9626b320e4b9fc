//! How many runs a sweep has made, and has left. The terminal, the report and the index of `serve` all count these.

use super::{Attempt, Purpose, Searcher, SweepRuns};
use crate::plan::{SweepRequest, plan};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tally {
    pub done: usize,
    pub correct: usize,
    pub left: RunsLeft,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunsLeft {
    Exactly(usize),
    /// A search chooses its runs as it goes.
    About(usize),
    Unknown,
}

impl SweepRuns {
    /// Lists the last attempt of each run, whatever its purpose.
    pub fn ended(&self) -> Vec<Attempt<'_>> {
        let mut attempts = self.counted().attempts();
        attempts
            .retain(|attempt| attempt.retried.is_none() && attempt.purpose != Purpose::Inherited);
        attempts
    }

    /// Counts the [ended](SweepRuns::ended) runs, without those of a part in simulated time.
    pub(crate) fn ended_on_own_engine(&self) -> usize {
        if self.attempts().is_empty() {
            0
        } else {
            self.ended().len()
        }
    }

    pub fn tally(&self) -> Tally {
        let ended = self.ended();
        Tally {
            done: ended.len(),
            correct: ended
                .iter()
                .filter(|attempt| attempt.record.is_ok())
                .count(),
            left: self.counted().runs_left(),
        }
    }

    /// Returns this sweep, or its part in simulated time until Maelstrom has ended a run. Engines are counted apart.
    fn counted(&self) -> &SweepRuns {
        let simulated = self.simulated.as_deref();
        simulated
            .filter(|_| self.attempts().is_empty())
            .unwrap_or(self)
    }

    fn runs_left(&self) -> RunsLeft {
        match self.missing_data.unfinished_search {
            None => {
                let grid = self.missing_data.unfinished_grid;
                RunsLeft::Exactly(grid.map_or(0, |runs| runs.planned - runs.done))
            }
            Some(Searcher::Tune) => RunsLeft::Unknown,
            Some(Searcher::Sweep) => SweepRequest::stored(self, self.own_limits())
                .and_then(|request| plan(&request, self).ok())
                .map(|next_steps| next_steps.runs_left())
                .filter(|left| *left > 0)
                .map_or(RunsLeft::Unknown, RunsLeft::About),
        }
    }
}
