//! Checks the external programs that Maelstrom needs.

use std::process::{Command, Stdio};

use bench_runner::program::on_path;
use bench_runner::system::IS_LINUX;

use super::{Finding, maelstrom};
use crate::engine::locate::{Launcher, java_complaint};

/// Checks that Java starts and that git, gnuplot and dot are on `PATH`.
pub fn check(launcher: Option<&Launcher>) -> Vec<Finding> {
    let require = |program, consequence| match on_path(program) {
        Some(path) => Finding::fine(program, path.display().to_string()),
        None => Finding::fault(
            program,
            format!("not on PATH; {consequence}"),
            install(program),
        ),
    };
    vec![
        java(launcher),
        require("git", "without it, every Maelstrom run crashes"),
        require("gnuplot", "without it, every Maelstrom verdict is unknown"),
        require("dot", "Maelstrom draws no plots without it"),
    ]
}

/// Checks that Java starts. If Maelstrom is installed, the check starts Maelstrom itself, because different
/// versions of Maelstrom require different versions of Java.
fn java(launcher: Option<&Launcher>) -> Finding {
    let complaint = |command: &mut Command| match command.stdin(Stdio::null()).output() {
        Ok(output) if output.status.success() => None,
        Ok(output) => {
            Some(String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned())
        }
        Err(error) => Some(error.to_string()),
    };
    let of_maelstrom = launcher.map(|launcher| (launcher, complaint(&mut launcher.help())));
    if let Some((_, None)) = of_maelstrom {
        return Finding::fine("java", "starts Maelstrom");
    }
    let fault = |text: &str, remedy| {
        Finding::fault(
            "java",
            format!("does not start: {}", java_complaint(text)),
            remedy,
        )
    };
    match (
        complaint(Command::new("java").arg("-version")),
        of_maelstrom,
    ) {
        (Some(text), _) => {
            let is_set = |name: &&str| std::env::var_os(name).is_some() && text.contains(name);
            let variable = ["JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVA_OPTIONS"]
                .into_iter()
                .find(is_set);
            fault(
                &text,
                variable.map_or_else(
                    || install("java"),
                    |name| format!("correct {name}, or unset it"),
                ),
            )
        }
        (None, Some((_, Some(text)))) if text.contains("UnsupportedClassVersionError") => {
            fault(&text, install("java"))
        }
        (None, Some((launcher, Some(text)))) => {
            let text = format!(
                "{} does not start, although Java does: {}",
                launcher.shown,
                java_complaint(&text)
            );
            Finding::fault("maelstrom", text, maelstrom::download())
        }
        (None, _) => Finding::fine("java", "starts"),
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
