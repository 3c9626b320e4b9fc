//! Runs every checker on a history.

use crate::checker::{AvailabilityReport, Exceptions, Report, Stats, counterexample};
use crate::history::History;
use crate::settings::Settings;

/// Runs all checkers on a history. `settings` supplies the required availability and consistency models.
pub fn check(history: &History, settings: &Settings) -> Report {
    let stats = Stats::of(history);
    let exceptions = Exceptions::of(history);
    let mut workload = history.workload().check(history, settings);
    if !workload.stories.is_empty()
        && let Some(cause) = counterexample::number_as_text(history)
    {
        workload.stories = vec![cause];
    }
    Report {
        availability: AvailabilityReport::new(&stats, settings.availability),
        stats,
        exceptions,
        workload,
    }
}
