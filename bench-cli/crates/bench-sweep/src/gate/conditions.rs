//! The gate of `--fail-if`.

use std::str::FromStr;

use bench_harness::plural::count;

use super::{Checks, Gate, GatedSweep};
use crate::analysis::{Series, Threshold};
use crate::record::RunRecord;
use crate::record::columns::Cell;
use crate::spec::Limits;

/// The name of [`Condition::Unmet`].
const UNMET: &str = "unmet";

/// A value of `--fail-if`.
#[derive(Clone, Debug)]
pub enum Condition {
    /// For at least one of the sweep's sets of limits, no configuration stays within it in all of its runs.
    Unmet,
    Threshold(Threshold),
}

impl Condition {
    /// Returns whether the condition is about single runs, so that a shard can be checked by itself.
    pub fn is_per_run(&self) -> bool {
        matches!(self, Condition::Threshold(threshold) if threshold.is_per_run())
    }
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

/// Decides whether any of `conditions` holds. A failed run fails the gate too, since it has no values to check.
pub fn conditions(sweep: &GatedSweep<'_>, conditions: &[Condition], limits: &[Limits]) -> Gate {
    let mut checks = Checks::default();
    sweep.check_progress(&mut checks);
    sweep.doubt_uneven_runs(&mut checks);
    let is_whole = checks.doubt.is_none() && !sweep.records.is_empty();
    let check = |condition: &Condition| match condition {
        Condition::Threshold(threshold) => check_threshold(sweep, threshold, is_whole, &mut checks),
        Condition::Unmet => check_unmet(sweep, limits, is_whole, &mut checks),
    };
    let covered = conditions.iter().map(check).collect();
    let failed = sweep.records.iter().filter(|run| run.is_result() && !run.is_ok()).count();
    if failed > 0 {
        checks.failures.push(format!("{failed} of {} failed", count(sweep.records.len(), "run")));
    }
    checks.close(covered)
}

fn check_threshold(
    sweep: &GatedSweep<'_>,
    threshold: &Threshold,
    is_whole: bool,
    checks: &mut Checks,
) -> String {
    let (column, (values, mut crossings)) = (threshold.column(), threshold.evaluate(sweep.records));
    let lacking = sweep.records.iter().filter(|run| run.is_ok() && column.cell(run) == Cell::Empty).count();
    if values == 0 && is_whole {
        crossings = threshold.crossings(sweep.records);
    } else if lacking > 0 {
        checks
            .doubt(format!("{} is empty in {}", column.name, count(lacking, "passed run")), sweep.repeated());
    }
    checks.passed += values.saturating_sub(crossings.len());
    if !crossings.is_empty() {
        checks.failures.push(format!("{threshold} holds:\n  {}", crossings.join("\n  ")));
    }
    format!("{threshold} holds nowhere")
}

fn check_unmet(sweep: &GatedSweep<'_>, limits: &[Limits], is_whole: bool, checks: &mut Checks) -> String {
    let unmet = unmet(sweep.records, limits);
    checks.passed += limits.len() - unmet.len();
    if limits.is_empty() {
        checks
            .failures
            .push(format!("{UNMET} holds:\n  the sweep has no limits; add --limit or --max-latency"));
    } else if !unmet.is_empty() && is_whole {
        // Otherwise a missing run may yet meet the limits.
        checks.failures.push(format!("{UNMET} holds:\n  {}", unmet.join("\n  ")));
    }
    "a configuration meets the limits in every run".to_owned()
}

/// Returns a message for each of `limits` that no configuration meets in all of its runs.
///
/// This check does not use a confidence interval, so it also works in a CI job that runs each configuration
/// only once.
pub fn unmet(records: &[RunRecord], limits: &[Limits]) -> Vec<String> {
    let series = Series::group(records);
    let is_met = |limits: &Limits| {
        let mut points = series.iter().flat_map(|one| one.records.chunk_by(|a, b| one.x(a) == one.x(b)));
        points.any(|runs| runs.iter().all(|run| limits.are_met_by(run)))
    };
    limits.iter().filter(|one| !is_met(one)).map(|one| format!("no configuration meets {one}")).collect()
}
