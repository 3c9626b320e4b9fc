//! Says what the differences between sweeps do not show: failed runs, missing runs, and why no runs can be paired.

use std::fmt::Write as _;

use bench_analysis::Proof;
use bench_analysis::Today;
use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::gate::GatedSweep;
use bench_analysis::{Series, SweepRuns, View, Warning, conclude, names};
use bench_data::record::RunRecord;
use bench_data::spec::{Limits, Parameter};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_report::sentences::standings::UnfinishedSweep;
use bench_report::sentences::{failures, unfinished};
use bench_sweep::store::have_same_code_and_launch;

use crate::cli::sweeps::Sweeps;

/// Prints what the sweeps have measured, where that would surprise: one build twice, other dates or engines, and, if
/// `expects_same_design`, rewritten code.
pub(super) fn note_origins(all: &Sweeps, gated: &[GatedSweep<'_>], expects_same_design: bool) {
    for (later, label) in all.stored.iter().zip(&all.labels).skip(1) {
        if have_same_code_and_launch(&all.stored[0], later) {
            errln!(
                "note: {} and {label} measured the same build of the node",
                all.labels[0]
            );
        }
    }
    for later in &gated[1..] {
        if expects_same_design && let Some(note) = gated[0].rewritten_in(later) {
            errln!("note: {note}");
        }
        if let Some(note) = gated[0].other_date_in(later) {
            errln!("note: {note}");
        }
    }
    if let Some(warning) = Warning::mixed_engines(all.records()) {
        errln!("warning: {warning}");
    }
}

/// Describes the failed and the missing runs, given the `series` of each sweep.
pub(super) fn describe_failures(
    all: &Sweeps,
    series: &[Vec<Series<'_>>],
    are_versions: bool,
) -> Vec<String> {
    let limits = all.limits();
    let mut sentences = Vec::new();
    for ((label, runs), series) in all.labels.iter().zip(&all.runs).zip(series) {
        if !(are_versions && is_shown_as_failed(runs, &limits)) {
            sentences.extend(failures::by_configuration(label, series));
        }
    }
    sentences.extend(failed_attempts(all, &limits, are_versions));
    // The overview names a sweep that lacks listed runs.
    sentences.extend(describe_missing_data(all, &limits, |runs, today| {
        runs.missing_data().unfinished_grid.is_none()
            || !today.changed_files.is_empty()
            || Proof::new(runs).ignored_parameter().is_some()
    }));
    sentences
}

/// Returns whether the table of versions says that this one has failed.
fn is_shown_as_failed(runs: &SweepRuns, limits: &[Limits]) -> bool {
    conclude(runs, View::new(limits))
        .answers()
        .iter()
        .any(|answer| matches!(answer.outcome, ChallengeOutcome::Incorrect { .. }))
}

/// Describes the failed attempts that are not rows of their sweeps.
fn failed_attempts(all: &Sweeps, limits: &[Limits], are_versions: bool) -> Vec<String> {
    let mut sentences = Vec::new();
    for ((label, runs), sweep) in all.labels.iter().zip(&all.runs).zip(&all.stored) {
        if !(are_versions && is_shown_as_failed(runs, limits)) {
            sentences.extend(failures::in_short(
                label,
                &sweep.csv.with_file_name(""),
                runs,
            ));
        }
    }
    sentences
}

/// Says what each chosen sweep lacks.
fn describe_missing_data(
    all: &Sweeps,
    limits: &[Limits],
    is_chosen: fn(&SweepRuns, &Today) -> bool,
) -> Vec<String> {
    let mut sentences = Vec::new();
    for ((label, runs), today) in all.labels.iter().zip(&all.runs).zip(&all.today) {
        if !is_chosen(runs, today) {
            continue;
        }
        // A sweep owes no answer within the limits of another.
        let own = runs
            .spec()
            .map(|spec| &spec.limits[..])
            .filter(|own| !own.is_empty());
        sentences.extend(unfinished::sentence(
            label,
            &conclude(runs, View::new(own.unwrap_or(limits)).with_today(today)),
        ));
    }
    sentences
}

/// Lists what a table of the sweeps' answers does not show.
pub(crate) fn caveats(all: &Sweeps, limits: &[Limits], are_versions: bool) -> Vec<String> {
    let mut caveats = [
        failed_attempts(all, limits, are_versions),
        describe_missing_data(all, limits, |_, _| true),
    ]
    .concat();
    caveats.extend(Warning::mixed_engines(all.records()).map(|warning| warning.to_string()));
    caveats
}

/// Warns of the late runs and the outliers in the series of each labelled sweep.
pub(crate) fn warn_of_runs(combined: &Combined<'_>) {
    for (label, sweep) in combined.conclusions() {
        let series = sweep.series();
        for warning in [
            Warning::timing(series),
            Vec::from_iter(Warning::mixed_revisions(series)),
            Warning::outliers(sweep.curves()),
        ]
        .iter()
        .flatten()
        {
            errln!("warning: {label}: {warning}");
        }
    }
}

pub(super) fn unfinished(sweep: &GatedSweep<'_>, label: &str) -> Option<UnfinishedSweep> {
    // `describe_missing_data` names a sweep that nobody can finish, or should.
    if sweep.has_ignored_parameter() {
        return None;
    }
    let unfinished = sweep
        .unfinished()
        .filter(|unfinished| unfinished.command.obstacle.is_none())?;
    let command = unfinished.command.line.render(Reader::User);
    Some(UnfinishedSweep {
        sweep: label.to_owned(),
        done: unfinished.done,
        planned: unfinished.planned,
        command,
    })
}

/// Explains why two labelled sweeps have no configuration in common.
pub(super) fn nothing_to_compare(
    [(first, before), (other, after)]: [(&str, &[RunRecord]); 2],
) -> String {
    let parameters = |rows: &[RunRecord]| Parameter::all(rows.iter().map(|record| &record.run));
    for (name, own, others) in [(first, before, after), (other, after, before)] {
        let others = parameters(others);
        if let Some(extra) = parameters(own)
            .into_iter()
            .find(|parameter| is_extra_user_parameter(parameter, &others))
        {
            return format!(
                "cannot pair the runs: only {name} has the parameter {}",
                extra.name()
            );
        }
    }
    let mut text = format!(
        "cannot pair the runs: {first} and {other} have no configuration with correct runs in common"
    );
    for (rows, name) in [(before, first), (after, other)] {
        if !rows.iter().any(RunRecord::is_ok) {
            let _ = write!(text, "; no run of {name} passed");
        }
    }
    for (before, after) in names::differences(before, after) {
        let _ = write!(text, "\n  {first}: {before}; {other}: {after}");
    }
    text
}

fn is_extra_user_parameter(parameter: &Parameter, others: &[Parameter]) -> bool {
    matches!(parameter, Parameter::User(_)) && !others.contains(parameter)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_data::record::Status;

    use super::*;

    #[test]
    fn the_difference_between_sweeps_is_named() {
        let run = |node_count, timeout| {
            example(timeout, 1).with(|record| record.run.settings.node_count = node_count)
        };
        let (one, other) = ([run(25, 50)], [run(5, 100)]);
        let said = nothing_to_compare([("a", &one), ("b", &other)]);
        assert!(
            said.ends_with("\n  a: 25 nodes; b: 5 nodes\n  a: 50 ms; b: 100 ms"),
            "{said}"
        );
        let failed = [run(25, 50).with(|record| record.measured.status = Status::Crashed)];
        assert!(
            nothing_to_compare([("a", &one), ("b", &failed)]).ends_with("; no run of b passed")
        );
        let size = (
            "max_batch".to_owned(),
            bench_evidence::options::value::ParameterValue::Duration(Default::default()),
        );
        let delta = [run(25, 50).with(|record| record.run.parameters.push(size))];
        let said = nothing_to_compare([("a", &one), ("b", &delta)]);
        assert_eq!(
            said,
            "cannot pair the runs: only b has the parameter max_batch"
        );
    }
}
