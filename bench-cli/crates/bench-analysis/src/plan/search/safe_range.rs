//! Keeps a search away from the timeouts at which the node fails, or serves its clients badly.

use std::cmp::Ordering;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_evidence::causes::Defect;
use bench_evidence::judge::has_healthy_network;

use super::Search;
use crate::plan::line::{Line, Sample};
use crate::proof::Failure;
use crate::proof::distance::is_too_near;
use crate::proof::{Blame, SAFETY_FACTOR};
use crate::service::Baseline;

impl Search<'_> {
    /// Lists the runs that show their timeout to break the node.
    fn breaking_runs(&self) -> Vec<&RunRecord> {
        if self.variant == self.sweep.variant() {
            self.proof.breaking_runs(&self.run)
        } else {
            Vec::new()
        }
    }

    /// Returns whether the search may try `ms`.
    pub(super) fn is_safe(&self, ms: u64) -> bool {
        let mut breaking_ms = self
            .breaking_runs()
            .into_iter()
            .filter_map(RunRecord::batch_timeout_ms);
        self.source_timeout_ms == Some(ms)
            || !breaking_ms.any(|breaking| is_too_near(ms as f64, breaking as f64))
    }

    /// Returns whether runs at `ms` could meet the limit on the max latency only by luck.
    pub(super) fn is_beyond_delay(&self, ms: u64) -> bool {
        self.delayed_ms().is_some_and(|delayed| ms >= delayed)
    }

    /// Returns whether `ms` is safe, and has not failed for any other reason.
    pub(super) fn may_work(&self, ms: u64, line: &Line) -> bool {
        !line.failed_ms.contains(&(ms as f64)) && self.is_safe(ms) && !self.is_beyond_delay(ms)
    }

    /// Bounds `line` by the timeouts among `known` that are shown to break the node. Later failures are left out, so that
    /// the probes which have been made stay the same.
    pub(super) fn stay_on_correct_side(&self, line: &mut Line, known: &[Sample<'_>]) {
        for failed in self.breaking_runs() {
            if known.iter().any(|sample| sample.record.is(failed)) {
                self.keep_distance(line, failed);
            }
        }
    }

    fn keep_distance(&self, line: &mut Line, failed: &RunRecord) {
        let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
        line.breaking_ms.push(ms);
        if !has_healthy_network(failed.settings()) {
            // Its reference run tells the side.
            return;
        }

        match self.proof.side_of_breaking(failed) {
            Ordering::Greater => line.ceiling_ms = line.ceiling_ms.min(ms / SAFETY_FACTOR),
            Ordering::Less => line.floor_ms = line.floor_ms.max(ms),
            Ordering::Equal => {}
        }
    }

    /// Returns the line through `known`, without the timeouts that are unsafe for other reasons than their figures.
    pub(super) fn safe_line(
        &self,
        known: &[Sample<'_>],
        failures: &[Failure<'_>],
    ) -> anyhow::Result<Line> {
        let mut line = Line::new(known, &self.limits);
        let failed = failures
            .iter()
            .filter(|failure| failure.blame != Blame::Machine);
        let failed = failed
            .map(|failure| &failure.attempt.record.run)
            .filter(|run| self.has(run));
        line.failed_ms.extend(
            failed
                .filter_map(RunSpec::batch_timeout_ms)
                .map(|ms| ms as f64),
        );
        line.failed_ms
            .extend(self.unbuildable_ms().map(|ms| ms as f64));
        for failed in self.breaking_runs() {
            self.keep_distance(&mut line, failed);
        }
        for failed in self.proof.rejected_with_partitions(&self.run) {
            let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
            line.failed_ms.push(ms);
            match self.sweep.ceiling_below_ms(&failed.run) {
                Some(ceiling) => line.ceiling_ms = line.ceiling_ms.min(ceiling),
                // A node that gives up after some ticks gives up sooner at a shorter timeout.
                None => line.floor_ms = line.floor_ms.max(ms),
            }
        }
        if let Some(ms) = self.overloaded_ms(known, &line) {
            line.floor_ms = line.floor_ms.max(ms as f64);
        }
        if let Some(ms) = self.delayed_ms() {
            line.ceiling_ms = line.ceiling_ms.min(ms as f64);
        }
        if let Some(source_timeout_ms) = self.source_timeout_ms {
            line.avoid_poor_service(known, &Baseline::new(self.sweep), source_timeout_ms);
        }
        // The stable latency omits the wait of clients, and so sets no bound beyond the listed timeouts.
        if known
            .iter()
            .any(|sample| sample.record.causes().of(Defect::ClientWaits).is_some())
            && let Some(longest) = self
                .spec
                .runs()?
                .iter()
                .filter_map(RunSpec::batch_timeout_ms)
                .max()
        {
            line.ceiling_ms = line.ceiling_ms.min(longest as f64);
        }
        Ok(line)
    }
}
