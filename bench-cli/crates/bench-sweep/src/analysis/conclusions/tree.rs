//! What a node that follows the suggested topology would give on `tree4`.

use crate::record::RunRecord;
use crate::spec::Limits;

/// The runs of one configuration on `tree4`.
#[derive(Clone, Debug)]
pub struct TreeForecast<'a> {
    pub runs: Vec<&'a RunRecord>,
    pub is_within_limits: bool,
}

impl<'a> TreeForecast<'a> {
    /// Chooses the last configuration that has several runs. The others were probes on the way to it.
    pub(super) fn new(records: &'a [RunRecord], limits: &Limits) -> Option<TreeForecast<'a>> {
        let repeated = records.iter().rfind(|record| record.run.repetition > 1 && record.is_result())?;
        let configuration = repeated.run.configuration();
        let runs: Vec<&RunRecord> = records
            .iter()
            .filter(|record| record.is_result() && record.run.configuration() == configuration)
            .collect();
        let is_within_limits = runs.iter().all(|run| limits.goal().is_met_by(run));
        Some(TreeForecast { runs, is_within_limits })
    }
}
