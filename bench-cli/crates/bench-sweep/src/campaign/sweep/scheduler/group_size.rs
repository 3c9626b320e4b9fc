//! Which runs form the next launch group, and why there are no more of them.

use std::fmt;

#[derive(Debug, PartialEq)]
pub(super) struct NextGroup {
    /// The positions of its runs in the queue.
    pub(crate) positions: Vec<usize>,
    pub(crate) limit: Limit,
}

/// What keeps a group from being larger.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Limit {
    Fixed,
    UnknownCost,
    Cores { needed: f64, budget: f64 },
    Launches,
    Memory,
    NoMoreRuns,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Limit::Fixed => f.write_str("the number of concurrent runs is fixed"),
            Limit::UnknownCost => f.write_str("the cost of this run is not known yet"),
            Limit::Cores { needed, budget } => write!(
                f,
                "it needs {needed:.2} of {budget:.2} cores, and no other run is known to fit"
            ),
            Limit::Launches => f.write_str("the cores cannot launch more runs at once"),
            Limit::Memory => f.write_str("the free memory holds no more runs"),
            Limit::NoMoreRuns => f.write_str("no more runs are waiting"),
        }
    }
}
