//! An *attempt* is one execution of a run. It records why the run was made, and which variant of the node it measured.

use std::time::Duration;

use bench_data::record::attempts::RetryReason;
use bench_data::record::{RunRecord, Status};
use bench_harness::settings::Settings;
use serde::{Deserialize, Serialize};

/// Why a run was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    /// A row of `sweep.csv`. Only these runs are fitted.
    Grid,
    /// The values that the source has, if the grid lacks them.
    AsWritten,
    /// A short run, whose figures only choose what to measure next. Its record has the settings of a full one.
    Probe,
    /// A value between or beyond those of the grid.
    Search,
    /// A fresh run of the search's best value.
    Check,
    /// The recommended value, with partitions.
    Partitions,
    /// A variation of a failed run, which tells whether its timeout explains the failure.
    Control,
    /// A run of the command `confirm`.
    Confirm,
    /// A failed run in a folder from which `tune` or `merge` has taken the rows.
    Inherited,
}

impl Purpose {
    /// Returns the word that `all-runs.csv` has.
    pub fn name(self) -> &'static str {
        match self {
            Purpose::Grid => "grid",
            Purpose::AsWritten => "as-written",
            Purpose::Probe => "short",
            Purpose::Search => "search",
            Purpose::Check => "check",
            Purpose::Partitions => "partitions",
            Purpose::Control => "control",
            Purpose::Confirm => "confirm",
            Purpose::Inherited => "inherited",
        }
    }
}

/// The user's node, or a variation of it that a forecast measures: behind a batcher, on the topology `tree4`, or both.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(default)]
pub struct NodeVariant {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub batcher: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tree4: bool,
}

impl NodeVariant {
    pub const ORIGINAL: NodeVariant = NodeVariant {
        batcher: false,
        tree4: false,
    };
    pub const BATCHER: NodeVariant = NodeVariant {
        batcher: true,
        tree4: false,
    };

    #[must_use]
    pub fn on_tree(self) -> NodeVariant {
        NodeVariant {
            tree4: true,
            ..self
        }
    }

    /// Returns the value of the column `design` in `all-runs.csv`, which is empty for the original node.
    pub fn name(self) -> &'static str {
        match (self.batcher, self.tree4) {
            (false, false) => "",
            (true, false) => "batcher",
            (false, true) => "tree4",
            (true, true) => "batcher+tree4",
        }
    }

    /// Names the variant at the end of a phrase. The original node needs no such words.
    pub fn suffix(self) -> &'static str {
        match (self.batcher, self.tree4) {
            (false, false) => "",
            (true, false) => " with a batcher",
            (false, true) => " on tree4",
            (true, true) => " with a batcher on tree4",
        }
    }
}

/// The two phases of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Length {
    pub operations: Duration,
    pub recovery: Duration,
}

impl Length {
    pub fn of(settings: &Settings) -> Length {
        Length {
            operations: settings.time_limit,
            recovery: settings.recovery,
        }
    }

    /// Returns for how long a timer ticks, for each second of operations.
    pub(crate) fn stretch(self) -> f64 {
        (self.operations + self.recovery).div_duration_f64(self.operations)
    }
}

/// One execution of a run.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// Its log is relative to the sweep's folder.
    pub record: &'a RunRecord,
    pub purpose: Purpose,
    pub variant: NodeVariant,
    /// Why a later attempt has replaced it, if one has.
    pub retried: Option<RetryReason>,
    /// How long a probe has lasted.
    pub length: Option<Length>,
}

/// An [`Attempt`] that owns its record.
#[derive(Clone, Debug)]
pub struct StoredAttempt {
    pub record: RunRecord,
    pub purpose: Purpose,
    pub variant: NodeVariant,
    pub retried: Option<RetryReason>,
    pub length: Option<Length>,
}

impl StoredAttempt {
    pub fn borrowed(&self) -> Attempt<'_> {
        Attempt {
            record: &self.record,
            purpose: self.purpose,
            variant: self.variant,
            retried: self.retried,
            length: self.length,
        }
    }
}

impl Attempt<'_> {
    pub fn stored(self) -> StoredAttempt {
        let Attempt {
            record,
            purpose,
            variant,
            retried,
            length,
        } = self;
        StoredAttempt {
            record: record.clone(),
            purpose,
            variant,
            retried,
            length,
        }
    }

    /// Returns whether the attempt says something about the node as it is now.
    pub(crate) fn is_result(self) -> bool {
        match self.retried {
            Some(RetryReason::SlowStart | RetryReason::NoResult | RetryReason::Rebuilt) => false,
            // Users repeat such runs after mending their flags or the machine.
            Some(RetryReason::Requested) => !matches!(
                self.record.measured.status,
                Status::TimedOut | Status::BadArguments | Status::Unreadable | Status::RunnerFailed
            ),
            None
            | Some(RetryReason::FailedBesideOthers | RetryReason::Duplicate | RetryReason::Late) => {
                self.record.is_result()
            }
        }
    }

    /// Returns whether the sweep has added partitions to the run. Only such runs have control runs with faults.
    pub(crate) fn has_added_partitions(self) -> bool {
        let has_faults = !self.record.settings().nemesis.faults.is_empty();
        self.purpose == Purpose::Partitions || self.purpose == Purpose::Control && has_faults
    }

    /// Returns whether the attempt is a row of the `sweep.csv` that the user has asked for.
    pub fn is_row(self) -> bool {
        self.purpose == Purpose::Grid
            && self.retried.is_none()
            && self.variant == NodeVariant::ORIGINAL
    }
}
