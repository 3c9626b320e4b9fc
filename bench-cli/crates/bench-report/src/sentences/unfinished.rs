//! What an unfinished sweep lacks.

use bench_harness::plural::{count, enumeration};
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::plan::Missing;
use bench_sweep::analysis::runs::RunCount;

/// Says in one sentence what the sweep with this `label` lacks.
pub fn sentence(label: &str, conclusions: &Conclusions<'_>) -> Option<String> {
    let missing = conclusions.missing();
    (!missing.is_empty())
        .then(|| format!("{label} is unfinished. It still needs {}.", names(missing)))
}

fn names(missing: &[Missing]) -> String {
    let names: Vec<String> = missing.iter().map(|step| name(*step)).collect();
    enumeration(&names)
}

fn name(step: Missing) -> String {
    match step {
        Missing::Listed(runs) => format!("{} for the table and the plots", share(runs)),
        Missing::Forecast(runs) => format!("{} of the forecast", share(runs)),
        Missing::AsWritten => "the runs of your unmodified code".to_owned(),
        Missing::Search => "the search for the best timeout".to_owned(),
        Missing::Partitions => "the runs with partitions".to_owned(),
        Missing::Tree => "the forecast for tree4".to_owned(),
        Missing::Rest => "the runs of a forecast".to_owned(),
        Missing::Confirm(runs) => format!("{} of confirm", share(runs)),
    }
}

fn share(RunCount { done, planned }: RunCount) -> String {
    match done {
        0 => count(planned, "run"),
        _ => format!("{} of {}", planned - done, count(planned, "run")),
    }
}
