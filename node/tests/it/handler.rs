//! Tests user-defined handlers through the runtime.

use std::time::Duration;

use node::ErrorCode;
use node::runtime::{Caller, Context, Error, Handler, serve_on};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::process::{init, line};

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Echo {
        echo: Value,
    },
    /// Asks another node for its mood, and replies with the result.
    Relay {
        to: String,
        timeout_ms: u64,
    },
    Wait {
        delay_ms: u64,
    },
}

#[derive(Deserialize)]
struct Mood {
    mood: u8,
}

#[derive(Default)]
struct Example {
    done: usize,
}

impl Handler for Example {
    type Request = Request;

    fn on_init(&mut self, cx: &mut Context<Example>) {
        assert_eq!((cx.id(), cx.ids()), ("n0", &["n0", "n1", "n2"][..]));
        cx.peers()
            .for_each(|peer| cx.send(peer, json!({"type": "hello"})));
    }

    fn on_request(&mut self, cx: &mut Context<Example>, from: Caller, request: Request) {
        match request {
            Request::Echo { echo } => cx.reply(from, json!({"echo": echo})),
            Request::Relay { to, timeout_ms } => {
                let timeout = Duration::from_millis(timeout_ms);
                cx.rpc(
                    &to,
                    json!({"type": "mood"}),
                    timeout,
                    |example, cx, answer: Result<Mood, _>| {
                        example.done += 1;
                        match answer {
                            Ok(Mood { mood }) => cx.reply(from, json!({"mood": mood})),
                            Err(error) => cx.fail(from, error),
                        }
                    },
                );
            }
            Request::Wait { delay_ms } => {
                cx.after(Duration::from_millis(delay_ms), |example, cx| {
                    cx.reply(from, json!({"done": example.done}));
                })
            }
        }
    }
}

/// Runs the example node on `input`, and returns the bodies of all messages that it sends.
fn sent(input: Vec<Vec<u8>>) -> Vec<Value> {
    let mut output = Vec::new();
    serve_on(
        Example::default(),
        std::io::Cursor::new(input.concat()),
        &mut output,
    )
    .unwrap();
    let lines = String::from_utf8(output).unwrap();
    lines
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap()["body"].take())
        .collect()
}

#[test]
fn requests_have_types_and_wrong_ones_get_errors() {
    let echo = |id: u64| {
        line(
            "c1",
            json!({"type": "echo", "msg_id": id, "echo": [1.50, "é", 12345678901234567890u64]}),
        )
    };
    let sent = sent(vec![
        echo(1),
        init(&["n0", "n1", "n2"]),
        init(&["n0", "n1", "n2"]),
        init(&["n0"]),
        b"nonsense\n\n{}\n".to_vec(),
        echo(2),
        line("c1", json!({"type": "echo", "msg_id": 3})),
        line("c1", json!({"type": "fly", "msg_id": 4})),
        line("c1", json!({"msg_id": 5})),
        line(
            "c1",
            json!({"type": "echo", "echo": "without a msg_id, nobody waits for a reply"}),
        ),
    ]);
    let kinds: Vec<_> = sent
        .iter()
        .map(|body| (body["type"].as_str().unwrap(), body["code"].as_u64()))
        .collect();
    let expected = [
        ("error", Some(11)),
        ("init_ok", None),
        ("hello", None),
        ("hello", None),
        ("init_ok", None),
        ("error", Some(22)),
        ("echo_ok", None),
        ("error", Some(12)),
        ("error", Some(10)),
        ("error", Some(12)),
    ];
    assert_eq!(kinds, expected);
    let echoed =
        json!({"type": "echo_ok", "in_reply_to": 2, "echo": [1.50, "é", 12345678901234567890u64]});
    assert_eq!(sent[6], echoed);
    assert!(
        sent[8]["text"].as_str().unwrap().contains("fly"),
        "{}",
        sent[8]
    );
}

#[test]
fn answers_errors_and_silence_reach_the_callback() {
    let relay = |id: u64, timeout_ms: u64| {
        line(
            "c1",
            json!({"type": "relay", "msg_id": id, "to": "n1", "timeout_ms": timeout_ms}),
        )
    };
    // RPC IDs start at 1 and go up by 2, since each RPC's timeout takes an ID too.
    let answer = |to: u64, fields: Value| {
        let mut body = fields;
        body["in_reply_to"] = to.into();
        line("n1", body)
    };
    let sent = sent(vec![
        init(&["n0", "n1", "n2"]),
        relay(1, 60_000),
        answer(1, json!({"type": "mood_ok", "mood": 7})),
        answer(1, json!({"type": "mood_ok", "mood": 8})),
        relay(2, 60_000),
        answer(3, json!({"type": "error", "code": 1234, "text": "tired"})),
        relay(3, 60_000),
        answer(5, json!({"type": "mood_ok", "mood": "blue"})),
        relay(4, 0),
        line("c1", json!({"type": "wait", "msg_id": 5, "delay_ms": 0})),
    ]);
    let replies: Vec<&Value> = sent
        .iter()
        .filter(|body| body["in_reply_to"].is_u64())
        .skip(1)
        .collect();
    assert_eq!(
        *replies[0],
        json!({"type": "relay_ok", "in_reply_to": 1, "mood": 7})
    );
    assert_eq!(
        *replies[1],
        json!({"type": "error", "in_reply_to": 2, "code": 1234, "text": "tired"})
    );
    let codes: Vec<_> = replies[2..4]
        .iter()
        .map(|body| body["code"].as_u64())
        .collect();
    assert_eq!(codes, [Some(13), Some(0)]);
    assert_eq!(
        *replies[4],
        json!({"type": "wait_ok", "in_reply_to": 5, "done": 4})
    );
    assert_eq!(replies.len(), 5);
    assert!(Error::new(ErrorCode::Timeout, "").is(ErrorCode::Timeout));
}
