//! Asks cargo for the test binaries, and each binary for its tests.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};
use serde::Deserialize;

/// The test binaries that wait on the real clock. All others yield the processor to them.
const REAL_TIME_BINARIES: [&str; 2] = ["real_time", "kernel"];

pub struct Test {
    /// Its package's folder, its binary and its path, as in `bench-cli/it sweep::runs::…`.
    pub name: String,
    pub command: Command,
}

#[derive(Default)]
pub struct Suite {
    pub tests: Vec<Test>,
    /// The number of tests with `#[ignore]`.
    pub ignored: usize,
}

/// A line of cargo's JSON messages that names an executable.
#[derive(Deserialize)]
struct Binary {
    executable: PathBuf,
    manifest_path: PathBuf,
    target: Target,
    profile: Profile,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

impl Suite {
    /// Builds the tests that the command `cargo_test` selects, and lists them.
    pub fn build(cargo_test: &[String], tracer_runner: Option<&Path>) -> anyhow::Result<Suite> {
        let messages = stdout_of(command(cargo_test).args([
            "--no-run",
            "--quiet",
            "--message-format=json-render-diagnostics",
        ]))?;
        let binaries = messages
            .lines()
            .filter_map(|line| serde_json::from_str::<Binary>(line).ok());
        let mut suite = Suite::default();
        for binary in binaries.filter(|binary| binary.profile.test) {
            let ignored = binary.list(&["--ignored"])?;
            suite.ignored += ignored.len();
            for path in binary
                .list(&[])?
                .iter()
                .filter(|path| !ignored.contains(path))
            {
                suite.tests.push(binary.test(path, tracer_runner));
            }
        }
        Ok(suite)
    }

    /// Adds the examples in the documentation as one test, since only rustdoc can run them.
    pub fn add_documentation(&mut self, cargo_test: &[String]) {
        let mut command = Command::new("nice");
        command.args(cargo_test).arg("--doc");
        self.tests.push(Test {
            name: "the examples in the documentation".to_owned(),
            command,
        });
    }
}

impl Binary {
    fn list(&self, flags: &[&str]) -> anyhow::Result<Vec<String>> {
        let listing = stdout_of(
            Command::new(&self.executable)
                .args(["--list", "--format=terse"])
                .args(flags),
        )?;
        Ok(listing
            .lines()
            .filter_map(|line| line.strip_suffix(": test"))
            .map(str::to_owned)
            .collect())
    }

    fn test(&self, path: &str, tracer_runner: Option<&Path>) -> Test {
        let folder = self
            .manifest_path
            .parent()
            .expect("a manifest is in a folder");
        let package = folder.file_name().unwrap_or_default().to_string_lossy();
        let binary = self.target.name.as_str();
        let mut command = Command::new("nice");
        command.args([
            "-n",
            if REAL_TIME_BINARIES.contains(&binary) {
                "0"
            } else {
                "10"
            },
        ]);
        if package == "simtime" && binary != "simtime" || path.contains("simulated_time::") {
            command.args(tracer_runner);
        }
        command.arg(&self.executable).args(["--exact", path]);
        command
            .current_dir(folder)
            .env("CARGO_MANIFEST_DIR", folder);
        Test {
            name: format!("{package}/{binary} {path}"),
            command,
        }
    }
}

fn command(words: &[String]) -> Command {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]);
    command
}

fn stdout_of(command: &mut Command) -> anyhow::Result<String> {
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("cannot start {command:?}"))?;
    ensure!(output.status.success(), "{command:?} failed");
    Ok(String::from_utf8(output.stdout)?)
}
