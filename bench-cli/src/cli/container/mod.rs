//! The command that repeats this invocation in a Linux container, for systems without simulated time.

mod cargo;
mod go;
mod linux_node;

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use bench_test::options::shell;
use bench_test::process::orphans;
use bench_test::program::{is_executable, on_path};
use bench_test::system::IS_LINUX;

use self::go::GoBuild;
use self::linux_node::{Build, LinuxNode};
use super::output::invocation;

/// The tag that `make image` gives to the image.
const IMAGE: &str = "localhost/bench-cli";
/// Has the same C library as [`IMAGE`].
const RUST_IMAGE: &str = "docker.io/library/rust:1-bookworm";
/// Has the same C library as [`IMAGE`], and a C compiler.
const GO_IMAGE: &str = "docker.io/library/golang:1-bookworm";

/// Returns a sentence and, on a second line, the command. Returns `None` on Linux, where a container would
/// not help, in the run of a sweep, and if `bin` is no program.
///
/// Print it with `out!`, since `outln!` would wrap the command.
pub(super) fn advice(bin: &Path) -> Option<String> {
    if IS_LINUX || orphans::is_marked() || !is_executable(bin) {
        return None;
    }
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent();
    let cargo_home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let host = Host {
        cargo_home: cargo_home.or_else(|| Some(std::env::home_dir()?.join(".cargo"))),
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
    cargo_home: Option<PathBuf>,
    here: PathBuf,
    is_terminal: bool,
}

impl Host<'_> {
    /// Returns the advice for the command line `words`, or `None` if that has no `--bin`.
    fn advice(&self, words: &[String], node: &LinuxNode) -> Option<String> {
        let (mut by_hand, mut commands) = (Vec::new(), Vec::new());
        match self.repository {
            // Even a build with nothing to do may ask the registry for the base images, and so fails offline.
            Some(root) => commands.push(format!(
                "(make -sC {} image || {} image inspect -f 'Using the image of {{{{.Created}}}}' {IMAGE})",
                shell::path(root),
                self.engine
            )),
            None => by_hand.push("run `make image` in a clone of bench-cli".to_owned()),
        }
        match &node.build {
            Build::None => {}
            Build::Go(build) => {
                by_hand.extend(build.checks.iter().cloned());
                commands.push(self.go_build(build));
            }
            Build::Cargo { root, arguments } => commands.push(self.cargo_build(root, arguments)),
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

    /// Returns a command for the host, or for a container if the build needs a C compiler for Linux.
    fn go_build(&self, build: &GoBuild) -> String {
        let Some(root) = &build.cgo_root else { return build.command.clone() };
        // With the host's modules, the build needs no network. The volume keeps the compiled standard library.
        format!(
            "{} -v \"$(go env GOMODCACHE):/go/pkg/mod\" -v bench-cli-go:/root/.cache {GO_IMAGE} sh -c {}",
            self.run(Some(root)),
            shell::quote(&build.command)
        )
    }

    /// Returns a command whose downloads outlive its container, so that it works offline the next time.
    fn cargo_build(&self, root: &Path, arguments: &str) -> String {
        let mut command = self.run(Some(root));
        for name in ["registry", "git"] {
            let cache = self.cargo_home.as_ref().map(|home| home.join(name));
            if let Some(cache) = cache.filter(|cache| cache.is_dir()) {
                command += &mount(&cache, &Path::new("/usr/local/cargo").join(name));
            }
        }
        if ["rust-toolchain", "rust-toolchain.toml"].iter().any(|name| root.join(name).exists()) {
            command += " -v bench-cli-rustup:/usr/local/rustup";
        }
        format!("{command} {RUST_IMAGE} cargo build {arguments}")
    }

    /// Returns the start of a `run` command. It mounts the current folder and `folder` at their own paths, so
    /// that paths in flags and in the output are valid on both sides.
    fn run(&self, folder: Option<&Path>) -> String {
        let other = folder.filter(|folder| !folder.starts_with(&self.here));
        let other = other.map(|folder| mount(folder, folder)).unwrap_or_default();
        format!("{} run --rm -v \"$PWD:$PWD\" -w \"$PWD\"{other}", self.engine)
    }
}

fn mount(host: &Path, container: &Path) -> String {
    format!(" -v {}", shell::quote(&format!("{}:{}", host.display(), container.display())))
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
            cargo_home: None,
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
        let command = "GOOS=linux go build -o ./node-linux .".to_owned();
        let build = Build::Go(GoBuild { command, cgo_root: None, checks: Vec::new() });
        assert_eq!(
            advice(&mac(), "./node-linux", "/me/app", build),
            "A Linux container has simulated time:\n  \
             (make -sC /src image || docker image inspect -f 'Using the image of {{.Created}}' localhost/bench-cli) && \
             GOOS=linux go build -o ./node-linux . && \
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
    fn cargo_needs_no_download_twice() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("registry")).unwrap();
        std::fs::write(folder.path().join("rust-toolchain.toml"), "").unwrap();
        let host = Host { cargo_home: Some(folder.path().to_owned()), ..mac() };
        let command = host.cargo_build(folder.path(), "--bin a");
        let mounts = "/registry:/usr/local/cargo/registry -v bench-cli-rustup:/usr/local/rustup ";
        assert!(command.contains(mounts), "{command}");
    }

    #[test]
    fn go_builds_in_a_container_if_it_needs_cgo() {
        let (command, checks) = ("go build -race .".to_owned(), vec!["check it".to_owned()]);
        let build = Build::Go(GoBuild { command, cgo_root: Some("/me".into()), checks });
        let text = advice(&mac(), "./node-linux", "/me/app", build);
        assert!(text.contains("First check it. Then:") && text.contains(" -v /me:/me "), "{text}");
        assert!(text.contains(&format!("{GO_IMAGE} sh -c 'go build -race .' && docker run ")), "{text}");
    }

    #[test]
    fn the_command_runs_offline_if_the_image_exists() {
        let text = advice(&mac(), "./node.py", "/me/app", Build::None);
        for (inspect_status, expected) in [(0, "image\nrun\n"), (1, "image\n")] {
            let fakes = format!("make() {{ false; }}; docker() {{ echo $1; return {inspect_status}; }}");
            let script = format!("{fakes}; {}", text.lines().last().unwrap());
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), expected);
        }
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
