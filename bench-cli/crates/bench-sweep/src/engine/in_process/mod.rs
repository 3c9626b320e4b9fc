//! The in-process backend, which gives each run of the bundled node to [`bench_in_process`].

mod simulation;

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

use bench_data::record::{Details, Distribution, RunOutcome, Status};
use bench_data::spec::RunSpec;
use bench_evidence::explain::early_end;
use bench_evidence::judge::Findings;
use bench_harness::checker;
use tokio::sync::oneshot;

pub use self::simulation::{InProcessRun, SimulatedRun, Storage, run};
use super::{EngineResult, Phase, Progress, RunInterrupted, RunRequest};
use crate::supervise::stop::{Stop, StopSignal};

/// Executes a run of the bundled node on a thread of its own.
///
/// # Errors
/// If a stop was requested before the run began, or [`Stop::Now`] before it ended.
pub(super) async fn execute(
    request: RunRequest,
    progress: Progress,
    mut stop: StopSignal,
) -> Result<EngineResult, RunInterrupted> {
    if stop.current() != Stop::No {
        return Err(RunInterrupted);
    }
    let Some(config) = request.run.config() else {
        let reason = "only the bundled node runs inside bench-cli";
        return Ok(RunOutcome::failed(Status::BadArguments, reason).into());
    };
    progress.enter(Phase::Operations);

    // A simulation cannot be stopped halfway. A runtime waits for its blocking tasks, but a plain thread can be abandoned.
    let (sender, receiver) = oneshot::channel();
    let spawned = thread::Builder::new().spawn(move || {
        // Summarise on the same thread, because memory is cheapest to free on the thread that allocated it.
        let simulated = catch_unwind(AssertUnwindSafe(|| record(&request.run, config)));
        let _ = sender.send(simulated.unwrap_or_else(|panic| crashed(panic.as_ref())));
    });
    if let Err(error) = spawned {
        let reason = format!("cannot start a thread for the simulation: {error}");
        return Ok(RunOutcome::failed(Status::RunnerFailed, reason).into());
    }

    tokio::select! {
        biased;
        result = receiver => result.map_err(|_| RunInterrupted),
        () = stop.at_least(Stop::Now) => Err(RunInterrupted),
    }
}

fn crashed(panic: &(dyn Any + Send)) -> EngineResult {
    let message = panic_message(panic).unwrap_or("it panicked");
    let reason = format!("the simulation failed: {message}");
    RunOutcome::failed(Status::Crashed, reason).into()
}

/// Returns the text with which a simulation has panicked.
pub(crate) fn panic_message(panic: &(dyn Any + Send)) -> Option<&str> {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| panic.downcast_ref::<&str>().copied())
}

/// Simulates one run and reduces it to the result that a sweep records.
fn record(spec: &RunSpec, config: node::Config) -> EngineResult {
    let RunSpec { settings, seed, .. } = spec;
    let mut cluster =
        bench_in_process::Simulation::new(settings, config, seed.unwrap_or_default()).with_routes();
    if let Err(error) = cluster.run_to_end() {
        return RunOutcome::failed(Status::Crashed, error.to_string()).into();
    }
    let routes = cluster.take_routes();
    let traffic = cluster.traffic();
    let finished = InProcessRun { cluster }.finish(settings);
    let SimulatedRun {
        history, report, ..
    } = &finished;
    let anomalies = early_end::anomalies(history, report, None);
    let findings = Findings::from_history(history, settings, report, &anomalies, None);
    let outcome = RunOutcome::of(
        finished.metrics(settings, spec.batch_timeout),
        settings.recovery,
        || Some(0),
    )
    .judged(findings, settings);
    if outcome.status() == Status::Ok {
        let set = report.workload.set.as_ref();
        let distribution = set.and_then(|set| Distribution::of(&set.sorted_stable_latencies));
        return EngineResult {
            details: Details::of_latencies(distribution, routes.map(Ok)),
            ..outcome.into()
        }
        .with_traffic(Some(traffic));
    }
    let missing = checker::missing_values(history, settings.client_count(), settings.node_count);
    match missing {
        Some(missing) if outcome.status() != Status::LostValues => {
            outcome.with_detail(&missing).into()
        }
        _ => outcome.into(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::record::Metrics;
    use bench_harness::checker::Validity;
    use bench_harness::history::OpType;
    use bench_harness::results;
    use bench_harness::results::Plots;
    use bench_harness::settings::{
        Availability, Faults, Latency, LatencyDistribution, Nemesis, Settings,
    };
    use node::StrategyKind;

    use super::*;

    fn config(strategy: StrategyKind, batch_timeout_ms: u64) -> node::Config {
        node::Config {
            strategy,
            batch_timeout: Duration::from_millis(batch_timeout_ms),
        }
    }

    #[test]
    fn traffic_is_that_of_the_journal_even_if_messages_are_lost() {
        let mut settings = Settings {
            node_count: 12,
            time_limit: Duration::from_secs(2),
            ..Settings::default()
        };
        settings.message_faults.loss = 0.1;
        for strategy in StrategyKind::ALL {
            let config = config(strategy, 100);
            let mut simulation = InProcessRun::new(&settings, config, 1).with_journal();
            simulation.run_to_end().unwrap();
            let traffic = simulation.cluster.traffic();
            let SimulatedRun {
                journal,
                history,
                counts,
                ..
            } = simulation.finish(&settings);
            assert_eq!(
                journal.unwrap().traffic(history.nodes()),
                traffic,
                "{strategy:?}"
            );
            assert_eq!(traffic.messages, counts.servers.sent);
        }
    }

    #[test]
    fn every_strategy_passes_the_challenge_run_and_becomes_idle() {
        for strategy in StrategyKind::ALL {
            let settings = Settings::default();
            let mut simulation = InProcessRun::new(&settings, config(strategy, 200), 1);
            simulation.run_to_end().unwrap();
            assert!(
                simulation.settle(Duration::from_secs(20)),
                "{strategy:?} never becomes idle"
            );
            let finished = simulation.finish(&settings);
            assert_eq!(finished.report.validity(), Validity::Valid, "{strategy:?}");
        }
    }

    /// Requests queue behind messages with 8 s of latency, so their clients time out. After a reply to such a
    /// client, the network stops reading from the node.
    #[test]
    fn nothing_more_is_read_from_a_node_that_answers_too_late() {
        let latency = Latency {
            mean: Duration::from_secs(8),
            distribution: LatencyDistribution::Constant,
        };
        let time_limit = Duration::from_secs(60);
        let settings = Settings {
            node_count: 3,
            rate: 5.0,
            latency,
            time_limit,
            ..Settings::default()
        };
        let finished = run(&settings, config(StrategyKind::Direct, 100), 1).unwrap();
        let events = finished.history.events();
        let gave_up = events
            .iter()
            .filter(|event| matches!(event.kind, OpType::Info | OpType::Fail) && !event.is_final);
        assert!(gave_up.count() > 0);
        let final_answers = events
            .iter()
            .filter(|event| event.kind == OpType::Ok && event.is_final);
        assert!(final_answers.count() < 3);
    }

    #[test]
    fn a_seed_gives_the_same_run() {
        let settings = Settings {
            time_limit: Duration::from_secs(3),
            ..Settings::default()
        };
        let events = |seed| {
            let finished = run(&settings, config(StrategyKind::Hub, 100), seed).unwrap();
            (finished.history.events().to_vec(), finished.counts)
        };
        assert_eq!(events(7), events(7));
        assert_ne!(events(7), events(8));
    }

    #[test]
    fn the_metrics_are_those_that_results_edn_would_give() {
        let short = Settings {
            node_count: 5,
            time_limit: Duration::from_secs(4),
            ..Settings::default()
        };
        let cases = [
            short.clone(),
            Settings {
                rate: 0.0,
                ..short.clone()
            },
            Settings {
                availability: Some(Availability::Total),
                ..short.clone()
            },
            Settings {
                nemesis: Nemesis {
                    faults: Faults::partition(),
                    interval: Duration::from_secs(1),
                },
                ..short
            },
        ];
        for settings in cases {
            let finished = run(&settings, node::Config::default(), 5).unwrap();
            let SimulatedRun {
                history,
                counts,
                report,
                ..
            } = &finished;
            let printed = results::results(history, *counts, report, Plots::Skipped).pretty();
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(file.path(), printed).unwrap();
            let read = bench_data::record::results::read(file.path(), settings.workload).unwrap();
            assert_eq!(
                Metrics {
                    operation_latencies: None,
                    steady_p50: None,
                    ..finished.metrics(&settings, None)
                },
                read
            );
        }
    }
}
