//! The runs that are executed together, and where each is stored.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use bench_data::spec::{Limits, RunSpec, SweepSpec};

use crate::runs::{NodeVariant, PartitionKind, Purpose};

/// Runs that do not depend on each other's results.
#[derive(Clone, Debug, Default)]
pub struct Wave {
    /// Tells the user what the runs are for. Empty for the listed values.
    pub note: String,
    pub batches: Vec<RunBatch>,
}

/// The runs of a wave that share a folder.
#[derive(Clone, Debug)]
pub struct RunBatch {
    pub variant: NodeVariant,
    pub purpose: Purpose,
    /// Relative to the sweep's folder.
    pub folder: PathBuf,
    /// It has the values of all `runs`.
    pub spec: SweepSpec,
    pub runs: Vec<RunSpec>,
    /// The number of messages at which a short run ends.
    pub max_messages: Option<u64>,
    /// For a check: the limits whose first miss makes its other runs, and those with partitions, pointless.
    pub ends_at_miss: Option<Limits>,
    /// The kind of network partitions in these runs, if they have any.
    pub partition_kind: Option<PartitionKind>,
    /// Whether its runs are rows that were only made for the answer.
    pub is_for_answer: bool,
}

impl Wave {
    /// Ends the name of a short run in progress events.
    pub const SHORT_RUN_REMARK: &str = ", short run";

    pub fn new(note: impl Into<String>, batch: RunBatch) -> Wave {
        Wave {
            note: note.into(),
            batches: vec![batch],
        }
    }

    pub fn runs(&self) -> impl Iterator<Item = (&RunBatch, &RunSpec)> {
        self.batches
            .iter()
            .flat_map(|batch| batch.runs.iter().map(move |run| (batch, run)))
    }
}

impl RunBatch {
    /// Creates a batch of some `runs` of `spec`, in the usual folder of their purpose.
    pub fn new(
        variant: NodeVariant,
        purpose: Purpose,
        spec: SweepSpec,
        runs: Vec<RunSpec>,
    ) -> RunBatch {
        RunBatch {
            variant,
            purpose,
            folder: variant.folder_of(purpose),
            spec,
            runs,
            max_messages: None,
            ends_at_miss: None,
            partition_kind: None,
            is_for_answer: false,
        }
    }

    pub fn is_short(&self) -> bool {
        self.purpose == Purpose::Probe
    }

    /// Like [`RunBatch::new`], for runs that differ from those of `spec` in their values or settings.
    pub(crate) fn like(
        variant: NodeVariant,
        purpose: Purpose,
        spec: &SweepSpec,
        runs: Vec<RunSpec>,
    ) -> anyhow::Result<RunBatch> {
        let like = SweepSpec::like(Some(spec), &runs.iter().collect::<Vec<_>>())
            .context("a batch has no run")?;
        Ok(RunBatch::new(
            variant,
            purpose,
            SweepSpec { axis: None, ..like },
            runs,
        ))
    }
}

/// Returns `spec` with only these timeouts, each with `repetitions`.
pub(super) fn at_timeouts(spec: &SweepSpec, timeouts_ms: &[u64], repetitions: u32) -> SweepSpec {
    let mut at = SweepSpec {
        axis: None,
        ..spec.clone()
    };
    at.grid
        .set_timeouts(timeouts_ms.iter().copied().map(Duration::from_millis));
    at.grid.repetitions = repetitions;
    at
}
