//! What a sweep has stored beside its runs, and what its folder lacks.

use std::collections::BTreeSet;
use std::path::PathBuf;

use bench_data::record::Metric;
use bench_data::record::RunId;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::OtherTimer;
use bench_data::spec::{FitRange, Limits, Parameter, SweepSpec};
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;
use serde::{Deserialize, Serialize};

use super::planning::{PlanningOptions, Searcher, SkipReason};

/// What a sweep has stored about its runs.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    pub spec: Option<SweepSpec>,
    /// When the simulated clocks of the runs have started, if that is stored.
    pub dates: Option<ClockDates>,
    /// The stored `--fit-range`, which lies on the sweep's own axis.
    pub fit_range: Option<FitRange>,
    /// Whether the next command would keep a `--sample`, and so measure only a part of what it lists.
    pub is_sampled: bool,
    /// The sweep's folder, as seen from the directory in which its node is.
    pub folder: PathBuf,
    /// The values of the varied constants in the node's source.
    pub source_values: Vec<(String, ParameterValue)>,
    pub ignored: Option<IgnoredFinding>,
    /// The limits of `tune`, if the grid is its search. Only what it has confirmed is recommended for these limits.
    pub tuned: Option<Limits>,
    /// What `tune` has minimised, if that is not the number of messages.
    pub objective: Option<Metric>,
    /// The sets of limits for which the search after the grid has ended, or was not needed.
    pub searched: Vec<Limits>,
    /// Whether an earlier release has ended the search, by rules under which it needed fewer runs.
    pub has_earlier_search: bool,
    /// Present if the sweep varies constants of a source, and so ends in a patch.
    pub patch_base: Option<PatchBase>,
    /// The timeouts for a batcher. Present if `--source` has found no batch timeout, so that the grid is the node as it is
    /// written.
    pub batcher_timeouts: Option<ValueList>,
    /// What the user left for the sweep to choose, if that is stored.
    pub planning: Option<PlanningOptions>,
    /// Whether values wait for the varied timer of a source. If not, it is no batch timeout.
    pub batches: Option<bool>,
    /// Where the source has that timer, as `--vary` names it.
    pub timer: Option<String>,
    /// The other durations of that source that change messages or latency.
    pub other_timers: Vec<OtherTimer>,
    /// The answer of the version before, from which the search starts.
    pub earlier_answer_ms: Option<u64>,
    /// The timeouts that have rows only because the source had them before a patch.
    pub former_timeouts_ms: BTreeSet<u64>,
    /// The failures that stay the node's, although their control runs are incomplete.
    pub settled_failures: Vec<RunId>,
}

/// Where the patches of a sweep apply.
#[derive(Clone, Debug)]
pub struct PatchBase {
    pub source: PathBuf,
    /// The sweep's folder, as seen from `source`.
    pub sweep: PathBuf,
}

/// The finding that the node ignores a swept parameter, or does not get it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IgnoredFinding {
    parameter: String,
    /// The size of the grid for which that was shown. A stored grid can only grow.
    configurations: usize,
    /// Whether the user's script for Maelstrom has lost the parameter.
    #[serde(rename = "script", default, deserialize_with = "is_present")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_lost_in_script: bool,
}

/// Accepts any value, since some stored sweeps have the script's digest in place of `true`.
fn is_present<'de, D: serde::Deserializer<'de>>(value: D) -> Result<bool, D::Error> {
    serde::de::IgnoredAny::deserialize(value)?;
    Ok(true)
}

impl IgnoredFinding {
    pub fn new(parameter: &Parameter, spec: &SweepSpec, is_lost_in_script: bool) -> IgnoredFinding {
        IgnoredFinding {
            parameter: parameter.name().to_owned(),
            configurations: spec.run_count() / spec.grid.repetitions.max(1) as usize,
            is_lost_in_script,
        }
    }

    pub fn parameter(&self) -> Option<Parameter> {
        Parameter::named(&self.parameter).ok()
    }

    /// Returns the parameter, unless `spec` has gained values since. The parameter may matter at those. Rows whose
    /// parameter a script has lost stay wrong in any grid.
    pub fn parameter_in(&self, spec: &SweepSpec) -> Option<Parameter> {
        self.parameter().filter(|parameter| {
            self.is_lost_in_script || *self == IgnoredFinding::new(parameter, spec, false)
        })
    }
}

/// The runs and files that a sweep's folder lacks, or that cannot be read.
#[derive(Clone, Debug, Default)]
pub struct MissingData {
    /// Why some attempts could not be read. Any of them may have failed.
    pub unreadable: Vec<String>,
    /// Files that the sweep has written, and that are gone. Their failed attempts are known all the same.
    pub deleted_files: Vec<PathBuf>,
    /// The number of attempts that rows count, but that no file describes.
    pub unknown_attempts: usize,
    /// Whether runs may have followed the grid, although the folder's format has no record of them.
    pub may_lack_answer: bool,
    /// Whether the runs that explain a failure may have been in the deleted files.
    pub may_lack_controls: bool,

    /// Present if the grid is unfinished.
    pub unfinished_grid: Option<RunCount>,
    /// Why the sweep has ended without some of its listed runs, if it has.
    pub skip_reason: Option<SkipReason>,
    /// Present if `confirm` is unfinished.
    pub unfinished_confirm: Option<RunCount>,
    /// The command that has begun a search here, and has not ended it.
    pub unfinished_search: Option<Searcher>,
}

/// How many of some planned runs have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunCount {
    pub done: usize,
    pub planned: usize,
}
