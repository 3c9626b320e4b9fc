//! Explanations of the anomalies in the invalid recorded runs of Maelstrom.

use std::fs;
use std::path::Path;

use bench_evidence::explain;
use bench_evidence::page::RunPage;
use bench_harness::checker::Validity;
use bench_harness::history;
use bench_harness::settings::{Settings, WorkloadKind};

use crate::common;

/// Each recorded run, named after its node's defect, and the start of its explanation.
const FAULTS: &[(&str, &str)] = &[
    (
        "fail-empty",
        "Lost value: client 0's node acknowledged 0, but at the end client 0's node, client 1's node",
    ),
    ("fail-lost", "Lost value: client 2's node acknowledged 1,"),
    (
        "fail-somelost",
        "Lost value: client 0's node acknowledged 0,",
    ),
    (
        "partition",
        "Lost value: client 3's node acknowledged 0, but at the end client 1's node lacked it.",
    ),
    (
        "echo/changed",
        "Changed text: client 3's node was sent \"Please echo 79\" and answered \"PLEASE ECHO 79\".",
    ),
    (
        "unique-ids/random",
        "Id given out twice: client 2's node and client 0's node both issued 45.",
    ),
    ("g-set/empty", "Lost value: client 0's node acknowledged 0,"),
    ("g-set/lost", "Lost value: client 2's node acknowledged 0,"),
    (
        "pn-counter/apart",
        "Wrong sum: at the end client 0's node read -32, but the acknowledged additions make -52.",
    ),
    ("pn-counter/lost", "Wrong sum:"),
    ("kafka/aborted", "Refused message delivered:"),
    ("kafka/backwards", "Messages in the wrong order:"),
    ("kafka/early", "Message from the future:"),
    (
        "kafka/gap",
        "Skipped message: client 4 polled 1 and then 3 from log \"1\", but not 2 between them.",
    ),
    ("kafka/invented", "Message from nowhere:"),
    ("kafka/lost", "Lost message:"),
    ("kafka/repeated", "Message returned again:"),
    ("kafka/rewind", "Log read backwards:"),
    (
        "kafka/same-offset",
        "Two messages at one offset: log \"1\" has 1 and 2 at offset 0.",
    ),
    ("kafka/twice", "One message at two offsets:"),
    ("kafka/unseen", "Message never delivered:"),
    (
        "lin-kv/invented",
        "Value from nowhere: client 0's node read 7 from key 0, although key 0 can never have held 7.",
    ),
    (
        "lin-kv/stale",
        "Old value: client 0's node read 1 from key 0, although another value had replaced 1.",
    ),
    (
        "lin-kv/unchecked",
        "Unchecked compare-and-set: client 1's node changed key 0 from 2 to 1, although it did not hold 2.",
    ),
    (
        "txn-list-append/aborted",
        "Aborted read: T2 read element 6 of key 3,",
    ),
    ("txn-list-append/apart", "Vanished append:"),
    (
        "txn-list-append/committed",
        "Transaction contradicts itself:",
    ),
    ("txn-list-append/future-read", "Read of a later write:"),
    ("txn-list-append/intermediate", "Intermediate read:"),
    (
        "txn-list-append/internal",
        "Transaction contradicts itself:",
    ),
    (
        "txn-list-append/late",
        "Late effect: T1 appended 5 after T4 appended 10 to 5, although T1 had ended before T4 began.",
    ),
    ("txn-list-append/overwrite", "Vanished append:"),
    ("txn-list-append/snapshot", "Write skew:"),
    (
        "txn-list-append/stale",
        "Old data: client 5's node answered T2 without what T1 had written,",
    ),
    (
        "txn-list-append/uncommitted",
        "Transaction contradicts itself:",
    ),
    ("txn-rw-register/circular", "Circular reads:"),
    ("txn-rw-register/future", "Read of a later write:"),
    ("txn-rw-register/overwrite", "Lost update:"),
    ("txn-rw-register/snapshot", "Write skew:"),
];

#[test]
fn each_anomaly_is_explained_with_the_operations_that_prove_it() {
    for &(run, expected) in FAULTS {
        let (told, page) = explained(&common::recorded().join(run));
        assert!(
            told.replace('\n', " ").starts_with(expected),
            "{run}: {told}"
        );
        let lines: Vec<&str> = told.lines().collect();
        assert!((3..=15).contains(&lines.len()), "{run}: {told}");
        assert!(
            lines
                .iter()
                .all(|line| line.chars().count() <= 80 && !line.contains('{')),
            "{run}: {told}"
        );
        assert!(
            lines.iter().any(|line| line.contains(" s  client ")),
            "{run}: {told}"
        );
        assert!(
            page.contains("Messages over time") && page.contains("<table"),
            "{run}"
        );
    }
}

#[test]
fn the_manual_has_a_row_for_each_anomaly() {
    let documented = include_str!("../../../docs/anomalies.md");
    for (run, expected) in FAULTS {
        let name = expected.split(':').next().unwrap_or_default();
        assert!(
            documented
                .lines()
                .any(|line| line.starts_with('|') && line.contains(name)),
            "{run}: {name}"
        );
    }
    let words = include_str!("../../../crates/bench-harness/data/anomaly-texts.txt");
    for headline in words.split("\n\n").filter_map(|words| words.lines().nth(1)) {
        let name = headline.split(':').next().unwrap_or_default();
        assert!(documented.contains(name), "{name}");
    }
}

/// Checks a run with Maelstrom's default settings, and returns its explanation as text and as HTML.
fn explained(run: &Path) -> (String, String) {
    let text = fs::read_to_string(run.join("history.edn")).expect("a history");
    let folder = run
        .parent()
        .and_then(Path::file_name)
        .expect("a folder")
        .to_string_lossy()
        .into_owned();
    let history = match folder.parse::<WorkloadKind>() {
        Ok(workload) => history::file::read_edn_of(&text, workload),
        Err(_) => history::file::read_edn(&text),
    };
    let history = history.expect("a readable history");
    let workload = bench_harness::verdict::check(&history, &Settings::default()).workload;
    assert_ne!(workload.validity, Validity::Valid, "{}", run.display());
    let page = RunPage {
        title: "a run",
        validity: workload.validity,
        history: &history,
        stories: &workload.stories,
        sent: None,
        problems: "",
    };
    (
        explain::text(&history, &workload.stories, None),
        page.html(),
    )
}

/// Maelstrom writes no explanation, so the sweep derives one from the history.
#[test]
fn failed_runs_of_maelstrom_in_a_sweep_are_explained() {
    let place = common::Place::new();
    let sweep = [
        "-w",
        "kafka",
        "--concurrency",
        "10",
        "--batch-timeout",
        "50",
        "--runs",
        "1",
    ];
    let output = place
        .sweep(&sweep)
        .env("FAKE_50", "kafka/same-offset")
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", common::stderr(&output));
    let fault = "Two messages at one offset: log \"1\" has 1 and 2 at offset 0.";
    let reason = &place.records()[0].measured.reason;
    assert_eq!(*reason, format!(":workload is invalid; {fault}"));
    let page = "runs/cat-50ms-r1/store/latest/explanation.html";
    let read = |name: &str| fs::read_to_string(place.path("out").join(name)).unwrap();
    assert!(read(page).contains("Two messages at one offset"));
    assert!(read("report.html").contains(&format!("<a href=\"./{page}\">cat 50 ms #1</a>")));
    assert!(read("summary.md").contains(&format!("- [cat 50 ms \\#1](./{page}): invalid:")));
}
