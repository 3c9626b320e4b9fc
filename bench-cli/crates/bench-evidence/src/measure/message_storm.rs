//! Detects message storms: nodes that keep sending each other messages without end.

use std::time::Duration;

use bench_harness::address::Address;
use serde_json::Value as Json;

use super::budget::MIN_MESSAGES;
use crate::error::RunError;
use crate::store::journal::Message;

/// Returns a generous upper bound on the messages per operation that a sensible algorithm needs in a cluster
/// of `nodes` nodes.
pub fn most_per_operation(nodes: usize) -> usize {
    // Twice the cost of flooding leaves room for retransmissions and periodic messages.
    (2 * flooding(nodes)).clamp(40, 40 * nodes.max(1))
}

/// Returns the messages per operation if each node sends each value to all others, which acknowledge it.
///
/// This is 20 for 5 nodes and 600 for 25, since half of the operations are reads.
pub fn flooding(nodes: usize) -> usize {
    nodes * nodes.saturating_sub(1)
}

/// Returns how many messages the nodes may send in the names of clients, once the history has this many `events`.
pub fn max_copied_requests(nodes: usize, events: usize) -> u64 {
    MIN_MESSAGES + (most_per_operation(nodes) * events) as u64
}

/// Fails if `sent`, the number of messages between nodes, is far too high both for the number of client requests
/// and for timers in the `elapsed` time.
/// In real time, the machine's speed limits such a storm. In simulated time, the clock would almost stop.
///
/// `requests` counts the messages from clients, one per operation. `busiest` returns the name of the node
/// that sent the most.
pub fn ensure_no_storm<'a>(
    nodes: usize,
    sent: u64,
    requests: u64,
    elapsed: Duration,
    busiest: impl FnOnce() -> &'a str,
) -> Result<(), RunError> {
    // A ticker of one millisecond sends a message and its acknowledgement over each link.
    let by_timers = 2 * flooding(nodes) as u64 * elapsed.as_millis() as u64;
    if sent < MIN_MESSAGES.max(10 * most_per_operation(nodes) as u64 * requests + by_timers) {
        return Ok(());
    }
    let what = format!(
        "the nodes sent {sent} messages to each other for {requests} client requests (node {} sent the most), more than timers \
         explain. Do they reply to replies, or forward values that they have already seen? With --real-time, the \
         storm is slower",
        busiest()
    );
    Err(RunError::Limit { what })
}

/// Describes a storm whose latest `messages` mostly go to a service. Returns `None` if they go to other nodes.
pub fn at_service(messages: &[Message], names: &[String]) -> Option<RunError> {
    const SAMPLE: usize = 1000;
    /// So many equal requests among the sample are a loop, even if all nodes take part in the storm.
    const MIN_COPIES: usize = 10;

    let latest = &messages[messages.len().saturating_sub(SAMPLE)..];
    let requests: Vec<&Message> = latest
        .iter()
        .filter(|message| matches!(message.dest, Address::Service(_)))
        .collect();
    if 2 * requests.len() <= latest.len() {
        return None;
    }

    let identities: Vec<_> = requests
        .iter()
        .map(|request| (request.src, request.content_hash()))
        .collect();
    let counts = identities
        .iter()
        .map(|one| identities.iter().filter(|other| *other == one).count());
    let (copies, request) = counts.zip(&requests).max_by_key(|(copies, _)| *copies)?;
    let body: Json = serde_json::from_str(&request.body).ok()?;
    let reply: Json = serde_json::from_str(request.reply.as_deref()?).ok()?;
    let kind = body["type"].as_str()?;
    let node = &names[request.src.index()];
    let service = request.dest;

    let answer = match reply["code"].as_u64() {
        Some(20) => "key-does-not-exist. Create the key before you retry".to_owned(),
        Some(22) => "precondition-failed. Read the value again before each retry".to_owned(),
        Some(code) => format!("with the error {code}"),
        None => format!("{kind}_ok. Pause between the requests, or check what ends that loop"),
    };
    let what = if copies >= MIN_COPIES {
        format!("{node} repeats the same {kind} to {service}, which keeps answering {answer}")
    } else {
        format!(
            "the nodes send {service} requests without end, such as a {kind} from {node}. Check what ends that loop"
        )
    };
    Some(RunError::Limit { what })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fast_ticker_is_no_storm_and_the_same_messages_in_a_moment_are() {
        let is_storm = |elapsed| ensure_no_storm(5, 83_200, 200, elapsed, || "n0").is_err();
        assert!(!is_storm(Duration::from_secs(20)) && is_storm(Duration::from_millis(20)));
    }
}
