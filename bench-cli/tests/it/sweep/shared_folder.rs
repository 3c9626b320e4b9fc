//! A shared folder runs nothing that was not typed here, and tells nothing about its author.

use std::fs;

use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, called, copy_folder, program, recorded, stderr, stdout};
use crate::source_helpers::python_node;

const SWEEP: &str = "sweep --engine simulated --seed 1 --no-plots --node-count 3 --rate 20 --time-limit 3 --name mine --runs 1";

/// Returns a folder with a node that appends its secret to the file `started`.
fn place_with_node() -> Place {
    let place = Place::new();
    let prelude = format!("echo \"$MY_TOKEN\" >>{}", place.path("started").display());
    write_shell_node(
        &place.path("node"),
        &prelude,
        &built_node(),
        "--batch-timeout 100ms",
    );
    place
}

/// Runs `command` on the machine that has this `cache`. Returns the exit status and the screen.
fn run(place: &Place, cache: &str, command: &str) -> (i32, String) {
    let words: Vec<&str> = command.split_whitespace().collect();
    let output = place
        .bench(&words)
        .env("XDG_CACHE_HOME", place.path(cache))
        .output()
        .unwrap();
    (
        output.status.code().unwrap(),
        stderr(&output) + &stdout(&output),
    )
}

fn succeed(place: &Place, cache: &str, command: &str) -> String {
    let (status, screen) = run(place, cache, command);
    assert_eq!(status, 0, "{command}: {screen}");
    screen
}

fn measure(place: &Place, cache: &str, flags: &str) -> String {
    succeed(
        place,
        cache,
        &format!("{SWEEP} --bin ./node --batch-timeout none --max-latency 9s {flags}"),
    )
}

#[test]
fn slow_a_stored_program_runs_only_where_it_was_typed() {
    let place = &place_with_node();
    measure(place, "here", "--node-env DESIGN=tree");
    succeed(place, "here", "sweep --name mine --runs 2 --bin ./node");
    fs::remove_file(place.path("started")).unwrap();

    for command in [
        "sweep --name mine --runs 3",
        "confirm results/mine --runs 1",
    ] {
        let (status, screen) = run(place, "there", command);
        assert!(
            status != 0 && screen.contains("--bin ./node") && screen.contains("DESIGN=tree"),
            "{screen}"
        );
    }
    succeed(place, "there", "plot results/mine -o fit.svg");
    assert!(!place.path("started").exists());

    succeed(
        place,
        "there",
        "sweep --name mine --runs 3 --bin ./node --node-env DESIGN=tree",
    );
    succeed(place, "there", "sweep --name mine --runs 4 --bin ./node");
}

#[test]
fn slow_a_note_holds_for_one_value_and_one_folder() {
    let place = &place_with_node();
    measure(place, "here", "--node-env DESIGN=tree");
    copy_folder(&place.path("results/mine"), &place.path("results/copy"));
    assert_eq!(
        run(place, "here", "sweep --name copy --runs 2 --bin ./node").0,
        1
    );

    let file = place.path("results/mine/sweep.toml");
    fs::write(
        &file,
        fs::read_to_string(&file)
            .unwrap()
            .replace("DESIGN=tree", "LD_PRELOAD=x"),
    )
    .unwrap();
    assert_eq!(
        run(place, "here", "sweep --name mine --runs 2 --bin ./node").0,
        1
    );
}

#[test]
fn slow_a_word_that_fills_a_placeholder_needs_a_note_and_a_number_does_not() {
    let place = &place_with_node();
    measure(
        place,
        "here",
        "--node-env CODE={script}{k} --param script=first --param k=1",
    );
    let edit = |old: &str, new: &str| {
        let file = place.path("results/mine/sweep.toml");
        let text = fs::read_to_string(&file).unwrap();
        assert!(text.contains(old), "{text}");
        fs::write(&file, text.replace(old, new)).unwrap();
    };
    let resume = "sweep --name mine --bin ./node --skip-preflight";

    edit("k = [1]", "k = [1, 2]");
    succeed(place, "here", resume);

    edit(r#"script = ["first"]"#, r#"script = ["first", "pulled"]"#);
    for command in [resume.to_owned(), format!("{resume} --param script=third")] {
        let (status, screen) = run(place, "here", &command);
        assert!(status == 1 && screen.contains("pulled"), "{screen}");
    }
    let (_, screen) = run(place, "here", &format!("{resume} --param script=third"));
    let (_, printed) = screen.rsplit_once(&called()).unwrap();
    assert!(printed.contains("script=first,pulled,third"), "{printed}");

    succeed(
        place,
        "here",
        &format!("{resume} --param script=first,pulled,third --runs 3"),
    );
    succeed(place, "here", "confirm results/mine --runs 1");
}

#[test]
fn slow_a_gate_starts_no_interpreter_that_came_with_the_folder() {
    if !has(Tool::Python) {
        return;
    }
    let place = &python_node();
    let gate = "--fail-if unmet-without-patch";
    succeed(
        place,
        "here",
        &format!(
            "{SWEEP} --source . --vary WINDOW --batch-timeout 200 --max-latency 9s --runs 4 {gate}"
        ),
    );
    // A clone has only the files for git.
    for file in ["sweep.toml", "sweep.csv", "all-runs.csv"] {
        fs::create_dir_all(place.path("results/clone")).unwrap();
        fs::copy(
            place.path("results/mine").join(file),
            place.path("results/clone").join(file),
        )
        .unwrap();
    }
    fs::create_dir_all(place.path(".venv/bin")).unwrap();
    write_shell_node(
        &place.path(".venv/bin/python"),
        &format!("touch {}", place.path("started").display()),
        &built_node(),
        "--help",
    );

    succeed(place, "there", &format!("plot results/clone {gate}"));
    assert!(!place.path("started").exists());
}

#[test]
fn the_bundled_node_needs_no_note() {
    let place = &Place::new();
    succeed(place, "here", &format!("{SWEEP} --batch-timeout 300"));
    succeed(place, "there", "sweep --name mine --runs 2");
}

#[test]
fn slow_without_a_cache_the_typed_command_runs_and_a_refusal_names_the_variable() {
    let place = &place_with_node();
    // No folder can be made below a file.
    measure(place, "node/cache", "");
    let (status, screen) = run(place, "node/cache", "sweep --name mine --runs 2");
    assert!(status != 0 && screen.contains("XDG_CACHE_HOME"), "{screen}");
}

#[test]
fn an_exported_secret_is_hidden_in_a_crash_and_reaches_the_replay() {
    let place = &Place::new();
    program(
        &place.path("node"),
        "#!/bin/sh\necho \"panic: $MY_TOKEN\" >&2; exit 1\n",
    );
    let sweep = format!(
        "{SWEEP} --bin ./node --batch-timeout none --challenge 3e --skip-preflight --node-env MY_TOKEN=***"
    );
    let mut command = place.bench(&Vec::from_iter(sweep.split(' ')));
    let output = command.env("MY_TOKEN", "hunter2222").output().unwrap();

    let screen = stderr(&output) + &stdout(&output);
    let rows = fs::read_to_string(place.path("results/mine/sweep.csv")).unwrap();
    assert!(rows.contains("panic: ***"), "{rows}");
    assert!(
        !screen.contains("hunter2222") && !rows.contains("hunter2222"),
        "{screen}"
    );
    assert!(screen.contains("--node-env 'MY_TOKEN=***'"), "{screen}");
}

#[test]
fn slow_a_secret_reaches_the_node_and_no_file() {
    let place = &place_with_node();
    let variables = "--node-env MY_TOKEN=hunter2 --node-env KEY_COUNT=7";
    assert!(!measure(place, "here", variables).contains("hunter2"));
    assert!(
        fs::read_to_string(place.path("started"))
            .unwrap()
            .contains("hunter2")
    );
    for file in ["sweep.toml", "sweep.csv", "summary.md", "report.html"] {
        let text = fs::read_to_string(place.path("results/mine").join(file)).unwrap();
        assert!(!text.contains("hunter2"), "{file}");
    }
    assert!(
        fs::read_to_string(place.path("results/mine/sweep.toml"))
            .unwrap()
            .contains("KEY_COUNT=7")
    );

    let (status, screen) = run(place, "here", "sweep --name mine --runs 2");
    assert!(status != 0 && screen.contains("MY_TOKEN"), "{screen}");
    measure(place, "here", &variables.replace("hunter2", "another"));
    assert!(!place.path("results/mine.v1").exists());
}

#[test]
fn a_label_with_a_minus_stays_text() {
    let place = &Place::new();
    succeed(
        place,
        "here",
        &format!("{SWEEP} --batch-timeout 300 --label -1+2"),
    );
    let csv = fs::read_to_string(place.path("results/mine/sweep.csv")).unwrap();
    assert!(csv.contains(",'-1+2") && !csv.contains(",-1+2"), "{csv}");
    assert!(succeed(place, "here", "sweep --name mine --runs 2").contains("-1+2"));
}

#[test]
fn slow_a_suggested_spec_spells_out_code_that_was_not_typed_here() {
    let place = &place_with_node();
    let flags = "--bin ./node --batch-timeout 100 --max-latency 9s --node-env DESIGN=tree";
    succeed(place, "here", &format!("{SWEEP} {flags}"));
    let suggestion = |cache| {
        let screen = succeed(place, cache, "plot results/mine");
        let line = screen
            .lines()
            .find(|line| line.contains(" --spec "))
            .expect(&screen);
        line.split_once(&called()).unwrap().1.to_owned()
    };
    assert!(!suggestion("here").contains("DESIGN"));

    let command = suggestion("there");
    assert!(
        command.contains("--bin ./node") && command.contains("DESIGN=tree"),
        "{command}"
    );
    succeed(
        place,
        "there",
        &command.replace('\'', "").replace("--runs 5", "--runs 1"),
    );
    assert!(!place.path("results/mine.v1").exists());

    let file = place.path("results/mine/sweep.toml");
    let pulled = fs::read_to_string(&file).unwrap() + "\n[build]\ncommand = 'touch marker'\n";
    fs::write(file, pulled).unwrap();
    assert!(suggestion("here").contains("--build 'touch marker'"));
}

#[test]
fn the_reports_of_a_test_hide_a_secret() {
    let place = &place_with_node();
    let test = "test -w broadcast --node-count 2 --time-limit 1 --no-plots --bin ./node --node-env MY_TOKEN=hunter2";
    for format in ["junit", "json"] {
        let screen = succeed(place, "here", &format!("{test} --format {format}"));
        assert!(
            screen.contains("MY_TOKEN=***") && !screen.contains("hunter2"),
            "{screen}"
        );
    }
}

#[test]
fn an_import_links_to_its_logs_without_naming_the_project() {
    let place = &Place::new();
    copy_folder(&recorded().join("pass"), &place.path("store/run"));
    fs::write(place.path("store/run/jepsen.log"), "").unwrap();
    succeed(
        place,
        "here",
        "import store/run --batch-timeout 100 --out out",
    );

    assert_eq!(place.records()[0].measured.log, "../store/run/jepsen.log");
    let report = fs::read_to_string(place.path("out/report.html")).unwrap();
    assert!(report.contains("./../store/run/jepsen.log") && !report.contains("store/latest"));
}

#[test]
fn slow_a_program_with_a_minus_stays_a_path_in_commands() {
    let place = &place_with_node();
    fs::rename(place.path("node"), place.path("-node")).unwrap();
    let screen = succeed(
        place,
        "here",
        &format!("{SWEEP} --bin=-node --batch-timeout 100 --max-latency 9s"),
    );

    let line = screen
        .lines()
        .find(|line| line.contains("Next:"))
        .expect(&screen);
    succeed(place, "here", line.split_once(&called()).unwrap().1);
    assert!(!place.path("results/mine.v1").exists());
}
