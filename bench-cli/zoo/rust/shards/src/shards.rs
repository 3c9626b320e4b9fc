//! A key-value store in which each key has one owner, to which the others forward.

use crate::bug;
use crate::node::{text, Node, Reply, Service, MISMATCH, NO_KEY, TIMEOUT, UNAVAILABLE, UNSUPPORTED};
use serde_json::{json, Value};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub struct Shards {
    node: Arc<Node>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    data: HashMap<u64, Value>,
    /// The last forwarded request of each client, so that a retry is not applied again.
    sessions: HashMap<String, (u64, Reply)>,
}

impl State {
    fn apply(&mut self, op: &Value) -> Reply {
        let key = op["key"].as_u64().unwrap();
        let value = match (text(&op["type"]), self.data.get(&key)) {
            ("write", _) => &op["value"],
            (_, None) => return Err(NO_KEY),
            ("read", Some(value)) => return Ok(json!({"value": value})),
            (_, Some(value)) if *value == op["from"] => &op["to"],
            _ => return Err(MISMATCH),
        };
        self.data.insert(key, value.clone());
        Ok(json!({}))
    }

    fn apply_once(&mut self, session: String, seq: u64, op: &Value) -> Reply {
        match self.sessions.get(&session) {
            Some((last, reply)) if seq == *last => return reply.clone(),
            Some((last, _)) if seq < *last && !bug("shards-old-retry") => return Err(TIMEOUT),
            _ => {}
        }
        let reply = self.apply(op);
        self.sessions.insert(session, (seq, reply.clone()));
        reply
    }
}

impl Shards {
    fn forward(&self, owner: &str, client: &str, op: &Value) -> Reply {
        let body = json!({"type": "forward", "client": client, "seq": self.node.next_id(), "op": op});
        for millis in [200, 400, 800] {
            match self.node.rpc(owner, body.clone(), Duration::from_millis(millis)) {
                Err(TIMEOUT) => {}
                reply => return reply,
            }
        }
        Err(if bug("shards-timeout-definite") { UNAVAILABLE } else { TIMEOUT })
    }
}

impl Service for Shards {
    fn start(node: Arc<Node>) -> Arc<Self> {
        Arc::new(Shards { node, state: Mutex::default() })
    }

    fn handle(&self, src: &str, body: &Value) -> Reply {
        match text(&body["type"]) {
            "read" | "write" | "cas" => {
                let owner = &self.node.ids[body["key"].as_u64().unwrap() as usize % self.node.ids.len()];
                if *owner == self.node.id {
                    self.state.lock().unwrap().apply(body)
                } else {
                    self.forward(owner, src, body)
                }
            }
            "forward" => {
                let session = format!("{src}/{}", text(&body["client"]));
                self.state.lock().unwrap().apply_once(session, body["seq"].as_u64().unwrap(), &body["op"])
            }
            _ => Err(UNSUPPORTED),
        }
    }
}
