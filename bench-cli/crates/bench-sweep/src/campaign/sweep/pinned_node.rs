//! Pins a command to the node with which it has begun.
//!
//! While its files are unchanged, runs start the original, since a program may depend on its own path. Once an executable
//! is built again, runs start a copy from the sweep's folder. A node with more files is not copied, because it finds
//! them beside itself; an edit ends the sweep instead.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::shell;
use bench_harness::settings::Settings;
use bench_runner::program::is_native;
use bench_runner::runner::probe::{self, Observation};
use bench_runner::runner::used_files::UsedFiles;
use bench_source::{FileChange, NodeFiles, NodeFolder, Source, loaded_files};

use super::file_tracker::{FileTracker, named_by};
use crate::store::code::{Probe, Program};
use crate::store::folder::COPY_FOLDER;
use crate::store::removal::try_remove_folder;
use crate::store::sameness::{ChangedFile, Occasion, Sameness};

/// A configuration with which the node has been started, to see its files.
pub(super) struct Start {
    pub(super) run: RunSpec,
    pub(super) node: NodeCommand,
    /// `None` if the node cannot be traced.
    pub(super) observation: Option<Observation>,
}

#[derive(Debug)]
pub(super) struct PinnedNode {
    /// `None` for the script of `--source`, whose runs start copies anyway.
    pub(super) program: Option<Program>,
    pub(super) probes: Vec<Probe>,
    pub(super) tracker: FileTracker,
    /// The first of the probed commands, until [`PinnedNode::add_unseen_files`] has used it.
    traced: Option<NodeCommand>,
    /// The scripts of the program, in all probed commands.
    scripts: Vec<PathBuf>,
    copy: Option<PathBuf>,
    /// Whether the executable has changed, so that runs must start the copy.
    is_replaced: bool,
    /// Whether the user has been warned about the switch to the copy.
    has_warned: bool,
    /// How each active run has begun, by its index.
    began: HashMap<usize, Beginning>,
}

#[derive(Debug)]
struct Beginning {
    time: SystemTime,
    touches: u64,
    starts_copy: bool,
}

/// The program that a run is to start.
#[derive(Debug)]
pub(super) struct Current {
    pub(crate) program: PathBuf,
    /// Whether this is the first run to start the copy, so that the user should be warned.
    pub(crate) is_first_copy: bool,
}

impl PinnedNode {
    /// Lists the files that the `starts` have used, and those in `code`, which count in any case.
    pub(super) fn new(
        folder: &NodeFolder<'_>,
        program: Option<Program>,
        code: &BTreeSet<PathBuf>,
        starts: Vec<Start>,
    ) -> PinnedNode {
        let mut tracker = FileTracker::default();
        code.iter().for_each(|name| tracker.add(folder, name));

        let (mut probes, mut traced) = (Vec::new(), None);
        let mut scripts = BTreeSet::new();
        for Start {
            run,
            node,
            observation,
        } in starts
        {
            let used = observation
                .as_ref()
                .map(|observation| tracker.add_used(folder, &observation.files));
            // A node that has not run here may still run behind the user's script for Maelstrom.
            let has_run = observation.as_ref().is_some_and(Observation::has_run);

            let (mut read, mut named) = (BTreeSet::new(), BTreeSet::new());
            if let Some(program) = &program {
                let loaded = loaded_files(program.file(), &launch_of(&node), &[]);
                if !has_run {
                    read = tracker.add_loaded(folder, &loaded);
                    tracker.add_named(folder, &loaded.scripts);
                }
                named = named_by(folder, &loaded.scripts);
                scripts.extend(loaded.scripts);
            }
            if has_run {
                traced.get_or_insert(node);
            }

            let shown = match observation.map(|observation| observation.figures) {
                None => read,
                Some(Ok(_)) => used.unwrap_or_default(),
                // A start that fails shows nothing.
                Some(Err(_)) => BTreeSet::new(),
            };
            probes.push(Probe {
                run,
                files: code | &shown,
                named,
            });
        }

        PinnedNode {
            program,
            probes,
            tracker,
            traced,
            scripts: Vec::from_iter(scripts),
            copy: None,
            is_replaced: false,
            has_warned: false,
            began: HashMap::new(),
        }
    }

    /// Adds the files that only a whole run may use, for a sweep whose own runs cannot be observed.
    pub(super) fn add_unseen_files(
        &mut self,
        folder: &NodeFolder<'_>,
        source: Option<&Source>,
        settings: &Settings,
    ) -> anyhow::Result<()> {
        let Some(node) = self.traced.take() else {
            return Ok(());
        };
        if let Ok(observation) = probe::simulates_long_run(&node, settings)? {
            self.tracker.add_used(folder, &observation.files);
        }

        let mut named = source.map(Source::files_named_in_code).unwrap_or_default();
        if let Some(program) = &self.program {
            let names = self.tracker.files.inputs().map(|(name, _)| name);
            let seen = source_code_among(folder, names);
            let loaded = loaded_files(program.file(), &launch_of(&node), &seen);
            named.extend(loaded.files);
            self.scripts.extend(loaded.scripts);
        }
        for name in named.iter().filter_map(|file| folder.name_of(file)) {
            if !self.tracker.files.contains(&name) {
                self.tracker.add(folder, &name);
            }
        }
        Ok(())
    }

    /// Lists the files that the program's scripts name, for a sweep whose own runs cannot be observed.
    pub(super) fn add_named_files(&mut self, folder: &NodeFolder<'_>) {
        // The preflight checks have started the node, and no run may follow that would find what it has written.
        self.tracker.add_created_files(folder);
        self.tracker.edited(folder);

        self.tracker.add_named(folder, &self.scripts);
    }

    /// Copies the program into the folder of a `sweep`, if it is a native executable that needs no file beside it.
    pub(super) fn keep_copy(&mut self, sweep: &Path) {
        if self.copy.is_some() {
            return;
        }
        let Some(program) = &self.program else {
            return;
        };
        if program.script.is_none() && !self.tracker.uses_more_than(name_of(program)) {
            // A failed copy is not fatal: the sweep works as long as the node is not rebuilt.
            self.copy = copy(&program.executable, &sweep.join(COPY_FOLDER))
                .inspect_err(|error| {
                    log::warn!("cannot copy {}: {error}", program.executable.display())
                })
                .unwrap_or_default();
        }
    }

    /// Returns the program to start in place of `original`. If `run` is given, notes its start for [`PinnedNode::end_run`].
    ///
    /// # Errors
    /// If a file of the node has changed, and no saved copy of the original program can run instead.
    pub(super) fn current(
        &mut self,
        folder: &NodeFolder<'_>,
        original: &Path,
        run: Option<usize>,
    ) -> anyhow::Result<Current> {
        let edited = self.edited(folder);
        if !edited.is_empty() {
            let mut changed = Vec::new();
            for name in edited {
                let change = FileChange::Edited(name);
                changed.push(ChangedFile {
                    for_screen: change.for_screen(folder),
                    for_report: change.for_report(true),
                });
            }
            Sameness::OtherFiles(changed).ensure_same(Occasion::Running)?;
        }

        let copy = if self.is_replaced {
            self.copy.clone()
        } else {
            None
        };
        let beginning = Beginning {
            time: SystemTime::now(),
            touches: self.tracker.touches,
            starts_copy: copy.is_some(),
        };
        self.began.extend(run.zip(Some(beginning)));
        Ok(Current {
            is_first_copy: copy.is_some()
                && run.is_some()
                && !std::mem::replace(&mut self.has_warned, true),
            program: copy.unwrap_or_else(|| original.to_owned()),
        })
    }

    /// Returns whether the user has changed a file of the node since the command began.
    pub(super) fn has_changed(&mut self, folder: &NodeFolder<'_>) -> bool {
        !self.edited(folder).is_empty() || self.is_replaced
    }

    pub(super) fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Returns the edited files that the runs would use. It switches to the copy if only the executable has changed.
    fn edited(&mut self, folder: &NodeFolder<'_>) -> Vec<PathBuf> {
        let mut edited = self.tracker.edited(folder);
        let Some(program) = self.program.as_ref().map(name_of) else {
            edited.retain(|name| !folder.is_copied(name));
            return edited;
        };
        if self.copy.is_some() && edited.iter().any(|name| name == program) {
            self.is_replaced = true;
            self.tracker.stop_watching(program);
            edited.retain(|name| name != program);
        }
        edited
    }

    /// Lists the files that a finished run has `used`, and returns whether all its nodes came from the same files. If the
    /// run has failed, they must not have been touched at all: even an identical rebuild removes them briefly.
    pub(super) fn end_run(
        &mut self,
        folder: &NodeFolder<'_>,
        run: usize,
        used: Option<&UsedFiles>,
        is_ok: bool,
    ) -> bool {
        let Some(beginning) = self.began.remove(&run) else {
            return true;
        };
        if let Some(used) = used {
            self.tracker.add_used_since(folder, used, beginning.time);
        }
        self.tracker.add_created_files(folder);

        let is_edited =
            !self.edited(folder).is_empty() || self.is_replaced != beginning.starts_copy;
        let is_touched = self.program.is_some() && self.tracker.touches != beginning.touches;
        !is_edited && (is_ok || !is_touched)
    }

    pub(super) fn files(&self) -> &NodeFiles {
        &self.tracker.files
    }
}

impl Drop for PinnedNode {
    fn drop(&mut self) {
        if let Some(folder) = self.copy.as_deref().and_then(Path::parent) {
            try_remove_folder(folder);
        }
    }
}

/// Returns the name that `program` has in its own list.
pub(super) fn name_of(program: &Program) -> &Path {
    Path::new(program.file().file_name().unwrap_or_default())
}

/// Returns a run for each word of a `--param` that the `first` run lacks, since a word may choose a file. They keep its timeout.
pub(super) fn runs_with_other_words(
    spec: &SweepSpec,
    first: &RunSpec,
) -> anyhow::Result<Vec<RunSpec>> {
    const MAX_PROBES: usize = 15;
    let mut spec = spec.clone();
    if let Some(timeout) = first.batch_timeout {
        spec.grid.set_timeouts([timeout]);
    }

    let mut runs = Vec::new();
    for (parameter, values) in spec.grid.users() {
        for word in values
            .iter()
            .filter(|choice| choice.value.as_word().is_some())
        {
            let is_known = first
                .parameters
                .contains(&(parameter.name().to_owned(), word.value.clone()));
            if !is_known && runs.len() < MAX_PROBES {
                let mut with_word = spec.clone();
                with_word.grid.set(parameter.clone(), vec![word.clone()]);
                runs.push(with_word.first_run()?);
            }
        }
    }
    Ok(runs)
}

/// Returns the paths of those `names` that are source code of the project.
fn source_code_among<'a>(
    folder: &NodeFolder<'_>,
    names: impl Iterator<Item = &'a Path>,
) -> Vec<PathBuf> {
    names
        .filter(|name| name.is_relative() && NodeFolder::is_source_code(name))
        .map(|name| folder.path_of(name))
        .collect()
}

/// Returns the variables and the arguments of `node`, as a shell would get them.
fn launch_of(node: &NodeCommand) -> String {
    let variables = node
        .env
        .iter()
        .map(|(name, value)| format!("{name}={value}"));
    shell::join(&variables.chain(node.args.clone()).collect::<Vec<_>>())
}

/// Recreates `folder` and copies `program` into it. Returns `None` if the program is not a native executable.
fn copy(program: &Path, folder: &Path) -> io::Result<Option<PathBuf>> {
    // A sweep that was killed may have left its copy behind.
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    let Some(name) = program.file_name() else {
        return Ok(None);
    };
    if !is_native(program) {
        return Ok(None);
    }

    let folder = std::path::absolute(folder)?;
    fs::create_dir(&folder)?;
    let copy = folder.join(name);
    crate::store::copy::copy_file(program, &copy)
        .map(|()| Some(copy))
        .inspect_err(|_| {
            // Remove a partial copy, to leave disk space for results.
            try_remove_folder(&folder);
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A program in a temporary folder, pinned without a probe.
    struct Pinned {
        place: tempfile::TempDir,
        program: PathBuf,
        node: PinnedNode,
    }

    impl Pinned {
        fn new(text: &[u8]) -> Pinned {
            let place = tempfile::tempdir().unwrap();
            let file = place.path().join("node");
            fs::write(&file, text).unwrap();
            let program = Program {
                executable: file.clone(),
                script: None,
            };
            let code = BTreeSet::from(["node".into()]);
            let mut node = PinnedNode::new(
                &NodeFolder::of_program(&file),
                Some(program),
                &code,
                Vec::new(),
            );
            node.keep_copy(place.path());
            Pinned {
                place,
                program: file,
                node,
            }
        }

        fn current(&mut self, run: Option<usize>) -> anyhow::Result<Current> {
            self.node
                .current(&NodeFolder::of_program(&self.program), &self.program, run)
        }

        fn was_one_build(&mut self, run: usize, is_ok: bool) -> bool {
            self.node
                .end_run(&NodeFolder::of_program(&self.program), run, None, is_ok)
        }
    }

    #[test]
    fn a_program_that_is_built_again_is_replaced_by_its_copy() {
        let mut pinned = Pinned::new(b"\x7fELF first");
        assert_eq!(pinned.current(Some(0)).unwrap().program, pinned.program);
        assert!(pinned.was_one_build(0, false));
        pinned.current(Some(1)).unwrap();
        pinned.current(Some(2)).unwrap();

        fs::write(&pinned.program, b"\x7fELF second").unwrap();
        assert!(
            !pinned.was_one_build(1, true),
            "its last nodes may be of the second build"
        );
        let copy = pinned.current(Some(3)).unwrap();
        assert!(copy.is_first_copy && fs::read(&copy.program).unwrap() == b"\x7fELF first");
        assert_eq!(copy.program.file_name(), pinned.program.file_name());
        assert!(!pinned.was_one_build(2, true) && pinned.was_one_build(3, false));

        // A later folder of the same search still uses the first build.
        pinned.node.keep_copy(&pinned.place.path().join("check-1"));
        assert!(!pinned.current(None).unwrap().is_first_copy);
        fs::remove_file(&pinned.program).unwrap();
        assert_eq!(pinned.current(None).unwrap().program, copy.program);
        drop(pinned.node);
        assert!(!pinned.place.path().join(COPY_FOLDER).exists());
    }

    #[test]
    fn a_script_that_changes_ends_its_sweep_and_one_that_is_written_again_does_not() {
        let mut pinned = Pinned::new(b"#!/bin/sh\n");
        assert!(!pinned.place.path().join(COPY_FOLDER).exists());
        pinned.current(Some(0)).unwrap();
        pinned.current(Some(1)).unwrap();

        let again = pinned.place.path().join("again");
        fs::write(&again, b"#!/bin/sh\n").unwrap();
        fs::rename(again, &pinned.program).unwrap();
        assert!(pinned.was_one_build(0, true));
        assert!(
            !pinned.was_one_build(1, false),
            "it may have failed for lack of the file"
        );
        assert!(!pinned.current(None).unwrap().is_first_copy);

        fs::write(&pinned.program, b"#!/bin/bash\n").unwrap();
        let error = pinned.current(None).unwrap_err().to_string();
        assert!(
            error.contains("the node has changed while its sweep was running"),
            "{error}"
        );
    }
}
