use std::collections::{BTreeMap, BTreeSet};

use bench_harness::settings::node_names;

use super::*;
use crate::search::message_types::MessageTypes;
use crate::search::trial::tests::search;

/// Returns the text of 200 plans, after checking that each can be replayed.
fn plans(workload: WorkloadKind, faults: &[Fault]) -> Vec<String> {
    plans_without(&[], workload, faults)
}

fn plans_without(
    tactics: &[&'static str],
    workload: WorkloadKind,
    faults: &[Fault],
) -> Vec<String> {
    let explorer = Explorer::new(search(workload, faults));
    let mut known = Knowledge::default();
    known.messages = MessageTypes::example();
    let text = |number| {
        let Candidate { trial, plan, .. } =
            explorer.draw_aimed_faults(number, &known, &mut Tactics::new(number, tactics));
        let (plan, names) = (plan.expect("a plan"), node_names(trial.settings.node_count));
        let text = plan.to_text(&names);
        assert_eq!(
            Plan::from_text(&text, &names, &trial.settings).as_ref(),
            Ok(&*plan),
            "{text}"
        );
        text
    };
    (0..200).map(text).collect()
}

#[test]
fn slow_plans_have_all_allowed_faults_and_no_others() {
    let network = ["cut", "delay", "isolate", "slow"];
    for (fault, expected) in [
        (Fault::Partition, &network[..]),
        (Fault::Kill, &["delay", "kill"]),
        (Fault::Pause, &["delay", "pause"]),
    ] {
        let text = plans(WorkloadKind::LinKv, &[fault]).concat();
        let words: BTreeSet<&str> = text.split_whitespace().collect();
        let actions = network
            .into_iter()
            .chain(["clock", "duplicate", "kill", "pause"]);
        assert_eq!(
            actions
                .filter(|action| words.contains(action))
                .collect::<Vec<_>>(),
            expected
        );
    }
}

#[test]
fn a_granted_promise_deposes_its_receiver_or_restarts_its_voter() {
    let text = plans(WorkloadKind::LinKv, &[Fault::Partition, Fault::Kill]).concat();
    let has = |event, action| {
        text.lines()
            .any(|line| line.contains(event) && line.contains(action))
    };
    assert!(has(
        "any node receives vote_ok with is_granted = true",
        "later isolate only it"
    ));
    // The voter between two rivals.
    assert!(has("n1 sends vote_ok with is_granted = true", "kill it"));
}

#[test]
fn some_cuts_outlast_retries_and_some_reactions_linger() {
    let text = plans(WorkloadKind::Broadcast, &[Fault::Partition]).concat();
    let is_long = |line: &str| {
        let length = line.rsplit(' ').next().and_then(|word| {
            use bench_evidence::options::durations::{DefaultUnit, parse_duration};
            parse_duration(word, DefaultUnit::Milliseconds).ok()
        });
        line.contains("isolate only")
            && length.is_some_and(|length| length >= Duration::from_secs(13))
    };
    assert!(text.lines().any(is_long));
    assert!(text.lines().any(|line| line.contains("receives vote_ok")
        && line.contains("slow from it")
        && line.ends_with("for 1ms")));
}

#[test]
fn bare_quorums_hinder_each_round_of_three_requests_for_each_key() {
    let faults = [Fault::Partition, Fault::Kill];
    let (all, others) = (
        plans(WorkloadKind::LinKv, &faults),
        plans_without(&["quorums"], WorkloadKind::LinKv, &faults),
    );
    let quorums: Vec<&String> = all.iter().filter(|text| !others.contains(text)).collect();
    assert!((80..160).contains(&quorums.len()), "{}", quorums.len());
    for text in &quorums {
        let count = |word: &str| text.matches(word).count();
        let (keys, hindered) = (
            count(" client ") / 5,
            count(" cut from ") + count(" slow from "),
        );
        // A minority is one node of three, or two of five.
        assert!(
            keys > 0 && [9 * keys, 18 * keys].contains(&hindered),
            "{text}"
        );
        assert!([0, 2 * keys].contains(&count(" kill ")), "{text}");
    }
    assert!(quorums.iter().any(|text| text.contains(" kill ")));
}

#[test]
fn an_audit_writes_each_value_once_and_ends_with_a_read_of_each_key() {
    for text in plans_without(&["quorums"], WorkloadKind::LinKv, &[Fault::Partition])
        .iter()
        .take(20)
    {
        let operations: Vec<(&str, Vec<&str>)> =
            (text.lines().filter(|line| line.contains(" client ")))
                .map(|line| {
                    line.split([' ', '[', ']'])
                        .filter(|word| !word.is_empty())
                        .collect::<Vec<_>>()
                })
                .map(|words| (words[3], words[4..].to_vec()))
                .collect();
        let mut written = BTreeSet::new();
        let mut writes = operations
            .iter()
            .filter(|(function, _)| *function != "read");
        assert!(
            writes.all(|(_, value)| written.insert(value.last())),
            "{text}"
        );
        let last: BTreeMap<&str, &str> = operations
            .iter()
            .map(|(function, value)| (value[0], *function))
            .collect();
        assert!(
            last.len() > 1 && last.values().all(|function| *function == "read"),
            "{text}"
        );
    }
}
