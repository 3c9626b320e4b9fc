//! Detects premature retransmissions: requests that are sent again before a reply could have arrived.
//!
//! This serves `g-set`. The runs of `broadcast` have their [causes](crate::causes).

use std::time::Duration;

use bench_harness::address::{Address, NodeId};
use rustc_hash::FxHashMap;

use crate::store::journal::{Journal, Message};

/// A summary of the requests that nodes retransmitted before a reply could have arrived.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PrematureRetries {
    /// The fraction of all messages between nodes that are premature retransmissions.
    pub share: f64,
    /// The sender and receiver of the retransmission with the median delay.
    pub link: (NodeId, NodeId),
    /// The median delay between a request and its premature retransmission.
    pub after: Duration,
}

/// A hash of a request's body without its `msg_id`.
type RequestContent = u64;

impl Journal {
    /// Summarises the requests between nodes that were retransmitted within `round_trip`, after a batcher has `held` them for
    /// up to that long. Returns `None` if they are less than a fifth of the messages.
    ///
    /// A repeated request does not count if its sender had just received the same content. In that case the
    /// sender was forwarding the request, not retransmitting it after a timeout.
    pub fn premature_retries(
        &self,
        round_trip: Duration,
        held: Duration,
    ) -> Option<PrematureRetries> {
        /// The maximum number of messages to examine, which is enough to reveal the pattern.
        const MAX_MESSAGES: usize = 50_000;
        const MIN_SHARE: f64 = 0.2;
        /// If a node sends a message within this time of receiving an identical one, it counts as forwarded.
        const FORWARDING_NANOS: u64 = 10_000_000;
        let messages =
            self.messages()
                .iter()
                .take(MAX_MESSAGES)
                .filter_map(|message| match message.dest {
                    Address::Node(dest) => Some((message, dest, content(message))),
                    _ => None,
                });
        let messages: Vec<_> = messages.collect();
        let mut arrivals: FxHashMap<(NodeId, RequestContent), Vec<u64>> = FxHashMap::default();
        for (message, dest, content) in &messages {
            let (Some(content), Some(at)) = (content, message.delivered) else {
                continue;
            };
            arrivals.entry((*dest, *content)).or_default().push(at);
        }
        let mut last_sent: FxHashMap<(NodeId, NodeId, RequestContent), u64> = FxHashMap::default();
        let mut hasty = Vec::new();
        for &(message, dest, content) in &messages {
            let (src, now) = (message.src, message.sent);
            let Some(content) = content else { continue };
            let Some(before) = last_sent.insert((src, dest, content), now) else {
                continue;
            };
            let causes = now.saturating_sub(FORWARDING_NANOS + held.as_nanos() as u64)..=now;
            let arrivals = arrivals.get(&(src, content)).map_or(&[][..], Vec::as_slice);
            let after = Duration::from_nanos(now - before);
            if after < round_trip + held && !arrivals.iter().any(|at| causes.contains(at)) {
                hasty.push((after, (src, dest)));
            }
        }
        let share = hasty.len() as f64 / messages.len().max(1) as f64;
        hasty.sort_unstable();
        let &(after, link) = hasty.get(hasty.len() / 2)?;
        (share >= MIN_SHARE).then_some(PrematureRetries { share, link, after })
    }
}

/// Hashes a request's body without its `msg_id`. Returns `None` if the body has no `msg_id`, because the
/// sender then expects no reply.
fn content(request: &Message) -> Option<RequestContent> {
    request
        .body
        .contains("\"msg_id\":")
        .then(|| request.content_hash())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use node::Time;

    use super::*;

    const ROUND_TRIP: Duration = Duration::from_millis(200);

    /// Runs the detection on messages that take 100 ms each. Each is a send time in milliseconds, a sender, a
    /// receiver and a value.
    fn found(messages: impl IntoIterator<Item = (u64, u32, u32, u64)>) -> Option<PrematureRetries> {
        let mut messages: Vec<_> = messages.into_iter().collect();
        messages.sort_unstable();
        let mut journal = Journal::default();
        for (number, (at, src, dest, value)) in messages.into_iter().enumerate() {
            let body: Arc<str> =
                format!(r#"{{"type":"gossip","msg_id":{number},"messages":[{value}]}}"#).into();
            let link = (Address::Node(NodeId(src)), Address::Node(NodeId(dest)));
            let times = [at, at + 100]
                .map(|ms| Time::from_nanos(ms * 1_000_000))
                .into();
            journal.deliver(link, times, body, None);
        }
        journal.premature_retries(ROUND_TRIP, Duration::ZERO)
    }

    #[test]
    fn requests_that_are_repeated_before_their_answer_are_found() {
        let every = |period: u64| (0..20).map(move |time| (time * period, 0, 1, 7));
        let hasty = found(every(150)).expect("too soon");
        assert_eq!(
            (hasty.after, hasty.link),
            (Duration::from_millis(150), (NodeId(0), NodeId(1)))
        );
        assert!(hasty.share > 0.9, "{hasty:?}");
        assert_eq!(found(every(250)), None);
        assert_eq!(
            found((0..20).map(|value| (value * 10, 0, 1, value))),
            None,
            "each value once"
        );
        assert_eq!(found([]), None);
    }

    /// Two nodes pass a value on to each other, and to a third, whenever they receive it.
    #[test]
    fn endless_forwarding_is_not_retransmission() {
        let passed = (0..20).flat_map(|time| {
            [
                (time * 100, 0, 1, 7),
                (time * 100, 1, 0, 7),
                (time * 100, 1, 2, 7),
            ]
        });
        assert_eq!(found(passed), None);
    }
}
