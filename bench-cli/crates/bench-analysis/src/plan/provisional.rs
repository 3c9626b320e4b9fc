//! Judges a sweep's first short run, so that the user need not wait for the full ones. No result depends on this.

use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_evidence::measure::estimate::Estimate;

use super::SweepRequest;
use super::line::Sample;
use crate::SweepRuns;
use crate::proof::CLEAR_MISS;
use crate::runs::NodeVariant;

/// How the figures of a short run compare with the limits.
#[derive(Clone, Debug, PartialEq)]
pub enum Provisional {
    /// These figures exceed their limits by more than the error of the estimate.
    Misses(Vec<Metric>),
    /// A figure is too close to its limit, or the short run has not measured it.
    Unclear,
    Meets,
}

impl Provisional {
    /// Returns whether the estimated `value` exceeds its bound in `limits` by more than the error of the estimate.
    pub fn is_miss(metric: Metric, value: f64, limits: &Limits) -> bool {
        limits
            .bound(metric)
            .is_some_and(|limit| value >= CLEAR_MISS * limit)
    }

    pub fn new(figures: &[(Metric, f64)], limits: &Limits) -> Provisional {
        let mut missed = Vec::new();
        let mut is_clear = true;
        for &(metric, limit) in &limits.bounds {
            match figures.iter().find(|(measured, _)| *measured == metric) {
                Some((_, value)) if Provisional::is_miss(metric, *value, limits) => {
                    missed.push(metric)
                }
                Some((_, value)) if CLEAR_MISS * value < limit => {}
                _ => is_clear = false,
            }
        }

        if !missed.is_empty() {
            Provisional::Misses(missed)
        } else if is_clear {
            Provisional::Meets
        } else {
            Provisional::Unclear
        }
    }
}

/// Returns the estimate from the short run of the unmodified node, if that is the sweep's only run so far.
pub fn first_estimate(request: &SweepRequest, sweep: &SweepRuns) -> Option<Estimate> {
    let [attempt] = &sweep.attempts()[..] else {
        return None;
    };
    let record = attempt.record;
    let is_unmodified =
        attempt.variant == NodeVariant::ORIGINAL && request.is_unmodified(&record.run);
    if attempt.length.is_none() || !is_unmodified || record.is_late() {
        return None;
    }
    if let Some(message_count) = record.storm() {
        return Some(Estimate::Flood(message_count));
    }

    let sample = Sample::of(attempt);
    Some(Estimate::Figures {
        msgs_per_op: sample.value(Metric::MsgsPerOp)?,
        median_ms: sample.value(Metric::P50),
        max_ms: Metric::Max.of(record),
        is_valid: record.is_ok() && record.causes().fatal().is_none(),
    })
}

#[cfg(test)]
mod tests {
    use bench_data::spec::Limits;

    use super::*;

    #[test]
    fn only_a_figure_that_is_far_from_its_limit_gets_a_verdict() {
        let limits = Limits::of_3e();
        for (msgs_per_op, expected) in [
            (63.0, Provisional::Misses(vec![Metric::MsgsPerOp])),
            (22.0, Provisional::Unclear),
            (18.0, Provisional::Unclear),
            (6.0, Provisional::Meets),
        ] {
            let figures = [
                (Metric::MsgsPerOp, msgs_per_op),
                (Metric::P50, 400.0),
                (Metric::Max, 800.0),
            ];
            assert_eq!(Provisional::new(&figures, &limits), expected);
        }

        let without_latencies = [(Metric::MsgsPerOp, 6.0)];
        assert_eq!(
            Provisional::new(&without_latencies, &limits),
            Provisional::Unclear
        );
    }
}
