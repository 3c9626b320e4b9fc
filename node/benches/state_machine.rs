//! Measures the node's CPU time to parse a line, handle it and encode the replies, without processes or
//! pipes. Reads are compared with a plain copy of the same bytes, which is their lower bound.

use std::hint::black_box;
use std::time::{Duration, Instant};

use node::wire::{Incoming, Wire};
use node::{Config, Node, StrategyKind, Time};

/// Values per batch: about 100 op/s with a 1 s window, or 1,000 op/s with 100 ms.
const BATCH: u64 = 100;

/// An initialised node, driven as the runtime would drive it.
struct Driven {
    node: Node,
    wire: Wire,
    now: Time,
    sent: Vec<u8>,
}

impl Driven {
    /// Creates `n1` in a cluster of 25 nodes. The hub is `n0`.
    fn new(strategy: StrategyKind) -> Driven {
        let config = Config {
            strategy,
            batch_timeout: Duration::from_millis(200),
        };
        let node = Node::new(config, Time::ZERO, 1);
        let mut driven = Driven {
            node,
            wire: Wire::default(),
            now: Time::ZERO,
            sent: Vec::new(),
        };
        let names: Vec<String> = (0..25).map(|n| format!("\"n{n}\"")).collect();
        driven.take(&format!(
            r#"{{"src":"c0","dest":"n1","body":{{"type":"init","msg_id":1,"node_id":"n1","node_ids":[{}]}}}}"#,
            names.join(",")
        ));
        driven
    }

    /// Creates a node that already knows `values` values.
    fn knowing(values: u64) -> Driven {
        let mut driven = Driven::new(StrategyKind::Hub);
        (0..values).for_each(|value| driven.take(&broadcast(value)));
        driven
    }

    /// Handles an input line, and encodes the node's output into `sent`.
    fn take(&mut self, line: &str) {
        self.sent.clear();
        self.now = self.now + Duration::from_micros(10);
        match self.wire.parse(line.as_bytes()) {
            Ok(Incoming::Request(from, request)) => self.node.on_request(self.now, from, request),
            Ok(Incoming::Peer(from, message)) => self.node.on_message(self.now, from, message),
            other => panic!("{line}: {other:?}"),
        }
        while let Some(transmit) = self.node.poll_transmit() {
            self.wire
                .encode(&transmit, self.node.values(), &mut self.sent);
        }
    }
}

fn broadcast(value: u64) -> String {
    format!(
        r#"{{"src":"c7","dest":"n1","body":{{"type":"broadcast","message":{value},"msg_id":{value}}}}}"#
    )
}

/// Returns a line with a batch from the hub, starting at sequence number `seq`.
fn batch(seq: u64) -> String {
    let values: Vec<String> = (seq..seq + BATCH).map(|value| value.to_string()).collect();
    let values = values.join(",");
    format!(
        r#"{{"src":"n0","dest":"n1","body":{{"type":"batch","seq":[{seq},0,0,0,null],"values":[{values}]}}}}"#
    )
}

/// Prints the time per call of `work`: the median and range of several rounds. `input` builds the argument
/// for the n-th call, and is not timed.
fn measure<T>(name: &str, input: impl Fn(u64) -> T, mut work: impl FnMut(&T)) {
    const ROUNDS: u64 = 21;
    const CALLS: u64 = 1_000;
    let round = |round| {
        let inputs: Vec<T> = (round * CALLS..(round + 1) * CALLS).map(&input).collect();
        let began = Instant::now();
        inputs.iter().for_each(|input| work(black_box(input)));
        began.elapsed() / CALLS as u32
    };
    let mut times: Vec<Duration> = (0..ROUNDS).map(round).collect();
    times.sort();
    let [least, median, most] = [0, times.len() / 2, times.len() - 1].map(|place| times[place]);
    println!("{name:50} {median:>9.1?} ({least:.1?} to {most:.1?})");
}

fn broadcasts() {
    for known in [0, 100_000] {
        let mut driven = Driven::knowing(known);
        measure(
            &format!("broadcast, {known} values known"),
            |call| broadcast(known + call),
            |line| driven.take(line),
        );
    }
}

fn batches() {
    let mut driven = Driven::new(StrategyKind::Hub);
    measure(
        "batch of 100 new values",
        |call| batch(call * BATCH),
        |line| driven.take(line),
    );
    // A retransmission after a lost acknowledgement: every value is a duplicate.
    measure(
        "batch of 100 values, sent again",
        |_| batch(0),
        |line| driven.take(line),
    );
    // The tree's protocol acknowledges each batch.
    let mut driven = Driven::new(StrategyKind::Tree);
    let values: Vec<String> = (0..BATCH).map(|value| value.to_string()).collect();
    let known = format!(
        r#"{{"src":"n0","dest":"n1","body":{{"type":"broadcast_internal","msg_id":1,"messages":[{}]}}}}"#,
        values.join(",")
    );
    measure(
        "batch of 100 known values, tree",
        |_| &known,
        |line| driven.take(line),
    );
}

fn reads() {
    let read = r#"{"src":"c7","dest":"n1","body":{"type":"read","msg_id":1}}"#;
    for values in [1_000, 100_000] {
        let mut driven = Driven::knowing(values);
        measure(
            &format!("read of {values} values"),
            |_| read,
            |line| driven.take(line),
        );
        let mut copy = Vec::new();
        measure(
            "  a plain copy of its answer",
            |_| &driven.sent,
            |answer| black_box(&mut copy).clone_from(answer),
        );
    }
}

fn main() {
    broadcasts();
    batches();
    reads();
}
