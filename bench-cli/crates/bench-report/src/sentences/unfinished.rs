//! What an unfinished sweep lacks.

use bench_analysis::Conclusions;
use bench_analysis::Proof;
use bench_analysis::conclusions::default_limits_at;
use bench_analysis::plan::UnfinishedStep;
use bench_analysis::runs::RunCount;
use bench_data::record::RunRecord;
use bench_data::spec::names::distinct;
use bench_harness::plural::{count, enumeration};

/// Says in one sentence what the sweep with this `label` lacks, or why more runs cannot help.
pub fn sentence(label: &str, conclusions: &Conclusions<'_>) -> Option<String> {
    let sweep = conclusions.runs();
    if let Some(parameter) = Proof::new(sweep).ignored_parameter() {
        let cause = if sweep.has_script_lost_parameter() {
            "was made by a script that has not passed on"
        } else {
            "has measured a node that ignores"
        };
        return Some(format!(
            "{label} {cause} the {}, so its values differ only by chance.",
            parameter.words()
        ));
    }

    let skips_plots = [sweep, sweep.or_simulated()].iter().any(|part| {
        part.notes()
            .planning
            .is_some_and(|planning| planning.answer_only)
    });
    let mut missing = conclusions.missing().to_vec();
    // The limits may be those of a sweep beside this one. A sweep without a challenge owes only its listed runs.
    if !has_own_limits(conclusions) {
        missing.retain(|step| {
            matches!(
                step,
                UnfinishedStep::Listed(_)
                    | UnfinishedStep::Forecast(_)
                    | UnfinishedStep::Confirm(_)
            )
        });
    }

    let names = distinct(missing.iter().map(|step| name(*step, skips_plots)));
    (!names.is_empty()).then(|| {
        format!(
            "{label} is unfinished. It still needs {}.",
            enumeration(&names)
        )
    })
}

fn has_own_limits(conclusions: &Conclusions<'_>) -> bool {
    let settings = conclusions.records().iter().map(RunRecord::settings);
    let spec = conclusions.runs().spec();
    spec.is_none_or(|spec| !spec.limits.is_empty()) || !default_limits_at(settings).is_empty()
}

fn name(step: UnfinishedStep, skips_plots: bool) -> String {
    match step {
        UnfinishedStep::Listed(_) if skips_plots => "the full runs of your code".to_owned(),
        UnfinishedStep::Listed(runs) => format!("{} for the table and the plots", share(runs)),
        UnfinishedStep::Forecast(runs) => format!("{} of the forecast", share(runs)),
        UnfinishedStep::AsWritten => "the runs of your unmodified code".to_owned(),
        UnfinishedStep::Search => "the search for the best timeout".to_owned(),
        UnfinishedStep::Partitions => "the runs with partitions".to_owned(),
        UnfinishedStep::Tree => "the forecast for tree4".to_owned(),
        UnfinishedStep::Rest => "the runs of a forecast".to_owned(),
        UnfinishedStep::Confirm(runs) => format!("{} of confirm", share(runs)),
    }
}

fn share(RunCount { done, planned }: RunCount) -> String {
    match done {
        0 => count(planned, "run"),
        _ => format!("{} of {}", planned - done, count(planned, "run")),
    }
}
