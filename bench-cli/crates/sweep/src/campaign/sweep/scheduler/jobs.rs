//! How many runs execute in parallel.

use std::num::NonZeroUsize;
use std::time::Duration;

/// Why another number of runs executes in parallel.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// The first run used this many cores.
    Cost(f64),
    /// So many runs are repeated, since others may have disturbed them.
    Repeated(usize),
}

/// How many runs execute in parallel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jobs {
    /// At most so many.
    pub most: NonZeroUsize,
    /// So many for the moment. `None` if nobody knows what the nodes need: then the first run is alone.
    pub now: Option<NonZeroUsize>,
}

impl Jobs {
    /// Always this number.
    pub const fn fixed(jobs: NonZeroUsize) -> Jobs {
        Jobs { most: jobs, now: Some(jobs) }
    }

    /// About how long `runs` runs take if one takes `each`.
    pub fn duration(&self, runs: usize, each: Duration) -> Duration {
        let alone = usize::from(self.now.is_none() && runs > 0);
        let jobs = self.now.unwrap_or(self.most).get();
        each * u32::try_from(alone + (runs - alone).div_ceil(jobs)).unwrap_or(u32::MAX)
    }
}

/// How much of the machine runs may take on average. Nodes work in bursts, and one that finds all cores busy
/// is late.
const SHARE: f64 = 0.5;

/// How many runs may execute in parallel on `available` cores if each uses this many.
pub(super) fn affordable(cores: f64, available: f64, most: NonZeroUsize) -> NonZeroUsize {
    let jobs = (SHARE * available / cores).min(most.get() as f64).max(1.0);
    NonZeroUsize::new(jobs as usize).unwrap_or(NonZeroUsize::MIN)
}
