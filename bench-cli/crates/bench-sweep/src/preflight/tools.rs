//! Checks the external programs that Maelstrom needs.

use bench_runner::system::IS_LINUX;

use super::CheckResult;
use super::start::{StartCheck, check_java};
use crate::engine::environment::Environment;
use crate::engine::jvm::is_users_script;
use crate::engine::locate::Launcher;

/// Checks that Java starts and that git, gnuplot and dot are on `PATH`. Only what every run needs is a fault.
pub fn check(launcher: Option<&Launcher>) -> Vec<CheckResult> {
    let environment = Environment::default();
    let java = match launcher {
        Some(launcher) => StartCheck::new(launcher, &environment).run(),
        None => check_java("java".as_ref(), &environment),
    };
    let mut findings = vec![java];
    findings.extend(check_path(launcher, &environment));

    let consequence = "only the pictures of transactions' anomalies need it";
    findings.push(require("dot", consequence, &environment).softened());
    findings
}

/// Checks that the programs which every run of Maelstrom calls are on the `PATH` of `environment`.
pub(crate) fn check_path(
    launcher: Option<&Launcher>,
    environment: &Environment,
) -> [CheckResult; 2] {
    let findings = [
        require(
            "git",
            "without it, every Maelstrom run crashes",
            environment,
        ),
        require(
            "gnuplot",
            "without it, every Maelstrom verdict is unknown",
            environment,
        ),
    ];
    if launcher.is_some_and(is_users_script) {
        findings.map(CheckResult::softened)
    } else {
        findings
    }
}

fn require(program: &str, consequence: &str, environment: &Environment) -> CheckResult {
    match environment.on_path(program) {
        Some(path) => CheckResult::fine(program, path.display().to_string()),
        None => CheckResult::fault(
            program,
            format!("not on PATH; {consequence}"),
            install(program),
        ),
    }
}

/// Returns the command that installs `program` on this operating system.
pub(super) fn install(program: &str) -> String {
    let (debian, brew) = match program {
        "java" => ("default-jre-headless", "openjdk"),
        "dot" => ("graphviz", "graphviz"),
        other => (other, other),
    };
    if IS_LINUX {
        format!("sudo apt-get install {debian}   (or your system's package of that name)")
    } else {
        format!("brew install {brew}")
    }
}
