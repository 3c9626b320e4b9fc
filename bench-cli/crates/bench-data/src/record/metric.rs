//! The one table of metrics. Tables, `summary.csv`, `benchmark.json` and `--fail-if` all iterate over it.

use bench_harness::settings::WorkloadKind;
use bench_runner::options::durations::milliseconds;

use super::columns::{self, Column};
use super::{Quantile, RunRecord};
use crate::stats::median::Spread;

/// A quantity that is measured in each run. Lower is better, and latencies are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Metric {
    /// Messages between nodes per operation.
    MsgsPerOp,
    /// The median latency.
    P50,
    /// The median latency in the steady state of a run. Only its fitted line matters, so it is not among [`Metric::ALL`].
    SteadyP50,
    P95,
    P99,
    /// The maximum latency.
    Max,
    /// The size of the messages between nodes, per operation.
    BytesPerOp,
    /// The largest share of the messages that one node sends or receives.
    BusiestShare,
}

/// What the table says about one metric.
struct Definition {
    label: &'static str,
    noun: &'static str,
    unit: &'static str,
    decimals: usize,
    resolution: f64,
    /// The column of `sweep.csv` in a workload with stable latencies, and in any other.
    columns: [&'static str; 2],
    value: fn(&RunRecord) -> Option<f64>,
}

macro_rules! latency {
    ($quantile:ident, $label:literal, $name:literal) => {
        Definition {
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

impl From<Quantile> for Metric {
    fn from(quantile: Quantile) -> Metric {
        match quantile {
            Quantile::P50 => Metric::P50,
            Quantile::P95 => Metric::P95,
            Quantile::P99 => Metric::P99,
            Quantile::Max => Metric::Max,
        }
    }
}

impl Metric {
    /// The metrics of tables and gates, in the order of their columns.
    pub const ALL: [Metric; 7] = [
        Metric::MsgsPerOp,
        Metric::P50,
        Metric::P95,
        Metric::P99,
        Metric::Max,
        Metric::BytesPerOp,
        Metric::BusiestShare,
    ];

    /// The metrics that are predicted for the next run, and compared between sweeps.
    pub const PREDICTED: [Metric; 4] = [Metric::MsgsPerOp, Metric::P50, Metric::P95, Metric::Max];

    /// The metrics that a challenge limits.
    pub const LIMITED: [Metric; 3] = [Metric::MsgsPerOp, Metric::P50, Metric::Max];

    /// The metrics to which lines are fitted.
    pub const LATENCIES: [Metric; 5] = [
        Metric::P50,
        Metric::SteadyP50,
        Metric::P95,
        Metric::P99,
        Metric::Max,
    ];

    const fn definition(self) -> &'static Definition {
        match self {
            Metric::MsgsPerOp => &Definition {
                label: "msgs/op",
                noun: "msgs/op",
                unit: "",
                decimals: 2,
                resolution: 0.0,
                columns: ["msgs_per_op"; 2],
                value: RunRecord::msgs_per_op,
            },
            Metric::P50 => &latency!(P50, "median", "p50"),
            Metric::SteadyP50 => &Definition {
                label: "steady-state median",
                noun: "steady-state median latency",
                unit: "ms",
                decimals: 0,
                resolution: 1.0,
                columns: ["steady_p50_ms"; 2],
                value: |record| record.steady_median().map(milliseconds),
            },
            Metric::P95 => &latency!(P95, "p95", "p95"),
            Metric::P99 => &latency!(P99, "p99", "p99"),
            Metric::Max => &latency!(Max, "max", "max"),
            Metric::BytesPerOp => &Definition {
                label: "bytes/op",
                noun: "bytes/op",
                unit: "",
                decimals: 0,
                resolution: 0.0,
                columns: ["bytes_per_op"; 2],
                value: RunRecord::bytes_per_op,
            },
            Metric::BusiestShare => &Definition {
                label: "busiest",
                noun: "share of the busiest node",
                unit: "",
                decimals: 2,
                resolution: 0.0,
                columns: ["busiest_share"; 2],
                value: RunRecord::busiest_share,
            },
        }
    }

    /// Returns the heading in tables, which `--fail-if` accepts too.
    pub const fn label(self) -> &'static str {
        self.definition().label
    }

    /// Returns the name used in sentences.
    pub const fn noun(self) -> &'static str {
        self.definition().noun
    }

    /// Returns the unit, which is empty for a ratio.
    pub const fn unit(self) -> &'static str {
        self.definition().unit
    }

    /// Returns the number of decimal places to display.
    pub const fn decimals(self) -> usize {
        self.definition().decimals
    }

    /// Returns the step to which values are rounded. Maelstrom reports latencies in whole milliseconds.
    pub const fn resolution(self) -> f64 {
        self.definition().resolution
    }

    /// Returns whether Maelstrom's results have the metric. The others need a record of the run.
    pub fn is_maelstroms(self) -> bool {
        !matches!(
            self,
            Metric::SteadyP50 | Metric::BytesPerOp | Metric::BusiestShare
        )
    }

    /// Returns whether the metric is a latency, as opposed to a cost.
    pub fn is_latency(self) -> bool {
        self.unit() == "ms"
    }

    /// Returns the quantile that a latency is, or `None` for a cost.
    pub const fn quantile(self) -> Option<Quantile> {
        match self {
            Metric::P50 | Metric::SteadyP50 => Some(Quantile::P50),
            Metric::P95 => Some(Quantile::P95),
            Metric::P99 => Some(Quantile::P99),
            Metric::Max => Some(Quantile::Max),
            Metric::MsgsPerOp | Metric::BytesPerOp | Metric::BusiestShare => None,
        }
    }

    /// Finds the metric with this heading, in any letter case.
    pub fn from_label(label: &str) -> Option<Metric> {
        Metric::ALL
            .into_iter()
            .find(|metric| metric.label().eq_ignore_ascii_case(label))
    }

    /// Returns the column of `sweep.csv` that holds the metric in runs of `workload`.
    pub fn column(self, workload: WorkloadKind) -> &'static Column {
        let name = self.definition().columns[usize::from(!workload.has_stable_latencies())];
        columns::all()
            .iter()
            .find(|column| column.name == name)
            .expect("every metric has a column")
    }

    /// Returns the metric's value in `record`, or `None` if the run is not ok or lacks the metric.
    pub fn of(self, record: &RunRecord) -> Option<f64> {
        (self.definition().value)(record).filter(|_| record.is_ok())
    }

    /// Returns the median and the range over those of `runs` that have a value.
    pub fn spread<'a>(self, runs: impl IntoIterator<Item = &'a RunRecord>) -> Option<Spread> {
        Spread::of(runs.into_iter().filter_map(|run| self.of(run)))
    }

    /// Formats a value with its unit.
    pub fn show(self, value: f64) -> String {
        format!("{value:.*} {}", self.decimals(), self.unit())
            .trim_end()
            .to_owned()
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
            for metric in Metric::ALL {
                let cell = match metric.column(workload).cell(&record) {
                    Cell::Count(count) => count as f64,
                    Cell::Number(number) => number,
                    other => panic!("{other:?}"),
                };
                assert_eq!(
                    metric.of(&record),
                    Some(cell),
                    "{} in {workload}",
                    metric.label()
                );
            }
        }
    }
}
