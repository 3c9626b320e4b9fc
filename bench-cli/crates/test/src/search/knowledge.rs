//! What a search has learned about a node from its earlier runs, without knowing its protocol.

use std::borrow::Cow;
use std::collections::BTreeMap;

use bench_harness::address::Address;
use bench_harness::rng_streams::RngStream;
use serde::Deserialize;
use simtime::Coverage;

use crate::store::journal::Journal;

/// The maximum number of messages per run to inspect when counting message types.
const MAX_MESSAGES: usize = 5_000;

/// The number of messages of each `type`.
pub(super) type MessageCounts = BTreeMap<String, u64>;

#[derive(Clone, Debug, Default)]
pub(super) struct Knowledge {
    /// The source locations that earlier runs have reached, and at which a thread can be stalled.
    pub(super) sites: Vec<String>,
    /// The shortest stall that lets another thread run, in nanoseconds.
    pub(super) min_stall: u64,
    /// How many messages of each type the nodes have sent each other.
    message_types: MessageCounts,
}

impl Knowledge {
    pub(super) fn has_sites(&self) -> bool {
        !self.sites.is_empty()
    }

    pub(super) fn update_sites(&mut self, coverage: &Coverage) {
        let reached = coverage.sites().into_iter().filter(|(_, is_reached)| *is_reached);
        self.sites = reached.map(|(site, _)| site.location.to_string()).collect();
        self.min_stall = coverage.min_stall();
    }

    pub(super) fn count_messages(&mut self, counts: &MessageCounts) {
        for (kind, count) in counts {
            *self.message_types.entry(kind.clone()).or_default() += count;
        }
    }

    /// Picks a message type at random. Rare types are more likely to be picked, because they tend to mark
    /// important steps of a protocol, such as an election.
    pub(super) fn draw_message_type(&self, rng: &mut RngStream) -> Option<&str> {
        let weight = |count: u64| 1_000 / count.isqrt().isqrt().clamp(1, 1_000);
        let mut rest = rng.below(self.message_types.values().map(|count| weight(*count)).sum());
        let chosen = self.message_types.iter().find(|(_, count)| {
            let is_chosen = rest < weight(**count);
            rest = rest.saturating_sub(weight(**count));
            is_chosen
        });
        chosen.map(|(kind, _)| kind.as_str())
    }
}

/// Counts the messages between nodes by their type.
pub(super) fn count_message_types(journal: &Journal) -> MessageCounts {
    #[derive(Deserialize)]
    struct Typed<'a> {
        #[serde(borrow)]
        r#type: Cow<'a, str>,
    }
    let between_nodes = journal.messages().iter().filter(|message| matches!(message.dest, Address::Node(_)));
    let mut counts = MessageCounts::new();
    for message in between_nodes.take(MAX_MESSAGES) {
        if let Ok(body) = serde_json::from_str::<Typed<'_>>(&message.body) {
            *counts.entry(body.r#type.into_owned()).or_default() += 1;
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use bench_harness::rng_streams::Purpose;

    use super::*;

    #[test]
    fn rare_message_types_are_drawn_more_often() {
        let (mut known, mut rng) = (Knowledge::default(), RngStream::new(1, Purpose::Soak));
        assert_eq!(known.draw_message_type(&mut rng), None);
        known.count_messages(&[("heartbeat".to_owned(), 10_000), ("vote".to_owned(), 16)].into());
        let votes = (0..600).filter(|_| known.draw_message_type(&mut rng) == Some("vote")).count();
        assert!((450..550).contains(&votes), "{votes}");
    }
}
