use std::collections::VecDeque;

use super::*;

fn at(ms: u64) -> Time {
    Time::from_nanos(ms * 1_000_000)
}

fn from(msg_id: u64) -> ReplyTo {
    ReplyTo {
        client: "c1".into(),
        msg_id,
    }
}

/// Creates `n1` of 3 nodes, recovered from a log with `values`. The hub is `n0`.
fn with_log(start: Start, incarnation: u64, values: &[i64]) -> Node {
    let mut log = Values::default();
    for value in values {
        log.insert(&Value::Int(*value));
    }
    let mut node = Node::new(Config::default(), Time::ZERO, 1);
    node.recover(Recovery {
        incarnation: Incarnation(incarnation),
        start,
        log: Some(log),
    });
    node.on_request(
        at(0),
        from(0),
        Request::Init {
            me: PeerId(1),
            nodes: 3,
        },
    );
    node
}

fn replies(node: &mut Node) -> Vec<(u64, Reply)> {
    let sent: VecDeque<Transmit> = std::iter::from_fn(|| node.poll_transmit()).collect();
    let replies = sent.into_iter().filter_map(|transmit| match transmit {
        Transmit::ToClient { to, reply } => Some((to.msg_id, reply)),
        Transmit::ToPeer { .. } => None,
    });
    replies.collect()
}

#[test]
fn nothing_leaves_before_its_values_are_in_the_log_and_order_is_kept() {
    let mut node = with_log(Start::First, 0, &[]);
    assert_eq!(replies(&mut node), [(0, Reply::InitOk)]);
    node.on_request(at(1), from(1), Request::Broadcast(7.into()));
    node.on_request(at(1), from(2), Request::Read);
    node.on_request(at(1), from(3), Request::Broadcast(8.into()));
    assert_eq!(replies(&mut node), []);
    assert_eq!(
        (node.next_deadline(), node.unlogged()),
        (None, &[7.into(), 8.into()][..])
    );
    node.on_logged(at(2));
    let expected = [
        (1, Reply::BroadcastOk),
        (2, Reply::ReadOk { len: 1 }),
        (3, Reply::BroadcastOk),
    ];
    assert_eq!(replies(&mut node), expected);
    assert!(node.unlogged().is_empty() && node.next_deadline().is_some());
    node.on_request(at(3), from(4), Request::Broadcast(7.into()));
    assert_eq!(
        replies(&mut node),
        [(4, Reply::BroadcastOk)],
        "it is in the log already"
    );
}

#[test]
fn values_that_cannot_be_written_have_no_effect() {
    let mut node = with_log(Start::First, 0, &[]);
    node.on_request(at(1), from(1), Request::Broadcast(7.into()));
    let values = [Value::Int(9)].into();
    let message = PeerMessage::Link(Box::new(crate::LinkMessage {
        values,
        ..Default::default()
    }));
    node.on_message(at(1), PeerId(0), message.clone());
    node.on_request(at(1), from(2), Request::Read);
    node.on_log_failed(at(2), "the disk is full");
    let replies = replies(&mut node);
    assert!(
        matches!(&replies[1], (1, Reply::Error { code: ErrorCode::TemporarilyUnavailable, text })
            if text.contains("the disk is full")),
        "{replies:?}"
    );
    assert_eq!(replies[2], (2, Reply::ReadOk { len: 0 }));
    assert!(
        node.is_idle(),
        "the hub's values are not acknowledged either"
    );
    // The disk has space again, and the hub retransmits.
    node.on_message(at(3), PeerId(0), message);
    assert_eq!(node.unlogged(), [Value::Int(9)]);
    node.on_logged(at(4));
    assert_eq!(node.values().as_slice(), [Value::Int(9)]);
    assert!(!node.is_idle(), "an acknowledgement is due");
}

/// Returns a message from the hub that carries `value`.
fn from_hub(value: i64) -> PeerMessage {
    let values = [Value::Int(value)].into();
    PeerMessage::Link(Box::new(crate::LinkMessage {
        values,
        ..Default::default()
    }))
}

#[test]
fn a_peers_value_has_no_effect_before_it_is_in_the_log() {
    let mut node = with_log(Start::First, 0, &[]);
    replies(&mut node);
    node.on_message(at(1), PeerId(0), from_hub(7));
    node.on_request(at(1), from(1), Request::Read);
    node.on_request(at(1), from(2), Request::Broadcast(7.into()));
    assert_eq!((node.next_deadline(), replies(&mut node)), (None, vec![]));
    node.on_logged(at(2));
    assert_eq!(
        replies(&mut node),
        [(1, Reply::ReadOk { len: 1 }), (2, Reply::BroadcastOk)]
    );
    let due = node.next_deadline().expect("an acknowledgement is due");
    node.on_timeout(due);
    assert!(matches!(
        node.poll_transmit(),
        Some(Transmit::ToPeer { to: PeerId(0), .. })
    ));
}

#[test]
fn a_restarted_node_waits_for_no_topology() {
    let mut node = with_log(Start::Restarted, 5, &[1, 2]);
    node.on_timeout(at(0));
    let hello = std::iter::from_fn(|| node.poll_transmit()).find_map(|transmit| match transmit {
        Transmit::ToPeer {
            to: PeerId(0),
            message: PeerMessage::Link(message),
        } => Some(message),
        _ => None,
    });
    let header = hello.expect("a message to the hub").header;
    assert_eq!(
        (header.from, header.to, header.ack_requested),
        (Incarnation(5), None, true)
    );
    assert_eq!(node.values().as_slice(), [1.into(), 2.into()]);
}

#[test]
fn a_node_that_may_have_been_restarted_introduces_itself_unless_a_topology_comes() {
    let mut node = with_log(Start::Unknown, 5, &[]);
    assert_eq!(node.next_deadline(), Some(at(0) + TOPOLOGY_WAIT));
    node.on_request(at(9), from(1), Request::Topology);
    assert_eq!(node.next_deadline(), None);
    let mut node = with_log(Start::Unknown, 5, &[]);
    replies(&mut node);
    node.on_timeout(at(0) + TOPOLOGY_WAIT);
    assert!(matches!(
        node.poll_transmit(),
        Some(Transmit::ToPeer { to: PeerId(0), .. })
    ));
}

#[test]
fn a_late_request_is_heeded_and_not_answered() {
    let mut node = with_log(Start::First, 0, &[]);
    replies(&mut node);
    node.on_late_request(at(1), Request::Broadcast(7.into()));
    node.on_late_request(at(1), Request::Read);
    node.on_logged(at(1));
    assert_eq!((replies(&mut node), node.values().len()), (vec![], 1));
}
