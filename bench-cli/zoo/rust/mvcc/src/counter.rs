//! g-counter: each node saves the sum of its own additions, and gossips all the sums that it knows.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, thread};

use serde_json::{json, Value};

use crate::node::{bug, Node, Server};

const GOSSIP_INTERVAL: Duration = Duration::from_millis(500);

pub struct Counter {
    node: Node,
    sums: Mutex<BTreeMap<String, u64>>,
}

impl Counter {
    pub fn start(node: Node) -> Arc<Counter> {
        let sums = Mutex::new(BTreeMap::from([(node.id.clone(), node.load())]));
        let counter = Arc::new(Counter { node, sums });
        let gossiper = Arc::clone(&counter);
        thread::spawn(move || loop {
            thread::sleep(GOSSIP_INTERVAL);
            gossiper.gossip();
        });
        counter
    }

    fn gossip(&self) {
        let sums = self.sums.lock().unwrap().clone();
        for peer in &self.node.peers {
            self.node.send(peer, json!({"type": "gossip", "sums": sums}));
        }
    }

    fn add(&self, delta: u64) {
        let mut sums = self.sums.lock().unwrap();
        let sum = sums.entry(self.node.id.clone()).or_default();
        *sum += delta;
        match &self.node.file {
            // BUG counter-overwrite: the file is empty between its truncation and the write.
            Some(path) if bug("counter-overwrite") => {
                fs::write(path, sum.to_string()).expect("$DATA_DIR is writable");
            }
            _ => self.node.save(*sum),
        }
    }

    fn merge(&self, received: BTreeMap<String, u64>) {
        let mut sums = self.sums.lock().unwrap();
        for (id, sum) in received {
            let known = sums.entry(id).or_default();
            *known = sum.max(*known);
        }
    }
}

impl Server for Counter {
    fn handle(&self, message: &Value) {
        let body = &message["body"];
        match body["type"].as_str() {
            Some("add") => {
                self.add(body["delta"].as_u64().expect("delta is not negative"));
                self.node.reply(message, json!({"type": "add_ok"}));
            }
            Some("read") => {
                let value: u64 = self.sums.lock().unwrap().values().sum();
                self.node.reply(message, json!({"type": "read_ok", "value": value}));
            }
            Some("gossip") => {
                self.merge(serde_json::from_value(body["sums"].clone()).expect("gossip has sums"));
            }
            _ => {}
        }
    }
}
