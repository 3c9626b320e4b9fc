//! Reads the folders in which `tune` and `confirm` have checked a recommendation.

use std::collections::HashSet;

use bench_analysis::runs::RunCount;
use bench_data::record::RunRecord;
use bench_data::spec::SweepSpec;

use super::SweepFolder;
use super::code::Code;
use super::sameness::Sameness;

/// Returns whether the runs in `part` have measured the same node as the `rows` of `sweep`.
pub(crate) fn belongs_to(
    part: &SweepFolder<'_>,
    rows: &[RunRecord],
    sweep: &SweepFolder<'_>,
) -> bool {
    if !part.reads_working_material() {
        return part.has_rows();
    }
    let fresh = part.rows().unwrap_or_default();
    let (Some(first_fresh), Some(first_row)) = (fresh.first(), rows.first()) else {
        return false;
    };
    let began = rows.iter().filter_map(|row| row.measured.started_at).min();
    let (Ok(own), Ok(checked)) = (sweep.on_disk(), part.on_disk()) else {
        return false;
    };
    first_fresh.run.node == first_row.run.node
        && first_fresh.measured.started_at.map(|at| at.as_second())
            >= began.map(|at| at.as_second())
        && match Code::read(&own).compare(&Code::read(&checked)) {
            Sameness::Same => true,
            Sameness::OtherFiles(_) | Sameness::OtherBehaviour | Sameness::OtherScript => false,
            Sameness::Unknown => first_row.run.source.is_none(),
        }
}

/// Counts the `fresh` runs of `spec`, if some are missing. Not all combinations of its values need be recommended.
pub(crate) fn unfinished(spec: &SweepSpec, fresh: &[RunRecord]) -> Option<RunCount> {
    let begun = fresh
        .iter()
        .map(|record| record.run.configuration())
        .collect::<HashSet<_>>()
        .len();
    let configurations = spec
        .grid
        .axes
        .iter()
        .map(|(_, values)| values.len())
        .fold(begun, usize::max);
    let planned = configurations * spec.grid.repetitions as usize;
    (fresh.len() < planned).then_some(RunCount {
        done: fresh.len(),
        planned,
    })
}
