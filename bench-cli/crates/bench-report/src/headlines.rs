//! The few sentences that sum up a sweep. The terminal and the top of `report.html` share them.

use bench_harness::plural::count;
use bench_sweep::analysis::advice::{Assessed, Verdict};
use bench_sweep::analysis::crossing::Crossing;
use bench_sweep::analysis::fit::Fits;
use bench_sweep::analysis::warning::ignores_timeout;
use bench_sweep::analysis::{Advice, Analysis, Metric, Series, breakdown};
use bench_sweep::record::Quantile;
use bench_sweep::spec::Limits;
use bench_sweep::stats::median::Spread;

use crate::advice::NO_RECOMMENDATION;
use crate::equation::{self, equation};

/// The most series whose lines are explained.
const MAX_SERIES: usize = 3;

/// The fitted lines of one series, and what explains them.
pub(crate) struct Lines<'a> {
    pub(crate) series: &'a str,
    /// The equations of the median and the maximum, the two quantiles that limits apply to.
    pub(crate) equations: Vec<String>,
    /// The routes of the values.
    pub(crate) remarks: Vec<String>,
}

impl<'a> Lines<'a> {
    /// `has_others` says that the sweep has lines, so that no warning explains a missing one.
    fn new(series: &'a Series<'_>, fits: &Fits, has_others: bool) -> Lines<'a> {
        let mut equations = Vec::new();
        for quantile in [Quantile::P50, Quantile::Max] {
            match &fits[quantile as usize].1 {
                Ok(fit) => {
                    let caveats = equation::caveats(series, quantile, fit);
                    equations.push([vec![equation(series, quantile, fit)], caveats].concat().join("; "));
                }
                Err(why) if has_others => equations.push(equation::no_line(series, quantile, *why)),
                Err(_) => equations.extend(equation::constant(series, quantile)),
            }
        }
        equations.dedup();
        Lines {
            series: &series.name,
            equations,
            remarks: breakdown::explain(series, true).into_iter().collect(),
        }
    }
}

/// Describes the first few series. Also returns a sentence about the others, if there are any.
pub(crate) fn lines<'a>(analysis: &'a Analysis<'_>) -> (Vec<Lines<'a>>, Option<String>) {
    let has_lines = analysis.lines().any(|(_, quantile, _)| quantile == Quantile::P50);
    let mut all = Vec::new();
    for (series, fits) in analysis.by_series() {
        let mut lines = Lines::new(series, fits, has_lines);
        // The reasons are much the same for every series.
        let median = fits[Quantile::P50 as usize].1.as_ref().ok().filter(|_| all.is_empty());
        lines.remarks.extend(median.and_then(|fit| breakdown::intercept(series, fit)));
        if !lines.equations.is_empty() || !lines.remarks.is_empty() {
            all.push(lines);
        }
    }
    let file = if has_lines { "fits.csv" } else { "summary.md" };
    let more = (all.len() > MAX_SERIES).then(|| format!("{} more series in {file}", all.len() - MAX_SERIES));
    all.truncate(MAX_SERIES);
    (all, more)
}

/// Names the configuration that meets `limits` with the fewest messages, or says that none does. Further sentences
/// name a cheaper configuration whose verdict is unclear, and where the line meets a limit.
pub(crate) fn recommendation(series: &[Series<'_>], analysis: &Analysis<'_>, limits: &Limits) -> Vec<String> {
    let advice = Advice::on(series, *limits);
    let crossing = Crossing::of(analysis, &advice).map(|(name, crossing)| match series {
        [_] => format!("{}: {crossing}", limits.short()),
        _ => format!("{}: with {name}, {crossing}", limits.short()),
    });
    verdict(series, &advice).into_iter().chain(crossing).collect()
}

fn verdict(series: &[Series<'_>], advice: &Advice) -> Vec<String> {
    let name = advice.limits.short();
    // The median, as in the table next to these sentences.
    let messages = |one: &Assessed| {
        let ok = one.runs(series).into_iter().filter(|record| record.is_ok());
        Spread::of(ok.filter_map(|record| record.msgs_per_op())).map_or(0.0, |messages| messages.median)
    };
    let Some(best) = advice.best(Metric::MsgsPerOp) else {
        let unclear = advice.assessed.iter().filter(|one| one.verdict == Verdict::Unclear).count();
        let more = format!(" for certain; add --runs for {}", count(unclear, "undecided configuration"));
        return vec![format!(
            "{name}: no measured configuration passes{}",
            if unclear > 0 { &more } else { "" }
        )];
    };
    if ignores_timeout(series, &best.series) {
        return vec![format!("{name}: passes; {NO_RECOMMENDATION}")];
    }
    let own = || advice.assessed.iter().filter(|one| one.series == best.series);
    let is_highest = own().count() > 1 && own().all(|one| one.x <= best.x);
    let edge = if is_highest { "; nothing higher was tried" } else { "" };
    let passes = format!(
        "{name}: {} passes with the fewest messages: {:.2} msgs/op{edge}",
        best.configuration(),
        messages(best)
    );
    let unclear = advice.contender(series, Metric::MsgsPerOp).map(|one| {
        format!("{name}: {} has only {:.2} msgs/op, but is undecided", one.configuration(), messages(one))
    });
    [passes].into_iter().chain(unclear).collect()
}
