//! Lets a test answer the runs of its thread's sweeps, so that they start no process.

use std::cell::RefCell;
use std::time::Duration;

use bench_data::record::{RunOutcome, Status};
use bench_evidence::causes::Causes;
use bench_evidence::judge::Findings;
use bench_evidence::measure::budget::MessageCount;
use bench_evidence::routes;
use bench_evidence::store::journal::Journal;
use bench_harness::history::History;
use bench_harness::network::counts::MessageCounts;
use bench_harness::settings::Settings;
use bench_harness::verdict;

use super::in_process::SimulatedRun;
use super::{EngineResult, RunRequest};

type StandIn = Box<dyn FnMut(&RunRequest) -> EngineResult>;

thread_local! {
    static STAND_IN: RefCell<Option<StandIn>> = const { RefCell::new(None) };
}

/// Gives `stand_in` every run that `command` executes.
pub fn with<T>(
    stand_in: impl FnMut(&RunRequest) -> EngineResult + 'static,
    command: impl FnOnce() -> T,
) -> T {
    let outer = STAND_IN.replace(Some(Box::new(stand_in)));
    let result = command();
    STAND_IN.set(outer);
    result
}

pub(super) fn run(request: &RunRequest) -> Option<EngineResult> {
    STAND_IN.with_borrow_mut(|stand_in| Some(stand_in.as_mut()?(request)))
}

pub(crate) fn is_active() -> bool {
    STAND_IN.with_borrow(Option::is_some)
}

/// Judges and measures a run of `broadcast` from its history and its messages, as the runner and its sweep would.
pub fn measure(
    settings: &Settings,
    batch_timeout: Option<Duration>,
    history: History,
    journal: &Journal,
    counts: MessageCounts,
    message_count: Option<MessageCount>,
) -> EngineResult {
    if message_count.is_some_and(MessageCount::has_ended_early) {
        let stopped = EngineResult::from(RunOutcome::failed(Status::RunnerFailed, "stopped"));
        return stopped
            .with_causes(Causes::find(&history, journal, None, &[]))
            .with_message_count(message_count);
    }
    let run = SimulatedRun {
        report: verdict::check(&history, settings),
        history,
        counts,
        journal: None,
    };
    let SimulatedRun {
        history, report, ..
    } = &run;
    let anomalies = &report.workload.stories;
    let findings = Findings::from_history(history, settings, report, anomalies, None);
    let outcome = RunOutcome::of(
        run.metrics(settings, batch_timeout),
        settings.recovery,
        || Some(0),
    )
    .judged(findings, settings);
    let routes = (outcome.status() == Status::Ok).then(|| routes::follow(history, journal));
    let causes = Causes::find(history, journal, routes.iter().flatten().next(), anomalies);
    let mut result = EngineResult::from(outcome)
        .with_causes(causes)
        .with_message_count(message_count);
    // The percentiles are left out, since only plots need them.
    result.details.routes = routes.map(Box::new);
    result
}
