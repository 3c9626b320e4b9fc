//! Tests of a run's phases, and of how operations are assigned to threads.

use node::Time;

use super::{Behaviour, check, edn, ms, run, settings};
use crate::checker::Validity;
use crate::history::{Function, Op, OpType, Process};
use crate::run::RunPhase;
use crate::settings::{Concurrency, Faults, Latency, LatencyDistribution, Nemesis, Settings};
use crate::verdict;

#[test]
fn a_good_node_passes_in_time() {
    let outcome = run(settings(3), Behaviour::Good);
    assert_eq!(*outcome.run.phase(), RunPhase::Done);
    let report = check(&outcome);
    assert_eq!(report.validity(), Validity::Valid);
    let set = report.workload.set.as_ref().expect("a set");
    assert_eq!(set.stable, set.attempts);
    assert!(
        (40..60).contains(&report.stats.all().count()),
        "{:?}",
        report.stats
    );
    // The run lasts for the time limit plus the recovery, since nothing else takes time here.
    assert!(outcome.end > Time::ZERO + ms(14_500) && outcome.end <= Time::ZERO + ms(15_000));
    let finals: Vec<&Op> = outcome
        .events(OpType::Ok, Function::Read)
        .into_iter()
        .filter(|event| event.is_final)
        .collect();
    assert_eq!(finals.len(), 3);
}

#[test]
fn turns_go_round_over_clients_and_one_more() {
    let outcome = run(settings(3), Behaviour::Good);
    let invoked = outcome
        .history()
        .events()
        .iter()
        .filter(|event| event.kind == OpType::Invoke);
    let processes: Vec<Process> = invoked
        .filter(|event| !event.is_final)
        .map(|event| event.process)
        .take(9)
        .collect();
    // When it is the nemesis's turn, the first client performs the operation, as in recorded histories.
    assert_eq!(processes, [0, 1, 2, 0, 0, 1, 2, 0, 0].map(Process::Client));
}

#[test]
fn a_history_reads_back_as_it_was_written() {
    let latency = Latency {
        mean: ms(100),
        distribution: LatencyDistribution::Exponential,
    };
    let nemesis = Nemesis {
        faults: Faults::partition(),
        interval: ms(1_000),
    };
    let outcome = run(
        Settings {
            latency,
            nemesis,
            rate: 50.0,
            ..settings(4)
        },
        Behaviour::Good,
    );
    let read = crate::history::file::read_edn(&edn(outcome.history()));
    let mut read = read.expect("a readable history");
    read.set_nodes(outcome.history().nodes(), 4);
    assert_eq!(verdict::check(&read, &Settings::default()), check(&outcome));
}

#[test]
fn without_a_rate_there_are_only_final_reads() {
    let outcome = run(
        Settings {
            rate: 0.0,
            ..settings(3)
        },
        Behaviour::Good,
    );
    assert_eq!(outcome.end, Time::ZERO + ms(15_000));
    let soon = run(
        Settings {
            rate: 0.0,
            recovery: ms(1_500),
            ..settings(3)
        },
        Behaviour::Good,
    );
    assert_eq!(soon.end, Time::ZERO + ms(6_500));
    assert_eq!(outcome.history().events().len(), 6);
    let report = check(&outcome);
    assert_eq!(
        (
            report.validity(),
            report.workload.set.expect("a set").attempts
        ),
        (Validity::Unknown, 0)
    );
}

#[test]
fn more_clients_than_nodes_share_the_nodes() {
    let settings = Settings {
        concurrency: Concurrency::PerNode(2),
        rate: 100.0,
        ..settings(3)
    };
    let outcome = run(settings, Behaviour::Good);
    let processes: std::collections::BTreeSet<Process> = outcome
        .history()
        .events()
        .iter()
        .map(|event| event.process)
        .collect();
    assert_eq!(processes, (0..6).map(Process::Client).collect());
    assert_eq!(check(&outcome).validity(), Validity::Valid);
}

#[test]
fn a_seed_repeats_a_run() {
    let events = || {
        run(settings(3), Behaviour::Good)
            .history()
            .events()
            .to_vec()
    };
    assert_eq!(events(), events());
}
