//! `import` into a folder that is in use, and files that only look like input.

use std::fs;

use crate::common::{Place, copy_folder, fixtures, recorded, records, stderr, stdout};

const FIGURES: &str = ":servers {:msg-count 9000, :msgs-per-op 1.5},\n\
                       :stable-latencies {0 0, 0.5 950, 0.95 1700, 0.99 1700, 1 1700},\n";

/// Runs a command, checks its exit status, and returns what it has printed, on one line.
#[track_caller]
fn said(place: &Place, line: &str, status: i32) -> String {
    let output = place
        .bench(&line.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    let said = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(status), "{line}: {said}");
    said.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn place_with_runs() -> Place {
    let place = Place::new();
    for (name, run) in [
        ("a", "article-T100"),
        ("b", "article-T200"),
        ("lossy", "fail-lost"),
    ] {
        let results = recorded().join(run).join("results.edn");
        fs::copy(results, place.path(&format!("{name}.edn"))).unwrap();
    }
    place
}

#[test]
fn slow_a_corrected_import_keeps_its_name_and_the_earlier_one() {
    let place = place_with_runs();
    said(
        &place,
        "import a.edn b.edn --batch-timeout 200,100 --name hand",
        0,
    );
    let first = records(&place.path("results/hand"));
    fs::write(place.path("results/hand/notes.txt"), "mine").unwrap();

    let text = said(
        &place,
        "import a.edn b.edn lossy.edn --batch-timeout 100,200,300 --name hand",
        0,
    );
    assert!(
        text.contains("The earlier import is now results/hand.v1"),
        "{text}"
    );
    assert_eq!(records(&place.path("results/hand")).len(), 3);
    assert_eq!(records(&place.path("results/hand.v1")), first);
    assert!(place.path("results/hand/notes.txt").exists());

    assert!(
        text.contains("`bench-cli plot results/hand -v` shows details"),
        "{text}"
    );
    said(&place, "plot results/hand -v -o a.svg", 0);

    // A command that fails leaves the folder as it is.
    said(&place, "import a.edn --batch-timeout 1,2 --name hand", 2);
    assert_eq!(records(&place.path("results/hand")).len(), 3);
}

#[test]
fn only_an_import_that_the_user_has_named_is_replaced() {
    let place = place_with_runs();
    let import = "import a.edn b.edn --batch-timeout 100,200";
    said(&place, import, 0);
    assert!(said(&place, import, 2).contains("--out results/imported replaces that import"));

    // The first release wrote only `sweep.csv`.
    let measured = fixtures().join("sweeps/45-columns");
    copy_folder(&measured, &place.path("whole"));
    fs::create_dir(place.path("bare")).unwrap();
    fs::copy(measured.join("sweep.csv"), place.path("bare/sweep.csv")).unwrap();
    for folder in ["whole", "bare"] {
        let text = said(&place, &format!("{import} --out {folder}"), 2);
        assert!(text.contains("exists already, and is no import"), "{text}");
    }
}

#[test]
fn a_verdict_in_another_block_is_no_pass_but_may_be_a_failure() {
    let block = |text: &str| format!("```\n{text}\n```\n\n");
    let figures = block(FIGURES);
    let failure = block("Analysis invalid!");
    let pass = block("Everything looks good!");

    for (note, is_kept, warning) in [
        (format!("{figures}{pass}"), true, "since the one at line"),
        (
            format!("{figures}{failure}"),
            false,
            "since the failure at line",
        ),
        (
            format!("{figures}{pass}{failure}"),
            false,
            "since the failure at line",
        ),
        (
            format!("{failure}{figures}"),
            false,
            "since the failure at line",
        ),
    ] {
        let place = Place::new();
        fs::write(place.path("note.md"), &note).unwrap();
        let text = said(
            &place,
            "import note.md --batch-timeout 800 --out out",
            i32::from(!is_kept),
        );

        assert!(text.contains(warning), "{text}");
        assert!(
            !is_kept || place.records()[0].has_unknown_verdict(),
            "{note}"
        );
    }
}

#[test]
fn a_crash_has_its_cause_in_both_layouts_of_a_saved_log() {
    let entries = [
        (
            "n0 stdout",
            "maelstrom.process",
            "Error!\nclojure.lang.ExceptionInfo: Node n0 printed a line to STDOUT \
          which was not well-formed JSON:\nbatching every 100ms\n\tat a.b",
        ),
        ("jepsen node n0", "maelstrom.db", "Tearing down n0"),
        (
            "jepsen test runner",
            "jepsen.core",
            "Test crashed!\nclojure.lang.ExceptionInfo: Expected node n0 to \
          respond to an init message, but node did not respond.",
        ),
    ];
    let time = "2027-01-03 10:00:02,030";
    let in_file = entries.map(|(thread, logger, text)| {
        format!("{time}{{GMT}}\tWARN\t[{thread}] {logger}: {text}\n")
    });
    let on_terminal =
        entries.map(|(thread, logger, text)| format!("WARN [{time}] {thread} - {logger} {text}\n"));

    for log in [in_file, on_terminal] {
        let place = Place::new();
        fs::write(place.path("100.log"), log.concat()).unwrap();
        said(&place, "import 100.log --batch-timeout 100 --out out", 0);

        let reason = &place.records()[0].measured.reason;
        assert!(
            reason.contains("batching every 100ms") && !reason.contains("stderr"),
            "{reason}"
        );
    }
}

#[test]
fn a_sweeps_own_reports_are_refused_with_its_folder() {
    let place = Place::new();
    copy_folder(&fixtures().join("sweeps/45-columns"), &place.path("grid"));
    fs::write(
        place.path("grid/sweep.json"),
        "[\n{\"batch_timeout_ms\": 100,\n\"stable_p50_ms\": 5}]",
    )
    .unwrap();
    fs::write(
        place.path("grid/report.html"),
        "<!doctype html>\n:servers {",
    )
    .unwrap();

    for command in [
        "plot grid/sweep.json",
        "plot grid/report.html",
        "compare grid grid/sweep.json",
    ] {
        let text = said(&place, command, 1);
        assert!(text.contains("name its sweep's folder: grid"), "{text}");
    }
}

#[test]
fn slow_a_line_that_is_too_long_for_a_row_is_named() {
    let place = Place::new();
    fs::write(place.path("one.csv"), "timeout,1,".repeat(200_000)).unwrap();
    let text = said(&place, "plot one.csv", 1);
    assert!(
        text.contains("line 1 (2000000 bytes, too long for a row)"),
        "{text}"
    );
}
