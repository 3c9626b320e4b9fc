//! Where the programs are that a sweep starts.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context as _, anyhow, ensure};
use bench_harness::settings::NodeCommand;
use bench_test::options::engine::ClockKind;
use bench_test::process::program::{Unrunnable, is_executable};

use super::Backend;
use super::locate::{Launcher, Places};
use crate::spec::{Node, RunSpec};

/// The command of this program that runs this repository's node. Maelstrom's `--bin` takes a program without
/// arguments, so it is the first of the node's own.
pub const NODE_COMMAND: &str = "node";

/// Whether this program can be started as runner and node.
static IS_STARTABLE: AtomicBool = AtomicBool::new(false);

/// Says that this program does what its first argument asks for when a sweep starts it.
pub fn declare_startable() {
    IS_STARTABLE.store(true, Ordering::Relaxed);
}

/// The programs that a sweep may start, in addition to the user's node.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The program bench-cli, whose `test` is the embedded runner: this one, unless somebody says otherwise.
    pub bench_cli: PathBuf,
    /// This repository's node, where it is a program of its own.
    pub node: PathBuf,
    /// Where the user says that Maelstrom is.
    pub maelstrom: Option<PathBuf>,
}

impl Programs {
    /// This process's program, and the node next to it, if there is one.
    ///
    /// # Errors
    /// If the path of this program is not known.
    pub fn of_process() -> io::Result<Programs> {
        let bench_cli = std::env::current_exe()?;
        let node = bench_cli.with_file_name(format!("glomers-node{}", std::env::consts::EXE_SUFFIX));
        Ok(Programs { bench_cli, node, maelstrom: None })
    }

    /// The same with the path of Maelstrom that the user gave.
    #[must_use]
    pub fn with_maelstrom(self, maelstrom: Option<PathBuf>) -> Programs {
        Programs { maelstrom, ..self }
    }

    /// bench-cli, to be started as runner or node.
    ///
    /// # Errors
    /// If it would be the program that uses this library: that would do its own work again, without end.
    pub fn startable(&self) -> anyhow::Result<&Path> {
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

    /// Real Maelstrom.
    ///
    /// # Errors
    /// If it is not found.
    pub fn maelstrom(&self) -> anyhow::Result<Launcher> {
        Places::of_process(self.maelstrom.clone()).find()?.context(
            "Maelstrom was found neither by MAELSTROM, nor on PATH, nor as ./maelstrom/maelstrom; give --maelstrom PATH, \
             or --engine embedded, which needs nothing",
        )
    }

    /// What to start as a node for a run.
    ///
    /// # Errors
    /// If there is no such program.
    pub fn node_command(&self, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        if let Node::Program(program) = &run.node
            && let Some(problem) = Unrunnable::of_file(program)
        {
            let error = anyhow!("{} {problem}; {}", program.display(), problem.remedy);
            return Err(error.context("--bin"));
        }
        self.unchecked_node_command(run)
    }

    /// What to start as a node of a run, whether or not it can be started.
    ///
    /// # Errors
    /// If the system does not say where relative paths start, or this program is not bench-cli.
    pub fn unchecked_node_command(&self, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        let mut command = match (run.backend(), &run.node) {
            // Never started: the node is part of this program.
            (Backend::InProcess, _) => {
                NodeCommand { bin: self.bench_cli.clone(), args: Vec::new(), env: Vec::new() }
            }
            (_, Node::Bundled) => self.bundled()?,
            (backend, Node::Program(program)) => {
                if backend == Backend::Runner(ClockKind::Simulated) {
                    self.startable()?;
                }
                // Links are not followed: a program may look at the name that it is called by.
                NodeCommand { bin: std::path::absolute(program)?, args: Vec::new(), env: Vec::new() }
            }
        };
        command.args.extend(run.args.iter().cloned());
        command.env = run.environment();
        Ok(command)
    }

    /// This repository's node, without arguments of its own: the program `glomers-node` next to this one, and
    /// where there is none, this one itself.
    ///
    /// # Errors
    /// If this program is not bench-cli.
    pub fn bundled(&self) -> anyhow::Result<NodeCommand> {
        let (bin, args) = if is_executable(&self.node) {
            (self.node.clone(), Vec::new())
        } else {
            (self.startable()?.to_owned(), vec![NODE_COMMAND.to_owned()])
        };
        Ok(NodeCommand { bin, args, env: Vec::new() })
    }
}
