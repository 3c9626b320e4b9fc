//! Runs every checker on a history.

use crate::checker::counterexample::{self, Claim, Counterexample};
use crate::checker::{AvailabilityReport, Exceptions, Report, Stats, Validity};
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
    if workload
        .stories
        .iter()
        .all(|story| story.claim() != Claim::WrongValue)
        && let Some(overlooked) = history.workload().overlooked(history)
    {
        let witnesses = overlooked.moments.iter().map(|witness| witness.operation);
        let overlooked =
            counterexample::number_as_text_among(history, witnesses).unwrap_or(overlooked);
        if workload.validity != Validity::Valid
            && workload
                .stories
                .iter()
                .all(|story| story.claim() == Claim::Nothing)
        {
            // The checker does not pass the history, and has no better reason.
            workload.stories = vec![overlooked];
        } else {
            let Counterexample {
                headline, advice, ..
            } = overlooked;
            workload.overlooked = Some(format!(
                "WARN {headline} Maelstrom's checker lets that pass.\n{advice}"
            ));
        }
    }
    Report {
        availability: AvailabilityReport::new(&stats, settings.availability),
        stats,
        exceptions,
        workload,
    }
}
