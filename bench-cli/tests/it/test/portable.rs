//! Systems without simulated time, and the feature `portable`.

use std::fs;
use std::process::Command;

use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, called, example_node, program, seeded, stderr, stdout};
use crate::source_helpers::{python_node, says};

const FLAGS: &str = "-w broadcast --node-count 1 --time-limit 1 --recovery 0.2 --rate 20";

/// Pastes the printed command into a shell, where a fake `docker` runs bench-cli on this machine.
#[test]
fn the_container_command_builds_a_go_node_for_linux_and_runs_the_same_test() {
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    fs::create_dir(place.path("my sources")).unwrap();
    fs::copy(
        example_node("broadcast.go"),
        place.path("my sources/main.go"),
    )
    .unwrap();
    let mut go = Command::new("go");
    let built = go
        .args(["build", "-o", "node", "my sources/main.go"])
        .current_dir(&place.0)
        .output()
        .unwrap();
    assert!(built.status.success(), "{}", stderr(&built));
    program(&place.path("make"), "#!/bin/sh\n");
    program(
        &place.path("docker"),
        "#!/bin/sh\nwhile [ \"$1\" != bench-cli ]; do shift; done\necho \"$@\"\n",
    );
    let path = format!(
        "{}:{}",
        place.0.path().display(),
        std::env::var("PATH").unwrap()
    );

    for arguments in [
        format!("test {FLAGS} --test-count 2"),
        format!("soak {FLAGS} --runs 1"),
        "doctor".to_owned(),
    ] {
        let mut command = place.bench(&arguments.split(' ').collect::<Vec<_>>());
        let said = stdout(
            &command
                .args(["--bin", "./node"])
                .env("PATH", &path)
                .output()
                .unwrap(),
        );
        let commands: Vec<&str> = said
            .lines()
            .filter(|line| line.contains("docker run"))
            .collect();
        assert_eq!(commands.len(), 1, "{said}");
        let mut shell = seeded("sh");
        let pasted = shell
            .args(["-c", commands[0]])
            .env("PATH", &path)
            .current_dir(&place.0)
            .output()
            .unwrap();
        // `Place::bench` adds `--no-plots` to `test`.
        let arguments = arguments.replacen("test ", "test --no-plots ", 1);
        assert_eq!(
            stdout(&pasted),
            format!("bench-cli {arguments} --bin ./node-linux\n"),
            "{}",
            stderr(&pasted)
        );
        assert!(
            fs::read(place.path("node-linux"))
                .unwrap()
                .starts_with(b"\x7fELF")
        );
        fs::remove_file(place.path("node-linux")).unwrap();
    }
}

#[test]
fn the_container_command_builds_the_same_files_with_the_same_flags() {
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    for (name, text) in [
        ("main.go", "func main() { print(message{}.Src, mode) }"),
        (
            "types.go",
            "type message struct{ Src string }\nvar mode = \"default\"",
        ),
        ("other.go", "func main() {}"),
        ("main_test.go", "var _ = message{}"),
    ] {
        fs::write(place.path(name), format!("package main\n{text}\n")).unwrap();
    }
    let shell = |script: &str| {
        let output = seeded("sh")
            .args(["-c", script])
            .current_dir(&place.0)
            .output()
            .unwrap();
        assert!(output.status.success(), "{script}: {}", stderr(&output));
        output
    };
    shell(
        "go build -o node -tags raft,b -gcflags '-N -l' -ldflags \"-s -X 'main.mode=a b'\" main.go types.go",
    );
    let said = stdout(&bench(place.0.path(), "doctor -w echo --bin ./node"));
    let command = said
        .lines()
        .find(|line| line.contains(" run --rm "))
        .unwrap_or_else(|| panic!("{said}"));
    shell(&format!(
        "make() {{ :; }}; docker() {{ :; }}; podman() {{ :; }}; {command}"
    ));

    let flags = |name: &str| stdout(&shell(&format!("go version -m {name} | grep 'build.-'")));
    assert_eq!(flags("node-linux"), flags("node"));
    if cfg!(target_os = "linux") {
        assert_eq!(stderr(&shell("./node-linux")), "a b");
    }
}

#[test]
fn real_time_that_was_asked_for_and_quiet_output_get_no_container_command() {
    let place = Place::new();
    for flag in ["--real-time", "-q", "--format json"] {
        let output = bench(
            place.0.path(),
            &format!("test {FLAGS} {flag} --bin {} -- node", called()),
        );
        assert!(
            output.status.success() && !stdout(&output).contains("container"),
            "{}",
            stdout(&output)
        );
    }
}

#[test]
fn a_sweep_offers_the_container_with_a_lasting_cache() {
    if !has(Tool::Python) {
        return;
    }
    let flags = format!("--source . {FLAGS} --vary WINDOW --batch-timeout 50 --runs 1");
    let expected =
        format!("localhost/bench-cli bench-cli sweep --no-plots {flags} --engine simulated\n");

    for (engine, status) in [("", 0), ("--engine simulated", 2)] {
        let said = says(
            &python_node(),
            &format!("sweep {engine} {flags}"),
            status,
            &expected,
        );
        assert!(
            said.contains(" -v bench-cli-cache:/root/.cache/bench-cli "),
            "{said}"
        );
    }
}
