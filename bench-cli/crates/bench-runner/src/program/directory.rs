//! The working directory of the nodes of one attempt at a run.

use std::cell::OnceCell;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use bench_evidence::error::RunError;
use bench_evidence::missing_file::{WORKING_PREFIX, working_directory};
use bench_evidence::optional_file;
use bench_evidence::options::node::NodeCommand;

use super::folder::TemporaryFolder;
use super::{executable, head};

/// A new, empty folder in the temporary directory, which is removed when this value is dropped. Under Maelstrom,
/// nodes run in the temporary directory itself, and meet the files of earlier runs there.
#[derive(Debug)]
pub(crate) struct WorkingDirectory {
    shared: PathBuf,
    /// `None` for the temporary directory itself.
    folder: Option<TemporaryFolder>,
    /// Takes the place of `folder`; see [`WorkingDirectory::join_file_system`].
    moved: OnceCell<TemporaryFolder>,
    seed: u64,
}

impl WorkingDirectory {
    /// Creates the folder. Uses the temporary directory itself if the node's command relies on that, or if no folder
    /// can be created in it.
    pub(crate) fn new(node: &NodeCommand, seed: u64) -> WorkingDirectory {
        let shared = working_directory();
        let folder = if has_relative_path(node, &shared) {
            None
        } else {
            create(&shared, seed)
                .inspect_err(|error| {
                    log::debug!("no folder is created in {}: {error}", shared.display())
                })
                .ok()
        };
        WorkingDirectory {
            shared,
            folder,
            moved: OnceCell::new(),
            seed,
        }
    }

    /// Moves the folder into `store` if only that is on the file system of `data`. A node can then rename its temporary
    /// files into `data` under every command. Call this before any node starts.
    pub(crate) fn join_file_system(&self, data: &Path, store: &Path) {
        let device = |path: &Path| path.metadata().map(|folder| folder.dev()).ok();
        if self.is_new()
            && device(data) != device(self.path())
            && device(data) == device(store)
            && let Ok(folder) = create(store, self.seed)
        {
            self.moved.get_or_init(|| folder);
        }
    }

    pub(crate) fn path(&self) -> &Path {
        self.moved
            .get()
            .or(self.folder.as_ref())
            .map_or(&self.shared, TemporaryFolder::path)
    }

    pub(crate) fn is_new(&self) -> bool {
        self.folder.is_some()
    }

    /// Turns a node's failure into an error of the runner if the folder is gone, since no node can be expected to run then.
    pub(crate) fn blame_if_missing(&self, error: RunError) -> RunError {
        if self.path().exists() {
            return error;
        }

        let effect = match error {
            RunError::Launch { .. } => "A node could not be started without it".to_owned(),
            RunError::Node { .. } | RunError::SetUp { .. } => {
                format!("That may explain this failure: {}", error.headline())
            }
            _ => return error,
        };
        let message = format!(
            "the nodes' working directory {} is missing; try again, or set TMPDIR to a folder that no other program \
             cleans. {effect}",
            self.path().display()
        );
        RunError::Io(io::Error::new(io::ErrorKind::NotFound, message))
    }

    /// Moves what the nodes have left to the new folder `target`. Returns whether there was anything.
    pub(crate) fn keep(&self, target: &Path) -> io::Result<bool> {
        // A node may have removed the folder.
        if !self.is_new()
            || !self
                .path()
                .read_dir()
                .is_ok_and(|mut entries| entries.next().is_some())
        {
            return Ok(false);
        }
        move_entries(self.path(), target).map(|()| true)
    }
}

/// Creates a folder in `parent`. A node can see the name, so the name follows from the seed.
fn create(parent: &Path, seed: u64) -> io::Result<TemporaryFolder> {
    let folder = TemporaryFolder::new(parent, WORKING_PREFIX, seed as u32)?;
    // A node that changes its user can write where it could under Maelstrom.
    let copied = working_directory()
        .metadata()
        .and_then(|shared| fs::set_permissions(folder.path(), shared.permissions()));
    if let Err(error) = copied {
        log::debug!(
            "the permissions of {} are not set: {error}",
            folder.path().display()
        );
    }
    Ok(folder)
}

/// Returns whether the node's arguments, variables or shell script name something by a path relative to `folder`.
pub(super) fn has_relative_path(node: &NodeCommand, folder: &Path) -> bool {
    // Only the first name must exist, since the node may create the rest of the path.
    let exists = |word: &str| match Path::new(word)
        .components()
        .find(|part| *part != Component::CurDir)
    {
        None => !word.is_empty(),
        Some(first) => first != Component::RootDir && folder.join(first).exists(),
    };
    let has_path = |text: &str| {
        text.split(|c: char| c.is_whitespace() || "=:,;\"'".contains(c))
            .any(exists)
    };
    let mut given = node
        .args
        .iter()
        .chain(node.env.iter().map(|(_, value)| value));
    if given.any(|text| exists(text) || has_path(text)) {
        return true;
    }
    let script = shell_script(&node.bin).unwrap_or_default();
    let lines = script
        .lines()
        .map(str::trim_start)
        .filter(|line| !line.starts_with('#'));
    // After `cd`, paths no longer depend on the working directory. A leading dot is the command `source`.
    lines
        .take_while(|line| !line.starts_with("cd "))
        .any(|line| has_path(line.trim_start_matches(". ")))
}

/// Returns the text of `bin`, if a shell runs it.
fn shell_script(bin: &Path) -> Option<String> {
    let head = head(bin).filter(|head| executable::platform(head).is_none())?;
    let head = String::from_utf8_lossy(&head);
    let interpreter = head.lines().next()?.strip_prefix("#!");
    let is_shell =
        interpreter.is_none_or(|line| line.split_whitespace().any(|word| word.ends_with("sh")));
    if !is_shell {
        return None;
    }
    optional_file::read(bin, fs::read_to_string)
}

/// Moves the entries of a folder, also to another file system. There it leaves out sockets and named pipes.
fn move_entries(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in from.read_dir()? {
        let entry = entry?;
        let (source, target, kind) = (entry.path(), to.join(entry.file_name()), entry.file_type()?);
        if fs::rename(&source, &target).is_ok() {
            continue;
        }
        if kind.is_dir() {
            move_entries(&source, &target)?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(source.read_link()?, target)?;
        } else if kind.is_file() {
            fs::copy(source, target)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relative_path_is_found_in_arguments_and_shell_scripts() {
        let folder = tempfile::tempdir().expect("a folder");
        let bin = folder.path().join("wrapper");
        fs::write(folder.path().join("main.py"), "").expect("a file");
        for (script, argument, expected) in [
            ("#!/bin/sh\n", "main.py", true),
            ("#!/bin/sh\n", "--config=./main.py", true),
            ("#!/bin/sh\n", "/lib:.", true),
            ("#!/bin/sh\n", "./other.py", false),
            ("#!/bin/sh\n", "../new.log", true),
            ("#!/bin/sh\nexec python3 'main.py'\n", "", true),
            ("#!/bin/sh\n# main.py\n. /etc/profile\n", "/", false),
            ("#!/bin/sh\ncd /src\nexec python3 main.py\n", "", false),
            ("#!/usr/bin/env python3\nopen('main.py')\n", "", false),
        ] {
            fs::write(&bin, script).expect("a file");
            let node = NodeCommand {
                bin: bin.clone(),
                args: vec![argument.to_owned()],
                ..NodeCommand::default()
            };
            assert_eq!(
                has_relative_path(&node, folder.path()),
                expected,
                "{script} {argument}"
            );
        }
    }

    #[test]
    fn a_node_is_not_blamed_for_a_missing_directory() {
        let node = NodeCommand {
            bin: "/bin/sh".into(),
            ..NodeCommand::default()
        };
        let directory = WorkingDirectory::new(&node, 1);
        let failed_launch =
            || crate::failure::launch_error(&node.bin, io::ErrorKind::NotFound.into());
        assert!(!directory.blame_if_missing(failed_launch()).is_runners());

        fs::remove_dir(directory.path()).unwrap();
        let error = directory.blame_if_missing(failed_launch());
        assert!(error.is_runners());
        assert!(
            error
                .to_string()
                .contains(directory.path().to_str().unwrap())
        );
    }
}
