//! The one table of metrics. Tables, fits, figures, `summary.csv`, `benchmark.json`, `--y` and `--fail-if` all use it.

use bench_evidence::options::durations::milliseconds;
use bench_harness::settings::WorkloadKind;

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
    /// The number of hops that the typical value makes. It stands beside the slopes, so it is not among [`Metric::ALL`].
    Hops,
}

/// How a metric depends on the batch timeout, which decides what is fitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// `slope · timeout + intercept`.
    Linear,
    /// `slope / timeout + intercept`, as for a cost that each batch has once.
    Inverse,
}

/// What the table says about one metric.
struct Definition {
    label: &'static str,
    noun: &'static str,
    /// The name in tables that have a row for each metric.
    key: &'static str,
    /// The words for `--y`, beside the label and the column. `--help` shows the first.
    aliases: &'static [&'static str],
    axis_title: &'static str,
    unit: &'static str,
    decimals: usize,
    resolution: f64,
    shape: Shape,
    quantile: Option<Quantile>,
    /// Whether Maelstrom's results have the metric.
    is_maelstroms: bool,
    /// The column of `sweep.csv` in a workload with stable latencies, and in any other. That of the hops is in `routes.csv`.
    columns: [&'static str; 2],
    value: fn(&RunRecord) -> Option<f64>,
}

/// What the definitions of the costs share.
const COST: Definition = Definition {
    label: "",
    noun: "",
    key: "",
    aliases: &[],
    axis_title: "",
    unit: "",
    decimals: 2,
    resolution: 0.0,
    shape: Shape::Inverse,
    quantile: None,
    is_maelstroms: false,
    columns: [""; 2],
    value: |_| None,
};

macro_rules! latency {
    ($quantile:ident, $label:literal, $name:literal, $title:literal) => {
        Definition {
            label: $label,
            noun: concat!($label, " latency"),
            key: concat!($name, "_ms"),
            aliases: &[$label, $name],
            axis_title: concat!($title, " (ms)"),
            unit: "ms",
            decimals: 0,
            resolution: 1.0,
            shape: Shape::Linear,
            quantile: Some(Quantile::$quantile),
            is_maelstroms: true,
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
    /// Every metric, in the order of the enum. Each can be plotted and fitted.
    pub const EVERY: [Metric; 9] = [
        Metric::MsgsPerOp,
        Metric::P50,
        Metric::SteadyP50,
        Metric::P95,
        Metric::P99,
        Metric::Max,
        Metric::BytesPerOp,
        Metric::BusiestShare,
        Metric::Hops,
    ];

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

    /// The metrics whose lines figures draw and `fits.csv` lists.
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
                key: "msgs_op",
                aliases: &["msgs", "messages", "messages_per_op"],
                axis_title: "msgs/op (messages per operation)",
                is_maelstroms: true,
                columns: ["msgs_per_op"; 2],
                value: RunRecord::msgs_per_op,
                ..COST
            },
            Metric::P50 => &latency!(P50, "median", "p50", "median latency"),
            Metric::SteadyP50 => &Definition {
                label: "steady-state median",
                noun: "steady-state median latency",
                key: "steady_p50_ms",
                aliases: &["steady", "steady_state", "steady_p50"],
                is_maelstroms: false,
                columns: ["steady_p50_ms"; 2],
                value: |record| record.steady_median().map(milliseconds),
                ..latency!(P50, "", "", "steady-state median")
            },
            Metric::P95 => &latency!(P95, "p95", "p95", "95th percentile"),
            Metric::P99 => &latency!(P99, "p99", "p99", "99th percentile"),
            Metric::Max => &latency!(Max, "max", "max", "max latency"),
            Metric::BytesPerOp => &Definition {
                label: "bytes/op",
                noun: "bytes/op",
                key: "bytes_op",
                aliases: &["bytes"],
                axis_title: "bytes/op (between nodes)",
                decimals: 0,
                columns: ["bytes_per_op"; 2],
                value: RunRecord::bytes_per_op,
                ..COST
            },
            Metric::BusiestShare => &Definition {
                label: "busiest",
                noun: "share of the busiest node",
                key: "busiest_share",
                aliases: &["busiest"],
                axis_title: "share of the busiest node",
                shape: Shape::Linear,
                columns: ["busiest_share"; 2],
                value: RunRecord::busiest_share,
                ..COST
            },
            Metric::Hops => &Definition {
                label: "hops",
                noun: "hops",
                key: "hops",
                aliases: &["hops"],
                axis_title: "hops of a typical value",
                decimals: 0,
                shape: Shape::Linear,
                columns: ["hops"; 2],
                value: |record| Some(record.undisturbed_routes()?.median.hops.into()),
                ..COST
            },
        }
    }

    /// Returns the name in tables that have a row for each metric, such as `p50_ms`.
    pub const fn key(self) -> &'static str {
        self.definition().key
    }

    /// Returns the word for `--y`.
    pub const fn word(self) -> &'static str {
        self.definition().aliases[0]
    }

    pub const fn axis_title(self) -> &'static str {
        self.definition().axis_title
    }

    pub const fn shape(self) -> Shape {
        self.definition().shape
    }

    /// Finds the metric with this label, word or column, in any letter case.
    pub fn from_name(name: &str) -> Option<Metric> {
        let name = name.trim().to_lowercase();
        let word = name.replace('-', "_");
        Metric::EVERY.into_iter().find(|metric| {
            let known = metric.definition();
            known.label == name || known.aliases.contains(&&*word) || known.columns[0] == word
        })
    }

    /// Returns the heading in tables.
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
        self.definition().is_maelstroms
    }

    /// Returns whether the metric is a latency, as opposed to a cost.
    pub fn is_latency(self) -> bool {
        self.unit() == "ms"
    }

    /// Returns the quantile that a latency is, or `None` for a cost.
    pub const fn quantile(self) -> Option<Quantile> {
        self.definition().quantile
    }

    /// Returns the column of `sweep.csv` that holds the metric in runs of `workload`.
    ///
    /// # Panics
    /// For [`Metric::Hops`], which is in `routes.csv`.
    pub fn column(self, workload: WorkloadKind) -> &'static Column {
        let name = self.definition().columns[usize::from(!workload.has_stable_latencies())];
        columns::all()
            .iter()
            .find(|column| column.name == name)
            .expect("every metric has a column")
    }

    /// Returns the metric's value in `record`, or `None` if the run is not ok or lacks the metric.
    pub fn of(self, record: &RunRecord) -> Option<f64> {
        if !record.is_ok() {
            return None;
        }
        (self.definition().value)(record)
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
