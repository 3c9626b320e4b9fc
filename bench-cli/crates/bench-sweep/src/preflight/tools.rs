//! Checks the external programs that Maelstrom needs.

use bench_runner::system::IS_LINUX;

use super::Finding;
use super::start::{StartCheck, check_java};
use crate::engine::environment::Environment;
use crate::engine::locate::Launcher;

/// Checks that Java starts and that git, gnuplot and dot are on `PATH`.
pub fn check(launcher: Option<&Launcher>) -> Vec<Finding> {
    let environment = Environment::default();
    let java = match launcher {
        Some(launcher) => StartCheck::new(launcher, &environment).run(),
        None => check_java("java".as_ref(), &environment),
    };
    std::iter::once(java)
        .chain(check_path(&environment))
        .collect()
}

/// Checks that the programs which Maelstrom calls are on the `PATH` of `environment`.
pub(crate) fn check_path(environment: &Environment) -> [Finding; 3] {
    let require = |program, consequence| match environment.on_path(program) {
        Some(path) => Finding::fine(program, path.display().to_string()),
        None => Finding::fault(
            program,
            format!("not on PATH; {consequence}"),
            install(program),
        ),
    };
    [
        require("git", "without it, every Maelstrom run crashes"),
        require("gnuplot", "without it, every Maelstrom verdict is unknown"),
        require("dot", "Maelstrom draws no plots without it"),
    ]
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
