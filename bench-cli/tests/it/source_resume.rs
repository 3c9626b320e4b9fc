//! `--source`: which edits keep a sweep from being resumed.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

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
fn a_refusal_names_the_file_that_is_changed_new_or_gone() {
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
fn the_description_and_the_output_of_a_sweep_are_not_its_source() {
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
fn slow_an_older_folder_resumes_and_names_the_newer_files_that_it_cannot_check() {
    if !has(Tool::Python) {
        return;
    }
    let place = swept_node();
    let stored = fs::read_to_string(place.path("out/source.toml")).unwrap();
    let make_older = || {
        fs::remove_file(place.path("out/.measured"))?;
        let spec = fs::read_to_string(place.path("out/sweep.toml"))?;
        let tables = spec
            .split("\n\n")
            .filter(|table| !table.starts_with("[node_files]"));
        fs::write(
            place.path("out/sweep.toml"),
            tables.collect::<Vec<_>>().join("\n\n"),
        )?;
        fs::write(
            place.path("out/source.toml"),
            stored.split_once("[others").unwrap().0,
        )
    };
    make_older().unwrap();
    assert!(!says(&place, SWEEP, 0, RESUMED).contains("node.json"));
    assert_eq!(
        fs::read_to_string(place.path("out/source.toml")).unwrap(),
        stored
    );

    make_older().unwrap();
    let later = SystemTime::now() + Duration::from_secs(5);
    File::create(place.path("node.json"))
        .unwrap()
        .set_modified(later)
        .unwrap();
    // The warning stays, since the file is not recorded as measured.
    for _ in 0..2 {
        says(&place, SWEEP, 0, "the runs in out are older than node.json");
    }
    fs::write(
        place.path("tuning.py"),
        "RESEND_AFTER = 3.0\nWINDOW = 0.2\n",
    )
    .unwrap();
    says(&place, RESUME, 1, "(tuning.py)");
}

#[test]
fn a_script_in_the_home_folder_takes_only_its_namesakes() {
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
fn an_edit_during_a_sweep_to_a_file_that_is_too_large_to_copy_is_reported() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    File::create(place.path("table.bin"))
        .unwrap()
        .set_len(17 << 20)
        .unwrap();
    let edit = "import os\nopen(os.path.dirname(__file__) + '/tab' + 'le.bin', 'a').write('1')\n";
    fs::write(
        place.path("tuning.py"),
        format!("RESEND_AFTER = 2.0\nWINDOW = 0.2\n{edit}"),
    )
    .unwrap();
    says(
        &place,
        &SWEEP.replace("simulated", "embedded"),
        0,
        "table.bin has changed during this command",
    );
}
