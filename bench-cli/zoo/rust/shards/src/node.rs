//! The protocol, with a thread for each request.

use serde_json::{json, Value};
use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{mpsc, Arc, Mutex};
use std::{thread, time::Duration};

/// The only indefinite error here.
pub const TIMEOUT: u64 = 0;
pub const UNSUPPORTED: u64 = 10;
pub const UNAVAILABLE: u64 = 11;
pub const NO_KEY: u64 = 20;
pub const MISMATCH: u64 = 22;
pub const CONFLICT: u64 = 30;

/// A body or an error code.
pub type Reply = Result<Value, u64>;

pub trait Service: Send + Sync + 'static {
    fn start(node: Arc<Node>) -> Arc<Self>;
    fn handle(&self, src: &str, body: &Value) -> Reply;
}

pub struct Node {
    pub id: String,
    pub ids: Vec<String>,
    last_id: AtomicU64,
    pending: Mutex<HashMap<u64, mpsc::Sender<Value>>>,
}

impl Node {
    pub fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub fn send(&self, dest: &str, body: Value) {
        let line = format!("{}\n", json!({"src": self.id, "dest": dest, "body": body}));
        io::stdout().lock().write_all(line.as_bytes()).unwrap();
    }

    pub fn rpc(&self, dest: &str, mut body: Value, timeout: Duration) -> Reply {
        let (id, (tx, rx)) = (self.next_id(), mpsc::channel());
        self.pending.lock().unwrap().insert(id, tx);
        body["msg_id"] = json!(id);
        self.send(dest, body);
        let answer = rx.recv_timeout(timeout);
        self.pending.lock().unwrap().remove(&id);
        match answer {
            Ok(body) if body["type"] == "error" => Err(body["code"].as_u64().unwrap()),
            Ok(body) => Ok(body),
            Err(_) => Err(TIMEOUT),
        }
    }

    fn reply(&self, request: &Value, reply: Reply) {
        if request["body"]["msg_id"].is_null() {
            return;
        }
        let mut body = match reply {
            Ok(mut body) => {
                body["type"] = json!(format!("{}_ok", text(&request["body"]["type"])));
                body
            }
            Err(code) => json!({"type": "error", "code": code}),
        };
        body["in_reply_to"] = request["body"]["msg_id"].clone();
        self.send(text(&request["src"]), body);
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

pub fn serve<S: Service>() {
    let mut input = io::stdin().lines().map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    // After a restart, other messages may overtake init.
    let Some(init) = input.find(|msg| msg["body"]["type"] == "init") else { return };
    let node = Arc::new(Node {
        id: text(&init["body"]["node_id"]).into(),
        ids: serde_json::from_value(init["body"]["node_ids"].clone()).unwrap(),
        last_id: AtomicU64::new(0),
        pending: Mutex::default(),
    });
    let service = S::start(node.clone());
    node.reply(&init, Ok(json!({})));
    for mut msg in input {
        if let Some(id) = msg["body"]["in_reply_to"].as_u64() {
            if let Some(tx) = node.pending.lock().unwrap().remove(&id) {
                let _ = tx.send(msg["body"].take());
            }
        } else {
            let (node, service) = (node.clone(), service.clone());
            thread::spawn(move || node.reply(&msg, service.handle(text(&msg["src"]), &msg["body"])));
        }
    }
}
