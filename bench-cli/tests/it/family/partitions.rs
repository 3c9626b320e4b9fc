//! Holds a sweep's two runs with partitions against many runs with the challenge's own.

use std::sync::LazyLock;

use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::plan::PlanningOptions;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::parallel::{cores, in_parallel};
use bench_harness::settings::Faults;
use test_family::{Bug, Design, Sends};

use super::sample;
use super::subject::{Size, Subject};

/// The size of challenge 3c, with its time limit and its recovery.
static SIZE: LazyLock<Size> = LazyLock::new(|| Size {
    settings: &[("node_count", "5"), ("rate", "10")],
    timeouts: "120,300,800",
    limits: Limits::of_3e(),
});
const ANSWER_ONLY: PlanningOptions = PlanningOptions {
    may_choose_timeouts: true,
    may_choose_runs: true,
    may_choose_topology: false,
    answer_only: true,
    wants_search: false,
};
const SEEDS: u64 = 20;

#[derive(Debug)]
struct Finding {
    design: Design,
    /// Whether the sweep says that the node has not passed.
    is_accused: bool,
    /// The seeds for which the challenge's partitions lose a value, at the timeout that the sweep has named.
    losses: usize,
}

/// Returns `None` if no value is within the limits, so that nothing is claimed about partitions.
fn examine(design: Design, seed: u64) -> Option<Finding> {
    let subject = Subject::new(design, &SIZE, seed);
    let swept = subject.planned_sweep(ANSWER_ONLY);
    let conclusions = swept.conclusions();
    let (_, decision) = conclusions.decisions().next()?;
    let mut run = decision.outcome().within_limits()?.run().clone();
    if let ChallengeOutcome::Incorrect { failure, .. } = decision.outcome() {
        run.batch_timeout = failure.run.batch_timeout;
    }
    run.settings.nemesis.faults = Faults::partition();
    let runs = (1..=SEEDS).map(|seed| {
        subject.whole_run(RunSpec {
            seed: Some(seed),
            ..run.clone()
        })
    });
    let losses = runs.filter(|record| record.has_lost_values()).count();
    Some(Finding {
        design,
        is_accused: matches!(decision.outcome(), ChallengeOutcome::Incorrect { .. }),
        losses,
    })
}

/// Takes `each` designs for each way of repairing, the correct one included.
fn hold_against_oracle(each: usize, seed: u64) {
    let mut by_bug: Vec<(Option<Bug>, Vec<Design>)> = Vec::new();
    for design in sample::shuffled(seed) {
        // A cap on batches is too slow for some backlogs, which makes such a node neither correct nor a planted bug.
        if !matches!(design.bug, None | Some(Bug::Repairs(_)))
            || !design.resends()
            || design.sends == Sends::WithCap
        {
            continue;
        }
        match by_bug.iter_mut().find(|(bug, _)| *bug == design.bug) {
            Some((_, designs)) => designs.push(design),
            None => by_bug.push((design.bug, vec![design])),
        }
    }
    let designs = by_bug
        .iter()
        .flat_map(|(_, designs)| designs.iter().take(each));
    let mut findings = Vec::new();
    let collect = |finding: Option<Finding>| {
        findings.extend(finding);
        true
    };
    in_parallel(
        cores().get(),
        designs,
        |design| examine(*design, seed),
        collect,
    );
    for (bug, _) in &by_bug {
        let of_bug = || findings.iter().filter(|finding| finding.design.bug == *bug);
        let losing = of_bug().filter(|finding| finding.losses > 0).count();
        let accused = of_bug().filter(|finding| finding.is_accused).count();
        println!(
            "{bug:?}: of {} nodes, {losing} lose values in {SEEDS} seeds, and {accused} are caught",
            of_bug().count()
        );
        assert_eq!(losing > 0, bug.is_some(), "{findings:#?}");
    }
    findings.retain(|finding| {
        if finding.is_accused {
            finding.design.bug.is_none()
        } else {
            finding.losses > 0
        }
    });
    assert!(findings.is_empty(), "{findings:#?}");
}

#[test]
fn slow_each_node_that_loses_values_in_3c_is_caught_and_no_correct_one() {
    hold_against_oracle(4, 1);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_two_runs_with_partitions_stand_for_twenty() {
    hold_against_oracle(40, 2);
}
