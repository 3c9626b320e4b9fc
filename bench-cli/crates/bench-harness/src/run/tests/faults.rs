//! Tests of partitions, kills and pauses.

use node::Time;

use super::{Behaviour, Message, answer, edn, ms, run, settings, two_good_nodes};
use crate::address::{Address, ClientId, NodeId};
use crate::generator::Due;
use crate::history::{Function, Op, OpType, Process};
use crate::nemesis::targets::Targets;
use crate::run::faults::Effect;
use crate::run::{ProcessAction, Run};
use crate::settings::{Faults, Nemesis, Settings};

#[test]
fn partitions_heal_before_the_final_reads() {
    let nemesis = Nemesis {
        faults: Faults::partition(),
        interval: ms(1_000),
    };
    let outcome = run(
        Settings {
            nemesis,
            ..settings(5)
        },
        Behaviour::Good,
    );
    let faults: Vec<&Op> = outcome
        .history()
        .events()
        .iter()
        .filter(|event| event.process == Process::Nemesis)
        .collect();
    assert!(faults.len() >= 4, "{faults:?}");
    assert_eq!(
        faults.len() % 2,
        0,
        "each fault is recorded when it is asked for and when it is done"
    );
    let last = faults.last().expect("faults");
    assert_eq!(last.function, Function::StopPartition);
    let first_final = outcome
        .events(OpType::Invoke, Function::Read)
        .into_iter()
        .find(|event| event.is_final);
    let quiet = first_final.expect("final reads").time - last.time;
    assert_eq!(quiet, 10_000_000_000);
    let counts = outcome.run.message_counts().servers;
    assert!(
        counts.received < counts.sent,
        "partitions drop messages: {counts:?}"
    );
}

/// Performs one nemesis step on two correct nodes, and returns the resulting process actions.
fn inject(run: &mut Run<Message>, step: Due) -> Vec<ProcessAction> {
    let mut actions = Vec::new();
    run.apply(Time::ZERO, Effect::Nemesis(step));
    while let Some((node, action)) = run.poll_process_action() {
        actions.push(action);
        if action == ProcessAction::Start {
            run.handle_started(Time::ZERO, node);
        }
    }
    answer(run);
    actions
}

/// The driver serves all ready nodes before it kills any, so it may call `resume` for a dead node.
#[test]
fn a_killed_node_gets_nothing_until_its_restart() {
    let mut run = two_good_nodes();
    run.apply(Time::ZERO, Effect::Nemesis(Due::Kill(Targets::All)));
    run.resume(Time::ZERO, NodeId(0));
    run.network.send(
        Time::ZERO,
        Address::Client(ClientId(0)),
        NodeId(0),
        Message::Gossip(1),
    );
    assert_eq!(run.poll_delivery(Time::ZERO), None);
    run.apply(Time::ZERO, Effect::Nemesis(Due::Start));
    run.handle_started(Time::ZERO, NodeId(0));
    assert!(
        run.poll_delivery(Time::ZERO)
            .is_some_and(|delivery| delivery.payload != Message::Gossip(1))
    );
}

/// The reference is Jepsen v0.3.7, `src/jepsen/nemesis/combined.clj`. `db-generators` makes the invocations:
/// their value is the choice of nodes, `nil` for any number of them, and always `:all` for `:start` and
/// `:resume`. `db-nemesis` makes the completions: their value is what `jepsen.control/on-nodes` returns, a
/// map from each node to the result of `kill!`, `start!`, `pause!` or `resume!`. All have the type `:info`.
///
/// The four functions are Maelstrom's, in `src/maelstrom/db.clj` since jepsen-io/maelstrom#102. They return
/// keywords, which no checker reads.
#[test]
fn kills_and_pauses_are_recorded_as_jepsen_does() {
    let mut run = two_good_nodes();
    let mut done = Vec::new();
    for step in [
        Due::Kill(Targets::All),
        Due::Kill(Targets::All),
        Due::Pause(Targets::All),
        Due::Resume,
        Due::Start,
        // No node: a third of two is less than one.
        Due::Pause(Targets::MinorityThird),
        Due::Pause(Targets::All),
        Due::Pause(Targets::All),
        Due::Resume,
        Due::Resume,
        Due::Start,
        Due::Kill(Targets::Some),
    ] {
        done.push(inject(&mut run, step));
    }
    use ProcessAction::{Kill, Pause, Resume, Start};
    let both = |action| vec![action; 2];
    let some = done.pop().expect("the last step");
    assert_eq!(
        done,
        [
            both(Kill),
            vec![],
            vec![],
            vec![],
            both(Start),
            vec![],
            both(Pause),
            vec![],
            both(Resume),
            vec![],
            vec![]
        ]
    );
    let expected = [
        (":kill", ":all"),
        (":kill", r#"{"n0" :killed, "n1" :killed}"#),
        (":kill", ":all"),
        (":kill", r#"{"n0" :not-running, "n1" :not-running}"#),
        (":pause", ":all"),
        (":pause", r#"{"n0" :not-running, "n1" :not-running}"#),
        (":resume", ":all"),
        (":resume", r#"{"n0" :not-running, "n1" :not-running}"#),
        (":start", ":all"),
        (":start", r#"{"n0" :started, "n1" :started}"#),
        (":pause", ":minority-third"),
        (":pause", "{}"),
        (":pause", ":all"),
        (":pause", r#"{"n0" :paused, "n1" :paused}"#),
        (":pause", ":all"),
        (":pause", r#"{"n0" :paused, "n1" :paused}"#),
        (":resume", ":all"),
        (":resume", r#"{"n0" :resumed, "n1" :resumed}"#),
        (":resume", ":all"),
        (":resume", r#"{"n0" :resumed, "n1" :resumed}"#),
        (":start", ":all"),
        (
            ":start",
            r#"{"n0" :already-running, "n1" :already-running}"#,
        ),
        (":kill", "nil"),
    ];
    let text = edn(run.history());
    for (i, ((function, value), line)) in expected.iter().zip(text.lines()).enumerate() {
        let nemesis = format!(":type :info, :process :nemesis, :f {function}, :value {value}");
        assert_eq!(line, format!("{{:index {i}, :time 0, {nemesis}}}"));
    }
    assert_eq!(text.lines().count(), expected.len() + 1, "{text}");
    assert!(
        (1..=2).contains(&some.len()) && some.iter().all(|action| *action == Kill),
        "{some:?}"
    );
}
