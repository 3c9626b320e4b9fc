//! How a sweep ends: what it says about an interruption or an early stop, and its exit status.

use std::process::ExitCode;

use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::gate::unmet;
use bench_analysis::plan::NextSteps;
use bench_analysis::runs::NodeVariant;
use bench_analysis::{View, conclude};
use bench_evidence::errln;
use bench_evidence::error::RunError;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::usage::UsageError;
use bench_harness::plural::{are, count};
use bench_sweep::campaign::sweep::{CSV_FILE, End, Ended, SweepResult};
use bench_sweep::store::Snapshot;

use super::local::LocalSweep;
use super::{SweepArgs, shrink};
use crate::cli::gate;
use crate::cli::output::progress::Screen;
use crate::cli::output::{answer_files, invocation, provisional};
use crate::cli::signals::INTERRUPTED;

/// Ends a command that has failed before its runs: repeats the estimate so far, and withdraws an outdated answer.
pub(super) fn before_runs(error: &anyhow::Error, args: &SweepArgs) {
    if let Some(RunError::Interrupted(_)) = error.downcast_ref() {
        provisional::repeat();
    }
    if args.place.given()
        && !args.dry_run
        && !error.is::<UsageError>()
        && let Ok(folder) = args.directory()
    {
        answer_files::withdraw_if_outdated(&folder);
    }
}

/// Says how to go on with a sweep that is unfinished, and returns the command's exit status.
pub(super) fn exit_status(
    sweep: &LocalSweep,
    stored: &Snapshot,
    args: &SweepArgs,
    ended: Ended,
    next_steps: &NextSteps,
) -> anyhow::Result<ExitCode> {
    let directory = &sweep.options.directory;
    let commands = &sweep.commands;
    shrink::offer_to_drop(stored, args, &sweep.spec, &sweep.options)?;

    match ended.end {
        End::Finished => finish(args, ended.sweep, stored, None),
        End::Interrupted => {
            if !next_steps.is_answered && !has_result(stored, args) {
                provisional::repeat();
            }
            errln!(
                "{}; to resume:\n  {}",
                interruption(&ended.sweep, next_steps, stored),
                commands.resume.render(Reader::User)
            );
            Ok(ExitCode::from(INTERRUPTED))
        }
        End::StoppedEarly(why) if why.blames_script() => {
            errln!("warning: {why}");
            errln!(
                "No run behind this script can pass. Repair the script, and repeat the command:\n  {}",
                commands.resume.render(Reader::User)
            );
            finish(args, ended.sweep, stored, None)
        }
        End::StoppedEarly(why) => {
            let anyway = invocation::resume(
                invocation::typed().with_switch("--skip-preflight"),
                directory,
            );
            let runs = count(ended.sweep.records.len(), "run");
            errln!("warning: {why}");
            errln!(
                "stopped after {runs}, with no recommendation; to measure all runs anyway:\n  {}",
                anyway.render(Reader::User)
            );
            finish(args, ended.sweep, stored, Some(anyway))
        }
    }
}

/// Returns whether the `stored` runs have decided any challenge.
fn has_result(stored: &Snapshot, args: &SweepArgs) -> bool {
    let runs = stored.runs().unwrap_or_default();
    let limits = runs
        .spec()
        .and_then(|spec| args.limits.for_spec(spec).ok())
        .unwrap_or_default();
    conclude(&runs, View::new(&limits))
        .answers()
        .iter()
        .any(|answer| !matches!(answer.outcome, ChallengeOutcome::Undecided(_)))
}

/// Describes the progress of an interrupted sweep. The rows of `sweep.csv` measure progress only if the sweep has no
/// runs outside its grid.
fn interruption(sweep: &SweepResult, next_steps: &NextSteps, stored: &Snapshot) -> String {
    let left = next_steps.runs_left();
    if next_steps.has_runs_beyond_grid && left > 0 {
        let done = stored.runs_in_brief().unwrap_or_default().ended().len();
        format!(
            "interrupted after {}, with about {} left",
            count(done, "run"),
            count(left, "run")
        )
    } else if next_steps.has_runs_beyond_grid || sweep.records.len() >= sweep.planned {
        "interrupted; finished runs are saved".to_owned()
    } else {
        format!(
            "interrupted: {} in {}",
            done(sweep),
            stored.path().join(CSV_FILE).display()
        )
    }
}

/// Formats progress as the start of a sentence: `1 of 3 runs is`.
pub(super) fn done(
    SweepResult {
        records, planned, ..
    }: &SweepResult,
) -> String {
    format!(
        "{} of {} {}",
        records.len(),
        count(*planned, "run"),
        are(records.len())
    )
}

/// Reports the `--fail-if` conditions, and returns the exit status of a sweep that was not interrupted. `resume` is the
/// command that finishes a sweep which ended early.
pub(super) fn finish(
    args: &SweepArgs,
    ended: SweepResult,
    stored: &Snapshot,
    resume: Option<CommandLine>,
) -> anyhow::Result<ExitCode> {
    let limits = args.limits.for_spec(&ended.spec)?;
    let has_named_limits = !ended.spec.limits.is_empty();
    let lacks_runs = ended.stopped;
    let stored = gate::stored(ended, stored);
    let (runs, today) = stored.runs();
    let conclusions = conclude(&runs, View::new(&limits).with_today(&today));

    let gate = args
        .fail_if
        .evaluate(&stored, &conclusions, |sweep| match resume {
            Some(resume) => sweep.finished_by(resume),
            None if args.shard.is_some() && args.fail_if.are_per_run() => sweep.as_whole(),
            None => sweep,
        });
    let status = gate::finish(&stored, &conclusions, gate, lacks_runs);

    let could_be_gated = has_named_limits && !args.fail_if.given() && args.shard.is_none();
    if could_be_gated
        && status == ExitCode::SUCCESS
        && runs.has_finished_search()
        && runs.of_variant(NodeVariant::BATCHER).is_none()
        && let Some(condition) = unmet(&conclusions)
    {
        Screen::new(args.runs.detail()).note(&format!(
            "\nIn a script, add --fail-if {condition} to get exit status 3 for a missed limit."
        ));
    }
    Ok(status)
}
