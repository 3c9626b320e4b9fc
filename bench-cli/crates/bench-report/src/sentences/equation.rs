//! Formats a fitted line as text. The terminal and the plots share this code, so that they cannot disagree.

use bench_sweep::analysis::caveat;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::{Fit, FitError, Metric, Series};
use bench_sweep::record::Quantile;
use bench_sweep::spec::Parameter;
use bench_sweep::stats::least_squares::Line;

/// Formats the line as `max = (1.00 ± 0.03) · timeout + (104 ± 9) ms`.
pub(crate) fn equation(series: &Series<'_>, quantile: Quantile, fit: &Fit) -> String {
    let axis = axis(series);
    let slope = slope(fit);
    let intercept = intercept(fit);
    let (sign, intercept) = intercept
        .strip_prefix('-')
        .map_or(('+', &*intercept), |rest| ('−', rest));
    format!(
        "{} = ({slope}) · {axis} {sign} ({intercept}) ms",
        quantile.label()
    )
}

/// Fits and formats msgs/op, for a table without latencies. Takes a line in x or, as batching suggests, in 1/x, whichever
/// fits better.
pub(crate) fn of_messages(series: &Series<'_>) -> Option<String> {
    let points = series.values(Metric::MsgsPerOp);
    let inverted: Vec<_> = points.iter().map(|&(x, y)| (x.recip(), y)).collect();
    let inverse = Line::fit(&inverted)
        .ok()
        .filter(|_| points.iter().all(|point| point.0 > 0.0));
    let straight = Line::fit(&points).ok()?;
    let better = inverse.filter(|inverse| inverse.r_squared > straight.r_squared);
    let (operator, line) = better.map_or(('·', straight), |line| ('/', line));
    let (slope, intercept) = (
        interval(line.slope, line.slope_margin()),
        interval(line.intercept, line.intercept_margin()),
    );
    Some(format!(
        "msgs/op = ({slope}) {operator} {} + ({intercept}); R² = {:.3}",
        axis(series),
        line.r_squared
    ))
}

/// Formats the slope and its margin. An uncertain slope keeps two digits, since -130 rounded to `0 ± 4000` would read as
/// no dependence.
pub(crate) fn slope(fit: &Fit) -> String {
    let (slope, margin) = (fit.line.slope, fit.line.slope_margin());
    if fit.is_uncertain() {
        rounded(
            slope,
            margin,
            (slope.abs() / 10.0).clamp(margin / 1000.0, margin / 3.0),
        )
    } else {
        interval(slope, margin)
    }
}

/// Formats the intercept and its margin. However wide that is, the intercept keeps two digits or its tens, so that the equation is the drawn line.
pub(crate) fn intercept(fit: &Fit) -> String {
    let margin = fit.line.intercept_margin();
    let max_step = (fit.line.intercept.abs() / 10.0).max(10.0);
    if margin / 3.0 > max_step {
        rounded(fit.line.intercept, margin, max_step)
    } else {
        interval(fit.line.intercept, margin)
    }
}

/// Formats a latency that is the same in all runs, as `max: 99 ms in every run`.
pub(crate) fn constant(series: &Series<'_>, quantile: Quantile) -> Option<String> {
    let ms = caveat::constant(series, quantile)?;
    Some(format!("{}: {ms} ms in every run", quantile.label()))
}

/// Says why a latency has no line: it is [`constant`], or else `error`.
pub(crate) fn no_line(series: &Series<'_>, quantile: Quantile, error: FitError) -> String {
    constant(series, quantile).unwrap_or_else(|| format!("no line: {error}"))
}

fn axis(series: &Series<'_>) -> String {
    match series.axis {
        Parameter::BatchTimeout => "timeout".to_owned(),
        _ => series.axis.words(),
    }
}

/// Formats an estimate with only the digits that its margin supports, as in `2.4 ± 0.4`. The margin is rounded up,
/// to two digits if it begins with 1 or 2, and else to one. That adds at most a third.
pub(crate) fn interval(value: f64, margin: f64) -> String {
    // An exact line has a margin of 0, or of floating-point error.
    let is_exact = margin <= 1e-9 * value.abs().max(1e-3);
    if is_exact {
        rounded(value, 0.0, value.abs().max(1e-3) / 100.0)
    } else {
        rounded(value, margin, margin / 3.0)
    }
}

/// Formats an estimate in steps of the largest power of ten up to `max_step`.
fn rounded(value: f64, margin: f64, max_step: f64) -> String {
    let exponent = max_step.log10().floor() as i32;
    let (step, decimals) = (10_f64.powi(exponent), (-exponent).max(0) as usize);
    let margin = (margin / step - 1e-9).ceil() * step + 0.0;
    // Adding zero turns -0 into 0.
    format!(
        "{:.decimals$} ± {margin:.decimals$}",
        (value / step).round() * step + 0.0
    )
}

/// Says where the lines of the median and the max hold, or else on which range they were fitted. The terminal, the plot
/// and a comparison all use these words. Returns `None` if there is no line.
pub(crate) fn range_of_lines(curve: &Curve<'_>) -> Option<String> {
    let series = curve.series();
    let mut fits: Vec<(Quantile, &Fit)> = curve.lines().collect();
    if fits
        .iter()
        .any(|(quantile, _)| [Quantile::P50, Quantile::Max].contains(quantile))
    {
        fits.retain(|(quantile, _)| [Quantile::P50, Quantile::Max].contains(quantile));
    }
    let (_, first) = fits.first()?;
    let fitted = format!("fitted on {} {}", range(first), series.axis_unit())
        .trim_end()
        .to_owned();
    Some(match caveat::where_lines_hold(series, &fits) {
        Some(linear) if first.left_out() > 0 => format!("{fitted}; {linear}"),
        Some(linear) => linear,
        None => fitted,
    })
}

/// Formats the fitted range without a unit. The ends are not rounded, since a parameter may be a fraction.
pub(crate) fn range(fit: &Fit) -> String {
    format!("{}–{}", fit.range().start(), fit.range().end())
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::with_max;

    use super::*;

    #[test]
    fn an_uncertain_slope_is_not_rounded_to_zero() {
        let records = [(1, 3753), (2, 1213), (4, 722), (16, 416)]
            .map(|(timeout, ms)| with_max(timeout, 1, ms));
        let slope = slope(&Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap());
        assert!(slope.starts_with("-130 ± "), "{slope}");
    }

    #[test]
    fn an_uncertain_intercept_is_not_rounded_to_zero() {
        let records =
            [(100, 900), (200, 1100), (400, 2000)].map(|(timeout, ms)| with_max(timeout, 1, ms));
        let intercept = intercept(&Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap());
        assert!(intercept.starts_with("450 ± "), "{intercept}");
    }

    #[test]
    fn an_interval_has_only_the_digits_that_it_supports() {
        for (value, margin, shown) in [
            (2.406, 0.394, "2.4 ± 0.4"),
            (164.75, 201.8, "160 ± 210"),
            (56.2, 79.6, "60 ± 80"),
            (0.9993, 0.0121, "0.999 ± 0.013"),
            (-0.4, 7.0, "0 ± 7"),
            (-1234.0, 260.0, "-1230 ± 260"),
            (0.5, 1e-17, "0.500 ± 0.000"),
        ] {
            assert_eq!(interval(value, margin), shown);
        }
    }
}
