//! Several stored sweeps, as `compare` and `plot` read them.

use std::collections::BTreeSet;
use std::path::PathBuf;

use bench_analysis::Today;
use bench_analysis::conclusions::combined::{Combined, CombinedSweep};
use bench_analysis::{Conditions, SweepRuns, View};
use bench_data::record::RunRecord;
use bench_data::spec::{Limits, Parameter};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::folder::csv_of;
use bench_sweep::store::is_same_node;
use bench_sweep::store::versions::differ_only_in_length;

use super::output::files::Outputs;
use super::output::fit_notes::InFolder;

pub(super) struct Sweeps {
    pub stored: Vec<StoredSweep>,
    /// All attempts of each sweep, in the same order.
    pub runs: Vec<SweepRuns>,
    /// How the node of each sweep has changed since.
    pub today: Vec<Today>,
    /// A unique label for each sweep, in the same order.
    pub labels: Vec<String>,
    /// The horizontal axis that each has chosen.
    axes: Vec<Option<Parameter>>,
    /// The limits of the command line, which replace those that are stored.
    given: Vec<Limits>,
}

impl Sweeps {
    pub fn read(paths: &[PathBuf], given: Vec<Limits>) -> anyhow::Result<Sweeps> {
        super::input_files::ensure_no_runs(paths)?;
        let csvs: Vec<PathBuf> = paths.iter().map(|path| csv_of(path)).collect();
        let (stored, axes): (Vec<StoredSweep>, _) = csvs
            .iter()
            .map(|csv| super::sweep::read_with_axis(csv))
            .collect::<Result<_, _>>()?;
        let first = if given.is_empty() {
            None
        } else {
            stored[0].spec.as_ref()
        };
        let given = Limits::overlaid(first.map_or(&[], |spec| &spec.limits), &given);
        let (runs, today) = stored.iter().map(StoredSweep::runs).unzip();
        Ok(Sweeps {
            runs,
            today,
            stored,
            labels: labels(&csvs),
            axes,
            given,
        })
    }

    pub fn records(&self) -> impl Iterator<Item = &RunRecord> {
        self.stored.iter().flat_map(|sweep| &sweep.records)
    }

    /// Returns the limits whose metrics decide a comparison: the given ones, or else those of the first sweep.
    pub fn deciding_limits(&self) -> &[Limits] {
        match &self.stored[0].spec {
            Some(spec) if self.given.is_empty() => &spec.limits,
            _ => &self.given,
        }
    }

    /// Returns the given limits, else the first that are stored and the challenges of the others, else the challenges' if they apply to the first sweep.
    pub fn limits(&self) -> Vec<Limits> {
        let stored = self
            .stored
            .iter()
            .filter_map(|sweep| Some(&sweep.spec.as_ref()?.limits));
        let is_challenge =
            |record: &RunRecord| Conditions::of(record.settings()) == Conditions::Challenge;
        match std::iter::once(&self.given)
            .chain(stored)
            .find(|limits| !limits.is_empty())
        {
            Some(first) => {
                let mut all = first.clone();
                if self.given.is_empty() {
                    for challenge in Limits::challenges() {
                        if self.is_stored_in_any(challenge) && !first.contains(challenge) {
                            all.push(challenge.clone());
                        }
                    }
                    if all.len() > first.len() {
                        all.sort_by_key(|limits| limits.challenge);
                    }
                }
                all.iter()
                    .map(|limits| limits.at(self.records().map(RunRecord::settings)))
                    .collect()
            }
            None if self.stored[0].records.iter().all(is_challenge) => {
                Limits::challenges().to_vec()
            }
            None => Vec::new(),
        }
    }

    fn is_stored_in_any(&self, limits: &Limits) -> bool {
        let mut specs = self.stored.iter().filter_map(|sweep| sweep.spec.as_ref());
        specs.any(|spec| spec.limits.contains(limits))
    }

    pub fn combine(&self, view: View<'_>) -> Combined<'_> {
        let mut parts = Vec::new();
        for (index, runs) in self.runs.iter().enumerate() {
            parts.push(CombinedSweep {
                label: &self.labels[index],
                runs,
                today: &self.today[index],
                axis: self.axes[index].as_ref(),
            });
        }
        Combined::new(&parts, view)
    }

    /// Returns whether the sweep at `index` has only repeated the first in runs of another length.
    pub fn has_other_length(&self, indices: [usize; 2]) -> bool {
        let [first, other] = indices.map(|index| {
            let sweep = &self.stored[index];
            Some((&*sweep.folder, sweep.spec.as_ref()?))
        });
        first.zip(other).is_some_and(|(first, other)| {
            differ_only_in_length(first.1, other.1) && is_same_node(first, other)
        })
    }

    /// Pairs the conclusions of each of the `combined` sweeps with its folder.
    pub fn in_folders<'c, 'a>(&self, combined: &'c Combined<'a>) -> Vec<InFolder<'c, 'a>> {
        let mut sweeps = Vec::new();
        for (stored, (_, conclusions)) in self.stored.iter().zip(combined.conclusions()) {
            sweeps.push(InFolder::new(
                &Outputs::next_to(&stored.csv).folder,
                conclusions,
            ));
        }
        sweeps
    }
}

/// Labels each sweep with its folder's name, or with its full path if those names are not unique.
pub(super) fn labels(csvs: &[PathBuf]) -> Vec<String> {
    let folder = |path: &PathBuf| Some(path.parent()?.file_name()?.to_string_lossy().into_owned());
    let folders: Option<Vec<String>> = csvs.iter().map(folder).collect();
    let distinct = |names: &Vec<String>| names.iter().collect::<BTreeSet<_>>().len() == csvs.len();
    let paths = || csvs.iter().map(|path| path.display().to_string()).collect();
    folders.filter(distinct).unwrap_or_else(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sweeps_are_called_by_their_folders_where_that_tells_them_apart() {
        let labels = |paths: &[&str]| labels(&paths.iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(labels(&["a/x/sweep.csv", "y/sweep.csv"]), ["x", "y"]);
        assert_eq!(
            labels(&["a/x/sweep.csv", "b/x/sweep.csv"]),
            ["a/x/sweep.csv", "b/x/sweep.csv"]
        );
        assert_eq!(labels(&["one.csv", "two.csv"]), ["one.csv", "two.csv"]);
    }
}
