//! The commands that would tell more about a sweep.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use bench_analysis::Proof;
use bench_analysis::advice::{NextSweep, PROOF};
use bench_analysis::conclusions::{Candidate, ChallengeOutcome, Decision, Doubt, Scenario};
use bench_analysis::runs::Searcher;
use bench_analysis::warning::has_overlong_timeout;
use bench_analysis::{Conclusions, Series};
use bench_data::record::RunRecord;
use bench_data::spec::names::distinct;
use bench_data::spec::{FitRange, Limits, Parameter, RunSpec, SweepSpec, command};
use bench_evidence::options::command_line::CommandLine;

use super::fitted_lines::has_skipped_lines;

const TO_TUNE: &str = "To search for the longest timeout within the limits";

/// The spec and the folder of a sweep, from which follow-up commands are built.
#[derive(Clone, Copy, Debug)]
pub struct Described<'a> {
    pub spec: &'a SweepSpec,
    /// The sweep's folder as the user would type it, or `None` if a follow-up sweep cannot add runs to it.
    pub folder: Option<&'a str>,
}

impl<'a> Described<'a> {
    /// Describes a sweep for a reader in the node's folder. Returns `None` if it has no spec.
    pub(super) fn in_report(conclusions: &'a Conclusions<'_>) -> Option<Described<'a>> {
        let runs = conclusions.runs();
        Some(Described {
            spec: runs.spec()?,
            folder: runs.notes().folder.to_str(),
        })
    }
}

/// Returns the follow-up commands of a decision, each with its purpose.
pub(super) fn all(
    scenario: &Scenario<'_>,
    decision: &Decision<'_>,
    conclusions: &Conclusions<'_>,
    sweep: Option<Described<'_>>,
) -> Vec<(String, CommandLine)> {
    let mut steps = Vec::new();
    // Only a new sweep can settle a failure that did not repeat, and the gate names that command.
    if conclusions
        .failures()
        .iter()
        .any(|failure| failure.is_flaky())
    {
        return steps;
    }
    // The forecast is the next step. Once the node has changed, a new sweep is.
    if conclusions.with_batcher().is_some() || !conclusions.today().changed_files.is_empty() {
        return steps;
    }
    if let Some(sweep) = sweep
        && conclusions.on_tree().is_none()
        && let Some(command) = topology_command(decision, sweep)
    {
        steps.push(("To see what a tree would give".to_owned(), command));
    }
    steps.extend(further_runs(scenario, decision, conclusions, sweep));
    // The settings are not for `tune` to choose.
    if conclusions.scenarios().len() == 1
        && let Some(command) = sweep.and_then(|sweep| tune_command(decision, sweep))
    {
        steps.push((TO_TUNE.to_owned(), command));
    }
    steps
}

/// Returns the commands that add runs to the sweep, each with its purpose. The one that would decide most comes first.
fn further_runs(
    scenario: &Scenario<'_>,
    decision: &Decision<'_>,
    conclusions: &Conclusions<'_>,
    sweep: Option<Described<'_>>,
) -> Vec<(String, CommandLine)> {
    let mut steps = Vec::new();
    // If the runs are too short, more of them would tell nothing, and the result names the command for longer ones.
    if sweep.is_none() && !is_repeatable(scenario) || decision.outcome().needs_longer_runs() {
        return steps;
    }
    let limits = limits_to_name(conclusions, sweep);

    // A search has already tried the timeouts nearby.
    let too_close =
        if decision.advice().next.is_empty() || decision.is_of_search(conclusions.runs()) {
            decision.worth_repeating()
        } else {
            None
        };
    let undecided = decision.contender().or(too_close);
    if let Some(contender) = decision.unproven_as_written().or(undecided)
        && let Some(command) = deciding_command(contender, sweep, limits)
    {
        let purpose = format!("To decide {}", contender.assessed.configuration());
        steps.push((purpose, command));
    }

    let mut sweeps: Vec<&NextSweep> = decision.advice().next.iter().collect();
    if let ChallengeOutcome::Undecided(Doubt::Unproven(candidate, _)) = decision.outcome() {
        // The series that the headline names comes first.
        sweeps.sort_by_key(|next| next.series != candidate.assessed.series);
    }
    for next in sweeps {
        let series = scenario
            .series()
            .iter()
            .find(|series| series.name == next.series);
        if let Some(command) = series.and_then(|series| command(next, series, sweep, limits)) {
            let purpose = format!("To narrow down the result for {}", next.series);
            steps.push((purpose, command));
        }
    }

    // Without the flag, a command would leave such a sweep short of the runs for its plots.
    if conclusions.runs().is_only_answer() {
        for (_, command) in &mut steps {
            *command = command::without_runs_for_plots(command.clone());
        }
    }
    steps
}

/// A command that tells more about one result of a sweep.
#[derive(Clone, Debug)]
pub struct NextStep {
    /// The [title](Decision::title) of that result.
    pub question: String,
    pub purpose: String,
    pub command: CommandLine,
}

impl NextStep {
    /// Returns whether the step would only refine a result that stands without it.
    pub fn only_tunes(&self) -> bool {
        self.purpose == TO_TUNE
    }
}

/// Returns the command that settles an undecided result. The summary and the gate both print it.
pub fn settling(conclusions: &Conclusions<'_>, sweep: Option<Described<'_>>) -> Option<NextStep> {
    if has_other_way(conclusions) {
        return None;
    }

    // The last result is the main one, by default that of 3e.
    let by_limits = (0..conclusions.limits().len()).rev();
    let mut decisions = by_limits.flat_map(|index| conclusions.decisions_on(index));
    decisions.find_map(|(scenario, decision)| {
        let lacks_runs = match decision.outcome() {
            ChallengeOutcome::Undecided(Doubt::Unproven(..) | Doubt::Delay(_)) => true,
            // `tune` leaves the topologies that it has not chosen unconfirmed.
            ChallengeOutcome::Undecided(Doubt::Unconfirmed) => {
                conclusions.runs().notes().tuned.is_none()
            }
            _ => decision.unproven_as_written().is_some(),
        };
        if !lacks_runs {
            return None;
        }
        let mut steps = further_runs(scenario, decision, conclusions, sweep).into_iter();
        steps.next().map(|(purpose, command)| NextStep {
            question: decision.title().to_owned(),
            purpose,
            command,
        })
    })
}

/// Returns whether something else than further runs must come first, such as a repair or the rest of the sweep.
fn has_other_way(conclusions: &Conclusions<'_>) -> bool {
    let is_flaky = conclusions
        .failures()
        .iter()
        .any(|failure| failure.is_flaky());
    let is_unfit = conclusions.decisions().any(|(_, decision)| {
        matches!(
            decision.outcome(),
            ChallengeOutcome::Incorrect {
                partition_kind: Some(_),
                ..
            }
        )
    });
    is_flaky
        || is_unfit
        || conclusions.with_batcher().is_some()
        || !conclusions.today().changed_files.is_empty()
        || !conclusions.missing().is_empty()
        || conclusions.proof().ignored_parameter().is_some()
}

/// Returns the one command that a short summary suggests: to settle a result, to meet any limits at all, to decide a
/// cheaper configuration, or to find the best value. An unfinished answer has named its own.
pub fn most_useful(
    conclusions: &Conclusions<'_>,
    sweep: Option<Described<'_>>,
) -> Option<NextStep> {
    if let Some(step) = settling(conclusions, sweep) {
        return Some(step);
    }
    if has_other_way(conclusions) || conclusions.runs().missing_data().skip_reason.is_some() {
        return None;
    }
    let is_any_met = conclusions
        .decisions()
        .any(|(_, decision)| decision.outcome().passed().is_some());
    let by_limits = (0..conclusions.limits().len()).rev();
    for (scenario, decision) in by_limits.flat_map(|index| conclusions.decisions_on(index)) {
        if (decision.contender().is_some() || !is_any_met)
            && let Some((purpose, command)) = all(scenario, decision, conclusions, sweep)
                .into_iter()
                .next()
        {
            return Some(NextStep {
                question: decision.title().to_owned(),
                purpose,
                command,
            });
        }
    }
    if conclusions.scenarios().len() > 1 {
        return None;
    }
    conclusions
        .decisions()
        .filter_map(|(_, decision)| {
            Some(NextStep {
                question: decision.title().to_owned(),
                purpose: TO_TUNE.to_owned(),
                command: tune_command(decision, sweep?)?,
            })
        })
        .last()
}

/// Returns the command that adds `timeouts_ms` to a finished sweep.
pub fn longer_timeouts(
    conclusions: &Conclusions<'_>,
    sweep: Described<'_>,
    timeouts_ms: &[u64],
) -> Option<CommandLine> {
    let runs = conclusions.runs();
    // The missing runs may be those at longer timeouts.
    let is_unfinished = runs.missing_data().unfinished_grid.is_some();
    if is_unfinished || runs.notes().is_sampled || Proof::new(runs).ignored_parameter().is_some() {
        return None;
    }

    let list: Vec<String> = timeouts_ms.iter().map(u64::to_string).collect();
    Some(resume_command(conclusions, sweep)?.with("--batch-timeout", list.join(",")))
}

/// Returns the command that fits a sweep on `range`, and makes no run. It stores the range if it can.
pub fn fitting_range(
    conclusions: &Conclusions<'_>,
    sweep: Described<'_>,
    range: FitRange,
) -> Option<CommandLine> {
    if !can_store_range(conclusions) {
        return None;
    }

    let runs = conclusions.runs();
    let is_finished = conclusions.missing().is_empty() && !runs.is_only_answer();
    let command = match resume_command(conclusions, sweep) {
        Some(resume) if is_finished => resume,
        _ => CommandLine::new("plot").with_operand(sweep.folder?),
    };
    Some(command.with("--fit-range", range))
}

fn can_store_range(conclusions: &Conclusions<'_>) -> bool {
    let with_lines = conclusions.with_lines();
    with_lines.runs().has_axis_of(with_lines.series())
}

/// Returns the command that adds the grid to a sweep which has no line because of `--answer-only`.
pub fn missing_grid(conclusions: &Conclusions<'_>, sweep: Described<'_>) -> Option<CommandLine> {
    let folder = Path::new(sweep.folder?);
    // After an edit, the command would measure the new code, and move this sweep away.
    let is_current = conclusions.today().changed_files.is_empty();
    (has_skipped_lines(conclusions) && is_current)
        .then(|| command::resume(Some(sweep.spec), folder))
}

/// Returns the command that stores the range of `conclusions`, if that is not the one that the sweep supplies.
pub fn storing_range(conclusions: &Conclusions<'_>, sweep: Described<'_>) -> Option<CommandLine> {
    let range = conclusions.fit_range()?;
    let is_stored = Some(range) == conclusions.runs().notes().fit_range;
    if is_stored || !can_store_range(conclusions) {
        return None;
    }

    Some(resume_command(conclusions, sweep)?.with("--fit-range", range))
}

/// Returns the command that drops the timeouts which have lost their values by outlasting the run, unless all have.
pub fn dropping_overlong_timeouts(
    conclusions: &Conclusions<'_>,
    sweep: Described<'_>,
) -> Option<CommandLine> {
    let rows = conclusions.records();
    let mut overlong: BTreeSet<u64> = (rows.iter())
        .filter(|row| has_overlong_timeout(row))
        .filter_map(RunRecord::batch_timeout_ms)
        .collect();
    // A series with longer runs may need the same timeout.
    for row in rows.iter().filter(|row| row.is_ok()) {
        overlong.retain(|ms| row.batch_timeout_ms() != Some(*ms));
    }
    if overlong.is_empty() || !rows.iter().any(RunRecord::is_ok) {
        return None;
    }

    let list: Vec<String> = overlong.iter().map(u64::to_string).collect();
    Some(resume_command(conclusions, sweep)?.with("--drop-timeout", list.join(",")))
}

/// Returns the command that resumes the sweep as it is, if there is one.
fn resume_command(conclusions: &Conclusions<'_>, sweep: Described<'_>) -> Option<CommandLine> {
    let folder = Path::new(sweep.folder?);
    is_plain_sweep(conclusions).then(|| command::resume(Some(sweep.spec), folder))
}

/// Returns whether `sweep` can resume the folder as it is. It cannot after an edit of the node, `import` or `tune`.
fn is_plain_sweep(conclusions: &Conclusions<'_>) -> bool {
    let runs = conclusions.runs();
    // The spec of `tune` is a whole space of values, of which only a few were measured.
    conclusions.scenarios().iter().all(is_repeatable)
        && conclusions.today().changed_files.is_empty()
        && runs.notes().tuned.is_none()
        && runs.missing_data().unfinished_search != Some(Searcher::Tune)
}

/// Returns whether the rows say how their node takes its parameters, which those of imported runs do not.
fn is_repeatable(scenario: &Scenario<'_>) -> bool {
    let mut records = scenario.series().iter().flat_map(|series| &series.records);
    records.all(|record| record.run.has_settings() && !record.measured.bench_version.is_empty())
}

/// Returns the limits that commands must name. Those of the challenges apply by default to runs with their settings.
fn limits_to_name<'c>(
    conclusions: &'c Conclusions<'_>,
    sweep: Option<Described<'_>>,
) -> &'c [Limits] {
    let is_implied = sweep.is_none_or(|sweep| sweep.spec.limits.is_empty())
        && conclusions.limits() == Series::challenges(conclusions.series());
    if is_implied {
        &[]
    } else {
        conclusions.limits()
    }
}

/// Returns the sweep that gives fewer hops to a node that follows the suggested topology.
fn topology_command(decision: &Decision<'_>, sweep: Described<'_>) -> Option<CommandLine> {
    decision
        .remedy()
        .filter(|remedy| remedy.needs_other_topology)?;
    let is_named = decision
        .start_of_tree()
        .is_some_and(|start| !start.is_simulated());
    if decision.is_too_short() || decision.needs_batching() || decision.has_open_gap() || is_named {
        return None;
    }
    let command = CommandLine::new("sweep")
        .with_path("--spec", sweep.folder?)
        .with("--topology", "tree4,total");
    Some(command.with_flags(Limits::words(&[decision.limits().clone()])))
}

/// Returns the `tune` command that searches between the recommendation and the limit that its line meets. Returns
/// `None` if little is to be gained.
fn tune_command(decision: &Decision<'_>, sweep: Described<'_>) -> Option<CommandLine> {
    const MIN_GAIN: f64 = 1.1;
    let best = &decision.outcome().passed()?.best.assessed;
    let has_timeouts = sweep.spec.grid.values(&Parameter::BatchTimeout).len() > 1;
    let (reach_ms, is_inside) = match decision.crossing() {
        Some((_, crossing)) => (crossing.timeout_ms, crossing.is_inside),
        None if has_timeouts && decision.is_at_edge() => {
            (decision.limits().timeout_bound_ms()? as f64, false)
        }
        None => return None,
    };
    // If messages have stopped falling, a longer timeout is of no use.
    let is_last = decision
        .advice()
        .meeting()
        .all(|other| other.series != best.series || other.x <= best.x);

    let mut command = CommandLine::new("tune")
        .with_path("--spec", sweep.folder?)
        .with_flags(strategy_flag(decision, sweep.spec));
    if !is_inside {
        let beyond = (MIN_GAIN * reach_ms).round();
        command = command.with("--batch-timeout", format!("{},{beyond}", best.x));
    }
    command = command.with_flags(Limits::words(&[decision.limits().clone()]));
    (is_last && !decision.is_settled() && reach_ms > MIN_GAIN * best.x).then_some(command)
}

/// Names the strategies among which `decision` has chosen, if `spec` has others too.
fn strategy_flag(decision: &Decision<'_>, spec: &SweepSpec) -> Vec<String> {
    let candidates = decision.candidates().iter();
    let strategies = candidates.filter_map(|candidate| candidate.runs[0].strategy());
    let names: Vec<&str> = distinct(strategies.map(|strategy| strategy.name()));
    if names.is_empty() || names.len() >= spec.grid.values(&Parameter::Strategy).len() {
        return Vec::new();
    }
    vec!["--strategy".to_owned(), names.join(",")]
}

/// Returns the command of a follow-up sweep, which adds to the same folder if the settings match. Returns
/// `None` if the node's arguments for other timeouts are unknown.
fn command(
    next: &NextSweep,
    series: &Series<'_>,
    sweep: Option<Described<'_>>,
    limits: &[Limits],
) -> Option<CommandLine> {
    let runs: Vec<&RunSpec> = series.records.iter().map(|record| &record.run).collect();
    let mut like = SweepSpec::like(sweep.map(|sweep| sweep.spec), &runs)?;
    // Ask for more runs than already exist, or the verdict would stay unclear.
    let existing = next
        .timeouts_ms
        .iter()
        .map(|&timeout| series.at(timeout as f64).count())
        .max()
        .unwrap_or(0);
    let repetitions = if existing < next.repetitions {
        next.repetitions
    } else {
        existing + next.repetitions
    };
    // With one run of each timeout, the whole line lacks repetitions, and new timeouts can wait.
    let has_single_runs = sweep.is_some_and(|sweep| sweep.spec.grid.repetitions == 1);
    if !has_single_runs || existing == 0 {
        let timeouts = next.timeouts_ms.iter().copied();
        like.grid.set_timeouts(timeouts.map(Duration::from_millis));
    }
    like.grid.repetitions = u32::try_from(repetitions).unwrap_or(u32::MAX);
    Some(in_folder(like, sweep, limits))
}

/// Returns the command that repeats an unclear configuration often enough for a verdict.
fn deciding_command(
    unclear: &Candidate<'_>,
    sweep: Option<Described<'_>>,
    limits: &[Limits],
) -> Option<CommandLine> {
    let runs: Vec<&RunSpec> = unclear.runs.iter().map(|record| &record.run).collect();
    let mut like = SweepSpec::like(sweep.map(|sweep| sweep.spec), &runs)
        .or_else(|| runs.first()?.as_fixed_sweep())?;
    like.grid.repetitions = PROOF as u32;
    Some(in_folder(like, sweep, limits))
}

/// Returns the command of the sweep `like`, which adds to the folder of `sweep` if their settings match.
fn in_folder(mut like: SweepSpec, sweep: Option<Described<'_>>, limits: &[Limits]) -> CommandLine {
    like.limits = limits.to_vec();
    match sweep {
        Some(Described {
            spec,
            folder: Some(folder),
        }) if spec.grid.has_same_settings(&like.grid) => like.command(Some((spec, folder))),
        _ => like.command(None),
    }
}

#[cfg(test)]
mod tests;
