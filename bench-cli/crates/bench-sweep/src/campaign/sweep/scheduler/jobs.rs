//! Decides how many runs execute in parallel.

use std::num::NonZeroUsize;
use std::time::Duration;

/// The reason why the number of parallel runs changed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// The CPU usage of the runs so far has been measured. The value is the number of cores that one uses.
    Cost(f64),
    /// Some runs are being repeated, because parallel runs may have disturbed them. The value is their count.
    Repeated(usize),
}

/// How many runs execute in parallel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jobs {
    /// The upper limit.
    pub most: NonZeroUsize,
    /// The current number. `None` while the nodes' CPU cost is unknown, in which case the first run executes
    /// alone.
    pub now: Option<NonZeroUsize>,
}

impl Jobs {
    /// Creates a fixed limit on parallel runs, which is not adjusted to the nodes' CPU usage.
    pub(crate) const fn fixed(jobs: NonZeroUsize) -> Jobs {
        Jobs {
            most: jobs,
            now: Some(jobs),
        }
    }

    /// Estimates how long it takes to execute `runs` runs, if a single run takes the time `each`.
    pub fn duration(&self, runs: usize, each: Duration) -> Duration {
        let alone = usize::from(self.now.is_none() && runs > 0);
        let jobs = self.now.unwrap_or(self.most).get();
        each * u32::try_from(alone + (runs - alone).div_ceil(jobs)).unwrap_or(u32::MAX)
    }
}
