//! Pins a sweep to one build of the user's node, even if the node is rebuilt while the sweep is running.
//!
//! While the file is unchanged, runs start the original, since a program may depend on its own path. Once the
//! file changes, runs start a copy from the sweep's folder. Scripts are not copied, because they load files
//! next to themselves; a changed script ends the sweep instead.

use std::collections::HashMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use anyhow::bail;
use bench_analysis::plan::TIMER;
use bench_data::spec::description::Build;
use bench_data::spec::file::DEFAULT_BATCH_TIMEOUTS;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{FitRange, Node, RunSpec, SweepSpec};
use bench_runner::options::node::NodeCommand;
use bench_runner::options::start_date::StartDate;
use bench_runner::options::value::Value;
use bench_runner::options::value_list::ValueList;
use bench_runner::program::{is_native, on_path};
use bench_source::{Profile, Purpose, Source, Trust, loaded_files};

use crate::engine::programs::Programs;
use crate::store::folder::COPY_FOLDER;
use crate::store::origin::joint_checksum;

/// The build of the user's node that a sweep began with. Clones share their state, so that all sweeps of one
/// `tune` search use the same build.
#[derive(Clone, Debug, Default)]
pub struct KeptNode {
    kept: Arc<Mutex<Option<Kept>>>,
    /// How the node was built. If `None`, a resumed sweep keeps the `[build]` table of its `sweep.toml`.
    pub(super) build: Option<Build>,
    /// The date on which the simulated clocks of a new sweep start, if it is not the default.
    pub(super) start_date: Option<StartDate>,
    /// The source code, if each configuration is a build of its own.
    source: Option<Arc<Source>>,
    /// Whether the batch timeout is a batcher's, and the source's own has the parameter [`TIMER`].
    is_behind_batcher: bool,
    /// Whether the runs of the answer keep the node's logs even if they pass.
    pub keeps_all_logs: bool,
    /// The `--fit-range` to store, or its absence. If `None`, a resumed sweep keeps its own.
    pub fit_range_to_store: Option<Option<FitRange>>,
}

#[derive(Debug)]
struct Kept {
    program: PathBuf,
    /// The script that `program` runs, if `program` is an interpreter.
    script: Option<PathBuf>,
    /// All files of the node, as [`files`] lists them.
    files: Vec<PathBuf>,
    /// The digest of the build with which the sweep began.
    build: String,
    /// The metadata of the node's files when their hash last matched `build`.
    seen: Option<Stamp>,
    copy: Option<PathBuf>,
    /// Whether the file has changed, so that runs must start the copy.
    is_replaced: bool,
    /// Whether the user has been warned about the switch to the copy.
    has_warned: bool,
    /// The metadata of the node's files at the start of each active run, keyed by run index.
    began: HashMap<usize, Stamp>,
}

/// The device, inode, length, mtime and ctime of some files. Changes whenever a file is modified or replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Stamp(Vec<[i64; 7]>);

impl Stamp {
    /// Returns `None` if any of the files does not exist.
    fn read(files: &[PathBuf]) -> Option<Stamp> {
        let of = |file: Metadata| {
            let (device, number, length) =
                (file.dev() as i64, file.ino() as i64, file.len() as i64);
            let (modified, changed) = (file.mtime(), file.ctime());
            [
                device,
                number,
                length,
                modified,
                file.mtime_nsec(),
                changed,
                file.ctime_nsec(),
            ]
        };
        files
            .iter()
            .map(|path| fs::metadata(path).ok().map(of))
            .collect::<Option<_>>()
            .map(Stamp)
    }
}

/// Prefixes of the file names of known interpreters.
const INTERPRETERS: [&str; 14] = [
    "python", "pypy", "java", "node", "ruby", "perl", "php", "sh", "bash", "dotnet", "deno", "bun",
    "lua", "elixir",
];

/// Returns the script that a node runs, if its program is an interpreter on `PATH`. Only absolute arguments
/// are considered, since nodes run in another directory.
pub(super) fn script(node: &NodeCommand) -> Option<PathBuf> {
    let name = node.bin.file_name()?.to_str()?;
    let is_interpreter = INTERPRETERS.iter().any(|own| name.starts_with(own));
    let mut files = node
        .args
        .iter()
        .map(Path::new)
        .filter(|path| path.is_absolute() && path.is_file());
    files
        .next()
        .filter(|_| is_interpreter && on_path(name).as_ref() == Some(&node.bin))
        .map(Path::to_owned)
}

/// The program that a run is to start.
#[derive(Debug)]
pub(super) struct Current {
    pub(crate) program: PathBuf,
    /// Whether this is the first run to start the copy, so that the user should be warned.
    pub(crate) is_first_copy: bool,
}

impl KeptNode {
    /// Creates the state for a node that `build` has made. Each sweep stores `build` in its `sweep.toml`.
    pub fn new(build: Build, source: Option<Source>) -> KeptNode {
        KeptNode {
            build: Some(build),
            source: source.map(Arc::new),
            ..KeptNode::default()
        }
    }

    /// Creates the state for `node` as a sweep has stored it.
    pub fn from_stored(build: Build, node: &Node, trust: Trust) -> anyhow::Result<KeptNode> {
        let (Node::Program(path), Some(table)) = (node, &build.source) else {
            return Ok(KeptNode::new(build, None));
        };
        let recipe = build.recipe(path).expect("it has a source");
        // A stored command is shown before it runs.
        let mut source = Source::open(
            recipe,
            Purpose::default(),
            Profile::Release,
            trust,
            recipe.command.is_none(),
        )?;
        source.select(&[], &table.vary)?;
        Ok(KeptNode::new(build, Some(source)))
    }

    #[must_use]
    pub fn with_start_date(self, start_date: Option<StartDate>) -> KeptNode {
        KeptNode { start_date, ..self }
    }

    /// Returns the state for runs of the same node that are no part of the sweep.
    pub(super) fn for_other_folder(&self, start_date: StartDate) -> KeptNode {
        let kept = self.source().map(|_| self.clone()).unwrap_or_default();
        KeptNode {
            build: Some(kept.build.unwrap_or_default()),
            start_date: Some(start_date),
            ..kept
        }
    }

    pub fn source(&self) -> Option<&Source> {
        self.source.as_deref()
    }

    /// Returns the timeouts for a forecast with a batcher, if the node's source has no batch timeout.
    pub fn batcher_timeouts(&self) -> Option<&ValueList> {
        self.build
            .as_ref()?
            .source
            .as_ref()?
            .batcher_timeouts
            .as_ref()
    }

    /// Returns `spec` with a batcher in front of its node, if the node has a source and no other parameter than a timer.
    pub(crate) fn spec_behind_batcher(
        &self,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<SweepSpec>> {
        if let Some(timeouts) = self.batcher_timeouts() {
            return spec.behind_batcher(timeouts).map(Some);
        }
        let (Some(source), Some(build), Node::Program(path)) =
            (self.source(), &self.build, &spec.node)
        else {
            return Ok(None);
        };
        let mut varied = source.varied();
        if varied.is_empty() || spec.has_batcher || spec.grid.users().next().is_some() {
            return Ok(None);
        }
        varied
            .iter_mut()
            .for_each(|vary| TIMER.clone_into(&mut vary.parameter));
        let mut batched = spec.behind_batcher(&ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()))?;
        batched.source = build.recipe(path).map(|recipe| recipe.flags(&varied));
        Ok(Some(batched))
    }

    /// Returns the state for the runs of that forecast.
    pub(crate) fn behind_batcher(mut self) -> KeptNode {
        if let Some(source) = self.build.as_mut().and_then(|build| build.source.as_mut()) {
            source.batcher_timeouts = None;
            source
                .vary
                .iter_mut()
                .for_each(|anchor| TIMER.clone_into(&mut anchor.parameter));
        }
        KeptNode {
            is_behind_batcher: true,
            ..self
        }
    }

    /// Returns the values that `run` gives the varied constants.
    fn values_of(&self, run: &RunSpec) -> Vec<(String, Value)> {
        if !self.is_behind_batcher {
            return run.values();
        }
        let timer = run.parameters.iter().filter(|(name, _)| name == TIMER);
        timer
            .map(|(_, value)| (BATCH_TIMEOUT.to_owned(), value.clone()))
            .collect()
    }

    /// Returns the values that the varied constants have in the node's source, or none if they are no configuration.
    pub(crate) fn source_values(&self) -> Vec<(String, Value)> {
        self.build
            .as_ref()
            .map(Build::source_values)
            .unwrap_or_default()
    }

    /// Returns the command that starts a node of `run`, after [`KeptNode::build`].
    pub fn command(&self, programs: &Programs, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        let command = programs.unchecked_node_command(run)?;
        let program = self
            .source()
            .map(|source| source.program(&self.values_of(run)))
            .transpose()?;
        Ok(NodeCommand {
            bin: program.unwrap_or(command.bin),
            ..command
        })
    }

    /// Builds the programs of `runs`, if they come from source code.
    pub fn build(&self, runs: &[RunSpec]) -> anyhow::Result<()> {
        self.source()
            .filter(|_| !runs.is_empty())
            .map_or(Ok(()), |source| {
                source.build(
                    &runs
                        .iter()
                        .map(|run| self.values_of(run))
                        .collect::<Vec<_>>(),
                )
            })
    }

    fn lock(&self) -> MutexGuard<'_, Option<Kept>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the node's current build, and copies the program into `folder` if it is a native executable.
    /// Does nothing if a build of this program has already been recorded.
    ///
    /// # Errors
    /// If the program cannot be read.
    pub(super) fn keep(
        &self,
        node: &NodeCommand,
        launch: &str,
        folder: &Path,
    ) -> anyhow::Result<()> {
        let mut kept = self.lock();
        if kept.as_ref().is_none_or(|kept| kept.program != node.bin) {
            let (program, script) = (node.bin.clone(), script(node));
            let files = files(&program, script.as_deref(), launch);
            let (seen, build) = (Stamp::read(&files), joint_checksum(&files)?);
            // A failed copy is not fatal: the sweep works as long as the node is not rebuilt.
            let copy = if files.len() > 1 {
                Ok(None)
            } else {
                copy(&program, &folder.join(COPY_FOLDER))
            }
            .inspect_err(|error| log::warn!("cannot copy {}: {error}", program.display()));
            *kept = Some(Kept {
                program,
                script,
                files,
                build,
                seen,
                copy: copy.unwrap_or_default(),
                is_replaced: false,
                has_warned: false,
                began: HashMap::new(),
            });
        }
        Ok(())
    }

    /// Returns the program to start: `program` if it is unchanged, or else the copy. If `run` is given,
    /// records the run's start for [`KeptNode::was_one_build`].
    ///
    /// # Errors
    /// If the program has changed, and there is no copy.
    pub(super) fn current(&self, program: &Path, run: Option<usize>) -> anyhow::Result<Current> {
        let mut kept = self.lock();
        let Some(kept) = kept.as_mut().filter(|kept| kept.program == program) else {
            return Ok(Current {
                program: program.to_owned(),
                is_first_copy: false,
            });
        };
        if !kept.is_replaced && kept.is_same() {
            kept.began.extend(run.zip(kept.seen.clone()));
            return Ok(Current {
                program: program.to_owned(),
                is_first_copy: false,
            });
        }
        kept.is_replaced = true;
        let is_first_copy =
            run.is_some() && !std::mem::replace(&mut kept.has_warned, run.is_some());
        match &kept.copy {
            Some(copy) => Ok(Current {
                program: copy.clone(),
                is_first_copy,
            }),
            None => bail!(
                "{}{} was changed or removed while its sweep was running; runs of two builds are not one sweep\n\
                 Finished runs are saved. Restore the program to resume the sweep, or give another --out or --name",
                kept.script.as_deref().unwrap_or(program).display(),
                if kept.files.len() > 1 + usize::from(kept.script.is_some()) {
                    ", or a file that it loads,"
                } else {
                    ""
                }
            ),
        }
    }

    /// Returns whether all nodes of a finished run came from the same build. If the run failed, the node's
    /// files must not have been touched at all: even an identical rebuild removes them briefly, which may
    /// have caused the failure.
    pub(super) fn was_one_build(&self, run: usize, is_ok: bool) -> bool {
        let mut kept = self.lock();
        let Some(kept) = kept.as_mut() else {
            return true;
        };
        let Some(began) = kept.began.remove(&run) else {
            return true;
        };
        Stamp::read(&kept.files) == Some(began) || is_ok && kept.is_same()
    }
}

impl Kept {
    /// Returns whether the node is still the build that the sweep began with.
    fn is_same(&mut self) -> bool {
        let now = Stamp::read(&self.files);
        if now.is_none() || now != self.seen {
            if !joint_checksum(&self.files).is_ok_and(|build| build == self.build) {
                return false;
            }
            self.seen = now;
        }
        true
    }
}

/// Returns the program, its script if there is one, and the user's files that these load.
fn files(program: &Path, script: Option<&Path>, launch: &str) -> Vec<PathBuf> {
    let named = std::iter::once(program).chain(script).map(Path::to_owned);
    named
        .chain(loaded_files(script.unwrap_or(program), launch))
        .collect()
}

impl Drop for Kept {
    fn drop(&mut self) {
        if let Some(folder) = self.copy.as_deref().and_then(Path::parent) {
            let _ = fs::remove_dir_all(folder);
        }
    }
}

/// Recreates `folder` and copies `program` into it. Returns `None` if the program is not a native executable.
fn copy(program: &Path, folder: &Path) -> io::Result<Option<PathBuf>> {
    // A sweep that was killed may have left its copy behind.
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    let Some(name) = program.file_name().filter(|_| is_native(program)) else {
        return Ok(None);
    };
    let folder = std::path::absolute(folder)?;
    fs::create_dir(&folder)?;
    let copy = folder.join(name);
    crate::store::copy::copy_file(program, &copy)
        .map(|()| Some(copy))
        .inspect_err(|_| {
            // Remove a partial copy, to leave disk space for results.
            let _ = fs::remove_dir_all(&folder);
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a node program into a temporary directory. Returns the directory and the program's path.
    fn node(text: &[u8]) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().unwrap();
        let program = dir.path().join("node");
        fs::write(&program, text).unwrap();
        (dir, program)
    }

    fn command(program: &Path, args: &[&Path]) -> NodeCommand {
        let args = args.iter().map(|arg| arg.display().to_string()).collect();
        NodeCommand {
            bin: program.to_owned(),
            args,
            ..NodeCommand::default()
        }
    }

    #[test]
    fn what_an_interpreter_runs_is_the_node() {
        let (dir, main) = node(b"first");
        let shell = on_path("sh").unwrap();
        let kept = KeptNode::default();
        kept.keep(&command(&shell, &[Path::new("-x"), &main]), "", dir.path())
            .unwrap();
        assert!(kept.current(&shell, None).is_ok() && !dir.path().join(COPY_FOLDER).exists());
        fs::write(&main, b"second").unwrap();
        let error = kept.current(&shell, None).unwrap_err().to_string();
        assert!(
            error.starts_with(&format!("{} was changed", main.display())),
            "{error}"
        );
        // A file argument counts as a script only if the program is an interpreter.
        assert_eq!(script(&command(&main, &[&shell])), None);
    }

    #[test]
    fn a_program_that_is_built_again_is_replaced_by_its_copy() {
        let (dir, program) = node(b"\x7fELF first");
        let kept = KeptNode::default();
        kept.keep(&command(&program, &[]), "", dir.path()).unwrap();
        let current = |run| kept.current(&program, run).unwrap();
        assert_eq!(current(Some(0)).program, program);
        assert!(kept.was_one_build(0, false));
        current(Some(1));
        current(Some(2));
        fs::write(&program, b"\x7fELF second").unwrap();
        assert!(
            !kept.was_one_build(1, true),
            "its last nodes may be of the second build"
        );
        let copy = current(Some(3));
        assert!(copy.is_first_copy && fs::read(&copy.program).unwrap() == b"\x7fELF first");
        assert_eq!(copy.program.file_name(), program.file_name());
        assert!(!kept.was_one_build(2, true) && kept.was_one_build(3, false));
        // A later sweep of the same search still uses the first build.
        kept.keep(&command(&program, &[]), "", &dir.path().join("check-1"))
            .unwrap();
        assert!(!current(None).is_first_copy);
        fs::remove_file(&program).unwrap();
        assert_eq!(current(None).program, copy.program);
        drop(kept);
        assert!(!dir.path().join(COPY_FOLDER).exists());
    }

    #[test]
    fn a_script_that_changes_ends_its_sweep_and_one_that_is_written_again_does_not() {
        let (dir, program) = node(b"#!/bin/sh\n");
        let kept = KeptNode::default();
        kept.keep(&command(&program, &[]), "", dir.path()).unwrap();
        assert!(!dir.path().join(COPY_FOLDER).exists());
        kept.current(&program, Some(0)).unwrap();
        kept.current(&program, Some(1)).unwrap();
        fs::remove_file(&program).unwrap();
        fs::write(&program, b"#!/bin/sh\n").unwrap();
        assert!(kept.was_one_build(0, true));
        assert!(
            !kept.was_one_build(1, false),
            "it may have failed for lack of the file"
        );
        assert!(!kept.current(&program, None).unwrap().is_first_copy);
        fs::write(&program, b"#!/bin/bash\n").unwrap();
        let error = kept.current(&program, None).unwrap_err().to_string();
        assert!(
            error.contains("was changed or removed while its sweep was running"),
            "{error}"
        );
    }
}
