//! Message counts, and the queueing delay of clients' requests.

use std::time::Duration;

use node::Time;

/// The numbers of messages sent and received, separately for clients and servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MessageCounts {
    /// Messages from or to a client.
    pub clients: Count,
    /// Messages between nodes, and between nodes and services.
    pub servers: Count,
    /// How long clients' requests waited behind messages between nodes.
    pub request_delays: DeliveryDelays,
}

/// The number of messages of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// Messages sent.
    pub sent: u64,
    /// Messages received. The rest were dropped, or were still in flight at the end.
    pub received: u64,
}

/// Statistics on how long messages were queued before delivery. Extra time caused by the driver polling late
/// is not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeliveryDelays {
    /// The number of messages.
    pub count: u64,
    /// The sum of their delays, in nanoseconds.
    total: u64,
    /// The longest delay, in nanoseconds.
    max: u64,
}

impl MessageCounts {
    /// Adds the counts of messages sent to services. `request_delays` stays unchanged.
    #[must_use]
    pub(crate) fn with_services(mut self, services: MessageCounts) -> MessageCounts {
        self.clients.add(services.clients);
        self.servers.add(services.servers);
        self
    }
}

impl Count {
    fn add(&mut self, other: Count) {
        self.sent += other.sent;
        self.received += other.received;
    }
}

impl DeliveryDelays {
    /// Returns the mean delay, or zero if there were no messages.
    pub fn mean(&self) -> Duration {
        Duration::from_nanos(self.total / self.count.max(1))
    }

    /// Returns the longest delay, or zero if there were no messages.
    pub fn max(&self) -> Duration {
        Duration::from_nanos(self.max)
    }

    /// Records the delay of one message.
    pub(super) fn add(&mut self, sent: Time, delivered: Time) {
        let delay = delivered.as_nanos().saturating_sub(sent.as_nanos());
        self.count += 1;
        self.total += delay;
        self.max = self.max.max(delay);
    }
}
