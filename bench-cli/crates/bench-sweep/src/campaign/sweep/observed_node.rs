//! Observes the user's node once in each command, and keeps its list of files up to date in the sweep's folder.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bench_data::spec::{Node, SweepSpec};
use bench_harness::settings::{Settings, WorkloadKind};
use bench_runner::options::engine::EngineKind;
use bench_runner::options::node::NodeCommand;
use bench_runner::program::on_path;
use bench_runner::runner::probe::{self, Observation};
use bench_runner::runner::used_files::UsedFiles;
use bench_source::{NodeFiles, NodeFolder};

use super::pinned_node::{Current, PinnedNode, Start, name_of, runs_to_probe};
use super::{KeptNode, Options};
use crate::store::code::{Entry, Program, TodaysCode};
use crate::store::origin::{Origin, launch_text};
use crate::store::{folder, node_files};

/// Prefixes of the file names of known interpreters.
const INTERPRETERS: [&str; 14] = [
    "python", "pypy", "java", "node", "ruby", "perl", "php", "sh", "bash", "dotnet", "deno", "bun",
    "lua", "elixir",
];

/// What one command has seen of its node. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    pinned: Arc<Mutex<Option<PinnedNode>>>,
    last_probe: Arc<Mutex<Option<LastProbe>>>,
}

/// The probe that has chosen the engine also shows the node's files, and so is not repeated.
#[derive(Debug)]
struct LastProbe {
    node: NodeCommand,
    workload: WorkloadKind,
    result: Result<Observation, String>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the script that a node runs, if its program is an interpreter on `PATH`. Only absolute arguments
/// are considered, since nodes run in another directory.
pub(super) fn script(node: &NodeCommand) -> Option<&Path> {
    let name = node.bin.file_name()?.to_str()?;
    let is_interpreter = INTERPRETERS.iter().any(|own| name.starts_with(own));
    if !is_interpreter || on_path(name).as_ref() != Some(&node.bin) {
        return None;
    }
    let mut files = node.args.iter().map(Path::new);
    files.find(|path| path.is_absolute() && path.is_file())
}

impl Options {
    /// Starts the user's node in simulated time, to see which files it uses. Does nothing if this command has done so.
    ///
    /// # Errors
    /// If `spec` has no valid run.
    pub fn observe_node(&self, spec: &SweepSpec) -> anyhow::Result<()> {
        let kept = &self.kept_node;
        let mut pinned = lock(&kept.observed.pinned);
        // A compiler says what its program consists of.
        let is_compiled = kept.source().is_some_and(|source| !source.is_script());
        if spec.node == Node::Bundled || is_compiled {
            return Ok(());
        }
        let program = match self.entry(spec)? {
            Entry::Program(program) => Some(program),
            Entry::Source(_) => None,
        };
        let executable =
            |program: &Option<Program>| program.as_ref().map(|program| program.executable.clone());
        if pinned
            .as_ref()
            .is_some_and(|pinned| executable(&pinned.program) == executable(&program))
        {
            return Ok(());
        }

        let stored = folder::spec_in(&self.directory).unwrap_or_default();
        let mut starts = Vec::new();
        for run in runs_to_probe(spec, stored.as_ref())? {
            // The sweep itself reports a value with which the source does not build.
            if kept.build(std::slice::from_ref(&run)).is_ok() {
                let node = kept.command(&self.programs, &run)?;
                let observation = kept.probe(&node, &run.settings).ok();
                starts.push(Start {
                    run,
                    node,
                    observation,
                });
            }
        }

        let folder = kept.folder_of(program.as_ref());
        let mut code =
            BTreeSet::from_iter(program.iter().map(|program| name_of(program).to_owned()));
        if let Some(source) = kept.source() {
            let has_run =
                |start: &Start| start.observation.as_ref().is_some_and(|seen| seen.has_run);
            if !starts.iter().any(has_run) {
                source.warn_of_unread_folders();
                return Ok(());
            }
            code.extend(source.code_files().filter_map(|file| folder.name_of(file)));
        }
        *pinned = Some(PinnedNode::new(&folder, program, &code, starts));
        Ok(())
    }

    /// Identifies the user's node as it is now. This starts nothing.
    pub(crate) fn todays_code(&self, spec: &SweepSpec) -> anyhow::Result<TodaysCode<'_>> {
        Ok(self.kept_node.todays_code(self.entry(spec)?))
    }

    fn entry(&self, spec: &SweepSpec) -> anyhow::Result<Entry<'_>> {
        if let Some(source) = self.kept_node.source() {
            return Ok(Entry::Source(source));
        }
        let node = self.programs.unchecked_node_command(&spec.first_run()?)?;
        Ok(Entry::Program(Program {
            script: script(&node).map(Path::to_owned),
            executable: node.bin,
            launch: launch_text(spec),
        }))
    }

    /// Joins what this command has seen with the `stored` files of the same node, and stores the result.
    pub(super) fn join_node_files(
        &self,
        spec: &SweepSpec,
        stored: Option<NodeFiles>,
    ) -> anyhow::Result<()> {
        let settings = spec.first_run()?.settings;
        self.kept_node.with_pinned(|pinned, folder| match &stored {
            Some(stored) => pinned.tracker.add_stored(folder, stored),
            None if spec.engine == EngineKind::Simulated => {}
            None => pinned.add_unseen_files(folder, self.kept_node.source(), &settings),
        });
        self.store_node_files()
    }

    /// Adds the files that runs have shown to the list in the folder, if that has one.
    pub(super) fn update_node_files(&self) -> anyhow::Result<()> {
        match Origin::claimed(&self.directory)? {
            Some(origin) if origin.files.is_some() => self.store_node_files(),
            _ => Ok(()),
        }
    }

    fn store_node_files(&self) -> anyhow::Result<()> {
        let files = self.kept_node.files();
        files.map_or(Ok(()), |files| node_files::write(&self.directory, &files))
    }
}

impl KeptNode {
    /// Runs the first operations of a workload in simulated time. The error says why the node cannot run there.
    pub fn probe(&self, node: &NodeCommand, settings: &Settings) -> Result<Observation, String> {
        #[cfg(any(test, feature = "test-support"))]
        if crate::engine::stand_in::is_active() {
            return Err("the engine is a stand-in".to_owned());
        }

        let mut last = lock(&self.observed.last_probe);
        match &*last {
            Some(last) if (&last.node, last.workload) == (node, settings.workload) => {
                last.result.clone()
            }
            _ => {
                let result = probe::simulates_workload(node, settings);
                *last = Some(LastProbe {
                    node: node.clone(),
                    workload: settings.workload,
                    result: result.clone(),
                });
                result
            }
        }
    }

    fn folder_of(&self, program: Option<&Program>) -> NodeFolder<'_> {
        match self.source() {
            Some(source) => NodeFolder::of_source(source, &source.anchors(&[])),
            None => NodeFolder::of_program(program.map_or(Path::new(""), Program::file)),
        }
    }

    fn with_pinned<T>(
        &self,
        action: impl FnOnce(&mut PinnedNode, &NodeFolder<'_>) -> T,
    ) -> Option<T> {
        let mut pinned = lock(&self.observed.pinned);
        let pinned = pinned.as_mut()?;
        let folder = self.folder_of(pinned.program.as_ref());
        Some(action(pinned, &folder))
    }

    /// Returns the node's files, as far as this command knows them. A compiled source has no list.
    pub(crate) fn files(&self) -> Option<NodeFiles> {
        Some(lock(&self.observed.pinned).as_ref()?.files().clone())
    }

    pub(super) fn todays_code<'a>(&self, entry: Entry<'a>) -> TodaysCode<'a> {
        let probes = lock(&self.observed.pinned)
            .as_ref()
            .map(|pinned| pinned.probes.clone());
        TodaysCode {
            entry,
            probes: probes.unwrap_or_default(),
            files: self.files().unwrap_or_default(),
        }
    }

    /// Returns the origin of a new sweep of this node.
    pub(crate) fn origin(&self, entry: &Entry<'_>) -> anyhow::Result<Origin> {
        let origin = match entry {
            Entry::Source(source) => Origin::of_digest(source.provenance().digest()),
            Entry::Program(program) => Origin {
                used: lock(&self.observed.pinned)
                    .as_ref()
                    .map(|pinned| pinned.first_digest.clone()),
                ..Origin::of_program(program)?
            },
        };
        Ok(Origin {
            files: self.files(),
            ..origin
        })
    }

    /// Copies the program into the folder of a `sweep`, so that the user may rebuild it meanwhile.
    pub(super) fn keep_copy(&self, sweep: &Path) {
        self.with_pinned(|pinned, _| pinned.keep_copy(sweep));
    }

    /// See [`PinnedNode::current`].
    pub(super) fn current(&self, program: &Path, run: Option<usize>) -> anyhow::Result<Current> {
        let current = self.with_pinned(|pinned, folder| pinned.current(folder, program, run));
        current.unwrap_or_else(|| {
            Ok(Current {
                program: program.to_owned(),
                is_first_copy: false,
            })
        })
    }

    /// See [`PinnedNode::end_run`]. The run has left its files in `directory`.
    pub(super) fn end_run(&self, run: usize, directory: &Path, is_ok: bool) -> bool {
        let used = UsedFiles::take_from(directory);
        let is_one_build =
            self.with_pinned(|pinned, folder| pinned.end_run(folder, run, used.as_ref(), is_ok));
        is_one_build.unwrap_or(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_an_interpreter_runs_is_the_node() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let (shell, main) = (on_path("sh").unwrap(), file.path());
        let command = |program: &Path, args: &[&Path]| NodeCommand {
            bin: program.to_owned(),
            args: args.iter().map(|arg| arg.display().to_string()).collect(),
            ..NodeCommand::default()
        };
        assert_eq!(
            script(&command(&shell, &[Path::new("-x"), main])),
            Some(main)
        );
        assert_eq!(script(&command(main, &[&shell])), None);
    }
}
