//! `run.html` in Chromium: clicking, searching and playback.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use bench_evidence::page::{Highlights, RunPage, SentMessages};
use bench_evidence::store::journal::Journal;
use bench_evidence::store::verdict::{StoredOutcome, StoredVerdict};
use bench_harness::address::{Address, NodeId};
use bench_harness::checker::Validity;
use bench_harness::history::History;
use bench_harness::settings::WorkloadKind;
use node::Time;
use serde_json::{Value as Json, json};

use crate::common::browser::{chromium, opened_with};
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, example_node, fixtures, program, stderr, stdout};

/// Opens a page 1,000 pixels wide and runs `deeds`, the body of an async JavaScript function. Returns the
/// object `seen` that it fills, or `None` without Chromium.
pub(super) fn used(page: &Path, deeds: &str) -> Option<Json> {
    let chromium = chromium()?;
    let text = fs::read_to_string(page).unwrap();
    let script = format!(
        "<script>(async () => {{ const seen = {{}}; {HELP} {deeds}\n\
         document.body.dataset.seen = JSON.stringify(seen); }})();</script></body>"
    );
    let (start, end) = text.rsplit_once("</body>").unwrap();
    let copy = page.with_file_name("used.html");
    fs::write(&copy, format!("{start}{script}{end}")).unwrap();
    // With virtual time, timers expire without waiting.
    let more = ["--window-size=1000,900", "--virtual-time-budget=20000"];
    let (document, console) = opened_with(&chromium, &format!("file://{}", copy.display()), &more);
    assert_eq!(console, Vec::<String>::new());
    let seen = document
        .split("data-seen=\"")
        .nth(1)
        .expect("the script has ended")
        .split('"')
        .next()
        .unwrap();
    let seen = seen
        .replace("&quot;", "\"")
        .replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&amp;", "&");
    Some(serde_json::from_str(&seen).unwrap())
}

const HELP: &str = r##"
const wait = (ms) => new Promise((done) => setTimeout(done, ms));
// Under virtual time, Chromium rarely draws a frame.
window.requestAnimationFrame = (frame) => setTimeout(frame, 16);
const until = async (is) => { for (let n = 0; n < 100 && !is(); n++) await wait(50); return is(); };
await until(() => "ready" in document.documentElement.dataset);
isDue = false;
refresh();
const press = (key) => document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
const type = (text) => { $("follow").value = text; $("follow").dispatchEvent(new Event("change")); };
const point = (name, x, y) => {
  const box = $("view").getBoundingClientRect();
  $("view").dispatchEvent(new MouseEvent(name, { clientX: box.left + x, clientY: box.top + y, bubbles: true }));
};
const visible = () => { const all = []; between(timeAt(HEAD), timeAt($("scroll").clientHeight), (i) => all.push(i)); return all; };
const text = (id) => $(id).textContent;
await until(() => text("clock") !== "");
"##;

/// Clicks each row of the proof, and returns to the start of the followed value to step through its messages.
const ROWS_AND_KEYS: &str = r##"
seen.followed = $("follow").value;
seen.header = document.querySelector("header").textContent;
const link = () => `${lanes[messages.from[state.chosen]].name} → ${lanes[messages.to[state.chosen]].name}`;
seen.rows = [...document.querySelectorAll("tr[data-at]")].filter((row) => row.cells[2].textContent !== "fault").map((row) => {
  row.click();
  const [who, what] = [row.cells[2].textContent, row.cells[3].textContent];
  const hasBody = !what.startsWith("{") || texts[state.chosen].startsWith(what.replace("…", ""));
  // A client that has timed out gets a new number in the history, but keeps its lane.
  const isClient = (number) => link().startsWith(`client ${number % lanes.filter((lane) => lane.kind === "client").length} `);
  return hasBody && link().endsWith(who.split(" → ")[1] ?? "") && (link() === who || isClient(who.split(" ")[1]));
});

moveTo(data.end);
type(seen.followed);
seen.moved = state.now === sent[state.about.indexOf(1)];
choose(state.about.indexOf(1));
const reached = new Set([state.chosen]);
const wanted = state.about.reduce((sum, is) => sum + is, 0);
for (let n = 0; n < 2 * wanted; n++) {
  press("ArrowRight");
  reached.add(state.chosen);
}
seen.reached = reached.size === wanted;

location.hash = "#2";
seen.address = await until(() => $("follow").value === "2");
"##;

fn assert_rows_and_keys_work(seen: &Json) {
    let rows = seen["rows"].as_array().unwrap();
    assert!(
        rows.len() > 1 && rows.iter().all(|row| row == true),
        "{seen}"
    );
    for name in ["moved", "reached", "address"] {
        assert_eq!(seen[name], true, "{name}: {seen}");
    }
}

#[test]
fn slow_the_page_opens_on_a_loss_that_maelstroms_checker_accepts() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let node = fixtures().join("nodes/rare/forgets.py");
    let flags = [
        "test",
        "--challenge",
        "3c",
        "--seed",
        "3",
        "--node-env",
        "DROP=7",
        "--bin",
    ];
    let output = place.bench(&flags).arg(node).output().unwrap();
    assert!(
        stdout(&output).contains("Maelstrom would have accepted"),
        "{output:?}"
    );

    let Some(seen) = used(&place.path("store/latest/run.html"), ROWS_AND_KEYS) else {
        return;
    };
    assert_eq!(seen["followed"], "7");
    assert!(
        seen["header"].as_str().unwrap().contains("the value 7"),
        "{seen}"
    );
    assert_rows_and_keys_work(&seen);
}

/// Runs `test` with `flags` on the example `batching.py` after some `edits`, and returns the screen.
fn test_edited_example(place: &Place, edits: &[(&str, &str)], flags: &str) -> String {
    let mut node = fs::read_to_string(example_node("batching.py")).unwrap();
    for (from, to) in edits {
        assert!(node.contains(from), "{from}");
        node = node.replace(from, to);
    }
    program(&place.path("node.py"), &node);
    let output = bench(
        &place.path(""),
        &format!("{flags} --bin ./node.py --time-limit 6"),
    );
    stdout(&output) + &stderr(&output)
}

const SENDS: &str = "self.send_batch(other, self.pending)";
const STORES: &str = r#"fromkeys(body["values"])"#;
const ACCEPTS: &str = r#"self.accept(body["message"])"#;

#[test]
fn slow_a_row_selects_its_own_message_among_several_of_one_instant() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let edits = [
        (SENDS, "[self.send_batch(other, [v]) for v in self.pending]"),
        (
            STORES,
            r#"fromkeys(v for v in body["values"] if v != 9 or self.id != "n3")"#,
        ),
    ];
    test_edited_example(&place, &edits, "test --challenge 3b --seed 1");

    let deeds = format!("seen.opened = texts[state.chosen]; {ROWS_AND_KEYS}");
    let Some(seen) = used(&place.path("store/latest/run.html"), &deeds) else {
        return;
    };
    assert!(seen["opened"].as_str().unwrap().contains("[9]"), "{seen}");
    assert_rows_and_keys_work(&seen);
}

#[test]
fn slow_the_page_opens_on_a_failure_that_is_no_anomaly() {
    if !has(Tool::Python) {
        return;
    }
    let refuses = r#"return self.reply(message, {"type": "error", "code": 11, "text": "no"})"#;
    let races = r#"print("WARNING: DATA RACE", file=sys.stderr, flush=True)"#;
    for (bug, shown) in [(refuses, r#""message":15"#), (races, "DATA RACE")] {
        let place = Place::new();
        let edit = format!("if 15 <= body['message'] <= 18: {bug}\n            {ACCEPTS}");
        let screen =
            test_edited_example(&place, &[(ACCEPTS, &edit)], "test --challenge 3b --seed 1");
        assert!(screen.contains("3b: failed"), "{screen}");

        let deeds = r#"seen.shown = text("found") + text("message") + text("logs");"#;
        let Some(seen) = used(&place.path("store/latest/run.html"), deeds) else {
            return;
        };
        let seen = seen["shown"].as_str().unwrap();
        assert!(seen.contains(shown) && !seen.contains("slowest"), "{seen}");
    }
}

#[test]
fn slow_the_cause_names_the_only_node_that_omits_a_value_and_the_search_skips_counters_in_tuples() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let edits = [
        (
            SENDS,
            r#"self.send_batch(other, [v for v in self.pending if (self.id, v, other) != ("n3", 7, "n2")])"#,
        ),
        (
            r#""values": values}"#,
            r#""values": [[self.next_id // 4, v] for v in values]}"#,
        ),
        (STORES, r#"fromkeys(v for _, v in body["values"])"#),
    ];
    let screen = test_edited_example(&place, &edits, "test --challenge 3b --seed 2");
    assert!(
        screen.contains("n3 never sent the value 7 to n2"),
        "{screen}"
    );

    let Some(seen) = used(
        &place.path("store/latest/run.html"),
        r#"seen.found = text("found");"#,
    ) else {
        return;
    };
    assert!(
        seen["found"]
            .as_str()
            .unwrap()
            .ends_with("n2 never received 7"),
        "{seen}"
    );
}

#[test]
fn slow_the_page_of_a_run_that_fails_only_a_sweep_does_not_say_that_it_passed() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let kind = r#"kind = body["type"]"#;
    let edit = format!(
        "{kind}\n        if self.id == 'n1' and len(self.values) > 12 and kind == 'read': return"
    );
    let sweep = "sweep --engine simulated --node-count 3 --rate 20 --batch-timeout 100 --runs 1 --seed 1 --out out";
    test_edited_example(&place, &[(kind, &edit)], sweep);

    let log = place.path("out").join(&place.records()[0].measured.log);
    let page = fs::read_to_string(log.with_file_name("store/latest/run.html")).unwrap();
    assert!(page.contains("<h1>Run failed: Node stuck: n1"));
    assert!(!page.contains("Test passed"));
    let verdict = StoredVerdict::read(&log.with_file_name("store/latest"));
    assert_eq!(verdict.outcome, StoredOutcome::Failed, "{verdict:?}");
}

/// Each batch has a number, which soon equals a value that it does not carry.
#[test]
fn slow_the_search_skips_the_counters_of_a_node_whatever_their_names() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let node = fs::read_to_string(fixtures().join("nodes/source/batches.py"))
        .unwrap()
        .replace(
            "from tuning import RESEND_AFTER, WINDOW",
            "RESEND_AFTER, WINDOW = 2.0, 0.2",
        )
        .replace(
            r#""values": values"#,
            r#""message": self.last_id, "seq": values"#,
        )
        .replace(r#"body["values"]"#, r#"body["seq"]"#);
    program(&place.path("node.py"), &node);
    let test = "test -w broadcast --bin node.py --node-count 3 --rate 20 --time-limit 3 --seed 1";
    let output = place
        .bench(&Vec::from_iter(test.split(' ')))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let deeds = r#"
        type("5");
        const found = [...texts.keys()].filter((i) => state.about[i]).map((i) => JSON.parse(texts[i]));
        const batches = found.filter((body) => body.type === "batch");
        seen.batches = batches.map((body) => body.seq.includes(5));
        seen.requests = found.filter((body) => body.type === "broadcast").length;
        seen.has_namesake = texts.map((body) => JSON.parse(body)).some((body) => body.seq && body.message === 5);
        "#;
    let Some(seen) = used(&place.path("store/latest/run.html"), deeds) else {
        return;
    };
    assert_eq!(
        seen,
        json!({"batches": [true, true], "requests": 1, "has_namesake": true})
    );
}

#[test]
fn slow_the_page_of_a_run_of_maelstrom_opens_on_its_loss() {
    let place = Place::new();
    let run = fixtures().join("maelstrom/fail-lost");
    let output = place
        .bench(&["check", "--page", "run.html"])
        .arg(run)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");

    let Some(seen) = used(&place.path("run.html"), ROWS_AND_KEYS) else {
        return;
    };
    assert!(
        seen["header"].as_str().unwrap().starts_with("Lost value"),
        "{seen}"
    );
    assert_ne!(seen["followed"], "");
    assert_rows_and_keys_work(&seen);
}

#[test]
fn slow_a_run_can_be_explored_by_clicks_search_and_playback() {
    let place = Place::new();
    let run = [
        "simulate",
        "--node-count",
        "5",
        "--rate",
        "10",
        "--time-limit",
        "5s",
        "--seed",
        "1",
        "--no-log",
    ];
    let faults = [
        "--nemesis",
        "partition,kill",
        "--nemesis-interval",
        "1s",
        "--loss",
        "0.1",
        "--out",
        ".",
    ];
    let output = place.bench(&[&run[..], &faults].concat()).output().unwrap();
    assert_eq!(
        output.status.code(),
        Some(1),
        "a node that forgets loses values: {output:?}"
    );
    let Some(seen) = used(
        &place.path("run.html"),
        r##"
        seen.title = document.querySelector("h1").textContent;
        seen.followed = $("follow").value;
        const pixels = $("view").getContext("2d").getImageData(0, 0, $("view").width, $("view").height).data;
        seen.colours = new Set(new Uint32Array(pixels.buffer)).size;
        seen.wider = document.documentElement.scrollWidth > innerWidth;
        seen.marked = state.chosen === data.decisive && visible().includes(state.chosen);
        seen.areas = [...new Set(data.areas.map((area) => area.kind))].sort();

        const shown = visible().filter((i) => state.about[i]);
        const middle = along(line(shown[0]), 0.5);
        point("pointermove", ...middle);
        seen.hovered = state.hovered >= 0;
        point("click", ...middle);
        seen.message = text("message");

        // A request and its reply do not overlap, even without latency.
        press("Escape");
        const isAnswered = (i, j) => messages.from[j] === messages.to[i] && messages.to[j] === messages.from[i]
          && [ended[i], sent[j], ended[j]].every((time) => Math.abs(realTime(time) - realTime(sent[i])) < 1000);
        const pair = visible().flatMap((i) => visible().map((j) => [i, j])).find((pair) => isAnswered(...pair));
        seen.apart = pair.every((i) => {
          point("pointermove", ...along(line(i), 0.5));
          return state.hovered === i;
        });

        type("0");
        seen.found = text("found");
        seen.hash = location.hash;
        const now = state.now;
        for (let n = 0; n < 20 && state.now === now; n++) press("ArrowRight");
        const later = state.now;
        press("ArrowLeft");
        press("ArrowLeft");
        seen.steps = later > now && state.now < later;

        const row = document.querySelector("tr[data-at]");
        row.click();
        seen.row = state.now === position(Number(row.dataset.at)) && y(state.now) > 0 && y(state.now) < $("view").clientHeight;

        press(" ");
        const begin = state.now;
        seen.played = await until(() => state.now > begin) && state.playing;
        press(" ");
        const end = state.now;
        seen.stopped = await until(() => text("clock") === seconds(end)) && !state.playing && state.now === end;

        const scale = state.scale;
        press("+");
        seen.zoomed = state.scale > scale;
        press("Escape");
        seen.all = state.about === null && text("found") === "";

        seen.answers = [...$("answers").rows].map((row) => row.cells[0].textContent);
        "##,
    ) else {
        return;
    };
    assert!(
        seen["title"].as_str().unwrap().starts_with("Lost value: "),
        "{seen}"
    );
    assert!(
        seen["colours"].as_u64().unwrap() > 20 && !seen["followed"].as_str().unwrap().is_empty(),
        "{seen}"
    );
    assert_eq!(seen["areas"], json!(["cut off", "killed"]));
    assert!(seen["message"].as_str().unwrap().contains(" → "), "{seen}");
    assert!(
        seen["found"].as_str().unwrap().contains(" messages") && seen["hash"] == "#0",
        "{seen}"
    );
    assert_eq!(seen["answers"], json!(["n0", "n1", "n2", "n3", "n4"]));
    for name in [
        "marked", "hovered", "apart", "steps", "played", "stopped", "zoomed", "all", "row",
    ] {
        assert_eq!(seen[name], true, "{name}: {seen}");
    }
    assert_eq!(seen["wider"], false);
}

/// Like the smallest run of a search, this one has few messages, and its first request is at time 0.
#[cfg(simulated)]
#[test]
fn slow_a_small_run_is_shown_whole() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let node = fixtures()
        .join("nodes/workloads/relay.py")
        .display()
        .to_string();
    let run = [
        "test",
        "-w",
        "echo",
        "--node-count",
        "2",
        "--bin",
        &node,
        "--max-operations",
        "3",
        "--rate",
        "20",
    ];
    let output = place
        .bench(&[&run[..], &["--time-limit", "1", "--seed", "1"]].concat())
        .output()
        .unwrap();
    assert!(place.path("store/latest/run.html").exists(), "{output:?}");
    let Some(seen) = used(
        &place.path("store/latest/run.html"),
        r#"
        seen.followed = $("follow").value;
        const isRequest = (i) => lanes[messages.from[i]].kind === "client" && realTime(sent[i]) < 5e6;
        const requests = [...texts.keys()].filter(isRequest);
        seen.requests = requests.length;
        seen.first = realTime(sent[requests[0]]);
        seen.rows = new Set(sent).size === count;
        seen.in_view = requests.every((i) => y(sent[i]) > HEAD && y(ended[i]) < $("view").clientHeight);
        "#,
    ) else {
        return;
    };
    assert_eq!(
        seen,
        json!({"followed": "", "requests": 3, "first": 0, "rows": true, "in_view": true})
    );
}

#[test]
fn a_large_run_has_a_small_page_and_a_diagram() {
    let mut journal = Journal::default();
    for at in 1..2000 {
        let body = format!(r#"{{"n":{at},"text":"{}"}}"#, "x".repeat(10_000));
        let link = (Address::Node(NodeId(0)), Address::Node(NodeId(1)));
        journal.deliver(
            link,
            (Time::from_nanos(at), Time::from_nanos(at)),
            body.into(),
            None,
        );
    }
    let mut history = History::new(WorkloadKind::Echo);
    history.set_nodes(&["n0".to_owned(), "n1".to_owned()], 1);
    let sent = Some(&SentMessages::of(&history, &journal));
    let page = RunPage {
        title: "",
        validity: Validity::Valid,
        history: &history,
        stories: &[],
        sent,
        problems: "",
    };
    let files =
        std::collections::BTreeMap::from_iter(page.files(page.verdict(), Highlights::default()));
    assert!(files["run.html"].len() < 500_000);
    assert!(files["messages.svg"].contains("60 of 1999 messages"));
    assert!(!files.contains_key("explanation.html"));
    assert!(files.contains_key("timeline.html"));
}

/// A node's output must not be able to inject HTML or scripts into the page.
#[test]
fn slow_messages_and_names_of_nodes_are_escaped() {
    let place = Place::new();
    // With these, the page compresses the bodies.
    let long = |digit: &str| format!(r#"{{"type":"é<{}"}}"#, digit.repeat(19_000));
    let long = ["1", "2", "3", "4"].map(long);
    let bodies = [
        r#"{"type":"</script><script>document.title='gone'</script>","é":"<!--<script>"}"#,
        r#"{"type":"</script><script>document.title='gone'</script>","é":"\u0000\u2028<&amp;"}"#,
        "{\"type\":\r \"\u{2028}𝄞x\"}",
        "{\"type\":\r \"\u{2028}𝄢y\"}",
        &long[0],
        &long[1],
        &long[2],
        &long[3],
    ];
    let mut journal = Journal::default();
    for (body, at) in bodies.into_iter().zip(1..) {
        let way = (Address::Node(NodeId(0)), Address::Node(NodeId(1)));
        journal.deliver(
            way,
            (Time::from_nanos(at * 1000), Time::from_nanos(at * 2000)),
            Arc::from(body),
            None,
        );
    }
    let mut history = History::new(WorkloadKind::Echo);
    history.set_nodes(&["<b>n0</b></script>".to_owned(), "n1".to_owned()], 1);
    let page = RunPage {
        title: "</title><script>",
        validity: Validity::Valid,
        history: &history,
        stories: &[],
        sent: Some(&SentMessages::of(&history, &journal)),
        problems: "<script>",
    };
    for (name, content) in page.files(page.verdict(), Highlights::default()) {
        fs::write(place.path(name), content).unwrap();
    }
    let deeds = "choose(0); seen.texts = texts; seen.title = document.title; seen.names = \
                 lanes.map((lane) => lane.name); seen.message = document.querySelector('#message pre').textContent;";
    let Some(seen) = used(&place.path("run.html"), deeds) else {
        return;
    };
    assert_eq!(
        seen["texts"],
        json!(bodies.map(|body| body.replace('\r', " ")))
    );
    assert_eq!(seen["title"], "</title><script>");
    assert_eq!(seen["names"], json!(["<b>n0</b></script>", "n1"]));
    assert_eq!(seen["message"], bodies[0]);
}
