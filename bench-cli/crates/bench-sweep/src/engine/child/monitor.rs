//! Watches the child process of a run: reports its phases, and kills it if it exceeds its deadline or hangs.

use std::io;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bench_data::record::{RunOutcome, Status};
use bench_evidence::options::engine::ClockKind;
use bench_runner::process::orphans;
use tokio::process::Command;

use super::deadline::{Deadline, has_jvm_in_group};
use super::exit_outcome::RunFiles;
use super::footprint::Meter;
use super::heartbeat::Heartbeat;
use super::phases::PhaseReader;
use super::{LOG_FILE, current_store, default_deadline, latest_store};
use crate::engine::{Backend, Engine, EngineResult, Phase, Progress, RunRequest, StopSignal};
use crate::supervise::process::{
    Exit, TICK, children_cpu, deprioritise, supervise_until, waits_for_terminal,
};

pub(super) struct Monitor<'a> {
    engine: &'a Engine,
    request: &'a RunRequest,
    backend: Backend,
    progress: Progress,
    phases: PhaseReader,
    last_phase: Option<Phase>,
    meter: Meter,
    /// The deadline under Maelstrom, which counts from the launch of the first node. With our own runner, the deadline
    /// counts from the spawn, and `supervise_until` enforces it.
    deadline: Deadline,
    heartbeat: Heartbeat,
    /// For a run without a deadline: how long its log may stay unchanged before it counts as hung.
    max_silence: Option<Duration>,
    waits_for_terminal: bool,
}

impl<'a> Monitor<'a> {
    /// Reports that the run is starting. Its log file must exist.
    pub(crate) fn start(
        engine: &'a Engine,
        request: &'a RunRequest,
        progress: Progress,
    ) -> io::Result<Monitor<'a>> {
        let phases = PhaseReader::open(&request.directory.join(LOG_FILE))?;
        progress.enter(Phase::Starting);

        let settings = &request.run.settings;
        let jepsen_log = current_store(&request.directory).join("jepsen.log");
        let has_deadline = request.deadline != Duration::MAX;
        Ok(Monitor {
            engine,
            request,
            backend: engine.backend(&request.run),
            progress,
            phases,
            last_phase: None,
            meter: Meter::new(settings.time_limit, &request.directory),
            deadline: Deadline::new(request.deadline),
            heartbeat: Heartbeat::new(jepsen_log, Instant::now()),
            max_silence: (!has_deadline).then(|| default_deadline(settings)),
            waits_for_terminal: false,
        })
    }

    /// Spawns `command`, and waits until it and all its nodes have ended.
    pub(crate) async fn supervise(
        &mut self,
        command: Command,
        stop: StopSignal,
    ) -> io::Result<Exit> {
        let tick = match self.backend {
            // In real time, the next run of a launch group waits for this run's set-up.
            Backend::Runner(ClockKind::Real) => TICK / 10,
            _ => TICK,
        };
        let deadline_from_spawn = match self.backend {
            Backend::Maelstrom => Duration::MAX,
            _ => self.request.deadline,
        };

        let exit = supervise_until(command, deadline_from_spawn, stop, tick, |child| {
            self.report_progress(child);
            self.is_overdue(child)
        })
        .await;

        self.progress.cpu_at_end.get_or_init(children_cpu);
        orphans::end_run(&self.request.directory);
        exit
    }

    /// Tells the scheduler when the process `child` enters a new phase, and reports its CPU and memory usage.
    fn report_progress(&mut self, child: u32) {
        let entered = self.phases.poll();
        self.last_phase = entered.or(self.last_phase);

        if self.backend == Backend::Maelstrom
            && let Some(phase) = self.last_phase
            && let Some(footprint) = self.meter.poll(child, phase)
        {
            self.progress.set_footprint(footprint);
        }

        if let Some(phase) = entered {
            // Maelstrom's checkers use all cores, while the next run may already be measuring.
            if phase == Phase::Checking
                && self
                    .progress
                    .is_low_priority_requested
                    .load(Ordering::Relaxed)
            {
                deprioritise(child);
            }
            self.progress.enter(phase);
        }
    }

    fn is_overdue(&mut self, child: u32) -> bool {
        if self.backend == Backend::Maelstrom {
            let directory = &self.request.directory;
            let has_launched = self.last_phase.is_some() || has_node_logs(directory);
            let is_jvm = || is_jvm(self.engine, child, directory);
            self.waits_for_terminal = waits_for_terminal(child);
            if self.waits_for_terminal || self.deadline.poll(TICK, has_launched, is_jvm) {
                return true;
            }
        }

        self.max_silence
            .is_some_and(|max| self.heartbeat.silence(Instant::now()) > max)
    }

    /// Returns the result of a run that was killed, since it would not have ended in time. The result's reason says
    /// whether a script or a busy machine is the likely cause.
    pub(crate) fn explain_kill(&self) -> EngineResult {
        if self.waits_for_terminal {
            let reason = "it wants to read from the terminal, as for a password, which a run in the background cannot. \
                          If it calls sudo, run sudo -v in this terminal first";
            return RunOutcome::failed(Status::RunnerFailed, reason).into();
        }
        if self.deadline.is_loading() {
            return timeout_on_busy_machine(
                self.deadline.limit(),
                "before Maelstrom had launched a node",
            );
        }
        if self.last_phase == Some(Phase::Checking) && self.is_analysing_faultless_run() {
            return timeout_on_busy_machine(self.deadline.limit(), "during Maelstrom's analysis");
        }

        let (limit, what) = match self.max_silence {
            Some(silence) => (silence, "advancing"),
            None => (self.request.deadline, "ending"),
        };
        let reason = format!(
            "killed after {} s without {what}; --run-timeout sets another limit",
            limit.as_secs()
        );
        let files = RunFiles::new(latest_store(&self.request.directory));
        let mut outcome = RunOutcome::failed(Status::TimedOut, reason);
        if self.backend == Backend::Maelstrom && !self.deadline.has_launched() {
            outcome = outcome.before_start();
        }
        EngineResult {
            fallback: files.fallback(),
            ..outcome.into()
        }
    }

    /// Returns whether this is a Maelstrom run whose history and messages show no misbehaviour of the node.
    fn is_analysing_faultless_run(&self) -> bool {
        let store = current_store(&self.request.directory);
        self.backend == Backend::Maelstrom
            && !RunFiles::new(store).show_fault(&self.request.run.settings)
    }
}

/// Returns whether the process `child` is Maelstrom's JVM. An unknown program counts as one if it has printed something.
fn is_jvm(engine: &Engine, child: u32, directory: &Path) -> bool {
    let log = directory.join(LOG_FILE);
    let has_output = log.metadata().is_ok_and(|log| log.len() > 0);
    has_output || engine.launcher.jar().is_some() || has_jvm_in_group(child)
}

/// Returns whether Maelstrom has created the folder of node logs, which it does just before it launches a node.
fn has_node_logs(directory: &Path) -> bool {
    current_store(directory).join("node-logs").exists()
}

/// Returns the result of a run whose deadline expired while no node was running, so that the node is not to blame.
/// The run is repeated when the sweep is resumed.
fn timeout_on_busy_machine(limit: Duration, moment: &str) -> EngineResult {
    let reason = format!(
        "killed after {} s, {moment}; is this machine too busy? --run-timeout sets another limit",
        limit.as_secs()
    );
    EngineResult {
        is_slow_start: true,
        ..RunOutcome::failed(Status::TimedOut, reason).into()
    }
}
