//! What each edit gave: every version of a sweep at its answer.

use bench_data::record::RunRecord;
use bench_data::spec::Limits;

use super::answers::{DesignAtBest, NoAnswer, Side};
use crate::Proof;
use crate::SweepRuns;

use super::answers::are_plain_grids;
use super::{CompareOptions, Difference, NEGLIGIBLE, NewFailure, compare, new_failures};
use crate::Series;
use bench_data::spec::Names;

/// One version, with all its runs.
#[derive(Clone, Debug, Default)]
pub struct NamedVersion {
    /// Its label or its commit's subject, or else the name of its folder. No other version has the same.
    pub name: String,
    /// The name of its folder.
    pub folder: String,
    pub runs: SweepRuns,
}

/// The tests that `compare` makes of two grids.
#[derive(Clone, Debug)]
pub struct GridChange {
    pub question: CompareOptions,
    pub differences: Vec<Difference>,
    pub failures: Vec<NewFailure>,
}

impl GridChange {
    /// Returns `None` unless both sweeps are plain grids that share a configuration.
    pub fn new(before: &SweepRuns, after: &SweepRuns) -> Option<GridChange> {
        if !are_plain_grids(before, after) {
            return None;
        }
        let names =
            Names::among_sweeps(before.grid().iter().chain(after.grid()).map(|row| &row.run));
        let [old, new] = [before, after].map(|sweep| Series::group_named(&names, sweep.grid()));
        let limits = before.spec().map_or(&[][..], |spec| &spec.limits);
        let question = CompareOptions::of_limits(limits, NEGLIGIBLE);

        let failures = new_failures(&old, &new);
        let differences = compare(&question, &old, &[new]).pop()?;
        (!differences.is_empty()).then_some(GridChange {
            question,
            differences,
            failures,
        })
    }
}

/// How one version stands to some limits.
#[derive(Clone, Debug)]
pub struct VersionAnswer<'a> {
    pub version: &'a NamedVersion,
    /// The common limits, unless the version has searched only within its own.
    pub limits: Limits,
    pub answer: Result<Side<'a>, NoAnswer>,
    /// A run in which the node was not correct, if that counts against the answer.
    pub failure: Option<&'a RunRecord>,
}

impl NamedVersion {
    fn own_limits(&self) -> Option<Limits> {
        self.runs.spec()?.limits.last().cloned()
    }
}

impl<'a> VersionAnswer<'a> {
    /// Judges `versions` by the last of the `given` limits, or else by those of the latest version.
    pub fn all(versions: &'a [NamedVersion], given: &[Limits]) -> Vec<VersionAnswer<'a>> {
        let stored = versions.iter().rev().find_map(NamedVersion::own_limits);
        let limits = given.last().cloned().or(stored).unwrap_or_default();
        versions
            .iter()
            .map(|version| VersionAnswer::new(version, limits.clone()))
            .collect()
    }

    fn new(version: &'a NamedVersion, common: Limits) -> VersionAnswer<'a> {
        let runs = version.runs.or_simulated();
        let mut limits = common.clone();
        let mut answer = DesignAtBest::new(runs, &common);
        if let (Err(NoAnswer::NotSearched), Some(own)) = (&answer, version.own_limits()) {
            limits = own.clone();
            answer = DesignAtBest::new(runs, &own);
        }
        let answer = answer.map(|answer| answer.side);
        let failure = answer
            .as_ref()
            .ok()
            .filter(|side| side.has_failed())
            .and_then(|side| {
                let own = side.runs.iter().copied().find(|run| run.has_failed());
                let mut node_failures = Proof::new(runs).node_failures().into_iter();
                own.or_else(|| {
                    Some(
                        node_failures
                            .find(|fault| fault.concerns(side.run()))?
                            .attempt
                            .record,
                    )
                })
            });
        let limits = limits.at(runs.grid().iter().map(RunRecord::settings));
        VersionAnswer {
            version,
            limits,
            answer,
            failure,
        }
    }

    /// Returns the runs at the answer, or none if there is no answer.
    pub fn runs(&self) -> &[&'a RunRecord] {
        self.answer.as_ref().map_or(&[], |side| &side.runs)
    }
}
