//! Nodes that send messages without end.

use super::RunError;

/// The most messages between `nodes` nodes for each operation that any sensible algorithm needs.
pub fn most_per_operation(nodes: usize) -> usize {
    // Some repeat them, or send others now and then.
    (2 * flooding(nodes)).clamp(40, 40 * nodes.max(1))
}

/// The messages for each operation if each node sends each value to all others, which answer: 5 nodes send
/// 20, and 25 nodes 600, since half of the operations are reads.
pub fn flooding(nodes: usize) -> usize {
    nodes * nodes.saturating_sub(1)
}

/// Ends a simulated run whose nodes send messages without end. In real time, the machine's speed limits them;
/// simulated time would hardly advance.
///
/// `requests` is the number of messages that nodes have got from clients: one for each operation.
/// `busiest` names the node that sent the most.
pub(crate) fn refuse<'a>(
    nodes: usize,
    sent: u64,
    requests: u64,
    busiest: impl FnOnce() -> &'a str,
) -> Result<(), RunError> {
    /// No shorter run is worth a word.
    const LEAST: u64 = 50_000;
    if sent < LEAST.max(10 * most_per_operation(nodes) as u64 * requests) {
        return Ok(());
    }
    let what = format!(
        "the nodes sent {sent} messages to each other for {requests} requests of clients, most of all node {}, and \
         simulated time does not limit that. Do they answer answers? Only a message with a msg_id wants one. With \
         --real-time, this machine's speed is the limit",
        busiest()
    );
    Err(RunError::Limit { what })
}
