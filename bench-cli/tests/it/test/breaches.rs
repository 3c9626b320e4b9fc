//! Every command names a breach of the protocol, and not its consequences.

use std::thread;

use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{bench, stderr, stdout};

/// A single node for `broadcast`, and for `kafka` without `list_committed_offsets`.
/// `MANNER` is replaced by the way in which it answers.
const NODE: &str = r#"
values, logs = [], {}
for line in sys.stdin:
    request = json.loads(line)
    body, kind = request["body"], request["body"]["type"]
    text = lambda body: json.dumps({"src": request["dest"], "dest": request["src"], "body": body})
    reply = {"type": kind + "_ok", "in_reply_to": body["msg_id"]}
    values += [body["message"]] if kind == "broadcast" else []
    if kind == "read":
        reply["messages"] = 7 if MANNER == "malformed" else values
        reply["in_reply_to"] += 1000 if MANNER == "wrong-id" else 0
        if MANNER in ["one-line", "odd"]:
            print(text({"type": "read_ok"}), end="\n" if MANNER == "odd" else "")
        if MANNER == "not-json":
            print("reading")
    if MANNER == "no-id-" + kind:
        del reply["in_reply_to"]
    if kind == "send":
        logs.setdefault(body["key"], []).append(body["msg"])
        reply["offset"] = len(logs[body["key"]]) - 1
    if kind == "poll":
        reply["msgs"] = {key: list(enumerate(logs.get(key, [])))[at:] for key, at in body["offsets"].items()}
    if kind == "list_committed_offsets":
        reply.update(type="error", code=10)
    print(text(reply), flush=True)
"#;

const TEST: &str =
    "test -w broadcast --node-count 1 --time-limit 2 --rate 10 --seed 1 --bin ./node";
const SOAK: &str =
    "soak -w broadcast --node-count 1 --runs 2 --jobs 1 --shrink-runs 0 --seed 1 --bin ./node";
const SWEEP: &str = "sweep --engine simulated --node-count 1 --time-limit 2 --rate 10 --runs 1 --jobs 1 --seed 1 \
                     --batch-timeout none --bin ./node";

/// Returns the exit status and the words of each command.
fn run<const N: usize>(manner: &str, commands: [&str; N]) -> [(Option<i32>, String); N] {
    let folder = tempfile::tempdir().unwrap();
    write_python_node(
        &folder.path().join("node"),
        &NODE.replace("MANNER", &format!("{manner:?}")),
    );
    commands.map(|command| {
        let output = bench(folder.path(), command);
        let text = stdout(&output) + &stderr(&output);
        (
            output.status.code(),
            text.split_whitespace().collect::<Vec<_>>().join(" "),
        )
    })
}

#[test]
fn slow_each_command_names_each_breach() {
    if !has(Tool::Python) {
        return;
    }
    thread::scope(|scope| {
        for (manner, cause) in [
            ("no-id-read", "answered read without in_reply_to"),
            ("no-id-topology", "answered topology without in_reply_to"),
            ("wrong-id", "answered read with in_reply_to 100"),
            ("malformed", "answered read with a malformed reply"),
            ("one-line", "printed several messages on one line"),
            ("not-json", "not well-formed JSON: reading"),
        ] {
            scope.spawn(move || {
                let commands = [TEST, "check store/latest", SOAK, SWEEP];
                for (command, (status, text)) in commands.into_iter().zip(run(manner, commands)) {
                    assert!(
                        status != Some(0) && text.contains(cause),
                        "{manner}, {command}: {text}"
                    );
                    assert!(
                        manner == "not-json" || !text.contains("Node stuck"),
                        "{manner}, {command}: {text}"
                    );
                }
            });
        }
    });
}

#[test]
fn slow_a_search_passes_only_if_each_request_got_a_usable_reply() {
    if !has(Tool::Python) {
        return;
    }
    let [(status, text)] = run("odd", [SOAK]);
    assert_eq!(status, Some(0), "{text}");
    let [(status, text)] = run("odd", [&SOAK.replace("broadcast", "kafka")]);
    assert!(
        status == Some(4) && text.contains("no list_committed_offsets request got a usable reply"),
        "{text}"
    );
}
