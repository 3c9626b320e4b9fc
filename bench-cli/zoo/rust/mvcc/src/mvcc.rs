//! txn-list-append and txn-rw-register on a single node: snapshot reads and optimistic commits.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, RwLock};

use serde_json::{json, Value};

use crate::node::{bug, Node, Server};

/// Function, key and value.
type Operation = (String, u64, Value);

struct Version {
    timestamp: u64,
    value: Value,
}

pub struct Mvcc {
    node: Node,
    /// The versions of each key, oldest first.
    versions: RwLock<BTreeMap<u64, Vec<Version>>>,
    /// The timestamp of the last complete commit.
    clock: AtomicU64,
    commit_lock: Mutex<()>,
}

impl Mvcc {
    pub fn start(node: Node) -> Arc<Mvcc> {
        let clock = AtomicU64::new(0);
        Arc::new(Mvcc { node, versions: RwLock::default(), clock, commit_lock: Mutex::default() })
    }

    fn read(&self, key: u64, snapshot: u64) -> Value {
        let versions = self.versions.read().unwrap();
        let visible = versions.get(&key).and_then(|all| all.iter().rfind(|v| v.timestamp <= snapshot));
        visible.map_or(Value::Null, |version| version.value.clone())
    }

    /// Fills in the results of the reads, and returns whether the transaction committed.
    fn execute(&self, operations: &mut [Operation]) -> bool {
        let snapshot = self.clock.load(SeqCst);
        let mut writes = BTreeMap::new();
        for (function, key, value) in operations.iter_mut() {
            let current = writes.get(key).cloned().unwrap_or_else(|| self.read(*key, snapshot));
            match function.as_str() {
                "r" => *value = current,
                "append" => {
                    let mut list = current.as_array().cloned().unwrap_or_default();
                    list.push(value.clone());
                    writes.insert(*key, Value::Array(list));
                }
                _ => {
                    writes.insert(*key, value.clone());
                }
            }
        }
        writes.is_empty() || self.commit(operations, snapshot, writes)
    }

    fn has_conflict(&self, operations: &[Operation], snapshot: u64) -> bool {
        let versions = self.versions.read().unwrap();
        operations.iter().filter_map(|(_, key, _)| versions.get(key)?.last()).any(|v| v.timestamp > snapshot)
    }

    fn commit(&self, operations: &[Operation], snapshot: u64, writes: BTreeMap<u64, Value>) -> bool {
        if self.has_conflict(operations, snapshot) {
            return false;
        }
        let _guard = self.commit_lock.lock().unwrap();
        // BUG mvcc-validate-unlocked: conflicts are checked only before the commit lock is taken.
        if !bug("mvcc-validate-unlocked") && self.has_conflict(operations, snapshot) {
            return false;
        }
        let timestamp = if bug("mvcc-early-timestamp") {
            // BUG mvcc-early-timestamp: new snapshots include this commit before its versions exist.
            self.clock.fetch_add(1, SeqCst) + 1
        } else {
            self.clock.load(SeqCst) + 1
        };
        for (key, value) in writes {
            self.versions.write().unwrap().entry(key).or_default().push(Version { timestamp, value });
        }
        self.clock.store(timestamp, SeqCst);
        true
    }
}

impl Server for Mvcc {
    fn handle(&self, message: &Value) {
        let mut operations: Vec<Operation> =
            serde_json::from_value(message["body"]["txn"].clone()).expect("txn is a list of operations");
        let reply = if self.execute(&mut operations) {
            json!({"type": "txn_ok", "txn": operations})
        } else {
            json!({"type": "error", "code": 30, "text": "conflict with another transaction"})
        };
        self.node.reply(message, reply);
    }
}
