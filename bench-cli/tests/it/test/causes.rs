//! Each row of the table of causes has a broken node that gets it, and an odd but correct one that does not.
#![cfg(simulated)]

use bench_evidence::causes::{Causes, Defect};

use crate::common::tool::{Tool, has};
use crate::common::{Place, fixture_node, stdout};

const RUN: &str = "test -w broadcast --seed 1 --node-count 3 --rate 40 --time-limit 2 --recovery 2 --latency 100 --no-plots -q";

/// Returns the defects that a run of `habits.py` proves, and what `test` has printed.
fn run(defect: &str, flags: &str) -> (Vec<Defect>, String) {
    let place = Place::new();
    let line = format!("{RUN} --node-args {defect} {flags}");
    let mut command = place.bench(&line.split_whitespace().collect::<Vec<_>>());
    let output = command
        .arg("--bin")
        .arg(fixture_node("workloads/habits.py"))
        .output()
        .unwrap();
    let defects = Causes::read(&place.path("store/latest"))
        .0
        .iter()
        .map(|cause| cause.defect)
        .collect();
    (
        defects,
        stdout(&output)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" "),
    )
}

#[test]
fn slow_a_broken_node_gets_its_cause_in_the_verdict() {
    if !has(Tool::Python) {
        return;
    }
    for (node, flags, defect, phrase) in [
        (
            "silent",
            "",
            Defect::SendsNothing,
            "sent each other nothing",
        ),
        ("downwards", "--strict", Defect::SendsOneWay, "only one way"),
        (
            "ring",
            "--nemesis partition --nemesis-interval 1",
            Defect::OmitsValue,
            "send it again until",
        ),
        (
            "chatty",
            "--max-msgs-per-op 3",
            Defect::ForwardsKnown,
            "a value that the node already had",
        ),
        (
            "forgetful",
            "--max-msgs-per-op 3 --time-limit 1 --recovery 1",
            Defect::ForwardsKnown,
            "a value that the node already had",
        ),
        (
            "deaf",
            "--max-msgs-per-op 3",
            Defect::NeverAnswers,
            "`copy` has a msg_id but is never answered",
        ),
        (
            "choosy",
            "--max-msgs-per-op 3",
            Defect::NeverAnswers,
            "Some `copy` requests are never answered",
        ),
        (
            "hasty",
            "--max-msgs-per-op 3",
            Defect::RepeatsEarly,
            "a round trip takes 200 ms",
        ),
        (
            "singles",
            "--max-msgs-per-op 1",
            Defect::SendsOneByOne,
            "one value in each message",
        ),
        (
            "queue",
            "--max-latency 300ms",
            Defect::WaitsForReplies,
            "wait for the reply to the one before",
        ),
        (
            "queue",
            "--rate 200",
            Defect::WaitsForReplies,
            "still waiting at the end",
        ),
        (
            "mirror",
            "--max-msgs-per-op 2.5",
            Defect::SendsToItself,
            "from nodes to themselves",
        ),
    ] {
        let (defects, said) = run(node, flags);
        assert!(
            defects.first() == Some(&defect)
                && (defect == Defect::RepeatsEarly || !defects.contains(&Defect::RepeatsEarly))
                && said.contains(phrase),
            "{node}: {defects:?}\n{said}"
        );
    }
    assert_eq!(run("polite", "").0, [Defect::ClientWaits]);
    assert_eq!(
        run("hasty", "--batcher --batch-timeout 200").0,
        [Defect::RepeatsBehindBatcher]
    );
}

#[test]
fn slow_an_odd_but_correct_node_gets_none() {
    if !has(Tool::Python) {
        return;
    }
    for node in ["ring", "state", "batches", "sleepy", "thrice", "patient"] {
        let (defects, said) = run(
            node,
            "--time-limit 3 --recovery 3 --max-msgs-per-op 0.01 --max-latency 1ms",
        );
        assert!(
            defects.is_empty() && said.contains("missed"),
            "{node}: {defects:?}\n{said}"
        );
    }
}
