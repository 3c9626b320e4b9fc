//! `--fail-if`: conditions that turn a sweep of valid runs into a failure.

use std::str::FromStr;

use bench_sweep::analysis::{Series, Threshold};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::Limits;
use bench_test::outln;

/// The name of [`Condition::Unmet`].
const UNMET: &str = "unmet";

/// A value of `--fail-if`.
#[derive(Clone, Debug)]
pub(super) enum Condition {
    /// At least one of the sweep's sets of limits is unmet: no configuration stays within it in all of its
    /// runs.
    Unmet,
    Threshold(Threshold),
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(text: &str) -> Result<Condition, String> {
        if text.trim().eq_ignore_ascii_case(UNMET) {
            return Ok(Condition::Unmet);
        }
        let with_hint = |error| format!("{error}\n'{UNMET}' fails if no configuration meets the limits");
        text.parse().map(Condition::Threshold).map_err(with_hint)
    }
}

impl Condition {
    /// Evaluates the condition, prints the outcome, and returns whether the condition holds.
    pub(super) fn report(&self, records: &[RunRecord], limits: &[Limits]) -> bool {
        let (name, crossings) = match self {
            Condition::Threshold(threshold) => (threshold.to_string(), threshold.crossings(records)),
            Condition::Unmet if limits.is_empty() => {
                (UNMET.to_owned(), vec!["the sweep has no limits; add --limit or --max-latency".to_owned()])
            }
            Condition::Unmet => (UNMET.to_owned(), unmet(records, limits)),
        };
        match self {
            _ if !crossings.is_empty() => outln!("FAILED, since {name} holds:\n  {}", crossings.join("\n  ")),
            Condition::Unmet => outln!("passed: a configuration meets the limits in every run"),
            Condition::Threshold(_) => outln!("passed: {name} holds nowhere"),
        }
        !crossings.is_empty()
    }
}

/// Returns a message for each of `limits` that no configuration meets in all of its runs.
///
/// This check does not use a confidence interval, so it also works in a CI job that runs each configuration
/// only once.
pub(super) fn unmet(records: &[RunRecord], limits: &[Limits]) -> Vec<String> {
    let series = Series::group(records);
    let is_met = |limits: &Limits| {
        let points = series.iter().flat_map(|one| one.records.chunk_by(|a, b| one.x(a) == one.x(b)));
        points.into_iter().any(|runs| runs.iter().all(|run| run.is_ok() && !limits.are_exceeded_by(run)))
    };
    limits.iter().filter(|one| !is_met(one)).map(|one| format!("no configuration meets {one}")).collect()
}
