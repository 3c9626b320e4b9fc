//! The gate of `--fail-if`.
//!
//! A condition on the limits is undecided if a limited metric was not measured, or the runs with partitions are missing.
//! `unmet-without-patch` is also undecided after an edit, unless that only sets a timeout which the sweep has checked.
//! A condition on a column fails if the column is empty in all runs, and is undecided if it is in only some correct ones.

use std::str::FromStr;

use bench_data::record::columns::Cell;
use bench_data::spec::SweepSpec;
use bench_data::spec::names::first_names;
use bench_harness::plural::count;

use super::results::{UNMET_WITHOUT_PATCH, describe_delay, is_flood};
use super::{Checks, Gate, GatedSweep, MAX_NAMED};
use crate::conclusions::{Candidate, ChallengeOutcome, Decision, Doubt, Grade, Obstacle};
use crate::passing::ConfigurationVerdict;
use crate::proof::CLEAN_RUNS;
use crate::proof::ProofResult;
use crate::runs::SkipReason;
use crate::{Conclusions, SweepRuns, Threshold};

const UNMET: &str = "unmet";
const UNMET_ANYWHERE: &str = "unmet-anywhere";

/// A value of `--fail-if`.
#[derive(Clone, Debug)]
pub enum Condition {
    /// For at least one of the sweep's sets of limits, no configuration stays within it in all of its runs.
    Unmet,
    /// As `Unmet`, within at least one combination of settings.
    UnmetAnywhere,
    /// The code as it is written does not pass, whatever a patch would do.
    UnmetWithoutPatch,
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
        match text.trim().to_lowercase().as_str() {
            UNMET => return Ok(Condition::Unmet),
            UNMET_WITHOUT_PATCH => return Ok(Condition::UnmetWithoutPatch),
            UNMET_ANYWHERE => return Ok(Condition::UnmetAnywhere),
            _ => {}
        }
        text.parse().map(Condition::Threshold).map_err(|error| {
            format!(
                "{error}\n'{UNMET}' fails if no configuration meets the limits, '{UNMET_ANYWHERE}' if none does at some settings, \
                 and '{UNMET_WITHOUT_PATCH}' if your code does not as it is"
            )
        })
    }
}

/// Decides whether any of `conditions` holds. A failed run fails the gate too, since it has no values to check.
pub fn conditions(
    sweep: &GatedSweep<'_>,
    conditions: &[Condition],
    conclusions: &Conclusions<'_>,
) -> Gate {
    let mut checks = Checks::default();
    sweep.check_progress(&mut checks);
    sweep.doubt_uneven_runs(&mut checks);
    if sweep.runs.missing_data().skip_reason == Some(SkipReason::OnRequest)
        && !sweep.runs.missing_data().deleted_files.is_empty()
    {
        checks.doubt(
            format!(
                "{} has no runs at the requested timeouts or at a recommended one",
                sweep.name
            ),
            [sweep.resume()],
        );
    }
    let is_whole = checks.doubt.is_none() && !sweep.records.is_empty();
    let results = conclusions.answers();
    let covered = conditions
        .iter()
        .map(|condition| match condition {
            Condition::UnmetWithoutPatch => sweep.check_unpatched(&results, &mut checks),
            Condition::Threshold(threshold) => {
                check_threshold(sweep, threshold, is_whole, &mut checks)
            }
            Condition::Unmet => check_unmet(UNMET, sweep, conclusions, is_whole, &mut checks),
            Condition::UnmetAnywhere => {
                check_unmet(UNMET_ANYWHERE, sweep, conclusions, is_whole, &mut checks)
            }
        })
        .collect();
    sweep.check_failures(|_| false, &mut checks);
    sweep.check_results(&results, &mut checks);
    checks.close(covered)
}

fn check_threshold(
    sweep: &GatedSweep<'_>,
    threshold: &Threshold,
    is_whole: bool,
    checks: &mut Checks,
) -> String {
    let (name, (values, crossings)) = (threshold.name(), threshold.evaluate(sweep.records));
    let lacking = sweep
        .records
        .iter()
        .filter(|run| run.is_ok() && threshold.cell(run) == Cell::Empty)
        .count();
    if values == 0 && is_whole {
        checks.failures.push(format!(
            "{threshold} cannot be checked: no run has a value of {name}"
        ));
    } else if lacking > 0 {
        checks.doubt(
            format!("{name} is empty in {}", count(lacking, "correct run")),
            sweep.repeated(),
        );
    }
    if sweep.has_skipped_timeouts() {
        let command = sweep.resume().with("--runs", sweep.repetitions());
        checks.doubt(
            format!(
                "{} skipped some of the requested timeouts, at which {threshold} may be true",
                sweep.name
            ),
            [command],
        );
    }
    checks.passed += values.saturating_sub(crossings.len());
    if !crossings.is_empty() {
        checks.failures.push(format!(
            "{threshold} is true:\n  {}",
            crossings.join("\n  ")
        ));
    }
    format!("{threshold} holds nowhere")
}

/// Checks `condition`, which is [`UNMET`] or [`UNMET_ANYWHERE`]. On a listed grid, neither uses a prediction
/// interval, so both work in a CI job that runs each configuration only once. After a search, they follow its result.
fn check_unmet(
    condition: &str,
    sweep: &GatedSweep<'_>,
    conclusions: &Conclusions<'_>,
    is_whole: bool,
    checks: &mut Checks,
) -> String {
    let (mut failures, mut tolerated, mut run_counts) = (Vec::new(), Vec::new(), Vec::new());
    if conclusions.limits().is_empty() {
        failures.push("the sweep has no limits; add --limit or --max-latency".to_owned());
    }
    if conclusions.answers().iter().any(is_flood) {
        failures.push("the node floods the network with messages".to_owned());
    }
    for (index, limits) in conclusions.limits().iter().enumerate() {
        let decisions: Vec<&Decision<'_>> = conclusions
            .decisions_on(index)
            .map(|(_, decision)| decision)
            .collect();
        let unmet: Vec<&Decision<'_>> = decisions
            .iter()
            .copied()
            .filter(|decision| !may_be_met(decision, sweep.runs))
            .collect();
        let titles: Vec<String> = unmet
            .iter()
            .map(|decision| decision.title().to_owned())
            .collect();
        let is_met_somewhere = unmet.len() < decisions.len();
        if is_met_somewhere && (unmet.is_empty() || condition == UNMET) {
            let met = decisions
                .iter()
                .filter(|decision| may_be_met(decision, sweep.runs));
            let (proven, unproven): (Vec<&Decision<'_>>, Vec<_>) =
                met.partition(|decision| proven_runs(decision, sweep.runs).is_some());
            if let Some(decision) = unproven.first()
                && (condition == UNMET_ANYWHERE || proven.is_empty())
            {
                doubt_proof(decision, sweep, checks);
            }
            let counts = proven.iter();
            run_counts.extend(counts.filter_map(|decision| proven_runs(decision, sweep.runs)));
            checks.passed += 1;
            tolerated.extend(titles);
            continue;
        }
        let mut candidates = unmet.iter().flat_map(|decision| decision.candidates());
        if candidates.any(|candidate| candidate.judgement == ConfigurationVerdict::Flaky)
            && !is_met_somewhere
        {
            sweep.doubt_all_flaky(checks);
            continue;
        }
        if !is_met_somewhere
            && unmet.iter().any(|decision| {
                matches!(
                    decision.outcome(),
                    ChallengeOutcome::Undecided(Doubt::Machine(_))
                )
            })
        {
            checks.doubt(
                format!("the runs of {} were late or have no result", sweep.name),
                sweep.repeated(),
            );
            continue;
        }
        let missing: Vec<String> = unmet
            .iter()
            .filter_map(|decision| missing_metric(decision))
            .collect();
        // A value or a run that is missing may yet meet the limits.
        let is_certain = if condition == UNMET {
            missing.is_empty()
        } else {
            missing.len() < unmet.len()
        };
        let is_disproved =
            !unmet.is_empty() && unmet.iter().all(|decision| is_disproved_by_storm(decision));
        match missing.into_iter().next() {
            Some(missing) if !is_certain => checks.doubt(missing, sweep.repeated()),
            _ if !is_whole && !is_disproved => {}
            _ if is_met_somewhere => failures.extend(
                titles
                    .iter()
                    .map(|limits| format!("no configuration meets {limits}")),
            ),
            _ => failures.push(format!("no configuration meets {limits}")),
        }
    }
    if !failures.is_empty() {
        checks.failures.push(format!(
            "the limits are not met:\n  {}",
            failures.join("\n  ")
        ));
    }
    let covered = format!(
        "a configuration meets the limits in every run{}",
        describe_run_counts(&run_counts)
    );
    match first_names(&tolerated, MAX_NAMED) {
        none if none.is_empty() && conclusions.scenarios().len() > 1 => {
            format!("at all settings, {covered}")
        }
        none if none.is_empty() => covered,
        unmet => {
            format!(
                "{covered}, but none meets {unmet}; to fail on that, use --fail-if {UNMET_ANYWHERE}"
            )
        }
    }
}

/// Returns whether a node without a timeout was stopped with too many messages. No further run could make it pass.
fn is_disproved_by_storm(decision: &Decision<'_>) -> bool {
    decision.as_it_is().is_some_and(|node| {
        node.runs
            .iter()
            .any(|run| run.is_storm_beyond(decision.limits()))
    })
}

/// Says on how many runs a pass rests, given the `counts` of its configurations.
fn describe_run_counts(counts: &[usize]) -> String {
    match (counts.iter().min(), counts.iter().max()) {
        (Some(&fewest), Some(&most)) if fewest < most => format!(" ({fewest} to {most} runs)"),
        (Some(&runs), _) => format!(" ({})", count(runs, "run")),
        (None, _) => String::new(),
    }
}

/// Returns whether the figures of a configuration are within the limits, or further runs of a search may find one.
fn may_be_met(decision: &Decision<'_>, sweep: &SweepRuns) -> bool {
    match decision.outcome() {
        ChallengeOutcome::Passed(_) => true,
        ChallengeOutcome::Missed(_) => false,
        ChallengeOutcome::Undecided(Doubt::Unproven(..) | Doubt::Unconfirmed | Doubt::Delay(_))
            if decision.is_of_search(sweep) && missing_metric(decision).is_none() =>
        {
            true
        }
        ChallengeOutcome::Incorrect { .. } | ChallengeOutcome::Undecided(_) => decision
            .candidates()
            .iter()
            .any(|candidate| candidate.judgement.has_figures_within_limits()),
    }
}

/// Counts the runs of the configuration that meets the limits, and at which the node is proven correct. Returns `None`
/// if there is none. On a listed grid a single run will do, but a search must have passed.
fn proven_runs(decision: &Decision<'_>, sweep: &SweepRuns) -> Option<usize> {
    match decision.outcome().passed() {
        Some(passed) => Some(passed.best.deciding_runs().len()),
        None if decision.is_of_search(sweep) => None,
        None => decision
            .candidates()
            .iter()
            .filter(|candidate| candidate.grade() == Grade::Passed)
            .map(|candidate| candidate.runs.len())
            .max(),
    }
}

/// Says why the configuration that meets the limits is not proven.
fn doubt_proof(decision: &Decision<'_>, sweep: &GatedSweep<'_>, checks: &mut Checks) {
    let subject = decision.subject(sweep.runs);
    if let Some(delay) = subject.and_then(|subject| decision.delay_below(subject)) {
        return checks.doubt(describe_delay(delay), sweep.settling());
    }

    if decision.outcome().needs_longer_runs() {
        return sweep.doubt_length(checks);
    }

    match subject.map(|subject| subject.proof) {
        Some(
            ProofResult::Unexplained(failure)
            | ProofResult::Rejected(failure)
            | ProofResult::Faulty { failure, .. },
        ) => {
            sweep.doubt_unexplained(failure, checks);
        }
        Some(ProofResult::LacksPartitions) => checks.doubt(
            format!(
                "{} lacks the runs with partitions that {} requires",
                sweep.name,
                decision.title()
            ),
            [sweep.resume()],
        ),
        Some(ProofResult::Proven) | None => doubt_evidence(decision, sweep, checks),
    }
}

/// Says why a configuration that nothing speaks against has too little evidence.
fn doubt_evidence(decision: &Decision<'_>, sweep: &GatedSweep<'_>, checks: &mut Checks) {
    sweep.doubt_all_flaky(checks);

    let mut missing = format!(
        "{} has proven no configuration within {}",
        sweep.name,
        decision.title()
    );
    if decision
        .subject(sweep.runs)
        .is_some_and(|subject| subject.lacks_clean_runs)
    {
        missing +=
            &format!(", since that takes {CLEAN_RUNS} runs after a delay at another timeout");
    }
    if let Some(file) = sweep.runs.missing_data().deleted_files.first() {
        missing += &format!("; {} is missing", file.display());
    }
    // Without a command that settles the result, the sweep is either unfinished or has lost files.
    let command = match sweep.settling() {
        None if sweep.runs.has_finished_search() => sweep.repeated(),
        None => Some(sweep.resume()),
        settling => settling,
    };
    checks.doubt(missing, command);
}

/// Names a limited metric or the verdict that a configuration lacks which is otherwise within the limits.
fn missing_metric(decision: &Decision<'_>) -> Option<String> {
    decision
        .candidates()
        .iter()
        .filter(|candidate| is_ok_and_exceeds_no_limit(candidate, decision))
        .find_map(|candidate| match decision.obstacle(candidate) {
            _ if candidate.runs.iter().any(|row| row.has_unknown_verdict()) => Some(format!(
                "{} is not known to be correct",
                candidate.assessed.configuration()
            )),
            Obstacle::Missing(metric) => Some(format!(
                "{} is missing for {}",
                metric.label(),
                candidate.assessed.configuration()
            )),
            _ => None,
        })
}

fn is_ok_and_exceeds_no_limit(candidate: &Candidate<'_>, decision: &Decision<'_>) -> bool {
    candidate
        .runs
        .iter()
        .all(|run| run.is_ok() && !decision.limits().are_exceeded_by(run))
}

/// Returns the condition that would fail because some limits are not met, if there is one.
pub fn unmet(conclusions: &Conclusions<'_>) -> Option<&'static str> {
    let has_source = conclusions.runs().spec().is_some_and(SweepSpec::has_source);
    if has_source
        && conclusions
            .answers()
            .iter()
            .any(|result| result.current_grade() == Grade::Missed)
    {
        return Some(UNMET_WITHOUT_PATCH);
    }

    let mut limits = 0..conclusions.limits().len();
    if limits.clone().any(|index| {
        !conclusions
            .decisions_on(index)
            .any(|(_, decision)| may_be_met(decision, conclusions.runs()))
    }) {
        return Some(UNMET);
    }
    limits
        .any(|index| {
            !conclusions
                .decisions_on(index)
                .all(|(_, decision)| may_be_met(decision, conclusions.runs()))
        })
        .then_some(UNMET_ANYWHERE)
}
