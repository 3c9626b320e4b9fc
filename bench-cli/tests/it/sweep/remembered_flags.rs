//! What a second command takes from the stored sweep, with the real binary. The rules themselves are tested on descriptions.

use std::fs;
use std::process::{Command, Output};

use crate::common::scripts::write_shell_node;
use crate::common::{Place, built_node, copy_folder, records, stderr};

const SMALL: &str = "--engine simulated --seed 1 --node-count 3 --rate 20 --time-limit 2";

fn try_sweep(place: &Place, flags: &str) -> Output {
    let words = shlex::split(&format!("sweep {flags}")).unwrap();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    place.bench(&words).output().unwrap()
}

/// Runs a sweep that must succeed, and returns its notes.
fn sweep(place: &Place, flags: &str) -> String {
    let output = try_sweep(place, flags);
    assert!(output.status.success(), "{flags}: {}", stderr(&output));
    stderr(&output)
}

fn write_node(place: &Place, lines: &str) {
    let arguments = "--strategy ${DESIGN:-hub} --batch-timeout ${BATCH_TIMEOUT_MS:-50}ms";
    write_shell_node(&place.path("node"), lines, &built_node(), arguments);
}

/// Lists the different configurations in `folder`, as `strategy latency timeout`.
fn configurations(place: &Place, folder: &str) -> Vec<String> {
    let mut names = Vec::new();
    for row in records(&place.path(folder)) {
        let latency = row.settings().latency.mean.as_millis();
        names.push(format!(
            "{} {latency} {}",
            row.run.series(),
            row.batch_timeout_ms().unwrap()
        ));
    }
    names.sort();
    names.dedup();
    names
}

#[test]
fn both_commands_that_a_refusal_advises_keep_the_rest_of_the_sweep() {
    let place = Place::new();
    sweep(
        &place,
        &format!("{SMALL} --name grid --strategy tree --batch-timeout 200,400 --runs 1"),
    );

    let refusal = stderr(&try_sweep(&place, "--name grid --latency 10"));
    let first_line = refusal.lines().next().unwrap();
    assert!(
        first_line
            .starts_with("From results/grid: --strategy tree --batch-timeout 200,400 --runs 1 "),
        "{refusal}"
    );
    let advised: Vec<&str> = refusal
        .lines()
        .filter_map(|line| Some(line.split_once("bench-cli sweep ")?.1))
        .collect();
    let [add_series, new_folder] = advised[..] else {
        panic!("{refusal}");
    };

    sweep(&place, new_folder);
    assert_eq!(
        configurations(&place, "results/grid-2"),
        ["tree 10 200", "tree 10 400"]
    );
    sweep(&place, add_series);
    assert_eq!(
        configurations(&place, "results/grid"),
        ["tree 10 200", "tree 10 400", "tree 100 200", "tree 100 400"]
    );
}

#[test]
fn slow_new_code_keeps_its_variables_and_loses_the_batcher() {
    let place = Place::new();
    write_node(&place, "");
    sweep(
        &place,
        &format!(
            "{SMALL} --name mine --bin ./node --batch-timeout 100 --runs 1 --batcher --node-env DESIGN=tree"
        ),
    );

    write_node(&place, "# edited");
    let notes = sweep(&place, "--name mine --bin ./node");
    assert!(
        notes.contains("From results/mine: --node-env DESIGN=tree --batch-timeout 100"),
        "{notes}"
    );
    assert!(
        notes.contains("Not kept: --batcher, because the code has changed"),
        "{notes}"
    );
    assert_eq!(
        records(&place.path("results/mine"))[0].run.env,
        [("DESIGN".to_owned(), "tree".to_owned())]
    );

    sweep(&place, "--name mine --bin ./node --node-env ''");
    assert_eq!(records(&place.path("results/mine"))[0].run.env, []);
    assert!(place.path("results/mine.v2/sweep.csv").exists());
}

#[test]
fn slow_a_new_version_that_has_not_begun_still_gets_the_stored_flags() {
    let place = Place::new();
    write_node(&place, "");
    sweep(
        &place,
        &format!("{SMALL} --name mine --bin ./node --batch-timeout 100 --runs 1"),
    );
    write_node(&place, "exit 3");
    assert!(
        !try_sweep(&place, "--name mine --bin ./node")
            .status
            .success()
    );

    write_node(&place, "# mended");
    sweep(&place, "--name mine --bin ./node");
    let rows = records(&place.path("results/mine"));
    assert_eq!((rows.len(), rows[0].settings().node_count), (1, 3));

    // A user who deletes the folder starts afresh.
    fs::remove_dir_all(place.path("results/mine")).unwrap();
    let notes = sweep(
        &place,
        "--name mine --bin ./node --engine simulated --dry-run",
    );
    assert!(!notes.contains("From "), "{notes}");
}

#[test]
fn slow_the_range_of_the_fit_stays_until_it_is_cleared() {
    let place = Place::new();
    let fitted_from = || {
        let mut table = csv::Reader::from_path(place.path("results/grid/fits.csv")).unwrap();
        let column = table
            .headers()
            .unwrap()
            .iter()
            .position(|name| name == "x_from")
            .unwrap();
        table.records().next().unwrap().unwrap()[column]
            .parse::<f64>()
            .unwrap()
    };
    sweep(
        &place,
        &format!("{SMALL} --name grid --batch-timeout 100,300,500 --runs 1 --fit-range 300.."),
    );
    sweep(&place, "--name grid --runs 2");
    assert_eq!(fitted_from(), 300.0);

    let refit = ["sweep", "--name", "grid", "--fit-range", "300.."];
    let screen = stderr(&place.bench(&refit).output().unwrap());
    assert!(
        screen.contains("fitted the 6 stored runs") && !screen.contains("nothing to measure"),
        "{screen}"
    );

    let plot = place
        .bench(&["plot", "results/grid", "-o", "fit.svg"])
        .output()
        .unwrap();
    assert!(
        stderr(&plot).contains("From results/grid: --fit-range 300.."),
        "{}",
        stderr(&plot)
    );

    sweep(&place, "--name grid --fit-range ..");
    sweep(&place, "--name grid --runs 3");
    assert_eq!(fitted_from(), 100.0);
}

#[test]
fn adding_a_strategy_to_a_labelled_sweep_is_no_edit_of_its_table() {
    let place = Place::new();
    sweep(
        &place,
        &format!("{SMALL} --name grid --batch-timeout 100 --runs 1 --label Mine"),
    );
    let notes = sweep(&place, "--name grid --strategy hub,tree");
    assert!(!notes.contains("warning"), "{notes}");
    assert_eq!(
        configurations(&place, "results/grid"),
        ["Mine hub 100 100", "Mine tree 100 100"]
    );
}

fn git(place: &Place, arguments: &str) {
    let mut command = Command::new("git");
    command.args(["-c", "user.name=a", "-c", "user.email=a@example.com"]);
    let output = command
        .args(arguments.split(' '))
        .current_dir(place.path(""))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn slow_a_committed_sweep_without_its_logs_is_no_clone_and_a_clone_chooses_no_maelstrom() {
    let place = Place::new();
    write_node(&place, "");
    sweep(
        &place,
        &format!(
            "{SMALL} --name mine --bin ./node --batch-timeout 100 --runs 1 --node-env DESIGN=tree"
        ),
    );
    fs::write(
        place.path("results/mine/maelstrom.toml"),
        format!("path = {:?}", place.path("node")),
    )
    .unwrap();
    git(&place, "init -q");
    git(&place, "add .");
    git(&place, "add -f results/mine/maelstrom.toml");
    git(&place, "commit -q -m sweep");
    git(&place, "clone -q . clone");

    fs::remove_dir_all(place.path("results/mine/runs")).unwrap();
    let refusal = stderr(&try_sweep(&place, "--name mine --bin ./node --runs 2"));
    assert!(
        refusal.contains("names a Maelstrom that has not been typed"),
        "{refusal}"
    );
    fs::remove_file(place.path("results/mine/maelstrom.toml")).unwrap();
    sweep(&place, "--name mine --bin ./node --runs 2");

    let clone = Place::new();
    copy_folder(&place.path("clone"), &clone.path(""));
    let flags = "--name mine --bin ./node --node-env DESIGN=tree --engine maelstrom";
    let refusal = stderr(&try_sweep(&clone, flags));
    assert!(
        refusal.contains("names a Maelstrom that has not been typed"),
        "{refusal}"
    );

    fs::remove_file(clone.path("results/mine/maelstrom.toml")).unwrap();
    let refusal = stderr(&try_sweep(&clone, "--name mine --bin ./node --runs 2"));
    assert!(refusal.contains("--node-env DESIGN=tree"), "{refusal}");
}
