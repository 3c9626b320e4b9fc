//! Checks that Maelstrom starts, with the options and the variables that a run gives it.

use std::ffi::OsStr;
use std::process::{Command, Stdio};
use std::time::Duration;

use bench_data::record::RunOutcome;
use bench_evidence::options::jvm::OPTION_VARIABLES;

use super::tools::install;
use super::{CheckResult, maelstrom};
use crate::engine::environment::Environment;
use crate::engine::jvm;
use crate::engine::locate::{Launcher, java_complaint};
use crate::supervise::process::{Exit, log_command, supervise};
use crate::supervise::stop::StopSignal;

/// Java rejects an option or a jar within this time, whereas loading Maelstrom takes it many seconds.
const QUICK_CHECK: Duration = Duration::from_millis(500);

/// What a script prints if it cannot start Maelstrom, whatever its arguments are.
const SIGNS_OF_BROKEN_SCRIPT: [&str; 4] = [
    "(class file version ",
    "Unable to access jarfile",
    "java: not found",
    "java: command not found",
];

/// Starts Maelstrom itself and not only Java, because each version of Maelstrom needs its own version of Java.
#[derive(Clone, Debug)]
pub(crate) struct StartCheck {
    launcher: Launcher,
    environment: Environment,
}

impl StartCheck {
    pub(crate) fn new(launcher: &Launcher, environment: &Environment) -> StartCheck {
        StartCheck {
            launcher: jvm::tuned(launcher, environment),
            environment: environment.clone(),
        }
    }

    /// Returns whether Maelstrom is behind a script of the user's, whose first run is its check.
    pub(crate) fn is_users_script(&self) -> bool {
        jvm::is_users_script(&self.launcher)
    }

    /// Returns whether the node's own variables choose the JVM or its options.
    pub(crate) fn depends_on_node_env(&self) -> bool {
        let mut names = OPTION_VARIABLES.iter().chain(&["PATH"]);
        names.any(|name| self.environment.node_value(name).is_some())
    }

    /// Returns whether Maelstrom fails at once. Does not wait for it to load.
    pub(crate) async fn fails_at_once(&self, stop: StopSignal) -> bool {
        if self.is_users_script() {
            return false;
        }

        let mut help = self.help();
        help.stdout(Stdio::null()).stderr(Stdio::null());
        match supervise(help.into(), QUICK_CHECK, stop, || ()).await {
            Ok(Exit::Ended(status)) => !status.success(),
            Ok(Exit::TimedOut | Exit::Interrupted) => false,
            Err(_) => true,
        }
    }

    /// Waits until Maelstrom has printed its help. If it fails instead, finds out what is to blame.
    pub(crate) fn run(&self) -> CheckResult {
        let Some(output) = output_if_failed(self.help()) else {
            return CheckResult::fine("java", "starts Maelstrom");
        };

        if !self.is_users_script() {
            return self.explain_help(&output);
        }
        self.fault_of_script(&output).unwrap_or_else(|| {
            CheckResult::fine(
                "java",
                "your script has no `test --help`, so its first run is the check",
            )
        })
    }

    /// Finds out whether Java or its variables have made the engine fail in the `first` run.
    pub(crate) fn after_failure(&self, first: &RunOutcome) -> CheckResult {
        if !self.is_users_script() {
            return self.run();
        }

        let help = (first.is_before_start() && !first.is_transient())
            .then(|| output_if_failed(self.help()));
        let fault = help
            .flatten()
            .and_then(|output| self.fault_of_script(&output));
        fault.unwrap_or_else(|| CheckResult::fine("maelstrom", "starts"))
    }

    /// Explains the `output` of a user's script whose `--help` has failed. Returns `None` if it may only lack that flag.
    fn fault_of_script(&self, output: &str) -> Option<CheckResult> {
        if SIGNS_OF_BROKEN_SCRIPT
            .iter()
            .any(|sign| output.contains(sign))
        {
            return Some(self.explain_help(output));
        }

        let remedy = correct_variables(|| self.help(), &self.environment)?;
        Some(java_fault(output, remedy))
    }

    /// Finds out why Maelstrom has printed `output` in place of its help.
    fn explain_help(&self, output: &str) -> CheckResult {
        let program = if self.launcher.is_java() {
            self.launcher.program.as_os_str()
        } else {
            "java".as_ref()
        };
        let java = check_java(program, &self.environment);
        if java.is_fault() {
            return java;
        }
        if output.contains("UnsupportedClassVersionError")
            || output.contains("(class file version ")
        {
            return java_fault(output, install("java"));
        }
        if let Some(remedy) = correct_variables(|| self.help(), &self.environment) {
            return java_fault(output, remedy);
        }

        let text = format!(
            "{} does not start, although Java does: {}",
            self.launcher.shown,
            java_complaint(output)
        );
        CheckResult::fault("maelstrom", text, maelstrom::download())
    }

    fn help(&self) -> Command {
        let mut help = self.launcher.help();
        help.envs(self.environment.of_node.iter().cloned());
        help
    }
}

/// Checks that Java, which is `program`, starts without Maelstrom.
pub(super) fn check_java(program: &OsStr, environment: &Environment) -> CheckResult {
    let version = || version_command(program, environment);

    match output_if_failed(version()) {
        None => CheckResult::fine("java", "starts"),
        Some(output) => {
            let remedy = correct_variables(version, environment);
            java_fault(&output, remedy.unwrap_or_else(|| install("java")))
        }
    }
}

fn version_command(java: &OsStr, environment: &Environment) -> Command {
    let mut command = Command::new(java);
    command
        .arg("-version")
        .envs(environment.of_node.iter().cloned());
    command
}

fn java_fault(output: &str, remedy: String) -> CheckResult {
    CheckResult::fault(
        "java",
        format!("does not start: {}", java_complaint(output)),
        remedy,
    )
}

/// Returns the advice to correct those of Java's variables without which the failed `command` succeeds, if there are any.
fn correct_variables(command: impl Fn() -> Command, environment: &Environment) -> Option<String> {
    let mut names = OPTION_VARIABLES.to_vec();
    names.retain(|name| environment.get(name).is_some());
    if names.is_empty() || !succeeds_without(command(), &names) {
        return None;
    }
    if names.len() > 1
        && let Some(&culprit) = names
            .iter()
            .find(|name| succeeds_without(command(), &[name]))
    {
        names = vec![culprit];
    }

    let advice = names.iter().map(|name| match environment.node_value(name) {
        Some(_) => format!("correct --node-env {name}, which Maelstrom's Java reads too"),
        None => format!("correct {name}, or unset it"),
    });
    Some(advice.collect::<Vec<_>>().join("; "))
}

fn succeeds_without(mut command: Command, variables: &[&str]) -> bool {
    for name in variables {
        command.env_remove(name);
    }
    output_if_failed(command).is_none()
}

fn output_if_failed(mut command: Command) -> Option<String> {
    log_command(&command);
    match command.stdin(Stdio::null()).output() {
        Ok(output) if output.status.success() => None,
        Ok(output) => Some(String::from_utf8_lossy_owned(
            [output.stderr, output.stdout].concat(),
        )),
        Err(error) => Some(error.to_string()),
    }
}
