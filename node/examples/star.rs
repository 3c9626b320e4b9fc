//! A plain star for the workload `broadcast`, with which the bundled `hub` is compared.
//!
//! A leaf sends each value to the centre at once, and the centre forwards what it has collected on a ticker. Nothing is
//! acknowledged, so a partition loses values.
//!
//! ```sh
//! cargo build --release -p glomers-node --example star
//! bench-cli sweep --bin target/release/examples/star --batch-timeout 400,800,1500
//! ```

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use node::runtime::{Caller, Context, Handler, serve};
use serde::Deserialize;
use serde_json::json;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology,
    Broadcast { message: i64 },
    Read,
    Gossip { values: Vec<i64> },
}

struct Star {
    period: Duration,
    values: BTreeSet<i64>,
    /// What the centre has learnt since its last tick.
    unsent: Vec<i64>,
}

impl Handler for Star {
    type Request = Request;

    fn on_init(&mut self, cx: &mut Context<Star>) {
        if is_centre(cx) {
            cx.after(self.period, Star::tick);
        }
    }

    fn on_request(&mut self, cx: &mut Context<Star>, from: Caller, request: Request) {
        match request {
            Request::Topology => cx.reply(from, json!({})),
            Request::Read => cx.reply(from, json!({"messages": self.values})),
            Request::Gossip { values } => self.learn(cx, values),
            Request::Broadcast { message } => {
                self.learn(cx, vec![message]);
                if !is_centre(cx) {
                    cx.send(cx.ids()[0], json!({"type": "gossip", "values": [message]}));
                }
                cx.reply(from, json!({}));
            }
        }
    }
}

impl Star {
    fn learn(&mut self, cx: &Context<Star>, values: Vec<i64>) {
        self.values.extend(&values);
        if is_centre(cx) {
            self.unsent.extend(values);
        }
    }

    fn tick(&mut self, cx: &mut Context<Star>) {
        let values = std::mem::take(&mut self.unsent);
        if !values.is_empty() {
            for leaf in cx.peers() {
                cx.send(leaf, json!({"type": "gossip", "values": values}));
            }
        }
        cx.after(self.period, Star::tick);
    }
}

fn is_centre(cx: &Context<Star>) -> bool {
    cx.id() == cx.ids()[0]
}

fn main() -> io::Result<()> {
    let ms = std::env::var("BATCH_TIMEOUT_MS")
        .ok()
        .and_then(|ms| ms.parse().ok())
        .filter(|ms| *ms > 0)
        .ok_or_else(|| {
            io::Error::other("set BATCH_TIMEOUT_MS to a number of milliseconds above 0")
        })?;

    serve(Star {
        period: Duration::from_millis(ms),
        values: BTreeSet::new(),
        unsent: Vec::new(),
    })
}
