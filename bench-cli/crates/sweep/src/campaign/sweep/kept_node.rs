//! The user's node as it was when its sweep began, whatever becomes of its file meanwhile.
//!
//! Runs of two builds are not one sweep. As long as the file stays as it is, runs start it, so that a program
//! may look at its name and its folder. If it changes, they start a copy from the sweep's folder. Scripts are
//! not copied, because they look for other files next to them: their sweep ends instead.

use std::collections::HashMap;
use std::fs::{File, Metadata};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use anyhow::bail;
use bench_harness::settings::NodeCommand;
use bench_test::process::program::on_path;

use super::folder::COPY_FOLDER;
use super::origin::digest;

/// The user's node. All clones share it, since a search is many sweeps.
#[derive(Clone, Debug, Default)]
pub struct KeptNode(Arc<Mutex<Option<Kept>>>);

#[derive(Debug)]
struct Kept {
    program: PathBuf,
    /// What the program runs, if it is an interpreter.
    script: Option<PathBuf>,
    /// The digest of the build with which the sweep began.
    build: String,
    /// The files when they last were that build.
    seen: Option<Stamp>,
    copy: Option<PathBuf>,
    /// Whether the file is another build now, so that runs start the copy.
    is_replaced: bool,
    /// Whether the user has been told so.
    is_told: bool,
    /// The files when each run began that has not ended.
    began: HashMap<usize, Stamp>,
}

/// The state of some files. It differs after each change to a file or to its name.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Stamp(Vec<[i64; 7]>);

impl Stamp {
    /// `None` if one of the files does not exist.
    fn of(files: &[&Path]) -> Option<Stamp> {
        let of = |file: Metadata| {
            let (device, number, length) = (file.dev() as i64, file.ino() as i64, file.len() as i64);
            let (modified, changed) = (file.mtime(), file.ctime());
            [device, number, length, modified, file.mtime_nsec(), changed, file.ctime_nsec()]
        };
        files.iter().map(|path| fs::metadata(path).ok().map(of)).collect::<Option<_>>().map(Stamp)
    }
}

/// How the names of interpreters begin.
const INTERPRETERS: [&str; 14] = [
    "python", "pypy", "java", "node", "ruby", "perl", "php", "sh", "bash", "dotnet", "deno", "bun", "lua",
    "elixir",
];

/// The file that the program of a node runs, if it is an interpreter on `PATH`. Nodes run in another folder,
/// so the file's path is absolute.
pub(super) fn script(node: &NodeCommand) -> Option<PathBuf> {
    let name = node.bin.file_name()?.to_str()?;
    let is_interpreter = INTERPRETERS.iter().any(|own| name.starts_with(own));
    let mut files = node.args.iter().map(Path::new).filter(|path| path.is_absolute() && path.is_file());
    files.next().filter(|_| is_interpreter && on_path(name).as_ref() == Some(&node.bin)).map(Path::to_owned)
}

/// The program that a run is to start.
#[derive(Debug)]
pub(super) struct Current {
    pub program: PathBuf,
    /// Whether this is the first run that starts a copy.
    pub is_news: bool,
}

impl KeptNode {
    fn lock(&self) -> MutexGuard<'_, Option<Kept>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the node as it is now, unless an earlier sweep of the same search has kept it. Its copy is in
    /// `folder`.
    ///
    /// # Errors
    /// If the program cannot be read.
    pub(super) fn keep(&self, node: &NodeCommand, folder: &Path) -> anyhow::Result<()> {
        let mut kept = self.lock();
        if kept.as_ref().is_none_or(|kept| kept.program != node.bin) {
            let (program, script) = (node.bin.clone(), script(node));
            let files = files(&program, script.as_deref());
            let (seen, build) = (Stamp::of(&files), digest(&files)?);
            // Without a copy, a sweep works as long as nobody builds the node again.
            let copy = if script.is_some() { Ok(None) } else { copy(&program, &folder.join(COPY_FOLDER)) }
                .inspect_err(|error| log::warn!("cannot copy {}: {error}", program.display()));
            *kept = Some(Kept {
                program,
                script,
                build,
                seen,
                copy: copy.unwrap_or_default(),
                is_replaced: false,
                is_told: false,
                began: HashMap::new(),
            });
        }
        Ok(())
    }

    /// What to start in place of `program`. With the number of a `run`, it remembers that the run begins.
    ///
    /// # Errors
    /// If the program has changed, and there is no copy.
    pub(super) fn current(&self, program: &Path, run: Option<usize>) -> anyhow::Result<Current> {
        let mut kept = self.lock();
        let Some(kept) = kept.as_mut().filter(|kept| kept.program == program) else {
            return Ok(Current { program: program.to_owned(), is_news: false });
        };
        if !kept.is_replaced && kept.is_same() {
            kept.began.extend(run.zip(kept.seen.clone()));
            return Ok(Current { program: program.to_owned(), is_news: false });
        }
        kept.is_replaced = true;
        let is_news = run.is_some() && !std::mem::replace(&mut kept.is_told, run.is_some());
        match &kept.copy {
            Some(copy) => Ok(Current { program: copy.clone(), is_news }),
            None => bail!(
                "{} was changed or removed while its sweep was running; runs of two builds are not one sweep\n\
                 Finished runs are saved. Restore the program to resume the sweep, or give --force to start over",
                kept.script.as_deref().unwrap_or(program).display()
            ),
        }
    }

    /// Whether all nodes of a run that has ended were of one build. If it is not `ok`, the file must not even
    /// have been away for a moment.
    pub(super) fn was_one_build(&self, run: usize, is_ok: bool) -> bool {
        let mut kept = self.lock();
        let Some(kept) = kept.as_mut() else { return true };
        let Some(began) = kept.began.remove(&run) else { return true };
        Stamp::of(&kept.files()) == Some(began) || is_ok && kept.is_same()
    }
}

impl Kept {
    fn files(&self) -> Vec<&Path> {
        files(&self.program, self.script.as_deref())
    }

    /// Whether the node is still the build with which the sweep began.
    fn is_same(&mut self) -> bool {
        let now = Stamp::of(&self.files());
        if now.is_none() || now != self.seen {
            if !digest(&self.files()).is_ok_and(|build| build == self.build) {
                return false;
            }
            self.seen = now;
        }
        true
    }
}

/// The files that make up a node.
fn files<'a>(program: &'a Path, script: Option<&'a Path>) -> Vec<&'a Path> {
    std::iter::once(program).chain(script).collect()
}

impl Drop for Kept {
    fn drop(&mut self) {
        if let Some(folder) = self.copy.as_deref().and_then(Path::parent) {
            let _ = fs::remove_dir_all(folder);
        }
    }
}

/// Copies a program with its name into `folder`, which is made. `None` if it is not a native executable.
fn copy(program: &Path, folder: &Path) -> io::Result<Option<PathBuf>> {
    // One that was killed has left its own.
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    let mut head = [0; 4];
    let is_native = File::open(program)?.read_exact(&mut head).is_ok()
        && [*b"\x7fELF", [0xcf, 0xfa, 0xed, 0xfe], [0xca, 0xfe, 0xba, 0xbe]].contains(&head);
    let Some(name) = program.file_name().filter(|_| is_native) else { return Ok(None) };
    let folder = std::path::absolute(folder)?;
    fs::create_dir(&folder)?;
    let copy = folder.join(name);
    fs::copy(program, &copy).map(|_| Some(copy)).inspect_err(|_| {
        // A part of it would take the place of results.
        let _ = fs::remove_dir_all(&folder);
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node's file in a folder that must outlive it.
    fn node(text: &[u8]) -> (tempfile::TempDir, PathBuf) {
        let place = tempfile::tempdir().unwrap();
        let program = place.path().join("node");
        fs::write(&program, text).unwrap();
        (place, program)
    }

    fn command(program: &Path, args: &[&Path]) -> NodeCommand {
        let args = args.iter().map(|arg| arg.display().to_string()).collect();
        NodeCommand { bin: program.to_owned(), args, env: Vec::new() }
    }

    #[test]
    fn what_an_interpreter_runs_is_the_node() {
        let (place, main) = node(b"first");
        let shell = on_path("sh").unwrap();
        let kept = KeptNode::default();
        kept.keep(&command(&shell, &[Path::new("-x"), &main]), place.path()).unwrap();
        assert!(kept.current(&shell, None).is_ok() && !place.path().join(COPY_FOLDER).exists());
        fs::write(&main, b"second").unwrap();
        let error = kept.current(&shell, None).unwrap_err().to_string();
        assert!(error.starts_with(&format!("{} was changed", main.display())), "{error}");
        // The files that other programs are given are theirs.
        assert_eq!(script(&command(&main, &[&shell])), None);
    }

    #[test]
    fn a_program_that_is_built_again_is_replaced_by_its_copy() {
        let (place, program) = node(b"\x7fELF first");
        let kept = KeptNode::default();
        kept.keep(&command(&program, &[]), place.path()).unwrap();
        let current = |run| kept.current(&program, run).unwrap();
        assert_eq!(current(Some(0)).program, program);
        assert!(kept.was_one_build(0, false));
        current(Some(1));
        current(Some(2));
        fs::write(&program, b"\x7fELF second").unwrap();
        assert!(!kept.was_one_build(1, true), "its last nodes may be of the second build");
        let copy = current(Some(3));
        assert!(copy.is_news && fs::read(&copy.program).unwrap() == b"\x7fELF first");
        assert_eq!(copy.program.file_name(), program.file_name());
        assert!(!kept.was_one_build(2, true) && kept.was_one_build(3, false));
        // Another sweep of the same search.
        kept.keep(&command(&program, &[]), &place.path().join("check-1")).unwrap();
        assert!(!current(None).is_news);
        fs::remove_file(&program).unwrap();
        assert_eq!(current(None).program, copy.program);
        drop(kept);
        assert!(!place.path().join(COPY_FOLDER).exists());
    }

    #[test]
    fn a_script_that_changes_ends_its_sweep_and_one_that_is_written_again_does_not() {
        let (place, program) = node(b"#!/bin/sh\n");
        let kept = KeptNode::default();
        kept.keep(&command(&program, &[]), place.path()).unwrap();
        assert!(!place.path().join(COPY_FOLDER).exists());
        kept.current(&program, Some(0)).unwrap();
        kept.current(&program, Some(1)).unwrap();
        fs::remove_file(&program).unwrap();
        fs::write(&program, b"#!/bin/sh\n").unwrap();
        assert!(kept.was_one_build(0, true));
        assert!(!kept.was_one_build(1, false), "it may have failed for lack of the file");
        assert!(!kept.current(&program, None).unwrap().is_news);
        fs::write(&program, b"#!/bin/bash\n").unwrap();
        let error = kept.current(&program, None).unwrap_err().to_string();
        assert!(error.contains("was changed or removed while its sweep was running"), "{error}");
    }
}
