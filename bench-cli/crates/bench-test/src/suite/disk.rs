//! Decides which runs of a test suite keep their files, and warns if those files will not fit on the disk.

use std::path::Path;

use bench_evidence::options::usage::UsageError;
use bench_evidence::store::space::{ensure_room, estimated_size, free_bytes};
use bench_evidence::{errln, listing};
use bench_harness::plural::count;
use clap::ValueEnum;
use indicatif::DecimalBytes;

use super::{SuiteVerdict, TestCase, TestSuite};

/// The runs whose folders stay in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Keep {
    All,
    Failed,
    None,
}

impl Keep {
    pub(super) fn keeps(self, verdict: SuiteVerdict) -> bool {
        match self {
            Keep::All => true,
            Keep::Failed => verdict != SuiteVerdict::Passed,
            // Keep an interrupted run's files, because the caller still has to check its history.
            Keep::None => verdict == SuiteVerdict::Interrupted,
        }
    }
}

impl TestSuite {
    /// Fails if a single run cannot fit on the disk. A plan lists its own operations, which are few.
    pub fn ensure_room(&self) -> Result<(), UsageError> {
        let mut cases = self.cases.iter().filter(|case| case.plan.is_none());
        cases.try_for_each(|TestCase { config, .. }| {
            let size = estimated_size(&config.settings, config.max_operations);
            ensure_room(size, &config.directory.join("store"))
        })
    }
}

/// Warns once, as soon as the remaining runs are expected to fill the disk.
#[derive(Default)]
pub(super) struct DiskWatch {
    has_warned: bool,
}

impl DiskWatch {
    /// Checks whether the remaining runs of `suite` will fit on the disk. `index` is the current case, and
    /// `done` is the number of its finished runs. `last` is the folder of the latest run. If given, its
    /// actual size is used instead of the estimate, which does not include the nodes' logs.
    pub(super) fn check(
        &mut self,
        suite: &TestSuite,
        index: usize,
        done: u64,
        last: Option<&Path>,
    ) {
        if self.has_warned {
            return;
        }
        let (case, later) = (&suite.cases[index], &suite.cases[index + 1..]);
        let Ok(free) = free_bytes(&case.config.directory.join("store")) else {
            return;
        };
        let size = last.map_or_else(
            || estimated_size(&case.config.settings, case.config.max_operations),
            listing::size_of,
        );
        let later = later.iter().map(|case| {
            (
                case.count,
                estimated_size(&case.config.settings, case.config.max_operations),
            )
        });
        let runs: Vec<_> = std::iter::once((case.count - done, size))
            .chain(later)
            .collect();
        if let Some(warning) = shortage(&runs, suite.keep, free) {
            errln!("warning: {warning}");
            self.has_warned = true;
        }
    }
}

/// Returns a warning if the runs need more than `free` bytes. `runs` has one entry per case: the number of
/// runs, and the size of one run in bytes.
fn shortage(runs: &[(u64, u64)], keep: Keep, free: u64) -> Option<String> {
    let largest = runs.iter().map(|&(_, size)| size).max()?;
    let total = runs
        .iter()
        .map(|&(runs, size)| runs.saturating_mul(size))
        .fold(0, u64::saturating_add);
    let (one, all, available) = (
        DecimalBytes(largest),
        DecimalBytes(total),
        DecimalBytes(free),
    );
    if largest > free {
        return Some(format!(
            "one run needs about {one} in store/, and {available} are free; lower --time-limit or --rate, since \
             --keep failed deletes a run's files only after it has passed"
        ));
    }
    let number = runs
        .iter()
        .map(|&(runs, _)| runs)
        .fold(0, u64::saturating_add);
    (keep == Keep::All && total > free).then(|| {
        format!(
            "{} need about {all} in store/, and {available} are free; add --keep failed to delete the files of \
             runs that pass",
            count(number as usize, "run")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_runs_that_are_kept_add_up() {
        let warning = shortage(&[(1_000, 2_000_000)], Keep::All, 1_000_000_000).expect("a warning");
        assert!(
            warning.starts_with("1000 runs need about 2.00 GB") && warning.contains("--keep"),
            "{warning}"
        );
        assert_eq!(
            shortage(&[(1_000, 2_000_000)], Keep::Failed, 1_000_000_000),
            None
        );
        assert!(
            shortage(&[(1, 2_000_000)], Keep::None, 1_000)
                .expect("a warning")
                .contains("--time-limit")
        );
    }
}
