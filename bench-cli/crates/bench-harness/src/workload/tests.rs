//! For each workload, wrong replies that Maelstrom's checker lets pass, and odd ones that are right.

use crate::checker::{Validity, WorkloadResult};
use crate::history::{self, History};
use crate::settings::Settings;
use crate::settings::WorkloadKind::{self, *};
use crate::verdict;

/// Builds a history on two nodes from events such as `0 ok read [1]`, which are separated by semicolons.
fn history(workload: WorkloadKind, events: &str) -> History {
    let line = |(index, event): (usize, &str)| {
        let [process, kind, function, value] = event.trim().splitn(4, ' ').collect::<Vec<_>>()[..]
        else {
            panic!("{event}")
        };
        format!(
            "{{:index {index}, :time {index}, :type :{kind}, :process {process}, :f :{function}, :value {value}}}\n"
        )
    };
    let text: String = events.split(';').enumerate().map(line).collect();
    let mut history = history::file::read_edn_of(&text, workload).expect("a history");
    history.set_nodes(&["n0", "n1"].map(str::to_owned), 2);
    history
}

fn checked(workload: WorkloadKind, events: &str) -> WorkloadResult {
    let settings = Settings {
        consistency_models: "read-uncommitted".parse().unwrap(),
        ..Settings::default()
    };
    verdict::check(&history(workload, events), &settings).workload
}

/// Asserts that Maelstrom's checker passes the history, and whether a warning has these words.
#[track_caller]
fn assert_overlooked(workload: WorkloadKind, events: &str, words: Option<&str>) {
    let WorkloadResult {
        validity,
        overlooked,
        ..
    } = checked(workload, events);
    assert_eq!(validity, Validity::Valid, "{events}");
    assert_eq!(
        overlooked.is_some(),
        words.is_some(),
        "{events}: {overlooked:?}"
    );
    assert!(
        overlooked
            .as_deref()
            .unwrap_or_default()
            .contains(words.unwrap_or_default()),
        "{overlooked:?}"
    );
}

#[test]
fn a_set_may_hold_any_value_whose_addition_has_begun() {
    for (workload, add) in [(Broadcast, "broadcast"), (GSet, "add")] {
        let events = |early: &str, late: &str| {
            format!(
                "0 invoke {add} 1; 0 ok {add} 1; 1 invoke read nil; 0 invoke {add} 2; 1 ok read {early}; 0 fail {add} 2; \
                 0 invoke {add} 3; 0 info {add} 3; 1 invoke read nil; 1 ok read {late}"
            )
        };
        assert_overlooked(workload, &events("[1 2]", "[1 2 3 3 1]"), None);
        assert_overlooked(workload, &events("[1]", "[1 -7]"), Some("n1 returned -7"));
        assert_overlooked(workload, &events("[1]", "[nil 1]"), Some("n1 returned nil"));
        assert_overlooked(workload, &events("[1 3]", "[1 3]"), Some("n1 returned 3"));
    }
}

#[test]
fn a_counter_stays_between_its_subtractions_and_its_additions() {
    for (workload, delta, least, most) in [(GCounter, 2, 0, 5), (PnCounter, -2, -2, 3)] {
        for read in least - 1..=most + 1 {
            let events = format!(
                "0 invoke add 3; 0 info add 3; 1 invoke read nil; 2 invoke add {delta}; 1 ok read {read}; \
                 2 ok add {delta}; 2 invoke add 4; 2 ok add 4"
            );
            assert_overlooked(
                workload,
                &events,
                (!(least..=most).contains(&read)).then_some("Value from nowhere"),
            );
        }
    }
}

#[test]
fn a_transaction_reads_only_what_a_client_has_asked_to_write_to_that_key() {
    let events = |write: &str, found: &str| {
        format!(
            "0 invoke txn [[:{write} 1 1]]; 0 ok txn [[:{write} 1 1]]; 0 invoke txn [[:{write} 1 2] [:{write} 2 3]]; \
             0 info txn [[:{write} 1 2] [:{write} 2 3]]; 1 invoke txn [[:r 1 nil]]; 1 ok txn [[:r 1 {found}]]; \
             2 invoke txn [[:{write} 1 4]]; 2 ok txn [[:{write} 1 4]]"
        )
    };
    let title = |result: WorkloadResult| {
        let story = result
            .stories
            .first()
            .filter(|_| result.has_anomaly())
            .map(|story| story.headline.clone());
        story
            .or(result.overlooked)
            .is_some_and(|text| text.contains("Value from nowhere"))
    };
    for (found, is_wrong) in [
        ("nil", false),
        ("1", false),
        ("2", false),
        ("0", true),
        ("3", true),
        ("4", true),
    ] {
        assert_eq!(
            title(checked(TxnRwRegister, &events("w", found))),
            is_wrong,
            "{found}"
        );
    }
    for (found, is_wrong) in [
        ("nil", false),
        ("[]", false),
        ("[1 2]", false),
        ("[1 4]", true),
    ] {
        assert_eq!(
            title(checked(TxnListAppend, &events("append", found))),
            is_wrong,
            "{found}"
        );
    }
}

#[test]
fn an_empty_dependency_graph_is_no_anomaly_however_many_transactions_time_out() {
    let mut events = "0 invoke txn [[:w 1 1]]; 0 ok txn [[:w 1 1]]".to_owned();
    for process in 1..5 {
        let result = checked(TxnRwRegister, &events);
        assert!(
            result.validity == Validity::Invalid && !result.has_anomaly(),
            "{result:?}"
        );
        events += &format!(
            "; {process} invoke txn [[:w 2 {process}]]; {process} info txn [[:w 2 {process}]]"
        );
    }
}

#[test]
fn a_key_exists_once_any_operation_on_it_has_succeeded() {
    let missing = "1 invoke read [0 nil]; 1 fail read [0 nil], :error [:key-does-not-exist \"no\"]";
    let (null, write) = (
        "1 invoke read [0 nil]; 1 ok read [0 nil]",
        "0 invoke write [0 1]",
    );
    let seen = "2 invoke read [0 nil]; 2 ok read [0 1]";
    for absent in [missing, null] {
        let vanished = Some("Vanished key");
        assert_overlooked(
            LinKv,
            &format!("{write}; 0 ok write [0 1]; {absent}"),
            vanished,
        );
        assert_overlooked(
            LinKv,
            &format!("{write}; 0 info write [0 1]; {seen}; {absent}"),
            vanished,
        );
        assert_overlooked(
            LinKv,
            &format!("{write}; 0 info write [0 1]; {absent}; {seen}"),
            None,
        );
        assert_overlooked(
            LinKv,
            &format!("{null}; {write}; {absent}; 0 ok write [0 1]"),
            None,
        );
    }
}

#[test]
fn ids_of_different_types_hide_no_duplicate() {
    let events = |last: &str| {
        ["1", "\"a\"", last]
            .map(|id| format!("0 invoke generate nil; 0 ok generate {id}"))
            .join(";")
    };
    for (last, is_wrong) in [("1", true), ("\"1\"", false)] {
        let result = checked(UniqueIds, &events(last));
        assert_eq!(
            (result.validity, result.has_anomaly()),
            (Validity::Unknown, is_wrong)
        );
    }
}

#[test]
fn a_value_that_is_lost_before_its_addition_times_out_is_explained() {
    let events = "0 invoke add 1; 1 invoke read nil; 1 ok read [1]; 1 invoke read nil; 1 ok read []; 0 info add 1";
    assert_eq!(checked(GSet, events).stories[0].kind, "lost-after-a-read");
}

#[test]
fn a_swap_is_guessed_only_from_an_acknowledged_pair() {
    let send =
        "0 invoke send [[:send \"1\" 1]]; 0 ok send [[:send \"1\" [0 1]]]; 1 invoke poll [[:poll]]";
    for (pairs, kind) in [
        ("[1 0]", "swapped-pair"),
        ("[1 99]", "invented-message"),
        ("[0 1] [1 99]", "invented-message"),
        ("[0 1] [1 0]", "invented-message"),
    ] {
        let result = checked(
            Kafka,
            &format!("{send}; 1 ok poll [[:poll {{\"1\" [{pairs}]}}]]"),
        );
        assert_eq!(result.stories[0].kind, kind, "{pairs}");
    }
}

#[test]
fn a_refused_cas_is_the_source_of_its_value_unless_it_came_later() {
    let write = "0 invoke write [1 1]; 0 ok write [1 1]";
    let cas = |key| format!("0 invoke cas [{key} [9 33]]; 0 fail cas [{key} [9 33]]");
    let read = |process| format!("{process} invoke read [1 nil]; {process} ok read [1 33]");
    for (events, kind) in [
        (format!("{write}; {}; {}", cas(1), read(0)), "refused-write"),
        (
            format!("{write}; {}; {}", cas(1), read(1)),
            "refused-write-elsewhere",
        ),
        (
            format!("{write}; {}; {}", cas(2), read(0)),
            "value-from-nowhere",
        ),
        (
            format!("{write}; {}; {}", read(0), cas(1)),
            "value-from-nowhere",
        ),
    ] {
        assert_eq!(checked(LinKv, &events).stories[0].kind, kind, "{events}");
    }
}
