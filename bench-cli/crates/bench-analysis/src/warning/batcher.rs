//! Warns of a node that sends again what still waits in its batcher.

use bench_data::record::Metric;

use super::{Subject, Warning};
use crate::Series;

/// A batcher changes no body, and longer timeouts need fewer envelopes. So bytes grow only if the node writes more.
const MIN_GROWTH: f64 = 1.5;

impl Warning {
    pub(super) fn retries_behind_batcher(series: &Series<'_>) -> Option<Warning> {
        if !series.records.first()?.run.has_batcher()
            || series.axis != bench_data::spec::Parameter::BatchTimeout
        {
            return None;
        }
        let mut fewest = f64::INFINITY;
        for point in series.by_x() {
            let Some(bytes) = Metric::BytesPerOp.spread(series.at(point.x)) else {
                continue;
            };
            if bytes.min > MIN_GROWTH * fewest {
                let text = format!(
                    "from {} on, the node retries because its replies wait ({:.0} bytes/op instead of {fewest:.0}). That \
                     is its retry timeout, not the cost of batching",
                    point.label, bytes.median
                );
                return Some(Warning {
                    subject: Subject::Latency,
                    text,
                });
            }
            fewest = fewest.min(bytes.median);
        }
        None
    }
}
