//! What git, or the user, does to a node and to the folders of its versions.

use std::fs;

use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, records};
use crate::source_helpers::{python_node, says};
use crate::versions::{SWEEP, git, write_node};

const REUSED: &str = "This code was measured before";
const FIRST_RUN: &str = "[1/";

fn sweep(place: &Place, expected: &str) -> String {
    says(place, &format!("{SWEEP} --name mine"), 0, expected)
}

/// Returns a repository that has a node and the two main files of its sweep.
fn committed_sweep() -> Place {
    let place = Place::new();
    write_node(&place, "");
    sweep(&place, FIRST_RUN);
    for command in [
        "init -b main",
        "add node results/mine/sweep.toml results/mine/sweep.csv",
        "commit -m First",
    ] {
        git(&place, command);
    }
    place
}

fn write_faster_node(place: &Place) {
    write_shell_node(
        &place.path("node"),
        "WAIT_MS=100",
        &built_node(),
        "--batch-timeout $((WAIT_MS - 70))ms",
    );
}

/// Returns the first column of the table of versions, and checks that the figure has the same names.
fn names(place: &Place, flags: &str) -> Vec<String> {
    let table = says(
        place,
        &format!("plot results/mine --versions --format markdown -o all.svg{flags}"),
        0,
        "",
    );
    let cells = table
        .lines()
        .filter_map(|line| line.strip_prefix("| ")?.split(" |").next());
    let names: Vec<String> = cells.skip(1).map(str::to_owned).collect();

    let figure = fs::read_to_string(place.path("all.svg")).unwrap();
    let positions = names
        .iter()
        .map(|name| figure.find(&format!(">{name:.11}")).expect(name));
    assert!(positions.is_sorted());
    names
}

#[test]
fn slow_each_branch_gets_its_own_rows_without_a_new_run() {
    let place = committed_sweep();
    let of_main = records(&place.path("results/mine"));
    git(&place, "switch -c fast");
    write_faster_node(&place);
    sweep(&place, FIRST_RUN);
    git(&place, "commit -am Faster");
    let of_fast = records(&place.path("results/mine"));

    for (branch, rows) in [("main", &of_main), ("fast", &of_fast)] {
        git(&place, &format!("switch {branch}"));
        assert!(!sweep(&place, REUSED).contains(FIRST_RUN));
        assert_eq!(records(&place.path("results/mine")), *rows);
    }
    assert_eq!(records(&place.path("results/mine.v1")), of_main);
    assert_eq!(names(&place, ""), ["First", "Faster"]);
}

#[test]
fn slow_restored_rows_of_other_code_are_kept_but_neither_gated_nor_resumed() {
    let place = committed_sweep();
    write_faster_node(&place);
    sweep(&place, FIRST_RUN);
    git(&place, "restore results/mine/sweep.csv");

    let reason = "results/mine/sweep.csv does not match";
    says(
        &place,
        "compare results/mine.v1 results/mine --fail-on-regression",
        4,
        "does not match",
    );
    says(
        &place,
        "sweep --spec results/mine --out results/mine",
        1,
        reason,
    );
    assert!(sweep(&place, reason).contains(FIRST_RUN));
    assert_eq!(
        records(&place.path("results/mine.v2")),
        records(&place.path("results/mine.v1"))
    );
}

#[test]
fn slow_two_committed_files_resume_only_for_their_code() {
    let place = committed_sweep();
    git(&place, "clean -fdx");
    assert!(!sweep(&place, "").contains("mine.v1"));

    git(&place, "clean -fdx");
    write_faster_node(&place);
    sweep(&place, "the node has changed");
}

#[test]
fn slow_a_half_emptied_folder_is_used_again() {
    let place = committed_sweep();
    // `clean` leaves only working material, which is set aside without a word.
    for (command, note) in [("rm -r results", "sweep.csv is missing"), ("clean -fd", "")] {
        git(&place, command);
        assert!(sweep(&place, note).contains(FIRST_RUN));
    }
}

#[test]
fn slow_other_line_endings_change_nothing() {
    let place = committed_sweep();
    for name in [
        "sweep.csv",
        "sweep.toml",
        "origin.toml",
        ".node-files/list.toml",
        "version.toml",
        ".measured",
    ] {
        let file = place.path("results/mine").join(name);
        let text = fs::read_to_string(&file).unwrap().replace('\n', "\r\n");
        fs::write(file, format!("\u{feff}{text}")).unwrap();
    }
    assert!(!sweep(&place, "").contains(FIRST_RUN));
}

#[test]
fn slow_a_version_is_named_by_the_commit_that_follows_its_sweep() {
    let place = committed_sweep();
    write_faster_node(&place);
    sweep(&place, "");
    assert!(names(&place, "")[1].starts_with("uncommitted, 2"));

    git(&place, "commit -m Faster node");
    git(&place, "apply results/mine/best.patch");
    git(&place, "commit -m Patch node");
    sweep(&place, "");
    git(&place, "restore --source HEAD~2 node");
    sweep(&place, REUSED);

    // The current version is the last.
    assert_eq!(names(&place, ""), ["Faster", "First"]);
    assert_eq!(
        names(&place, " --rename mine.v2=B --rename First=A"),
        ["B", "A"]
    );
    says(
        &place,
        "plot results/mine.v1 --versions -o all.svg",
        0,
        "plot results/mine --versions",
    );
}

#[test]
fn slow_a_repeat_without_a_name_is_measured_but_is_no_version() {
    let place = Place::new();
    write_node(&place, "");
    for _ in 0..2 {
        assert!(!says(&place, SWEEP, 0, FIRST_RUN).contains("last version"));
    }
}

#[test]
fn a_users_source_toml_is_not_overwritten() {
    let place = Place::new();
    write_node(&place, "");
    fs::create_dir(place.path("site")).unwrap();
    fs::write(place.path("site/source.toml"), "url = 'a'").unwrap();
    says(
        &place,
        &format!("{SWEEP} --out site"),
        1,
        "site/source.toml is in the way",
    );
}

#[test]
fn slow_a_report_on_a_part_of_the_answer_moves_with_its_sweep() {
    let place = committed_sweep();
    let part = place.path("results/mine/answer/simulated");
    fs::create_dir_all(&part).unwrap();
    for name in ["sweep.toml", "sweep.csv", "report.html"] {
        fs::copy(place.path("results/mine").join(name), part.join(name)).unwrap();
    }

    write_faster_node(&place);
    sweep(&place, "now results/mine.v1");
}

#[test]
fn slow_the_gate_decides_on_the_change_that_adds_batching() {
    let place = Place::new();
    let sweep = SWEEP.replace("--vary WAIT_MS ", "");
    write_shell_node(
        &place.path("node"),
        "",
        &built_node(),
        "--batch-timeout $((0))ms",
    );
    says(&place, &format!("{sweep} --out base"), 0, "");
    write_node(&place, "");
    says(&place, &format!("{SWEEP} --out change"), 0, "");

    says(
        &place,
        "compare base change --fail-on-regression",
        0,
        "no more messages",
    );
}

#[test]
fn slow_the_gate_accepts_a_timeout_that_only_spends_the_allowed_latency() {
    if !has(Tool::Python) {
        return;
    }
    let place = &python_node();
    for window in ["0.02", "0.2", "0.6", "1.8"] {
        fs::write(
            place.path("tuning.py"),
            format!("RESEND_AFTER = 2.0\nWINDOW = {window}\n"),
        )
        .unwrap();
        let sweep = "sweep --source . --vary WINDOW --engine simulated --seed 1 --node-count 3 --rate 30 --time-limit 4 --recovery 4 \
                     --label mine --batch-timeout 300,400 --no-plots --max-latency 1500 --max-msgs-per-op 1.7";
        says(place, &format!("{sweep} --out results/{window}"), 0, "");
    }

    for (before, after, status) in [
        ("0.2", "0.6", 0),
        // The old value was too slow, so the new one may need more messages.
        ("1.8", "0.6", 0),
        ("0.6", "1.8", 3),
        ("0.6", "0.2", 3),
        ("0.6", "0.02", 3),
    ] {
        says(
            place,
            &format!("compare results/{before} results/{after} --fail-on-regression"),
            status,
            "",
        );
    }
}

#[test]
fn slow_an_edit_in_a_submodule_counts_as_modified() {
    if !has(Tool::Python) {
        return;
    }
    let place = &python_node();
    fs::create_dir(place.path("shared")).unwrap();
    fs::rename(place.path("tuning.py"), place.path("shared/tuning.py")).unwrap();
    let node = fs::read_to_string(place.path("node.py")).unwrap();
    fs::write(
        place.path("node.py"),
        node.replace("from tuning", "from shared.tuning"),
    )
    .unwrap();
    for command in [
        "-C shared init",
        "-C shared add .",
        "-C shared commit -m One",
        "init",
        "add .",
        "commit -m Two",
    ] {
        git(place, command);
    }

    for (name, edit, is_modified) in [
        ("clean", None, false),
        ("edited", Some("RESEND_AFTER = 3.0\nWINDOW = 0.2\n"), true),
    ] {
        if let Some(edit) = edit {
            fs::write(place.path("shared/tuning.py"), edit).unwrap();
        }
        let sweep = "sweep --source node.py --vary WINDOW --engine simulated --node-count 3 --rate 10 --time-limit 2 --runs 1 \
                     --batch-timeout 200 --no-plots";
        says(place, &format!("{sweep} --name {name}"), 0, "");
        let version =
            fs::read_to_string(place.path(&format!("results/{name}/version.toml"))).unwrap();
        assert!(
            version.contains(&format!("modified = {is_modified}")),
            "{version}"
        );
    }
}
