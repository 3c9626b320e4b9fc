//! Locates the executables that a sweep spawns.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use anyhow::{Context as _, anyhow, ensure};
use bench_data::spec::{Node, RunSpec};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::secrets;
use bench_runner::program::{Unrunnable, is_executable};

use super::Backend;
use super::locate::{Launcher, Places};

/// The subcommand that runs the bundled node. Maelstrom's `--bin` takes only a path, so the subcommand is
/// passed as the node's first argument.
pub const NODE_COMMAND: &str = "node";

/// Whether the current executable can be spawned as runner and node; set by [`declare_startable`].
static IS_STARTABLE: AtomicBool = AtomicBool::new(false);

/// The path and modification time of the current executable, as [`Programs::of_process`] first saw them.
static OWN_FILE: OnceLock<(PathBuf, Option<SystemTime>)> = OnceLock::new();

fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|file| file.modified()).ok()
}

/// Declares that the current executable handles bench-cli's subcommands when a sweep spawns it.
pub fn declare_startable() {
    IS_STARTABLE.store(true, Ordering::Relaxed);
}

/// The programs that a sweep may start, in addition to the user's node.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The bench-cli executable, whose `test` command is the embedded runner. Defaults to the current one.
    pub bench_cli: PathBuf,
    /// An executable to start as the bundled node, in place of `bench-cli node`. Empty by default, and ignored if it
    /// does not exist.
    pub node: PathBuf,
    /// The value of `--maelstrom`, if given.
    pub maelstrom: Option<PathBuf>,
}

impl Programs {
    /// Uses the current executable as bench-cli and as the bundled node. A `glomers-node` next to it may be of another
    /// build, and is only used if this executable cannot be [started](Programs::startable).
    ///
    /// # Errors
    /// If the path of the current executable is unknown.
    pub fn of_process() -> io::Result<Programs> {
        let bench_cli = std::env::current_exe()?;
        OWN_FILE.get_or_init(|| (bench_cli.clone(), modified(&bench_cli)));
        Ok(Programs {
            bench_cli,
            node: PathBuf::new(),
            maelstrom: None,
        })
    }

    /// Sets the user's path to Maelstrom.
    #[must_use]
    pub fn with_maelstrom(self, maelstrom: Option<PathBuf>) -> Programs {
        Programs { maelstrom, ..self }
    }

    /// Returns the bench-cli executable to spawn as runner or node.
    ///
    /// # Errors
    /// If that is the current executable and [`declare_startable`] was not called. A program that only links
    /// this library would run its own `main` again, recursively.
    pub(crate) fn startable(&self) -> anyhow::Result<&Path> {
        let is_other = std::env::current_exe().is_ok_and(|own| own != self.bench_cli);
        ensure!(
            is_other || IS_STARTABLE.load(Ordering::Relaxed),
            "a sweep in real time starts bench-cli, and {} is another program; set programs.bench_cli of the options to \
             the path of bench-cli, or begin main with: if let Some(status) = bench_cli::cli::run_as_child() {{ return \
             status; }}",
            self.bench_cli.display()
        );
        Ok(&self.bench_cli)
    }

    /// Locates Maelstrom, and fails with advice if it is not installed.
    pub fn maelstrom(&self) -> anyhow::Result<Launcher> {
        let places = Places::of_process(self.maelstrom.clone());
        places.find()?.with_context(|| {
            let note = places.passed_over().map(|note| format!(" ({note})"));
            format!(
                "Maelstrom was not found in $MAELSTROM, on PATH or in ./maelstrom{}. Pass --maelstrom PATH, \
                 or use --engine simulated, which does not need it",
                note.unwrap_or_default()
            )
        })
    }

    /// Returns the command that starts a node of `run`.
    ///
    /// # Errors
    /// If the node's program is missing or not executable, or as [`Programs::unchecked_node_command`].
    pub(crate) fn node_command(&self, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        if let Node::Program(program) = &run.node
            && let Some(problem) = Unrunnable::of_file(program)
        {
            let error = anyhow!(
                "{} {problem}.\n  To fix it: {}",
                program.display(),
                problem.remedy
            );
            return Err(error.context("--bin"));
        }
        self.unchecked_node_command(run)
    }

    /// Returns the command that starts a node of `run`, without checking that the program is executable.
    ///
    /// # Errors
    /// If the current directory is unknown, or bench-cli is needed but not [startable](Programs::startable).
    pub(crate) fn unchecked_node_command(&self, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        let mut command = match (run.backend(), &run.node) {
            // This command is only a placeholder, since the node runs inside the current process.
            (Backend::InProcess, _) => NodeCommand {
                bin: self.bench_cli.clone(),
                ..NodeCommand::default()
            },
            (_, Node::Bundled) => self.bundled()?,
            (backend, Node::Program(program)) => {
                if backend == Backend::Runner(ClockKind::Simulated) || run.has_batcher() {
                    self.startable()?;
                }
                // Do not resolve symlinks: the program may inspect `argv[0]`.
                NodeCommand {
                    bin: std::path::absolute(program)?,
                    ..NodeCommand::default()
                }
            }
        };
        command.args.extend(run.args.iter().cloned());
        command.env = run.environment();
        secrets::load_inherited(&command.env)?;
        command.source.clone_from(&run.source);
        command.batcher = run.batcher;
        Ok(command)
    }

    /// Returns the command that starts the bundled node: [`Programs::node`] if it exists, else `bench-cli node`.
    ///
    /// # Errors
    /// If bench-cli is needed but not [startable](Programs::startable).
    pub(crate) fn bundled(&self) -> anyhow::Result<NodeCommand> {
        let neighbour = self
            .bench_cli
            .with_file_name(format!("glomers-node{}", std::env::consts::EXE_SUFFIX));
        let (bin, args) = match self.startable() {
            _ if is_executable(&self.node) => (self.node.clone(), Vec::new()),
            Ok(bench_cli) => (bench_cli.to_owned(), vec![NODE_COMMAND.to_owned()]),
            // A program that uses the library may have no other way to start the node.
            Err(_) if is_executable(&neighbour) => (neighbour, Vec::new()),
            Err(error) => return Err(error),
        };
        Ok(NodeCommand {
            bin,
            args,
            // The rows must say how the node was set up, and the user's shell may have such names for other programs.
            withheld_variables: node::command::variables(),
            ..NodeCommand::default()
        })
    }

    /// Returns the revision of the bundled node for a `run` that has just ended. It is unknown if the run has started
    /// another build than this process: a program that the caller has named, or a bench-cli that was replaced since.
    pub(crate) fn node_revision(&self, run: &RunSpec) -> Option<&'static str> {
        if run.node != Node::Bundled {
            return None;
        }
        let is_this_build = !run.backend().spawns_process() || self.starts_own_node();
        is_this_build.then_some(node::REVISION)
    }

    fn starts_own_node(&self) -> bool {
        let is_own_file = OWN_FILE
            .get()
            .is_some_and(|(path, time)| *path == self.bench_cli && *time == modified(path));
        is_own_file && self.startable().is_ok() && !is_executable(&self.node)
    }
}

#[cfg(test)]
mod tests {
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    #[test]
    fn a_node_that_the_caller_names_is_started_and_has_no_known_revision() {
        let in_real_time = RunSpec::of(EngineKind::Embedded, Node::Bundled);
        let simulated = RunSpec::of(EngineKind::Simulated, Node::Bundled);
        declare_startable();
        let mut programs = Programs::of_process().unwrap();
        assert_eq!(programs.node_revision(&in_real_time), Some(node::REVISION));

        programs.node = "/bin/sh".into();
        assert_eq!(programs.bundled().unwrap().bin, programs.node);
        assert_eq!(programs.node_revision(&in_real_time), None);
        assert_eq!(programs.node_revision(&simulated), Some(node::REVISION));
    }
}
