//! Maelstrom's `net-journal`, in `check` and `sweep`. The expected figures are those of an independent decoder.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use bench_evidence::page::{RunPage, SentMessages};
use bench_evidence::store::net_journal::{self, JournalError};
use bench_evidence::store::recorded::RecordedRun;
use bench_evidence::{listing, routes};
use bench_harness::address::Address;
use bench_harness::checker::Validity;
use bench_harness::history::History;
use bench_harness::network::Loss;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::common::{Place, bench, cat, fixtures, program, stderr, stdout, tools};
use test_helpers::props;

fn recording(name: &str) -> PathBuf {
    fixtures().join("net-journal").join(name)
}

fn history(run: &Path) -> History {
    RecordedRun::read(run, None).unwrap().history
}

/// Copies a recording to `run` in a new place.
fn copied(name: &str) -> Place {
    let place = Place::new();
    for folder in ["", "net-journal"] {
        let target = place.path("run").join(folder);
        fs::create_dir_all(&target).unwrap();
        for file in listing::paths(&recording(name).join(folder))
            .iter()
            .filter(|path| path.is_file())
        {
            fs::copy(file, target.join(file.file_name().unwrap())).unwrap();
        }
    }
    place
}

fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn bodies_are_the_json_that_the_node_wrote() {
    let run = recording("odd-bodies");
    let mut history = history(&run);
    let journal = net_journal::read(&run, &mut history).unwrap();
    // The values stand behind big integers.
    let median = routes::follow(&history, &journal).unwrap().median;
    assert_eq!(
        (median.hops, median.waited_ms, median.network_ms),
        (2, 385, 100)
    );
    let text = &journal
        .messages()
        .iter()
        .max_by_key(|message| message.body.len())
        .unwrap()
        .body;
    let body: Value = serde_json::from_str(text).unwrap();
    assert_eq!(
        body["split"],
        format!("{}😀{}", "x".repeat(65533), "y".repeat(10))
    );
    assert_eq!(
        body["nested"],
        json!({"a": {"b": [{"c": null}, [], {}, [[true, false]]]}, "": "", "a/b": "slash"})
    );
    assert_eq!(body["with/slash"], "a key with a namespace");
    assert!(text.contains(&format!(
        ",-9223372036854775809,1{0},-1{0}]",
        "0".repeat(30)
    )));
}

#[test]
fn each_operation_has_its_request_and_each_loss_its_cause() {
    let run = recording("partition");
    let mut history = history(&run);
    let journal = net_journal::read(&run, &mut history).unwrap();
    let lost: Vec<Loss> = journal
        .messages()
        .iter()
        .filter_map(|message| Some(message.lost?.1))
        .collect();
    assert_eq!(lost, [Loss::Partition; 76]);
    for (invocation, completion) in history.operations() {
        // The origin of the history's clock is known to about a millisecond.
        let during = invocation.time - 1_000_000..completion.unwrap().time;
        let client = format!("c{}", invocation.process);
        let mut requests = journal
            .others()
            .iter()
            .filter(|it| matches!(it.src, Address::Client(_)));
        assert!(
            requests.any(|it| during.contains(&it.sent) && it.src.to_string() == client),
            "{invocation:?}"
        );
    }
}

#[test]
fn check_has_routes_and_a_page_with_the_messages() {
    let place = copied("partition");
    let output = bench(place.0.path(), "check run --page why.html");
    let said = on_one_line(&stderr(&output));
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(
        said.contains("takes 3 hops: it waits 420 ms in nodes, and 164 ms on the network."),
        "{said}"
    );
    assert!(
        said.contains("0, went n2 → n0 → n1 → n4: 6910 ms in nodes, and 164 ms"),
        "{said}"
    );
    let page = fs::read_to_string(place.path("why.html")).unwrap();
    assert!(
        page.contains("gossip_ok")
            && page.contains(r#""follow":["0"]"#)
            && !page.contains("node-logs/")
    );
}

#[test]
fn check_explains_a_lost_value_with_the_messages() {
    let place = copied("odd-bodies");
    let text = fs::read_to_string(place.path("run/history.edn")).unwrap();
    let forget = |line: &str| match line.contains(":process 2, :f :read") {
        true => line.replace("[0 ", "[") + "\n",
        false => format!("{line}\n"),
    };
    fs::write(
        place.path("run/history.edn"),
        text.lines().map(forget).collect::<String>(),
    )
    .unwrap();
    let said = on_one_line(&stderr(&bench(place.0.path(), "check run")));
    assert!(
        said.contains("n2 got the value 0 from n1, and did not keep it."),
        "{said}"
    );
}

#[test]
fn a_bad_journal_costs_one_line_and_an_interrupted_run_is_named() {
    let place = copied("odd-bodies");
    let (run, file) = (place.path("run"), place.path("run/net-journal/12.fressian"));
    let (whole, results) = (
        fs::read(&file).unwrap(),
        stdout(&bench(place.0.path(), "check run")),
    );
    let error = || net_journal::read(&run, &mut History::default()).unwrap_err();
    fs::File::create(&file).unwrap().set_len(1 << 30).unwrap();
    assert_eq!(error(), JournalError::TooLarge);
    let unknown = JournalError::Unknown("net-journal/12.fressian".to_owned());
    for (bytes, expected) in [
        (&b"text"[..], unknown),
        (b"", JournalError::Incomplete),
        (&whole[..99], JournalError::Incomplete),
    ] {
        fs::write(&file, bytes).unwrap();
        assert_eq!(error(), expected);
    }
    assert_eq!(
        net_journal::decode(&[b""], &mut History::default()).unwrap_err(),
        JournalError::Empty
    );

    let output = bench(place.0.path(), "check run");
    assert_eq!((output.status.code(), stdout(&output)), (Some(0), results));
    assert_eq!(
        stderr(&output).trim(),
        "Note: the messages are left out, since net-journal is incomplete.\n\n1.21 msgs/op, median 136 ms, max 407 ms"
    );
    ["history.edn", "results.edn"]
        .iter()
        .for_each(|name| fs::remove_file(run.join(name)).unwrap());
    let output = bench(place.0.path(), "check run");
    assert_eq!(output.status.code(), Some(254));
    assert!(
        stderr(&output).contains("was interrupted"),
        "{}",
        stderr(&output)
    );
}

#[test]
fn a_sweep_under_maelstrom_has_routes_and_lateness() {
    let place = copied("partition");
    let script = format!(
        "#!/bin/sh\n[ \"$2\" = --help ] && exec echo '  --nemesis FAULTS'\nmkdir store && cp -R '{}' store/latest\n",
        place.path("run").display()
    );
    program(&place.path("replay"), &script);
    let sweep = |flags: &str| {
        let args = format!(
            "sweep --engine maelstrom --maelstrom ./replay --node-count 7 --rate 20 --time-limit 15 --latency 50 \
             --batch-timeout 100 --runs 1 --keep none --force --out out -v {flags} --bin"
        );
        let args: Vec<&str> = args.split_whitespace().collect();
        let output = place
            .bench(&args)
            .arg(cat())
            .env("PATH", tools())
            .output()
            .unwrap();
        let measured = place.records().remove(0).measured;
        let lateness = (measured.late, measured.timer_p99.map(|p99| p99.as_micros()));
        (
            on_one_line(&stdout(&output)),
            fs::read_to_string(place.path("out/routes.csv")).unwrap(),
            lateness,
        )
    };
    let (said, routes, lateness) = sweep("");
    assert!(said.contains("3 hops"), "{said}");
    assert!(
        routes.contains(",3,420,164,3,6910,164,0,n2 n0 n1 n4,414,0,412,gossip_ok,"),
        "{routes}"
    );
    assert_eq!(lateness, (Some(false), Some(17_116)));
    assert_eq!(sweep("--latency-dist uniform").2, (None, None));

    fs::write(place.path("run/net-journal/12.fressian"), "").unwrap();
    let (said, _, lateness) = sweep("");
    assert!(
        said.contains("Values cannot be followed, since net-journal is incomplete."),
        "{said}"
    );
    assert_eq!(
        (lateness, place.records()[0].latencies().is_some()),
        ((None, None), true)
    );
}

/// The history and the files of the smaller recording.
static SMALL: LazyLock<(History, Vec<Vec<u8>>)> = LazyLock::new(|| {
    let run = recording("odd-bodies");
    let mut paths = listing::paths(&run.join("net-journal"));
    paths.sort();
    (
        history(&run),
        paths.iter().map(|path| fs::read(path).unwrap()).collect(),
    )
});

proptest! {
    #![proptest_config(props::config(48))]

    #[test]
    fn slow_a_damaged_journal_is_refused_or_analysed(
        file: prop::sample::Index,
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..3),
        cut in prop::option::weighted(0.2, any::<prop::sample::Index>()),
    ) {
        let (mut history, mut files) = SMALL.clone();
        // The damaged file comes first, so that most cases end early.
        let index = file.index(files.len());
        files.swap(0, index);
        let damaged = &mut files[0];
        for (at, byte) in edits {
            *at.get_mut(damaged) = byte;
        }
        damaged.truncate(cut.map_or(usize::MAX, |cut| cut.index(damaged.len())));
        let files: Vec<&[u8]> = files.iter().map(Vec::as_slice).collect();
        if let Ok(journal) = net_journal::decode(&files, &mut history) {
            let _ = routes::follow(&history, &journal);
            let (history, sent) = (&history, Some(&SentMessages::of(&history, &journal)));
            RunPage { title: "", validity: Validity::Valid, history, stories: &[], sent, problems: "" }.html();
        }
    }
}
