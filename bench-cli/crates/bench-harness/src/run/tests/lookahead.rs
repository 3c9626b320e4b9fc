//! Looking ahead announces only what then happens, and does not change a run.

use std::collections::VecDeque;

use node::Time;
use proptest::prelude::*;

use super::{Behaviour, Message, edn, ms, react, settings};
use crate::address::{Address, NodeId};
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::run::Run;
use crate::settings::{
    Faults, Latency, LatencyDistribution, MessageFaults, Nemesis, Settings, WorkloadKind,
};

#[derive(Default)]
struct Trace {
    /// The time, receiver and ID of each delivery.
    deliveries: Vec<(Time, NodeId, u64)>,
    history: String,
    /// The most deliveries that were announced to one node at once.
    longest_batch: usize,
}

/// Runs nodes that send a message to a random node for each one that they get, as long as it is not their turn to
/// rest, and that answer after up to `slowest_ms`.
fn trace(settings: &Settings, seed: u64, slowest_ms: u64, looks_ahead: bool) -> Trace {
    let count = settings.node_count;
    let mut run = Run::new(
        settings.clone(),
        (0..count).map(|i| format!("n{i}")).collect(),
        seed,
    );
    run.enable_lookahead();
    let nodes = || (0..count as u32).map(NodeId);
    nodes().for_each(|node| run.handle_started(Time::ZERO, node));
    let (mut trace, mut rng) = (
        Trace::default(),
        RngStream::new(seed, StreamPurpose::Stdout),
    );
    let (mut seen, mut outputs) = (
        vec![Vec::new(); count],
        Vec::<(Time, NodeId, Address, Message)>::new(),
    );
    let (mut announced, mut quiet_until) = (vec![VecDeque::new(); count], vec![Time::ZERO; count]);
    while !run.is_over() {
        let now = outputs
            .iter()
            .map(|(at, ..)| *at)
            .fold(run.next_deadline(), Time::min);
        for (_, src, dest, message) in outputs.extract_if(.., |(at, ..)| *at <= now) {
            let _ = run.handle_message(now, Address::Node(src), dest, message);
        }
        run.handle_timeout(now);
        while let Some(delivery) = run.poll_delivery(now) {
            let node = delivery.dest;
            match announced[node.index()].pop_front() {
                Some(expected) => assert_eq!((now, delivery.id), expected),
                None => assert!(
                    now >= quiet_until[node.index()],
                    "{delivery:?} was not announced"
                ),
            }
            trace.deliveries.push((now, node, delivery.id));
            let mut sent = react(
                Behaviour::NoGossip,
                node,
                count,
                &mut seen,
                delivery.src,
                delivery.payload,
            );
            if rng.chance(0.8) {
                sent.push((
                    Address::Node(NodeId(rng.index(count) as u32)),
                    Message::Gossip(0),
                ));
            }
            let at = now + ms(rng.below(slowest_ms));
            outputs.extend(
                sent.into_iter()
                    .map(|(dest, message)| (at, node, dest, message)),
            );
        }
        for node in nodes().filter(|_| looks_ahead) {
            quiet_until[node.index()] = run.look_ahead(now, node).max(quiet_until[node.index()]);
            let next: VecDeque<_> = run
                .next_deliveries(node)
                .map(|(at, id, ..)| (at, id))
                .collect();
            assert!(
                next.iter()
                    .take(announced[node.index()].len())
                    .eq(&announced[node.index()])
            );
            trace.longest_batch = trace.longest_batch.max(next.len());
            announced[node.index()] = next;
        }
    }
    Trace {
        history: edn(run.history()),
        ..trace
    }
}

fn slow_network(nodes: usize, rate: f64) -> Settings {
    let latency = Latency {
        mean: ms(100),
        distribution: LatencyDistribution::Constant,
    };
    Settings {
        rate,
        latency,
        time_limit: ms(1_000),
        recovery: ms(200),
        ..settings(nodes)
    }
}

#[test]
fn a_node_learns_of_several_messages_at_once() {
    assert!(trace(&slow_network(25, 100.0), 1, 0, true).longest_batch >= 4);
}

proptest! {
    #![proptest_config(test_helpers::props::config(200))]

    #[test]
    fn a_run_is_the_same_with_and_without_looking_ahead(
        seed: u64,
        workload in prop::sample::select(WorkloadKind::ALL),
        nodes in 1..12_usize,
        rate in 5.0..200.0,
        distribution in prop::sample::select(LatencyDistribution::ALL),
        slowest_ms in prop::sample::select(&[0, 20, 300][..]),
        has_faults: bool,
    ) {
        let mut settings = Settings { workload, ..slow_network(nodes, rate) };
        if seed.is_multiple_of(4) {
            settings.latency.distribution = distribution;
        }
        if has_faults {
            settings.nemesis = Nemesis { faults: Faults::partition(), interval: ms(200) };
            settings.message_faults = MessageFaults { loss: 0.2, duplication: 0.2 };
        }
        let [plain, ahead] = [false, true].map(|looks_ahead| trace(&settings, seed, slowest_ms, looks_ahead));
        prop_assert_eq!(plain.deliveries, ahead.deliveries);
        prop_assert_eq!(plain.history, ahead.history);
    }
}
