//! Snapshots of what `plot` makes of the sweeps of earlier releases: its screen, exit status, summary and patch.

use std::fs;

use super::unpack;
use crate::common::{Place, called, copy_folder, fixtures, stderr, stdout};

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
    let output = place.bench(&["plot", folder]).output().unwrap();
    let mut text = format!("{}{}{}\n", stdout(&output), stderr(&output), output.status);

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
