//! Chooses the timeout that the next check measures.

use bench_data::record::RunRecord;

use super::{Search, full_runs_at};
use crate::check::MAX_CHECKS;
use crate::decision::{CLEAR_GAIN, MIN_GAIN};
use crate::plan::line::{Aim, Line, Sample, rounded};
use crate::runs::{Check, Purpose};

impl Search<'_> {
    /// Returns the expected msgs/op at `ms`, by which timeouts are ranked. The source's own timeout gets a small
    /// advantage, so that it wins a tie.
    pub(super) fn score(&self, line: &Line, ms: u64) -> f64 {
        let handicap = if self.source_timeout_ms == Some(ms) {
            1.0 - MIN_GAIN
        } else {
            1.0
        };
        line.messages_at(ms) * handicap
    }

    pub(super) fn next_to_check(
        &self,
        aim: Aim,
        line: &Line,
        known: &[Sample<'_>],
        best: Option<u64>,
    ) -> Option<u64> {
        let aimed = match aim {
            Aim::Roomy(ms) | Aim::Squeezed(ms) => Some(self.earlier_near(ms, line).unwrap_or(ms)),
            Aim::TooCostly(_) | Aim::TooSlow => None,
        };
        let source_ms = self
            .source_timeout_ms
            .filter(|ms| self.may_pass(*ms, line, known));
        if source_ms.is_some() && has_no_effect(line) {
            return source_ms;
        }
        // Only whole runs can show that the change is not worth a patch.
        if let (Some(ms), Some(best)) = (source_ms, best)
            && ms != best
            && !self.has_checked(ms)
            && self.may_be_as_good(ms, line.messages_at(best))
        {
            return source_ms;
        }
        // A shorter timeout saves no messages, whatever a short run has read.
        let source_ms = source_ms.filter(|ms| best.is_none_or(|best| *ms > best));
        let next = source_ms
            .into_iter()
            .chain(aimed)
            .min_by(|a, b| self.score(line, *a).total_cmp(&self.score(line, *b)))?;
        let Some(best) = best else {
            return Some(next);
        };
        // Once a timeout is confirmed, a further saving is not worth a step towards one that breaks the node.
        let approaches_failure = line.breaking_ms.iter().any(|ms| *ms > next as f64);
        if approaches_failure && source_ms != Some(next) {
            return None;
        }

        // Noise between two short timeouts can hide the saving of a much longer one, so only its runs can deny that.
        let longest_ms = line.points.last().map_or(0.0, |point| point.ms);
        if next as f64 >= Line::WIDE_RANGE * longest_ms {
            return Some(next);
        }

        // Messages fall at most in proportion to the timeout. Half of an expected gain may be the line's error.
        let share =
            (self.score(line, next) / self.score(line, best)).max(best as f64 / next as f64);
        (share < 1.0 - 2.0 * MIN_GAIN).then_some(next)
    }

    /// Returns half of the shortest timeout among the `rejected` checks, if all were too slow and messages are to spare.
    /// The line misleads if the max latency varies much between runs.
    pub(super) fn clearly_shorter(&self, rejected: &[&Check], line: &Line) -> Option<u64> {
        if !rejected.iter().all(|check| self.was_too_slow(check)) || has_no_effect(line) {
            return None;
        }

        let half = half_of_shortest(rejected, line)?;
        let lowest = self.range_ms.map_or(1, |(lowest, _)| lowest);
        let is_open = half >= lowest && self.may_work(half, line);
        (is_open && line.has_messages_to_spare(half)).then_some(half)
    }

    fn was_too_slow(&self, check: &Check) -> bool {
        let mut correct = check.runs.iter().filter(|run| run.is_ok());
        correct.any(|run| self.is_too_slow(run, 1.0))
    }

    /// Returns whether the first full run at the source's own timeout met the limits, and had so few msgs/op that
    /// `messages` may not be a real saving.
    fn may_be_as_good(&self, source_timeout_ms: u64, messages: f64) -> bool {
        let rows = self.samples(&[Purpose::Grid, Purpose::AsWritten]);
        full_runs_at(&rows, source_timeout_ms)
            .into_iter()
            .filter(|row| row.run.repetition == 1 && self.limits.are_met_by(row))
            .filter_map(RunRecord::msgs_per_op)
            .any(|own| own * (1.0 - CLEAR_GAIN) < messages)
    }

    /// Returns the answer of the version before for the first check, if it is within the error of short runs from `aimed`.
    fn earlier_near(&self, aimed: u64, line: &Line) -> Option<u64> {
        const MAX_FACTOR: f64 = 1.1;
        let earlier = self.earlier_ms?;
        let is_near = (1.0 / MAX_FACTOR..=MAX_FACTOR).contains(&(earlier as f64 / aimed as f64));
        (is_near && self.checks().is_empty() && self.may_work(earlier, line)).then_some(earlier)
    }

    /// Returns whether `ms` has runs, all of them were within the limits, and no other run speaks against it.
    pub(super) fn may_pass(&self, ms: u64, line: &Line, known: &[Sample<'_>]) -> bool {
        let mut samples = known
            .iter()
            .filter(|sample| sample.record.batch_timeout_ms() == Some(ms))
            .peekable();
        let is_too_costly = full_runs_at(known, ms).is_empty() && line.is_too_costly(ms);
        samples.peek().is_some()
            && !is_too_costly
            && !self.is_beyond_delay(ms)
            && !line.failed_ms.contains(&(ms as f64))
            && samples
                .all(|sample| sample.record.is_ok() && sample.missed(&self.limits, 1.0).is_empty())
    }
}

/// Returns a cautious timeout for the last check, since the line has misled all others.
pub(super) fn last_chance(rejected: &[&Check], line: &Line) -> Option<u64> {
    let half = half_of_shortest(rejected, line)?;
    (rejected.len() + 1 == MAX_CHECKS && line.load_at(half) < 1.0).then_some(half)
}

/// Returns half of the shortest timeout among the `rejected` checks, unless the node breaks at so short a timeout.
fn half_of_shortest(rejected: &[&Check], line: &Line) -> Option<u64> {
    let shortest = rejected.iter().map(|check| check.timeout_ms()).min()?;
    let half = rounded(shortest as f64 / 2.0);
    (half as f64 > line.floor_ms).then_some(half)
}

/// Returns whether neither messages nor latency depend on the timeout, as for a node that does not read it.
fn has_no_effect(line: &Line) -> bool {
    let [first, .., last] = &line.points[..] else {
        return false;
    };
    // In a small cluster, the median is 0 at two nearby timeouts, and their messages differ only by chance.
    let is_wide = last.ms >= Line::WIDE_RANGE * first.ms;
    is_wide && line.delays_nothing() && last.messages > first.messages * (1.0 - MIN_GAIN)
}
