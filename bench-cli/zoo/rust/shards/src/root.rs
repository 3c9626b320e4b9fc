//! List-append transactions that swap the whole database, one value in lin-kv.

use crate::bug;
use crate::node::{Node, Reply, Service, CONFLICT, MISMATCH, NO_KEY, UNAVAILABLE, UNSUPPORTED};
use serde_json::{json, Value};
use std::{sync::Arc, time::Duration};

const PATIENCE: Duration = Duration::from_secs(1);
const ATTEMPTS: usize = 5;

pub struct Root {
    node: Arc<Node>,
}

impl Root {
    fn load(&self) -> Reply {
        match self.node.rpc("lin-kv", json!({"type": "read", "key": "root"}), PATIENCE) {
            Ok(mut body) => Ok(body["value"].take()),
            Err(code) if code == NO_KEY || bug("root-timeout-as-empty") => Ok(json!({})),
            // Definite, since nothing has been written.
            Err(_) => Err(UNAVAILABLE),
        }
    }

    fn swap(&self, from: Value, to: Value) -> Reply {
        let cas = json!({"type": "cas", "key": "root", "from": from, "to": to, "create_if_not_exists": true});
        self.node.rpc("lin-kv", cas, PATIENCE)
    }
}

fn apply(db: &mut Value, txn: &mut [Value]) {
    for op in txn {
        let key = format!("k{}", op[1]);
        if op[0] == "r" {
            op[2] = db.get(&key).cloned().unwrap_or_default();
        } else if let Some(list) = db[&key].as_array_mut() {
            list.push(op[2].clone());
        } else {
            db[&key] = json!([op[2]]);
        }
    }
}

impl Service for Root {
    fn start(node: Arc<Node>) -> Arc<Self> {
        Arc::new(Root { node })
    }

    fn handle(&self, _: &str, body: &Value) -> Reply {
        for _ in 0..ATTEMPTS {
            let mut txn = body["txn"].as_array().ok_or(UNSUPPORTED)?.clone();
            let old = self.load()?;
            let mut new = old.clone();
            apply(&mut new, &mut txn);
            if new != old {
                match self.swap(old, new) {
                    Err(MISMATCH) => continue,
                    other => other?,
                };
            }
            return Ok(json!({"txn": txn}));
        }
        Err(CONFLICT)
    }
}
