//! Formats a fitted line as text. The terminal and the plots share this code, so that they cannot disagree.

use bench_analysis::conclusions::{Curve, NoLine};
use bench_analysis::rounding::Rounded;
use bench_analysis::{Fit, Series, caveat};
use bench_data::record::{Metric, Quantile, Shape};
use bench_data::spec::Parameter;
use bench_data::stats::least_squares::FitError;
use bench_harness::plural::count;

/// Lists the label and the line of each of `latencies` that has one.
pub(crate) fn labelled_lines<'c>(
    curve: &'c Curve<'_>,
    latencies: &[Metric],
) -> Vec<(&'static str, &'c Fit)> {
    (latencies.iter())
        .filter_map(|&latency| Some((latency.label(), curve.line(latency)?)))
        .collect()
}

/// Formats the line as `max = (1.00 ± 0.03) · timeout + (104 ± 9) ms`.
pub(crate) fn equation(series: &Series<'_>, label: &str, fit: &Fit) -> String {
    format!("{label} = {}", right_side(series, fit))
}

/// Formats what follows the equals sign of an [`equation`].
pub(crate) fn right_side(series: &Series<'_>, fit: &Fit) -> String {
    format!("{} ms", terms(series, fit))
}

/// Like [`equation`], for a latency or for a metric without a unit.
pub(crate) fn of_metric(series: &Series<'_>, metric: Metric, fit: &Fit) -> String {
    if metric.is_latency() {
        equation(series, metric.label(), fit)
    } else {
        format!("{} = {}", metric.label(), terms(series, fit))
    }
}

fn terms(series: &Series<'_>, fit: &Fit) -> String {
    let axis = axis(series);
    let slope = Rounded::slope(fit).as_term();
    let mut intercept = Rounded::intercept(fit);
    let sign = if intercept.value < 0.0 { '−' } else { '+' };
    intercept.value = intercept.value.abs();
    let operator = match fit.shape {
        Shape::Linear => '·',
        Shape::Inverse => '/',
    };
    format!("{slope} {operator} {axis} {sign} {}", intercept.as_term())
}

/// Appends the number of runs to an `equation` that has no margins to show how far it can be trusted.
pub(crate) fn with_few_runs(equation: String, fit: &Fit) -> String {
    if Rounded::shows_margins(fit) {
        equation
    } else {
        format!("{equation} ({})", quality(fit))
    }
}

/// Says how well the line fits. Any line fits a few runs well, so those are only counted.
pub(crate) fn quality(fit: &Fit) -> String {
    if Rounded::shows_margins(fit) {
        format!("R² = {:.3}", fit.line.r_squared)
    } else {
        count(fit.line.count, "run")
    }
}

/// Formats the line of a metric that has no unit, with its range if it leaves out runs, or its value if that never changes.
pub(crate) fn of_cost(curve: &Curve<'_>, cost: Metric) -> Option<String> {
    let (series, label) = (curve.series(), cost.label());
    match curve.fit(cost) {
        Ok(fit) => {
            let mut text = format!("{}; {}", of_metric(series, cost, fit), quality(fit));
            if fit.left_out() > 0 {
                text += &format!("; fitted on {}", range_with_unit(series, fit));
            }
            Some(text)
        }
        Err(NoLine::Runs(FitError::OneY)) => {
            let values = cost.spread(series.records.iter().copied())?;
            (values.min == values.max)
                .then(|| format!("{label}: {} in every run", cost.show(values.median)))
        }
        Err(_) => None,
    }
}

pub(crate) fn slope(fit: &Fit) -> String {
    Rounded::slope(fit).to_string()
}

pub(crate) fn intercept(fit: &Fit) -> String {
    Rounded::intercept(fit).to_string()
}

/// Formats a latency that is the same in all runs, as `max: 99 ms in every run`.
pub(crate) fn constant(series: &Series<'_>, latency: Metric) -> Option<String> {
    let ms = caveat::constant(series, latency.quantile()?)?;
    Some(format!("{}: {ms} ms in every run", latency.label()))
}

/// Says in a clause why a latency has no line. Returns `None` if it has one.
pub(crate) fn why_no_line(curve: &Curve<'_>, latency: Metric) -> Option<String> {
    Some(curve.why_no_line(latency)?.to_string())
}

/// Like [`why_no_line`], as a line of its own.
pub(crate) fn no_line(curve: &Curve<'_>, latency: Metric) -> Option<String> {
    let reason = why_no_line(curve, latency)?;
    constant(curve.series(), latency).or_else(|| Some(format!("no line: {reason}")))
}

pub(crate) fn axis(series: &Series<'_>) -> String {
    match series.axis {
        Parameter::BatchTimeout => "timeout".to_owned(),
        _ => series.axis.words(),
    }
}

/// Returns the median and the maximum, to which limits apply. A table that lacks one of them shows all that it has.
pub(crate) fn main_latencies(series: &Series<'_>) -> Vec<Metric> {
    let mut quantiles = vec![Quantile::P50, Quantile::Max];
    if quantiles.iter().any(|quantile| series.lacks(*quantile)) {
        quantiles = Quantile::ALL.to_vec();
        quantiles.retain(|quantile| !series.lacks(*quantile));
    }
    quantiles.into_iter().map(Metric::from).collect()
}

/// Says on which range the lines were fitted. Returns `None` if there is no line.
pub(crate) fn range_of_lines(curve: &Curve<'_>) -> Option<String> {
    let (_, fit) = curve.lines().next()?;
    Some(format!(
        "fitted on {}",
        range_with_unit(curve.series(), fit)
    ))
}

pub(crate) fn range_with_unit(series: &Series<'_>, fit: &Fit) -> String {
    format!("{} {}", range(fit), series.axis_unit())
        .trim_end()
        .to_owned()
}

/// Formats the fitted range without a unit. The ends are not rounded, since a parameter may be a fraction.
pub(crate) fn range(fit: &Fit) -> String {
    format!("{}–{}", fit.range().start(), fit.range().end())
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;

    use super::*;

    #[test]
    fn an_uncertain_slope_is_not_rounded_to_zero() {
        let records = [(1, 3753), (2, 1213), (3, 900), (4, 722), (16, 416)]
            .map(|(timeout, ms)| with_max(timeout, 1, ms));
        let slope = slope(&Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap());
        assert!(slope.starts_with("-120 ± "), "{slope}");
    }

    #[test]
    fn an_uncertain_intercept_is_not_rounded_to_zero() {
        let records = [
            (100, 1900),
            (100, 100),
            (200, 1100),
            (300, 1500),
            (400, 2000),
        ]
        .map(|(timeout, ms)| with_max(timeout, 1, ms));
        let intercept = intercept(&Fit::of(&Series::group(&records)[0], Quantile::Max).unwrap());
        assert!(intercept.starts_with("610 ± "), "{intercept}");
    }

    #[test]
    fn fewer_than_five_runs_give_a_plain_equation() {
        let records =
            [(100, 550), (500, 2100), (1000, 4210)].map(|(timeout, ms)| with_max(timeout, 1, ms));
        let series = &Series::group(&records)[0];
        let fit = Fit::of(series, Quantile::Max).unwrap();
        assert_eq!(
            with_few_runs(equation(series, "max", &fit), &fit),
            "max = 4.07 · timeout + 114 ms (3 runs)"
        );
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
            (0.5, 1e-17, "0.500"),
        ] {
            assert_eq!(Rounded::new(value, margin).to_string(), shown);
        }
    }

    fn equation_of_messages(timeouts: &[u64]) -> String {
        let rows = Vec::from_iter(timeouts.iter().map(|&ms| {
            bench_data::examples::example(ms, 1)
                .with(|row| row.metrics_mut().msgs_per_op = Some(1.0 + 400.0 / ms as f64))
        }));
        let runs = bench_analysis::SweepRuns::from_rows(&rows);
        let conclusions = bench_analysis::conclude(&runs, bench_analysis::View::new(&[]));
        of_cost(&conclusions.curves()[0], Metric::MsgsPerOp).unwrap()
    }

    #[test]
    fn the_equation_of_a_cost_names_its_range_if_that_leaves_out_runs() {
        let partial = equation_of_messages(&[50, 400, 600, 800]);
        assert!(partial.ends_with("; fitted on 400–800 ms"), "{partial}");
        assert!(!equation_of_messages(&[400, 600, 800]).contains("fitted"));
    }
}
