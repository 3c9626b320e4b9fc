//! Decides whether the simulated date made a node crash at its start, as it does if the node's IDs count from a later day.

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::start_date::StartDate;
use bench_harness::history::History;

use super::NodeRecord;
use crate::runner::RunControl;
use crate::runner::short_run::{EarlyEnd, ShortRun, ShortRunInterrupted};

/// Adds the date to the `error` of `run`, if that is a crash which the date has caused. Returns the date that works.
pub(in crate::runner) fn blame(
    run: &TestConfig,
    history: &History,
    error: &mut RunError,
) -> Result<Option<StartDate>, ShortRunInterrupted> {
    let RunError::Node { what, .. } = error else {
        return Ok(None);
    };
    if run.clock == ClockKind::Real || !history.events().is_empty() {
        return Ok(None);
    }

    // Only a node's first such crash is examined.
    let record = NodeRecord::of(&run.node);
    let working = match record.working_date.get() {
        Some(known) => *known,
        None => {
            let found = find_working_date(run)?;
            *record.working_date.get_or_init(|| found)
        }
    };
    let simulated = run.start_date();
    let working = working.filter(|date| *date != simulated);
    if let Some(date) = working {
        *what +=
            &format!(" on the simulated date {simulated}, but starts with --start-date {date}");
    }
    Ok(working)
}

fn find_working_date(run: &TestConfig) -> Result<Option<StartDate>, ShortRunInterrupted> {
    // An epoch of today may lie after today's midnight.
    for date in [StartDate::today(), StartDate::tomorrow()] {
        if date != run.start_date() && starts_on(run, date)? {
            // A crash that does not return with the first date had another cause.
            let is_cause = !starts_on(run, run.start_date())?;
            return Ok(is_cause.then_some(date));
        }
    }
    Ok(None)
}

fn starts_on(run: &TestConfig, date: StartDate) -> Result<bool, ShortRunInterrupted> {
    let start = ShortRun::from_run(run, &RunControl::default()).on_date(date);
    let outcome = start.without_faults().until(EarlyEnd::AllInits).start()?;
    Ok(outcome.error.is_none())
}
