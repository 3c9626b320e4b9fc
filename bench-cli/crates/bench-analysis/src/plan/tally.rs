//! How many runs a sweep has made, and has left. The terminal, the report and the index of `serve` all count these.

use super::SweepRequest;
use crate::runs::{Searcher, SweepRuns};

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

impl Tally {
    pub fn new(sweep: &SweepRuns) -> Tally {
        let ended = sweep.ended();
        Tally {
            done: ended.len(),
            correct: ended
                .iter()
                .filter(|attempt| attempt.record.is_ok())
                .count(),
            left: RunsLeft::new(sweep.counted()),
        }
    }
}

impl RunsLeft {
    fn new(sweep: &SweepRuns) -> RunsLeft {
        match sweep.missing_data().unfinished_search {
            None => {
                let grid = sweep.missing_data().unfinished_grid;
                RunsLeft::Exactly(grid.map_or(0, |runs| runs.planned - runs.done))
            }
            Some(Searcher::Tune) => RunsLeft::Unknown,
            Some(Searcher::Sweep) => SweepRequest::stored(sweep, sweep.own_limits())
                .and_then(|request| request.next_steps(sweep))
                .map(|next_steps| next_steps.runs_left())
                .filter(|left| *left > 0)
                .map_or(RunsLeft::Unknown, RunsLeft::About),
        }
    }
}
