//! Tests of the explanations of small histories, and helpers for building them.

use bench_harness::address::{Address, NodeId};
use bench_harness::network::{Loss, Lost};
use bench_harness::settings::Settings;
use bench_harness::{history, verdict};
use node::Time;

use super::*;

/// Builds a history on three nodes. Each event is a time in milliseconds, a process, a type, a function and a
/// value.
pub(crate) fn history(workload: WorkloadKind, events: &[(u64, u8, &str, &str, &str)]) -> History {
    let line = |(index, (ms, process, kind, function, value)): (
        usize,
        &(u64, u8, &str, &str, &str),
    )| {
        format!(
            "{{:index {index}, :time {ms}000000, :type :{kind}, :process {process}, :f :{function}, :value {value}}}\n"
        )
    };
    let lines: String = events.iter().enumerate().map(line).collect();
    let mut history = history::file::read_edn_of(&lines, workload).expect("a readable history");
    history.set_nodes(&["n0", "n1", "n2"].map(str::to_owned), 3);
    history
}

/// Builds a journal of messages that took 1 ms. Each is a sender, a receiver, a send time in milliseconds and
/// a body.
pub(crate) fn journal(messages: &[(u32, u32, u64, String)]) -> Journal {
    let mut journal = Journal::default();
    for (src, dest, sent, body) in messages {
        let link = (Address::Node(NodeId(*src)), Address::Node(NodeId(*dest)));
        let times = [*sent, sent + 1].map(|ms| Time::from_nanos(ms * 1_000_000));
        journal.deliver(link, times.into(), body.as_str().into(), None);
    }
    journal
}

/// Like [`journal`], but a partition drops every message.
pub(crate) fn journal_across_cut(messages: &[(u32, u32, u64, String)]) -> Journal {
    let lost = messages.iter().map(|(src, dest, sent, body)| Lost {
        src: Address::Node(NodeId(*src)),
        dest: Address::Node(NodeId(*dest)),
        payload: body.as_str(),
        sent: Time::from_nanos(sent * 1_000_000),
        at: Time::from_nanos(sent * 1_000_000),
        why: Loss::Partition,
    });
    let mut journal = Journal::default();
    journal.lose(lost, Into::into);
    journal.add_lost();
    journal
}

/// Checks a history, and returns its explanation. Each event is a process, a type, a function and a value.
fn told(workload: WorkloadKind, events: &[(u8, &str, &str, &str)]) -> String {
    let line = |(index, (process, kind, function, value)): (usize, &(u8, &str, &str, &str))| {
        format!(
            "{{:index {index}, :time {index}000000, :type :{kind}, :process {process}, :f :{function}, :value {value}}}\n"
        )
    };
    let lines: String = events.iter().enumerate().map(line).collect();
    let history = history::file::read_edn_of(&lines, workload).expect("a readable history");
    text(
        &history,
        &verdict::check(&history, &Settings::default())
            .workload
            .stories,
        None,
    )
}

#[test]
fn a_number_as_a_text_is_the_cause_of_what_is_missing() {
    let add = [
        (0, "invoke", "add", "7"),
        (0, "ok", "add", "7"),
        (0, "invoke", "read", "nil"),
    ];
    let set = told(
        WorkloadKind::GSet,
        &[&add[..], &[(0, "ok", "read", "[\"7\"]")]].concat(),
    );
    let write = [
        (0, "invoke", "write", "[0 7]"),
        (0, "ok", "write", "[0 7]"),
        (0, "invoke", "read", "[0 nil]"),
    ];
    let register = told(
        WorkloadKind::LinKv,
        &[&write[..], &[(0, "ok", "read", "[0 \"7\"]")]].concat(),
    );
    let unanswered = [
        add[0],
        (0, "info", "add", "7"),
        add[2],
        (0, "ok", "read", "[\"7\"]"),
    ];
    for told in [set, register, told(WorkloadKind::GSet, &unanswered)] {
        let expected =
            "Number as text: client 0's node returned the text \"7\", not the number 7.\n";
        assert!(told.starts_with(expected), "{told}");
        assert!(
            told.lines()
                .all(|line| line.trim_end() == line && !line.is_empty()),
            "{told:?}"
        );
    }
}

#[test]
fn no_line_is_longer_than_a_terminal_even_if_a_message_is() {
    let event = |(index, (kind, process, f)): (usize, &(&str, u8, &str))| {
        format!("{{:index {index}, :time {index}000, :type :{kind}, :process {process}, :f {f}}}\n")
    };
    let events = [
        ("invoke", 0, ":add, :value 7"),
        ("ok", 0, ":add, :value 7"),
        ("invoke", 1, ":read, :value nil"),
        ("ok", 1, ":read, :value []"),
    ];
    let lines: String = events.iter().enumerate().map(event).collect();
    let mut history = history::file::read_edn_of(&lines, WorkloadKind::GSet).expect("a history");
    history.set_nodes(&["n0", "n1"].map(str::to_owned), 2);
    let mut journal = Journal::default();
    let link = [0, 1].map(|node| Address::Node(NodeId(node))).into();
    let body = format!(
        "{{\"type\": \"merge\", \"elements\": [{}7]}}",
        "1000, ".repeat(20)
    );
    journal.deliver(
        link,
        (Time::from_nanos(1000), Time::from_nanos(1500)),
        body.into(),
        None,
    );
    let counterexamples = verdict::check(&history, &Settings::default())
        .workload
        .stories;
    let told = text(&history, &counterexamples, Some(&journal));
    assert!(
        told.contains(" 1000, 7]}\n") && told.contains("← arrived, so n1 lost it\n"),
        "{told}"
    );
    assert!(
        told.lines().all(|line| line.chars().count() <= 80),
        "{told}"
    );
}

#[test]
fn recorded_faults_are_shown() {
    for (function, result, expected) in [
        (
            "start-partition",
            r##"[:isolated {"n1" #{"n2" "n3"}, "n2" #{"n1"}, "n3" #{"n1"}}]"##,
            Some("the network is cut: n1 from the others"),
        ),
        (
            "start-partition",
            r##"[:isolated {"n1" #{}, "n2" #{}, "n3" #{}}]"##,
            None,
        ),
        (
            "kill",
            r#"{"n1" :killed, "n2" :killed, "n3" :not-running}"#,
            Some("n1 and n2 killed"),
        ),
        ("kill", "{}", None),
    ] {
        let lines = format!(
            "{{:index 0, :time 0, :type :info, :process :nemesis, :f :{function}, :value :one}}\n\
             {{:index 1, :time 0, :type :info, :process :nemesis, :f :{function}, :value {result}}}\n\
             {{:index 2, :time 9, :type :invoke, :process 0, :f :read, :value nil, :final? true}}\n\
             {{:index 3, :time 9, :type :ok, :process 0, :f :read, :value 3, :final? true}}"
        );
        let history =
            history::file::read_edn_of(&lines, WorkloadKind::GCounter).expect("a history");
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        let told = text(&history, &counterexamples, None);
        let shown = told
            .lines()
            .find_map(|line| line.split_once("fault  "))
            .map(|(_, fault)| fault.trim());
        assert_eq!(shown, expected, "{told}");
    }
}

#[test]
fn advice_fits_the_cause() {
    const SENT: &str = "[[:send \"1\" [0 7]]]";
    let send = [
        (0, "invoke", "send", "[[:send \"1\" 7]]"),
        (0, "ok", "send", SENT),
    ];
    let later = [
        (0, "invoke", "send", "[[:send \"1\" 8]]"),
        (0, "ok", "send", "[[:send \"1\" [1 8]]]"),
    ];
    let polled = |messages| {
        [
            (1, "invoke", "poll", "[[:poll]]"),
            (1, "ok", "poll", messages),
        ]
    };
    let add = [
        (0, "invoke", "add", "5"),
        (0, "ok", "add", "5"),
        (1, "invoke", "add", "1"),
        (1, "ok", "add", "1"),
    ];
    let read = |process, value| {
        [
            (process, "invoke", "read", "nil, :final? true"),
            (process, "ok", "read", value),
        ]
    };
    let txn = |asked, answered| {
        told(
            WorkloadKind::TxnRwRegister,
            &[(0, "invoke", "txn", asked), (0, "ok", "txn", answered)],
        )
    };
    for (told, advice) in [
        (
            told(
                WorkloadKind::Kafka,
                &[send, later, polled("[[:poll {\"1\" [[1 8]]}]]")].concat(),
            ),
            "It is the first message of log \"1\".",
        ),
        (
            told(
                WorkloadKind::Kafka,
                &[send, polled("[[:poll {\"1\" [[7 0]]}]]")].concat(),
            ),
            "A client did send 7, and got the offset 0, so offset and message may be swapped.",
        ),
        (
            told(
                WorkloadKind::GCounter,
                &[
                    &add[..],
                    &read(0, "6, :final? true"),
                    &read(1, "5, :final? true"),
                ]
                .concat(),
            ),
            "Other nodes read the right sum at the same time.",
        ),
        (
            told(
                WorkloadKind::GCounter,
                &[&add[..], &read(0, "0, :final? true")].concat(),
            ),
            "Every read returned 0.",
        ),
        (
            txn("[[:r 1 nil] [:w 2 3]]", "[[:r 1 nil] [:w 2 3]]"),
            "Nothing to compare:",
        ),
    ] {
        assert!(told.contains(advice), "{told}");
    }
    assert!(txn("[[:r 1 nil] [:w 2 3]]", "[[:r 1 nil]]").starts_with("Changed transaction:"));
}

#[test]
fn a_wrong_sum_begins_with_the_addition_that_explains_it() {
    for (sum, remark) in [
        ("11", "counted twice, it makes 11"),
        ("1", "without it, the sum is 1"),
    ] {
        let events = [
            (5, 0, "invoke", "add", "1"),
            (5, 0, "ok", "add", "1"),
            (10, 0, "invoke", "add", "5"),
            (10, 0, "ok", "add", "5"),
            (20, 0, "invoke", "add", "1"),
            (20, 0, "fail", "add", "1"),
            (90, 1, "invoke", "read", "nil, :final? true"),
            (90, 1, "ok", "read", sum),
        ];
        let history = history(WorkloadKind::PnCounter, &events);
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        let told = text(&history, &counterexamples, None);
        assert!(
            told.contains(&format!("add 5             ok  ← {remark}\n")),
            "{told}"
        );
        assert_eq!(
            Focus::new(&history, &counterexamples[0], None).at,
            90_000_000
        );
    }
}

#[test]
fn a_value_of_a_refused_write_does_not_come_from_nowhere() {
    let write = [
        (0, "invoke", "write", "[0 7]"),
        (0, "fail", "write", "[0 7]"),
        (1, "invoke", "read", "[0 nil]"),
    ];
    let told = told(
        WorkloadKind::LinKv,
        &[&write[..], &[(1, "ok", "read", "[0 7]")]].concat(),
    );
    assert!(
        told.starts_with("Refused write: client 1's node read 7 from key 0, although client 0's"),
        "{told}"
    );
}

/// The write and the first `cas` end after the second `cas`, which cannot have come before both.
#[test]
fn operations_that_end_later_are_shown_with_their_end() {
    let told = told(
        WorkloadKind::LinKv,
        &[
            (0, "invoke", "write", "[0 1]"),
            (0, "ok", "write", "[0 1]"),
            (0, "invoke", "write", "[0 2]"),
            (1, "invoke", "cas", "[0 [1 3]]"),
            (2, "invoke", "cas", "[0 [4 1]]"),
            (3, "invoke", "cas", "[0 [1 4]]"),
            (1, "ok", "cas", "[0 [1 3]]"),
            (2, "ok", "cas", "[0 [4 1]]"),
            (3, "fail", "cas", "[0 [1 4]]"),
            (0, "ok", "write", "[0 2]"),
        ],
    );
    assert!(
        told.starts_with("Unchecked compare-and-set: client 2's node changed key 0 from 4 to 1,"),
        "{told}"
    );
    assert!(
        !told.contains("no answer") && !told.contains("from 1 to 4"),
        "{told}"
    );
}
