//! Two hops: every value goes to one hub, and from there to all other nodes, its leaves.
//!
//! ```text
//!            L                  ≤ W                  L
//! leaf ─── batch ──► hub ─── until its flush ──► all leaves
//! ```
//!
//! This is the star of `node/examples/star.rs`, with acknowledgements, and with leaves that batch too. L is the network's
//! latency, and the *period* W is the batch timeout. To *flush* is to send all collected values. A *stall* is a short pause
//! of a node or of the network, as on a busy machine.
//!
//! **The hub flushes periodically** ([`hub_node`]). In each period it sends at most one message to each
//! leaf, and none when there is nothing to send.
//!
//! **A leaf aims** ([`leaf`]). It collects its clients' values, and sends them so that they arrive 10.5 ms
//! before the hub's flush. Sent any earlier, they would only wait at the hub instead, so batching in the leaf adds no second wait.
//! A leaf learns when to send from the hub's answers, without synchronised clocks and without a configured latency.
//! The [cost model](crate::cost_model) gives the number of messages.
//!
//! What the nodes do depends on the period:
//!
//! | period | the leaves | the hub | every node has a value after |
//! |---|---|---|---|
//! | below 250 ms | send each value at once | flushes one period after the first value arrives | W + 2·L |
//! | from 250 ms | aim; until the hub has answered, they send at once | flushes on a fixed schedule | W + 2·L + 10.5 ms |
//! | from 900 ms | aim, and also hold back their first batches | begins its schedule when those arrive | the same, if L ≤ W / 2 |
//!
//! In less than 250 ms, a leaf among 25 nodes seldom has two values, so aiming would cost more messages than it saves.
//! Among 5 nodes, it would save some.
//!
//! The bounds hold for a constant latency, without faults or stalls. Maelstrom usually reports one latency less, because
//! a read waits behind the batch that is on its way to the node. After a stall of up to 100 ms, the bound is W + 2·L + the
//! stall + 30 ms. The delays of two stalls add up if they hit the same value, or if one of them falls in the first two
//! periods. If stalls are frequent or latencies vary, a batch can miss its flush, and a value then takes 2·W + 2·L.
//!
//! **Where latencies vary** ([`jitter`]), a leaf sends its batch early enough for a slow trip, and later values at once
//! while they may still make the flush. That costs some messages, but without it half of the batches would miss the flush
//! and wait another period.
//!
//! **An extra flush** forwards the batches that a stall has made late ([`late_batches`]). Extra flushes cost messages, so
//! the hub has a budget. It starts with enough for two stalls, and gains enough for one more after every eight periods
//! without a late batch, up to four.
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
//! - **Start.** A leaf cannot aim before the hub has answered it. With a period below 900 ms, it sends each value at
//!   once until then. With a longer one, that would cost 7 % more messages in a run of 20 s. The nodes therefore use
//!   Maelstrom's `topology` message as a common start, since all get it at about the same time. Leaves hold their first
//!   batches for nearly a period after it, and the hub flushes when those have arrived.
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

/// With a shorter period than this, the hub keeps no fixed schedule: leaves send at once, and the hub
/// forwards one period after the first value arrives. That takes fewer messages.
const MIN_PERIOD: Duration = Duration::from_millis(250);
/// With at least this period, leaves hold back their first batches so that they reach the hub together.
const LONG_PERIOD: Duration = Duration::from_millis(900);
/// The assumed maximum skew between the nodes' starts. Under Maelstrom it was 40 to 70 ms on a busy machine.
const SPREAD: Duration = Duration::from_millis(100);

/// Returns the time after which every node has a value, with a constant one-way `latency` and without faults.
pub(super) fn longest_delay(period: Duration, latency: Duration) -> Duration {
    let margin = if period < MIN_PERIOD {
        Duration::ZERO
    } else {
        leaf::MARGIN
    };
    period + latency * 2 + margin
}

/// Creates the hub if `me` is the first node, and a leaf otherwise.
pub(super) fn build(me: PeerId, nodes: u32, period: Duration, links: Links) -> Box<dyn Linked> {
    if me == HUB {
        Box::new(Hub::new(nodes, period, links))
    } else {
        Box::new(Leaf::new(me, nodes, period, links))
    }
}
