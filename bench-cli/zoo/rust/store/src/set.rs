//! A grow-only set. Each node logs its elements, and sends all of them to its
//! peers now and then.

use crate::node::{Node, Reply, Server, NOT_SUPPORTED};
use crate::{bug, disk};
use serde_json::{json, Value};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

const GOSSIP_EVERY: Duration = Duration::from_millis(500);

struct State {
    elements: BTreeSet<i64>,
    log: Option<BufWriter<File>>,
}

pub struct Set(Mutex<State>);

fn numbers(list: &Value) -> impl Iterator<Item = i64> + '_ {
    list.as_array().unwrap().iter().map(|n| n.as_i64().unwrap())
}

impl Set {
    /// Adds elements, durably.
    fn insert(&self, elements: impl Iterator<Item = i64>) {
        let mut state = self.0.lock().unwrap();
        let new: Vec<i64> = elements.filter(|e| state.elements.insert(*e)).collect();
        let Some(log) = state.log.as_mut().filter(|_| !new.is_empty()) else {
            return;
        };
        writeln!(log, "{}", json!(new)).unwrap();
        if bug("set-sync-before-flush") {
            log.get_ref().sync_data().unwrap();
            log.flush().unwrap();
        } else {
            log.flush().unwrap();
            log.get_ref().sync_data().unwrap();
        }
    }

    fn elements(&self) -> Value {
        json!(self.0.lock().unwrap().elements)
    }
}

impl Server for Set {
    fn start(node: Arc<Node>) -> Arc<Self> {
        let (log, records) = disk::path(&node.id, "set")
            .map(|path| disk::open_log(&path))
            .unzip();
        let set = Arc::new(Set(Mutex::new(State {
            elements: records.iter().flatten().flat_map(numbers).collect(),
            log: log.map(BufWriter::new),
        })));
        let shared = set.clone();
        thread::spawn(move || loop {
            thread::sleep(GOSSIP_EVERY);
            let body = json!({"type": "merge", "elements": shared.elements()});
            for peer in node.peers() {
                node.send(peer, body.clone());
            }
        });
        set
    }

    fn handle(&self, kind: &str, body: &Value) -> Reply {
        match kind {
            "add" => self.insert(body["element"].as_i64().into_iter()),
            "merge" => self.insert(numbers(&body["elements"])),
            "read" => return Ok(json!({"value": self.elements()})),
            _ => return Err(NOT_SUPPORTED),
        }
        Ok(json!({}))
    }
}
