//! The few sentences that sum up a sweep. The terminal and the top of `report.html` share them.

use bench_sweep::analysis::conclusions::{
    Candidate, Choice, Curve, Decision, OPERATIONS_ON_A_MAC, Obstacle, Scenario,
};
use bench_sweep::analysis::{Conclusions, MetricDef};
use bench_sweep::record::Quantile;
use bench_sweep::spec::Parameter;

use crate::equation;

/// The text shown instead of a recommendation if the node ignores its batch timeout.
pub(crate) const NO_RECOMMENDATION: &str = "no batch timeout is recommended, since it has no effect";

/// The most series whose lines are explained.
const MAX_SERIES: usize = 3;
/// The most recommendations, over all limits and scenarios.
const MAX_DECISIONS: usize = 6;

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
                let caveats = equation::caveats(series, quantile, fit);
                Some([vec![equation::equation(series, quantile, fit)], caveats].concat().join("; "))
            }
            Err(why) if has_others => Some(equation::no_line(series, quantile, *why)),
            Err(_) => equation::constant(series, quantile),
        };
        let present =
            |quantiles: [Quantile; 2]| quantiles.into_iter().filter(|quantile| !series.lacks(*quantile));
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
        Lines { series: &series.name, equations, cause: curve.cause() }
    }
}

/// Returns whether any series has a line of its median, or of another quantile if its table lacks the median.
pub(crate) fn has_lines(conclusions: &Conclusions<'_>) -> bool {
    conclusions.curves().iter().any(|curve| {
        curve.lines().any(|(quantile, _)| quantile == Quantile::P50 || curve.series().lacks(Quantile::P50))
    })
}

/// Describes the first few series. Also returns a sentence about the others, if there are any.
pub(crate) fn lines<'a>(conclusions: &'a Conclusions<'_>) -> (Vec<Lines<'a>>, Option<String>) {
    let has_lines = has_lines(conclusions);
    let mut all: Vec<Lines<'a>> =
        conclusions.curves().iter().map(|curve| Lines::new(curve, has_lines)).collect();
    all.retain(|lines| !lines.equations.is_empty() || lines.cause.is_some());
    let file = if has_lines { "fits.csv" } else { "summary.md" };
    let more = (all.len() > MAX_SERIES).then(|| format!("{} more series in {file}", all.len() - MAX_SERIES));
    all.truncate(MAX_SERIES);
    (all, more)
}

/// Returns one recommendation for each set of limits and each scenario. If there are too many, those that name no
/// configuration are kept first.
pub(crate) fn recommendations(conclusions: &Conclusions<'_>) -> Vec<String> {
    let mut decisions: Vec<_> = conclusions.decisions().enumerate().collect();
    let omitted = decisions.len().saturating_sub(MAX_DECISIONS);
    decisions.sort_by_key(|(_, (_, decision))| decision.is_met());
    decisions.truncate(MAX_DECISIONS);
    decisions.sort_by_key(|(index, _)| *index);
    let sentence = |(_, (scenario, decision)): (_, (&Scenario<'_>, _))| {
        recommendation(decision, &scenario.series()[0].axis)
    };
    let more = (omitted > 0).then(|| format!("{omitted} more answers in summary.md"));
    decisions.into_iter().map(sentence).chain(more).chain(disclaimers(conclusions)).collect()
}

/// Says of each challenge that no scenario has its settings, if so.
fn disclaimers<'a>(conclusions: &'a Conclusions<'_>) -> impl Iterator<Item = String> + 'a {
    conclusions.limits().iter().filter_map(|limits| {
        let scenarios = conclusions.scenarios().iter();
        let each = scenarios.map(|one| limits.disclaimer([one.series()[0].records[0].settings()]));
        Some(format!(
            "this is {}",
            each.collect::<Option<Vec<String>>>()?.into_iter().min_by_key(String::len)?
        ))
    })
}

fn recommendation(decision: &Decision<'_>, axis: &Parameter) -> String {
    let answer = match (decision.choice(), decision.crossing()) {
        (Choice::Best(best), _) => match messages(best) {
            Some(messages) => format!(
                "{} passes with the fewest messages: {messages}{}",
                best.assessed.configuration(),
                outlook(decision, axis)
            ),
            None => format!("{} passes; messages were not measured", best.assessed.configuration()),
        },
        (Choice::Indifferent, _) => format!("passes; {NO_RECOMMENDATION}"),
        (Choice::Undecided(one), _) => {
            let name = one.assessed.configuration();
            format!("no measured configuration passes for certain; {name} {}", obstacle(decision, one))
        }
        (Choice::None, Some((name, crossing))) => {
            format!("no measured configuration passes; for {name}, {crossing}")
        }
        (Choice::None, None) => "no measured configuration passes".to_owned(),
    };
    let sentences: Vec<String> = [answer].into_iter().chain(reservations(decision)).collect();
    format!("{}: {}", decision.title(), sentences.join("; "))
}

/// Returns what speaks against the best configuration, as clauses.
pub(crate) fn reservations(decision: &Decision<'_>) -> impl Iterator<Item = String> {
    let mac = decision.miss_on_a_mac().map(|msgs_per_op| {
        format!(
            "if the node sends on a timer, it can miss the limit under Maelstrom on a Mac: {msgs_per_op:.2} msgs/op \
             with only {OPERATIONS_ON_A_MAC} operations"
        )
    });
    mac.into_iter().chain(fewer_bytes(decision))
}

fn fewer_bytes(decision: &Decision<'_>) -> Option<String> {
    let (Choice::Best(best), Some(leaner)) = (decision.choice(), decision.leaner()) else { return None };
    Some(format!(
        "{} passes with far fewer bytes: {:.0} bytes/op instead of {:.0}, at {}",
        leaner.assessed.configuration(),
        leaner.median(MetricDef::BYTES_PER_OP)?,
        best.median(MetricDef::BYTES_PER_OP)?,
        messages(leaner)?
    ))
}

/// Says what may save more messages than the best configuration, as a clause that begins with a semicolon.
fn outlook(decision: &Decision<'_>, axis: &Parameter) -> String {
    if let Some((one, messages)) = decision.contender().and_then(|one| Some((one, messages(one)?))) {
        return format!(
            "; {} needs {messages}, but {}",
            one.assessed.configuration(),
            obstacle(decision, one)
        );
    }
    match decision.crossing() {
        Some((_, crossing)) => {
            let verb = if crossing.is_inside { "should" } else { "may" };
            format!("; it {verb} pass up to about {} ms", crossing.timeout_ms)
        }
        None if !decision.is_at_edge() => String::new(),
        None if *axis == Parameter::BatchTimeout => "; a longer timeout may save more".to_owned(),
        None => format!("; a higher {} may save more", axis.words()),
    }
}

fn obstacle(decision: &Decision<'_>, candidate: &Candidate<'_>) -> String {
    match decision.obstacle(candidate) {
        Obstacle::Missing(metric) => format!("has no value of {}", metric.label),
        Obstacle::TooFewRuns if decision.is_always_met_by(candidate) => {
            "is within the limits, with too few runs to tell".to_owned()
        }
        Obstacle::TooFewRuns => "has too few usable runs to tell".to_owned(),
        Obstacle::TooClose => "is too close to a limit to tell".to_owned(),
    }
}

/// Formats the median of the messages, as in the table next to these sentences.
fn messages(candidate: &Candidate<'_>) -> Option<String> {
    Some(format!("{:.2} msgs/op", candidate.median(MetricDef::MSGS_PER_OP)?))
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{View, conclude};
    use bench_sweep::examples::with_bytes;
    use bench_sweep::spec::Limits;

    use super::*;

    /// Recommends for challenge 3e among configurations of a timeout, msgs/op and bytes/op, at 2000 operations.
    fn said(configurations: &[(u64, f64, f64)]) -> String {
        let runs = |&(timeout, messages, bytes): &(u64, f64, f64)| {
            [1, 2, 3].map(|run| {
                with_bytes(timeout, run, bytes)
                    .with(|record| record.metrics_mut().msgs_per_op = Some(messages))
            })
        };
        let records: Vec<_> = configurations.iter().flat_map(runs).collect();
        recommendations(&conclude(&records, View::new(&Limits::CHALLENGES[1..]))).concat()
    }

    #[test]
    fn a_passing_configuration_with_far_fewer_bytes_is_named() {
        let leaner =
            "; hub at 100 ms passes with far fewer bytes: 290 bytes/op instead of 4900, at 3.70 msgs/op";
        assert!(said(&[(100, 3.7, 290.0), (200, 1.9, 4900.0)]).ends_with(leaner));
        assert!(!said(&[(100, 3.7, 290.0), (200, 1.9, 500.0)]).contains("bytes"));
        assert!(!said(&[(100, 25.0, 290.0), (200, 1.9, 4900.0)]).contains("bytes"));
        assert!(!said(&[(100, 0.0, 0.0)]).contains("bytes"));
    }

    #[test]
    fn macs_are_mentioned_only_if_fewer_operations_would_miss_the_limit() {
        assert!(said(&[(500, 18.0, 1.0)]).ends_with("on a Mac: 21.77 msgs/op with only 1654 operations"));
        assert!(!said(&[(500, 16.0, 1.0)]).contains("Mac"));
    }
}
