//! List-append transactions on one node, with two-phase locking of keys.

use crate::bug;
use crate::node::{Node, Reply, Service, UNSUPPORTED};
use serde_json::{json, Value};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, RwLock};

type Row = Arc<Mutex<Vec<Value>>>;

#[derive(Default)]
pub struct Locks {
    rows: RwLock<HashMap<i64, Row>>,
}

impl Locks {
    fn row(&self, key: i64) -> Row {
        if let Some(row) = self.rows.read().unwrap().get(&key) {
            return row.clone();
        }
        let mut rows = self.rows.write().unwrap();
        if bug("locks-row-created-twice") {
            rows.insert(key, Row::default());
        }
        rows.entry(key).or_default().clone()
    }
}

impl Service for Locks {
    fn start(_: Arc<Node>) -> Arc<Self> {
        Arc::default()
    }

    fn handle(&self, _: &str, body: &Value) -> Reply {
        let mut txn = body["txn"].as_array().ok_or(UNSUPPORTED)?.clone();
        let mut keys = Vec::new();
        for key in txn.iter().map(|op| op[1].as_i64().unwrap()) {
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        if !bug("locks-unordered") {
            keys.sort();
        }
        let rows: Vec<Row> = keys.iter().map(|&key| self.row(key)).collect();
        let mut held = HashMap::new();
        for (key, row) in keys.iter().zip(&rows) {
            held.insert(*key, row.lock().unwrap());
        }
        for op in &mut txn {
            let list = held.get_mut(&op[1].as_i64().unwrap()).unwrap();
            if op[0] == "append" {
                list.push(op[2].clone());
            } else if !list.is_empty() {
                op[2] = json!(**list);
            }
        }
        Ok(json!({"txn": txn}))
    }
}
