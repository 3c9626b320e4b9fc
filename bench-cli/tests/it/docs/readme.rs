//! Runs the commands of the README and of the manual's first two pages in order, in an empty folder, and compares their
//! output with what the page shows.
//!
//! Commands are the lines of an `sh` block, and those of a `console` block that begin with `$`. The output in a `console`
//! block is that of a full size, and is not compared.
//!
//! A `text` block after an `sh` block shows lines of the output. Lines may be omitted between them, and `…`
//! stands for the rest of a line. Commands must succeed, unless they end in a comment such as `# exit status
//! 1`. A `diff` block edits `main.go` before the next commands.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use tempfile::TempDir;

use crate::common::tool::{Tool, has};
use crate::common::{
    Place, called, fixture_node, program, repository, seeded, stderr, stdout, tools,
};

/// The prefixes of commands that are not run, with the reason.
const NOT_RUN: [(&str, &str); 5] = [
    ("cargo install", "it builds, and writes outside the folder"),
    (
        "cargo build",
        "it builds; the node's own tests start that program",
    ),
    ("maelstrom/maelstrom test", "it needs the real Maelstrom"),
    (
        "make sweep",
        "it builds; a test below runs it with the built program",
    ),
    ("make test", "this test is part of it"),
];

/// The limits of the challenges for three nodes, with which a node that does not batch still has too many messages.
const SMALL_LIMITS: [(&str, &str); 1] =
    [("--challenge 3e", "--max-msgs-per-op 1 --max-latency 850ms")];

/// Stands in for Maelstrom, whose flags and files `bench-cli test` shares.
const MAELSTROM: &str =
    "#!/bin/sh\nshift\nexec bench-cli test --no-plots --recovery 2 --seed 1 \"$@\"\n";

/// The machine of a test may have none.
const GIT_USER: [(&str, &str); 4] = [
    ("GIT_AUTHOR_NAME", "A reader"),
    ("GIT_AUTHOR_EMAIL", "reader@example.org"),
    ("GIT_COMMITTER_NAME", "A reader"),
    ("GIT_COMMITTER_EMAIL", "reader@example.org"),
];

/// Gives a sweep a small cluster and short runs. It keeps its initial run, its probes and its listed timeouts.
fn in_small(command: &str, limits: &[(&str, &str)]) -> String {
    let Some(flags) = command.strip_prefix("bench-cli sweep") else {
        return command.to_owned();
    };
    let own_runner = if flags.contains("--maelstrom") {
        ""
    } else {
        "--recovery 2s --seed 1"
    };
    let small = format!(
        "bench-cli sweep --node-count 3 --rate 50 --time-limit 2s --no-plots {own_runner}{flags}"
    );
    // Only a challenge has the partitions under which the node fails.
    if command.contains("# exit status") {
        return small;
    }
    limits.iter().fold(small, |small, (challenge, limits)| {
        small.replace(challenge, limits)
    })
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
                if matches!(language, "sh" | "console") {
                    examples.push(Example {
                        diff: std::mem::take(&mut diff),
                        ..Example::default()
                    });
                }
            }
            (Some(_), _) => block = "",
            (None, "sh" | "console") => {
                let commands = &mut examples.last_mut().unwrap().commands;
                match commands
                    .last_mut()
                    .filter(|command| command.ends_with('\\'))
                {
                    Some(command) => *command += &format!("\n{line}"),
                    None if line.is_empty() || line.starts_with('#') => {}
                    None if block == "console" => {
                        commands.extend(line.strip_prefix("$ ").map(str::to_owned))
                    }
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
        diff.iter()
            .filter(|line| !line.starts_with(sign))
            .flat_map(|line| [&line[1..], "\n"])
            .collect()
    };
    let (old, new) = (without('+'), without('-'));
    assert_eq!(
        source.matches(old.as_str()).count(),
        1,
        "these lines must occur once:\n{old}"
    );
    source.replace(old.as_str(), &new)
}

#[cfg(simulated)]
#[test]
fn commands_run_as_they_are_and_print_the_shown_output() {
    if has(Tool::Python) && has(Tool::Go) {
        let folder = tempfile::tempdir().unwrap();
        fs::copy(
            fixture_node("source/flood.go"),
            folder.path().join("main.go"),
        )
        .unwrap();
        program(&folder.path().join("maelstrom"), MAELSTROM);
        let example = repository().join("bench-cli/examples/nodes/batching.py");
        symlink(example, folder.path().join("my-node")).unwrap();
        run_examples("README.md", &folder, |command| in_small(command, &[]));
    }
}

/// Sweeps of the bundled node have their full size, so that the page's figures are compared too.
#[cfg(simulated)]
#[test]
fn slow_the_first_page_leads_from_a_grid_to_a_csv_and_a_figure() {
    if !has(Tool::Python) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    for timeout_ms in [400, 600, 800] {
        save_output_of_a_run(timeout_ms, folder.path());
    }

    run_examples("bench-cli/docs/grid.md", &folder, |command| {
        if command.starts_with("bench-cli sweep") && !command.contains("--bin") {
            format!("{command} --seed 1")
        } else {
            in_small(command, &[])
        }
    });

    for (sweep, runs) in [
        ("grid", 30),
        ("grid.v1", 40),
        ("both", 18),
        ("example", 9),
        ("by-hand", 3),
    ] {
        let path = folder.path().join(format!("results/{sweep}/sweep.csv"));
        let csv = fs::read_to_string(path).unwrap();
        assert_eq!(csv.matches(",ok,true,").count(), runs, "{csv}");
    }
    for figure in [
        "fit.png",
        "nodes.png",
        "post.png",
        "table.png",
        "by-hand.png",
    ] {
        let bytes = fs::read(folder.path().join(figure)).unwrap();
        assert!(bytes.starts_with(b"\x89PNG"), "{figure}");
    }
}

/// Writes a file such as `300.log` into `folder`. `bench-cli test` prints its results as Maelstrom does.
#[cfg(simulated)]
fn save_output_of_a_run(timeout_ms: u64, folder: &std::path::Path) {
    let output = seeded(called())
        .args(
            "test -w broadcast --node-count 3 --time-limit 2 --recovery 1 --seed 1 --no-plots"
                .split(' '),
        )
        .args(["--bin", &called(), "--", "node", "--batch-timeout"])
        .arg(format!("{timeout_ms}ms"))
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    fs::write(folder.join(format!("{timeout_ms}.log")), output.stdout).unwrap();
}

/// Asserts that `printed` has the lines that the README shows below the `command` of a `console` block.
fn assert_readme_shows(command: &str, printed: &str) {
    let readme = read("README.md");
    let shown: Vec<String> = readme
        .lines()
        .skip_while(|line| !line.starts_with(&format!("$ {command}")))
        .skip(1)
        .take_while(|line| *line != "```")
        .filter(|line| *line != "…")
        .map(str::to_owned)
        .collect();
    assert!(shown.len() >= 5, "{shown:?}");
    assert_eq!(first_difference(&shown, printed), None, "{printed}");
}

#[test]
fn the_output_of_make_sweep_in_the_readme_is_that_of_the_first_seed() {
    let sweep = "sweep --engine simulated --strategy tree,hub --seed 1 --no-plots";
    let place = Place::new();
    let output = crate::common::bench(place.0.path(), sweep);
    assert_readme_shows("make sweep", &stdout(&output));
}

#[test]
fn the_csv_lines_of_the_readme_are_those_of_its_record() {
    let readme = read("README.md");
    let mut lines = readme
        .lines()
        .skip_while(|line| !line.starts_with("$ cut "));
    let command = lines.next().unwrap()[2..].replace("results/strategies", "results/hub-maelstrom");
    let shown: Vec<&str> = lines.take_while(|line| *line != "```").collect();

    let mut shell = seeded("sh");
    let output = shell
        .args(["-c", &command])
        .current_dir(repository())
        .output()
        .unwrap();
    assert_eq!(stdout(&output).lines().collect::<Vec<_>>(), shown);
}

#[test]
fn the_readme_leads_to_six_places_in_the_code() {
    let readme = read("README.md");
    let (_, section) = readme.split_once("## Where to read the code").unwrap();
    let rows = section.lines().take_while(|line| !line.starts_with("## "));
    let paths: Vec<&str> = rows
        .filter_map(|row| row.strip_suffix(") |")?.rsplit_once("]("))
        .map(|(_, path)| path)
        .collect();

    // What the last file of each row must do to deserve it.
    let proofs = [
        "flush",
        ".spawn()",
        "edn_rs::",
        "csv::WriterBuilder",
        "slope",
        "fn draw",
    ];
    assert_eq!(paths.len(), proofs.len());
    for (path, proof) in paths.into_iter().zip(proofs) {
        assert!(read(path).contains(proof), "{path} lacks {proof}");
    }
}

/// Needs simulated time, since only stalls expose the node's race.
#[cfg(simulated)]
#[test]
fn slow_the_walkthrough_leads_from_a_broken_node_to_a_gate() {
    if has(Tool::Go) {
        run_examples(
            "bench-cli/docs/walkthrough.md",
            &tempfile::tempdir().unwrap(),
            |command| in_small(command, &SMALL_LIMITS),
        );
    }
}

/// Runs the commands of `page` in `folder`, each as `adapt` has rewritten it.
fn run_examples(page: &str, folder: &TempDir, adapt: impl Fn(&str) -> String) {
    let programs = folder.path().join(".programs");
    fs::create_dir(&programs).unwrap();
    symlink(
        assert_cmd::cargo::cargo_bin!("bench-cli"),
        programs.join("bench-cli"),
    )
    .unwrap();
    fs::create_dir(folder.path().join("bench-cli")).unwrap();
    symlink(
        repository().join("bench-cli/examples"),
        folder.path().join("bench-cli/examples"),
    )
    .unwrap();
    // The fakes of Maelstrom's tools come last, so that git is the real one.
    let mut path = std::env::var_os("PATH").unwrap_or_default();
    path.push(":");
    path.push(tools());
    let path =
        std::env::join_paths([programs].into_iter().chain(std::env::split_paths(&path))).unwrap();
    let mut current = folder.path().to_owned();
    for Example {
        diff,
        commands,
        shown,
    } in examples(&read(page))
    {
        if !diff.is_empty() {
            let file = current.join("main.go");
            let source = fs::read_to_string(&file).unwrap();
            fs::write(&file, patched(&source, &diff)).unwrap();
        }
        let mut printed = String::new();
        for command in &commands {
            if NOT_RUN.iter().any(|(begin, _)| command.starts_with(begin)) {
                continue;
            }
            if let Some(subfolder) = command.strip_prefix("cd ") {
                current.push(subfolder);
                continue;
            }
            let mut shell = seeded("sh");
            shell
                .args(["-c", &adapt(command)])
                .current_dir(&current)
                .envs(GIT_USER);
            let output = shell
                .env("PATH", &path)
                .env_remove("MAELSTROM")
                .output()
                .unwrap();
            let said = stdout(&output) + &stderr(&output);
            let status = command
                .split_once("# exit status ")
                .map_or(0, |(_, status)| status.parse().unwrap());
            assert_eq!(output.status.code(), Some(status), "{command}\n{said}");
            printed += &said;
        }
        let difference = first_difference(&shown, &printed);
        assert_eq!(
            difference, None,
            "{page} shows a line that {commands:#?} do not print:\n{printed}"
        );
    }
}

/// Uses a fake cargo, which runs the bench-cli that is already built.
#[test]
fn slow_make_sweep_leaves_a_sweep_that_the_same_command_resumes() {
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
        let mut make = seeded("make");
        make.args([
            "sweep",
            &format!("CARGO={}", place.path("cargo").display()),
            &format!("OUT={out}"),
        ]);
        make.arg("SWEEP_FLAGS=--engine simulated --strategy hub --batch-timeout 100,200 --runs 1 --time-limit 3s --recovery 1s");
        let output = make.current_dir(repository()).output().unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        fs::read_to_string(place.path("out/sweep.csv")).unwrap()
    };
    let rows = sweep();
    assert_eq!(rows.lines().count(), 3, "{rows}");
    for file in [
        "latency-fit.svg",
        "latency-fit.png",
        "report.html",
        "summary.md",
    ] {
        assert!(
            place.path("out").join(file).is_file(),
            "the sweep left no {file}"
        );
    }
    assert_eq!(sweep(), rows, "the second command has nothing left to run");
}

#[test]
fn every_skipped_command_is_still_in_the_readme() {
    let examples = examples(&read("README.md"));
    for (begin, why) in NOT_RUN {
        let is_there = examples
            .iter()
            .flat_map(|block| &block.commands)
            .any(|command| command.starts_with(begin));
        assert!(
            is_there,
            "README.md no longer has {begin} ({why}): delete it from NOT_RUN"
        );
    }
}

#[test]
fn examples_are_read_with_their_output() {
    let markdown = "a\n```sh\none \\\n  two\nthree # exit status 3\n```\n```text\nx\ny…\n```\n```python\nz\n```\n";
    let commands = vec![
        "one \\\n  two".to_owned(),
        "three # exit status 3".to_owned(),
    ];
    let shown = vec!["x".to_owned(), "y…".to_owned()];
    assert_eq!(first_difference(&shown, "w\nx \nz\nyes\n"), None);
    assert_eq!(first_difference(&shown, "yes\nx\n"), Some("y…"));
    assert_eq!(
        examples(markdown),
        [Example {
            diff: Vec::new(),
            commands,
            shown
        }]
    );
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
    for (flags, has_both) in [
        ("", true),
        ("--force", true),
        ("--bin x", false),
        ("--strategy=hub", false),
    ] {
        let mut make = seeded("make");
        make.args(["-n", "sweep", &format!("SWEEP_FLAGS={flags}")])
            .current_dir(repository());
        assert_eq!(
            stdout(&make.output().unwrap()).contains("--strategy tree,hub"),
            has_both,
            "{flags}"
        );
    }
}

/// cargo may build anywhere: `CARGO_TARGET_DIR`, or `build.target-dir` in its configuration.
#[test]
fn the_makefile_does_not_assume_the_target_directory() {
    if !has(Tool::Make) {
        return;
    }
    for target in ["sweep", "bench"] {
        let output = seeded("make")
            .args(["-n", target])
            .current_dir(repository())
            .output()
            .unwrap();
        assert!(
            output.status.success() && !stdout(&output).contains("target/"),
            "{}",
            stdout(&output)
        );
    }
}

/// A library with other features would be compiled again, with all that depend on it.
#[test]
fn make_sweep_builds_each_library_with_the_features_of_the_tests() {
    let [of_sweep, of_tests] = [
        "--edges no-dev --features bench-cli/as-in-tests",
        "--edges normal,build,dev",
    ]
    .map(|flags| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo
            .args("tree --offline --workspace --prefix none --format {p}:{f}".split(' '))
            .args(flags.split(' '));
        stdout(&cargo.current_dir(repository()).output().unwrap()).replace(" (*)", "")
    });
    let libraries = of_sweep
        .lines()
        .filter(|line| !line.starts_with("bench-cli "));
    let rebuilt: Vec<&str> = libraries
        .filter(|line| !of_tests.lines().any(|same| same == *line))
        .collect();
    assert!(
        of_sweep.contains("tokio") && rebuilt.is_empty(),
        "add their features to as-in-tests: {rebuilt:#?}"
    );
}
