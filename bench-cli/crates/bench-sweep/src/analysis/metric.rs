//! The metrics that are predicted, compared and limited: a selection from [`MetricDef::ALL`].

use super::metric_table::MetricDef;
use crate::record::RunRecord;

/// A quantity that is measured in each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Metric {
    /// Messages between nodes per operation.
    MsgsPerOp,
    /// The median stable latency, in milliseconds.
    P50,
    /// The 95th percentile of the stable latency, in milliseconds.
    P95,
    /// The maximum stable latency, in milliseconds.
    Max,
}

impl Metric {
    /// Every metric, in the order of table columns.
    pub const ALL: [Metric; 4] = [Metric::MsgsPerOp, Metric::P50, Metric::P95, Metric::Max];

    /// The metrics that [`Limits`](crate::spec::Limits) can constrain.
    pub const LIMITED: [Metric; 3] = [Metric::MsgsPerOp, Metric::P50, Metric::Max];

    /// Returns the metric's entry in the table.
    pub const fn def(self) -> &'static MetricDef {
        match self {
            Metric::MsgsPerOp => MetricDef::MSGS_PER_OP,
            Metric::P50 => MetricDef::MEDIAN,
            Metric::P95 => MetricDef::P95,
            Metric::Max => MetricDef::MAX,
        }
    }

    /// Returns the short name used in tables.
    pub const fn label(self) -> &'static str {
        self.def().label
    }

    /// Returns the name used in sentences.
    pub const fn noun(self) -> &'static str {
        self.def().noun
    }

    /// Returns the metric's value in `record`, or `None` if the run is not ok or lacks the metric.
    pub fn of(self, record: &RunRecord) -> Option<f64> {
        self.def().of(record)
    }

    /// Returns the step to which values are rounded. Maelstrom reports latencies in whole milliseconds.
    pub const fn resolution(self) -> f64 {
        self.def().resolution
    }

    /// Returns ln(`value` + resolution), for tests that assume noise proportional to the value. Adding the
    /// resolution keeps a latency of 0 finite. Returns `None` for 0 messages per operation.
    pub fn logarithm(self, value: f64) -> Option<f64> {
        Some((value + self.resolution()).ln()).filter(|logarithm| logarithm.is_finite())
    }

    /// Replaces 0 with half of the last displayed digit, so that `value` is safe to use in a ratio.
    pub fn above_zero(self, value: f64) -> f64 {
        if value > 0.0 {
            value
        } else {
            0.5 / 10_f64.powi(self.decimals() as i32)
        }
    }

    /// Returns the number of decimal places to display.
    pub const fn decimals(self) -> usize {
        self.def().decimals
    }

    /// Formats a value of this metric. Latencies get the suffix `ms`.
    pub fn show(self, value: f64) -> String {
        self.def().show(value)
    }
}

impl From<Metric> for &'static MetricDef {
    fn from(metric: Metric) -> &'static MetricDef {
        metric.def()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::examples::example;
    use crate::record::Status;
    use crate::spec::Limits;

    #[test]
    fn every_limit_counts_and_is_exclusive() {
        let ms = Duration::from_millis;
        let [latency, efficiency] = Limits::challenges();
        let record = example(100, 1).with(|record| {
            record.metrics_mut().msgs_per_op = Some(19.9);
            (record.stable_mut().p50, record.stable_mut().max) = (ms(399), ms(599));
        });
        assert!(latency.are_met_by(&record) && efficiency.are_met_by(&record));
        let with = |change: fn(&mut RunRecord)| record.clone().with(change);
        let at_3d = [
            with(|record| record.metrics_mut().msgs_per_op = Some(30.0)),
            with(|record| record.stable_mut().p50 = Duration::from_millis(400)),
            with(|record| record.stable_mut().max = Duration::from_millis(600)),
            with(|record| record.measured.status = Status::Unknown),
            with(|record| record.metrics_mut().msgs_per_op = None),
        ];
        assert!(at_3d.iter().all(|record| !latency.are_met_by(record)));
        let slower = record.with(|record| {
            (record.stable_mut().p50, record.stable_mut().max) = (ms(999), ms(1999));
        });
        assert!(efficiency.are_met_by(&slower) && !latency.are_met_by(&slower));
    }
}
