//! Primary-backup for lin-kv, in memory and without failover. The first node
//! orders changes and answers once all backups have them; the last serves reads.

use crate::bug;
use crate::node::{Node, Reply, Server};
use crate::node::{NOT_SUPPORTED, NO_KEY, PRECONDITION, TIMEOUT};
use serde_json::{json, Value};
use std::collections::HashMap;
use std::sync::{Arc, RwLock};
use std::time::Duration;

const ATTEMPTS: usize = 4;
const COPY_TIMEOUT: Duration = Duration::from_millis(300);
const FORWARD_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Default)]
struct Entry {
    version: u64,
    value: Value,
}

impl Entry {
    fn set(&mut self, value: &Value) -> Entry {
        self.version += 1;
        self.value = value.clone();
        self.clone()
    }
}

pub struct Replica {
    node: Arc<Node>,
    entries: RwLock<HashMap<i64, Entry>>,
}

impl Replica {
    fn get(&self, key: i64) -> Result<Entry, u64> {
        let entries = self.entries.read().unwrap();
        entries.get(&key).cloned().ok_or(NO_KEY)
    }

    fn put(&self, key: i64, value: &Value) -> Entry {
        let mut entries = self.entries.write().unwrap();
        entries.entry(key).or_default().set(value)
    }

    /// Returns whether the value matched, and the entry as it is afterwards.
    fn swap(&self, key: i64, from: &Value, to: &Value) -> Result<(bool, Entry), u64> {
        if bug("backup-cas-two-locks") {
            let entry = self.get(key)?;
            let matched = entry.value == *from;
            return Ok((matched, if matched { self.put(key, to) } else { entry }));
        }
        let mut entries = self.entries.write().unwrap();
        let entry = entries.get_mut(&key).ok_or(NO_KEY)?;
        let matched = entry.value == *from;
        Ok((
            matched,
            if matched {
                entry.set(to)
            } else {
                entry.clone()
            },
        ))
    }

    /// Copies an entry to each backup in turn.
    fn replicate(&self, key: i64, entry: Entry) -> Reply {
        let copy = json!({
            "type": "copy", "key": key, "version": entry.version, "value": entry.value,
        });
        for peer in self.node.peers() {
            (0..ATTEMPTS)
                .find_map(|_| self.node.call(peer, copy.clone(), COPY_TIMEOUT).ok())
                .ok_or(TIMEOUT)?;
        }
        Ok(json!({}))
    }
}

impl Server for Replica {
    fn start(node: Arc<Node>) -> Arc<Self> {
        let entries = RwLock::default();
        Arc::new(Replica { node, entries })
    }

    fn handle(&self, kind: &str, body: &Value) -> Reply {
        let owner = match kind {
            "write" | "cas" => self.node.all.first().unwrap(),
            "read" => self.node.all.last().unwrap(),
            "copy" => &self.node.id,
            _ => return Err(NOT_SUPPORTED),
        };
        if *owner != self.node.id {
            return self.node.call(owner, body.clone(), FORWARD_TIMEOUT);
        }
        let key = body["key"].as_i64().unwrap();
        match kind {
            "read" => Ok(json!({"value": self.get(key)?.value})),
            "write" => self.replicate(key, self.put(key, &body["value"])),
            "cas" => {
                // A refusal also rests on a value that readers must see first.
                let (matched, entry) = self.swap(key, &body["from"], &body["to"])?;
                self.replicate(key, entry)?;
                matched.then(|| json!({})).ok_or(PRECONDITION)
            }
            _ => {
                let version = body["version"].as_u64().unwrap();
                let mut entries = self.entries.write().unwrap();
                let entry = entries.entry(key).or_default();
                let is_new = if bug("backup-stale-copy") {
                    version != entry.version
                } else {
                    version > entry.version
                };
                if is_new {
                    let value = body["value"].clone();
                    *entry = Entry { version, value };
                }
                Ok(json!({}))
            }
        }
    }
}
