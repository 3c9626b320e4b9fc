//! The header of `report.html`: what was measured, and how far a running sweep has come.

use std::borrow::Cow;

use bench_analysis::plan::{RunsLeft, Tally};
use bench_analysis::runs::{NodeVariant, Purpose};
use bench_analysis::{Conclusions, Series, SweepRuns, names};
use bench_data::record::RunRecord;
use bench_data::spec::Parameter;
use bench_data::spec::names::{distinct, first_names};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::html::{join, prose};
use bench_harness::plural::count;
use maud::{Html, html};

use crate::SweepReport;

pub(super) const RUNNING: &str = " running: ";

pub(super) fn render(report: &SweepReport<'_>, conclusions: &Conclusions<'_>) -> Html {
    let sweep = conclusions.runs();
    let records = typical_runs(sweep);
    let settings = names::settings(&*records).join(", ");
    html! {
        header {
            h1 { (report.title) ": " (heading(sweep)) }
            p class="lead" { (lead(report, &records, conclusions)) @if !settings.is_empty() { " " (prose(&settings)) "." } }
            @if let Some(tally) = report.progress { (progress(tally)) }
        }
    }
}

/// Returns the runs that have the sweep's own settings: its grid, or its search until the grid has begun.
pub(super) fn typical_runs(sweep: &SweepRuns) -> Cow<'_, [RunRecord]> {
    if !sweep.grid().is_empty() {
        return sweep.grid().into();
    }
    let mut attempts = sweep.ended();
    attempts.sort_by_key(|attempt| {
        attempt.variant != NodeVariant::ORIGINAL
            || matches!(attempt.purpose, Purpose::Partitions | Purpose::Control)
    });
    attempts
        .iter()
        .take(1)
        .map(|attempt| attempt.record.clone())
        .collect()
}

/// Renders the series, engines and start time of a sweep, which identify it better than its folder name.
pub(super) fn heading(sweep: &SweepRuns) -> Html {
    let [subjects, engines, began] = identity(sweep);
    let parts = [subjects, engines]
        .into_iter()
        .filter(|part| !part.is_empty());
    // A browser would break a date at its hyphens.
    let began = (!began.is_empty()).then(|| html! { time { (began) } });
    join(parts.map(|part| html! { (part) }).chain(began), " · ")
}

/// Like [`heading`], as the title of a window.
pub(super) fn title(sweep: &SweepRuns) -> String {
    let mut parts = identity(sweep).to_vec();
    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

fn identity(sweep: &SweepRuns) -> [String; 3] {
    let records = typical_runs(sweep);
    let subjects = first_names(&distinct(records.iter().map(RunRecord::series)), 4);
    let engine = |record: &RunRecord| match record.run.engine {
        EngineKind::Embedded => "real time".to_owned(),
        engine => format!("{engine}{}", record.fallback_suffix()),
    };
    let engines = distinct(
        records
            .iter()
            .filter(|record| record.run.has_engine())
            .map(engine),
    )
    .join(", ");
    let began = sweep
        .ended()
        .iter()
        .filter_map(|attempt| attempt.record.measured.started_at)
        .min();
    let began = began.map(|at| at.strftime("%Y-%m-%d %H:%M UTC").to_string());
    [subjects, engines, began.unwrap_or_default()]
}

/// Renders the progress bar of a running sweep.
pub(super) fn progress(Tally { done, left, .. }: Tally) -> Html {
    html! {
        p class="progress" {
            @match left {
                RunsLeft::Exactly(runs @ 1..) | RunsLeft::About(runs) => {
                    progress value=(done) max=(done + runs) {}
                    (RUNNING) (done) " of " @if left == RunsLeft::About(runs) { "about " } (count(done + runs, "run"))
                }
                // A search adds runs as it goes, and late runs are repeated.
                _ => { (RUNNING) (count(done, "run")) " done, with more to add or repeat" }
            }
        }
    }
}

/// Counts the runs of a sweep that is not running.
pub(super) fn runs_done(tally: Tally) -> String {
    let runs = count(tally.done, "run");
    match tally.left {
        RunsLeft::Exactly(_) => runs,
        RunsLeft::About(_) | RunsLeft::Unknown => format!("{runs} done, unfinished"),
    }
}

/// Summarizes the workload, the x axis and the number of ok runs, for the line below the heading.
fn lead(report: &SweepReport<'_>, records: &[RunRecord], conclusions: &Conclusions<'_>) -> String {
    let (tally, runs) = match report.progress {
        Some(tally) => (tally, count(tally.done, "run")),
        None => {
            let tally = Tally::new(conclusions.runs());
            (tally, runs_done(tally))
        }
    };
    let mut outcome = match tally.done - tally.correct {
        0 => "all correct".to_owned(),
        failed => format!("{} correct, {failed} failed", tally.correct),
    };
    let failures = conclusions.failures().iter();
    let others = failures
        .filter(|failure| {
            failure.attempt.retried.is_some() || failure.attempt.purpose == Purpose::Inherited
        })
        .count();
    if others > 0 {
        outcome += &format!("; {} did not pass", count(others, "other attempt"));
    }

    let default = || Parameter::default_axis(records.iter().map(|record| &record.run));
    let axis = report.sweep.axis.cloned().unwrap_or_else(default);
    let varying = Parameter::varying(records.iter().map(|record| &record.run));
    let axis = match varying.first() {
        Some(first) if !varying.contains(&axis) => first.words(),
        _ => axis.words(),
    };
    if !records.iter().all(RunRecord::has_verdict) {
        return format!(
            "A table of {}, against {axis}.",
            count(records.len(), "row")
        );
    }
    let workload = records
        .first()
        .map_or_else(Default::default, |record| record.settings().workload);
    let series = conclusions.series();
    if series.is_empty() {
        return format!("{workload}: {runs}, {outcome}.");
    }
    if series.iter().all(Series::is_as_it_is) {
        return format!("{workload}: your node, unchanged. {runs}, {outcome}.");
    }
    format!(
        "{workload}: {} and messages against {axis}. {runs}, {outcome}.",
        workload.latency_name()
    )
}
