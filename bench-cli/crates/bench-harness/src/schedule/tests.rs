//! Tests of generated operations and of the text format.

use proptest::prelude::*;

use super::*;
use crate::settings::{Concurrency, Settings, WorkloadKind, node_names};

fn settings(workload: WorkloadKind) -> Settings {
    let time_limit = Duration::from_millis(300);
    Settings {
        workload,
        node_count: 3,
        concurrency: Concurrency::PerNode(2),
        time_limit,
        ..Settings::default()
    }
}

fn parse(workload: WorkloadKind, text: &str) -> Result<Plan, PlanError> {
    Plan::from_text(text, &node_names(3), &settings(workload))
}

#[test]
fn the_documented_example_prints_as_written() {
    let doc = include_str!("mod.rs")
        .lines()
        .filter_map(|line| line.strip_prefix("//! "));
    let lines: Vec<&str> = doc
        .skip_while(|line| *line != "```text")
        .skip(1)
        .take_while(|line| *line != "```")
        .collect();
    let plan = parse(WorkloadKind::LinKv, &lines.join("\n")).unwrap();
    assert_eq!(plan.to_text(&node_names(3)), lines[1..].join("\n") + "\n");
}

#[test]
fn files_from_any_editor_are_read() {
    let text = "\u{feff}test -w echo\r\n\r\n\t0.5S\tClient 1 ECHO \"a \\\" # b\" # why\r\nWHEN Any Node SENDS Vote DROP#\r\n";
    let expected = "after 0ms when any node sends Vote  drop the message\n500ms  client 1  echo \"a \\\" # b\"\n";
    assert_eq!(
        parse(WorkloadKind::Echo, text)
            .unwrap()
            .to_text(&node_names(3)),
        expected
    );
}

#[test]
fn errors_name_the_line_and_the_fix() {
    use WorkloadKind::{Broadcast, GCounter, Kafka, LinKv, TxnListAppend};

    for (workload, text, expected) in [
        (
            LinKv,
            "\n12 client 0 read",
            r#"line 2: unexpected "12"; write a time such as 12ms"#,
        ),
        (
            LinKv,
            "1s client 6 read [0 nil]",
            "no client 6; use 0 to 5, or raise --concurrency",
        ),
        (
            LinKv,
            "1s client 0 add 1",
            r#"lin-kv has no operation "add"; use read, write, cas"#,
        ),
        (
            LinKv,
            "1s client 0 cas [0 1]",
            "write it like `cas [0 [3 4]]`",
        ),
        (
            LinKv,
            "1s kill n3 for 1s",
            "write a node from n0 to n2, or raise --node-count",
        ),
        (
            LinKv,
            "1s power off n0 mid-write for 1s",
            "`mid-write` needs an output of the same node",
        ),
        (
            LinKv,
            "1s kill n0",
            "the line ends early; add a duration, such as `for 800ms`",
        ),
        (
            LinKv,
            "1s kill n0 for 99999999999999999999s",
            "up to a year",
        ),
        (
            LinKv,
            "1s kill n0 for 1s now",
            r#"unexpected "now" after the entry"#,
        ),
        (LinKv, "1s kill it for 1s", "refers to a message"),
        (LinKv, "1s drop", "refers to a message"),
        (LinKv, "1s 5ms later kill n0 for 1s", "only after a message"),
        (
            LinKv,
            "between 2s and 1s when n0 sends vote drop",
            "write a later time",
        ),
        (
            LinKv,
            "when n0 sends vote with ok = 1 drop",
            "write `true` or `false`",
        ),
        (LinKv, "1s melt n0", "write one of isolate"),
        (LinKv, "1s clock n0 +1us", "whole milliseconds"),
        (
            LinKv,
            "when any node reaches output 1 drop",
            "needs one node",
        ),
        (GCounter, "1s client 0 add -1", "write it like `add 3`"),
        (Broadcast, "1s client 0 read 1", "read takes no value"),
        (
            Broadcast,
            "1s client 0 broadcast -1",
            "write it like `broadcast 7`",
        ),
        (
            Broadcast,
            "1s client 0 broadcast 1\n2s client 1 broadcast 1",
            "line 2: line 1 already writes 1;",
        ),
        (
            TxnListAppend,
            "1s client 0 txn [[:append 1 2] [:append 1 2]]",
            "already writes 2 to key 1",
        ),
        (TxnListAppend, "1s client 0 txn [[:w 1 2]]", "[:append 1 2]"),
        (Kafka, "1s client 0 send []", r#"`send [[:send "1" 7]]`"#),
    ] {
        let error = parse(workload, text).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn operations_come_at_the_rate_from_all_clients() {
    let settings = Settings {
        time_limit: Duration::from_secs(10),
        ..settings(WorkloadKind::LinKv)
    };
    let operations = Plan::generate_operations(&settings, 1);
    assert!(
        (900..1050).contains(&operations.len()),
        "{}",
        operations.len()
    );
    assert!((0..6).all(|client| {
        operations
            .iter()
            .any(|operation| operation.client == client)
    }));
    let key = |operation: &PlannedOperation| operation.value.edn().items().unwrap()[0].as_int();
    assert_eq!(
        [operations.first(), operations.last()].map(|one| key(one.unwrap())),
        [Some(0), Some(1)]
    );
    assert_eq!(
        Plan::generate_operations(
            &Settings {
                rate: 0.0,
                ..settings
            },
            1
        ),
        []
    );
}

fn duration() -> impl Strategy<Value = Duration> {
    prop_oneof![
        (0..3_000_u64).prop_map(Duration::from_millis),
        (0..1_u64 << 50).prop_map(Duration::from_nanos)
    ]
}

fn node() -> impl Strategy<Value = NodeId> {
    (0..4_u32).prop_map(NodeId)
}

fn name() -> impl Strategy<Value = String> {
    prop_oneof![
        "[a-z_.:0-9]{1,8}",
        "[ \"#\\\\\n\u{85}a]{0,4}",
        any::<String>()
    ]
}

fn fault() -> impl Strategy<Value = PlannedFault> {
    let direction = prop_oneof![Just(Direction::Sends), Just(Direction::Receives)];
    let flag = prop::option::of((name(), any::<bool>()));
    let trigger = prop_oneof![
        duration().prop_map(Trigger::At),
        (
            duration(),
            prop::option::of(duration()),
            prop::option::of(node()),
            direction,
            name(),
            flag
        )
            .prop_map(|(from, length, node, direction, kind, flag)| {
                let until = length.map(|length| from + length + Duration::from_nanos(1));
                Trigger::Message {
                    from,
                    until,
                    node,
                    direction,
                    kind,
                    flag,
                }
            }),
        (node(), 0..3_u32, any::<u64>()).prop_map(|(node, start, outputs)| Trigger::Output {
            node,
            start,
            outputs
        }),
    ];
    let target = || {
        prop_oneof![
            node().prop_map(FaultTarget::Node),
            Just(FaultTarget::Subject),
            Just(FaultTarget::Peer)
        ]
    };
    let action = prop_oneof![
        (target(), duration(), any::<bool>()).prop_map(|(node, duration, is_only)| match is_only {
            true => FaultAction::IsolateOnly { node, duration },
            false => FaultAction::Isolate { node, duration },
        }),
        (prop::collection::vec(node(), 0..3), duration())
            .prop_map(|(side, duration)| FaultAction::Partition { side, duration }),
        (target(), target(), duration()).prop_map(|(src, dest, duration)| FaultAction::Cut {
            src,
            dest,
            duration
        }),
        (
            target(),
            duration(),
            prop::sample::select(&[DataLoss::None, DataLoss::Unsynced][..])
        )
            .prop_map(|(node, downtime, loss)| FaultAction::Kill {
                node,
                downtime,
                loss
            }),
        (target(), duration()).prop_map(|(node, duration)| FaultAction::Pause { node, duration }),
        duration().prop_map(FaultAction::Delay),
        Just(FaultAction::Drop),
        Just(FaultAction::Duplicate),
        (target(), -9_999..9_999_i64)
            .prop_map(|(node, offset_ms)| FaultAction::Clock { node, offset_ms }),
    ];
    (trigger, duration(), action)
        .prop_map(|(trigger, lag, action)| match trigger {
            Trigger::Message { .. } if !action.is_on_message() => PlannedFault {
                trigger,
                lag,
                action,
            },
            _ => PlannedFault::new(trigger, action),
        })
        .prop_filter("a time has no message", |fault| {
            !matches!(fault.trigger, Trigger::At(_)) || !fault.action.needs_message()
        })
}

fn stall() -> impl Strategy<Value = PlannedStall> {
    (node(), duration(), name(), duration()).prop_map(|(node, from, location, duration)| {
        PlannedStall {
            node,
            from,
            location,
            duration,
        }
    })
}

proptest! {
    #![proptest_config(test_helpers::props::config(256))]

    #[test]
    fn a_plan_reads_back(
        workload in prop::sample::select(WorkloadKind::ALL),
        seed in any::<u64>(),
        faults in prop::collection::vec(fault(), 0..6),
        stalls in prop::collection::vec(stall(), 0..3),
        options in prop::sample::subsequence(PlanOption::ALL, 0..=2),
    ) {
        let (settings, names) = (settings(workload), ["n0", "N0", "it", "my node"].map(str::to_owned));
        let mut plan = Plan { operations: Plan::generate_operations(&settings, seed), faults, stalls, ..Plan::default() };
        plan.options = options.into_iter().collect();
        let text = plan.to_text(&names);
        plan.sort();
        prop_assert_eq!(Plan::from_text(&text, &names, &settings), Ok(plan));
    }

    #[test]
    fn no_text_causes_a_panic(text in "(1s |when |n0 |client 0 |kill |for |sends |clock |é|\"|\\\\|#|\\.|-|µs|\n){0,9}") {
        let _ = parse(WorkloadKind::Echo, &text);
    }
}
