//! Nodes for Maelstrom and the Gossip Glomers challenges, in Rust.
//!
//! # Begin with the star
//!
//! A node that *batches* collects values for a while, the *batch timeout*, and then sends them all in one message. A
//! longer timeout saves messages, and makes values wait longer.
//!
//! `node/examples/star.rs` is a whole batched broadcast server in about 100 lines. One node is the *centre*, and all
//! others are *leaves*. A leaf sends each value to the centre at once, and the centre forwards what it has collected once
//! per batch timeout. To build, run and sweep it:
//!
//! ```sh
//! cargo build --release -p glomers-node --example star
//! BATCH_TIMEOUT_MS=300 bench-cli test --challenge 3e --bin target/release/examples/star
//! bench-cli sweep --bin target/release/examples/star --batch-timeout 400,800,1500
//! ```
//!
//! The star never resends, so a partition loses values. The default strategy of [the broadcast
//! node](#the-broadcast-node), `strategy::hub`, is the step from there. It acknowledges values and sends them again, and
//! its leaves batch too, without a second wait.
//!
//! # Write a node
//!
//! This is a whole node for challenge 2, `unique-ids`:
//!
//! ```no_run
//! use node::runtime::{Caller, Context, Handler, serve};
//! use serde_json::{Value, json};
//!
//! struct UniqueIds(u64);
//!
//! impl Handler for UniqueIds {
//!     type Request = Value;
//!
//!     fn on_request(&mut self, cx: &mut Context<Self>, from: Caller, _: Value) {
//!         self.0 += 1;
//!         cx.reply(from, json!({"id": format!("{}-{}", cx.id(), self.0)}));
//!     }
//! }
//!
//! fn main() -> std::io::Result<()> {
//!     serve(UniqueIds(0))
//! }
//! ```
//!
//! [`runtime::Handler`] is for any workload. The runtime does the rest: JSON lines, `init`, replies and
//! errors, requests to other nodes and to Maelstrom's services, timers. `node/examples` has more:
//! `counter.rs` keeps its state in `seq-kv`, and `log.rs` is a replicated log for challenge 5c.
//!
//! # The broadcast node
//!
//! The rest of this crate is a batched broadcast node for challenge 3e. Every node accepts values from
//! clients and answers at once. It delivers each value to every other node with few messages, because values
//! travel in batches. How data flows:
//!
//! ```text
//! stdin ─ lines ─► wire ─ Request, PeerMessage ─► Node ─ Transmit ─► wire ─ bytes ─► stdout
//!                  (runtime: threads, clock)       │
//!                                                  ├─ Values     what this node knows, in order of arrival
//!                                                  └─ strategy   to whom new values go, and when
//!                                                       tree     the baseline, with its own acks
//!                                                       gossip ┐ over links: reliable delivery to one peer
//!                                                       direct │
//!                                                       hub    ┘   auto chooses between direct and hub
//! ```
//!
//! [`Node`] is a state machine without I/O and without a clock. Its driver passes in messages and the time,
//! and takes out messages and the next deadline. Under Maelstrom the driver is [`runtime`]. A simulation does
//! the same in simulated time, with typed messages instead of JSON. Equal inputs and an equal seed give equal
//! outputs.
//!
//! | module | content |
//! |---|---|
//! | [`runtime`] | stdin, stdout, threads, the real clock; nodes of your own |
//! | `message` | the typed messages into and out of a broadcast node |
//! | [`wire`] | their JSON form, Maelstrom's protocol |
//! | `names` | the names of the nodes, from `init` |
//! | [`values`] | JSON values, and the log of those that a node knows |
//! | `node` | the state machine; `node::log` holds events back until their values are logged |
//! | `config` | the user's settings |
//! | `time` | time as the state machine sees it |
//! | `timer_queue` | a priority queue of deadlines |
//! | `strategy` | to whom new values go, and when |
//! | `strategy::hub` | two hops: the hub flushes periodically, and leaves time their batches to match |
//! | `strategy::direct` | one hop, from the origin to every node |
//! | `strategy::auto` | chooses one of these two for a user's target, by the public [`cost_model`] |
//! | `strategy::gossip` | from neighbour to neighbour in Maelstrom's topology |
//! | `strategy::tree` | the baseline, a published protocol; [`TreeGrid`] is its geometry |
//! | `links` | a node's links to all its peers |
//! | `link` | reliable delivery to one peer: sender, receiver, round-trip time |
//! | [`storage`] | the write-ahead log; only the runtime opens files |
//! | `rng` | seeded jitter |
//! | `batcher` | batches the messages of any other node, whose program it starts |
//! | [`command`] | the command line of `node` and `bench-cli node` |
//!
//! Modules without a link are private: `cargo doc --document-private-items` shows them.

#![warn(missing_docs)]

pub mod batcher;
pub mod command;
mod config;
pub mod durations;
mod link;
mod links;
mod message;
mod names;
mod node;
#[cfg(test)]
#[path = "../tests/it/props.rs"]
mod props;
mod rng;
pub mod runtime;
pub mod storage;
mod strategy;
mod time;
mod timer_queue;
pub mod values;
pub mod wire;

pub use config::{Config, StrategyKind, Target};
pub use message::{
    Announcement, Batch, ErrorCode, Incarnation, LinkMessage, PeerId, PeerMessage, Plan, Reply,
    ReplyTo, Request, Transmit,
};
pub use node::{Node, Recovery, STALL, Start};
pub use strategy::auto::cost_model;
pub use strategy::tree::TreeGrid;
pub use time::Time;
pub use timer_queue::{Deadline, TimerQueue};
pub use values::{Value, Values};

/// A hash of this crate's source files, by which a sweep tells the runs of two revisions of the node apart.
pub const REVISION: &str = env!("NODE_REVISION");
