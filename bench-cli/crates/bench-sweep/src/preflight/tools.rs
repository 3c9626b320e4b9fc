//! Checks the external programs that Maelstrom needs.

use std::process::{Command, Stdio};

use bench_test::program::on_path;
use bench_test::system::IS_LINUX;

use super::Finding;
use crate::engine::locate::{Launcher, java_complaint};

/// Checks that Java starts and that git, gnuplot and dot are on `PATH`.
pub fn check(maelstrom: Option<&Launcher>) -> Vec<Finding> {
    let require = |program, consequence| match on_path(program) {
        Some(path) => Finding::fine(program, path.display().to_string()),
        None => Finding::fault(program, format!("not on PATH; {consequence}"), install(program)),
    };
    vec![
        java(maelstrom),
        require("git", "without it, every Maelstrom run crashes"),
        require("gnuplot", "without it, every Maelstrom verdict is unknown"),
        require("dot", "Maelstrom draws no plots without it"),
    ]
}

/// Checks that Java starts. If Maelstrom is installed, the check starts Maelstrom itself, because different
/// versions of Maelstrom require different versions of Java.
fn java(maelstrom: Option<&Launcher>) -> Finding {
    let (output, what) = match maelstrom {
        Some(launcher) => (launcher.help().output(), "starts Maelstrom"),
        None => (Command::new("java").arg("-version").stdin(Stdio::null()).output(), "starts"),
    };
    let fault = |reason| Finding::fault("java", format!("does not start: {reason}"), install("java"));
    match output {
        Ok(output) if output.status.success() => Finding::fine("java", what),
        Ok(output) => {
            fault(java_complaint(&String::from_utf8_lossy(&[output.stderr, output.stdout].concat())))
        }
        Err(error) => fault(error.to_string()),
    }
}

/// Returns the command that installs `program` on this operating system.
fn install(program: &str) -> String {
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
