//! Maelstrom's protocol: calls to services, and advice for nodes that write malformed messages.

use std::fs;

use bench_harness::edn;
use bench_harness::edn::Value;
use tempfile::TempDir;

use crate::common::scripts::write_python_node;
use crate::common::start_test_with_plots;
use crate::common::tool::{Tool, has};
use crate::common::{fixture_node, start, start_test, stdout};

fn results(folder: &TempDir) -> Value {
    let text = fs::read_to_string(folder.path().join("store/latest/results.edn")).expect("results");
    edn::parse(&text).expect("readable results")
}

/// Messages to services have the network's latency and count as messages between servers. Partitions do not
/// affect them.
#[test]
fn slow_services_answer_real_nodes_also_through_partitions() {
    if !has(Tool::Python) {
        return;
    }
    let polls = start_test(
        &fixture_node("polls_service.py"),
        &["--node-count", "1", "--time-limit", "4"],
    );
    let flags = [
        "--node-count",
        "3",
        "--time-limit",
        "6",
        "--nemesis",
        "partition",
        "--nemesis-interval",
        "1",
    ];
    let stores = start_test_with_plots(&fixture_node("kv_store.py"), &flags);

    let (output, folder) = polls.finish();
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
    let polled = results(&folder);
    let count = |path: &[&str]| polled.at(path).and_then(Value::as_int).expect("a count");
    assert!(count(&[":stats", ":ok-count"]) > 30, "{polled}");
    assert_eq!(
        count(&[":stats", ":count"]),
        count(&[":stats", ":ok-count"])
    );
    // Five polls per second, for 4 s of operations and 1 s of recovery. Each poll is two messages.
    let sent = count(&[":net", ":servers", ":send-count"]);
    assert!(
        (30..=60).contains(&sent) && count(&[":net", ":servers", ":recv-count"]) >= sent - 2,
        "{sent}"
    );

    let (output, folder) = stores.finish();
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
    let stored = results(&folder);
    assert_eq!(
        stored.at(&[":workload", ":lost-count"]),
        Some(&Value::Int(0)),
        "{stored}"
    );
    assert_eq!(
        stored.at(&[":stats", ":ok-count"]),
        stored.at(&[":stats", ":count"])
    );
    let history =
        fs::read_to_string(folder.path().join("store/latest/history.edn")).expect("a history");
    assert!(history.contains(":start-partition"));
    for plot in [
        "latency-raw.png",
        "latency-quantiles.png",
        "rate.png",
        "timeline.html",
    ] {
        assert!(
            folder.path().join("store/latest").join(plot).exists(),
            "{plot}"
        );
    }
}

/// An `echo` node with malformed output. Its argument selects the defect.
const STRANGE: &str = r#"
manner = sys.argv[1]
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    is_echo = body["type"] == "echo"
    if is_echo:
        answer["echo"] = "x" * 5000000 if manner == "huge" else body["echo"]
        answer["in_reply_to"] += 1000 if manner == "wrong-id" else 0
    if is_echo and manner == "logs":
        print("got an echo")
    text = json.dumps({"src": request["dest"], "dest": request["src"], "body": answer})
    if is_echo and manner == "half":
        text = text[:30]
    is_whole = manner != "no-newline-at-all" and not (is_echo and manner == "no-newline")
    if manner != "unflushed":
        print(text, end="\n" if is_whole else "", flush=True)
"#;

#[test]
fn slow_malformed_output_is_explained_with_the_fix() {
    if !has(Tool::Python) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let bin = place.path().join("strange");
    write_python_node(&bin, STRANGE);
    let bin = bin.display().to_string();
    let started = [
        (
            "no-newline-at-all",
            255,
            r#"it wrote a message without a newline at its end: {"src": "n0", "#,
        ),
        (
            "unflushed",
            255,
            "If not, does it flush its output after each message?",
        ),
        (
            "no-newline",
            1,
            r#"n0 wrote a message without a newline at its end: {"src": "n0", "#,
        ),
        ("half", 1, "The line ends before its message does."),
        ("logs", 1, "got an echo\nPrint only messages to STDOUT"),
        (
            "wrong-id",
            1,
            r#"a right answer to this echo has "in_reply_to": 1, the msg_id of the request"#,
        ),
        ("huge", 1, "… (5000000 bytes, hash "),
    ]
    .map(|(manner, status, said)| {
        let flags = "test -w echo --node-count 1 --rate 5 --time-limit 1 --seed 1 --bin";
        let flags: Vec<&str> = flags.split(' ').chain([&*bin, "--", manner]).collect();
        (manner, status, said, start(&flags))
    });
    for (manner, status, said, run) in started {
        let (output, folder) = run.finish();
        let shown = stdout(&output);
        assert!(
            shown.len() < 20_000,
            "{manner} fills the terminal with {} bytes",
            shown.len()
        );
        assert_eq!(output.status.code(), Some(status), "{manner}: {shown}");
        assert!(shown.contains(said), "{manner}: {shown}");
        for file in fs::read_dir(folder.path().join("store/current/"))
            .unwrap()
            .map(Result::unwrap)
        {
            let bytes = file.metadata().unwrap().len();
            assert!(
                bytes < 200_000,
                "{manner}: {} has {bytes} bytes",
                file.path().display()
            );
        }
    }
}
