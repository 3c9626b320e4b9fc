//! Builds a program from edited source files, without writing to the user's folders.

pub(super) mod cargo;
pub(super) mod go;

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail, ensure};

use super::project::Project;
use super::{Profile, tree};
use crate::options::shell;

#[derive(Debug)]
pub(super) enum Toolchain {
    /// The arguments name the package or its files.
    Go {
        arguments: Vec<String>,
    },
    Cargo {
        manifest: PathBuf,
        kind: String,
    },
    Script {
        root: PathBuf,
        interpreter: Vec<String>,
        script: PathBuf,
    },
    Command {
        root: PathBuf,
        command: Option<String>,
        bin: PathBuf,
    },
}

/// One build of a project.
pub(super) struct Build<'a> {
    pub project: &'a Project,
    pub profile: Profile,
    pub cache: &'a Path,
    /// The content of each source file, as it was when the command began, and with the edits.
    pub contents: BTreeMap<&'a Path, Vec<u8>>,
    pub is_edited: bool,
    /// The program to write. Its folder belongs to this build.
    pub program: &'a Path,
}

impl Build<'_> {
    pub fn run(&self) -> anyhow::Result<()> {
        let folder = self.program.parent().expect("it is in the cache");
        let _lock = tree::lock(folder)?;
        // Another command may be running the program, so it is replaced at once.
        let (fresh, copy) = (folder.join(".new"), folder.join(".tree"));
        match &self.project.toolchain {
            Toolchain::Go { arguments } => go::build(self, arguments, &fresh)?,
            Toolchain::Cargo { manifest, kind } => cargo::build(self, manifest, kind, &fresh)?,
            // Stack traces then name the user's own files.
            Toolchain::Script { interpreter, script, .. }
                if self.profile == Profile::Debug && !self.is_edited =>
            {
                write_launcher(&fresh, "export PYTHONDONTWRITEBYTECODE=1\n", interpreter, script)?;
            }
            Toolchain::Script { root, interpreter, script } => {
                tree::copy(&copy, &self.project.inputs, &self.contents)?;
                for modules in script
                    .ancestors()
                    .map(|above| above.join("node_modules"))
                    .filter(|modules| modules.is_dir())
                {
                    let _ = symlink(&modules, tree::within(&copy, &modules));
                }
                // A package that is installed for editing would be imported from the user's folder.
                let folders =
                    [root.clone(), root.join("src")].map(|folder| shell::path(&tree::within(&copy, &folder)));
                let path = format!("export PYTHONPATH=${{PYTHONPATH:+$PYTHONPATH:}}{}\n", folders.join(":"));
                write_launcher(&fresh, &path, interpreter, &tree::within(&copy, script))?;
            }
            Toolchain::Command { root, command, bin } => {
                tree::copy(&copy, &self.project.inputs, &self.contents)?;
                if let Some(command) = command {
                    let mut shell = Command::new("sh");
                    shell
                        .args(["-c", &format!("{{ {command}\n}} >&2")])
                        .current_dir(tree::within(&copy, root));
                    output(&mut shell, Some(&copy))?;
                }
                let built = tree::within(&copy, bin);
                ensure!(
                    built.is_file(),
                    "--bin {} does not exist after the build",
                    super::shown(bin).display()
                );
                let _ = fs::remove_file(&fresh);
                // The program may load files next to itself.
                if crate::program::head(&built).is_some_and(|head| head.starts_with(b"#!")) {
                    write_launcher(&fresh, "", &[], &built)?;
                } else {
                    symlink(built, &fresh)?;
                }
            }
        }
        Ok(fs::rename(fresh, self.program)?)
    }
}

fn write_launcher(
    launcher: &Path,
    prelude: &str,
    interpreter: &[String],
    script: &Path,
) -> anyhow::Result<()> {
    if let Some(name) = interpreter.first().filter(|name| !name.contains('/')) {
        ensure!(crate::program::on_path(name).is_some(), "{name} is not on PATH; install it, or give --bin");
    }
    fs::write(
        launcher,
        format!("#!/bin/sh\n{prelude}exec {} {} \"$@\"\n", shell::join(interpreter), shell::path(script)),
    )?;
    Ok(fs::set_permissions(launcher, fs::Permissions::from_mode(0o755))?)
}

/// Runs a tool, and returns what it prints. An error has its messages, with the user's paths for those in `copy`.
fn output(command: &mut Command, copy: Option<&Path>) -> anyhow::Result<String> {
    let tool = command.get_program().to_string_lossy().into_owned();
    let output = match command.stdin(Stdio::null()).output() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("{tool} is not on PATH; install it, or build the node elsewhere and give --bin")
        }
        output => output.with_context(|| format!("cannot start {tool}"))?,
    };
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        let text = copy.map_or(text.to_string(), |copy| text.replace(&*copy.to_string_lossy(), ""));
        bail!("the build failed ({}), so nothing was measured:\n{}", output.status, text.trim_end());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
