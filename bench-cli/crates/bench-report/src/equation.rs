//! Formats a fitted line as text. The terminal and the plots share this code, so that they cannot disagree.

use bench_sweep::analysis::{Fit, Series};
use bench_sweep::record::Quantile;
use bench_sweep::spec::Parameter;

/// Formats the line as `max = (1.002 ± 0.010) · timeout + 104 ms`.
pub(crate) fn equation(series: &Series<'_>, quantile: Quantile, Fit { line, .. }: &Fit) -> String {
    let axis = match series.axis {
        Parameter::BatchTimeout => "timeout".to_owned(),
        _ => series.axis.words(),
    };
    let sign = if line.intercept.round() < 0.0 { '−' } else { '+' };
    let (name, slope, margin) = (quantile.name(), line.slope, line.slope_margin());
    format!("{name} = ({slope:.3} ± {margin:.3}) · {axis} {sign} {:.0} ms", line.intercept.abs())
}

/// Describes the range that the line was fitted on, such as `fitted on 150–800 ms`. Mentions `not linear` if
/// the line fits poorly even in that range.
pub(crate) fn scope(series: &Series<'_>, fit: &Fit) -> String {
    let range = format!("{} {}", range(fit), series.axis_unit());
    let caveat = if fit.is_linear() == Some(false) { ", not linear" } else { "" };
    format!("fitted on {}{caveat}", range.trim_end())
}

/// Formats the fitted range without a unit. The ends are not rounded, since a parameter may be a fraction.
pub(crate) fn range(fit: &Fit) -> String {
    format!("{}–{}", fit.range().start(), fit.range().end())
}
