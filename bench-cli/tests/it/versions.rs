//! The versions of a sweep, in the cases that a random day does not reach.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use bench_sweep::store::versions::{Lock, Version};

use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, built_node, copy_folder, fixtures, records};
use crate::source_helpers::says;

pub const SWEEP: &str = "sweep --source . --vary WAIT_MS --engine simulated --node-count 2 --rate 20 --time-limit 2 --recovery 2 \
                     --batch-timeout 300 --runs 2 --max-latency 2s --seed 1";

pub fn write_node(place: &Place, lines: &str) {
    write_shell_node(
        &place.path("node"),
        &format!("WAIT_MS=100\n{lines}"),
        &built_node(),
        "--batch-timeout ${WAIT_MS}ms",
    );
}

fn swept(flags: &str) -> Place {
    let place = Place::new();
    write_node(&place, "");
    says(&place, &format!("{SWEEP} {flags}"), 0, "git apply");
    place
}

pub fn git(place: &Place, arguments: &str) {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=A", "-c", "user.email=a@example.org"])
        .args(arguments.split(' '));
    assert!(
        git.current_dir(place.0.path())
            .output()
            .unwrap()
            .status
            .success(),
        "git {arguments}"
    );
}

#[test]
fn slow_other_variables_start_a_version_and_the_first_ones_bring_it_back() {
    let place = swept("--name mine --node-env A=1");
    let other = format!("{SWEEP} --name mine --node-env A=2");
    says(&place, &other, 0, "earlier sweep is now results/mine.v1");

    let first = format!("{SWEEP} --name mine --node-env A=1");
    says(&place, &first, 0, "measured before; reusing its results");
    for (folder, variables) in [("mine", "A=1"), ("mine.v1", "A=1"), ("mine.v2", "A=2")] {
        let csv = fs::read_to_string(place.path(&format!("results/{folder}/sweep.csv"))).unwrap();
        assert_eq!(csv.matches(",A=").count(), 2, "{csv}");
        assert_eq!(csv.matches(variables).count(), 2, "{csv}");
    }
}

#[test]
fn slow_a_version_stores_its_series_its_code_and_its_commit() {
    let place = Place::new();
    write_node(&place, "");
    for arguments in ["init", "add node", "commit -m Batch"] {
        git(&place, arguments);
    }
    let sweep = format!("{SWEEP} --name mine");
    says(&place, &sweep, 0, "");
    write_node(&place, "# edited");
    says(
        &place,
        &sweep,
        0,
        "the node has changed (node); its earlier sweep is now results/mine.v1",
    );
    let [first, second] =
        ["results/mine.v1", "results/mine"].map(|name| Version::read(&place.path(name)).unwrap());
    assert_eq!(
        (first.series.as_deref(), first.number, second.number),
        (Some("mine"), Some(1), None)
    );
    assert!(first.digest.is_some() && first.digest != second.digest);
    let commits =
        [first, second].map(|version| version.git.map(|git| (git.subject, git.modified)).unwrap());
    assert_eq!(
        commits,
        [("Batch".to_owned(), false), ("Batch".to_owned(), true)]
    );
}

#[test]
fn slow_the_figure_names_versions_by_their_commits_and_opens_the_report_of_an_answer() {
    let place = Place::with_plots();
    git(&place, "init");
    let sweep = "sweep --source . --vary WAIT_MS --engine simulated --node-count 2 --rate 20 --time-limit 2 --recovery 2 \
                 --max-latency 500ms --seed 1 --name mine --answer-only";
    for (subject, line, status) in [("Crash", "exit 1", 1), ("Batch", "", 0)] {
        write_node(&place, line);
        git(&place, "add node");
        git(&place, &format!("commit -m {subject}"));
        let skips_check = if status == 0 { "" } else { " --skip-preflight" };
        says(&place, &format!("{sweep}{skips_check}"), status, "");
    }
    says(
        &place,
        "plot results/mine --versions -o versions.svg",
        0,
        "drew versions.svg",
    );
    let figure = fs::read_to_string(place.path("versions.svg")).unwrap();
    let position = |text: &str| {
        figure
            .find(text)
            .unwrap_or_else(|| panic!("{text} is not in {figure}"))
    };
    assert!(
        position("failed: crashed<") < position(">Crash<")
            && position(">Crash<") < position(">Batch<")
    );

    let report = fs::read_to_string(place.path("results/mine/report.html")).unwrap();
    let (summary, _) = report.split_once("<nav").unwrap();
    assert!(
        summary.contains("class=\"result\"") && summary.contains(">Crash<"),
        "{summary}"
    );
    assert_eq!(
        (
            report.matches("For the fitted line").count(),
            report.matches("a fit needs").count()
        ),
        (1, 0)
    );
}

#[test]
fn slow_only_our_files_move_and_the_moved_report_names_no_other_sweep() {
    let place = swept("--out results");
    fs::create_dir(place.path("results/figures")).unwrap();
    let own = ["thesis.tex", "best-old.patch", "figures/mine.png"]
        .map(|name| place.path("results").join(name));
    own.iter().for_each(|file| fs::write(file, "").unwrap());
    write_node(&place, "# edited");
    says(
        &place,
        &format!("{SWEEP} --out results"),
        0,
        "now results.v1",
    );
    assert!(own.iter().all(|file| file.exists()));
    for report in ["report.html", "summary.md"] {
        let text = fs::read_to_string(place.path("results.v1").join(report)).unwrap();
        assert!(
            !text.contains("git apply") && text.contains("best.patch is for the earlier source"),
            "{text}"
        );
    }
}

#[test]
fn slow_a_file_among_the_runs_keeps_the_whole_sweep_in_place() {
    let place = swept("--out out");
    fs::write(place.path("out/answer/notes.md"), "").unwrap();
    write_node(&place, "# edited");
    says(
        &place,
        &format!("{SWEEP} --out out"),
        1,
        "out/answer/notes.md",
    );
    assert!(!place.path("out.v1").exists());
}

#[test]
fn slow_a_link_keeps_its_target_and_the_versions_lie_beside_that() {
    let disk = Place::new();
    fs::create_dir(disk.path("sweep")).unwrap();
    let place = Place::new();
    fs::create_dir(place.path("results")).unwrap();
    symlink(disk.path("sweep"), place.path("results/mine")).unwrap();
    for (lines, expected) in [
        ("", ""),
        (
            "# edited",
            "since the last version: this version does not differ",
        ),
    ] {
        write_node(&place, lines);
        says(&place, &format!("{SWEEP} --name mine"), 0, expected);
    }
    assert!(place.path("results/mine").is_symlink() && disk.path("sweep.v1/sweep.csv").exists());
}

#[test]
fn slow_a_locked_folder_is_refused_before_anything_moves() {
    let place = swept("--out out");
    let _lock = Lock::take(&place.path("out")).unwrap();
    write_node(&place, "# edited");
    says(
        &place,
        &format!("{SWEEP} --out out"),
        1,
        "another sweep is writing",
    );
    assert!(!place.path("out.v1").exists());
}

#[test]
fn slow_a_renamed_node_and_a_challenge_with_other_settings_each_begin_a_version() {
    let place = Place::new();
    write_node(&place, "");
    let sweep = |source: &str, challenge: &str| {
        format!(
            "sweep --source {source} --vary WAIT_MS --challenge {challenge} --time-limit 1 --batch-timeout 300 --runs 1 --out out"
        )
    };
    says(&place, &sweep("node", "3a"), 0, "");
    says(
        &place,
        &sweep("node", "3b"),
        0,
        "another challenge; its earlier sweep is now out.v1",
    );
    fs::rename(place.path("node"), place.path("main")).unwrap();
    says(
        &place,
        &sweep("main", "3b"),
        0,
        "(main is new, node is gone); its earlier sweep is now out.v2",
    );
}

#[test]
fn slow_an_edit_during_a_sweep_is_on_its_last_screen() {
    let place = Place::new();
    // The copy that runs sees the user's folder under its own name. Another name leads to the user's file.
    let outside = Place::new();
    let node = outside.path("node");
    write_node(
        &place,
        &format!("case $WAIT_MS in 300) echo '# edited' >>{node:?} ;; esac"),
    );
    symlink(place.path("node"), &node).unwrap();
    let said = says(
        &place,
        &format!("{SWEEP} --out out"),
        0,
        "The node has changed since this sweep began (node)",
    );
    assert!(!said.contains("git apply"), "{said}");
}

fn saved(name: &str) -> Place {
    let place = Place::new();
    copy_folder(&fixtures().join("sweeps").join(name), &place.path("out"));
    place
}

#[test]
fn versions_without_a_run_that_passed_have_a_figure_and_exit_status_1() {
    let place = saved("storm");
    copy_folder(&place.path("out"), &place.path("out.v1"));
    // Equal code would be one version.
    for part in ["out.v1", "out.v1/answer/probes"] {
        let digests = place.path(part).join("source.toml");
        let text = fs::read_to_string(&digests).unwrap();
        fs::write(digests, text.replace("main.go", "first.go")).unwrap();
    }
    says(
        &place,
        "plot out --versions --format json -o all.svg",
        2,
        "-o draws only one file",
    );
    assert!(!place.path("all.svg").exists());
    says(&place, "plot out --versions", 1, "drew out/comparison.svg");
    let figure = fs::read_to_string(place.path("out/comparison.svg")).unwrap();
    assert_eq!(
        figure.matches("no result: stopped at").count(),
        2,
        "{figure}"
    );
}

/// `sweeps/cut-short` was written by f8b020d3.
#[test]
fn a_row_that_was_cut_short_still_proves_its_miss() {
    let place = saved("cut-short");
    says(&place, "plot out -v -o fit.svg", 0, "at least 21 msgs/op");
    says(
        &place,
        "plot out -o fit.svg --fail-if unmet",
        3,
        "no configuration meets 3e",
    );
    copy_folder(
        &fixtures().join("sweeps/day-f8b020d3/mine"),
        &place.path("later"),
    );
    says(
        &place,
        "plot out later --format markdown -v -o both.svg",
        0,
        "≥ 21",
    );
}

/// `sweeps/tallies` and `sweeps/storm` were written by b1f6f35f.
#[test]
fn slow_a_forecast_and_a_storm_of_the_last_release_open_and_resume() {
    const FORECAST: &str = "send each peer one message every";
    let [naive, storm] = ["tallies", "storm"].map(saved);
    assert!(!says(&naive, "plot out -v -o fit.svg", 0, FORECAST).contains("unfinished"));
    says(&storm, "plot out", 1, "far too many messages: at least");
    if !has(Tool::Go) {
        return;
    }
    let code = fs::read_to_string(fixtures().join("nodes/source/forward.go")).unwrap();
    fs::write(naive.path("main.go"), &code).unwrap();
    let rows = records(&naive.path("out"));
    says(&naive, "sweep --spec out --out out", 0, FORECAST);
    assert_eq!(records(&naive.path("out"))[..rows.len()], rows);
    fs::write(
        storm.path("main.go"),
        code.replace("if seen[value] {", "if false {"),
    )
    .unwrap();
    assert!(
        !says(
            &storm,
            "sweep --spec out --out out",
            1,
            "Forward a value only when it is new"
        )
        .contains("[1/")
    );
}
