//! Limits on what nodes write, so that a node that floods its output cannot exhaust the memory.
//!
//! The limits apply to data that accumulates, and to output far out of proportion to a node's input. A node
//! that keeps receiving messages may send any number in total.

use bench_evidence::error::RunError;
use bench_evidence::options::batcher;
use bench_evidence::store::journal::OVERHEAD;
use bench_evidence::wire::message::Body;
use bench_evidence::wire::names::AddressBook;
use bench_harness::address::{Address, NodeId};
use bench_harness::run::Run;

use crate::process::traced::InTransit;

/// The maximum size of one node's undelivered messages, in bytes.
const MAX_BACKLOG: usize = 128 << 20;
/// The maximum size of all undelivered messages, in bytes.
const MAX_TOTAL_BACKLOG: usize = 384 << 20;
/// The maximum size of the data in the key-value services, in bytes.
const MAX_STORED: usize = 256 << 20;
/// The maximum number of messages that a node may send to clients, in addition to its allowance of
/// [`REPLIES_PER_MESSAGE`] per received message.
const MAX_SURPLUS_REPLIES: u64 = 100_000;
/// The maximum total size, in bytes, of the messages that a node sends to clients beyond its allowance.
const MAX_SURPLUS_BYTES: usize = 128 << 20;
/// The maximum number of messages that a node may send to nodes and services, in addition to its allowance of
/// [`SENDS_PER_MESSAGE`] per received message.
const MAX_SURPLUS_SENDS: u64 = 1_000_000;
/// The maximum number of bytes that a node may write to stderr, in addition to its allowance of
/// [`STDERR_PER_MESSAGE`] per received message.
const MAX_SURPLUS_STDERR: u64 = 256 << 20;

/// The number of messages that a node may send to clients for each message that it receives.
const REPLIES_PER_MESSAGE: u64 = 4;
/// The number of messages that a node may send to nodes and services for each message that it receives.
const SENDS_PER_MESSAGE: u64 = 100;
/// The number of bytes that a node may write to stderr for each message that it receives.
const STDERR_PER_MESSAGE: u64 = 64 << 10;

/// The minimum number of bytes sent between two calls of [`FloodGuard::audit`].
const MIN_AUDIT_INTERVAL: usize = 4 << 20;

/// Counters of one node's input and output.
#[derive(Clone, Copy, Debug, Default)]
struct NodeTraffic {
    received: u64,
    /// The number of messages sent to nodes and services.
    sent: u64,
    /// The number of messages sent to clients.
    replies: u64,
    surplus_bytes: usize,
    service_bytes: usize,
    stderr_bytes: u64,
}

/// Counts the traffic of each node, and ends the run if one floods.
#[derive(Debug)]
pub(crate) struct FloodGuard {
    nodes: Vec<NodeTraffic>,
    /// The number of bytes that may still be sent before the next audit is due.
    credit: usize,
    batched: u64,
}

impl FloodGuard {
    pub(crate) fn new(nodes: usize) -> FloodGuard {
        FloodGuard {
            nodes: vec![NodeTraffic::default(); nodes],
            credit: MIN_AUDIT_INTERVAL,
            batched: 0,
        }
    }

    pub(crate) fn count_received(&mut self, node: NodeId, body: &Body) {
        self.nodes[node.index()].received += batcher::message_count(&body.0);
    }

    /// Adds the further messages in a batch, before [`FloodGuard::count_sent`] counts it as one.
    pub(crate) fn count_batched(&mut self, node: NodeId, body: &Body) {
        let further = batcher::message_count(&body.0).saturating_sub(1);
        self.nodes[node.index()].sent += further;
        self.batched += further;
    }

    /// Returns how many more messages the nodes have written than their batchers have sent.
    pub(crate) fn batched(&self) -> u64 {
        self.batched
    }

    /// Counts the output that nodes have written while running ahead of the simulated clock.
    pub(crate) fn count_held(&mut self, bytes: usize) {
        self.credit = self.credit.saturating_sub(bytes);
    }

    /// Counts the reply of a service, which may be far longer than the request.
    pub(crate) fn count_served(&mut self, bytes: usize) {
        self.credit = self.credit.saturating_sub(bytes + OVERHEAD);
    }

    /// Counts a message of `bytes` bytes, and fails if the node sends far more than it receives.
    pub(crate) fn count_sent(
        &mut self,
        names: &AddressBook,
        node: NodeId,
        dest: Address,
        bytes: usize,
    ) -> Result<(), RunError> {
        self.credit = self.credit.saturating_sub(bytes + OVERHEAD);
        let traffic = &mut self.nodes[node.index()];
        let received = traffic.received;
        if let Address::Client(_) = dest {
            traffic.replies += 1;
            let surplus = traffic
                .replies
                .saturating_sub(REPLIES_PER_MESSAGE * received);
            traffic.surplus_bytes = if surplus > 0 {
                traffic.surplus_bytes + bytes
            } else {
                0
            };
            if surplus > MAX_SURPLUS_REPLIES || traffic.surplus_bytes > MAX_SURPLUS_BYTES {
                let what = format!(
                    "it sent {} messages to clients, and received {received}",
                    traffic.replies
                );
                return Err(flood(names.of(node), "STDOUT", &what));
            }
            return Ok(());
        }
        traffic.sent += 1;
        if let Address::Service(_) = dest {
            traffic.service_bytes += bytes;
        }
        if traffic.sent > MAX_SURPLUS_SENDS + SENDS_PER_MESSAGE * received {
            let what = format!("it sent {} messages, and received {received}", traffic.sent);
            return Err(flood(names.of(node), "STDOUT", &what));
        }
        Ok(())
    }

    /// Counts output on stderr, and fails if the node logs far too much for the number of messages it
    /// received.
    pub(crate) fn count_stderr(
        &mut self,
        names: &AddressBook,
        node: NodeId,
        lines: &[String],
    ) -> Result<(), RunError> {
        let traffic = &mut self.nodes[node.index()];
        traffic.stderr_bytes += lines
            .iter()
            .map(|line| (line.len() + OVERHEAD) as u64)
            .sum::<u64>();
        if traffic.stderr_bytes > MAX_SURPLUS_STDERR + STDERR_PER_MESSAGE * traffic.received {
            let what = "it writes far more than a log of its messages";
            return Err(flood(names.of(node), "STDERR", what));
        }
        Ok(())
    }

    /// Returns whether enough bytes have been sent to call [`FloodGuard::audit`] again.
    pub(crate) fn is_audit_due(&self) -> bool {
        self.credit == 0
    }

    /// Measures the undelivered messages and the services' stores, and fails if they are too large.
    pub(crate) fn audit(
        &mut self,
        names: &AddressBook,
        run: &Run<Body>,
        in_transit: &[InTransit],
    ) -> Result<(), RunError> {
        let mut backlogs = vec![0; self.nodes.len()];
        for (src, dest, Body(text)) in run.undelivered() {
            // A service's reply is added to the backlog of the node that sent the request.
            if let (Address::Node(node), _) | (_, Address::Node(node)) = (src, dest) {
                backlogs[node.index()] += text.len() + OVERHEAD;
            }
        }
        for (backlog, bytes) in backlogs.iter_mut().zip(in_transit) {
            *backlog += bytes.output;
        }
        let input: usize = in_transit.iter().map(|bytes| bytes.input).sum();
        let total = input + backlogs.iter().sum::<usize>();

        let node = max_by_key(names, |node| backlogs[node.index()]);
        let backlog = backlogs[node.index()];
        if backlog > MAX_BACKLOG || total - input > MAX_TOTAL_BACKLOG {
            let what = format!("{} MiB of its messages wait for delivery", backlog >> 20);
            return Err(flood(names.of(node), "STDOUT", &what));
        }
        // The senders of a node's input are no longer known.
        if total > MAX_TOTAL_BACKLOG {
            let what = format!(
                "it has sent the most, and {} MiB of messages wait for delivery",
                total >> 20
            );
            return Err(flood(names.of(self.busiest(names)), "STDOUT", &what));
        }

        let stored = run.stored_bytes();
        if stored > MAX_STORED {
            let node = max_by_key(names, |node| self.nodes[node.index()].service_bytes);
            let what = format!("the key-value services hold {} MiB", stored >> 20);
            return Err(flood(names.of(node), "STDOUT", &what));
        }
        // An audit's cost grows with the amount of data, so audit less often when there is more.
        self.credit = MIN_AUDIT_INTERVAL.max((total + stored) / 32);
        Ok(())
    }

    /// Returns the node that has sent the most messages to nodes and services.
    pub(crate) fn busiest(&self, names: &AddressBook) -> NodeId {
        max_by_key(names, |node| self.nodes[node.index()].sent)
    }
}

fn max_by_key<K: Ord>(names: &AddressBook, key: impl Fn(NodeId) -> K) -> NodeId {
    names
        .nodes()
        .max_by_key(|&node| key(node))
        .expect("a run has a node")
}

fn flood(node: &str, stream: &str, evidence: &str) -> RunError {
    RunError::Limit {
        what: format!("node {node} floods its {stream}: {evidence}"),
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::address::{ClientId, Service};
    use bench_harness::settings::{Settings, node_names};
    use node::Time;

    use super::*;

    const N1: NodeId = NodeId(1);

    fn cluster(nodes: usize) -> (FloodGuard, AddressBook, Run<Body>) {
        let names = node_names(nodes);
        (
            FloodGuard::new(nodes),
            AddressBook::new(&names),
            Run::new(Settings::default(), names, 1),
        )
    }

    fn assert_names_n1(result: Result<(), RunError>, evidence: &str) {
        let error = result.expect_err("a flood").to_string();
        assert!(
            error.contains("node n1 floods") && error.contains(evidence),
            "{error}"
        );
    }

    #[test]
    fn output_is_unlimited_while_the_node_receives_messages() {
        for dest in [Address::Node(NodeId(0)), Address::Client(ClientId(0))] {
            let (mut guard, names, _) = cluster(2);
            for _ in 0..2 * MAX_SURPLUS_SENDS {
                guard.count_received(N1, &"{}".into());
                guard
                    .count_sent(&names, N1, dest, 100_000)
                    .expect("no flood");
            }
            let (mut guard, names, _) = cluster(2);
            let mut sends = 0..=MAX_SURPLUS_SENDS;
            assert_names_n1(
                sends.try_for_each(|_| guard.count_sent(&names, N1, dest, 20)),
                "received 0",
            );
        }
    }

    #[test]
    fn a_backlog_names_its_sender_and_not_its_receiver() {
        let (mut guard, names, mut run) = cluster(25);
        let body = Body::from(&*" ".repeat(1 << 20));
        let send = |run: &mut Run<Body>, src, count| {
            for _ in 0..count {
                let (src, dest) = (Address::Node(src), Address::Node(NodeId(0)));
                run.handle_message(Time::ZERO, src, dest, body.clone())
                    .expect("a receiver");
            }
        };
        names.nodes().for_each(|node| send(&mut run, node, 10));
        guard
            .audit(&names, &run, &[])
            .expect("the backlog of a paused node");
        send(&mut run, N1, 120);
        assert_names_n1(
            guard.audit(&names, &run, &[]),
            "130 MiB of its messages wait",
        );
    }

    #[test]
    fn full_services_name_the_node_that_wrote_most() {
        let (mut guard, names, mut run) = cluster(3);
        let (value, dest) = ("x".repeat(1 << 20), Address::Service(Service::LinKv));
        for key in 0..=MAX_STORED >> 20 {
            let write = format!(r#"{{"type":"write","key":{key},"value":"{value}"}}"#);
            guard
                .count_sent(&names, N1, dest, write.len())
                .expect("few messages");
            run.handle_message(Time::ZERO, Address::Node(N1), dest, Body::from(&*write))
                .expect("a service");
            while run.poll_service(Time::from_nanos(u64::MAX / 2)).is_some() {}
        }
        assert_names_n1(guard.audit(&names, &run, &[]), "services hold");
    }
}
