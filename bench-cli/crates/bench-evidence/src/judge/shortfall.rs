//! The finding that clients made too few operations, and where their requests waited.

use std::time::Duration;

use bench_harness::address::Address;
use bench_harness::settings::{Faults, Settings};
use rustc_hash::FxHashMap;

use super::{Cause, Finding};
use crate::options::engine::ClockKind;
use crate::store::journal::Journal;

/// Where requests spent most of their time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    /// Before delivery. As in Maelstrom, a node's queue holds a request back while a delayed message is being delivered.
    Network,
    /// Between the delivery of a request and the reply.
    Node,
}

impl Wait {
    /// Finds the place, if any, that accounts for more than half of the time `per_operation`.
    fn from_journal(journal: &Journal, per_operation: Duration) -> Option<Wait> {
        let (mut requests, mut in_network, mut in_node) = (0_u64, 0, 0);
        let mut unanswered = FxHashMap::default();
        for message in journal.others() {
            let (client, request_delivered) = match (message.src, message.dest) {
                (Address::Client(client), _) => (client, message.delivered),
                (_, Address::Client(client)) => (client, None),
                _ => continue,
            };
            // A wait ends with the reply or, after a timeout, with the client's next request.
            in_node += unanswered
                .remove(&client)
                .map_or(0, |since| message.sent.saturating_sub(since));
            if let Some(delivered) = request_delivered {
                requests += 1;
                in_network += delivered.saturating_sub(message.sent);
                unanswered.insert(client, delivered);
            }
        }
        let (wait, nanos) = if in_node > in_network {
            (Wait::Node, in_node)
        } else {
            (Wait::Network, in_network)
        };
        (Duration::from_nanos(nanos.checked_div(requests)?) > per_operation / 2).then_some(wait)
    }
}

/// Returns a finding if a run made far fewer `operations` than its rate and time limit ask for.
pub fn few_operations(settings: &Settings, operations: u64, clock: ClockKind) -> Option<Finding> {
    few_operations_in(None, settings, operations, clock)
}

/// Like [`few_operations`], and names the cause if the run's `journal` shows it.
pub fn few_operations_in(
    journal: Option<&Journal>,
    settings: &Settings,
    operations: u64,
    clock: ClockKind,
) -> Option<Finding> {
    /// Maelstrom's generator alone falls short by up to a tenth.
    const MAX_SHORTFALL: f64 = 0.25;
    let asked = settings.rate * settings.time_limit.as_secs_f64();
    // Intervals are uniform from 0 to twice their mean, so their count has a variance of a third of its mean.
    let noise = 4.0 * (asked / 3.0).sqrt();
    if asked - operations as f64 <= noise.max(MAX_SHORTFALL * asked) {
        return None;
    }
    // Clients that are behind their schedule never pause.
    let each = settings
        .time_limit
        .mul_f64(settings.client_count() as f64 / operations.max(1) as f64);
    let is_simulated = clock == ClockKind::Simulated;
    let wait = match journal {
        Some(journal) => Wait::from_journal(journal, each),
        // A network without latency has no queue.
        None => (is_simulated && settings.latency.mean.is_zero()).then_some(Wait::Node),
    };
    let has_faults = settings.nemesis.faults != Faults::default() || settings.message_faults.any();
    let cause = match wait {
        None => "",
        Some(_) if has_faults && journal.is_none() => "",
        Some(Wait::Network) if has_faults => "Requests waited in the network's queue. ",
        Some(Wait::Network) => {
            "Requests waited in the network's queue, behind delayed messages from other nodes. "
        }
        Some(Wait::Node) if !is_simulated => "The node or a busy machine held the clients up. ",
        Some(Wait::Node) if has_faults => "The node or the faults held the clients up. ",
        Some(Wait::Node) => "The node held the clients up. ",
    };
    let ms = 1e3 * each.as_secs_f64();
    let decimals = if ms < 10.0 { 2 } else { 0 };
    let sentence =
        format!("clients made {operations} of the {asked:.0} operations that --rate asks for");
    Some(Finding::new(Cause::FewOperations, sentence).with_evidence(format!(
        "{cause}A client makes one operation at a time, here one in {ms:.decimals$} ms, and --concurrency adds clients. \
         Fewer operations raise msgs/op"
    )))
}

#[cfg(test)]
mod tests {
    use bench_harness::address::{ClientId, NodeId};
    use node::Time;

    use super::*;

    /// Explains a run in which 25 clients make an operation every second, with these waits in ms.
    fn explained(in_network: u64, in_node: u64) -> String {
        let (client, node) = (Address::Client(ClientId(0)), Address::Node(NodeId(0)));
        let at = |ms: u64| Time::from_nanos(ms * 1_000_000);
        let mut journal = Journal::default();
        for sent in (0..20).map(|second| 1000 * second) {
            let replied = at(sent + in_network + in_node);
            journal.deliver(
                (client, node),
                (at(sent), at(sent + in_network)),
                "{}".into(),
                None,
            );
            journal.deliver((node, client), (replied, replied), "{}".into(), None);
        }
        few_operations_in(
            Some(&journal),
            &Settings::default(),
            500,
            ClockKind::Simulated,
        )
        .unwrap()
        .evidence
    }

    #[test]
    fn only_the_place_in_which_requests_waited_is_named() {
        assert!(explained(900, 1).starts_with("Requests waited in the network's queue"));
        assert!(explained(100, 900).starts_with("The node held the clients up"));
        assert!(
            explained(10, 20)
                .starts_with("A client makes one operation at a time, here one in 1000 ms")
        );
    }
}
