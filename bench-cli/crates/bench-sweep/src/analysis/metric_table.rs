//! The one table of metrics. Tables, `summary.csv`, `benchmark.json` and `--fail-if` all iterate over it.

use bench_harness::settings::WorkloadKind;
use bench_runner::options::durations::milliseconds;

use crate::record::columns::{self, Column};
use crate::record::{Quantile, RunRecord};
use crate::stats::median::Spread;

/// A quantity that is measured in each run. Lower is better.
#[derive(Debug)]
pub struct MetricDef {
    /// The heading in tables, which `--fail-if` accepts too.
    pub label: &'static str,
    /// The name in sentences.
    pub noun: &'static str,
    /// Empty for a ratio.
    pub unit: &'static str,
    /// The number of decimal places to display.
    pub decimals: usize,
    /// The step to which values are rounded. Maelstrom reports latencies in whole milliseconds.
    pub resolution: f64,
    /// The column of `sweep.csv` in a workload with stable latencies, and in any other.
    columns: [&'static str; 2],
    value: fn(&RunRecord) -> Option<f64>,
}

macro_rules! latency {
    ($quantile:ident, $label:literal, $name:literal) => {
        MetricDef {
            label: $label,
            noun: concat!($label, " latency"),
            unit: "ms",
            decimals: 0,
            resolution: 1.0,
            columns: [
                concat!("stable_", $name, "_ms"),
                concat!("op_", $name, "_ms"),
            ],
            value: |record| record.latency(Quantile::$quantile).map(milliseconds),
        }
    };
}

impl PartialEq for MetricDef {
    fn eq(&self, other: &MetricDef) -> bool {
        self.label == other.label
    }
}

impl Eq for MetricDef {}

impl MetricDef {
    pub const MSGS_PER_OP: &MetricDef = &MetricDef {
        label: "msgs/op",
        noun: "msgs/op",
        unit: "",
        decimals: 2,
        resolution: 0.0,
        columns: ["msgs_per_op"; 2],
        value: RunRecord::msgs_per_op,
    };
    pub const MEDIAN: &MetricDef = &latency!(P50, "median", "p50");
    pub const P95: &MetricDef = &latency!(P95, "p95", "p95");
    pub const P99: &MetricDef = &latency!(P99, "p99", "p99");
    pub const MAX: &MetricDef = &latency!(Max, "max", "max");

    pub const BYTES_PER_OP: &MetricDef = &MetricDef {
        label: "bytes/op",
        noun: "bytes/op",
        unit: "",
        decimals: 0,
        resolution: 0.0,
        columns: ["bytes_per_op"; 2],
        value: RunRecord::bytes_per_op,
    };
    pub const BUSIEST_SHARE: &MetricDef = &MetricDef {
        label: "busiest",
        noun: "share of the busiest node",
        unit: "",
        decimals: 2,
        resolution: 0.0,
        columns: ["busiest_share"; 2],
        value: RunRecord::busiest_share,
    };

    /// Every metric, in the order of table columns.
    pub const ALL: &[&MetricDef] = &[
        Self::MSGS_PER_OP,
        Self::MEDIAN,
        Self::P95,
        Self::P99,
        Self::MAX,
        Self::BYTES_PER_OP,
        Self::BUSIEST_SHARE,
    ];

    /// Returns whether Maelstrom's results have the metric. The others need a record of the messages.
    pub fn is_maelstroms(&self) -> bool {
        ![Self::BYTES_PER_OP, Self::BUSIEST_SHARE].contains(&self)
    }

    /// Returns whether the metric is a latency, as opposed to a cost.
    pub fn is_latency(&self) -> bool {
        self.unit == "ms"
    }

    /// Finds the metric with this heading, in any letter case.
    pub fn from_label(label: &str) -> Option<&'static MetricDef> {
        MetricDef::ALL
            .iter()
            .copied()
            .find(|metric| metric.label.eq_ignore_ascii_case(label))
    }

    /// Returns the column of `sweep.csv` that holds the metric in runs of `workload`.
    pub fn column(&self, workload: WorkloadKind) -> &'static Column {
        let name = self.columns[usize::from(!workload.has_stable_latencies())];
        columns::all()
            .iter()
            .find(|column| column.name == name)
            .expect("every metric has a column")
    }

    /// Returns the metric's value in `record`, or `None` if the run is not ok or lacks the metric.
    pub fn of(&self, record: &RunRecord) -> Option<f64> {
        (self.value)(record).filter(|_| record.is_ok())
    }

    /// Returns the median and the range over those of `runs` that have a value.
    pub fn spread<'a>(&self, runs: impl IntoIterator<Item = &'a RunRecord>) -> Option<Spread> {
        Spread::of(runs.into_iter().filter_map(|run| self.of(run)))
    }

    /// Formats a value with its unit.
    pub fn show(&self, value: f64) -> String {
        format!("{value:.*} {}", self.decimals, self.unit)
            .trim_end()
            .to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::with_bytes;
    use crate::record::columns::Cell;

    #[test]
    fn a_metric_is_what_its_column_holds_in_every_workload() {
        for &workload in WorkloadKind::ALL.iter() {
            let record =
                with_bytes(100, 1, 238.0).with(|record| record.run.settings.workload = workload);
            for metric in MetricDef::ALL {
                let cell = match metric.column(workload).cell(&record) {
                    Cell::Count(count) => count as f64,
                    Cell::Number(number) => number,
                    other => panic!("{other:?}"),
                };
                assert_eq!(
                    metric.of(&record),
                    Some(cell),
                    "{} in {workload}",
                    metric.label
                );
            }
        }
    }
}
