//! Spawns `maelstrom test`, or `bench-cli test`, which takes the same arguments, and waits for its result.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use bench_data::record::{Details, Load, RunOutcome, Status};
use bench_data::spec::RunSpec;
use bench_evidence::causes::Causes;
use bench_evidence::config::DATA_VARIABLE;
use bench_evidence::judge::Cause;
use bench_evidence::measure::budget::MessageCount;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::secrets;
use bench_evidence::options::{batcher, shell};
use bench_evidence::store::PLAN_FILE;
use bench_evidence::store::invocation::StoredCommand;
use bench_evidence::store::maelstrom_log;
use bench_harness::settings::{Fault, Settings};
use bench_runner::process::orphans;
use bench_runner::program::PATH_WITHOUT_PYENV;
use tokio::process::Command;

use super::arguments::{node_arguments, test_arguments};
use super::exit_outcome::{self, RunFiles};
use super::monitor::Monitor;
use super::{DATA_FOLDER, LOG_FILE, current_store, latest_store, logged_settings, lost_replies};
use crate::engine::environment::Environment;
use crate::engine::locate::Launcher;
use crate::engine::{
    Backend, Engine, EngineResult, Progress, RunInterrupted, RunRequest, StopSignal, jvm,
};
use crate::supervise::process::Exit;
use crate::supervise::stop::is_job_being_cancelled;

/// Why a child process has given no result.
enum NoResult {
    /// The sweep was stopped on request.
    Interrupted,
    /// The child could not be spawned, or a file of the run could not be read or written.
    Io(io::Error),
}

impl From<io::Error> for NoResult {
    fn from(error: io::Error) -> NoResult {
        NoResult::Io(error)
    }
}

impl Engine {
    /// Builds the child's command, and creates its log file and data folder.
    fn command(&self, request: &RunRequest) -> io::Result<Command> {
        let log = File::create(request.directory.join(LOG_FILE))?;
        if needs_data_folder(&request.run) {
            std::fs::create_dir_all(request.directory.join(DATA_FOLDER))?;
        }

        let launcher = self.launcher_for(&request.run, &request.node);
        let mut command = Command::new(launcher.program);
        for name in &request.node.withheld_variables {
            command.env_remove(name);
        }
        command
            // Use a `PATH` in which pyenv has already been resolved, so that pyenv is not invoked again in each run.
            .envs(PATH_WITHOUT_PYENV.iter().map(|path| ("PATH", path)))
            .args(launcher.leading_args)
            .args(self.arguments(
                &request.run,
                &request.node,
                request.directory.join(PLAN_FILE).exists(),
            ))
            .envs(variables(&request.run, &request.node, &request.directory))
            // The mark lets a later sweep find processes that have outlived this run.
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
            } else if let Some(date) = node.start_date {
                let flag = date.flag_if_needed(run.settings.workload);
                arguments.extend(flag.into_iter().map(OsString::from));
            }
            if let Some(folder) = Environment::from_node(node).node_value(DATA_VARIABLE) {
                let variable = format!("{DATA_VARIABLE}={folder}");
                arguments.extend(["--node-env".into(), variable.into()]);
            }
            arguments.extend(batcher::flags(node.batcher).into_iter().map(OsString::from));
        } else if let Ok(Some(batched)) = batcher::command(node, &node.bin) {
            arguments.extend(node_arguments(&batched));
            return arguments;
        }

        arguments.extend(node_arguments(node));
        arguments
    }

    /// Returns a shell command that repeats `run` from any directory, or `None` for an in-process run.
    pub(crate) fn command_line(&self, run: &RunSpec, node: &NodeCommand) -> Option<String> {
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
        for (name, value) in &node.env {
            parts.push(format!("{name}={}", shell::quote(value)));
        }
        parts.push(shell::join(&words));
        if let Some(source) = &node.source {
            // A path in the cache does not say which program it is. A line break would end the comment.
            let flags = shell::join(&source.words()).replace(char::is_control, " ");
            parts.push(format!("# built with {flags}"));
        }
        Some(parts.join(" "))
    }

    /// Executes one run in a child process and reads its `results.edn`.
    pub(in crate::engine) async fn run_process(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, RunInterrupted> {
        match self.outcome(&request, progress, stop).await {
            Ok(result) => Ok(result),
            Err(NoResult::Interrupted) => Err(RunInterrupted),
            Err(NoResult::Io(error)) => {
                let reason = format!("cannot run {}: {error}", self.launcher.program.display());
                Ok(RunOutcome::failed(Status::RunnerFailed, reason)
                    .before_start()
                    .into())
            }
        }
    }

    async fn outcome(
        &self,
        request: &RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, NoResult> {
        let command = self.command(request)?;
        let mut monitor = Monitor::start(self, request, progress)?;

        match monitor.supervise(command, stop.clone()).await? {
            Exit::Ended(status) => self.read_result(request, status, stop).await,
            Exit::TimedOut => Ok(monitor.explain_kill()),
            Exit::Interrupted => Err(NoResult::Interrupted),
        }
    }

    /// Builds the result from the log and the files of a child process that exited by itself with `status`.
    async fn read_result(
        &self,
        request: &RunRequest,
        status: ExitStatus,
        stop: StopSignal,
    ) -> Result<EngineResult, NoResult> {
        let RunRequest { run, directory, .. } = request;
        let log = directory.join(LOG_FILE);
        let store = latest_store(directory);
        let files = RunFiles::new(store.clone());
        let output = maelstrom_log::tail(&log)?;

        if let Some(outcome) = self.mismatch_of_script(request) {
            exit_outcome::prepend_reason(&log, &outcome)?;
            return Ok(outcome.into());
        }

        let outcome = exit_outcome::classify(status, &files, &output, run);
        // A batch system that cancels a job may signal the nodes before this process, which looks like a crash.
        if outcome.status() == Status::Crashed
            && is_job_being_cancelled(stop, run.settings.node_count, files.was_terminated(&output))
                .await
        {
            return Err(NoResult::Interrupted);
        }

        let findings = files.findings(&run.settings);
        let add_fatal = |causes: Causes| causes.with_fatal(&findings, &store, &output);
        let mut outcome = outcome.judged(findings.clone(), &run.settings);
        // Maelstrom's checker accepts a run in which a node has stopped answering.
        if findings.prove_silence() && add_fatal(Causes::default()).fatal().is_some() {
            outcome = outcome.with_silent_node();
        }

        let outcome = self.blame_maelstrom(outcome, &files, run);
        if outcome.status() != Status::Ok {
            exit_outcome::prepend_reason(&log, &outcome)?;
        }

        let figures = match self.backend(run) {
            Backend::Maelstrom => {
                files.journal_figures(&run.settings, outcome.status() == Status::Ok)
            }
            _ => files.stored_figures(),
        };
        let causes = match outcome.status() {
            Status::RunnerFailed => figures.causes,
            _ => add_fatal(figures.causes),
        };

        let result = EngineResult {
            details: Details::of_latencies(
                exit_outcome::distribution(&outcome, &files),
                figures.routes,
            ),
            load: Load::default(),
            timer_p99: figures.timer_p99,
            is_slow_start: outcome.metrics().is_none() && files.is_slow_start(&output),
            fallback: files.fallback(),
            outcome,
        };
        Ok(result
            .with_traffic(figures.traffic)
            .with_causes(causes)
            .with_message_count(MessageCount::read(directory)))
    }

    /// Returns the outcome of a run that a user's script has made with other settings, whatever its results are.
    fn mismatch_of_script(
        &self,
        RunRequest { run, directory, .. }: &RunRequest,
    ) -> Option<RunOutcome> {
        if self.backend(run) != Backend::Maelstrom || !jvm::is_users_script(&self.launcher) {
            return None;
        }

        let stores = [latest_store(directory), current_store(directory)];
        (stores.iter()).find_map(|store| {
            logged_settings::mismatch(&StoredCommand::read_log(store), &run.settings)
        })
    }

    /// Attributes a failed run to Maelstrom if Maelstrom lost the nodes' replies.
    fn blame_maelstrom(&self, outcome: RunOutcome, files: &RunFiles, run: &RunSpec) -> RunOutcome {
        if self.backend(run) != Backend::Maelstrom
            || outcome.status() == Status::Ok
            || outcome.metrics().is_none()
            // If replies were lost because they broke the protocol, the node is at fault and not Maelstrom.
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
    variables.extend(secrets::revealed(&node.env));
    variables
}

/// Returns a wall-clock limit that only a hung run exceeds.
pub(in crate::engine) fn default_deadline(settings: &Settings) -> Duration {
    // Generous allowances for startup and checking.
    const START: Duration = Duration::from_secs(60);
    const CHECK: Duration = Duration::from_secs(60);
    // Final reads time out after 5 s.
    const FINAL_READS: Duration = Duration::from_secs(10);
    // Only a very slow checker needs this long.
    const CHECKED_PER_SECOND: f64 = 100.0;
    const MAX_OPERATIONS: f64 = 1e6;

    let operations = settings.rate * settings.time_limit.as_secs_f64();
    let checks =
        CHECK + Duration::from_secs_f64(operations.min(MAX_OPERATIONS) / CHECKED_PER_SECOND);
    START + settings.time_limit + settings.recovery + FINAL_READS + checks
}
