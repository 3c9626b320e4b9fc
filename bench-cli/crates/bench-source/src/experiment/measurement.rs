//! Executes one trial, and reduces it to the figures that the experiment compares.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bench_evidence::causes::Causes;
use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::judge::Cause;
use bench_evidence::measure::budget::MessageCount;
use bench_evidence::measure::estimate::{self, Estimate};
use bench_evidence::measure::{budget, early_count};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::routes::{self, RoutesResult};
use bench_harness::checker::Validity;
use bench_harness::checker::set_full::Quantiles;
use bench_harness::edn;
use bench_harness::network::traffic::Traffic;
use bench_harness::settings::Settings;
use bench_runner::runner::{ExecutedRun, RunControl, TestResult, execute};

use super::{OnEstimate, TrialSettings};
use crate::{Source, tree};

/// Trials share their seed, so that only the changed constant tells them apart.
const SEED: u64 = 1;
/// Added to latencies, so that a change from 1 ms to 2 ms is no effect.
const LATENCY_FLOOR_MS: f64 = 20.0;

/// How msgs/op and the stable latency differ between two runs, as logarithms of ratios.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub(crate) messages: f64,
    pub(crate) latency: f64,
    /// Whether both runs have sent the same messages at the same times.
    pub(crate) is_nil: bool,
}

impl Cost {
    pub(crate) fn between(before: &Figures, after: &Figures) -> Cost {
        let latencies = before.log_latency().zip(after.log_latency());
        Cost {
            messages: after.log_messages() - before.log_messages(),
            latency: latencies.map_or(0.0, |(before, after)| after - before),
            is_nil: before.has_traffic_of(after),
        }
    }

    /// Returns the change in the other direction.
    pub(crate) fn reversed(self) -> Cost {
        Cost {
            messages: -self.messages,
            latency: -self.latency,
            ..self
        }
    }

    /// Batching trades messages for latency, so changes in the other direction do not count.
    pub(crate) fn size(self) -> f64 {
        (-self.messages).max(0.0) + self.latency.max(0.0)
    }
}

/// A trial that was stopped because of its messages. A sweep need not make such a run again.
#[derive(Debug)]
pub struct StoppedTrial {
    pub settings: Settings,
    pub seed: u64,
    pub duration: Duration,
    pub message_count: MessageCount,
    pub reason: String,
    pub causes: Causes,
}

/// A simulated trial of the unmodified node in which nothing went wrong. A sweep takes it as its first short run.
#[derive(Debug)]
pub struct CorrectTrial {
    pub settings: Settings,
    pub seed: u64,
    pub duration: Duration,
    pub message_count: MessageCount,
    /// What its `results.edn` would have.
    pub results: edn::Value,
    pub routes: RoutesResult,
    pub causes: Causes,
    pub traffic: Traffic,
}

impl CorrectTrial {
    fn from_run(
        run: &ExecutedRun,
        message_count: MessageCount,
        duration: Duration,
    ) -> Option<CorrectTrial> {
        let TestResult {
            history,
            journal,
            results,
            validity,
            ..
        } = run.result.as_ref().ok()?;
        if *validity != Validity::Valid
            || !run.evidence.findings.is_empty()
            || !routes::exist_in(history)
        {
            return None;
        }

        let routes = routes::follow(history, journal);
        Some(CorrectTrial {
            settings: run.spec.settings.clone(),
            seed: SEED,
            duration,
            message_count,
            results: results.clone(),
            causes: Causes::find(history, journal, routes.as_ref().ok(), &[]),
            routes,
            traffic: journal.traffic(&run.spec.names),
        })
    }
}

/// What one trial has measured.
#[derive(Clone, Copy)]
pub(super) struct Figures {
    msgs_per_op: f64,
    latencies: Option<Quantiles>,
    /// The mean time at which the messages between nodes were sent. `None` if the run was stopped.
    mean_send_ms: Option<f64>,
    /// How long values wait in each node, if they do.
    pub(crate) wait_ms: Option<u64>,
    pub(crate) estimate: Estimate,
}

impl Figures {
    /// `full` has the settings of the run that is estimated.
    fn from_run(
        run: ExecutedRun,
        message_count: MessageCount,
        full: &Settings,
    ) -> anyhow::Result<Figures> {
        let result = run.result?;
        let short = &run.spec.settings;
        let msgs_per_op = run
            .measurements
            .msgs_per_op()
            .context("the node was sent no operation")?;
        let latencies = run.measurements.stable_latencies;
        let routes = routes::exist_in(&result.history)
            .then(|| routes::follow(&result.history, &result.journal));

        let idle_rate = estimate::idle_rate(&result.journal, short.recovery);
        let median_ms = latencies.map(|latencies| latencies.median as f64);
        let estimate = Estimate::Figures {
            msgs_per_op: estimate::msgs_per_op(
                message_count,
                run.measurements.operations,
                idle_rate,
                short,
                full,
            ),
            median_ms: median_ms
                .map(|ms| ms * estimate::latency_factor(ms, short.time_limit, full.time_limit)),
            max_ms: latencies.map(|latencies| latencies.max as f64),
            is_valid: result.validity == Validity::Valid
                && !run.evidence.findings.has(&Cause::Stuck),
        };

        let messages = result.journal.messages();
        let total_send_ms: f64 = messages
            .iter()
            .map(|message| message.sent as f64 / 1e6)
            .sum();
        Ok(Figures {
            mean_send_ms: Some(total_send_ms / messages.len().max(1) as f64),
            msgs_per_op,
            latencies,
            wait_ms: routes.and_then(|routes| routes.ok()?.wait_in_each_node_ms()),
            estimate,
        })
    }

    fn extrapolated(message_count: MessageCount, settings: &Settings) -> Figures {
        let stretch = (settings.time_limit + settings.recovery).as_millis() as f64
            / message_count.elapsed_ms.max(1) as f64;
        let operations = settings.rate * settings.time_limit.as_secs_f64();
        Figures {
            msgs_per_op: message_count.messages as f64 * stretch / operations,
            latencies: None,
            mean_send_ms: None,
            wait_ms: None,
            estimate: Estimate::Flood(message_count),
        }
    }

    fn has_traffic_of(&self, other: &Figures) -> bool {
        /// Setting a timer can shift a thread by microseconds.
        const MAX_SHIFT_MS: f64 = 0.5;
        let shift = self
            .mean_send_ms
            .zip(other.mean_send_ms)
            .map(|(own, other)| (own - other).abs());
        self.msgs_per_op == other.msgs_per_op && shift.is_some_and(|ms| ms < MAX_SHIFT_MS)
    }

    fn log_messages(&self) -> f64 {
        self.msgs_per_op.max(1e-3).ln()
    }

    fn log_latency(&self) -> Option<f64> {
        self.latencies.map(|latencies| {
            f64::midpoint(
                log_with_floor(latencies.median),
                log_with_floor(latencies.p95),
            )
        })
    }
}

impl Source {
    /// Executes one trial in a temporary folder.
    pub(super) fn measure(
        &self,
        node: NodeCommand,
        settings: &Settings,
        conditions: &TrialSettings<'_>,
        clock: ClockKind,
    ) -> anyhow::Result<Figures> {
        self.measure_and_watch(node, settings, conditions, clock, None)
    }

    /// Returns the simulated trial of the unmodified node, if that was stopped because of its messages.
    pub fn stopped_trial(&self) -> Option<&StoppedTrial> {
        self.stopped_trial.get()
    }

    /// Returns the simulated trial of the unmodified node, if that was correct.
    pub fn correct_trial(&self) -> Option<&CorrectTrial> {
        self.correct_trial.get()
    }

    /// Like [`Source::measure`], but passes the count of messages to `on_early_count` during the run. Only the trial of the
    /// unmodified node has that callback. It is kept as [`Source::stopped_trial`] or [`Source::correct_trial`].
    pub(super) fn measure_and_watch(
        &self,
        node: NodeCommand,
        settings: &Settings,
        conditions: &TrialSettings<'_>,
        clock: ClockKind,
        on_early_count: Option<OnEstimate<'_>>,
    ) -> anyhow::Result<Figures> {
        let start = Instant::now();
        let (run, message_count) =
            self.execute_trial(node, settings, clock, SEED, on_early_count)?;
        let is_kept = on_early_count.is_some() && clock == ClockKind::Simulated;
        if message_count.has_ended_early() {
            if is_kept && let (Err(error), Some((history, journal))) = (&run.result, &run.partial) {
                self.stopped_trial.get_or_init(|| StoppedTrial {
                    settings: settings.clone(),
                    seed: SEED,
                    duration: start.elapsed(),
                    message_count,
                    reason: error.to_string(),
                    causes: Causes::find(history, journal, None, &[]),
                });
            }
            return Ok(Figures::extrapolated(message_count, settings));
        }
        if is_kept && let Some(trial) = CorrectTrial::from_run(&run, message_count, start.elapsed())
        {
            self.correct_trial.get_or_init(|| trial);
        }
        Figures::from_run(run, message_count, conditions.settings)
    }

    /// Returns whether the node answers `init`, and then crashes, in a trial with another seed than the usual one.
    pub(super) fn crashes_again(
        &self,
        node: NodeCommand,
        settings: &Settings,
        clock: ClockKind,
    ) -> bool {
        self.execute_trial(node, settings, clock, SEED + 1, None)
            .is_ok_and(|(run, _)| {
                let had_operations = run
                    .partial
                    .is_some_and(|(history, _)| !history.events().is_empty());
                match run.result {
                    Err(RunError::Node { tail, .. }) => {
                        had_operations || tail.stdout.contains("\"init_ok\"")
                    }
                    _ => false,
                }
            })
    }

    fn execute_trial(
        &self,
        node: NodeCommand,
        settings: &Settings,
        clock: ClockKind,
        seed: u64,
        on_early_count: Option<OnEstimate<'_>>,
    ) -> anyhow::Result<(ExecutedRun, MessageCount)> {
        let mut folder = tempfile::Builder::new()
            .prefix("trial-")
            .tempdir_in(tree::parent(&self.folder))?;
        std::fs::write(
            folder.path().join(budget::FILE),
            max_messages(settings).to_string(),
        )?;
        // This has no effect on the trials that share the cores in a pool of threads.
        std::fs::write(folder.path().join(budget::ALL_CORES_FILE), "")?;

        let config = TestConfig {
            seed,
            ..TestConfig::silent(node, settings.clone(), clock, folder.path().to_owned())
        };
        let control = RunControl {
            keeps_clock: true,
            is_disposable: true,
            ..RunControl::default()
        };
        let run = std::thread::scope(|scope| {
            let (_while_running, end) = mpsc::channel();
            let directory = &config.directory;
            if let Some(on_early_count) = on_early_count {
                scope.spawn(move || {
                    early_count::watch(
                        || vec![directory.clone()],
                        &end,
                        |count| on_early_count(Estimate::Early(count)),
                    );
                });
            }
            execute(&config, &control, &mut |_| ())
        });

        // The error points to the node's log, so that file must stay.
        folder.disable_cleanup(matches!(run.result, Err(RunError::Node { .. })));

        Ok((run, MessageCount::read(folder.path()).unwrap_or_default()))
    }
}

fn log_with_floor(latency_ms: u64) -> f64 {
    (latency_ms as f64 + LATENCY_FLOOR_MS).ln()
}

/// Returns the messages at which a trial ends. A node that sends more would take minutes for its trials.
fn max_messages(settings: &Settings) -> u64 {
    let operations = settings.rate * settings.time_limit.as_secs_f64();
    budget::MIN_MESSAGES.max((early_count::FLOOD_MSGS_PER_OP * operations) as u64)
}
