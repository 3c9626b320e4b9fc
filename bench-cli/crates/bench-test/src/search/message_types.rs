//! The types of message that nodes use, and which of them to aim a fault at.

use std::collections::BTreeMap;

use bench_evidence::store::journal::Journal;
use bench_harness::address::Address;
use bench_harness::rng_streams::RngStream;
use bench_harness::schedule::{Direction, Flag};
use serde_json::value::RawValue;

use super::trial::{choose, choose_weighted};

/// The most messages of a run to look at.
const MAX_MESSAGES: usize = 5_000;
/// A type that is rarer than one in this many messages is not favoured any further.
const MAX_RARITY: u64 = 9;

/// How much likelier a type is drawn if it looks like the wanted one. The looks of a protocol can mislead.
const PREFERENCE: u64 = 20;

/// Parts of the names of flags that are false in a promise.
const REFUSALS: [&str; 5] = ["reject", "denied", "refus", "fail", "nack"];

/// Who is at the other end of a node's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Party {
    Node,
    Service,
    Client,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MessageType {
    party: Party,
    kind: String,
    is_reply: bool,
    /// The first boolean field, which often tells a granted request from a refused one.
    flag: Option<Flag>,
}

impl MessageType {
    fn new(party: Party, body: &str) -> Option<MessageType> {
        let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(body).ok()?;
        let flag = fields
            .iter()
            .find_map(|(name, value)| Some(((*name).to_owned(), value.get().parse().ok()?)));
        let kind = serde_json::from_str(fields.get("type")?.get()).ok()?;
        Some(MessageType {
            party,
            kind,
            is_reply: fields.contains_key("in_reply_to"),
            flag,
        })
    }

    /// Returns whether the message may be a promise, such as a vote or an acknowledgement. Some protocols
    /// answer with a plain message that has a flag.
    fn is_promise(&self) -> bool {
        let is_refusal = |name: &str| {
            REFUSALS
                .iter()
                .any(|word| name.to_lowercase().contains(word))
        };
        self.flag
            .as_ref()
            .map_or(self.is_reply, |(name, value)| *value != is_refusal(name))
    }
}

/// The number of messages of each type.
#[derive(Clone, Debug, Default)]
pub(super) struct MessageTypes(BTreeMap<MessageType, u64>);

/// A node's sending or receiving a type of message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Event {
    pub(super) kind: String,
    pub(super) flag: Option<Flag>,
    pub(super) direction: Direction,
    /// Whether the message is between two nodes.
    pub(super) has_peer: bool,
}

impl Event {
    /// Returns whether a message between two nodes has this type and flag.
    pub(super) fn matches(&self, body: &str) -> bool {
        body.contains(&self.kind)
            && MessageType::new(Party::Node, body)
                .is_some_and(|one| one.kind == self.kind && one.flag == self.flag)
    }
}

/// The events that a fault can be aimed at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    Any,
    /// Any event, but most often a promise in this direction.
    Promise(Direction),
    /// A node's receiving a message of the protocol that is no reply, whether rare or not.
    Request,
    BetweenNodes,
    /// Messages between nodes, or between a node and a service.
    BetweenServers,
    /// A request to a service, or its reply.
    WithService,
    /// A node's reply to a client that its write has succeeded.
    Acknowledgement,
}

impl MessageTypes {
    pub(super) fn from_journal(journal: &Journal) -> MessageTypes {
        let sent = journal
            .messages()
            .iter()
            .take(MAX_MESSAGES)
            .map(|message| (Address::Node(message.src), message.dest, &message.body));
        let others = journal
            .others()
            .iter()
            .take(MAX_MESSAGES)
            .map(|message| (message.src, message.dest, &message.body));
        let mut types = MessageTypes::default();
        for (src, dest, body) in sent.chain(others) {
            let party = match (src, dest) {
                (Address::Client(_), _) | (_, Address::Client(_)) => Party::Client,
                (Address::Service(_), _) | (_, Address::Service(_)) => Party::Service,
                (Address::Node(_), Address::Node(_)) => Party::Node,
            };
            let Some(message) = MessageType::new(party, body) else {
                continue;
            };
            // Faults begin after the set-up.
            if !["init", "topology"].contains(&message.kind.trim_end_matches("_ok")) {
                *types.0.entry(message).or_default() += 1;
            }
        }
        types
    }

    /// Returns one request between nodes, and its reply.
    #[cfg(test)]
    pub(super) fn example() -> MessageTypes {
        let bodies = [
            r#"{"type":"vote"}"#,
            r#"{"type":"vote_ok","in_reply_to":1,"is_granted":true}"#,
        ];
        MessageTypes(
            bodies
                .into_iter()
                .filter_map(|body| Some((MessageType::new(Party::Node, body)?, 1)))
                .collect(),
        )
    }

    pub(super) fn add(&mut self, other: &MessageTypes) {
        for (message, count) in &other.0 {
            *self.0.entry(message.clone()).or_default() += count;
        }
    }

    pub(super) fn has_services(&self) -> bool {
        self.0.keys().any(|message| message.party == Party::Service)
    }

    pub(super) fn has_peer_traffic(&self) -> bool {
        self.0.keys().any(|message| message.party == Party::Node)
    }

    /// Returns whether nodes pass a type of message on to each other for their clients.
    fn is_forwarded(&self, message: &MessageType) -> bool {
        message.party == Party::Node
            && self.0.contains_key(&MessageType {
                party: Party::Client,
                ..message.clone()
            })
    }

    /// Returns the receipts of the rarest promises between nodes, such as votes, which mark changes of role.
    pub(super) fn rarest_promises(&self, count: usize) -> Vec<Event> {
        let mut promises: Vec<_> = self
            .0
            .iter()
            .filter(|(message, _)| {
                message.party == Party::Node && message.is_promise() && !self.is_forwarded(message)
            })
            .collect();
        promises.sort_by_key(|(_, count)| **count);
        let event = |(message, _): (&MessageType, _)| Event {
            kind: message.kind.clone(),
            flag: message.flag.clone(),
            direction: Direction::Receives,
            has_peer: true,
        };
        promises.into_iter().take(count).map(event).collect()
    }

    /// Draws an event. It favours the nodes' own protocol over what they forward for clients, and rare types
    /// over frequent ones, because those mark its important steps, such as an election.
    pub(super) fn draw_event(&self, wanted: Wanted, rng: &mut RngStream) -> Option<Event> {
        let group = |party: Party, forwarded: bool| -> Vec<(&MessageType, u64)> {
            let members = self.0.iter().filter(|(message, _)| {
                (message.party, self.is_forwarded(message)) == (party, forwarded)
            });
            members.map(|(message, count)| (message, *count)).collect()
        };
        let [protocol, forwarded, services, clients] = match wanted {
            Wanted::Any => [16, 1, 6, 3],
            Wanted::Promise(_) => [32, 1, 6, 1],
            Wanted::Request | Wanted::BetweenNodes => [16, 1, 0, 0],
            Wanted::BetweenServers => [16, 1, 6, 0],
            Wanted::WithService => [0, 0, 1, 0],
            Wanted::Acknowledgement => [0, 0, 0, 1],
        };
        let groups = [
            (group(Party::Node, false), protocol),
            (group(Party::Node, true), forwarded),
            (group(Party::Service, false), services),
            (group(Party::Client, false), clients),
        ];
        let members = choose_weighted(
            rng,
            groups
                .into_iter()
                .filter(|(members, _)| !members.is_empty()),
        )?;
        let total: u64 = members.iter().map(|(_, count)| count).sum();
        let weighted = members.into_iter().map(|(message, count)| {
            let rarity = (100 * (total / count).min(MAX_RARITY)).isqrt();
            let weight = match wanted {
                Wanted::Promise(_) if message.is_promise() => PREFERENCE * rarity,
                Wanted::Request if !message.is_reply && message.flag.is_none() => {
                    PREFERENCE * (1 + 100 * count / total)
                }
                Wanted::Request => 1,
                Wanted::Acknowledgement
                    if message.kind.ends_with("_ok") && message.kind != "read_ok" =>
                {
                    count
                }
                Wanted::Acknowledgement => 0,
                _ => rarity,
            };
            (message, weight)
        });
        let message = choose_weighted(rng, weighted)?;
        let direction = match (message.party, message.is_reply, wanted) {
            (Party::Client, true, _) | (Party::Service, false, _) => Direction::Sends,
            (Party::Client, false, _) | (Party::Service, true, _) => Direction::Receives,
            (Party::Node, _, Wanted::Promise(direction)) if message.is_promise() => direction,
            (Party::Node, _, Wanted::Request) => Direction::Receives,
            (Party::Node, ..) => choose(rng, &[Direction::Sends, Direction::Receives]),
        };
        Some(Event {
            kind: message.kind.clone(),
            flag: message.flag.clone(),
            direction,
            has_peer: message.party == Party::Node,
        })
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::rng_streams::StreamPurpose;

    use super::*;

    fn share(types: &[(Party, &str, u64)], wanted: Wanted, kind: &str) -> usize {
        let entry = |&(party, kind, count): &(Party, &str, u64)| {
            (
                MessageType {
                    party,
                    kind: kind.to_owned(),
                    is_reply: kind.ends_with("_ok"),
                    flag: None,
                },
                count,
            )
        };
        let (types, mut rng) = (
            MessageTypes(types.iter().map(entry).collect()),
            RngStream::new(1, StreamPurpose::Soak),
        );
        let events = (0..2_000).filter_map(|_| types.draw_event(wanted, &mut rng));
        events.filter(|event| event.kind == kind).count() / 20
    }

    #[test]
    fn rare_types_of_the_protocol_are_drawn_most_often() {
        let types = [
            (Party::Node, "heartbeat", 10_000),
            (Party::Node, "vote", 16),
            (Party::Node, "error", 1),
            (Party::Client, "error", 1),
        ];
        assert!((67..75).contains(&share(&types, Wanted::BetweenNodes, "vote")));
        assert!((4..8).contains(&share(&types, Wanted::BetweenNodes, "error")));
    }

    #[test]
    fn messages_of_clients_and_services_are_never_dropped() {
        let types = [(Party::Client, "add", 5), (Party::Service, "cas", 5)];
        let shares = [Wanted::BetweenNodes, Wanted::BetweenServers]
            .map(|wanted| share(&types, wanted, "cas"));
        assert_eq!(
            (shares, share(&types, Wanted::BetweenServers, "add")),
            ([0, 100], 0)
        );
    }
}
