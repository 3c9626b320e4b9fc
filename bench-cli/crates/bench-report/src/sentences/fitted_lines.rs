//! The fitted lines of a sweep in words, for the top of `report.html`.

use bench_analysis::Conclusions;
use bench_analysis::conclusions::Curve;
use bench_data::record::Quantile;

use super::{equation, fit_remarks};

/// The most series whose lines are explained.
const MAX_SERIES: usize = 3;

/// The fitted lines of one series, and what explains them.
pub(crate) struct Lines<'a> {
    pub(crate) series: &'a str,
    /// The equations of the median and the maximum, and then how well they are known.
    pub(crate) equations: Vec<String>,
    pub(crate) cause: Option<String>,
}

impl<'a> Lines<'a> {
    /// `has_others` says that the sweep has lines, so that no warning explains a missing one.
    fn new(curve: &'a Curve<'_>, has_others: bool) -> Lines<'a> {
        let series = curve.series();
        let lines = |quantile| match curve.fit(quantile) {
            Ok(_) => (equation::labelled_lines(curve, &[quantile]).into_iter())
                .map(|(label, fit)| {
                    format!(
                        "{}; {}",
                        equation::equation(series, label, fit),
                        equation::quality(fit)
                    )
                })
                .collect(),
            Err(_) if has_others => Vec::from_iter(equation::no_line(curve, quantile)),
            Err(_) => Vec::from_iter(equation::constant(series, quantile)),
        };
        let quantiles = equation::main_quantiles(series);
        let mut equations: Vec<String> = if quantiles.is_empty() {
            equation::of_messages(series).into_iter().collect()
        } else {
            quantiles.iter().copied().flat_map(lines).collect()
        };
        equations.dedup();
        // A reader who stops at the first line must see the range too.
        if let Some((first, range)) = equations.first_mut().zip(equation::range_of_lines(curve)) {
            *first = format!("{first}; {range}");
        }

        equations.extend(fit_remarks::all(curve, &quantiles));
        Lines {
            series: &series.name,
            equations,
            cause: curve.cause(),
        }
    }
}

/// Returns whether any series has a line of its median, or of another quantile if its table lacks the median.
pub(crate) fn has_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.curves().iter().any(|curve| {
        curve
            .lines()
            .any(|(quantile, _)| quantile == Quantile::P50 || curve.series().lacks(Quantile::P50))
    })
}

/// Describes the series, or returns `None` if they are so many that a table must show their lines.
pub(crate) fn lines<'a>(conclusions: &'a Conclusions<'_>) -> Option<Vec<Lines<'a>>> {
    let has_lines = has_lines(conclusions);
    let mut all: Vec<Lines<'a>> = conclusions
        .curves()
        .iter()
        .map(|curve| Lines::new(curve, has_lines))
        .collect();
    all.retain(|lines| !lines.equations.is_empty() || lines.cause.is_some());
    (all.len() <= MAX_SERIES).then_some(all)
}

/// Returns whether the sweep has no line because of `--answer-only`.
pub(crate) fn has_skipped_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.runs().is_only_answer() && !has_lines(conclusions.with_lines())
}
