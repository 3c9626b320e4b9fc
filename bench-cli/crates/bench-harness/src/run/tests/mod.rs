//! Tests of whole runs, with minimal in-process broadcast nodes.

mod failures;
mod faults;
mod lookahead;
mod messages;
mod phases;
mod plans;

use std::time::Duration;

use node::Time;
use serde_json::{Value as Json, json};

use crate::address::{Address, NodeId};
use crate::history::{Function, History, Op, OpType};
use crate::json::Object;
use crate::payload::{Call, Payload, WorkloadReply};
use crate::run::Run;
use crate::settings::{Latency, LatencyDistribution, Settings};
use crate::{checker, verdict};

/// A message of the test's nodes.
#[derive(Clone, Debug, PartialEq)]
enum Message {
    Rpc {
        kind: &'static str,
        value: Option<u32>,
        msg_id: u64,
    },
    Answer {
        to: u64,
        reply: WorkloadReply,
    },
    Gossip(u32),
    Timestamp,
    Served(Json),
}

impl Payload for Message {
    fn init(_node: NodeId, _names: &[String], msg_id: u64) -> Message {
        Message::Rpc {
            kind: "init",
            value: None,
            msg_id,
        }
    }

    fn request(call: &Call, msg_id: u64) -> Message {
        let value = call.fields.get("message").and_then(Json::as_u64);
        Message::Rpc {
            kind: call.kind,
            value: value.map(|value| value as u32),
            msg_id,
        }
    }

    fn in_reply_to(&self) -> Option<u64> {
        if let Message::Answer { to, .. } = self {
            Some(*to)
        } else {
            None
        }
    }

    fn reply(self) -> WorkloadReply {
        let Message::Answer { reply, .. } = self else {
            panic!("only answers are asked for their content")
        };
        reply
    }

    fn body(&self) -> Object {
        let kind = if let Message::Timestamp = self {
            "ts"
        } else {
            "gossip"
        };
        Object::from_iter([("type".to_owned(), kind.into())])
    }

    fn of_service(body: &Json) -> Message {
        Message::Served(body["ts"].clone())
    }
}

/// How the test's nodes behave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Behaviour {
    /// Sends each value to all other nodes once.
    Good,
    /// Never forwards a value.
    NoGossip,
    /// Never answers reads.
    NoRead,
    /// Never answers broadcasts.
    NoAck,
    /// Answers reads a second after their timeout.
    Late,
    /// Answers broadcasts with this error code.
    Error(i64),
    /// Does not answer `init`.
    Silent,
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn settings(nodes: usize) -> Settings {
    Settings {
        node_count: nodes,
        rate: 10.0,
        time_limit: ms(5_000),
        latency: Latency {
            mean: ms(0),
            distribution: LatencyDistribution::Constant,
        },
        ..Settings::default()
    }
}

/// A finished run and the time at which it ended.
struct Outcome {
    run: Run<Message>,
    end: Time,
}

impl Outcome {
    fn history(&self) -> &History {
        self.run.history()
    }

    fn events(&self, kind: OpType, function: Function) -> Vec<&Op> {
        let wanted = |event: &&Op| event.kind == kind && event.function == function;
        self.history().events().iter().filter(wanted).collect()
    }
}

fn check(outcome: &Outcome) -> checker::Report {
    verdict::check(outcome.history(), &Settings::default())
}

/// Runs a cluster of nodes with the given behaviour to completion.
fn run(settings: Settings, behaviour: Behaviour) -> Outcome {
    let nodes = settings.node_count;
    let names = (0..nodes).map(|i| format!("n{i}")).collect();
    let mut run = Run::new(settings, names, 17);
    let mut seen: Vec<Vec<u32>> = vec![Vec::new(); nodes];
    let mut late: Vec<(Time, NodeId, Address, Message)> = Vec::new();
    let mut now = Time::ZERO;
    for node in 0..nodes as u32 {
        run.handle_started(now, NodeId(node));
    }
    while !run.is_over() {
        let due = late.iter().map(|(at, ..)| *at).min();
        now = run.next_deadline().min(due.unwrap_or(Time::NEVER));
        assert!(
            now < Time::NEVER,
            "a run that is not over waits for something"
        );
        run.handle_timeout(now);
        while let Some(delivery) = run.poll_delivery(now) {
            let me = delivery.dest;
            for (dest, message) in react(
                behaviour,
                me,
                nodes,
                &mut seen,
                delivery.src,
                delivery.payload,
            ) {
                let is_late = behaviour == Behaviour::Late
                    && matches!(&message, Message::Answer { reply: WorkloadReply::Body(body), .. } if body.len() > 1);
                if is_late {
                    late.push((now + ms(6_000), me, dest, message));
                } else {
                    // The test ignores messages without a receiver.
                    let _ = run.handle_message(now, Address::Node(me), dest, message);
                }
            }
        }
        let due_now = late
            .extract_if(.., |(at, ..)| *at <= now)
            .collect::<Vec<_>>();
        for (_, me, dest, message) in due_now {
            let _ = run.handle_message(now, Address::Node(me), dest, message);
        }
    }
    Outcome { run, end: now }
}

/// Returns the messages that node `me` sends in response to `message`.
fn react(
    behaviour: Behaviour,
    me: NodeId,
    nodes: usize,
    seen: &mut [Vec<u32>],
    src: Address,
    message: Message,
) -> Vec<(Address, Message)> {
    let (kind, value, msg_id) = match message {
        Message::Gossip(value) => {
            seen[me.index()].push(value);
            return Vec::new();
        }
        Message::Answer { .. } | Message::Timestamp | Message::Served(_) => {
            panic!("nodes ask nothing")
        }
        Message::Rpc {
            kind,
            value,
            msg_id,
        } => (kind, value, msg_id),
    };
    let mut out = Vec::new();
    if let (Some(value), false) = (value, matches!(behaviour, Behaviour::Error(_))) {
        seen[me.index()].push(value);
        let others = (0..nodes as u32)
            .map(NodeId)
            .filter(|&other| other != me && behaviour != Behaviour::NoGossip);
        out.extend(others.map(|other| (Address::Node(other), Message::Gossip(value))));
    }
    let mine = &seen[me.index()];
    let reply = match (kind, behaviour) {
        ("init", Behaviour::Silent)
        | ("read", Behaviour::NoRead)
        | ("broadcast", Behaviour::NoAck) => {
            return out;
        }
        ("broadcast", Behaviour::Error(code)) => WorkloadReply::Error {
            code: Some(code),
            text: crate::edn::Value::Str("no".into()),
        },
        ("read", _) => body(json!({"type": "read_ok", "messages": mine})),
        _ => body(json!({"type": format!("{kind}_ok")})),
    };
    out.push((src, Message::Answer { to: msg_id, reply }));
    out
}

fn body(body: Json) -> WorkloadReply {
    let Json::Object(body) = body else {
        panic!("{body} is not an object")
    };
    WorkloadReply::Body(body)
}

/// Formats the history as `history.edn`.
fn edn(history: &History) -> String {
    let mut text = Vec::new();
    crate::history::file::write_edn(history, &mut text).expect("a written history");
    String::from_utf8(text).expect("UTF-8")
}

/// Creates a run without operations whose two nodes have been set up.
fn two_good_nodes() -> Run<Message> {
    let names = vec!["n0".to_owned(), "n1".to_owned()];
    let mut run = Run::new(
        Settings {
            rate: 0.0,
            ..settings(2)
        },
        names,
        17,
    );
    (0..2).for_each(|node| run.handle_started(Time::ZERO, NodeId(node)));
    answer(&mut run);
    run
}

/// Delivers all due messages to two correct nodes, and routes their replies.
fn answer(run: &mut Run<Message>) {
    let mut seen = [Vec::new(), Vec::new()];
    while let Some(delivery) = run.poll_delivery(Time::ZERO) {
        let me = delivery.dest;
        for (dest, message) in react(
            Behaviour::Good,
            me,
            2,
            &mut seen,
            delivery.src,
            delivery.payload,
        ) {
            run.handle_message(Time::ZERO, Address::Node(me), dest, message)
                .expect("a client that waits");
        }
    }
}
