//! Executes the commands that sweep, tune, confirm, compare, test and soak print, as a shell would.

#![cfg(linux)]

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use crate::common::{self, Place, printed, stderr, stdout};

/// Settings under which a run takes a fraction of a second.
const SMALL: &str = "--engine simulated --node-count 2 --rate 20 --time-limit 2s --recovery 1s --latency 10ms --seed 1 --no-plots";

/// Creates `my node`, a broadcast node whose batch timeout is the shell expression `timeout`. It appends each
/// timeout that it gets to `seen`.
fn place_with_node(timeout: &str) -> Place {
    let place = Place::new();
    let (seen, node) = (place.path("seen"), common::built_node());
    let script = format!(
        "#!/bin/sh\nexport BATCH_TIMEOUT_MS={timeout}\necho $BATCH_TIMEOUT_MS >> '{}'\nexec '{}'\n",
        seen.display(),
        node.display()
    );
    common::program(&place.path("my node"), &script);
    place
}

fn shell(place: &Place, command: &str) -> Output {
    let mut shell = Command::new("sh");
    shell
        .args(["-c", command])
        .current_dir(place.0.path())
        .env_remove("MAELSTROM")
        .output()
        .unwrap()
}

/// Runs bench-cli with `args`, and returns the commands in its output.
fn printed_by(place: &Place, args: &str) -> Vec<String> {
    let output = shell(place, &format!("{} {args}", common::called()));
    let said = stdout(&output) + &stderr(&output);
    let command = |line: &str| {
        let before = &line[..line.find(&format!("{} ", common::called()))?];
        Some(
            line[before.rfind(": ").map_or(0, |colon| colon + 2)..]
                .trim()
                .to_owned(),
        )
    };
    let commands: Vec<String> = said.lines().filter_map(command).collect();
    assert!(!commands.is_empty(), "{args} printed no command: {said}");
    commands
}

/// Runs a printed command, and returns the distinct batch timeouts that the node got.
fn timeouts_in(place: &Place, command: &str, status: i32) -> Vec<u64> {
    fs::write(place.path("seen"), "").unwrap();
    let output = shell(place, command);
    assert_eq!(
        output.status.code(),
        Some(status),
        "{command}: {}{}",
        stdout(&output),
        stderr(&output)
    );
    let seen = fs::read_to_string(place.path("seen")).unwrap();
    let mut seen: Vec<u64> = seen.lines().map(|line| line.parse().unwrap()).collect();
    seen.sort_unstable();
    seen.dedup();
    seen
}

#[test]
fn slow_the_commands_of_tune_give_the_node_the_recommended_value() {
    for (timeout, flags) in [
        (
            "${1#-batch=}",
            "--batch-timeout 50,300 --node-args '-batch={batch_timeout_ms}'",
        ),
        (
            "$WAIT",
            "--batch-timeout 50,300 --node-env 'WAIT={batch_timeout_ms}'",
        ),
        ("$BATCH_TIMEOUT_MS", "--batch-timeout 50,300"),
        ("$2", "--param wait=50,300 --node-args '--wait {wait}'"),
    ] {
        let place = place_with_node(timeout);
        let tune = format!(
            "tune {SMALL} --bin './my node' {flags} --max-latency 9s --runs 2 --out best --no-plots"
        );
        let commands = printed_by(&place, &tune);
        let [sweep, test, further] = &commands[..] else {
            panic!("{commands:?}")
        };
        let [sweep, further] = [sweep, further].map(|command| format!("{command} --no-plots"));
        for command in [&sweep, test] {
            assert_eq!(timeouts_in(&place, command, 0), [300], "{command}");
        }
        // The best value is the edge of the range, and the last command goes beyond it.
        assert!(
            timeouts_in(&place, &further, 0).contains(&1200),
            "{further}"
        );
    }
}

#[test]
fn slow_the_commands_of_the_other_subcommands_run_as_printed() {
    let place = place_with_node("$1");
    let node = "--bin './my node' --node-args '{batch_timeout_ms}'";
    let sweep =
        format!("sweep {SMALL} {node} --batch-timeout 400 --runs 1 --max-latency 3ms --out 'v 1'");
    let next = printed_by(&place, &sweep);

    for command in printed_by(&place, "confirm 'v 1' --max-latency 2ms") {
        let output = shell(&place, &command);
        assert!(
            output.status.success() && stdout(&output).contains("max < 2 ms"),
            "{command}: {output:?}"
        );
    }

    let spec = fs::read_to_string(place.path("v 1/sweep.toml")).unwrap();
    assert!(shell(&place, "cp -r 'v 1' 'v 2'").status.success());
    fs::write(
        place.path("v 2/sweep.toml"),
        spec.replace("repetitions = 1", "repetitions = 2"),
    )
    .unwrap();
    for command in printed_by(&place, "compare 'v 1' 'v 2'") {
        assert_eq!(timeouts_in(&place, &command, 0), [400]);
        assert_eq!(common::records(&place.path("v 2")).len(), 2);
    }

    for command in next {
        assert!(
            timeouts_in(&place, &command, 0)
                .iter()
                .any(|&timeout| timeout < 3),
            "{command}"
        );
    }

    // With this timeout, the node forwards nothing before the run ends.
    let failing = "-w broadcast --node-count 2 --time-limit 2 --seed 1 --bin './my node' -- 900000";
    for subcommand in ["test", "soak --shrink-runs 8"] {
        for command in printed_by(&place, &format!("{subcommand} {failing}")) {
            assert_eq!(timeouts_in(&place, &command, 1), [900_000], "{command}");
        }
    }
}

#[test]
fn a_refused_command_is_found_wherever_it_is_printed() {
    for start in [
        "bench-cli",
        "$ bench-cli",
        "  Next:    /opt/bench-cli",
        "to resume it:\n  cd 'my node' && WAIT='1 s' target/bench-cli",
    ] {
        let text =
            format!("{start} sweep --vary WAIT --batch-timeout 100 \\\n --answer-only  # why");
        assert_eq!(printed::refusals(&text).len(), 1, "{text}");
    }
    assert_eq!(printed::refusals("bench-cli test --bin a --wrong").len(), 1);
}

#[test]
fn prose_and_templates_are_no_commands() {
    for text in [
        "tip: bench-cli sweep measures a grid of timeouts, and bench-cli test makes one run",
        "bench-cli plot draws any sweeps together, without a test of significance",
        "To fit that range, add --fit-range 1..2 to\n  bench-cli plot.",
        "  bench-cli compare compares\n  two sweeps",
        "bench-cli plot -o FILE draws a figure",
        "Usage: bench-cli sweep [OPTIONS]",
        "bench-cli sweep --runs N …",
        "bench-cli sweep --runs # --seed #",
        "maelstrom test --bin /opt/bench-cli test --wrong",
    ] {
        assert!(printed::commands(text).is_empty(), "{text}");
    }
}

/// Appends the snapshots and the Markdown files below `folder` to `text`.
fn read_screens(folder: &Path, text: &mut String) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let is_screen = path
            .extension()
            .is_some_and(|end| end == "snap" || end == "md");
        if path.is_dir() && !path.ends_with("target") && !path.ends_with("fixtures") {
            read_screens(&path, text);
        } else if is_screen && !path.ends_with("CHANGELOG.md") {
            *text += &fs::read_to_string(path).unwrap();
        }
    }
}

/// The snapshots include those of the libraries, whose own tests cannot reach the parser.
#[test]
fn the_commands_in_the_snapshots_and_in_the_manual_are_accepted() {
    let mut text = fs::read_to_string(common::repository().join("README.md")).unwrap();
    read_screens(&common::repository().join("bench-cli"), &mut text);

    assert!(printed::commands(&text).len() > 100);
    printed::assert_commands_parse(&text);
}
