//! The typed messages that go into and come out of a node. Their JSON form is in [`crate::wire`].

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use crate::link::Incarnation;
use crate::link::{Header, is_default};
use crate::values::Value;

/// A node of the cluster: its index in the `node_ids` of `init`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize)]
pub struct PeerId(pub u32);

impl PeerId {
    /// Returns the ID as an index into per-node tables.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The values of one message. Reference-counted, because `tree` sends a batch to several peers and keeps it
/// until they acknowledge it.
pub type Batch = Arc<[Value]>;

/// The maximum size of a message's values in bytes: half of the longest line that a node reads. This is
/// enough for a link's probe, which holds up to 64 values of the maximum size.
pub(crate) const MAX_BATCH: usize = 32 << 20;

/// The client that a reply goes to, and the request that it answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplyTo {
    /// The requester's ID, such as `c1`.
    pub client: Arc<str>,
    /// The request's `msg_id`.
    pub msg_id: u64,
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Tells the node its ID and the cluster's size. Must be the first request.
    Init {
        /// This node.
        me: PeerId,
        /// The size of the cluster.
        nodes: u32,
    },
    /// Maelstrom's `topology`, if it does not list this node. It reaches all nodes at about the same time, so it
    /// serves as a common start signal.
    Topology,
    /// Like [`Request::Topology`], with this node's neighbours. Only `gossip` follows them.
    Neighbours(Box<[PeerId]>),
    /// Adds a value that must reach every node.
    Broadcast(Value),
    /// Asks for all values that the node knows.
    Read,
}

/// The answer to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Acknowledges `init`.
    InitOk,
    /// Acknowledges `topology`.
    TopologyOk,
    /// Acknowledges `broadcast`: the value will reach every node, and is in this node's log if it keeps one.
    BroadcastOk,
    /// Answers `read` with the first `len` values of the node's log. Storing only the length avoids a copy.
    ReadOk {
        /// The number of values to return.
        len: usize,
    },
    /// The request failed.
    Error {
        /// The kind of failure.
        code: ErrorCode,
        /// A human-readable explanation.
        text: Cow<'static, str>,
    },
}

/// Maelstrom's error codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// 0: no answer came in time. The request may still take effect.
    Timeout = 0,
    /// 1: the request's receiver does not exist.
    NodeNotFound = 1,
    /// 10: the request's type is unknown.
    NotSupported = 10,
    /// 11: the node cannot serve this now, for example because `init` has not come. Nothing happened; the
    /// client may try again.
    TemporarilyUnavailable = 11,
    /// 12: a field is missing or has the wrong type.
    MalformedRequest = 12,
    /// 13: an indefinite failure. The request may have taken effect.
    Crash = 13,
    /// 14: a definite failure. The request had no effect.
    Abort = 14,
    /// 20: there is no value for this key.
    KeyDoesNotExist = 20,
    /// 21: there is a value for this key already.
    KeyAlreadyExists = 21,
    /// 22: the request contradicts the receiver's state, such as a `cas` from another value.
    PreconditionFailed = 22,
    /// 30: the transaction was aborted, because it conflicts with another one.
    TxnConflict = 30,
}

impl ErrorCode {
    /// Returns the numeric code used on the wire.
    pub const fn number(self) -> u32 {
        self as u32
    }
}

/// A message from one node to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type")]
pub enum PeerMessage {
    /// A batch of the `tree` strategy; on the wire `broadcast_internal`, as in the tutorial.
    #[serde(rename = "broadcast_internal")]
    TreeBatch {
        /// Unique among this sender's messages.
        msg_id: u64,
        /// The values.
        #[serde(rename = "messages")]
        values: Batch,
    },
    /// The acknowledgement of a [`PeerMessage::TreeBatch`]; on the wire `broadcast_internal_ok`.
    #[serde(rename = "broadcast_internal_ok")]
    TreeAck {
        /// The batch's `msg_id`.
        in_reply_to: u64,
    },
    /// A message of a link, in the strategies `hub`, `direct` and `auto`; on the wire `batch`. Boxed, because
    /// messages move through several queues on their way.
    #[serde(rename = "batch")]
    Link(Box<LinkMessage>),
}

/// A message on a link: the link's header, values, and the fields of the strategies `hub` and `auto`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LinkMessage {
    /// Sequence number and acknowledgements.
    pub(crate) header: Header,
    /// The values. The first has sequence number `header.seq`.
    pub values: Batch,
    /// Whether the sender timed this batch to reach the hub just before the hub's next periodic send.
    pub(crate) aimed: bool,
    /// Whether the sender cannot reach the hub, and so needs other nodes to send it their values directly.
    pub(crate) hub_unreachable: bool,
    /// The hub's flush schedule or the cluster's plan, if there is one to announce.
    pub(crate) announcement: Option<Box<Announcement>>,
}

// Simulations allocate one of these for nearly every message, and allocators are fast up to this size.
const _: () = assert!(size_of::<LinkMessage>() <= 128);

impl LinkMessage {
    /// Returns the announcement, or an empty one.
    pub fn announcement(&self) -> Announcement {
        self.announcement.as_deref().copied().unwrap_or_default()
    }
}

/// Scheduling information that is piggybacked on link messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Announcement {
    /// The time from sending this message until the hub's next flush. Set only by a hub that flushes
    /// periodically.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) next_flush: Option<Duration>,
    /// The plan of an `auto` cluster, once it has been chosen.
    pub plan: Option<Plan>,
}

/// The strategy and batch timeout that `--strategy auto` has chosen for the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum Plan {
    /// The `hub` strategy: values go through the hub, which forwards them at this interval.
    Hub(Duration),
    /// The `direct` strategy: each node collects values for this long, and then sends them to all others.
    Direct(Duration),
}

/// A message that a node sends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transmit {
    /// A reply to a client.
    ToClient {
        /// The client and its request.
        to: ReplyTo,
        /// The answer.
        reply: Reply,
    },
    /// A message to another node.
    ToPeer {
        /// The receiver.
        to: PeerId,
        /// The message.
        message: PeerMessage,
    },
}
