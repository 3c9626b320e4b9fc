//! The header of `report.html`: what was measured, and how far a running sweep has come.

use bench_analysis::{Conclusions, Series, names};
use bench_data::record::RunRecord;
use bench_data::spec::Parameter;
use bench_data::spec::names::{distinct, first_names};
use bench_harness::plural::count;
use bench_runner::options::engine::EngineKind;
use bench_runner::output::html::{join, prose};
use maud::{Html, html};

use crate::sentences::failures::shown_series;
use crate::{RunsDone, Sweep, SweepReport};

pub(super) const RUNNING: &str = " running: ";

pub(super) fn render(report: &SweepReport<'_>, conclusions: &Conclusions<'_>) -> Html {
    let settings = names::settings(report.sweep.records).join(", ");
    html! {
        header {
            h1 { (report.title) ": " (heading(report.sweep.records)) }
            p class="lead" { (lead(report.sweep, conclusions)) " " (prose(&settings)) "." }
            @if let Some(done) = report.progress { (progress(done)) }
        }
    }
}

/// Renders the series, engines and start time of a sweep, which identify it better than its folder name.
pub(super) fn heading(records: &[RunRecord]) -> Html {
    let [subjects, engines, began] = identity(records);
    let parts = [subjects, engines]
        .into_iter()
        .filter(|part| !part.is_empty());
    // A browser would break a date at its hyphens.
    let began = (!began.is_empty()).then(|| html! { time { (began) } });
    join(parts.map(|part| html! { (part) }).chain(began), " · ")
}

/// Like [`heading`], as the title of a window.
pub(super) fn title(records: &[RunRecord]) -> String {
    let mut parts = identity(records).to_vec();
    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

fn identity(records: &[RunRecord]) -> [String; 3] {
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
    let began = records
        .iter()
        .filter_map(|record| record.measured.started_at)
        .min();
    let began = began.map(|at| at.strftime("%Y-%m-%d %H:%M UTC").to_string());
    [subjects, engines, began.unwrap_or_default()]
}

/// Renders the progress bar of a running sweep.
pub(super) fn progress(RunsDone { done, planned }: RunsDone) -> Html {
    html! {
        p class="progress" {
            @if done < planned {
                progress value=(done) max=(planned) {}
                (RUNNING) (done) " of " (count(planned, "run"))
            } @else {
                // A search adds runs as it goes, and late runs are repeated.
                (RUNNING) (count(done, "run")) " done, with more to add or repeat"
            }
        }
    }
}

/// Summarizes the workload, the x axis and the number of ok runs, for the line below the heading.
fn lead(Sweep { records, axis, .. }: Sweep<'_>, conclusions: &Conclusions<'_>) -> String {
    let shown: Vec<&RunRecord> = shown_series(conclusions)
        .into_iter()
        .flat_map(|series| series.records)
        .collect();
    let ok = shown.iter().filter(|record| record.is_ok()).count();
    let runs = count(shown.len(), "run");
    let mut outcome = if ok == shown.len() {
        "all correct".to_owned()
    } else {
        format!("{ok} correct")
    };
    let others = conclusions
        .failures()
        .iter()
        .filter(|failure| !failure.attempt.is_row() && !shown.contains(&failure.attempt.record))
        .count();
    if others > 0 {
        outcome += &format!("; {} did not pass", count(others, "other attempt"));
    }
    let default = || Parameter::default_axis(records.iter().map(|record| &record.run));
    let axis = axis.cloned().unwrap_or_else(default);
    let varying = Parameter::varying(records.iter().map(|record| &record.run));
    let axis = varying
        .first()
        .filter(|_| !varying.contains(&axis))
        .unwrap_or(&axis)
        .words();
    if !records.iter().all(RunRecord::has_verdict) {
        return format!(
            "A table of {}, against {axis}.",
            count(records.len(), "row")
        );
    }
    let workload = records
        .first()
        .map_or_else(Default::default, |record| record.settings().workload);
    if conclusions.series().iter().all(Series::is_as_it_is) {
        return format!("{workload}: your node, unchanged. {runs}, {outcome}.");
    }
    format!(
        "{workload}: {} and messages against {axis}. {runs}, {outcome}.",
        workload.latency_name()
    )
}
