//! The fitted lines of a sweep in words. The terminal and the top of `report.html` share them.

use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::caveat::Caveat;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::record::Quantile;

use super::equation;

/// The most series whose lines are explained.
const MAX_SERIES: usize = 3;

/// The fitted lines of one series, and what explains them.
pub(crate) struct Lines<'a> {
    pub(crate) series: &'a str,
    /// The equations of the median and the maximum, the two quantiles that limits apply to.
    pub(crate) equations: Vec<String>,
    pub(crate) cause: Option<String>,
}

impl<'a> Lines<'a> {
    /// `has_others` says that the sweep has lines, so that no warning explains a missing one.
    fn new(curve: &'a Curve<'_>, has_others: bool) -> Lines<'a> {
        let series = curve.series();
        let line = |quantile| match curve.fit(quantile) {
            Ok(fit) => {
                let doubt = Caveat::of(series, quantile, fit)
                    .filter(|caveat| !matches!(caveat, Caveat::Off { .. }));
                let mut clauses = vec![equation::equation(series, quantile, fit)];
                clauses.extend(doubt.map(|caveat| caveat.with_advice(series)));
                Some(clauses.join("; "))
            }
            Err(why) if has_others => Some(equation::no_line(series, quantile, *why)),
            Err(_) => equation::constant(series, quantile),
        };
        let present = |quantiles: [Quantile; 2]| {
            quantiles
                .into_iter()
                .filter(|quantile| !series.lacks(*quantile))
        };
        let mut quantiles: Vec<Quantile> = present([Quantile::P50, Quantile::Max]).collect();
        if quantiles.len() < 2 {
            quantiles.extend(present([Quantile::P95, Quantile::P99]));
            quantiles.sort();
        }
        let mut equations: Vec<String> = match quantiles.is_empty() {
            true => equation::of_messages(series).into_iter().collect(),
            false => quantiles.into_iter().filter_map(line).collect(),
        };
        equations.dedup();
        // A reader who stops at the first line must see the range too.
        if let Some((first, range)) = equations.first_mut().zip(equation::range_of_lines(curve)) {
            *first = format!("{first}; {range}");
        }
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

/// Describes the first few series. Also returns a sentence about the others, if there are any.
pub(crate) fn lines<'a>(conclusions: &'a Conclusions<'_>) -> (Vec<Lines<'a>>, Option<String>) {
    let has_lines = has_lines(conclusions);
    let mut all: Vec<Lines<'a>> = conclusions
        .curves()
        .iter()
        .map(|curve| Lines::new(curve, has_lines))
        .collect();
    all.retain(|lines| !lines.equations.is_empty() || lines.cause.is_some());
    let file = if has_lines { "fits.csv" } else { "summary.md" };
    let more = (all.len() > MAX_SERIES)
        .then(|| format!("{} more series in {file}", all.len() - MAX_SERIES));
    all.truncate(MAX_SERIES);
    (all, more)
}
