//! Messages, files and the main loop. Each message is handled in its own thread.

use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};
use std::{env, fs, thread};

use serde_json::{json, Value};

/// Returns whether `$BUG` selects the bug `name`.
pub fn bug(name: &str) -> bool {
    static BUG: LazyLock<String> = LazyLock::new(|| env::var("BUG").unwrap_or_default());
    *BUG == name
}

pub trait Server: Send + Sync + 'static {
    fn handle(&self, message: &Value);
}

#[derive(Clone)]
pub struct Node {
    pub id: String,
    pub peers: Vec<String>,
    /// The file that survives restarts. `None` if nodes are never killed.
    pub file: Option<PathBuf>,
}

impl Node {
    fn from_init(body: &Value) -> Node {
        let id = body["node_id"].as_str().expect("init has a node_id").to_owned();
        let mut peers: Vec<String> =
            serde_json::from_value(body["node_ids"].clone()).expect("init has node_ids");
        peers.retain(|peer| *peer != id);
        let file = env::var_os("DATA_DIR").map(|directory| PathBuf::from(directory).join(&id));
        Node { id, peers, file }
    }

    pub fn send(&self, dest: &str, body: Value) {
        let line = format!("{}\n", json!({"src": self.id, "dest": dest, "body": body}));
        io::stdout().write_all(line.as_bytes()).expect("stdout is open");
    }

    pub fn reply(&self, request: &Value, mut body: Value) {
        body["in_reply_to"] = request["body"]["msg_id"].clone();
        self.send(request["src"].as_str().expect("a message has a src"), body);
    }

    /// Reads the saved number, or 0 if there is none.
    pub fn load(&self) -> u64 {
        let text = self.file.as_ref().and_then(|path| fs::read_to_string(path).ok());
        text.and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    /// Replaces the saved number atomically. Only processes crash, so no fsync is needed.
    pub fn save(&self, number: u64) {
        let Some(path) = &self.file else { return };
        let temporary = path.with_extension("new");
        fs::write(&temporary, number.to_string()).expect("$DATA_DIR is writable");
        fs::rename(&temporary, path).expect("$DATA_DIR is writable");
    }
}

pub fn serve<S: Server>(start: fn(Node) -> Arc<S>) {
    let mut messages = io::stdin()
        .lines()
        .map_while(Result::ok)
        .map(|line| serde_json::from_str::<Value>(&line).expect("a message is JSON"));
    // Messages that reach a restarted node before init are dropped.
    let Some(init) = messages.find(|message| message["body"]["type"] == "init") else { return };
    let node = Node::from_init(&init["body"]);
    let server = start(node.clone());
    node.reply(&init, json!({"type": "init_ok"}));
    for message in messages {
        let server = Arc::clone(&server);
        thread::spawn(move || server.handle(&message));
    }
}
