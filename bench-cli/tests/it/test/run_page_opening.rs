//! What `run.html` shows first of a failed run, in each workload.

use std::fs;

use serde_json::Value as Json;

use super::run_page::used;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, example_node, fixture_node, program, stdout};

/// Notes the selected operation, and the messages that the arrow keys reach.
const OPENING: &str = r##"
seen.heading = document.querySelector("h1").textContent;
seen.followed = $("follow").value;
seen.in_view = visible().includes(state.chosen);
seen.panel = [...document.querySelectorAll("#message pre")].map((body) => JSON.parse(body.textContent));
const row = document.querySelector(`tr[data-message="${state.chosen}"]`);
seen.row = row && [...row.cells].slice(3).map((cell) => cell.textContent).join(" | ");
seen.marked = (highlighted ?? []).map((i) => JSON.parse(texts[i]));

const reply = data.replies[state.chosen];
for (let n = 0; n < 400 && state.chosen !== reply; n++) press("ArrowRight");
seen.reaches_reply = state.chosen === reply;
"##;

/// Runs `test` with `flags` on a node that must fail, and then `deeds` on its page.
fn on_page(place: &Place, flags: &str, deeds: &str) -> Option<Json> {
    if !has(Tool::Python) {
        return None;
    }
    let output = bench(
        &place.path(""),
        &format!("test --no-plots --node-count 2 --concurrency 2n {flags}"),
    );
    assert_eq!(output.status.code(), Some(1), "{}", stdout(&output));
    used(&place.path("store/latest/run.html"), deeds)
}

/// Returns a place whose `node.py` has these `handlers`, and the library of the examples.
fn with_handlers(handlers: &str) -> Place {
    let place = Place::new();
    fs::copy(example_node("mael.py"), place.path("mael.py")).unwrap();
    let code = format!(
        "#!/usr/bin/env python3\nfrom mael import Node\nnode = Node()\nstate = {{}}\n{handlers}\nnode.run()\n"
    );
    program(&place.path("node.py"), &code);
    place
}

fn assert_opens_on(seen: &Json, request: &str, row: &str) {
    assert_eq!(seen["panel"][0]["type"], request, "{seen}");
    assert_eq!(
        seen["panel"][1]["in_reply_to"], seen["panel"][0]["msg_id"],
        "{seen}"
    );
    assert!(seen["row"].as_str().unwrap().contains(row), "{seen}");
    assert!(
        seen["in_view"] == true && seen["reaches_reply"] == true,
        "{seen}"
    );
}

#[test]
fn slow_a_stale_read_is_selected_and_not_the_write_that_it_misses() {
    let place = with_handlers(
        r#"
async def pass_on(body):
    return await node.ask("lin-kv", body)
node.on("write")(pass_on)
node.on("cas")(pass_on)

@node.on("read")
async def read(body):
    if body["key"] not in state:
        state[body["key"]] = await pass_on(body)
    return state[body["key"]]
"#,
    );
    for seed in 1..=3 {
        let flags = format!("-w lin-kv --bin ./node.py --latency 5 --rate 20 --seed {seed}");
        let Some(seen) = on_page(&place, &flags, OPENING) else {
            return;
        };
        assert_opens_on(&seen, "read", "read");
        let named = format!(
            "read {} from key {}",
            seen["panel"][1]["value"], seen["panel"][0]["key"]
        );
        assert!(seen["heading"].as_str().unwrap().contains(&named), "{seen}");
        assert_eq!(
            seen["followed"], "",
            "other operations have the same values"
        );
    }
}

#[test]
fn slow_a_message_of_a_log_is_followed_and_not_a_key_that_reads_like_it() {
    let node = example_node("log.py");
    let flags = format!(
        "-w kafka --bin {} --rate 100 --time-limit 5 --latency 10 --seed 1",
        node.display()
    );
    // Of two messages at one offset, the polls return only one.
    let both = r#"
        const [, log, first, second] = seen.heading.match(/log "(\w+)" has (\d+) and (\d+)/);
        const ofSecond = carrying([log, second]).map((i) => JSON.parse(texts[i]));
        seen.searches = [[log, first, seen.marked], [log, second, ofSecond]];
    "#;
    let Some(seen) = on_page(&Place::new(), &flags, &format!("{OPENING}{both}")) else {
        return;
    };
    assert_opens_on(&seen, "send", "the same offset");

    let searches: Vec<(String, String, Vec<Json>)> =
        serde_json::from_value(seen["searches"].clone()).unwrap();
    let (mut writes, mut polls) = (0, 0);
    for (log, message, marked) in &searches {
        let has = |kind: &str, field: &str| {
            marked
                .iter()
                .any(|body| body["type"] == kind && body[field].to_string().contains(message))
        };
        assert!(has("send", "msg"), "{log} {message}: {seen}");
        writes += usize::from(has("write", "value"));
        polls += usize::from(has("poll_ok", "msgs"));

        let carries = |body: &Json| match body["type"].as_str().unwrap() {
            "poll_ok" => (body["msgs"][log].as_array().unwrap().iter())
                .any(|entry| entry[1].as_u64() == message.parse().ok()),
            kind => !kind.contains("offsets") && kind != "poll",
        };
        assert!(marked.iter().all(carries), "{log} {message}: {seen}");
    }
    assert!(writes > 0 && polls > 0, "{seen}");
    assert_eq!(
        seen["followed"],
        format!("{} {}", searches[0].0, searches[0].1)
    );
}

#[test]
fn slow_a_forwarded_offset_is_no_message_and_a_mark_between_nodes_is_a_guess() {
    // n1 passes everything to n0, which drops its fifth message.
    let place = with_handlers(
        r#"
def forwarded(handler):
    async def handle(body):
        if node.id == "n0":
            return handler(body)
        return await node.ask("n0", body)
    return handle

def send(body):
    log = state.setdefault(body["key"], [])
    state["sent"] = state.get("sent", 0) + 1
    log.append(None if state["sent"] == 5 else body["msg"])
    return {"type": "send_ok", "offset": len(log) - 1}

def poll(body):
    entries = lambda key, start: [[at, msg] for at, msg in enumerate(state.get(key, [])) if at >= start and msg is not None]
    return {"type": "poll_ok", "msgs": {key: entries(key, start) for key, start in body["offsets"].items()}}

node.on("send")(forwarded(send))
node.on("poll")(forwarded(poll))
node.on("commit_offsets")(forwarded(lambda body: {"type": "commit_offsets_ok"}))
node.on("list_committed_offsets")(forwarded(lambda body: {"type": "list_committed_offsets_ok", "offsets": {}}))
"#,
    );
    let deeds = r#"
        const bodies = texts.map((text) => JSON.parse(text));
        const carries = (body, key, msg) =>
            (body.key === key && body.msg === msg) || (body.msgs?.[key] ?? []).some((entry) => entry[1] === msg);
        seen.wrong = [];
        for (const { key, msg } of bodies.filter((body) => body.type === "send").slice(0, 40)) {
            follow(`${key} ${msg}`, false);
            const expected = [...bodies.keys()].filter((i) => carries(bodies[i], key, msg));
            if (`${highlighted}` !== `${expected}`) seen.wrong.push([key, msg]);
            seen.guess ||= $("found").textContent.includes("guess");
        }
        follow(`${bodies.find((body) => body.key).key} 9999`, false);
        seen.unsent = highlighted.length;
    "#;
    let flags = "-w kafka --bin ./node.py --rate 100 --time-limit 3 --latency 5 --seed 1";
    let Some(seen) = on_page(&place, flags, deeds) else {
        return;
    };
    assert_eq!(seen["wrong"], serde_json::json!([]), "{seen}");
    assert!(seen["guess"] == true && seen["unsent"] == 0, "{seen}");
}

#[test]
fn slow_a_transaction_that_misses_a_write_is_selected() {
    let place = with_handlers(
        r#"
@node.on("txn")
async def txn(body):
    for step in body["txn"]:
        if step[0] == "r":
            step[2] = list(state.get(step[1], []))
        else:
            state.setdefault(step[1], []).append(step[2])
    return {"type": "txn_ok", "txn": body["txn"]}
"#,
    );
    let flags = "-w txn-list-append --bin ./node.py --rate 50 --time-limit 3 --seed 1";
    let Some(seen) = on_page(&place, flags, OPENING) else {
        return;
    };
    assert_opens_on(&seen, "txn", "read");
}

#[test]
fn slow_the_wrong_reply_is_selected_in_the_other_workloads() {
    for (workload, node, request, row) in [
        ("echo", "echo.py -- changed", "echo", "PLEASE"),
        ("unique-ids", "ids.py -- counted", "generate", "the same id"),
        ("g-counter", "counter.py -- lost", "read", "below the sum"),
    ] {
        let node = fixture_node(&format!("workloads/{node}"));
        let flags = format!(
            "-w {workload} --rate 30 --time-limit 3 --seed 1 --bin {}",
            node.display()
        );
        let Some(seen) = on_page(&Place::new(), &flags, OPENING) else {
            return;
        };
        assert_opens_on(&seen, request, row);
    }
}

#[test]
fn slow_the_read_that_lacks_a_value_can_be_opened_and_the_value_travels() {
    let deeds = r##"
        const row = [...document.querySelectorAll("tr[data-at]")].find((row) => /values, without/.test(row.textContent));
        row.focus();
        document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
        seen.reply = JSON.parse(document.querySelectorAll("#message pre")[1].textContent);

        press(" ");
        seen.from_start = state.now === sent[highlighted[0]];
        seen.panel = text("message");
        const hop = highlighted.find((i) => kindOf(i) === "nodes");
        seen.travelled = await until(() => state.now > ended[hop]);
        press(" ");

        choose(hop);
        type("3");
        seen.after_search = text("message");
    "##;
    let node = fixture_node("rare/forgets.py");
    let place = Place::new();
    if !has(Tool::Python) {
        return;
    }
    bench(
        &place.path(""),
        &format!(
            "test --challenge 3c --seed 3 --node-env DROP=7 --bin {}",
            node.display()
        ),
    );
    let Some(seen) = used(&place.path("store/latest/run.html"), deeds) else {
        return;
    };

    let values = seen["reply"]["messages"].as_array().unwrap();
    assert!(!values.is_empty() && !values.contains(&7.into()), "{seen}");
    assert!(
        seen["from_start"] == true && seen["travelled"] == true,
        "{seen}"
    );
    for panel in ["panel", "after_search"] {
        assert_eq!(seen[panel], "Click a message to read it.");
    }
}
