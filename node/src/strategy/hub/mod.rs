//! Two hops: every value goes to one hub, and from there to all other nodes, its leaves.
//!
//! ```text
//!            L                  ≤ W                  L
//! leaf ─── batch ──► hub ─── until its flush ──► all leaves
//! ```
//!
//! **The hub flushes periodically** ([`hub_node`]). In each period W it sends at most one message to each
//! leaf, and none when there is nothing to send.
//!
//! **A leaf aims** ([`leaf`]). It collects its clients' values, and sends them so that they arrive just
//! before the hub's flush. They would otherwise have waited at the hub for that time. So, with a constant
//! latency, every node has a value after W + 2·L at most. The [cost model](crate::cost_model) gives the
//! number of messages. A leaf learns when to send from the hub's answers, without synchronised clocks and
//! without a configured latency.
//!
//! **Where latencies vary** ([`jitter`]), a leaf sends its batch early enough for a slow trip, and later values at once
//! while they may still make the flush. That costs some messages, and spares half of the batches a second period.
//!
//! **An extra flush** forwards the batches that a stall has made late ([`late_batches`]). Extra flushes cost messages, so
//! the hub can afford them for two stalls at its start. It earns one more, up to four, for every eight periods in
//! which no batch was late.
//!
//! **A detour** handles an unreachable hub ([`detour`]). A leaf that cannot reach the hub sends to all other
//! leaves. They send it their own new values directly in return. So nodes that can reach each other keep
//! spreading values, with no election and nothing to undo afterwards, since receivers drop duplicates.
//!
//! # Details
//!
//! - **Responsibility.** The origin is responsible for a value until the hub has acknowledged it, then the
//!   hub until every leaf has. [Links](crate::link) deliver after any fault that ends, so every accepted
//!   value reaches every node.
//! - **Start.** A leaf cannot aim before the hub has answered it. If the period is short, it sends each value at
//!   once. With a long period, that would cost 7 % more messages in a run of 20 s. But all nodes learn the topology
//!   at about the same time. So leaves hold their first batches until nearly a period after that, and the hub
//!   flushes when the batches have arrived.
//! - **End.** The hub learns that its last flush arrived only from each leaf's next message. A leaf with
//!   nothing else to send must send a bare acknowledgement.
//! - **Restarts.** A restarted node and its peer on each link send each other everything that they know. The
//!   hub delivers what it did not know to all others. So all that is in any node's log spreads again, even if
//!   all nodes were killed at once.

mod detour;
mod hub_node;
mod jitter;
mod late_batches;
mod leaf;

use std::time::Duration;

use self::hub_node::Hub;
use self::leaf::Leaf;
use super::Linked;
use crate::links::Links;
use crate::message::PeerId;

/// The hub is the first node.
pub(super) const HUB: PeerId = PeerId(0);

/// With at least this period, leaves hold back their first batches so that they reach the hub together.
const LONG_PERIOD: Duration = Duration::from_millis(900);
/// The assumed maximum skew between the nodes' starts. Under Maelstrom it was 40 to 70 ms on a busy machine.
const SPREAD: Duration = Duration::from_millis(100);

/// Creates the hub if `me` is the first node, and a leaf otherwise.
pub(super) fn build(me: PeerId, nodes: u32, period: Duration, links: Links) -> Box<dyn Linked> {
    if me == HUB {
        Box::new(Hub::new(nodes, period, links))
    } else {
        Box::new(Leaf::new(me, nodes, period, links))
    }
}
