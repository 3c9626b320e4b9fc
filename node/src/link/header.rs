//! The link's message header: sequence numbers, acknowledgements and gap reports.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Time;

/// Identifies one lifetime of a node's process.
///
/// Each restart gets a higher number, so that peers can tell a restarted node from its predecessor. It is
/// zero if the driver knows that this is the first start.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize,
)]
pub struct Incarnation(pub u64);

/// Returns whether a field has its default value, and can be omitted on the wire.
pub(crate) fn is_default<T: Default + PartialEq>(field: &T) -> bool {
    *field == T::default()
}

/// The link-level header of a message between nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Header {
    /// The sender's incarnation.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) from: Incarnation,
    /// The receiver's incarnation as the sender last saw it, if any. A receiver that has restarted since then
    /// ignores this message's sequence numbers and acknowledgements.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) to: Option<Incarnation>,
    /// The sequence number of the message's first value. Each direction of a link counts from zero.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) seq: u64,
    /// The cumulative acknowledgement: how many values the sender has received without a gap.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) ack: u64,
    /// How long ago the last acknowledged value arrived. The peer subtracts this from its round-trip sample.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) ack_delay: Option<Duration>,
    /// Whether the sender wants an acknowledgement at once.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) ack_requested: bool,
    /// In a retransmission: how many retransmissions the link has sent, this one included. Otherwise zero.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) retransmission: u64,
    /// The highest [`Header::retransmission`] that the sender has received.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) retransmissions_received: u64,
    /// The gap report: ranges received beyond `ack`, in ascending order. The peer retransmits the values
    /// between them.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) received: Box<[Range<u64>]>,
}

/// A message that a link wants to send: `count` values, starting at sequence number `header.seq`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Packet {
    pub(crate) header: Header,
    /// The number of values. [`Link::log_indices`](super::Link::log_indices) returns their indices.
    pub(crate) count: usize,
}

/// What a link learned from an incoming header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HeaderInfo {
    /// The acknowledged packet, if it yields a valid round-trip sample.
    pub(crate) acked: Option<AckedPacket>,
    /// The peer has been restarted since it was last heard.
    pub(crate) restarted: bool,
}

/// The timing of an acknowledged packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AckedPacket {
    /// When the message was sent.
    pub(crate) sent_at: Time,
    /// How long the peer held the packet before acknowledging it.
    pub(crate) ack_delay: Duration,
}
