//! The metrics that `plot --y` chooses.

use bench_analysis::conclusions::Curve;
use bench_data::record::Metric;

use crate::sentences::equation;

/// A set of metrics, or the usual ones of each figure and table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetricSelection(Option<[bool; Metric::EVERY.len()]>);

impl MetricSelection {
    pub(super) const USUAL: MetricSelection = MetricSelection(None);

    /// Creates the set of the `chosen` metrics. Without any, it stands for the usual ones.
    pub fn new(chosen: &[Metric]) -> MetricSelection {
        if chosen.is_empty() {
            return MetricSelection::USUAL;
        }
        MetricSelection(Some(Metric::EVERY.map(|metric| chosen.contains(&metric))))
    }

    /// Parses one item of `--y`.
    pub fn parse_item(text: &str) -> Result<Metric, String> {
        Metric::from_name(text).ok_or_else(|| {
            let words = Metric::EVERY.map(Metric::word).join(", ");
            format!("{:?} is no metric; choose from {words}", text.trim())
        })
    }

    /// Returns `None` unless the user has chosen any.
    pub(crate) fn chosen(self) -> Option<Vec<Metric>> {
        let choices = Metric::EVERY.into_iter().zip(self.0?);
        let chosen = choices.filter(|(_, is_chosen)| *is_chosen);
        Some(chosen.map(|(metric, _)| metric).collect())
    }

    /// Returns the latencies among the [chosen](MetricSelection::chosen) metrics.
    pub(crate) fn chosen_latencies(self) -> Option<Vec<Metric>> {
        let mut chosen = self.chosen()?;
        chosen.retain(|metric| metric.is_latency());
        Some(chosen)
    }

    /// Returns the metrics other than latencies that a figure shows beside those, each in a chart of its own.
    pub(crate) fn costs(self) -> Vec<Metric> {
        let mut costs = self.chosen().unwrap_or_else(|| vec![Metric::MsgsPerOp]);
        costs.retain(|metric| !metric.is_latency());
        costs
    }

    /// Returns whether a figure or a table that usually has `metric` shows it.
    pub(crate) fn allows(self, metric: Metric) -> bool {
        self.chosen().is_none_or(|chosen| chosen.contains(&metric))
    }

    pub(crate) fn has_latency(self) -> bool {
        Metric::LATENCIES
            .into_iter()
            .any(|metric| self.allows(metric))
    }

    /// Returns whether Maelstrom's median or that of the steady state is shown.
    pub(crate) fn has_median(self) -> bool {
        self.allows(Metric::P50) || self.allows(Metric::SteadyP50)
    }

    pub(crate) fn has_messages(self) -> bool {
        self.allows(Metric::MsgsPerOp)
    }

    /// Returns the latencies of `curve` whose lines are shown, in ascending order.
    pub(crate) fn latencies(self, curve: &Curve<'_>) -> Vec<Metric> {
        match self.chosen() {
            Some(chosen) => measured_latencies(curve, &chosen),
            None => with_steady_state(curve, &equation::main_latencies(curve.series())),
        }
    }

    /// Unless the user has chosen, takes one latency for all `curves`: the steady state if each that has a line has one,
    /// and else the first with a line, which is usually the median.
    pub(crate) fn or_one_slope<'c>(
        self,
        curves: impl IntoIterator<Item = &'c Curve<'c>>,
    ) -> MetricSelection {
        let mut fitted = Vec::from_iter(curves);
        fitted.retain(|curve| curve.lines().next().is_some());
        let first = fitted
            .iter()
            .filter_map(|curve| Some(Metric::from(curve.lines().next()?.0)))
            .min();
        match first {
            Some(_) if self.chosen().is_some() => self,
            Some(_) if fitted.iter().all(|curve| curve.steady_fit().is_some()) => {
                MetricSelection::new(&[Metric::SteadyP50])
            }
            Some(latency) => MetricSelection::new(&[latency]),
            None => self,
        }
    }
}

/// Returns the latencies among `wanted` that `curve` has. The steady state joins the median if its slope is another.
pub(crate) fn with_steady_state(curve: &Curve<'_>, wanted: &[Metric]) -> Vec<Metric> {
    let mut wanted = wanted.to_vec();
    if wanted.contains(&Metric::P50) && curve.shown_steady_fit().is_some() {
        wanted.push(Metric::SteadyP50);
    }
    measured_latencies(curve, &wanted)
}

/// Returns the latencies among `wanted` that `curve` has, in ascending order.
fn measured_latencies(curve: &Curve<'_>, wanted: &[Metric]) -> Vec<Metric> {
    let mut latencies = Metric::LATENCIES.to_vec();
    latencies.retain(|metric| wanted.contains(metric));
    latencies.retain(|metric| {
        metric
            .quantile()
            .is_none_or(|quantile| !curve.series().lacks(quantile))
    });
    latencies
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_names_of_metrics_in_any_order_and_case() {
        let items = ["msgs", " Median"].map(|item| MetricSelection::parse_item(item).unwrap());
        let metrics = MetricSelection::new(&items);
        assert_eq!(metrics.chosen().unwrap(), [Metric::MsgsPerOp, Metric::P50]);
        assert!(!metrics.allows(Metric::Max) && MetricSelection::USUAL.allows(Metric::Max));

        let error = MetricSelection::parse_item("mean").unwrap_err();
        assert!(
            error.contains("\"mean\"") && error.contains("p99"),
            "{error}"
        );
    }
}
