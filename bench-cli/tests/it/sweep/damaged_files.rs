//! A damaged file of a sweep is never taken for a missing one.

use std::fs;
use std::path::Path;

use crate::common::scripts::write_node_with_timeout;
use crate::common::{Place, bench, copy_folder, stderr, stdout};

const CONFLICT: &str = "\n<<<<<<< HEAD\n=======\n>>>>>>> other\n";

/// Repeats the sweep in `root`. Returns its screen, and its status and tables.
fn repeat(root: &Path) -> (String, (Option<i32>, Vec<String>)) {
    let output = bench(root, "sweep --name mine --bin ./node --limit 3e");
    let tables = ["sweep.csv", "summary.csv", "answer.json"]
        .map(|name| fs::read_to_string(root.join("results/mine").join(name)).unwrap());
    (
        stdout(&output) + &stderr(&output),
        (output.status.code(), tables.to_vec()),
    )
}

#[test]
fn an_empty_spec_is_not_taken_for_the_default_sweep() {
    let place = Place::new();
    let root = place.0.path();
    let command =
        "sweep --out out --engine simulated --seed 1 --node-count 3 --batch-timeout 100 --runs 1";
    assert!(bench(root, command).status.success());

    fs::write(place.path("out/sweep.toml"), "").unwrap();
    let refusal = stderr(&bench(root, "sweep --out out"));
    assert!(refusal.contains("out/sweep.toml is empty"), "{refusal}");

    fs::remove_file(place.path("out/sweep.toml")).unwrap();
    let notes = stderr(&bench(root, command));
    assert!(notes.contains("nothing to measure"), "{notes}");
}

#[test]
fn slow_a_conflict_marker_in_any_file_is_named_or_changes_nothing() {
    let place = Place::new();
    write_node_with_timeout(&place.path("node"), "");
    for flags in [
        "--engine simulated --seed 1 --node-count 3 --rate 20 --time-limit 2 --batch-timeout 100,200 --runs 2",
        "--batch-timeout 300 --runs 3",
    ] {
        let output = bench(
            place.0.path(),
            &format!("sweep --name mine --bin ./node --limit 3e {flags}"),
        );
        assert!(output.status.success(), "{}", stderr(&output));
    }
    let (_, undamaged) = repeat(place.0.path());
    fs::write(
        place.path("results/mine/maelstrom.toml"),
        "path = '/nowhere'\n",
    )
    .unwrap();

    let mut names = Vec::new();
    for entry in fs::read_dir(place.path("results/mine")).unwrap() {
        let entry = entry.unwrap();
        if entry.path().is_file() {
            names.push(entry.file_name().into_string().unwrap());
        }
    }
    let description = fs::read_to_string(place.path("results/mine/sweep.toml")).unwrap();
    assert!(description.contains("[attempts.plan]"), "{description}");

    for name in names {
        let copy = Place::new();
        copy_folder(place.0.path(), copy.0.path());
        let file = copy.path("results/mine").join(&name);
        fs::write(&file, fs::read_to_string(&file).unwrap() + CONFLICT).unwrap();

        let (screen, result) = repeat(copy.0.path());
        let says_so = screen.lines().any(|line| {
            line.contains(&name) && !line.contains("CSV:") && !line.contains("Report:")
        });
        assert!(says_so || result == undamaged, "{name}: {screen}");
    }
}
