//! Tests of message delivery to nodes, clients and services.

use node::Time;

use super::{Behaviour, Message, check, ms, run, settings};
use crate::address::{Address, ClientId, NodeId, Service};
use crate::history::{Function, OpType};
use crate::run::Run;
use crate::settings::{Latency, LatencyDistribution, Settings};

#[test]
fn every_message_is_counted_once() {
    let outcome = run(settings(3), Behaviour::Good);
    let operations = check(&outcome).stats.invocations;
    let broadcasts = outcome.events(OpType::Ok, Function::Broadcast).len() as u64;
    let counts = outcome.run.message_counts();
    // A request and an answer for each operation, and for `init` and `topology` on each node.
    assert_eq!(
        (counts.clients.sent, counts.clients.received),
        (2 * (operations + 6), 2 * (operations + 6))
    );
    assert_eq!(
        (counts.servers.sent, counts.servers.received),
        (2 * broadcasts, 2 * broadcasts)
    );
}

#[test]
fn messages_sent_before_a_launch_wait_for_the_node() {
    let mut run: Run<Message> = Run::new(settings(2), vec!["a".into(), "b".into()], 1);
    run.handle_started(Time::ZERO, NodeId(0));
    assert!(
        run.poll_delivery(Time::ZERO).is_some(),
        "the first node is asked to initialise"
    );
    let [sent, launched] = [Time::ZERO + ms(1), Time::ZERO + ms(5)];
    let (src, dest) = (Address::Node(NodeId(0)), Address::Node(NodeId(1)));
    run.handle_message(sent, src, dest, Message::Gossip(7))
        .expect("the node is on the network");
    assert_eq!(
        run.poll_delivery(launched),
        None,
        "nobody is there to read it"
    );
    run.handle_started(launched, NodeId(1));
    let given: Vec<Message> = std::iter::from_fn(|| run.poll_delivery(launched))
        .map(|delivery| delivery.payload)
        .collect();
    let init = Message::Rpc {
        kind: "init",
        value: None,
        msg_id: 1,
    };
    assert_eq!(given, [Message::Gossip(7), init]);
}

#[test]
fn clients_have_their_numbers_in_order_of_use() {
    let mut run: Run<Message> = Run::new(settings(2), vec!["a".into(), "b".into()], 1);
    run.handle_started(Time::ZERO, NodeId(1));
    run.handle_started(Time::ZERO, NodeId(0));
    let first = run.poll_delivery(Time::ZERO).expect("an init message");
    assert_eq!(
        (first.src, first.dest),
        (Address::Client(ClientId(0)), NodeId(1))
    );
    let stranger = run.handle_message(
        Time::ZERO,
        Address::Node(NodeId(1)),
        Address::Client(ClientId(9)),
        Message::Gossip(1),
    );
    assert_eq!(
        stranger.expect_err("nobody is called c9").to_string(),
        "client c9 is not (or no longer) on the network"
    );
    assert_eq!(run.message_counts().clients.sent, 2);
}

/// Node 0, which is cut off from the other node, sends requests to `lin-tso` at 0 ms.
#[test]
fn services_answer_over_the_network_and_through_partitions() {
    let latency = Latency {
        mean: ms(100),
        distribution: LatencyDistribution::Constant,
    };
    let mut run: Run<Message> = Run::new(
        Settings {
            latency,
            ..settings(2)
        },
        vec!["n0".to_owned(), "n1".to_owned()],
        17,
    );
    let (me, service) = (Address::Node(NodeId(0)), Address::Service(Service::LinTso));
    run.network.resume(Time::ZERO, NodeId(0));
    run.network.cut_links.insert((NodeId(1), NodeId(0)));
    for message in [Message::Timestamp, Message::Gossip(1), Message::Timestamp] {
        assert_eq!(run.handle_message(Time::ZERO, me, service, message), Ok(()));
    }
    let (mut answers, mut unanswered) = (Vec::new(), 0);
    while let Some(now) = Some(run.next_deadline()).filter(|&at| at < Time::ZERO + ms(1_000)) {
        while let Some(served) = run.poll_service(now) {
            unanswered += usize::from(served.answer.is_none());
        }
        while let Some(delivery) = run.poll_delivery(now) {
            assert_eq!((delivery.src, delivery.dest), (service, NodeId(0)));
            let took = now.saturating_since(Time::ZERO);
            assert!((ms(195)..=ms(205)).contains(&took), "{took:?}");
            answers.push(delivery.payload);
        }
    }
    assert_eq!(
        answers,
        [0, 1].map(|timestamp| Message::Served(timestamp.into()))
    );
    assert_eq!(unanswered, 1);
    let counts = run.message_counts();
    assert_eq!((counts.servers.sent, counts.servers.received), (5, 5));
    assert_eq!((counts.clients.sent, counts.clients.received), (0, 0));
}
