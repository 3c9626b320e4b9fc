//! Keeps a search away from the timeouts at which the node fails, or serves its clients badly.

use std::cmp::Ordering;

use bench_runner::causes::Defect;

use super::Search;
use crate::analysis::plan::line::{Line, Sample};
use crate::analysis::proof::Blame;
use crate::analysis::runs::Failure;
use crate::analysis::service::Baseline;
use crate::spec::RunSpec;

impl Search<'_> {
    /// Bounds `line` by the timeouts among `known` that are shown to break the node.
    pub(super) fn stay_on_correct_side(&self, line: &mut Line, known: &[Sample<'_>]) {
        let records = known.iter().map(|sample| sample.record);
        for failed in
            records.filter(|record| record.has_failed() && self.sweep.is_made_certain(record))
        {
            let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
            let timeouts = line.points.iter().map(|point| point.ms);
            let correct = timeouts.filter(|other| *other != ms);

            // The line cannot tell where the failures begin, so go halfway to the nearest correct timeout.
            match self.sweep.side_of(failed) {
                Some(Ordering::Greater) => {
                    let below = correct.filter(|other| *other < ms).fold(ms / 4.0, f64::max);
                    line.ceiling_ms = line.ceiling_ms.min((below * ms).sqrt());
                }
                Some(Ordering::Less) => {
                    let above = correct.filter(|other| *other > ms).fold(ms * 4.0, f64::min);
                    line.floor_ms = line.floor_ms.max((above * ms).sqrt());
                }
                Some(Ordering::Equal) | None => {}
            }
        }
    }

    /// Returns the line through `known`, without the timeouts that are unsafe for other reasons than their figures.
    pub(super) fn safe_line(
        &self,
        known: &[Sample<'_>],
        failures: &[Failure<'_>],
        failed_checks_ms: &[u64],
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
        self.stay_on_correct_side(&mut line, known);
        for &ms in failed_checks_ms {
            line.failed_ms.push(ms as f64);
            // The line cannot tell where failures begin, so go halfway to the source's own timeout.
            if let Some(source_ms) = self.source_timeout_ms.filter(|source_ms| *source_ms < ms) {
                line.ceiling_ms = line.ceiling_ms.min(((source_ms.max(1) * ms) as f64).sqrt());
            }
        }
        for failed in self.sweep.rejected_with_partitions(&self.run) {
            let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
            line.failed_ms.push(ms);
            match self.sweep.ceiling_below_ms(&failed.run) {
                Some(ceiling) => line.ceiling_ms = line.ceiling_ms.min(ceiling),
                // A node that gives up after some ticks gives up sooner at a shorter timeout.
                None => line.floor_ms = line.floor_ms.max(ms),
            }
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
