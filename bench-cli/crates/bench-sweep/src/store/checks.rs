//! Reads the folders in which `tune` and `confirm` have checked a recommendation.

use std::collections::HashSet;
use std::path::Path;

use bench_analysis::advice::{Assessed, Verdict};
use bench_analysis::runs::RunCount;
use bench_analysis::{Advice, Series};
use bench_data::record::RunRecord;
use bench_data::spec::{Limits, Names, SweepSpec};

use super::SweepFolder;
use super::code::{Code, Sameness};

/// Assesses a configuration, and names it by the parameters that varied among the `searched` runs. Only the `fresh` runs
/// of its check count: those of the search made it the winner, and so are luckier than the next run.
pub(crate) fn assess<'a>(
    fresh: &'a [RunRecord],
    searched: impl Iterator<Item = &'a RunRecord>,
    limits: &Limits,
) -> Option<Assessed> {
    let assessed = Advice::on(&Series::group(fresh), limits)
        .assessed
        .into_iter()
        .next()?;
    let run = &fresh[0].run;
    let searched = searched
        .map(|record| &record.run)
        .filter(|other| other.engine == run.engine);
    let names = Names::among(searched.chain([run]).collect::<Vec<_>>());
    let x = names.axis.number(run).unwrap_or(assessed.x);
    Some(Assessed {
        series: names.series(run),
        x,
        label: names.axis.label(run),
        ..assessed
    })
}

/// A check that is stored in the folder of a search.
#[derive(Clone, Debug)]
pub(crate) struct StoredCheck {
    /// The name of the check's folder.
    pub(crate) folder: String,
    pub(crate) is_confirmed: bool,
}

/// Reads the checks of the search in `directory`, whose own runs are `searched`, and assesses them as the
/// search did. A folder that holds no search has none.
pub(crate) fn stored_checks(
    directory: &Path,
    searched: &[RunRecord],
    limits: &Limits,
) -> Vec<StoredCheck> {
    let sweep = SweepFolder::open(directory);
    let manifest = sweep.manifest().ok().flatten();
    let read = |folder: String| {
        let checked = sweep.part(&folder).rows().ok()?;
        let configuration = assess(&checked, searched.iter(), limits)?;
        let is_confirmed = match manifest
            .as_ref()
            .filter(|manifest| manifest.tuned == Some(limits.clone()))
        {
            Some(manifest) => manifest
                .confirmed
                .iter()
                .any(|confirmed| confirmed.check == Path::new(&folder)),
            None => configuration.verdict == Verdict::Pass,
        };
        Some(StoredCheck {
            folder,
            is_confirmed,
        })
    };
    sweep.checks().into_iter().filter_map(read).collect()
}

/// Returns whether the runs in `part` have measured the same node as the `rows` of `sweep`.
pub(crate) fn belongs_to(part: &SweepFolder, rows: &[RunRecord], sweep: &SweepFolder) -> bool {
    if !part.reads_working_material() {
        return part.has_rows();
    }
    let fresh = part.rows().unwrap_or_default();
    let (Some(first_fresh), Some(first_row)) = (fresh.first(), rows.first()) else {
        return false;
    };
    let began = rows.iter().filter_map(|row| row.measured.started_at).min();
    first_fresh.run.node == first_row.run.node
        && first_fresh.measured.started_at.map(|at| at.as_second())
            >= began.map(|at| at.as_second())
        && match Code::read(&sweep.path()).compare(&Code::read(&part.path())) {
            Sameness::Same => true,
            Sameness::Other => false,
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
