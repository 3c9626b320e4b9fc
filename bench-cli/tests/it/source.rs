//! `--source`: nodes whose batch timeout is an ordinary constant.

use std::fs;
use std::process::Command;

use crate::common::tool::{Tool, has};
use crate::common::{Place, records, repository};
use crate::source_helpers::{python_node, says};

const SMALL: &str =
    "--engine simulated --seed 1 --node-count 2 --rate 30 --time-limit 2 --recovery 2 --runs 2";

#[test]
fn slow_the_timeout_is_found_swept_and_patched_and_edits_are_noticed() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    let sweep =
        format!("sweep --source . {SMALL} --batch-timeout 50,400 --max-latency 2s --out out");
    let said = says(
        &place,
        &sweep,
        0,
        "batch timeout: tuning.py:2  WINDOW = 0.2\n",
    );
    assert!(
        said.contains("Apply:   git apply out/best.patch") && !said.contains("also matters"),
        "{said}"
    );
    let messages: Vec<f64> = records(&place.path("out"))
        .iter()
        .map(|record| record.msgs_per_op().unwrap())
        .collect();
    assert!(
        messages.iter().copied().fold(0.0, f64::max)
            > 2.0 * messages.iter().copied().fold(9.0, f64::min),
        "{messages:?}"
    );
    assert_eq!(
        fs::read_dir(place.0.path()).unwrap().count(),
        3,
        "only the sweep is new"
    );

    assert!(
        Command::new("git")
            .args(["apply", "out/best.patch"])
            .current_dir(place.0.path())
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(
        fs::read_to_string(place.path("tuning.py")).unwrap(),
        "RESEND_AFTER = 2.0\r\nWINDOW = 0.4\r\n"
    );
    says(&place, &sweep, 0, "Your code needs no change");

    fs::write(
        place.path("tuning.py"),
        "# moved\nRESEND_AFTER = 3.0\nWINDOW=0.4\n",
    )
    .unwrap();
    says(
        &place,
        "sweep --spec out --out out",
        1,
        "the node has changed since its first run (tuning.py)",
    );
    says(
        &place,
        "sweep --spec out --out again --batch-timeout 50 --runs 1",
        0,
        "batch timeout: tuning.py:3",
    );

    let earlier = records(&place.path("out"));
    let said = says(&place, &sweep, 0, "its earlier sweep is now out.v1");
    let change = said
        .lines()
        .find(|line| line.starts_with("  The change since the last version: "));
    assert!(
        change.is_some_and(|line| line.contains("does not differ significantly")),
        "{said}"
    );
    assert_eq!(records(&place.path("out.v1")), earlier);
    says(
        &place,
        "plot out --versions --format markdown -o versions.svg",
        0,
        "out.v1",
    );

    // This comes last, since its seeds are random, and its runs would stand for the version in the change above.
    says(&place, "confirm out --runs 2", 0, "400");
}

#[test]
fn the_default_timeouts_include_the_one_in_the_source() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    for (seconds, runs, own) in [
        ("0.07", "16 runs", "--batch-timeout 70ms"),
        ("0.3", "14 runs", "--batch-timeout 300ms"),
    ] {
        fs::write(
            place.path("tuning.py"),
            format!("RESEND_AFTER = 2.0\nWINDOW = {seconds}\n"),
        )
        .unwrap();
        let said = says(
            &place,
            &format!("sweep --source . {SMALL} --vary WINDOW --dry-run"),
            0,
            runs,
        );
        assert!(said.contains(own), "{said}");
    }
}

#[test]
fn slow_a_constant_that_cannot_be_varied_is_refused_before_any_run() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    for (flags, expected) in [
        ("--vary WINDOWS", "--vary tuning.py:2  WINDOW = 0.2"),
        (
            "--vary other.py:1",
            "other.py is not one of the node's files",
        ),
        ("--vary k=WINDOW", "add --param k="),
        (
            "--vary k=WINDOW --param k=fast",
            "it is a number, and cannot be fast",
        ),
        ("--build make", "--build needs --bin"),
    ] {
        says(
            &place,
            &format!("sweep --source . {SMALL} --out out {flags}"),
            2,
            expected,
        );
    }
    fs::copy(place.path("node.py"), place.path("other.py")).unwrap();
    says(
        &place,
        "doctor --source .",
        2,
        "several programs; choose one:\n  --source node.py\n  --source other.py",
    );
    fs::write(
        place.path("tuning.py"),
        "RESEND_AFTER = 2.0\nfrom math import pi as WINDOW\n",
    )
    .unwrap();
    says(
        &place,
        &format!("sweep --source node.py {SMALL} --out out"),
        0,
        "but the constant that causes this was not found",
    );
}

#[test]
fn slow_a_go_node_is_built_with_its_own_paths_in_errors_and_commands() {
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    let code =
        fs::read_to_string(repository().join("bench-cli/examples/walkthrough/main.go")).unwrap();
    fs::create_dir(place.path("my node")).unwrap();
    fs::write(place.path("my node/main.go"), &code).unwrap();
    let test =
        "test --challenge 3c --seed 1 --source 'my node' --vary interval --batch-timeout 100 -q";
    let said = says(
        &place,
        test,
        1,
        "test --source 'my node' --vary 'my node/main.go:",
    );
    assert!(!said.contains("--bin"), "{said}");
    fs::write(
        place.path("my node/main.go"),
        code.replace("flush()\n", "flash()\n"),
    )
    .unwrap();
    says(&place, test, 255, "\nmy node/main.go:");
}

#[test]
fn slow_cargo_and_a_build_command_work_on_copies() {
    let place = Place::new();
    fs::create_dir(place.path("src")).unwrap();
    fs::write(
        place.path("Cargo.toml"),
        "[package]\nname = \"mine\"\nedition = \"2021\"\n[workspace]\n",
    )
    .unwrap();
    let main = "mod wait;\nfn main() { panic!(\"waits {:?}\", wait::TIME) }\n";
    fs::write(place.path("src/main.rs"), main).unwrap();
    fs::write(
        place.path("src/wait.rs"),
        "use std::time::Duration;\npub const TIME: Duration = Duration::from_secs(1);\n",
    )
    .unwrap();
    for build in ["", "--build 'rustc src/main.rs -o mine' --bin mine"] {
        says(
            &place,
            &format!(
                "test -w echo --node-count 1 --source . --vary TIME --batch-timeout 250 {build}"
            ),
            255,
            "waits 250ms",
        );
    }
    assert!(
        ["Cargo.lock", "target", "mine"]
            .iter()
            .all(|name| !place.path(name).exists())
    );
}

#[test]
fn slow_a_changed_constant_is_gated_at_its_own_value_and_a_changed_data_file_ends_the_sweep() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    let sweep = |out: &str| {
        format!(
            "sweep --source . --vary WINDOW {SMALL} --runs 3 --batch-timeout 400 --max-latency 1s --out {out}"
        )
    };
    fs::write(place.path("config.json"), "1").unwrap();
    for (out, seconds) in [("base", 0.3), ("slower", 1.5), ("faster", 0.15)] {
        fs::write(
            place.path("tuning.py"),
            format!("RESEND_AFTER = 2.0\nWINDOW = {seconds}\nopen(__file__[:-9] + 'config.json').read()\n"),
        )
        .unwrap();
        says(&place, &sweep(out), 0, "your unmodified code");
    }
    says(
        &place,
        "compare base slower --fail-on-regression",
        3,
        "from batch timeout 300ms to batch timeout 1500ms",
    );
    says(
        &place,
        "compare base faster --fail-on-regression",
        0,
        "passed",
    );
    fs::remove_dir_all(place.path("slower/answer")).unwrap();
    fs::remove_file(place.path("slower/all-runs.csv")).unwrap();
    says(
        &place,
        "compare base slower --fail-on-regression",
        4,
        "slower has not measured its own value",
    );

    fs::write(place.path("notes.md"), "2").unwrap();
    says(&place, &sweep("faster"), 0, "done already");
    fs::write(place.path("config.json"), "2").unwrap();
    says(
        &place,
        "sweep --spec faster --out faster",
        1,
        "has changed since its first run (config.json)",
    );
    assert!(
        fs::read_to_string(place.path("base/.gitignore"))
            .unwrap()
            .contains("\n/answer/*\n")
    );
}

#[test]
fn slow_only_a_variable_that_has_an_effect_replaces_the_constant() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    for (window, is_varied) in [
        ("0.2\n'not BATCH_TIMEOUT_MS'", true),
        ("int(os.environ['BATCH_TIMEOUT_MS']) / 1000", false),
    ] {
        fs::write(
            place.path("tuning.py"),
            format!("import os\nRESEND_AFTER = 2.0\nWINDOW = {window}\n"),
        )
        .unwrap();
        let said = says(
            &place,
            &format!("sweep --source . {SMALL} --batch-timeout 200 --runs 1"),
            0,
            "report",
        );
        assert_eq!(
            said.contains("batch timeout: tuning.py:3"),
            is_varied,
            "{said}"
        );
    }
}

#[test]
fn slow_a_crash_names_the_users_files_and_a_dry_run_executes_nothing() {
    if !has(Tool::Python) {
        return;
    }
    let place = python_node();
    let ran = place.path("ran");
    fs::write(
        place.path("tuning.py"),
        format!("RESEND_AFTER = 2.0\nWINDOW = 0.2\nopen({ran:?}, 'w')\nraise KeyError\n"),
    )
    .unwrap();
    for command in ["sweep", "tune", "sweep --build 'exit 1' --bin node"] {
        says(
            &place,
            &format!("{command} --source . {SMALL} --dry-run"),
            0,
            "nothing was done",
        );
    }
    assert!(!ran.exists());
    let said = says(
        &place,
        &format!("sweep --source . {SMALL}"),
        1,
        "your unmodified code failed",
    );
    assert!(
        fs::exists(said.split_whitespace().last().unwrap()).unwrap() && !said.contains(".tree"),
        "{said}"
    );
    let said = says(
        &place,
        &format!("sweep --source . --vary WINDOW {SMALL}"),
        1,
        "KeyError",
    );
    assert!(!said.contains(".tree"), "{said}");
}
