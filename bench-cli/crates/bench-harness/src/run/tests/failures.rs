//! Tests of timeouts, error replies, and nodes that lose values.

use node::Time;

use super::{Behaviour, Message, check, ms, run, settings, two_good_nodes};
use crate::address::{Address, NodeId};
use crate::checker::Validity;
use crate::history::{Function, OpType, Process};
use crate::payload::{Call, Payload as _, WorkloadReply};
use crate::run::clients::Owner;
use crate::run::{RunPhase, SetupError, Undeliverable};

#[test]
fn a_node_that_sends_nothing_loses_values() {
    let report = check(&run(settings(3), Behaviour::NoGossip));
    assert_eq!(report.workload.validity, Validity::Invalid);
    assert!(!report.workload.set.expect("a set").lost.is_empty());
}

#[test]
fn reads_time_out_after_five_seconds_and_fail() {
    let outcome = run(settings(3), Behaviour::NoRead);
    let failed = outcome.events(OpType::Fail, Function::Read);
    assert!(
        failed.len() >= 6,
        "3 reads that block their clients, and 3 final ones"
    );
    for event in failed {
        let invoked = &outcome.history().events()[event.invocation as usize];
        assert_eq!(event.time - invoked.time, 5_000_000_000);
        assert_eq!(event.process, invoked.process);
    }
    // Waiting for the reads to time out prolongs the run.
    assert!(outcome.end > Time::ZERO + ms(20_000));
    assert_eq!(check(&outcome).stats.validity(), Validity::Invalid);
}

#[test]
fn broadcasts_that_time_out_crash_their_process() {
    let outcome = run(settings(3), Behaviour::NoAck);
    let unknown = outcome.events(OpType::Info, Function::Broadcast);
    assert!(unknown.len() >= 3);
    // After a crash, process p continues as process p + 3, with a new client.
    let next = outcome
        .history()
        .events()
        .iter()
        .map(|event| event.process)
        .max();
    assert!(next >= Some(Process::Client(3)), "{next:?}");
    assert_eq!(check(&outcome).stats.all().info, unknown.len() as u64);
}

#[test]
fn answers_after_the_time_out_are_ignored_but_counted() {
    let outcome = run(settings(3), Behaviour::Late);
    assert!(outcome.events(OpType::Ok, Function::Read).is_empty());
    let counts = outcome.run.message_counts().clients;
    let unanswered = outcome
        .events(OpType::Fail, Function::Read)
        .iter()
        .filter(|event| event.is_final)
        .count();
    // Final reads are answered after the run.
    let operations = check(&outcome).stats.invocations;
    assert_eq!(counts.sent, 2 * (operations + 6) - unanswered as u64);
    assert!(counts.received <= counts.sent && counts.received + 3 >= counts.sent);
}

#[test]
fn definite_errors_fail_and_others_leave_it_open() {
    let definite = run(settings(3), Behaviour::Error(11));
    assert!(
        !definite
            .events(OpType::Fail, Function::Broadcast)
            .is_empty()
    );
    let failure = definite.events(OpType::Fail, Function::Broadcast)[0]
        .failure
        .clone();
    assert_eq!(
        failure.expect("a failure").error.to_string(),
        "[:temporarily-unavailable \"no\"]"
    );
    let indefinite = run(settings(3), Behaviour::Error(13));
    assert!(
        indefinite
            .events(OpType::Fail, Function::Broadcast)
            .is_empty()
    );
    assert!(
        !indefinite
            .events(OpType::Info, Function::Broadcast)
            .is_empty()
    );
}

#[test]
fn a_node_that_does_not_initialise_ends_the_run() {
    let outcome = run(settings(3), Behaviour::Silent);
    assert_eq!(outcome.end, Time::ZERO + ms(10_000));
    let RunPhase::Failed(error @ SetupError::Silent { .. }) = outcome.run.phase() else {
        panic!("{:?}", outcome.run.phase())
    };
    assert_eq!(
        error.to_string(),
        "expected node n0 to respond to init, but it did not within 10s"
    );
}

#[test]
fn an_answer_is_late_if_its_client_has_left_after_the_time_out() {
    let mut run = two_good_nodes();
    let (node, now) = (NodeId(0), Time::ZERO + ms(1_000));
    let client = run.open_client(Owner::Thread(0));
    run.call(now, client, node, "read", |msg_id| {
        Message::request(&Call::plain("read"), msg_id)
    });
    run.expire(now + ms(5_000));
    // A failed read keeps its client, whose next request can time out too.
    run.call(now + ms(5_000), client, node, "broadcast", |id| {
        Message::request(&Call::plain("broadcast"), id)
    });
    run.abandon_request(client);
    run.close_client(client);
    let mut answer = |to| {
        let answer = Message::Answer {
            to,
            reply: WorkloadReply::Done(None),
        };
        run.handle_message(
            now + ms(6_000),
            Address::Node(node),
            Address::Client(client),
            answer,
        )
    };
    assert_eq!(
        answer(1),
        Err(Undeliverable::Late {
            request: "read",
            timeout: ms(5_000)
        })
    );
    assert_eq!(
        answer(2),
        Err(Undeliverable::Late {
            request: "broadcast",
            timeout: ms(5_000)
        })
    );
    assert_eq!(answer(3), Err(Undeliverable::NoClient(client)));
}
