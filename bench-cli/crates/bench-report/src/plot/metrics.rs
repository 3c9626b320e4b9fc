//! The metrics that `plot --y` chooses.

use bench_analysis::conclusions::Curve;
use bench_data::record::Metric;

use crate::sentences::equation;

/// Each metric that can be chosen, with the spellings that are understood beside its label.
const CHOICES: [(Metric, &[&str]); 6] = [
    (Metric::P50, &["p50", "stable_p50_ms"]),
    (
        Metric::SteadyP50,
        &["steady", "steady_state", "steady_p50", "steady_p50_ms"],
    ),
    (Metric::P95, &["stable_p95_ms"]),
    (Metric::P99, &["stable_p99_ms"]),
    (Metric::Max, &["stable_max_ms"]),
    (
        Metric::MsgsPerOp,
        &["msgs", "messages", "msgs_per_op", "messages_per_op"],
    ),
];

/// A set of metrics, or the usual ones of each figure and table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Metrics(Option<[bool; CHOICES.len()]>);

impl Metrics {
    pub(super) const USUAL: Metrics = Metrics(None);

    /// Creates the set of the `chosen` metrics. Without any, it stands for the usual ones.
    pub fn new(chosen: &[Metric]) -> Metrics {
        if chosen.is_empty() {
            return Metrics::USUAL;
        }
        Metrics(Some(CHOICES.map(|(metric, _)| chosen.contains(&metric))))
    }

    /// Parses one item of `--y`.
    pub fn parse_item(text: &str) -> Result<Metric, String> {
        let name = text.trim().to_lowercase();
        let choice = CHOICES.iter().find(|(metric, aliases)| {
            metric.label() == name || aliases.contains(&&*name.replace('-', "_"))
        });
        choice.map(|(metric, _)| *metric).ok_or_else(|| {
            format!("{name:?} is no metric; choose from median, steady, p95, p99, max and msgs")
        })
    }

    /// Returns `None` unless the user has chosen any.
    pub(crate) fn chosen(self) -> Option<Vec<Metric>> {
        let choices = CHOICES.iter().zip(self.0?);
        let chosen = choices.filter(|(_, is_chosen)| *is_chosen);
        Some(chosen.map(|((metric, _), _)| *metric).collect())
    }

    /// Returns the latencies among the [chosen](Metrics::chosen) metrics.
    pub(crate) fn chosen_latencies(self) -> Option<Vec<Metric>> {
        let mut chosen = self.chosen()?;
        chosen.retain(|metric| metric.is_latency());
        Some(chosen)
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
        let usual = || equation::main_latencies(curve.series());
        with_steady_state(curve, &self.chosen().unwrap_or_else(usual))
    }
}

/// Returns the latencies among `wanted` that `curve` has. The steady state joins the median if its slope is another.
pub(crate) fn with_steady_state(curve: &Curve<'_>, wanted: &[Metric]) -> Vec<Metric> {
    let adds_steady_state = wanted.contains(&Metric::P50) && curve.shown_steady_fit().is_some();
    let mut latencies = Metric::LATENCIES.to_vec();
    latencies.retain(|metric| {
        wanted.contains(metric) || *metric == Metric::SteadyP50 && adds_steady_state
    });
    latencies.retain(|metric| {
        metric
            .quantile()
            .is_some_and(|quantile| !curve.series().lacks(quantile))
    });
    latencies
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_names_of_metrics_in_any_order_and_case() {
        let items = ["msgs", " Median"].map(|item| Metrics::parse_item(item).unwrap());
        let metrics = Metrics::new(&items);
        assert_eq!(metrics.chosen().unwrap(), [Metric::P50, Metric::MsgsPerOp]);
        assert!(!metrics.allows(Metric::Max) && Metrics::USUAL.allows(Metric::Max));

        let error = Metrics::parse_item("mean").unwrap_err();
        assert!(
            error.contains("\"mean\"") && error.contains("p99"),
            "{error}"
        );
    }
}
