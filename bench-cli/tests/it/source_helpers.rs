//! Helpers for the tests of `--source`. They do not need simulated time.

use std::fs;
use std::process::Output;

use crate::common::{Place, fixture_node, stderr, stdout};

pub fn run(place: &Place, command: &str) -> Output {
    let words = shlex::split(command).unwrap();
    let mut command = place.bench(&words.iter().map(String::as_str).collect::<Vec<_>>());
    command
        .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"))
        .output()
        .unwrap()
}

#[track_caller]
pub fn says(place: &Place, command: &str, status: i32, expected: &str) -> String {
    let output = run(place, command);
    let said = stdout(&output) + &stderr(&output);
    assert!(
        output.status.code() == Some(status) && said.contains(expected),
        "{command}: {}\n{said}",
        output.status
    );
    said
}

/// A node with its batch timeout and a retry timeout in a module.
pub fn python_node() -> Place {
    let place = Place::new();
    fs::copy(fixture_node("source/batches.py"), place.path("node.py")).unwrap();
    fs::write(
        place.path("tuning.py"),
        "RESEND_AFTER = 2.0\r\nWINDOW = 0.2\r\n",
    )
    .unwrap();
    place
}
