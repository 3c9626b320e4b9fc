//! The example `log`: two nodes that agree on the order of messages, although one of their batches gets lost.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, PipeWriter, Write, pipe};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use node::runtime::serve_on;
use serde_json::{Value, json};

use crate::log::replica;

/// Two nodes, and the network between them.
struct Cluster {
    inputs: HashMap<String, PipeWriter>,
    sent: Receiver<String>,
    lost: usize,
}

impl Cluster {
    fn start() -> Cluster {
        let (sender, sent) = channel();
        let mut inputs = HashMap::new();
        for name in ["n0", "n1"] {
            let ((input, to_node), (from_node, output)) = (pipe().unwrap(), pipe().unwrap());
            thread::spawn(move || serve_on(replica(Duration::from_millis(2)), input, output));
            let sender = sender.clone();
            thread::spawn(move || {
                BufReader::new(from_node)
                    .lines()
                    .map_while(Result::ok)
                    .try_for_each(|line| sender.send(line))
            });
            inputs.insert(name.to_owned(), to_node);
        }
        let mut cluster = Cluster {
            inputs,
            sent,
            lost: 0,
        };
        for name in ["n0", "n1"] {
            cluster.send(
                name,
                json!({"type": "init", "node_id": name, "node_ids": ["n0", "n1"]}),
            );
            cluster.reply();
        }
        cluster
    }

    fn send(&mut self, node: &str, mut body: Value) {
        body["msg_id"] = 1.into();
        let line = json!({"src": "c1", "dest": node, "body": body});
        writeln!(self.inputs.get_mut(node).unwrap(), "{line}").unwrap();
    }

    /// Delivers messages until a client gets a reply. Loses the first batch.
    fn reply(&mut self) -> Value {
        loop {
            let line = self
                .sent
                .recv_timeout(Duration::from_secs(20))
                .expect("a reply within 20 s");
            let mut message: Value = serde_json::from_str(&line).unwrap();
            let dest = message["dest"].as_str().unwrap();
            match self.inputs.get_mut(dest) {
                None => return message["body"].take(),
                Some(_) if self.lost == 0 => self.lost += 1,
                Some(input) => writeln!(input, "{line}").unwrap(),
            }
        }
    }

    fn ask(&mut self, node: &str, body: Value) -> Value {
        self.send(node, body);
        self.reply()
    }
}

#[test]
fn all_nodes_have_the_same_logs_even_if_a_batch_is_lost() {
    let mut cluster = Cluster::start();
    for message in 0..6 {
        let node = ["n0", "n1"][message % 2];
        cluster.send(node, json!({"type": "send", "key": "k", "msg": message}));
    }
    let mut offsets: Vec<u64> = (0..6)
        .map(|_| cluster.reply()["offset"].as_u64().unwrap())
        .collect();
    offsets.sort_unstable();
    assert_eq!(offsets, [0, 1, 2, 3, 4, 5]);
    assert_eq!(cluster.lost, 1);

    assert_eq!(
        cluster.ask("n0", json!({"type": "commit_offsets", "offsets": {"k": 4}}))["type"],
        "commit_offsets_ok"
    );
    // The other node may need another moment.
    let list = json!({"type": "list_committed_offsets", "keys": ["k", "other"]});
    while cluster.ask("n1", list.clone())["offsets"] != json!({"k": 4}) {}
    let polls = ["n0", "n1"].map(|node| {
        cluster.ask(
            node,
            json!({"type": "poll", "offsets": {"k": 2, "other": 0}}),
        )["msgs"]
            .take()
    });
    assert_eq!(polls[0], polls[1]);
    let offsets: Vec<u64> = polls[0]["k"]
        .as_array()
        .unwrap()
        .iter()
        .map(|pair| pair[0].as_u64().unwrap())
        .collect();
    assert_eq!(offsets, [2, 3, 4, 5]);
}
