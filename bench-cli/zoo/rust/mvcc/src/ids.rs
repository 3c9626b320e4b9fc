//! unique-ids: the node's name and a sequence number, reserved on disk in blocks.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use serde_json::{json, Value};

use crate::node::{bug, Node, Server};

const BLOCK_SIZE: u64 = 16;

pub struct Ids {
    node: Node,
    /// The unused part of the current block. A restart skips it.
    reserved: Mutex<Range<u64>>,
}

impl Ids {
    pub fn start(node: Node) -> Arc<Ids> {
        let first = node.load();
        node.save(first + BLOCK_SIZE);
        Arc::new(Ids { node, reserved: Mutex::new(first..first + BLOCK_SIZE) })
    }
}

impl Server for Ids {
    fn handle(&self, message: &Value) {
        let mut reserved = self.reserved.lock().unwrap();
        let reply = json!({"type": "generate_ok", "id": format!("{}-{}", self.node.id, reserved.start)});
        if reserved.is_empty() {
            reserved.end += BLOCK_SIZE;
            if bug("ids-reply-before-save") {
                // BUG ids-reply-before-save: the first id of a block is sent before the block is reserved.
                reserved.start += 1;
                self.node.reply(message, reply);
                self.node.save(reserved.end);
                return;
            }
            self.node.save(reserved.end);
        }
        reserved.start += 1;
        self.node.reply(message, reply);
    }
}
