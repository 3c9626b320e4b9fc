//! Compares bytes per operation: one test for each series, over all shared timeouts.
//!
//! The tests are a family of their own, so they change no p-value of another metric.

use bench_data::record::Metric;

use super::{CompareOptions, Conclusion, Tested, compare_metric, holm_correct, pairs};
use crate::Series;

/// The change of bytes per operation in one series. The fields are those of a [`Difference`](super::Difference).
#[derive(Clone, Debug, PartialEq)]
pub struct BytesChange {
    pub series: String,
    pub means: (f64, f64),
    pub relative: f64,
    pub interval: Option<(f64, f64)>,
    pub p: Option<f64>,
    pub conclusion: Conclusion,
}

/// Returns a change for each pair of series that has bytes on both sides.
pub fn compare_bytes(
    threshold: f64,
    baseline: &[Series<'_>],
    other: &[Series<'_>],
) -> Vec<BytesChange> {
    let options = CompareOptions {
        figures: Vec::new(),
        threshold,
    };
    // Bytes are tested like msgs/op: without rounding, and without an allowance for late runs.
    let metric = (Metric::BytesPerOp, Metric::MsgsPerOp);
    let mut tested: Vec<Tested> = pairs(baseline, other)
        .into_iter()
        .filter_map(|(before, after)| {
            compare_metric(before, after, metric, &options)
                .into_iter()
                .next()
        })
        .collect();
    holm_correct(tested.iter_mut());
    tested
        .into_iter()
        .filter_map(|Tested { mut difference, .. }| {
            difference.conclude(threshold);
            Some(BytesChange {
                means: difference.means?,
                relative: difference.relative,
                interval: difference.interval(),
                p: difference.p,
                conclusion: difference.conclusion,
                series: difference.series,
            })
        })
        .collect()
}
