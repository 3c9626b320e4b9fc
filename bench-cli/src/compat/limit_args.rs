//! Released methods of the command line's flags.

use bench_sweep::analysis::Series;
use bench_sweep::record::RunRecord;
use bench_sweep::spec::{Limits, SweepSpec};

use crate::cli::flags::limits::LimitArgs;

impl LimitArgs {
    /// Like [`LimitArgs::for_runs`], for runs that are grouped.
    pub fn for_series(&self, series: &[Series<'_>], spec: Option<&SweepSpec>) -> Vec<Limits> {
        let records: Vec<RunRecord> = series
            .iter()
            .flat_map(|one| one.records.iter().copied())
            .cloned()
            .collect();
        self.for_runs(&records, spec)
    }
}
