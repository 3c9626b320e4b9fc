//! Runs the commands of the README and of the walkthrough in order, in an empty folder, and compares their
//! output with what the page shows.
//!
//! A `text` block after an `sh` block shows lines of the output. Lines may be omitted between them, and `…`
//! stands for the rest of a line. Commands must succeed, unless they end in a comment such as `# exit status
//! 1`. A `diff` block edits `main.go` before the next commands.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use crate::common::tool::{Tool, has};
use crate::common::{Place, called, program, repository, stderr, stdout};

/// The prefixes of commands that are not run, with the reason.
const NOT_RUN: [(&str, &str); 3] = [
    ("make sweep", "it builds; a test below runs it with the built program"),
    ("make test", "this test is part of it"),
    ("cargo install", "it builds and installs; the test has the built program on its PATH"),
];

/// Limits for a cluster of three nodes, which stand in for the challenges of a sweep. Those would take minutes without
/// optimisation.
const SMALLER: [(&str, &str); 2] = [
    ("--challenge 3e", "--max-msgs-per-op 1 --max-latency 850ms"),
    ("--challenge 3d,3e", "--max-msgs-per-op 1.5 --max-latency 400ms"),
];
const SMALL_CLUSTER: &str =
    "--node-count 3 --rate 50 --time-limit 2s --recovery 2s --batch-timeout 100,400 --seed 1 --no-plots";

fn in_small(command: &str) -> String {
    let mut small = command.to_owned();
    if command.starts_with("bench-cli sweep") {
        for (challenge, limits) in SMALLER {
            small = small.replace(challenge, &format!("{limits} {SMALL_CLUSTER}"));
        }
    }
    small
}

fn read(page: &str) -> String {
    fs::read_to_string(repository().join(page)).unwrap()
}

/// A block of commands, the diff above it, and the output that is shown below it.
#[derive(Debug, Default, PartialEq)]
struct Example {
    diff: Vec<String>,
    commands: Vec<String>,
    shown: Vec<String>,
}

fn examples(markdown: &str) -> Vec<Example> {
    let mut examples: Vec<Example> = Vec::new();
    let mut block = "";
    let mut diff: Vec<String> = Vec::new();
    for line in markdown.lines() {
        match (line.strip_prefix("```"), block) {
            (Some(language), "") => {
                block = language;
                if language == "sh" {
                    examples.push(Example { diff: std::mem::take(&mut diff), ..Example::default() });
                }
            }
            (Some(_), _) => block = "",
            (None, "sh") => {
                let commands = &mut examples.last_mut().unwrap().commands;
                match commands.last_mut().filter(|command| command.ends_with('\\')) {
                    Some(command) => *command += &format!("\n{line}"),
                    None if line.is_empty() || line.starts_with('#') => {}
                    None => commands.push(line.to_owned()),
                }
            }
            (None, "diff") => diff.push(line.to_owned()),
            (None, "text") => examples.last_mut().unwrap().shown.push(line.to_owned()),
            _ => {}
        }
    }
    examples
}

/// Finds the first line of `shown` that is missing from `printed`, or out of order.
fn first_difference<'a>(shown: &'a [String], printed: &str) -> Option<&'a str> {
    let mut lines = printed.lines().map(str::trim_end);
    let missing = shown.iter().find(|line| match line.strip_suffix('…') {
        Some(begin) => !lines.any(|printed| printed.starts_with(begin.trim_end())),
        None => !lines.any(|printed| printed == line.trim_end()),
    });
    missing.map(String::as_str)
}

/// Applies a diff without headers, whose old lines must occur once in `source`.
fn patched(source: &str, diff: &[String]) -> String {
    let without = |sign: char| -> String {
        diff.iter().filter(|line| !line.starts_with(sign)).flat_map(|line| [&line[1..], "\n"]).collect()
    };
    let (old, new) = (without('+'), without('-'));
    assert_eq!(source.matches(old.as_str()).count(), 1, "these lines must occur once:\n{old}");
    source.replace(old.as_str(), &new)
}

#[test]
fn commands_run_as_they_are_and_print_the_shown_output() {
    if has(Tool::Python) {
        run_examples("README.md");
    }
}

/// Needs simulated time, since only stalls expose the node's race.
#[cfg(simulated)]
#[test]
fn the_walkthrough_leads_from_a_broken_node_to_a_gate() {
    if has(Tool::Go) {
        run_examples("bench-cli/docs/walkthrough.md");
    }
}

fn run_examples(page: &str) {
    let folder = tempfile::tempdir().unwrap();
    let programs = folder.path().join(".programs");
    fs::create_dir(&programs).unwrap();
    symlink(assert_cmd::cargo::cargo_bin!("bench-cli"), programs.join("bench-cli")).unwrap();
    fs::create_dir(folder.path().join("bench-cli")).unwrap();
    symlink(repository().join("bench-cli/examples"), folder.path().join("bench-cli/examples")).unwrap();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let path = std::env::join_paths([programs].into_iter().chain(std::env::split_paths(&path))).unwrap();
    for Example { diff, commands, shown } in examples(&read(page)) {
        if !diff.is_empty() {
            let file = folder.path().join("main.go");
            let source = fs::read_to_string(&file).unwrap();
            fs::write(&file, patched(&source, &diff)).unwrap();
        }
        let mut printed = String::new();
        for command in &commands {
            if NOT_RUN.iter().any(|(begin, _)| command.starts_with(begin)) {
                continue;
            }
            let mut shell = Command::new("sh");
            shell.args(["-c", &in_small(command)]).current_dir(folder.path());
            let output = shell.env("PATH", &path).env_remove("MAELSTROM").output().unwrap();
            let said = stdout(&output) + &stderr(&output);
            let status =
                command.split_once("# exit status ").map_or(0, |(_, status)| status.parse().unwrap());
            assert_eq!(output.status.code(), Some(status), "{command}\n{said}");
            printed += &said;
        }
        let difference = first_difference(&shown, &printed);
        assert_eq!(difference, None, "{page} shows a line that {commands:#?} do not print:\n{printed}");
    }
}

/// Uses a fake cargo, which runs the bench-cli that is already built.
#[test]
fn make_sweep_leaves_a_sweep_that_the_same_command_resumes() {
    if !has(Tool::Make) {
        return;
    }
    let place = Place::new();
    let cargo = format!(
        "#!/bin/sh\n[ $1 = run ] || exit 0\nwhile [ \"$1\" != -- ]; do shift; done\nshift\nexec '{}' \"$@\"\n",
        called()
    );
    program(&place.path("cargo"), &cargo);
    let sweep = || {
        let out = place.path("out").display().to_string();
        let mut make = Command::new("make");
        make.args(["sweep", &format!("CARGO={}", place.path("cargo").display()), &format!("OUT={out}")]);
        make.arg("SWEEP_FLAGS=--engine simulated --strategy hub --batch-timeouts 100,200 --repetitions 1 --time-limit 3s --recovery 1s");
        let output = make.current_dir(repository()).output().unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        fs::read_to_string(place.path("out/sweep.csv")).unwrap()
    };
    let rows = sweep();
    assert_eq!(rows.lines().count(), 3, "{rows}");
    for file in ["latency-fit.svg", "latency-fit.png", "report.html", "summary.md"] {
        assert!(place.path("out").join(file).is_file(), "the sweep left no {file}");
    }
    assert_eq!(sweep(), rows, "the second command has nothing left to run");
}

#[test]
fn every_skipped_command_is_still_in_the_readme() {
    let examples = examples(&read("README.md"));
    for (begin, why) in NOT_RUN {
        let is_there = examples.iter().flat_map(|one| &one.commands).any(|one| one.starts_with(begin));
        assert!(is_there, "README.md no longer has {begin} ({why}): delete it from NOT_RUN");
    }
}

#[test]
fn examples_are_read_with_their_output() {
    let markdown =
        "a\n```sh\none \\\n  two\nthree # exit status 3\n```\n```text\nx\ny…\n```\n```python\nz\n```\n";
    let commands = vec!["one \\\n  two".to_owned(), "three # exit status 3".to_owned()];
    let shown = vec!["x".to_owned(), "y…".to_owned()];
    assert_eq!(first_difference(&shown, "w\nx \nz\nyes\n"), None);
    assert_eq!(first_difference(&shown, "yes\nx\n"), Some("y…"));
    assert_eq!(examples(markdown), [Example { diff: Vec::new(), commands, shown }]);
}

#[test]
fn a_diff_edits_the_source_before_the_next_commands() {
    let examples = examples("```diff\n a\n-b\n+c\n```\n```sh\none\n```\n```sh\ntwo\n```\n");
    assert_eq!(patched("b\na\nb\n", &examples[0].diff), "b\na\nc\n");
    assert!(examples[1].diff.is_empty());
}

#[test]
fn make_sweep_compares_two_strategies_unless_the_node_is_chosen() {
    if !has(Tool::Make) {
        return;
    }
    for (flags, has_both) in [("", true), ("--force", true), ("--bin x", false), ("--strategy=hub", false)] {
        let mut make = Command::new("make");
        make.args(["-n", "sweep", &format!("SWEEP_FLAGS={flags}")]).current_dir(repository());
        assert_eq!(stdout(&make.output().unwrap()).contains("--strategy tree,hub"), has_both, "{flags}");
    }
}

/// cargo may build anywhere: `CARGO_TARGET_DIR`, or `build.target-dir` in its configuration.
#[test]
fn the_makefile_does_not_assume_the_target_directory() {
    if !has(Tool::Make) {
        return;
    }
    for target in ["sweep", "bench"] {
        let output = Command::new("make").args(["-n", target]).current_dir(repository()).output().unwrap();
        assert!(output.status.success() && !stdout(&output).contains("target/"), "{}", stdout(&output));
    }
}
