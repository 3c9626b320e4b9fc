//! The senders and receivers of messages: nodes, clients and services.

use std::fmt;

/// A node, identified by its index in the list of nodes.
pub use node::PeerId as NodeId;

use crate::named;

/// A client, identified by the number in its name: `c7` is 7.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u32);

/// The sender or receiver of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Address {
    Node(NodeId),
    Client(ClientId),
    Service(Service),
}

impl fmt::Display for Address {
    /// Writes Maelstrom's name for the address: `n0`, `c7`, `lin-kv`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Node(NodeId(node)) => write!(f, "n{node}"),
            Address::Client(ClientId(client)) => write!(f, "c{client}"),
            Address::Service(service) => f.write_str(service.name()),
        }
    }
}

/// A service that Maelstrom provides to nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Service {
    /// A linearizable key-value store.
    LinKv,
    /// A sequentially consistent key-value store: reads may be stale.
    SeqKv,
    /// An eventually consistent key-value store, in which the last write wins: updates may be lost.
    LwwKv,
    /// A linearizable timestamp oracle: each timestamp is greater than the previous one.
    LinTso,
}

named!(Service, "service",
    LinKv => "lin-kv", SeqKv => "seq-kv", LwwKv => "lww-kv", LinTso => "lin-tso");
