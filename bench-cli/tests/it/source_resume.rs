//! `--source`: which edits keep a sweep from being resumed.

use std::fs::{self, File};

use crate::common::Place;
use crate::common::tool::{Tool, has};
use crate::source_helpers::{python_node, says};

const SWEEP: &str = "sweep --source node.py --vary WINDOW --engine simulated --seed 1 --node-count 1 --rate 10 \
                     --time-limit 1 --recovery 1 --runs 1 --batch-timeout 200 --out out";
/// Unlike [`SWEEP`], it begins no new version after an edit.
const RESUME: &str = "sweep --spec out --out out";
const RESUMED: &str = "done already";

/// Creates a node that reads `node.json` and `.env`, if it has them. Its code names neither.
fn node_with_settings() -> Place {
    let place = python_node();
    let tuning = "RESEND_AFTER = 2.0\nWINDOW = 0.2\nimport os\n\
                  for name in ['no' + 'de.js' + 'on', '.e' + 'nv']:\n    \
                  path = os.path.join(os.path.dirname(__file__), name)\n    \
                  os.path.exists(path) and open(path).read()\n";
    fs::write(place.path("tuning.py"), tuning).unwrap();
    fs::write(place.path("node.json"), "1").unwrap();
    place
}

fn swept_node() -> Place {
    let place = node_with_settings();
    says(&place, SWEEP, 0, "");
    place
}

#[test]
fn slow_a_refusal_names_the_file_that_is_changed_new_or_gone() {
    if !has(Tool::Python) {
        return;
    }
    let place = swept_node();
    fs::write(place.path("node.json"), "2").unwrap();
    fs::write(place.path(".env"), "").unwrap();
    let said = says(&place, RESUME, 1, "(node.json");
    assert!(
        said.contains(".env is new") && said.contains("--out out-2"),
        "{said}"
    );
    fs::remove_file(place.path(".env")).unwrap();
    fs::remove_file(place.path("node.json")).unwrap();
    says(&place, RESUME, 1, "(node.json is gone)");

    fs::write(place.path("node.json"), "1").unwrap();
    fs::write(place.path("README.md"), "").unwrap();
    fs::write(place.path("uv.lock"), "1").unwrap();
    says(&place, SWEEP, 0, RESUMED);
}

#[test]
fn slow_the_description_and_the_output_of_a_sweep_are_not_its_source() {
    if !has(Tool::Python) {
        return;
    }
    let place = swept_node();
    fs::copy(place.path("out/sweep.toml"), place.path("mine.toml")).unwrap();
    let mut sweep = place.bench(&["sweep", "--spec", "mine.toml", "--out", "out"]);
    sweep.env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    assert!(
        sweep
            .stdout(File::create(place.path("tables")).unwrap())
            .output()
            .unwrap()
            .status
            .success()
    );
    says(&place, SWEEP, 0, RESUMED);
}

#[test]
fn slow_a_folder_without_a_list_becomes_a_version() {
    if !has(Tool::Python) {
        return;
    }
    let place = swept_node();
    let rows = place.records();
    fs::remove_file(place.path("out/.measured")).unwrap();
    let spec = fs::read_to_string(place.path("out/sweep.toml")).unwrap();
    let tables: Vec<&str> = spec
        .split("\n\n")
        .filter(|table| !table.starts_with("[node_files]"))
        .collect();
    fs::write(place.path("out/sweep.toml"), tables.join("\n\n")).unwrap();

    says(&place, SWEEP, 0, "its earlier sweep is now out.v1");
    assert_eq!(crate::common::records(&place.path("out.v1")), rows);
    says(&place, SWEEP, 0, RESUMED);
}

#[test]
fn slow_a_script_in_the_home_folder_takes_only_its_namesakes() {
    if !has(Tool::Python) {
        return;
    }
    let place = node_with_settings();
    let sweep = || {
        let mut sweep = place.bench(&SWEEP.split(' ').collect::<Vec<_>>());
        // The folder for temporary files is shared as the home folder is, and Python does not depend on it.
        sweep
            .env("TMPDIR", place.0.path())
            .env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
        sweep.output().unwrap().status.code()
    };
    assert_eq!(sweep(), Some(0));
    fs::write(place.path(".netrc"), "").unwrap();
    assert_eq!(sweep(), Some(0));
    assert!(!place.path("out.v1").exists());
    fs::write(place.path("node.json"), "2").unwrap();
    assert_eq!(sweep(), Some(0));
    assert!(place.path("out.v1").exists());
}

#[test]
fn an_edit_to_a_file_that_is_too_large_to_copy_ends_the_sweep() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    File::create(place.path("table.bin"))
        .unwrap()
        .set_len(17 << 20)
        .unwrap();
    // The edit stands for the user's, so it is made only in real time, where nothing is traced.
    let edit = "import os, time\ntable = os.path.dirname(__file__) + '/tab' + 'le.bin'\nopen(table).read(1)\n\
                if time.gmtime()[:3] != (2026, 1, 1): open(table, 'a').write('1')\n";
    fs::write(
        place.path("tuning.py"),
        format!("RESEND_AFTER = 2.0\nWINDOW = 0.2\n{edit}"),
    )
    .unwrap();
    says(
        &place,
        &SWEEP.replace("simulated", "embedded"),
        1,
        "the node has changed while its sweep was running (table.bin)",
    );
}
