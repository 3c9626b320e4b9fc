//! Snapshots of what `plot` makes of the sweeps of earlier releases: its screen at 80 columns, exit status, summary and patch.

use std::fs;

use super::unpack;
use crate::cli::terminal::terminal_command;
use crate::common::tool::{Tool, has};
use crate::common::{Place, called, copy_folder, fixtures, stdout};

const KINDS: [&str; 7] = [
    "passes",
    "loses",
    "too-slow",
    "crashes",
    "forecast",
    "storm",
    "unfinished",
];

const FORMATS: [&str; 13] = [
    "45-columns",
    "49-columns",
    "59-columns",
    "61-columns",
    "last-wait",
    "source",
    "answer",
    "forecast",
    "probes",
    "cut-short",
    "storm",
    "tallies",
    "day-b1f6f35f/mine",
];

fn outputs(place: &Place, folder: &str) -> String {
    let mut plot = terminal_command(place, 80, &["plot", folder]);
    let output = plot
        .env("NO_COLOR", "1")
        .env_remove("RUST_LOG")
        .output()
        .unwrap();
    let mut text = format!("{}{}\n", stdout(&output).replace('\r', ""), output.status);

    for name in ["summary.md", "best.patch"] {
        if let Ok(contents) = fs::read_to_string(place.path(folder).join(name)) {
            text += &format!("\n==> {name}\n{contents}");
        }
    }
    text.replace(&called(), "bench-cli")
        .replace(place.0.path().to_str().unwrap(), "HERE")
}

#[test]
fn slow_each_kind_of_result() {
    if !has(Tool::Python) {
        return;
    }
    for kind in KINDS {
        for engine in ["simulated", "maelstrom"] {
            let name = format!("{kind}-{engine}");
            insta::assert_snapshot!(name.as_str(), outputs(&unpack(&name), "out"));
        }
    }
    insta::assert_snapshot!(
        "stopped-before-maelstrom",
        outputs(&unpack("stopped-before-maelstrom"), "out")
    );
}

#[test]
fn slow_each_format() {
    if !has(Tool::Python) {
        return;
    }
    for name in FORMATS {
        let place = Place::new();
        // The patches of a sweep apply relative to its folder.
        let folder = if name.ends_with("mine") {
            "results/mine"
        } else {
            "out"
        };
        copy_folder(&fixtures().join("sweeps").join(name), &place.path(folder));
        insta::assert_snapshot!(name, outputs(&place, folder));
    }
}

#[test]
fn only_a_terminal_gets_a_coloured_verdict() {
    if !has(Tool::Python) {
        return;
    }
    let place = unpack("stopped-before-maelstrom");
    let on_terminal = stdout(
        &terminal_command(&place, 80, &["plot", "out"])
            .output()
            .unwrap(),
    );
    let in_pipe = stdout(&place.bench(&["plot", "out"]).output().unwrap());

    assert!(
        on_terminal.contains(": \x1b[32m\x1b[1mpassed\x1b[0m with"),
        "{on_terminal}"
    );
    assert!(in_pipe.contains(": passed with"), "{in_pipe}");
}
