//! Spawns `maelstrom test`, or `bench-cli test`, which takes the same arguments, and waits for its result.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bench_harness::settings::{Fault, NodeCommand, Settings};
use bench_runner::causes::Causes;
use bench_runner::config::DATA_VARIABLE;
use bench_runner::judge::Cause;
use bench_runner::options::engine::ClockKind;
use bench_runner::options::start_date::variables_of;
use bench_runner::options::{batcher, shell};
use bench_runner::process::orphans;
use bench_runner::program::PATH_WITHOUT_PYENV;
use bench_runner::runner::PLAN_FILE;
use bench_runner::runner::budget::MessageCount;
use bench_runner::store::maelstrom_log;
use tokio::process::Command;

use super::arguments::{node_arguments, test_arguments};
use super::deadline::{Deadline, has_jvm_in_group};
use super::exit_outcome::{self, RunFiles};
use super::footprint::Meter;
use super::heartbeat::Heartbeat;
use super::messages::MessageFigures;
use super::phases::PhaseReader;
use super::{DATA_FOLDER, LOG_FILE, STORE_FOLDER, lost_replies};
use crate::engine::environment::Environment;
use crate::engine::locate::Launcher;
use crate::engine::{
    Backend, Engine, EngineResult, Interrupted, Phase, Progress, RunRequest, StopSignal, jvm,
};
use crate::record::{Outcome, Status};
use crate::spec::RunSpec;
use crate::supervise::process::{Exit, TICK, children_cpu, deprioritise, supervise_until};
use crate::supervise::stop::is_job_being_cancelled;

impl Engine {
    /// Builds the child's command, and creates its log file and data folder.
    fn command(&self, request: &RunRequest) -> io::Result<Command> {
        let log = File::create(request.directory.join(LOG_FILE))?;
        if needs_data_folder(&request.run) {
            std::fs::create_dir_all(request.directory.join(DATA_FOLDER))?;
        }

        let launcher = self.launcher_for(&request.run, &request.node);
        let mut command = Command::new(launcher.program);
        command
            // Ask pyenv once, and not in each run.
            .envs(PATH_WITHOUT_PYENV.iter().map(|path| ("PATH", path)))
            .args(launcher.leading_args)
            .args(self.arguments(
                &request.run,
                &request.node,
                request.directory.join(PLAN_FILE).exists(),
            ))
            .envs(variables(&request.run, &request.node, &request.directory))
            .envs(orphans::mark(&request.directory))
            .current_dir(&request.directory)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        Ok(command)
    }

    fn launcher_for(&self, run: &RunSpec, node: &NodeCommand) -> Launcher {
        match self.backend(run) {
            Backend::Maelstrom => jvm::tuned(&self.launcher, &Environment::from_node(node)),
            _ => self.launcher.clone(),
        }
    }

    fn arguments(&self, run: &RunSpec, node: &NodeCommand, has_plan: bool) -> Vec<OsString> {
        let mut arguments = Vec::from_iter(test_arguments(&run.settings));
        if let Some(seed) = run.seed {
            arguments.push("--seed".into());
            arguments.push(seed.to_string().into());
        }

        if let Backend::Runner(clock) = self.backend(run) {
            // Skip the plots, since drawing them would take CPU time from concurrent runs.
            arguments.push("--no-plots".into());
            if has_plan {
                arguments.extend(["--replay", PLAN_FILE].map(OsString::from));
            }
            if clock == ClockKind::Real {
                arguments.push("--real-time".into());
            }
            arguments.extend(batcher::flags(&node.env).into_iter().map(OsString::from));
        } else if let Ok(Some(batched)) = batcher::command(node, &node.bin) {
            arguments.extend(node_arguments(&batched));
            return arguments;
        }

        arguments.extend(node_arguments(node));
        arguments
    }

    /// Returns a shell command that repeats `run` from any directory, or `None` for an in-process run.
    pub fn command_line(&self, run: &RunSpec, node: &NodeCommand) -> Option<String> {
        if self.backend(run) == Backend::InProcess {
            return None;
        }

        let launcher = self.launcher_for(run, node);
        let program = launcher.program.display().to_string();
        let arguments = [launcher.leading_args, self.arguments(run, node, false)].concat();
        let words = arguments
            .iter()
            .map(|word| word.to_string_lossy().into_owned());
        let words: Vec<String> = std::iter::once(program).chain(words).collect();

        let mut parts = Vec::new();
        if needs_data_folder(run) {
            // The run's directory does not exist yet, so use a temporary one.
            parts.push(format!("{DATA_VARIABLE}=\"$(mktemp -d)\""));
        }
        for (name, value) in variables_of(node) {
            parts.push(format!("{name}={}", shell::quote(&value)));
        }
        parts.push(shell::join(&words));
        Some(parts.join(" "))
    }

    /// Executes one run in a child process and reads its `results.edn`.
    pub(in crate::engine) async fn run_process(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, Interrupted> {
        self.outcome(&request, progress, stop)
            .await
            .unwrap_or_else(|error| {
                let reason = format!("cannot run {}: {error}", self.launcher.program.display());
                Ok(Outcome::failed(Status::RunnerFailed, reason).into())
            })
    }

    async fn outcome(
        &self,
        request: &RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> io::Result<Result<EngineResult, Interrupted>> {
        let command = self.command(request)?;
        let log = request.directory.join(LOG_FILE);
        let mut phases = PhaseReader::open(&log)?;
        progress.enter(Phase::Starting);

        let mut heartbeat = Heartbeat::new(
            request
                .directory
                .join(STORE_FOLDER)
                .join("current/jepsen.log"),
            Instant::now(),
        );
        // Without a deadline, only a run that has stopped advancing is killed.
        let max_silence = if request.deadline == Duration::MAX {
            Some(default_deadline(&request.run.settings))
        } else {
            None
        };

        let mut last_phase = None;
        let is_maelstrom = self.backend(&request.run) == Backend::Maelstrom;
        let mut meter = Meter::new(request.run.settings.time_limit);
        let mut deadline = Deadline::new(request.deadline);
        let is_hung = |leader| {
            let entered = phases.poll();
            last_phase = entered.or(last_phase);
            if is_maelstrom
                && let Some(footprint) = last_phase.and_then(|phase| meter.poll(leader, phase))
            {
                progress.set_footprint(footprint);
            }
            if let Some(phase) = entered {
                // Maelstrom's checkers use all cores, while the next run may already be measuring.
                if phase == Phase::Checking && progress.gives_way.load(Ordering::Relaxed) {
                    deprioritise(leader);
                }
                progress.enter(phase);
            }
            if is_maelstrom {
                let has_launched = last_phase.is_some() || has_node_logs(&request.directory);
                if deadline.poll(TICK, has_launched, || self.is_jvm(leader, &log)) {
                    return true;
                }
            }
            max_silence.is_some_and(|max| heartbeat.silence(Instant::now()) > max)
        };

        // Poll more often in real time, where the next run of a launch group waits for this run's set-up.
        let is_real = self.backend(&request.run) == Backend::Runner(ClockKind::Real);
        let tick = if is_real { TICK / 10 } else { TICK };
        let from_spawn = if is_maelstrom {
            Duration::MAX
        } else {
            request.deadline
        };
        let ended = supervise_until(command, from_spawn, stop.clone(), tick, is_hung).await;
        progress.cpu_at_end.get_or_init(children_cpu);
        orphans::end_run(&request.directory);

        let store = request.directory.join(STORE_FOLDER).join("latest");
        let files = RunFiles::new(store.clone());
        let fallback = files.fallback();
        let status = match ended? {
            Exit::Ended(status) => status,
            Exit::Interrupted => return Ok(Err(Interrupted)),
            Exit::TimedOut if deadline.is_loading() => {
                return Ok(Ok(killed_by_machine(
                    deadline.limit(),
                    "before Maelstrom had launched a node",
                )));
            }
            Exit::TimedOut
                if last_phase == Some(Phase::Checking) && self.has_blameless_run(request) =>
            {
                return Ok(Ok(killed_by_machine(
                    deadline.limit(),
                    "during Maelstrom's analysis",
                )));
            }
            Exit::TimedOut => {
                let (limit, what) = match max_silence {
                    Some(silence) => (silence, "advancing"),
                    None => (request.deadline, "ending"),
                };
                let reason = format!(
                    "killed after {} s without {what}; --run-timeout sets another limit",
                    limit.as_secs()
                );
                return Ok(Ok(EngineResult {
                    fallback,
                    ..Outcome::failed(Status::TimedOut, reason).into()
                }));
            }
        };

        let output = maelstrom_log::tail(&log)?;
        let outcome = exit_outcome::classify(status, &files, &output, &request.run.settings);
        if outcome.status() == Status::Crashed
            && is_job_being_cancelled(
                stop,
                request.run.settings.node_count,
                files.was_terminated(&output),
            )
            .await
        {
            return Ok(Err(Interrupted));
        }

        let findings = files.findings(&request.run.settings);
        let mut outcome = outcome.judged(findings.clone(), &request.run.settings);
        if findings.prove_silence()
            && Causes::default()
                .with_fatal(&findings, &store, &output)
                .fatal()
                .is_some()
        {
            outcome = outcome.with_silent_node();
        }
        let outcome = self.blame_maelstrom(outcome, &files, &request.run);
        if outcome.status() != Status::Ok {
            exit_outcome::prepend_reason(&log, &outcome)?;
        }

        let MessageFigures {
            routes,
            causes,
            timer_p99,
            traffic,
        } = match self.backend(&request.run) {
            Backend::Maelstrom => {
                files.journal_figures(&request.run.settings, outcome.status() == Status::Ok)
            }
            _ => files.stored_figures(),
        };
        let causes = match outcome.status() {
            Status::RunnerFailed => causes,
            _ => causes.with_fatal(&findings, &store, &output),
        };

        let result = EngineResult {
            distribution: exit_outcome::distribution(&outcome, &files)
                .map(|distribution| distribution.with_routes(routes)),
            timer_p99,
            is_slow_start: outcome.metrics().is_none() && files.is_slow_start(&output),
            outcome,
            fallback,
        };
        Ok(Ok(result
            .with_traffic(traffic)
            .with_causes(causes)
            .with_message_count(MessageCount::read(
                &request.directory,
            ))))
    }

    /// Returns whether the child with the id `leader` is Maelstrom's JVM. An unknown program counts as one if it has
    /// printed something to `log`.
    fn is_jvm(&self, leader: u32, log: &Path) -> bool {
        let has_output = log.metadata().is_ok_and(|log| log.len() > 0);
        has_output || self.launcher.jar().is_some() || has_jvm_in_group(leader)
    }

    /// Returns whether nothing in the files that Maelstrom is analysing shows a fault of the node.
    fn has_blameless_run(&self, RunRequest { run, directory, .. }: &RunRequest) -> bool {
        self.backend(run) == Backend::Maelstrom
            && !RunFiles::new(directory.join(STORE_FOLDER).join("current"))
                .show_fault(&run.settings)
    }

    /// Attributes a failed run to Maelstrom if Maelstrom lost the nodes' replies.
    fn blame_maelstrom(&self, outcome: Outcome, files: &RunFiles, run: &RunSpec) -> Outcome {
        if self.backend(run) != Backend::Maelstrom
            || outcome.status() == Status::Ok
            || outcome.metrics().is_none()
            // Replies that break the protocol are lost by the node.
            || files.findings(&run.settings).has(&Cause::StrayLine)
        {
            return outcome;
        }

        match lost_replies::count(files, &run.settings) {
            None => outcome,
            Some(replies) => outcome.excused(format!(
                "no operation succeeded although nodes sent {replies} replies: Maelstrom lost all of them"
            )),
        }
    }
}

/// Returns whether Maelstrom has created the folder of node logs, which it does just before it launches a node.
fn has_node_logs(directory: &Path) -> bool {
    directory
        .join(STORE_FOLDER)
        .join("current/node-logs")
        .exists()
}

/// Returns the result of a run whose deadline has expired while no node was running. The next command repeats it.
fn killed_by_machine(limit: Duration, moment: &str) -> EngineResult {
    let reason = format!(
        "killed after {} s, {moment}; is this machine too busy? --run-timeout sets another limit",
        limit.as_secs()
    );
    EngineResult {
        is_slow_start: true,
        ..Outcome::failed(Status::TimedOut, reason).into()
    }
}

/// Returns whether the nemesis kills nodes, which then need a directory for durable state.
fn needs_data_folder(run: &RunSpec) -> bool {
    run.settings.nemesis.faults.contains(Fault::Kill)
}

/// Returns the variables to add to the nodes' environment, including the data directory if they need one.
fn variables(run: &RunSpec, node: &NodeCommand, directory: &Path) -> Vec<(String, String)> {
    let mut variables = Vec::new();
    if needs_data_folder(run) {
        let folder = directory.join(DATA_FOLDER);
        let folder = std::path::absolute(&folder).unwrap_or(folder);
        variables.push((DATA_VARIABLE.to_owned(), folder.display().to_string()));
    }

    // The user's variables come last, so they can override the data directory.
    variables.extend(variables_of(node));
    variables
}

/// Returns a wall-clock limit that only a hung run exceeds.
pub(in crate::engine) fn default_deadline(settings: &Settings) -> Duration {
    // Generous allowances for startup and checking.
    const START: Duration = Duration::from_secs(60);
    const CHECK: Duration = Duration::from_secs(60);
    // Final reads time out after 5 s.
    const FINAL_READS: Duration = Duration::from_secs(10);

    let operations = settings.rate * settings.time_limit.as_secs_f64();
    // Allow 10 ms per operation, which only a very slow checker needs.
    let checks = CHECK + Duration::from_secs_f64(operations.min(1e6) / 100.0);
    START + settings.time_limit + settings.recovery + FINAL_READS + checks
}
