//! The section of `report.html` that lists the settings of a sweep, and the command that repeats it.

use std::path::Path;

use bench_analysis::{SweepRuns, names};
use bench_data::record::{RunRecord, columns};
use bench_data::spec::names::distinct;
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::output::html;
use bench_harness::plural::count;
use maud::{Html, html};

use super::header::typical_runs;
use super::location::{Location, where_to_run};
use crate::SweepReport;
use crate::sentences::heading::engine_and_version;

pub(super) fn render(report: &SweepReport<'_>, sweep: &SweepRuns) -> Html {
    let spec = report.sweep.spec;
    let ended = sweep.ended().into_iter();
    let all: Vec<&RunRecord> = ended.map(|attempt| attempt.record).collect();
    let records = &*typical_runs(sweep);
    let values =
        |text: &dyn Fn(&RunRecord) -> String| distinct(records.iter().map(text)).join(" / ");
    let began = || all.iter().filter_map(|record| record.measured.started_at);
    let time = |at: Option<_>| at.map(columns::to_the_second).unwrap_or_default();
    let took: Option<f64> = all
        .iter()
        .map(|record| record.duration().map(columns::seconds))
        .sum();
    let mut pairs = vec![
        ("Node", values(&|record| record.run.node.shown())),
        ("Series", values(&RunRecord::series)),
        ("Parameters", parameters(&all)),
        ("Engine", values(&engine_and_version)),
        (
            "bench-cli",
            values(&|record| record.measured.bench_version.clone()),
        ),
        ("First run began", time(began().min())),
        ("Last run began", time(began().max())),
        (
            "Total run time",
            took.map(|took| format!("{took:.0} s in {}", count(all.len(), "run")))
                .unwrap_or_default(),
        ),
    ];
    pairs.retain(|(_, value)| !value.is_empty());
    if let Some(sampled) = spec.and_then(SweepSpec::sampled) {
        pairs.push(("Sample of the configurations", sampled));
    }
    let settings = names::settings(records).join(", ");
    pairs.push((
        "Settings",
        if settings.is_empty() {
            "unknown".to_owned()
        } else {
            settings
        },
    ));
    html! { (html::definitions(&pairs)) (repeat_command(report)) }
}

/// Renders the command that repeats the sweep.
fn repeat_command(report: &SweepReport<'_>) -> Html {
    let location = Location::new(Path::new(report.folder), report.sweep.spec);
    let command = CommandLine::new("sweep").with_path("--spec", &location.folder);
    html! {
        h3 { "To repeat it" }
        @if report.sweep.spec.is_some() {
            pre { code { (command.render(Reader::Anyone)) } }
            (where_to_run(&location))
        } @else {
            p class="note" {
                "There is no sweep.toml next to the runs, so the command that made them is not known. "
                "The CSV has the settings of each run."
            }
        }
    }
}

/// Lists the node's own parameters and the batch timeout, each with the values that were measured.
fn parameters(records: &[&RunRecord]) -> String {
    let all = Parameter::all(records.iter().map(|record| &record.run));
    let own = all
        .iter()
        .filter(|parameter| matches!(parameter, Parameter::User(_) | Parameter::BatchTimeout));
    let mut by_timeout = records.to_vec();
    by_timeout.sort_by_key(|record| record.run.batch_timeout);
    let shown = own.map(|parameter| {
        let shown =
            distinct(by_timeout.iter().map(|record| parameter.shown(&record.run))).join(", ");
        format!("{}: {shown}", parameter.words())
    });
    shown.collect::<Vec<_>>().join("; ")
}
