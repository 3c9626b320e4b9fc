//! Tells a node that is still working through its input from one that hangs. The clients of both time out.

use std::collections::HashSet;
use std::time::Duration;

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::list;
use bench_harness::history::{History, Process};
use serde_json::Value as Json;

use super::{Defect, Explanation};
use crate::routes;
use crate::store::journal::{Journal, Message};

/// A request that has waited for this long was behind other input.
const MIN_WAIT: Duration = Duration::from_secs(1);

pub(super) fn explain(history: &History, journal: &Journal) -> Option<Explanation> {
    let nodes = busy_nodes(history, journal);
    if nodes.is_empty() {
        return None;
    }

    let names = list(nodes.iter().map(|node| &history.nodes()[node.index()]));
    Some(Explanation {
        defect: Defect::FallsBehind,
        percent: 0,
        text: format!(
            "When the run ended, {names} still had earlier messages to work through, so the last read timed out."
        ),
    })
}

/// Lists the broadcast nodes whose final read has timed out while they were handling older input.
pub fn busy_nodes(history: &History, journal: &Journal) -> Vec<NodeId> {
    let events = history.events();
    if !routes::exist_in(history) || events.iter().any(|event| event.process == Process::Nemesis) {
        return Vec::new();
    }

    let mut busy = Vec::new();
    for read in events
        .iter()
        .filter(|event| event.is_final && event.is_time_out())
    {
        let name = history.node_of(read.process);
        let Some(index) = history.nodes().iter().position(|node| **node == *name) else {
            continue;
        };
        let node = NodeId(index as u32);
        let asked_at = history.event(read.invocation).time;
        if !busy.contains(&node) && makes_progress(node, asked_at, journal.messages()) {
            busy.push(node);
        }
    }
    busy
}

/// Returns whether `node` answers an old request after `since`, or mentions a value for the first time.
///
/// Other messages prove nothing, since the timer of a deadlocked node may go on sending what it has.
fn makes_progress(node: NodeId, since: u64, messages: &[Message]) -> bool {
    let mut old_requests = HashSet::new();
    let mut mentioned = HashSet::new();
    for message in messages {
        let Address::Node(dest) = message.dest else {
            continue;
        };
        if message.src != node && dest != node {
            continue;
        }
        let Ok(body) = serde_json::from_str::<Json>(&message.body) else {
            continue;
        };

        if dest == node {
            if message
                .delivered
                .is_some_and(|at| Duration::from_nanos(since.saturating_sub(at)) > MIN_WAIT)
            {
                old_requests.extend(body["msg_id"].as_u64().map(|id| (message.src, id)));
            }
            continue;
        }

        let answers_old_request = body["in_reply_to"]
            .as_u64()
            .is_some_and(|id| old_requests.remove(&(dest, id)));
        let known = mentioned.len();
        mentioned.extend(listed_values(&body));
        if message.sent > since && (answers_old_request || mentioned.len() > known) {
            return true;
        }
    }
    false
}

fn listed_values(body: &Json) -> impl Iterator<Item = u64> {
    let fields = body
        .as_object()
        .into_iter()
        .flat_map(|fields| fields.values());
    fields
        .filter_map(Json::as_array)
        .flatten()
        .filter_map(Json::as_u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn message(src: u32, second: u64, body: &str) -> Message {
        Message {
            src: NodeId(src),
            dest: Address::Node(NodeId(1 - src)),
            sent: second * SECOND,
            delivered: Some(second * SECOND),
            lost: None,
            body: body.into(),
            reply: None,
        }
    }

    #[test]
    fn only_work_on_old_input_is_progress() {
        for (last_message, expected) in [
            (r#"{"in_reply_to": 1}"#, true),
            (r#"{"values": [9]}"#, true),
            (r#"{"in_reply_to": 2}"#, false),
            (r#"{"values": [8, 7], "tick": 55}"#, false),
        ] {
            let messages = [
                message(0, 1, r#"{"values": [7, 8], "tick": 5}"#),
                message(1, 2, r#"{"msg_id": 1, "values": [9]}"#),
                message(1, 11, r#"{"msg_id": 2, "values": []}"#),
                message(0, 11, last_message),
            ];
            assert_eq!(
                makes_progress(NodeId(0), 10 * SECOND, &messages),
                expected,
                "{last_message}"
            );
        }
    }
}
