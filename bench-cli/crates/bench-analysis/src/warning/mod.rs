//! Warnings that a sweep's results may be unreliable. Every output prints the same warnings: the terminal,
//! `summary.md`, `report.html`, `confirm.md` and `parity.txt`.

mod batcher;
mod ignored_timeout;
mod loss;
mod outlier;
mod revisions;
#[cfg(test)]
mod tests;
mod timing;

use std::fmt;

use bench_data::record::Quantile;

use crate::caveat::{self, Caveat};
use crate::curve::Curve;
use crate::fit::Fit;
use crate::flat::is_flat;
pub use crate::late_rows::{LateRows, has_overlong_timeout};
use crate::series::Series;

/// A warning about a sweep's results. `Display` prints the message.
#[derive(Clone, Debug, PartialEq)]
pub struct Warning {
    pub subject: Subject,
    pub(crate) text: String,
}

/// What a warning is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Runs lost nearly all values, most likely because of their batch timeouts, or the node misbehaved.
    Loss,
    /// Latencies are wrong, or do not depend on the batch timeout.
    Latency,
    /// No line can be fitted to a series, or the line fits badly.
    Fit,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Warning {
    /// Returns all warnings, in this order: lost values, timing problems, outliers, bad fits, missing fits. The last are
    /// only for a sweep that `wants_lines`.
    pub(crate) fn all(
        series: &[Series<'_>],
        curves: &[Curve<'_>],
        wants_lines: bool,
        measured: &[Series<'_>],
    ) -> Vec<Warning> {
        let mut warnings: Vec<Warning> = series.iter().filter_map(Warning::long_timeout).collect();
        warnings.extend(series.iter().filter_map(Warning::unit));
        warnings.extend(curves.iter().filter_map(Warning::short_recovery));
        warnings.extend(Warning::of_nodes(series));
        warnings.extend(Warning::timing(measured));
        warnings.extend(Warning::mixed_engines(
            series
                .iter()
                .flat_map(|series| series.records.iter().copied()),
        ));
        warnings.extend(Warning::mixed_revisions(measured));
        warnings.extend(Warning::unread_timeouts(series));
        warnings.extend(series.iter().filter_map(Warning::retries_behind_batcher));
        for curve in curves {
            warnings.extend(Warning::outliers_in(curve));
        }

        let mut missing = Vec::new();
        for curve in curves.iter().filter(|curve| !is_flat(curve.series())) {
            warnings.extend(Warning::misfit(curve));
            missing.extend(
                Quantile::ALL
                    .into_iter()
                    .filter_map(|quantile| Warning::no_line(curve, quantile)),
            );
        }
        // The fits of all quantiles usually fail for the same reason.
        missing.dedup();
        if wants_lines
            && !Series::are_alternatives(series)
            && !series.iter().all(Series::is_as_it_is)
        {
            warnings.extend(missing);
        }
        warnings
    }

    /// Warns of a missing line, unless the latency is constant or was never measured.
    fn no_line(curve: &Curve<'_>, quantile: Quantile) -> Option<Warning> {
        let series = curve.series();
        let reason = curve.why_no_line(quantile)?;
        if caveat::constant(series, quantile).is_some() || series.lacks(quantile) {
            return None;
        }
        Some(Warning {
            subject: Subject::Fit,
            text: format!("no line for {}: {reason}", series.name),
        })
    }

    /// Warns about the first line of a series that bends, or else that unnamed outliers move. The quantiles of a series
    /// usually do so together.
    fn misfit(curve: &Curve<'_>) -> Option<Warning> {
        let series = curve.series();
        let lines = || curve.lines();
        let (quantile, text) = if let Some((quantile, fit)) =
            lines().find(|(_, fit)| fit.is_linear() == Some(false))
        {
            let caveat = Caveat::of(series, quantile, fit)?;
            (quantile, caveat.with_advice(series))
        } else {
            let (quantile, Fit { robust, .. }) = lines().find(|(_, fit)| {
                fit.robust_disagrees() && fit.slope_without_outliers().is_none()
            })?;
            let text = format!(
                "the robust line (Theil–Sen: slope {:.3}, intercept {:.0} ms) is outside the intervals of least squares; \
                 look for outliers",
                robust.slope, robust.intercept
            );
            (quantile, text)
        };
        Some(Warning {
            subject: Subject::Fit,
            text: format!("{}, {}: {text}", series.name, quantile.label()),
        })
    }

    /// Warns that the confirmation runs used a different build of the node than the sweep did.
    pub fn another_build() -> Warning {
        let text = "the node has changed since the sweep, so the predictions are for another build"
            .to_owned();
        Warning {
            subject: Subject::Latency,
            text,
        }
    }
}
