//! Programs on the `PATH` that only share Maelstrom's name.

use std::fs;
use std::os::unix::fs::symlink;

use crate::common::{Place, program, stderr, stdout};

/// Returns all that `command` prints, if the folder `games` comes first on the `PATH`.
fn output_of(place: &Place, command: &str) -> String {
    let path = format!("{}:/usr/bin:/bin", place.path("games").display());
    let words: Vec<&str> = command.split_whitespace().collect();
    let output = place.bench(&words).env("PATH", path).output().unwrap();
    stdout(&output) + &stderr(&output)
}

#[test]
fn slow_only_a_native_program_that_nobody_named_and_that_refuses_help_is_passed_over() {
    const NOTE: &str = "games/maelstrom, another program";
    let place = Place::new();
    let game = place.path("games/maelstrom");
    fs::create_dir(place.path("games")).unwrap();
    let native = |name: &str| {
        let candidates = ["/usr/bin", "/bin"].map(|folder| format!("{folder}/{name}"));
        candidates
            .into_iter()
            .find(|path| fs::exists(path).unwrap())
            .unwrap()
    };
    symlink(native("false"), &game).unwrap();

    for command in [
        "doctor",
        "sweep --batch-timeout 100 --runs 1 --node-count 2 --time-limit 1 --out out",
        "sweep --dry-run --engine maelstrom",
    ] {
        let shown = output_of(&place, command);
        assert!(
            shown.contains(NOTE) && !shown.contains("your script"),
            "{shown}"
        );
    }
    let named = output_of(&place, "doctor --maelstrom games/maelstrom");
    assert!(!named.contains(NOTE), "{named}");

    fs::create_dir(place.path("maelstrom")).unwrap();
    program(&place.path("maelstrom/maelstrom"), "#!/bin/sh\n");
    let shown = output_of(&place, "doctor");
    assert!(
        shown.contains(NOTE) && shown.contains("maelstrom/maelstrom, in this folder"),
        "{shown}"
    );

    fs::remove_file(&game).unwrap();
    symlink(native("true"), &game).unwrap();
    let shown = output_of(&place, "doctor");
    assert!(shown.contains("games/maelstrom, on PATH"), "{shown}");

    fs::remove_file(&game).unwrap();
    program(&game, "#!/bin/sh\nexit 1\n");
    let shown = output_of(&place, "doctor");
    assert!(shown.contains("games/maelstrom, on PATH"), "{shown}");
}
