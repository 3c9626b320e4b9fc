//! What an unfinished sweep lacks, and the command that supplies it.

use std::path::Path;

use bench_harness::plural::count;
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::plan::Missing;
use bench_sweep::analysis::runs::RunCount;
use bench_sweep::spec::Limits;

use super::answer::Line;
use super::next_steps::limit_flags;

/// Returns no lines if the sweep is finished.
pub fn lines(conclusions: &Conclusions<'_>) -> Vec<Line> {
    let missing = conclusions.missing();
    if missing.is_empty() {
        return Vec::new();
    }
    let flags = Limits::flags(conclusions.limits());
    let is_stored = conclusions
        .runs()
        .spec
        .as_ref()
        .is_some_and(|spec| Limits::flags(&spec.limits) == flags);
    let command = match missing {
        [Missing::Confirm(_)] => Line::Confirm,
        _ if is_stored => Line::Resume(Vec::new()),
        _ => Line::Resume(limit_flags(conclusions.limits())),
    };
    vec![
        Line::Prose(format!(
            "This answer is unfinished. Missing: {}. To resume:",
            names(missing)
        )),
        command,
    ]
}

/// Says in one sentence what the sweep with this `label` lacks, for a comparison.
pub fn sentence(label: &str, conclusions: &Conclusions<'_>) -> Option<String> {
    let missing = conclusions.missing();
    (!missing.is_empty()).then(|| format!("{label} is unfinished. Missing: {}.", names(missing)))
}

pub fn confirm_command(folder: &Path) -> String {
    format!("{PROGRAM} confirm {}", shell::path(folder))
}

fn names(missing: &[Missing]) -> String {
    missing
        .iter()
        .map(|step| name(*step))
        .collect::<Vec<_>>()
        .join(", ")
}

fn name(step: Missing) -> String {
    match step {
        Missing::Listed(runs) => format!("{} of the listed values", share(runs)),
        Missing::Forecast(runs) => format!("{} of the forecast", share(runs)),
        Missing::AsWritten => "the runs of the source as it is written".to_owned(),
        Missing::Search => "the search with its fresh runs".to_owned(),
        Missing::Partitions => "the run with partitions".to_owned(),
        Missing::Tree => "the forecast for tree4".to_owned(),
        Missing::Rest => "the runs of a forecast".to_owned(),
        Missing::Confirm(runs) => format!("{} of confirm", share(runs)),
    }
}

fn share(RunCount { done, planned }: RunCount) -> String {
    format!("{} of {}", planned - done, count(planned, "run"))
}
