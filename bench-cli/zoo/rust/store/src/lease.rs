//! Unique ids from blocks that nodes lease from a counter in lin-kv.

use crate::bug;
use crate::node::{Node, Reply, Server};
use crate::node::{NOT_SUPPORTED, NO_KEY, TIMEOUT, UNAVAILABLE};
use serde_json::{json, Value};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const BLOCK: u64 = 16;
const ATTEMPTS: usize = 5;
const KV_TIMEOUT: Duration = Duration::from_millis(500);

pub struct Lease {
    node: Arc<Node>,
    block: Mutex<Range<u64>>,
}

impl Lease {
    /// The first id that nobody has leased.
    fn counter(&self) -> Result<u64, u64> {
        let read = json!({"type": "read", "key": "next"});
        match self.node.call("lin-kv", read, KV_TIMEOUT) {
            Ok(body) => Ok(body["value"].as_u64().unwrap()),
            Err(NO_KEY) => Ok(0),
            Err(code) => Err(code),
        }
    }

    fn try_lease(&self) -> Result<Range<u64>, u64> {
        let from = self.counter()?;
        let to = from + BLOCK;
        let cas = json!({
            "type": "cas", "key": "next", "from": from, "to": to,
            "create_if_not_exists": true,
        });
        match self.node.call("lin-kv", cas, KV_TIMEOUT) {
            Ok(_) => Ok(from..to),
            // See whether it went through after all.
            Err(TIMEOUT) if bug("lease-timeout-read-back") && self.counter()? >= to => Ok(from..to),
            // A block that may or may not be ours stays unused.
            Err(code) => Err(code),
        }
    }
}

impl Server for Lease {
    fn start(node: Arc<Node>) -> Arc<Self> {
        let block = Mutex::new(0..0);
        Arc::new(Lease { node, block })
    }

    fn handle(&self, kind: &str, _: &Value) -> Reply {
        if kind != "generate" {
            return Err(NOT_SUPPORTED);
        }
        let mut block = self.block.lock().unwrap();
        if block.is_empty() {
            *block = (0..ATTEMPTS)
                .find_map(|_| self.try_lease().ok())
                .ok_or(UNAVAILABLE)?;
        }
        Ok(json!({"id": block.next()}))
    }
}
