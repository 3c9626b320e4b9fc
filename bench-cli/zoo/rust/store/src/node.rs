//! Messages, calls with timeouts, and a thread per request.

use serde_json::{json, Value};
use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{mpsc, Arc, Mutex};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub const TIMEOUT: u64 = 0;
pub const NOT_SUPPORTED: u64 = 10;
pub const UNAVAILABLE: u64 = 11;
pub const NO_KEY: u64 = 20;
pub const PRECONDITION: u64 = 22;

/// The body of an answer, or one of Maelstrom's error codes.
pub type Reply = Result<Value, u64>;

pub trait Server: Send + Sync + 'static {
    fn start(node: Arc<Node>) -> Arc<Self>;
    fn handle(&self, kind: &str, body: &Value) -> Reply;
}

pub struct Node {
    pub id: String,
    pub all: Vec<String>,
    next_id: AtomicU64,
    waiting: Mutex<HashMap<u64, mpsc::Sender<Value>>>,
}

impl Node {
    fn new(init: &Value) -> Node {
        // Ids start at the clock, so that replies to an earlier life match nothing.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        Node {
            id: init["node_id"].as_str().unwrap().to_string(),
            all: serde_json::from_value(init["node_ids"].clone()).unwrap(),
            next_id: AtomicU64::new(now.as_micros() as u64),
            waiting: Mutex::default(),
        }
    }

    pub fn peers(&self) -> impl Iterator<Item = &String> {
        self.all.iter().filter(|id| **id != self.id)
    }

    pub fn send(&self, dest: &str, body: Value) {
        let line = format!("{}\n", json!({"src": self.id, "dest": dest, "body": body}));
        io::stdout().lock().write_all(line.as_bytes()).unwrap();
    }

    pub fn call(&self, dest: &str, mut body: Value, timeout: Duration) -> Reply {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (tx, rx) = mpsc::channel();
        self.waiting.lock().unwrap().insert(id, tx);
        body["msg_id"] = json!(id);
        self.send(dest, body);
        let answer = rx.recv_timeout(timeout);
        self.waiting.lock().unwrap().remove(&id);
        match answer {
            Ok(body) if body["type"] == "error" => Err(body["code"].as_u64().unwrap()),
            Ok(body) => Ok(body),
            Err(_) => Err(TIMEOUT),
        }
    }

    /// Answers a request, unless it has no id.
    fn reply(&self, request: &Value, reply: Reply) {
        let asked = &request["body"];
        if asked["msg_id"].is_null() {
            return;
        }
        let (kind, mut body) = match reply {
            Ok(body) => (format!("{}_ok", asked["type"].as_str().unwrap()), body),
            Err(code) => ("error".to_string(), json!({"code": code})),
        };
        body["type"] = json!(kind);
        body["in_reply_to"] = asked["msg_id"].clone();
        self.send(request["src"].as_str().unwrap(), body);
    }
}

pub fn run<S: Server>() {
    let mut messages = io::stdin()
        .lines()
        .map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let Some(init) = messages.find(|m| m["body"]["type"] == "init") else {
        return;
    };
    let node = Arc::new(Node::new(&init["body"]));
    let server = S::start(node.clone());
    node.reply(&init, Ok(json!({})));

    for mut message in messages {
        if let Some(id) = message["body"]["in_reply_to"].as_u64() {
            let caller = node.waiting.lock().unwrap().remove(&id);
            if let Some(tx) = caller {
                let _ = tx.send(message["body"].take());
            }
            continue;
        }
        let (node, server) = (node.clone(), server.clone());
        thread::spawn(move || {
            let body = &message["body"];
            let reply = server.handle(body["type"].as_str().unwrap(), body);
            node.reply(&message, reply);
        });
    }
}
