//! The runs with partitions that a sweep has made.

use std::path::PathBuf;

use bench_data::record::RunRecord;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::store::PLAN_FILE;

use super::{Attempt, NodeVariant, PartitionKind, Purpose, SweepRuns};

impl SweepRuns {
    pub(crate) fn attempts_with_partitions(&self) -> impl Iterator<Item = Attempt<'_>> {
        self.attempts_beside_grid().filter(|attempt| {
            attempt.purpose == Purpose::Partitions && attempt.variant == self.variant
        })
    }

    fn failed_attempts_with_partitions(&self) -> impl Iterator<Item = Attempt<'_>> {
        self.attempts_with_partitions()
            .filter(|attempt| !attempt.record.is_ok() && attempt.is_result())
    }

    pub fn has_run_with_partitions(&self) -> bool {
        self.attempts_with_partitions().next().is_some()
    }

    /// Returns whether any configuration has been tried with `partition_kind`.
    pub fn has_tried(&self, partition_kind: PartitionKind) -> bool {
        self.attempts_with_partitions()
            .any(|attempt| PartitionKind::of(&attempt.record.run) == partition_kind)
    }

    /// Returns whether the runs with partitions were all made, but only `sweep.toml` has their failures, as in a clone.
    pub(crate) fn has_only_record_of_partitions(&self) -> bool {
        let mut gone = self.missing_data.deleted_files.iter();
        self.has_finished_search()
            && gone.any(|file| {
                NodeVariant::FOLDERS_WITH_PARTITIONS
                    .iter()
                    .any(|folder| file.starts_with(folder))
            })
    }

    /// Returns whether the run is gone that would tell whether `failure` is the fault of the node or of the tried value.
    pub(crate) fn has_lost_reference(&self, failure: &RunRecord) -> bool {
        let mut others = self
            .attempts_with_partitions()
            .map(|attempt| &attempt.record.run);
        self.has_only_record_of_partitions()
            && !self.notes.source_values.is_empty()
            && self.missing_data.may_lack_controls
            && !others.any(|run| self.has_source_values(run))
            && failure.has_lost_values()
    }

    pub(super) fn has_long_partition(&self, record: &RunRecord) -> bool {
        PartitionKind::of(&record.run) == PartitionKind::Long
            && self
                .attempts_with_partitions()
                .any(|attempt| attempt.record.run == record.run)
    }

    /// Returns the plan that a long partition has followed, from the node's directory. `--keep none` keeps none.
    pub(super) fn plan_of(&self, record: &RunRecord) -> Option<PathBuf> {
        let (_, log) = record
            .measured
            .log
            .rsplit_once(NodeVariant::LONG_PARTITION_FOLDER)?;
        Some(
            self.notes
                .folder
                .join(format!("{}{log}", NodeVariant::LONG_PARTITION_FOLDER))
                .with_file_name(PLAN_FILE),
        )
    }

    /// Finds an attempt whose timeout is longer than a partition, so that its batches may have missed them all.
    pub(crate) fn slower_than_partitions(&self) -> Option<Attempt<'_>> {
        self.attempts_with_partitions().find(|attempt| {
            let run = &attempt.record.run;
            run.batch_timeout
                .is_some_and(|timeout| timeout > run.settings.nemesis.interval)
        })
    }

    /// Finds an attempt with partitions at the configuration of `run`: one that has failed, or else the last.
    pub(crate) fn partitioned(&self, run: &RunSpec) -> Option<&RunRecord> {
        let last = self
            .attempts_with_partitions()
            .filter(|attempt| attempt.retried.is_none());
        let mut records = self
            .failed_attempts_with_partitions()
            .chain(last)
            .map(|attempt| attempt.record);
        records.find(|record| record.run.configuration() == run.configuration())
    }

    /// Returns whether the configuration that `run` measures without faults was correct with each kind of partitions.
    pub(crate) fn has_passed_partitions(&self, run: &RunSpec) -> bool {
        PartitionKind::ALL.iter().all(|partition_kind| {
            partition_kind
                .apply(run)
                .and_then(|run| self.partitioned(&run))
                .is_some_and(RunRecord::is_ok)
        })
    }

    /// Lists the configurations that were correct in the partitions of `run`.
    pub(crate) fn survivors_of(&self, run: &RunSpec) -> Vec<&RunSpec> {
        self.attempts_with_partitions()
            .map(|attempt| &attempt.record.run)
            .filter(|other| other.settings == run.settings && other.seed.is_some())
            .filter(|other| self.partitioned(other).is_some_and(RunRecord::is_ok))
            .collect()
    }

    /// Returns whether the node has no timeout of its own that could serve as a reference.
    pub(crate) fn compares_with_shorter_timeout(&self) -> bool {
        self.variant == NodeVariant::ORIGINAL && self.notes.source_values.is_empty()
            || self.is_too_slow_as_written()
    }

    /// Returns whether the source's own timeout is so long that it misses every limit on latency, even without faults.
    pub(crate) fn is_too_slow_as_written(&self) -> bool {
        let limits = self.own_limits();
        let mut healthy = self.attempts();
        healthy.retain(|attempt| {
            attempt.variant == self.variant
                && !matches!(attempt.purpose, Purpose::Partitions | Purpose::Control)
        });
        healthy
            .iter()
            .map(|attempt| attempt.record)
            .filter(|record| {
                record.run.batch_timeout.is_some() && self.has_source_values(&record.run)
            })
            .any(|record| {
                record.has_lost_values()
                    || self.notes.batches != Some(false)
                        && limits.iter().all(|limits| is_too_slow(record, limits))
            })
    }

    /// Returns the longest timeout that has met the same kind of partitions as `run`, in its series.
    pub(crate) fn longest_with_partitions_ms(&self, run: &RunSpec) -> u64 {
        let tried = self
            .attempts_with_partitions()
            .map(|attempt| &attempt.record.run);
        tried
            .filter(|other| other.differs_only_in_timeout(run))
            .filter_map(RunSpec::batch_timeout_ms)
            .max()
            .unwrap_or(0)
    }

    /// Returns the longest timeout to try after the configuration of `run` has failed with partitions. Nothing tells where
    /// the failures begin, so that is halfway down to its reference. Returns `None` if the reference is longer.
    pub fn ceiling_below_ms(&self, run: &RunSpec) -> Option<f64> {
        let failed_ms = run.batch_timeout_ms()? as f64;
        if self.compares_with_shorter_timeout() {
            return Some(failed_ms / 2.0);
        }
        let (_, source_timeout) = self
            .notes
            .source_values
            .iter()
            .find(|(name, _)| name == BATCH_TIMEOUT)?;
        let source_timeout_ms = source_timeout.size()?.max(1.0);
        (source_timeout_ms < failed_ms).then(|| (source_timeout_ms * failed_ms).sqrt())
    }

    /// Lists the control runs and the correct runs with partitions, which can show that a failure was not due to the node.
    pub fn control_evidence(&self) -> Vec<Attempt<'_>> {
        let has_failed = self.failed_attempts_with_partitions().next().is_some();
        self.last_beside_grid()
            .filter(|attempt| match attempt.purpose {
                Purpose::Control => true,
                Purpose::Partitions => has_failed && attempt.record.is_ok(),
                _ => false,
            })
            .collect()
    }
}

fn is_too_slow(record: &RunRecord, limits: &Limits) -> bool {
    limits
        .missed_by(&[record])
        .iter()
        .any(|metric| metric.is_latency())
}
