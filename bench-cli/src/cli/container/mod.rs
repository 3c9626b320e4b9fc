//! The command that repeats this invocation in a Linux container, for systems without simulated time.

mod linux_node;

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use bench_data::spec::{Node, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::shell;
use bench_evidence::options::source_flags::Recipe;
use bench_evidence::options::source_flags::SourceFlags;
use bench_runner::process::orphans;
use bench_runner::program::{is_executable, on_path};
use bench_runner::system::IS_LINUX;
use bench_source::Trust;
use bench_source::linux::Needs;

use self::linux_node::LinuxNode;
use super::output::invocation;

/// The tag that `make image` gives to the image.
const IMAGE: &str = "localhost/bench-cli";
/// The volume that keeps compiled dependencies, and the notes of what was typed, from one container to the next.
const CACHE: &str = "bench-cli-cache:/root/.cache/bench-cli";

/// Returns a sentence and, on a second line, the command. Returns `None` on Linux, where a container would
/// not help, in the run of a sweep, and if `bin` is no program.
pub(super) fn advice(bin: &Path, source: Option<&SourceFlags>) -> Option<String> {
    advice_for(invocation::typed(), bin, source)
}

/// Like [`advice`], for a sweep. The container has no Maelstrom, and must not resume the folder's runs in real time.
pub(super) fn advice_for_sweep(spec: &SweepSpec) -> Option<String> {
    let Node::Program(program) = &spec.node else {
        return None;
    };
    let command = invocation::typed()
        .without(&["--engine", "--maelstrom"])
        .with("--engine", "simulated");

    advice_for(command, program, spec.source.as_ref())
}

fn advice_for(command: CommandLine, bin: &Path, source: Option<&SourceFlags>) -> Option<String> {
    if IS_LINUX || orphans::is_marked() {
        return None;
    }
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent();
    let host = Host {
        engine: if on_path("docker").is_none() && on_path("podman").is_some() {
            "podman"
        } else {
            "docker"
        },
        repository: repository.filter(|root| root.join("bench-cli/dist/Containerfile").exists()),
        here: std::env::current_dir().ok()?,
        is_terminal: std::io::stdout().is_terminal(),
    };
    let node = match source {
        Some(source) => LinuxNode::from_source(
            Needs::of(
                Recipe {
                    path: &source.path,
                    command: source.command.as_deref(),
                    bin: source.bin.as_deref(),
                },
                Trust::Trusted,
            )
            .ok()?,
        ),
        None => is_executable(bin).then(|| LinuxNode::new(bin, &host.here))?,
    };
    host.advice(command, &node)
}

struct Host<'a> {
    engine: &'a str,
    /// The clone that this program was built from, if it is on this machine.
    repository: Option<&'a Path>,
    here: PathBuf,
    is_terminal: bool,
}

impl Host<'_> {
    /// Returns the advice for `command`, or `None` if that has no `--bin`.
    fn advice(&self, mut command: CommandLine, node: &LinuxNode) -> Option<String> {
        let (mut by_hand, mut commands) = (Vec::new(), Vec::new());
        // The larger image has the compilers for `--source`.
        let (target, image) = if node.needs.compiler.is_some() {
            ("image-dev", format!("{IMAGE}-dev"))
        } else {
            ("image", IMAGE.to_owned())
        };
        match self.repository {
            // Even a build with nothing to do may ask the registry for the base images, and so fails offline.
            Some(root) => commands.push(format!(
                "(make -sC {} {target} || {} image inspect -f 'Using the image of {{{{.Created}}}}' {image})",
                shell::path(root),
                self.engine
            )),
            None => by_hand.push(format!("run `make {target}` in a clone of bench-cli")),
        }
        by_hand.extend(node.step.clone());
        if let Some(bin) = &node.bin {
            command = command.replacing("--bin", &bin.to_string_lossy())?;
        }
        commands.push(format!(
            "{} -v {CACHE}{} --security-opt seccomp=unconfined {image} {}",
            self.run(&node.needs),
            if self.is_terminal { " -it" } else { "" },
            command.render(Reader::Anyone)
        ));
        let first = if by_hand.is_empty() {
            String::new()
        } else {
            format!(" First {}. Then", by_hand.join(", and "))
        };
        let end = if first.is_empty() { "" } else { "." };
        Some(format!(
            "A Linux container has simulated time{end}{first}:\n  {}",
            commands.join(" && ")
        ))
    }

    /// Returns the start of a `run` command. It mounts the current folder and the node's at their own paths, so
    /// that paths in flags and in the output are valid on both sides.
    fn run(&self, needs: &Needs) -> String {
        let folders = needs
            .folders
            .iter()
            .filter(|folder| !folder.starts_with(&self.here));
        let folders =
            folders.map(|folder| shell::quote(&format!("{0}:{0}", folder.display())).into_owned());
        let other: String = folders
            .chain(needs.volumes.clone())
            .map(|volume| format!(" -v {volume}"))
            .collect();
        format!(
            "{} run --rm -v \"$PWD:$PWD\" -w \"$PWD\"{other}",
            self.engine
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mac() -> Host<'static> {
        Host {
            engine: "docker",
            repository: Some(Path::new("/src")),
            here: "/me/app".into(),
            is_terminal: true,
        }
    }

    fn advice(host: &Host<'_>, bin: &str, folder: &str, step: Option<String>) -> String {
        let words = shlex::split("--challenge 3b --bin node -- --bin 'a b'").unwrap();
        host.advice(
            CommandLine::new("test").with_flags(words),
            &LinuxNode::from_bin(bin.into(), [folder.into()], step),
        )
        .unwrap()
    }

    #[test]
    fn one_command_builds_the_image_and_runs_the_same_test() {
        assert_eq!(
            advice(&mac(), "./node-linux", "/me/app", None),
            "A Linux container has simulated time:\n  \
             (make -sC /src image || docker image inspect -f 'Using the image of {{.Created}}' localhost/bench-cli) && \
             docker run --rm -v \"$PWD:$PWD\" -w \"$PWD\" -v bench-cli-cache:/root/.cache/bench-cli -it --security-opt seccomp=unconfined localhost/bench-cli \
             bench-cli test --challenge 3b --bin ./node-linux -- --bin 'a b'"
        );
    }

    #[test]
    fn steps_without_a_command_come_first_and_another_folder_is_mounted() {
        let host = Host {
            engine: "podman",
            repository: None,
            is_terminal: false,
            ..mac()
        };
        assert_eq!(
            advice(
                &host,
                "/my nodes/a",
                "/my nodes",
                Some("build it".to_owned())
            ),
            "A Linux container has simulated time. First run `make image` in a clone of bench-cli, and build it. \
             Then:\n  \
             podman run --rm -v \"$PWD:$PWD\" -w \"$PWD\" -v '/my nodes:/my nodes' -v bench-cli-cache:/root/.cache/bench-cli --security-opt seccomp=unconfined \
             localhost/bench-cli bench-cli test --challenge 3b --bin '/my nodes/a' -- --bin 'a b'"
        );
    }

    #[test]
    fn a_source_is_built_in_the_image_that_has_compilers() {
        let needs = Needs {
            compiler: Some("rust"),
            folders: ["/me".into()].into(),
            volumes: vec!["a:/b".to_owned()],
            program: None,
        };
        let text = mac()
            .advice(
                CommandLine::new("test").with("--source", "."),
                &LinuxNode::from_source(needs),
            )
            .unwrap();
        assert!(
            text.contains("/src image-dev ||")
                && text.contains(" -v /me:/me -v a:/b -v bench-cli-cache:/root/.cache/bench-cli "),
            "{text}"
        );
        assert!(
            text.ends_with(" localhost/bench-cli-dev bench-cli test --source ."),
            "{text}"
        );
    }

    #[test]
    fn the_command_runs_offline_if_the_image_exists() {
        let text = advice(&mac(), "./node.py", "/me/app", None);
        for (inspect_status, expected) in [(0, "image\nrun\n"), (1, "image\n")] {
            let fakes =
                format!("make() {{ false; }}; docker() {{ echo $1; return {inspect_status}; }}");
            let script = format!("{fakes}; {}", text.lines().last().unwrap());
            let output = std::process::Command::new("sh")
                .args(["-c", &script])
                .output()
                .unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), expected);
        }
    }
}
