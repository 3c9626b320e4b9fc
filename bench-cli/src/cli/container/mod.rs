//! The command that repeats this invocation in a Linux container, for systems without simulated time.

mod go;
mod linux_node;

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use bench_test::options::shell;
use bench_test::process::orphans;
use bench_test::program::{is_executable, on_path};
use bench_test::system::IS_LINUX;

use self::linux_node::{Build, LinuxNode};
use super::output::invocation;

/// The tag that `make image` gives to the image.
const IMAGE: &str = "localhost/bench-cli";
/// Has the same C library as [`IMAGE`].
const RUST_IMAGE: &str = "docker.io/library/rust:1-bookworm";

/// Returns a sentence and, on a second line, the command. Returns `None` on Linux, where a container would
/// not help, in the run of a sweep, and if `bin` is no program.
///
/// Print it with `out!`, since `outln!` would wrap the command.
pub(super) fn advice(bin: &Path) -> Option<String> {
    if IS_LINUX || orphans::is_marked() || !is_executable(bin) {
        return None;
    }
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent();
    let host = Host {
        engine: if on_path("docker").is_none() && on_path("podman").is_some() { "podman" } else { "docker" },
        repository: repository.filter(|root| root.join("bench-cli/dist/Containerfile").exists()),
        here: std::env::current_dir().ok()?,
        is_terminal: std::io::stdout().is_terminal(),
    };
    host.advice(&invocation::command_line(), &LinuxNode::new(bin, &host.here))
}

struct Host<'a> {
    engine: &'a str,
    /// The clone that this program was built from, if it is on this machine.
    repository: Option<&'a Path>,
    here: PathBuf,
    is_terminal: bool,
}

impl Host<'_> {
    /// Returns the advice for the command line `words`, or `None` if that has no `--bin`.
    fn advice(&self, words: &[String], node: &LinuxNode) -> Option<String> {
        let (mut by_hand, mut commands) = (Vec::new(), Vec::new());
        match self.repository {
            // Once the image exists, this takes a second.
            Some(root) => commands.push(format!("make -sC {} image", shell::path(root))),
            None => by_hand.push("run `make image` in a clone of bench-cli".to_owned()),
        }
        match &node.build {
            Build::None => {}
            Build::Command(command) => commands.push(command.clone()),
            Build::Cargo { root, arguments } => {
                commands.push(format!("{} {RUST_IMAGE} cargo build {arguments}", self.run(Some(root))));
            }
            Build::ByHand(step) => by_hand.push(step.clone()),
        }
        commands.push(format!(
            "{}{} --security-opt seccomp=unconfined {IMAGE} {}",
            self.run(node.folder.as_deref()),
            if self.is_terminal { " -it" } else { "" },
            shell::join(&with_bin(words, &node.bin)?)
        ));
        let first = if by_hand.is_empty() {
            String::new()
        } else {
            format!(" First {}. Then", by_hand.join(", and "))
        };
        let end = if first.is_empty() { "" } else { "." };
        Some(format!("A Linux container has simulated time{end}{first}:\n  {}", commands.join(" && ")))
    }

    /// Returns the start of a `run` command. It mounts the current folder and `folder` at their own paths, so
    /// that paths in flags and in the output are valid on both sides.
    fn run(&self, folder: Option<&Path>) -> String {
        let mount = |folder: &Path| format!(" -v {}", shell::quote(&format!("{0}:{0}", folder.display())));
        let other = folder.filter(|folder| !folder.starts_with(&self.here)).map(mount).unwrap_or_default();
        format!("{} run --rm -v \"$PWD:$PWD\" -w \"$PWD\"{other}", self.engine)
    }
}

/// Replaces the value of `--bin` in a command line. Returns `None` if there is no such flag.
fn with_bin(words: &[String], bin: &Path) -> Option<Vec<String>> {
    let (mut words, bin) = (words.to_vec(), bin.display().to_string());
    let is_bin = |&index: &usize| {
        (words[index] == "--bin" || words[index].starts_with("--bin=")) && words[index - 1] != "--node-args"
    };
    // If the flag is repeated, the last one counts.
    let index = (1..invocation::end_of_flags(&words)).rfind(is_bin)?;
    if words[index] == "--bin" {
        *words.get_mut(index + 1)? = bin;
    } else {
        words[index] = format!("--bin={bin}");
    }
    Some(words)
}

/// Returns `path` as the user would type it in the folder `here`.
fn relative(path: &Path, here: &Path) -> PathBuf {
    path.strip_prefix(here)
        .map_or_else(|_| path.to_owned(), |rest| Path::new(".").join(rest).components().collect())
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

    fn advice(host: &Host<'_>, bin: &str, folder: &str, build: Build) -> String {
        let words = shlex::split("bench-cli test --challenge 3b --bin node -- --bin 'a b'").unwrap();
        host.advice(&words, &LinuxNode { bin: bin.into(), folder: Some(folder.into()), build }).unwrap()
    }

    #[test]
    fn one_command_builds_the_image_and_the_node_and_runs_the_same_test() {
        let build = Build::Command("GOOS=linux go build -o ./node-linux .".to_owned());
        assert_eq!(
            advice(&mac(), "./node-linux", "/me/app", build),
            "A Linux container has simulated time:\n  \
             make -sC /src image && GOOS=linux go build -o ./node-linux . && \
             docker run --rm -v \"$PWD:$PWD\" -w \"$PWD\" -it --security-opt seccomp=unconfined localhost/bench-cli \
             bench-cli test --challenge 3b --bin ./node-linux -- --bin 'a b'"
        );
    }

    #[test]
    fn steps_without_a_command_come_first_and_another_folder_is_mounted() {
        let host = Host { engine: "podman", repository: None, is_terminal: false, ..mac() };
        assert_eq!(
            advice(&host, "/my nodes/a", "/my nodes", Build::ByHand("build it".to_owned())),
            "A Linux container has simulated time. First run `make image` in a clone of bench-cli, and build it. \
             Then:\n  \
             podman run --rm -v \"$PWD:$PWD\" -w \"$PWD\" -v '/my nodes:/my nodes' --security-opt seccomp=unconfined \
             localhost/bench-cli bench-cli test --challenge 3b --bin '/my nodes/a' -- --bin 'a b'"
        );
    }

    #[test]
    fn cargo_builds_in_a_container() {
        let build = Build::Cargo { root: "/me".into(), arguments: "--bin a".to_owned() };
        let text = advice(&mac(), "/me/target/linux/debug/a", "/me", build);
        assert!(
            text.contains(&format!(" -v /me:/me {RUST_IMAGE} cargo build --bin a && docker run ")),
            "{text}"
        );
    }

    #[test]
    fn only_the_flag_that_counts_is_replaced() {
        for (line, expected) in [
            ("b test --bin=a", Some("b test --bin=new")),
            (
                "b test --bin a --bin a --node-args --bin=x",
                Some("b test --bin a --bin new --node-args --bin=x"),
            ),
            ("b doctor -- --bin a", None),
        ] {
            let words = with_bin(&shlex::split(line).unwrap(), Path::new("new"));
            assert_eq!(words.map(|words| words.join(" ")).as_deref(), expected);
        }
    }
}
