//! The differences between sweeps in words.

use bench_analysis::compare::{Conclusion, Difference, NewFailure, SIGNIFICANCE};
use bench_data::record::Metric;
use bench_harness::plural::count;

use crate::tables::comparison::{Comparison, Shown};

impl Comparison<'_> {
    /// Returns one line per series, such as `hub: -12.0 % msgs/op, +40.0 % median latency`, followed
    /// by one line per new failure.
    pub(crate) fn ratios(&self) -> Vec<String> {
        let primary: Vec<&Difference> = self.primary().collect();
        let group = primary.chunk_by(|one, other| one.series == other.series);
        let line = |group: &[&Difference]| {
            if group.iter().all(|one| is_equal(one)) {
                return format!("{}: equal in every measurement", group[0].series);
            }
            let mut ratios: Vec<String> = group.iter().map(|one| ratio(one)).collect();
            // Sweeps recommend by messages, so a change in them belongs here even if they have no limit.
            let messages = self.differences.iter().filter(|one| {
                let is_overall = one.series == group[0].series && one.x.is_none();
                is_overall
                    && one.figure == Metric::MsgsPerOp
                    && !one.is_primary()
                    && one.is_significant()
            });
            ratios.extend(messages.map(ratio));
            format!("{}: {}", group[0].series, ratios.join(", "))
        };
        group
            .map(line)
            .chain(self.failures.iter().map(failure))
            .collect()
    }

    /// Returns a line for each significant change that goes against, or beyond, what [`Comparison::ratios`] suggests.
    pub(crate) fn further_ratios(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for difference in self.shown(Shown::Relevant) {
            let is_told = difference.is_primary()
                || difference.x.is_none() && difference.figure == Metric::MsgsPerOp;
            if difference.is_significant() && !is_told && !self.follows_other_latency(difference) {
                let place = difference
                    .x
                    .map_or_else(String::new, |x| format!(" at {} {x}", self.axis));
                lines.push(format!(
                    "{}{place}: {}",
                    difference.series,
                    ratio(difference)
                ));
            }
        }
        lines
    }

    /// Returns whether `difference` is in a latency, and a primary latency of its series has moved in the same direction.
    fn follows_other_latency(&self, difference: &Difference) -> bool {
        difference.figure != Metric::MsgsPerOp
            && self.primary().any(|primary| {
                primary.figure != Metric::MsgsPerOp
                    && primary.series == difference.series
                    && primary.conclusion == difference.conclusion
            })
    }

    /// Says in which primary metrics the other sweep is better or worse.
    pub(crate) fn verdict(&self, can_repeat: bool) -> String {
        let Comparison { first, other, .. } = self;
        let mut worse = self.metrics(|one| one.conclusion == Conclusion::Worse);
        worse.extend((!self.failures.is_empty()).then(|| "failed runs".to_owned()));
        let worse = worse.join(", ");
        let better = self
            .metrics(|one| one.conclusion == Conclusion::Better)
            .join(", ");
        let is_tested =
            |one: &Difference| one.conclusion != Conclusion::SingleRuns || is_equal(one);
        let tested = self.metrics(is_tested).join(", ");
        let is_missing = |metric: &&Metric| !self.primary().any(|one| one.figure == **metric);
        let missing: Vec<_> = self
            .question
            .figures
            .iter()
            .filter(is_missing)
            .map(|metric| metric.label())
            .collect();
        let verdict = match (worse.is_empty(), better.is_empty()) {
            (false, false) => {
                format!("{other} is worse than {first} in {worse}, and better in {better}")
            }
            (false, true) => format!("{other} is worse than {first} in {worse}"),
            (true, false) => format!("{other} is better than {first} in {better}"),
            (true, true) if tested.is_empty() => {
                let advice = if can_repeat {
                    "; measure more runs"
                } else {
                    ""
                };
                format!(
                    "undecided: too few runs to tell whether {other} differs from {first}{advice}"
                )
            }
            (true, true) => {
                format!("{other} does not differ significantly from {first} in {tested}")
            }
        };
        if missing.is_empty() {
            verdict
        } else {
            format!("{verdict}; not measured in both: {}", missing.join(", "))
        }
    }

    /// Names the metrics with a primary difference that `is_meant`, and in how many series unless in all.
    fn metrics(&self, is_meant: impl Fn(&Difference) -> bool) -> Vec<String> {
        let name = |metric: Metric| {
            let all = || self.primary().filter(move |one| one.figure == metric);
            match (all().filter(|one| is_meant(one)).count(), all().count()) {
                (0, _) => None,
                (meant, all) if meant == all => Some(metric.label().to_owned()),
                (meant, all) => Some(format!("{} ({meant} of {all} series)", metric.label())),
            }
        };
        Metric::PREDICTED.into_iter().filter_map(name).collect()
    }
}

fn failure(
    NewFailure {
        configuration,
        failed,
        runs,
    }: &NewFailure,
) -> String {
    format!(
        "{configuration}: worse, since {failed} of {} failed",
        count(*runs, "run")
    )
}

/// Formats the numbers of runs as `n = 3`, or as `n = 3 and 5` if the two sweeps differ.
pub(crate) fn sample_sizes((before, after): (usize, usize)) -> String {
    if before == after {
        format!("n = {before}")
    } else {
        format!("n = {before} and {after}")
    }
}

/// Returns whether the difference compares single runs that measured exactly the same value.
fn is_equal(difference: &Difference) -> bool {
    let same = difference.means.is_none_or(|(first, other)| first == other);
    difference.conclusion == Conclusion::SingleRuns && difference.relative == 0.0 && same
}

/// Returns whether a difference that does not count is nevertheless more than chance.
pub(crate) fn is_negligible(difference: &Difference) -> bool {
    difference.p.is_some_and(|p| p < SIGNIFICANCE)
}

pub(crate) fn verdict(difference: &Difference) -> &'static str {
    match difference.conclusion {
        Conclusion::SingleRuns if is_equal(difference) => "equal",
        conclusion => conclusion_in_words(conclusion),
    }
}

pub(crate) fn conclusion_in_words(conclusion: Conclusion) -> &'static str {
    match conclusion {
        Conclusion::SingleRuns => "single runs",
        Conclusion::Worse => "worse",
        Conclusion::Better => "better",
        Conclusion::NotSignificant => "not significant",
    }
}

/// Describes a change: `-88.6 % msgs/op (8.8 × fewer)`, `+3.0 % max latency (not significant, n = 3)`.
pub(crate) fn ratio(difference: &Difference) -> String {
    /// The smallest ratio that is also written as a factor.
    const MIN_FACTOR: f64 = 2.0;
    let ratio = 1.0 + difference.relative;
    let what = difference.figure.noun();
    let less = if difference.figure == Metric::MsgsPerOp {
        "fewer"
    } else {
        "lower"
    };
    let percent = format!("{:+.1} % {what}", difference.relative * 100.0);
    let change = if ratio >= MIN_FACTOR {
        format!("{percent} ({} ×)", format_factor(ratio))
    } else if ratio > 0.0 && 1.0 / ratio >= MIN_FACTOR {
        format!("{percent} ({} × {less})", format_factor(1.0 / ratio))
    } else {
        percent
    };
    match difference.conclusion {
        Conclusion::NotSignificant if is_negligible(difference) => {
            format!("{change} (within the threshold)")
        }
        Conclusion::NotSignificant => {
            format!(
                "{change} (not significant, {})",
                sample_sizes(difference.runs)
            )
        }
        Conclusion::SingleRuns => format!("{change} (single runs)"),
        Conclusion::Better | Conclusion::Worse => change,
    }
}

/// Formats a factor with one decimal if it is less than 10, and as a whole number otherwise.
fn format_factor(factor: f64) -> String {
    if factor < 9.95 {
        format!("{factor:.1}")
    } else {
        format!("{factor:.0}")
    }
}
