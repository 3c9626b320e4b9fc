//! The flags that choose the engine.

use std::io;
use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;

use crate::cli::usage::{UsageError, one_of};
use crate::engine::locate::Places;
use crate::engine::programs::Programs;
use crate::runner::probe;
use crate::spec::{EngineKind, Node, SweepSpec};

/// The flags that choose the engine.
#[derive(Clone, Debug, Args)]
pub struct EngineArgs {
    /// maelstrom, simulated, embedded or auto
    #[arg(long, value_parser = one_of(&ENGINES), ignore_case = true, hide_possible_values = true)]
    #[arg(long_help = engine_help("that of --spec, else auto"))]
    pub(crate) engine: Option<EngineChoice>,
    /// Maelstrom's script, folder or jar [default: MAELSTROM, then PATH, then ./maelstrom/maelstrom]
    #[arg(long, value_name = "PATH", hide_short_help = true)]
    pub(crate) maelstrom: Option<PathBuf>,
}

/// All about `--engine`, for a command with this default.
pub(crate) fn engine_help(default: &str) -> String {
    format!(
        "What executes the runs: `maelstrom`; bench-cli in simulated time (`simulated`) or in real time (`embedded`); or \
         `auto`, which is Maelstrom if it is found, else simulated time if the node can run in it, else real time.\n\n\
         [default: {default}]"
    )
}

/// A value of `--engine`: an engine, or none if it is to be looked for.
type EngineChoice = Option<EngineKind>;

const ENGINES: [(&str, EngineChoice); 4] = [
    ("auto", None),
    ("maelstrom", Some(EngineKind::Maelstrom)),
    ("embedded", Some(EngineKind::Embedded)),
    ("simulated", Some(EngineKind::Simulated)),
];

impl EngineArgs {
    /// The engine, and why it is this one. `described` is what a description says where no flag says
    /// otherwise.
    ///
    /// # Errors
    /// If it is Maelstrom, and that is not found, or `--maelstrom` names what the engine does not use.
    pub(crate) fn choose(&self, described: Option<EngineKind>) -> anyhow::Result<(EngineKind, String)> {
        let asked = self.engine.unwrap_or(described);
        if let Some(kind @ (EngineKind::Embedded | EngineKind::Simulated)) = asked {
            let useless = || format!("--maelstrom has no effect with --engine {kind}; leave it out");
            ensure!(self.maelstrom.is_none(), UsageError::new(useless()));
            let why = if self.engine.is_some() { "as --engine says" } else { "as in sweep.toml" };
            return Ok((kind, why.to_owned()));
        }
        match Places::of_process(self.maelstrom.clone()).find()? {
            Some(launcher) => Ok((EngineKind::Maelstrom, launcher.shown)),
            None if asked.is_some() || self.maelstrom.is_some() => {
                // Says what is missing, and where it was looked for.
                self.programs()?.maelstrom().map(|launcher| (EngineKind::Maelstrom, launcher.shown))
            }
            None => {
                let why = "there is no Maelstrom in MAELSTROM, on PATH or in ./maelstrom".to_owned();
                Ok(match probe::can_simulate() {
                    Ok(()) => (EngineKind::Simulated, why),
                    Err(reason) => (EngineKind::Embedded, format!("{why}, and no simulated time: {reason}")),
                })
            }
        }
    }

    /// Checks that a sweep's own node can run in simulated time. If nobody asked for that, it runs in real
    /// time otherwise. Returns why the engine is this one.
    ///
    /// # Errors
    /// If the node cannot run on the engine that was asked for.
    pub(crate) fn of_node(&self, spec: &mut SweepSpec, why: String) -> anyhow::Result<String> {
        if spec.engine != EngineKind::Simulated || spec.node == Node::Bundled {
            return Ok(why);
        }
        let run = spec.first_run()?;
        let node = self.programs()?.unchecked_node_command(&run)?;
        let Err(reason) = probe::simulates(&node) else { return Ok(why) };
        let reason = format!("this node cannot run in simulated time: {reason}");
        ensure!(self.engine.flatten().is_none(), UsageError::new(format!("{reason}; use --engine embedded")));
        spec.engine = EngineKind::Embedded;
        Ok(reason)
    }

    /// The flag that says where Maelstrom is, as a process in another directory takes it.
    pub(crate) fn place_of_maelstrom(&self) -> io::Result<Vec<String>> {
        let absolute = self.maelstrom.as_ref().map(std::path::absolute).transpose()?;
        let words = |path: PathBuf| vec!["--maelstrom".to_owned(), path.display().to_string()];
        Ok(absolute.map(words).unwrap_or_default())
    }

    /// The programs that runs start.
    ///
    /// # Errors
    /// If the path of this program is not known.
    pub(crate) fn programs(&self) -> anyhow::Result<Programs> {
        Ok(Programs::of_process()?.with_maelstrom(self.maelstrom.clone()))
    }
}
