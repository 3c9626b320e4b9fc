//! What a node's program needs before it runs in a Linux container.

use std::fs;
use std::path::{Path, PathBuf};

use bench_evidence::options::shell;
use bench_runner::program::executable;
use bench_source::linux::Needs;

/// The interpreters in the image, all in `/usr/bin`. Keep this in step with `dist/Containerfile`.
const INTERPRETERS: [&str; 4] = ["python3", "python", "node", "ruby"];
/// The programs that the image has in `/usr/local/bin`.
const BUNDLED: [&str; 2] = ["bench-cli", "glomers-node"];

/// A node's program as the container runs it.
#[derive(Debug, PartialEq)]
pub(super) struct LinuxNode {
    /// The value of `--bin`, unless the node comes from `--source`.
    pub bin: Option<PathBuf>,
    pub needs: Needs,
    /// What the user must do first, in the imperative.
    pub step: Option<String>,
}

impl LinuxNode {
    pub(super) fn from_source(needs: Needs) -> LinuxNode {
        let lacking = needs
            .program
            .as_deref()
            .filter(|name| interpreter(name).is_none());
        LinuxNode {
            bin: None,
            step: lacking.map(add_to_image),
            needs,
        }
    }

    pub(super) fn from_bin(
        bin: PathBuf,
        folders: impl IntoIterator<Item = PathBuf>,
        step: Option<String>,
    ) -> LinuxNode {
        LinuxNode {
            bin: Some(bin),
            needs: Needs {
                folders: folders.into_iter().collect(),
                ..Needs::default()
            },
            step,
        }
    }

    /// Inspects the program `bin`. Paths in the result are valid in the folder `here`.
    pub(super) fn new(bin: &Path, here: &Path) -> LinuxNode {
        let name = bin.file_name().unwrap_or_default().to_string_lossy();
        let path = here.join(bin);
        let path = path.canonicalize().unwrap_or(path);
        let content = fs::read(&path).unwrap_or_default();
        let in_image = |bin: String| LinuxNode::from_bin(bin.into(), [], None);
        if BUNDLED.contains(&&*name) {
            return in_image(format!("/usr/local/bin/{name}"));
        }
        // A compiled node is often called `node`, too. An installed interpreter is in a `bin` elsewhere, but not in Go's or Cargo's.
        let is_installed = !path.starts_with(here)
            && bin.parent().is_some_and(|folder| {
                folder.ends_with("bin")
                    && !folder.ends_with("go/bin")
                    && !folder.ends_with(".cargo/bin")
            });
        if is_installed && let Some(interpreter) = interpreter(&name) {
            return in_image(format!("/usr/bin/{interpreter}"));
        }
        if executable::platform(&content).is_none() {
            let (bin, folder) = (relative(&path, here), path.parent().map(Path::to_owned));
            let step = script_step(&bin, &content);
            return LinuxNode::from_bin(bin, folder, step);
        }
        let bin = PathBuf::from(format!("./{name}-linux"));
        let step = format!(
            "build the node for Linux, as {} (or use --source instead of --bin)",
            shell::path(&bin)
        );
        LinuxNode::from_bin(bin, [], Some(step))
    }
}

/// Returns `path` as the user would type it in the folder `here`.
fn relative(path: &Path, here: &Path) -> PathBuf {
    path.strip_prefix(here).map_or_else(
        |_| path.to_owned(),
        |rest| Path::new(".").join(rest).components().collect(),
    )
}

/// Returns the image's interpreter for a program name, which may end in a version.
fn interpreter(name: &str) -> Option<&'static str> {
    INTERPRETERS
        .into_iter()
        .find(|own| name.strip_prefix(own).is_some_and(is_version_or_empty))
}

fn is_version_or_empty(text: &str) -> bool {
    text.chars()
        .all(|next| next.is_ascii_digit() || next == '.')
}

fn add_to_image(needed: &str) -> String {
    format!("add {needed} to the image: export PACKAGES='NAMES OF DEBIAN PACKAGES'")
}

/// Says what to do if the image may lack what the script `bin` runs.
fn script_step(bin: &Path, content: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(content);
    let line = text
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("#!"))
        .unwrap_or("sh");
    let program = line
        .split_whitespace()
        .find(|word| !word.ends_with("/env") && !word.contains('=') && !word.starts_with('-'))?;
    let name = program.rsplit('/').next()?;
    match interpreter(name) {
        Some(own) if program.trim_prefix("/usr/bin/") == own => None,
        Some(own) => Some(format!(
            "let {} begin with #!/usr/bin/env {own}",
            shell::path(bin)
        )),
        None => {
            let needed = if ["sh", "bash"].contains(&name) {
                "the programs that the script starts"
            } else {
                name
            };
            Some(add_to_image(needed))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACH_O: &[u8] = b"\xcf\xfa\xed\xfe\x0c\0\0\x01";

    /// Creates the file `bin` in a project, and inspects it from the project's folder.
    fn inspect(bin: &str, content: &[u8]) -> (String, Option<String>) {
        let folder = tempfile::tempdir().unwrap();
        let here = folder.path().canonicalize().unwrap().join("app");
        fs::create_dir_all(here.join(bin).parent().unwrap()).unwrap();
        fs::create_dir_all(&here).unwrap();
        fs::write(here.join(bin), content).unwrap();
        let node = LinuxNode::new(Path::new(bin), &here);
        (node.bin.unwrap().display().to_string(), node.step)
    }

    #[test]
    fn an_executable_is_built_for_linux_or_found_in_the_image() {
        for (bin, expected, needs_build) in [
            ("node", "./node-linux", true),
            ("../go/bin/node", "./node-linux", true),
            ("bin/node", "./node-linux", true),
            ("../brew/bin/python3.13", "/usr/bin/python3", false),
            ("../bin/glomers-node", "/usr/local/bin/glomers-node", false),
        ] {
            let (shown, step) = inspect(bin, MACH_O);
            assert_eq!(shown, expected);
            assert_eq!(
                step.is_some_and(|step| step.contains("for Linux") && step.contains("--source")),
                needs_build,
                "{bin}"
            );
        }
    }

    #[test]
    fn a_script_runs_as_it_is_if_the_image_has_its_interpreter() {
        for (line, step) in [
            ("#!/usr/bin/env python3", None),
            ("#!/usr/bin/env -S A=b node --no-warnings", None),
            ("#!/usr/bin/ruby -w", None),
            (
                "#!/opt/homebrew/bin/python3.13",
                Some("let ./a begin with #!/usr/bin/env python3"),
            ),
            ("#!/usr/bin/env elixir", Some("add elixir to the image")),
            ("#!/bin/sh", Some("add the programs that the script starts")),
        ] {
            let (bin, build) = inspect("a", line.as_bytes());
            assert_eq!(bin, "./a");
            match (build, step) {
                (Some(text), Some(step)) => assert!(text.starts_with(step), "{text}"),
                other => assert_eq!(other, (None, None)),
            }
        }
    }
}
