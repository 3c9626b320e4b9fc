//! `test --source` with several challenges, each of which has its own program.
#![cfg(linux)]

use serde_json::Value as Json;

use crate::common::tool::{Tool, has};
use crate::common::{Place, stdout};
use crate::source_choice::with_files;
use crate::source_helpers::{run, says};

const TEST: &str = "test --source . --time-limit 2 --seed 1 --no-plots --challenge";

/// Returns a node that adds `fields`, a Python expression, to each reply after `init_ok`.
fn node(fields: &str) -> String {
    format!(
        "import json, sys
for message in map(json.loads, sys.stdin):
    body = message['body']
    reply = dict(type=body['type'] + '_ok', in_reply_to=body['msg_id'])
    if body['type'] != 'init':
        reply.update({fields})
    print(json.dumps(dict(src=message['dest'], dest=message['src'], body=reply)), flush=True)
"
    )
}

fn repository() -> Place {
    with_files(&[
        ("first/node.py", &node("echo=body['echo']")),
        ("unique-ids.py", &node("id=7")),
        ("old-kafka.py", &node("")),
        ("new-kafka.py", &node("")),
        ("txn/go.mod", "module txn\ngo 1.19\n"),
        ("txn/main.go", "package main\nfunc main() { missing() }\n"),
    ])
}

#[test]
fn slow_the_table_has_the_program_and_the_verdict_of_each_challenge() {
    if !has(Tool::Python) || !has(Tool::Go) {
        return;
    }
    let output = run(&repository(), &format!("{TEST} 6a,2,4,5a,1 -q"));
    let printed = stdout(&output);
    let table = printed.rsplit("─\n").next().unwrap();
    let rows: Vec<String> = table
        .lines()
        .map(|row| Vec::from_iter(row.split_whitespace()).join(" "))
        .collect();

    assert_eq!(
        rows,
        [
            "6a txn not tested: the build failed",
            "2 unique-ids.py failed",
            "4 - not tested: no program fits",
            "5a - not tested: several programs fit",
            "1 first/node.py passed",
        ],
        "{printed}"
    );
    assert!(printed.contains("--source unique-ids.py"), "{printed}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn slow_a_challenge_without_a_program_is_not_a_pass_in_any_format() {
    if !has(Tool::Python) {
        return;
    }
    let place = repository();
    let printed = says(
        &place,
        &format!("{TEST} 1,4"),
        2,
        "Challenge 4 was not tested",
    );
    assert!(!printed.contains("Everything looks good"), "{printed}");
    says(
        &place,
        &format!("{TEST} 1,4 --format junit"),
        2,
        "failures=\"1\"",
    );
    says(
        &place,
        &format!("{TEST} 3a,4"),
        254,
        "Challenge 3a was not tested",
    );

    let lines = stdout(&run(&place, &format!("{TEST} 1,4 --format json")));
    let passed: Vec<Json> = lines
        .lines()
        .map(|line| line.parse::<Json>().unwrap()["passed"].clone())
        .collect();
    assert_eq!(passed, [true, false]);
}

#[test]
fn the_only_program_serves_every_challenge() {
    if !has(Tool::Python) {
        return;
    }
    let both = node("dict(echo=body['echo']) if 'echo' in body else dict(id=message['id'])");
    says(
        &with_files(&[("node.py", &both)]),
        &format!("{TEST} 1,2 -q"),
        0,
        "Challenge 2: passed",
    );
}
