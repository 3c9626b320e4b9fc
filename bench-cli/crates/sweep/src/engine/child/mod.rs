//! Runs in a child process: `maelstrom test`, or this program's own `test`.

mod arguments;
mod exit_outcome;
mod lost_replies;
mod phases;

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use arguments::{node_arguments, test_arguments};
use bench_harness::settings::{Fault, NodeCommand, Settings};
use bench_test::options::engine::ClockKind;
use bench_test::options::shell;
use bench_test::process::orphans;
use bench_test::runner::DATA_VARIABLE;
use exit_outcome::RunFiles;
use phases::PhaseReader;
use tokio::process::Command;

use super::{Backend, Engine, EngineResult, Interrupted, Phase, Progress, RunRequest, StopSignal};
use crate::record::{Outcome, Status};
use crate::spec::RunSpec;
use crate::supervise::process::{Exit, supervise};
pub use exit_outcome::reported_crash;

/// The file in a run's directory with the process's output.
pub const LOG_FILE: &str = "log.txt";

/// The folder in a run's directory for what nodes that are killed must keep.
pub const DATA_FOLDER: &str = "data";
/// The folder in a run's directory in which the engine leaves its files.
pub const STORE_FOLDER: &str = "store";

impl Engine {
    /// The command that executes `request`.
    fn command(&self, request: &RunRequest) -> io::Result<Command> {
        let log = File::create(request.directory.join(LOG_FILE))?;
        if has_data(&request.run) {
            std::fs::create_dir_all(request.directory.join(DATA_FOLDER))?;
        }
        let mut command = Command::new(&self.program);
        command
            .args(self.arguments(&request.run, &request.node))
            .envs(variables(&request.run, &request.node, &request.directory))
            .envs(orphans::mark(&request.directory))
            .current_dir(&request.directory)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        Ok(command)
    }

    fn arguments(&self, run: &RunSpec, node: &NodeCommand) -> Vec<OsString> {
        let mut arguments = self.leading_args.clone();
        arguments.extend(test_arguments(&run.settings));
        arguments.extend(run.seed.iter().flat_map(|seed| ["--seed".into(), seed.to_string().into()]));
        if let Backend::Runner(clock) = self.backend(run) {
            // Plotting would take CPU time from concurrent runs.
            arguments.push("--no-plots".into());
            if clock == ClockKind::Real {
                arguments.push("--real-time".into());
            }
        }
        arguments.extend(node_arguments(node));
        arguments
    }

    /// The command that executes a run, as one would type it in any directory. `None` if it takes no process.
    pub fn command_line(&self, run: &RunSpec, node: &NodeCommand) -> Option<String> {
        if self.backend(run) == Backend::InProcess {
            return None;
        }
        let program = self.program.display().to_string();
        let arguments = self.arguments(run, node);
        let words = arguments.iter().map(|word| word.to_string_lossy().into_owned());
        let words: Vec<String> = std::iter::once(program).chain(words).collect();
        // The directory of the run is not there before it starts.
        let data = has_data(run).then(|| format!("{DATA_VARIABLE}=\"$(mktemp -d)\""));
        let variables = node.env.iter().map(|(name, value)| format!("{name}={}", shell::quote(value)));
        Some(data.into_iter().chain(variables).chain([shell::join(&words)]).collect::<Vec<_>>().join(" "))
    }

    /// Executes one run in a process, and reads the `results.edn` that this leaves.
    ///
    /// # Errors
    /// If it was stopped.
    pub(super) async fn run_process(
        &self,
        request: RunRequest,
        progress: Progress,
        stop: StopSignal,
    ) -> Result<EngineResult, Interrupted> {
        self.outcome(&request, progress, stop).await.unwrap_or_else(|error| {
            let reason = format!("cannot run {}: {error}", self.program.display());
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
        let on_tick = || {
            if let Some(phase) = phases.poll() {
                progress.enter(phase);
            }
        };
        let ended = supervise(command, request.deadline, stop, on_tick).await;
        orphans::end_run(&request.directory);
        let files = RunFiles::of(request.directory.join(STORE_FOLDER).join("latest"));
        let fallback = files.fallback();
        let status = match ended? {
            Exit::Ended(status) => status,
            Exit::Interrupted => return Ok(Err(Interrupted)),
            Exit::TimedOut => {
                let reason = format!(
                    "killed after {} s without ending; --run-timeout sets another limit",
                    request.deadline.as_secs()
                );
                return Ok(Ok(EngineResult { fallback, ..Outcome::failed(Status::TimedOut, reason).into() }));
            }
        };
        let output = exit_outcome::tail(&log)?;
        let outcome = exit_outcome::of(status, &files, &output, &request.run.settings);
        let outcome = self.excused(outcome, &files, &request.run);
        if outcome.status() != Status::Ok {
            exit_outcome::head_log(&log, &outcome)?;
        }
        Ok(Ok(EngineResult {
            distribution: exit_outcome::distribution(&outcome, &files),
            timer_p99: files.timer_p99(),
            is_slow_start: outcome.figures().is_none() && files.is_slow_start(&output),
            outcome,
            fallback,
        }))
    }

    /// The outcome, blamed on Maelstrom if it lost the nodes' replies.
    fn excused(&self, outcome: Outcome, files: &RunFiles, run: &RunSpec) -> Outcome {
        if self.backend(run) != Backend::Maelstrom
            || outcome.status() == Status::Ok
            || outcome.figures().is_none()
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

/// Whether nodes of a run are killed, and so get a directory for what they must keep.
fn has_data(run: &RunSpec) -> bool {
    run.settings.nemesis.faults.contains(Fault::Kill)
}

/// What is added to the environment of a run's nodes. Those that are killed get a directory of the run's own.
fn variables(run: &RunSpec, node: &NodeCommand, directory: &Path) -> Vec<(String, String)> {
    let data =
        std::path::absolute(directory.join(DATA_FOLDER)).unwrap_or_else(|_| directory.join(DATA_FOLDER));
    let data = has_data(run).then(|| (DATA_VARIABLE.to_owned(), data.display().to_string()));
    // The user's own variables come later, and so replace it.
    data.into_iter().chain(node.env.iter().cloned()).collect()
}

/// After how long a run of these settings is given up.
pub(super) fn default_deadline(settings: &Settings) -> Duration {
    // Generous starts and checks around what is known.
    const START: Duration = Duration::from_secs(60);
    const CHECK: Duration = Duration::from_secs(60);
    // The last reads time out after 5 s.
    const LAST: Duration = Duration::from_secs(10);
    let operations = settings.rate * settings.time_limit.as_secs_f64();
    // A checker that needed 10 ms for each operation would be very slow.
    let checks = CHECK + Duration::from_secs_f64(operations.min(1e6) / 100.0);
    START + settings.time_limit + settings.recovery + LAST + checks
}
