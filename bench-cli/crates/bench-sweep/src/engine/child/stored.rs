//! Measures a run that somebody else started, from the files that it left.

use std::path::Path;
use std::time::Duration;

use anyhow::bail;
use bench_data::record::results::Metrics;
use bench_data::record::{Details, RunOutcome, Status, results};
use bench_data::spec::RunSpec;
use bench_evidence::store::recorded;
use bench_harness::checker::missing_values;
use bench_harness::history::file::read_edn;
use bench_harness::settings::WorkloadKind;

use super::exit_outcome::{self, RunFiles};
use super::messages::{self, MessageFigures};
use crate::engine::{Backend, EngineResult};

/// Returns the steady-state median of the run in `folder`, with the batch timeout of `run`.
pub(crate) fn steady_median(run: &RunSpec, folder: &Path) -> Option<Duration> {
    let mut metrics = Metrics::default();
    exit_outcome::add_history(&mut metrics, &RunFiles::new(folder.to_owned()), run);
    metrics.steady_p50
}

/// Judges and measures a run as a sweep would have. `folder` has its files; `None` if there is only `results`.
pub(crate) fn measure(
    run: &RunSpec,
    folder: Option<&Path>,
    results: &Path,
) -> anyhow::Result<EngineResult> {
    let settings = &run.settings;
    if let Some(folder) = folder
        && !results.exists()
    {
        let outcome = match recorded::crash(folder) {
            Some(reason) => RunOutcome::failed(Status::Crashed, reason),
            None => RunOutcome::failed(
                Status::Unreadable,
                "it has no results.edn; was it interrupted?",
            ),
        };
        return Ok(outcome.into());
    }
    let mut metrics = match results::read(results, settings.workload) {
        Ok(metrics) => metrics,
        Err(error) if run.has_settings() => {
            return Ok(RunOutcome::failed(Status::Unreadable, error.to_string()).into());
        }
        Err(error) => return Err(error),
    };
    // Under faults, a value may take longer than the recovery. Only a history shows that one was lost.
    let as_stored = |metrics| RunOutcome::of(metrics, settings.recovery, || Some(0));
    let Some(folder) = folder else {
        return Ok(as_stored(metrics).into());
    };
    let files = RunFiles::new(folder.to_owned());
    let Some(history) = files.history() else {
        // Only the history shows a loss that Maelstrom has overlooked.
        if let Some(Err(error)) = files.text("history.edn").map(|text| read_edn(&text)) {
            let file = folder.join("history.edn");
            bail!(
                "cannot read {}: {error:#}; repair that file, or remove it to import only Maelstrom's verdict",
                file.display()
            );
        }
        return Ok(as_stored(metrics).into());
    };
    if !run.has_settings() {
        // Findings and routes depend on the numbers of nodes and clients.
        exit_outcome::add_history(&mut metrics, &files, run);
        // Only `broadcast` marks its final reads. Each client's stands for a node.
        let is_broadcast = history.workload() == WorkloadKind::Broadcast;
        let has_loss = || is_broadcast && missing_values(history, usize::MAX, usize::MAX).is_some();
        let outcome = RunOutcome::of(metrics, settings.recovery, || (!has_loss()).then_some(0));
        let distribution = exit_outcome::distribution(&outcome, &files);
        let traffic = messages::traffic(folder, history.clone());
        return Ok(EngineResult {
            details: Details::of_latencies(distribution, None),
            ..outcome.into()
        }
        .with_traffic(traffic));
    }
    let findings = files.findings(settings);
    let outcome =
        exit_outcome::from_metrics(metrics, &files, run).judged(findings.clone(), settings);
    let MessageFigures {
        routes,
        causes,
        timer_p99,
        traffic,
    } = match run.backend() {
        Backend::Maelstrom => files.journal_figures(settings, outcome.status() == Status::Ok),
        _ => files.stored_figures(),
    };
    Ok(EngineResult {
        details: Details::of_latencies(exit_outcome::distribution(&outcome, &files), routes),
        timer_p99,
        ..outcome.into()
    }
    .with_traffic(traffic)
    .with_causes(causes.with_fatal(&findings, folder, "")))
}
