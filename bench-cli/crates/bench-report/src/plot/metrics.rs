//! The metrics that `plot --y` chooses.

use std::str::FromStr;

use bench_analysis::Series;
use bench_data::record::{Metric, Quantile};

use crate::sentences::equation;

/// Each metric that can be chosen, with the spellings that are understood beside its label and its column.
const CHOICES: [(Metric, &[&str]); 5] = [
    (Metric::P50, &["p50", "stable_p50_ms"]),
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

    /// Returns `None` unless the user has chosen any.
    pub(crate) fn chosen(self) -> Option<Vec<Metric>> {
        let choices = CHOICES.iter().zip(self.0?);
        let chosen = choices.filter(|(_, is_chosen)| *is_chosen);
        Some(chosen.map(|((metric, _), _)| *metric).collect())
    }

    /// Returns whether a figure or a table that usually has `metric` shows it.
    pub(crate) fn allows(self, metric: Metric) -> bool {
        self.chosen().is_none_or(|chosen| chosen.contains(&metric))
    }

    pub(crate) fn has_latency(self) -> bool {
        (Quantile::ALL.into_iter()).any(|quantile| self.allows(of(quantile)))
    }

    pub(crate) fn has_messages(self) -> bool {
        self.allows(Metric::MsgsPerOp)
    }

    /// Returns the latencies of `series` whose lines are shown, in ascending order.
    pub(crate) fn quantiles(self, series: &Series<'_>) -> Vec<Quantile> {
        if self == Metrics::USUAL {
            return equation::main_quantiles(series);
        }
        let mut quantiles = Quantile::ALL.to_vec();
        quantiles.retain(|&quantile| self.allows(of(quantile)) && !series.lacks(quantile));
        quantiles
    }
}

pub(crate) fn of(quantile: Quantile) -> Metric {
    match quantile {
        Quantile::P50 => Metric::P50,
        Quantile::P95 => Metric::P95,
        Quantile::P99 => Metric::P99,
        Quantile::Max => Metric::Max,
    }
}

impl FromStr for Metrics {
    type Err = String;

    fn from_str(list: &str) -> Result<Metrics, String> {
        let mut is_chosen = [false; CHOICES.len()];
        for name in list.split(',').map(|name| name.trim().to_lowercase()) {
            let index = CHOICES
                .iter()
                .position(|(metric, aliases)| {
                    metric.label() == name || aliases.contains(&&*name.replace('-', "_"))
                })
                .ok_or_else(|| {
                    format!("{name:?} is no metric; choose from median, p95, p99, max and msgs")
                })?;
            is_chosen[index] = true;
        }
        Ok(Metrics(Some(is_chosen)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_names_of_metrics_in_any_order_and_case() {
        let metrics: Metrics = "msgs, Median".parse().unwrap();
        assert_eq!(metrics.chosen().unwrap(), [Metric::P50, Metric::MsgsPerOp]);
        assert!(!metrics.allows(Metric::Max) && Metrics::USUAL.allows(Metric::Max));

        let error = "median,mean".parse::<Metrics>().unwrap_err();
        assert!(
            error.contains("\"mean\"") && error.contains("p99"),
            "{error}"
        );
    }
}
