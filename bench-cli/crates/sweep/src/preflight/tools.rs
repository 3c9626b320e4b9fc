//! The programs that real Maelstrom calls.

use std::process::{Command, Stdio};

use bench_test::process::program::on_path;

use super::Finding;
use crate::engine::locate::{Launcher, java_complaint};

/// Looks at everything that Maelstrom needs on `PATH`, and whether it starts if it is there.
pub fn check(maelstrom: Option<&Launcher>) -> Vec<Finding> {
    let lack = |program, consequence| match on_path(program) {
        Some(path) => Finding::fine(program, path.display().to_string()),
        None => Finding::fault(program, format!("not on PATH; {consequence}"), install(program)),
    };
    vec![
        java(maelstrom),
        lack("git", "Maelstrom ends every run with a crash without it"),
        lack("gnuplot", "Maelstrom calls every run unknown without it"),
        lack("dot", "Maelstrom draws no plots without it"),
    ]
}

/// Looks whether Java starts. Which one Maelstrom needs depends on its version, so Maelstrom is started, too,
/// if it is there.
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

/// What installs a program.
fn install(program: &str) -> String {
    let (debian, brew) = match program {
        "java" => ("default-jre-headless", "openjdk"),
        "dot" => ("graphviz", "graphviz"),
        other => (other, other),
    };
    if cfg!(target_os = "macos") {
        format!("brew install {brew}")
    } else {
        format!("sudo apt-get install {debian}   (or your system's package of that name)")
    }
}
