//! Measures a run that somebody else started, from the files that it left.

use std::path::Path;

use bench_test::store::recorded;

use super::exit_outcome::{self, RunFiles};
use super::messages::{self, MessageFigures};
use crate::engine::{Backend, EngineResult};
use crate::record::{Outcome, StableLatencies, Status, results};
use crate::spec::RunSpec;

/// Judges and measures a run as a sweep would have. `folder` has its files; `None` if there is only `results`.
pub(crate) fn measure(run: &RunSpec, folder: Option<&Path>, results: &Path) -> anyhow::Result<EngineResult> {
    let settings = &run.settings;
    if let Some(folder) = folder.filter(|_| !results.exists()) {
        let interrupted =
            || Outcome::failed(Status::Unreadable, "it has no results.edn; was it interrupted?");
        let crash = recorded::crash(folder).map(|reason| Outcome::failed(Status::Crashed, reason));
        return Ok(crash.unwrap_or_else(interrupted).into());
    }
    let mut metrics = match results::read(results, settings.workload) {
        Ok(metrics) => metrics,
        Err(error) if run.has_settings() => {
            return Ok(Outcome::failed(Status::Unreadable, error.to_string()).into());
        }
        Err(error) => return Err(error),
    };
    let Some(folder) = folder else { return Ok(Outcome::of(metrics, settings.recovery, || None).into()) };
    let files = RunFiles::new(folder.to_owned());
    if !run.has_settings() {
        // Findings and routes depend on the numbers of nodes and clients.
        metrics.operation_latencies = files.history().and_then(StableLatencies::of_operations);
        let outcome = Outcome::of(metrics, settings.recovery, || None);
        let distribution = exit_outcome::distribution(&outcome, &files);
        let traffic = files.history().and_then(|history| messages::traffic(folder, history.clone()));
        return Ok(EngineResult { distribution, ..outcome.into() }.with_traffic(traffic));
    }
    let outcome = exit_outcome::from_metrics(metrics, &files, settings).judged(files.findings(settings));
    let MessageFigures { routes, timer_p99, traffic } = match run.backend() {
        Backend::Maelstrom => files.journal_figures(settings, outcome.status() == Status::Ok),
        _ => files.stored_figures(),
    };
    let distribution = exit_outcome::distribution(&outcome, &files).map(|it| it.with_routes(routes));
    Ok(EngineResult { distribution, timer_p99, ..outcome.into() }.with_traffic(traffic))
}
