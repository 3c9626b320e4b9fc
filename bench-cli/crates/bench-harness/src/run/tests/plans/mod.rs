//! Tests of runs that follow a plan.

mod cluster;

use self::cluster::Cluster;
use super::{edn, ms};
use crate::address::NodeId;
use crate::checker::Validity;
use crate::history::{OpType, Process};
use crate::nemesis::timeline;
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::run::ProcessAction::{Kill, Pause, Resume, Start};
use crate::schedule::Plan;
use crate::settings::{
    Concurrency, Fault, Faults, Latency, LatencyDistribution, MessageFaults, Nemesis, Settings,
    WorkloadKind, node_names,
};
use crate::verdict;

/// Returns settings for three nodes with a latency of 10 ms. They enable random faults, which a run must not
/// inject while it follows a plan.
fn settings() -> Settings {
    Settings {
        latency: Latency {
            mean: ms(10),
            distribution: LatencyDistribution::Constant,
        },
        nemesis: Nemesis {
            faults: Faults::of(Fault::ALL.iter().copied()),
            interval: ms(10),
        },
        ..super::settings(3)
    }
}

/// Parses entries that are separated by semicolons.
fn parse(settings: &Settings, text: &str) -> Plan {
    Plan::from_text(&text.replace(';', "\n"), &node_names(3), settings).unwrap()
}

fn follow(text: &str) -> Cluster {
    Cluster::follow(&settings(), parse(&settings(), text))
}

impl Cluster {
    /// Lists the client events before the final reads.
    fn operations(&self) -> Vec<String> {
        let events = self.run.history().events().iter();
        let events = events.filter(|event| event.process != Process::Nemesis && !event.is_final);
        events
            .map(|event| {
                format!(
                    "{} {} {}",
                    event.time / 1_000_000,
                    event.kind,
                    event.function
                )
            })
            .collect()
    }

    fn periods(&self) -> Vec<String> {
        let periods = timeline::periods(self.run.history()).into_iter();
        periods
            .map(|one| {
                format!(
                    "{} {:?} {}-{}",
                    one.fault,
                    one.nodes,
                    one.began / 1_000_000,
                    one.ended / 1_000_000
                )
            })
            .map(|text| text.replace('"', ""))
            .collect()
    }

    /// Lists the values that `node` got from other nodes.
    fn heard(&self, node: u32) -> Vec<u64> {
        self.gossip
            .iter()
            .filter(|(_, dest, _)| *dest == node)
            .map(|(.., value)| *value)
            .collect()
    }
}

#[test]
fn exactly_the_planned_operations_run_whatever_the_time_limit() {
    let cluster = follow("9s client 1 read; 5ms client 0 broadcast 7; 5ms client 0 read");
    let expected = [
        "5 invoke broadcast",
        "5 ok broadcast",
        "5 invoke read",
        "5 ok read",
    ];
    assert_eq!(
        cluster.operations(),
        [&expected[..], &["9000 invoke read", "9000 ok read"]].concat()
    );
    assert_eq!((cluster.periods().len(), cluster.end), (0, 19_000));
    assert_eq!(
        verdict::check(cluster.run.history(), &settings()).validity(),
        Validity::Valid
    );
    assert_eq!(follow("").end, 10_000);
}

#[test]
fn a_lost_value_is_an_anomaly() {
    let outcome = super::run(super::settings(2), super::Behaviour::NoGossip);
    assert!(super::check(&outcome).workload.has_anomaly());
}

#[test]
fn overlapping_cuts_end_one_by_one() {
    let cluster = follow(
        "100ms isolate n0 for 200ms; 200ms partition n0 n1 for 200ms; 150ms client 0 broadcast 1;
         350ms client 0 broadcast 2; 450ms client 0 broadcast 3",
    );
    assert_eq!((cluster.heard(1), cluster.heard(2)), (vec![2, 3], vec![3]));
    assert_eq!(
        cluster.periods(),
        [
            "partition [n0] 100-300",
            "partition [] 200-300",
            "partition [n2] 300-400"
        ]
    );
}

#[test]
fn a_moving_isolation_outlasts_the_one_that_it_ends() {
    let cluster = follow(
        "100ms isolate n0 for 200ms; 200ms isolate only n1 for 500ms; 400ms client 0 broadcast 1",
    );
    assert_eq!((cluster.heard(1), cluster.heard(2)), (vec![], vec![1]));
    assert_eq!(
        cluster.periods(),
        ["partition [n0] 100-200", "partition [n1] 200-700"]
    );
}

#[test]
fn a_fault_needs_its_window_and_its_flag_and_may_come_later() {
    let cluster = follow(
        "100ms client 0 broadcast 1; 200ms client 0 broadcast 2; 300ms client 0 broadcast 3;
         between 110ms and 190ms when n0 sends gossip kill it for 1ms;
         when n0 sends gossip with is_odd = false 30ms later isolate it for 10ms",
    );
    assert_eq!(cluster.periods(), ["partition [n0] 230-240"]);
}

#[test]
fn later_messages_overtake_those_on_a_slow_link() {
    let cluster = follow(
        "0s slow from n0 to n1 by 1s for 100ms; 1ms client 0 broadcast 1; 200ms client 0 broadcast 2",
    );
    assert_eq!(
        (cluster.heard(1), cluster.heard(2)),
        (vec![2, 1], vec![1, 2])
    );
}

#[test]
fn a_cut_has_one_direction() {
    let cluster =
        follow("0s cut from n0 to n1 for 1s; 1ms client 0 broadcast 1; 50ms client 1 broadcast 2");
    assert_eq!(
        [0, 1, 2].map(|node| cluster.heard(node)),
        [vec![2], vec![], vec![1, 2]]
    );
    assert_eq!(
        cluster.end, 11_000,
        "the main phase lasts until the fault ends"
    );
}

#[test]
fn the_message_that_triggers_an_isolation_arrives() {
    // The inbox of n1 is busy with the first gossip.
    let cluster = follow(
        "1ms client 0 broadcast 1; 2ms client 0 broadcast 2;
         after 2ms when any node sends gossip isolate it for 1s",
    );
    assert_eq!((cluster.heard(1), cluster.heard(2)), (vec![1, 2], vec![1]));
    let [fired] = cluster.run.fired_faults() else {
        panic!("one fault fires")
    };
    assert_eq!(
        (fired.index, fired.at, &fired.nodes[..]),
        (0, ms(2), &[NodeId(0)][..])
    );
}

#[test]
fn kills_follow_their_message_and_chain() {
    let cluster = follow(
        "100ms client 0 broadcast 1; when n0 sends gossip kill it for 1ms;
         when n0 sends init_ok kill it for 5ms; when n1 receives gossip pause peer for 20ms",
    );
    assert_eq!(cluster.heard(1), [1]);
    let received = cluster
        .gossip
        .iter()
        .find(|(_, node, _)| *node == 1)
        .unwrap()
        .0;
    let kills = [
        (100, 0, Kill),
        (101, 0, Start),
        (101, 0, Kill),
        (106, 0, Start),
    ];
    assert_eq!(
        cluster.actions,
        [
            &kills[..],
            &[(received + 2, 0, Pause), (received + 22, 0, Resume)]
        ]
        .concat()
    );
}

#[test]
fn overlapping_kills_and_pauses_end_with_the_last() {
    let cluster = follow(
        "10ms kill n0 for 50ms; 20ms kill n0 for 10ms; 20ms kill n1 for 100ms; 30ms pause n0 for 1ms;
         10ms pause n2 for 10ms; 15ms pause n2 for 100ms; 40ms kill n2 for 0s; 40ms kill n2 for 1ms",
    );
    let expected = [
        "kill [n0] 10-60",
        "pause [n2] 10-40",
        "kill [n1] 20-120",
        "kill [n2] 40-40",
        "kill [n2] 40-41",
    ];
    assert_eq!(cluster.periods(), expected);
    assert_eq!(edn(cluster.run.history()).matches("init-failed").count(), 0);
}

#[test]
fn a_restart_releases_the_waiting_clients() {
    let cluster =
        follow("10ms kill n0 for 5ms; 11ms client 0 broadcast 1; 12ms client 0 broadcast 2");
    let expected = [
        "11 invoke broadcast",
        "15 info broadcast",
        "15 invoke broadcast",
        "15 ok broadcast",
    ];
    assert_eq!(cluster.operations(), expected);
}

#[test]
fn a_node_may_answer_late_after_a_pause() {
    let cluster = follow("0s pause n0 for 6s; 1ms client 0 read; 2ms client 0 broadcast 1");
    assert_eq!(
        cluster.operations()[1..],
        [
            "5001 fail read",
            "5001 invoke broadcast",
            "6000 ok broadcast"
        ]
    );
}

#[test]
fn crash_points_have_their_own_downtime() {
    let cluster = follow(
        "10ms client 0 broadcast 1; when n0 reaches output 3 kill it for 7ms;
         when n0 reaches output 1 after restart 1 kill n0 for 2ms;
         when n0 reaches output 1 after restart 2 clock n1 -2s",
    );
    assert_eq!(cluster.periods(), ["kill [n0] 10-17", "kill [n0] 17-19"]);
    assert_eq!((cluster.heard(1), cluster.heard(2)), (vec![1], vec![]));
    assert_eq!(cluster.clocks, [(19, 1, -2_000)]);
    assert_eq!(cluster.run.crash_point(NodeId(0), 0), None);
}

#[test]
fn one_message_is_dropped_duplicated_or_overtaken() {
    for trigger in ["n0 sends", "n1 receives"] {
        for (action, expected) in [
            ("drop", &[2][..]),
            ("duplicate", &[1, 1, 2]),
            ("delay by 30s", &[2, 1]),
        ] {
            let cluster = follow(&format!(
                "1ms client 0 broadcast 1; 100ms client 0 broadcast 2; when {trigger} gossip {action}"
            ));
            assert_eq!(
                (&cluster.heard(1)[..], cluster.heard(2)),
                (expected, vec![1, 2]),
                "{trigger} {action}"
            );
            assert_eq!(cluster.run.fired_faults()[0].nodes, [NodeId(0), NodeId(1)]);
            let counts = cluster.run.message_counts().servers;
            assert_eq!(
                counts.received + 2,
                counts.sent + expected.len() as u64,
                "{trigger} {action}"
            );
        }
    }
}

#[test]
fn message_faults_spare_clients_and_only_delay_services() {
    let cluster = follow(
        "1ms client 0 broadcast 1; when n0 receives broadcast drop; when n0 sends broadcast_ok delay by 1s;
         when n0 sends ts duplicate; when n0 receives ts_ok drop; when n0 sends ts kill peer for 1s;
         when n0 sends ts delay by 500ms",
    );
    assert_eq!(
        cluster.operations(),
        ["1 invoke broadcast", "1 ok broadcast"]
    );
    assert_eq!(
        cluster
            .run
            .fired_faults()
            .iter()
            .map(|fired| fired.index)
            .collect::<Vec<_>>(),
        [5]
    );
    std::assert_matches!(cluster.served[..], [510..530], "{:?}", cluster.served);
}

#[test]
fn a_trigger_that_never_occurs_does_not_hold_up_the_run() {
    let cluster = follow("after 3s when any node sends vote kill it for 1s");
    assert_eq!((cluster.run.fired_faults().len(), cluster.end), (0, 15_000));
}

#[test]
fn removing_an_operation_leaves_the_other_messages_alone() {
    let settings = Settings {
        latency: Latency {
            mean: ms(20),
            distribution: LatencyDistribution::Uniform,
        },
        message_faults: MessageFaults {
            loss: 0.3,
            duplication: 0.3,
        },
        ..settings()
    };
    let gossip = |first: u64| {
        let lines: Vec<String> = (first..30)
            .map(|value| format!("{value}s client 0 broadcast {value}"))
            .collect();
        let mut gossip = Cluster::follow(&settings, parse(&settings, &lines.join(";"))).gossip;
        gossip.retain(|(.., value)| *value >= 5);
        gossip
    };
    let fewer = gossip(5);
    assert_eq!(gossip(0), fewer);
    let copies = |value| {
        fewer
            .iter()
            .filter(|(_, node, own)| (*node, *own) == (1, value))
            .count()
    };
    assert!((0..=2).all(|count| (5..30).any(|value| copies(value) == count)));
}

#[test]
fn a_correct_node_has_no_anomaly_in_any_subset() {
    let faults =
        "100ms kill n0 for 300ms; 200ms pause n1 for 6s; 300ms isolate n2 for 1s; 1s kill n1 for 1ms;
                  when n2 receives txn kill it for 1ms; when n2 receives poll kill it for 1ms;
                  when n0 sends init_ok pause it for 50ms; when n2 reaches output 9 kill it for 1ms";
    let mut rng = RngStream::new(1, StreamPurpose::Soak);
    for &workload in WorkloadKind::ALL {
        let concurrency = Concurrency::PerNode(2);
        let settings = Settings {
            workload,
            concurrency,
            rate: 100.0,
            time_limit: ms(1_500),
            ..settings()
        };
        for (seed, share) in (0..).zip([1.0, 0.7, 0.5, 0.3, 0.1, 0.03, 0.0]) {
            let operations = Plan::generate_operations(&settings, seed);
            let mut plan = Plan {
                operations,
                ..parse(&settings, faults)
            };
            plan.operations.retain(|_| rng.chance(share));
            plan.faults.retain(|_| rng.chance(0.7));
            let cluster = Cluster::follow(&settings, plan.clone());
            let history = cluster.run.history();
            let result = verdict::check(history, &settings).workload;
            let text = plan.to_text(&node_names(3));
            // A small subset of the plan may have too few operations for the checker to call it valid.
            let is_valid = result.validity == Validity::Valid || share < 0.2;
            assert!(
                is_valid && !result.has_anomaly(),
                "{workload}: {result:?}\n{text}"
            );
            let invoked = history
                .events()
                .iter()
                .filter(|event| event.kind == OpType::Invoke)
                .count();
            assert!(invoked >= plan.operations.len());
        }
    }
}
