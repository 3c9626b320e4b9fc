//! The warning that a few very slow runs distort a fitted line.

use bench_data::record::Quantile;
use bench_data::spec::names::first_names;
use bench_evidence::options::durations::milliseconds;

use super::{Subject, Warning};
use crate::curve::Curve;
use crate::fit::Fit;
use crate::series::Series;

/// A slow run is often an outlier in several quantiles. Those that have limits are reported first.
const QUANTILES: [Quantile; 4] = [Quantile::Max, Quantile::P50, Quantile::P99, Quantile::P95];
const MAX_NAMED_RUNS: usize = 3;

impl Warning {
    /// Warns about the outliers of each series, for outputs that print no other warnings about lines.
    pub fn outliers(curves: &[Curve<'_>]) -> Vec<Warning> {
        curves
            .iter()
            .flat_map(|curve| Warning::outliers_in(curve))
            .collect()
    }

    /// Warns about each line that has an outlier which no earlier warning has named.
    pub(super) fn outliers_in(curve: &Curve<'_>) -> Vec<Warning> {
        let series = curve.series();
        let mut warnings = Vec::new();
        let mut named = Vec::new();
        for quantile in QUANTILES {
            let Ok(fit) = curve.fit(quantile) else {
                continue;
            };
            let Some(robust_slope) = fit.slope_without_outliers() else {
                continue;
            };
            let runs = slow_runs(series, quantile, fit);
            if runs.iter().all(|(name, _)| named.contains(name)) {
                continue;
            }

            warnings.push(Warning {
                // Short outputs leave out the warnings of `Subject::Fit`.
                subject: Subject::Latency,
                text: format!(
                    "{}: {} in the fit, whose slope is {:.2}; the robust slope of the other runs is {robust_slope:.2}",
                    series.name,
                    describe(quantile, &runs),
                    fit.line.slope
                ),
            });
            named.extend(runs.into_iter().map(|(name, _)| name));
        }
        warnings
    }
}

/// Returns the name and the latency in milliseconds of each outlier that is part of `fit`, the slowest first.
fn slow_runs(series: &Series<'_>, quantile: Quantile, fit: &Fit) -> Vec<(String, f64)> {
    let mut runs = Vec::new();
    for (point, record) in series.runs(|record| record.latency(quantile).map(milliseconds)) {
        if fit.outliers().contains(&point) && fit.range().contains(&point.0) {
            let value = series.axis.label(&record.run);
            runs.push((format!("run {} at {value}", record.run.repetition), point.1));
        }
    }
    runs.sort_by(|a, b| b.1.total_cmp(&a.1));
    runs
}

fn describe(quantile: Quantile, runs: &[(String, f64)]) -> String {
    let label = quantile.label();
    if let [(name, ms)] = runs {
        return format!("{name} is an outlier, with a {label} latency of {ms:.0} ms. It stays");
    }

    let listed: Vec<String> = runs
        .iter()
        .map(|(name, ms)| format!("{ms:.0} ms in {name}"))
        .collect();
    format!(
        "the {label} latency has outliers: {}. They stay",
        first_names(&listed, MAX_NAMED_RUNS)
    )
}
