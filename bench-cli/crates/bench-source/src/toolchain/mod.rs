//! What each language needs. A build never writes to the user's folders.

pub(crate) mod cargo;
mod cargo_seed;
mod command;
pub(crate) mod go;
mod script;

use std::fmt::Debug;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bench_evidence::options::shell;
use bench_evidence::quote::without_colours;
use bench_runner::process::orphans;
use bench_runner::signals;
use rustix::process::{Pid, Signal, kill_process};

pub(crate) use self::cargo::Cargo;
pub(crate) use self::command::UserCommand;
pub(crate) use self::go::Go;
pub(crate) use self::script::{Script, imported_modules};
use super::BuildProfile;
use super::copy::Edited;
use super::linux::Needs;
use super::project::Project;

/// One way from source files to a program. A value describes one node.
pub(crate) trait Toolchain: Debug + Send + Sync {
    /// Lists the programs among the `files` of `folder`.
    fn programs(_folder: &Path, _files: &[PathBuf]) -> Vec<PathBuf>
    where
        Self: Sized,
    {
        Vec::new()
    }

    /// Writes `build.program`. Returns a checksum of what was compiled, if anything was.
    fn build(&self, build: &Build<'_>) -> anyhow::Result<Option<u32>>;

    /// Says what a build does, if the user will wait for it.
    fn activity(&self) -> Option<String>;

    /// Returns whether [`Build::in_place`] is honoured.
    fn works_in_place(&self) -> bool {
        false
    }

    fn is_script(&self) -> bool {
        false
    }

    /// Returns whether the snapshot has only what the program is built from.
    fn is_exact(&self) -> bool {
        false
    }

    /// Returns whether the user's own build writes `file`, which is therefore no source.
    fn is_output(&self, _file: &Path) -> bool {
        false
    }

    /// Returns what a container needs for the node.
    fn needs(&self) -> Needs;
}

/// One build of a project.
pub(crate) struct Build<'a> {
    pub(crate) project: &'a Project,
    pub(crate) profile: BuildProfile,
    pub(crate) cache: &'a Path,
    pub(crate) edited: Edited<'a>,
    /// Whether the program should run from the user's own files. Nothing is edited then.
    pub(crate) in_place: bool,
    /// The program to write. Its folder belongs to this build.
    pub(crate) program: &'a Path,
}

impl Build<'_> {
    fn copy(&self) -> PathBuf {
        self.program.with_file_name(bench_evidence::copies::COPY)
    }

    fn checksum(&self) -> anyhow::Result<Option<u32>> {
        Ok(Some(crc32fast::hash(&fs::read(self.program)?)))
    }

    /// Writes the program as a shell script that starts `command`.
    fn write_launcher(&self, prelude: &str, command: &[String]) -> anyhow::Result<()> {
        let activation = if self.in_place {
            String::new()
        } else {
            self.project.snapshot.activation(&self.copy())
        };
        fs::write(
            self.program,
            format!(
                "#!/bin/sh\n{activation}{prelude}exec {} \"$@\"\n",
                shell::join(command)
            ),
        )?;
        Ok(fs::set_permissions(
            self.program,
            fs::Permissions::from_mode(0o755),
        )?)
    }
}

/// Runs a tool, and returns what it prints. An error has its messages, with the user's paths for those in `copy`.
fn output(command: &mut Command, copy: Option<&Path>) -> anyhow::Result<String> {
    let tool = command.get_program().to_string_lossy().into_owned();

    // Some callers ignore a failure. The tool's messages are not logged, since they may quote the user's files.
    log::debug!("starting {tool}");
    let result = output_until_signal(command);
    match &result {
        Ok(output) => log::debug!("{tool} has ended with {}", output.status),
        Err(error) => log::debug!("{tool} has not run to its end: {error}"),
    }

    let output = match result {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("{tool} is not on PATH; install it, or build the node elsewhere and give --bin")
        }
        output => output.with_context(|| format!("cannot start {tool}"))?,
    };
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        let text = copy.map_or(text.to_string(), |copy| {
            text.replace(&*copy.to_string_lossy(), "")
        });
        bail!(
            "the build failed ({}), so nothing was measured:\n{}",
            output.status,
            // Maven may colour its errors even in a pipe.
            without_colours(&text).trim_end()
        );
    }
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

/// Like [`Command::output`], but ends the tool and its children once this process has caught a signal.
fn output_until_signal(command: &mut Command) -> io::Result<Output> {
    const POLL_INTERVAL: Duration = Duration::from_millis(50);
    /// Ctrl-C in a terminal reaches the tool too, which then removes its temporary files.
    const GRACE: Duration = Duration::from_secs(1);
    if signals::has_arrived() {
        return Err(ErrorKind::Interrupted.into());
    }
    command
        .envs([orphans::mark_of_tools()])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let child = command.spawn()?;
    let process = Pid::from_child(&child);
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || sender.send(child.wait_with_output()));
    let mut output = None;
    while output.is_none() && !signals::has_arrived() {
        output = receiver.recv_timeout(POLL_INTERVAL).ok();
    }
    if signals::has_arrived() {
        if output.is_none() && receiver.recv_timeout(GRACE).is_err() {
            let _ = kill_process(process, Signal::KILL);
        }
        // A child that went on would write to the copy again after its removal.
        orphans::end_tools();
    }
    output.unwrap_or_else(|| Err(ErrorKind::Interrupted.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_a_build_are_shown_without_colour_codes() {
        let script = r"printf '[\033[1;31mERROR\033[m] cannot find symbol\n\033[0m' >&2; exit 1";
        let error = output(Command::new("sh").args(["-c", script]), None).unwrap_err();
        assert!(
            error.to_string().ends_with("\n[ERROR] cannot find symbol"),
            "{error}"
        );
    }
}
