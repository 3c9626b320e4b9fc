//! Lets the build, Maelstrom's start or the machine fail at each step. None of that is a verdict on the node.

use std::collections::BTreeSet;
use std::path::Path;

use bench_analysis::conclusions::SupportingRuns;
use bench_analysis::{View, conclude};
use bench_data::spec::RunSpec;
use bench_evidence::options::engine::EngineKind;
use bench_report::formats::terminal::short;
use bench_sweep::store::Snapshot;

use super::cluster::{Cluster, Mishap, Node};
use super::commands::{LIMITS, Project};
use crate::common::folder_in_memory;

const NODE: Node = Node {
    follows_topology: false,
    waste: 1.0,
};

/// The timeout in the source of a [`Project`].
const OWN_MS: u64 = 120;

#[derive(Debug, PartialEq)]
struct Found {
    result: &'static str,
    timeout_ms: Option<u64>,
    has_patch: bool,
    is_unchecked: bool,
}

impl Found {
    fn read(folder: &Path) -> Found {
        let runs = Snapshot::read(folder)
            .and_then(|stored| stored.runs())
            .unwrap();
        let conclusions = conclude(&runs, View::new(&*LIMITS));
        let answer = conclusions.answers().remove(0);
        if let SupportingRuns::Unchecked(_) = answer.basis {
            assert!(
                conclusions
                    .decisions()
                    .all(|(_, decision)| decision.rejections().is_empty())
            );
        }

        Found {
            result: answer.outcome.name(),
            timeout_ms: answer
                .outcome
                .passed()
                .and_then(|best| best.run().batch_timeout_ms()),
            has_patch: !answer.patches.is_empty(),
            is_unchecked: matches!(answer.basis, SupportingRuns::Unchecked(_)),
        }
    }
}

fn sweep(project: &Project, folder: &Path, mishap: Mishap) -> (Found, Vec<RunSpec>) {
    let cluster = Cluster::new(NODE, mishap);
    project.find_answer(folder, &cluster).unwrap();
    let runs = cluster
        .history
        .take()
        .runs
        .into_iter()
        .map(|request| request.run);
    (Found::read(folder), runs.collect())
}

#[test]
fn slow_the_simulated_result_stands_until_maelstrom_can_check_it() {
    let project = Project::new(true).under_maelstrom();
    let (healthy, runs) = sweep(&project, folder_in_memory().path(), Mishap::None);
    assert!(healthy.has_patch && !healthy.is_unchecked, "{healthy:?}");

    let first = runs
        .iter()
        .position(|run| run.engine == EngineKind::Maelstrom)
        .unwrap();
    for (index, run) in runs.iter().enumerate().skip(first) {
        for mishap in [Mishap::NoStart(index), Mishap::Late(index)] {
            let folder = folder_in_memory();
            let is_unchecked = run.batch_timeout_ms() == healthy.timeout_ms;
            let (found, _) = sweep(&project, folder.path(), mishap);
            assert_eq!(
                found,
                Found {
                    is_unchecked,
                    ..healthy
                },
                "{mishap:?}"
            );

            let (resumed, repeated) = sweep(&project, folder.path(), Mishap::None);
            let spoiled = if mishap == Mishap::Late(index) {
                1
            } else {
                runs.len() - index
            };
            assert_eq!(
                (&resumed, repeated.len()),
                (&healthy, spoiled),
                "{mishap:?}"
            );
        }
    }
}

#[test]
fn slow_a_late_run_in_real_time_never_counts_against_the_node() {
    let mut project = Project::new(true);
    project.spec.engine = EngineKind::Embedded;
    let (_, runs) = sweep(&project, folder_in_memory().path(), Mishap::None);

    for index in 0..runs.len() {
        let folder = folder_in_memory();
        let (found, _) = sweep(&project, folder.path(), Mishap::Late(index));
        assert!(
            ["passed", "undecided"].contains(&found.result),
            "{index}: {found:?}"
        );

        let (resumed, _) = sweep(&project, folder.path(), Mishap::None);
        assert!(resumed.has_patch, "{index}: {resumed:?}");
    }
}

#[test]
fn slow_a_timeout_that_does_not_build_changes_no_verdict() {
    for (mishap, result) in [(Mishap::None, "passed"), (Mishap::NeverResends, "failed")] {
        let (_, runs) = sweep(&Project::new(true), folder_in_memory().path(), mishap);
        let timeouts: BTreeSet<u64> = runs.iter().filter_map(RunSpec::batch_timeout_ms).collect();

        for ms in timeouts.into_iter().filter(|ms| *ms != OWN_MS) {
            let project = Project::new(true).refusing(ms);
            let (found, runs) = sweep(&project, folder_in_memory().path(), mishap);
            assert_eq!(
                (found.result, found.has_patch),
                (result, result == "passed"),
                "{ms} ms"
            );
            assert!(runs.iter().all(|run| run.batch_timeout_ms() != Some(ms)));
        }
    }
}

#[test]
fn slow_a_sweep_that_stops_before_its_partitions_is_undecided() {
    let project = Project::new(true);
    let (_, runs) = sweep(&project, folder_in_memory().path(), Mishap::None);
    // The two runs of the recommended timeout come before those of the unmodified code.
    let last = 1 + runs
        .iter()
        .position(|run| !run.settings.nemesis.faults.is_empty())
        .unwrap();

    for index in 0..last {
        let (found, _) = sweep(&project, folder_in_memory().path(), Mishap::Stops(index));
        assert_eq!(
            (found.result, found.has_patch),
            ("undecided", false),
            "{index}"
        );
    }
}

#[test]
fn runs_with_partitions_are_not_repeated() {
    for (project, mishap, timeouts) in [
        (Project::new(true).under_maelstrom(), Mishap::None, 2),
        (Project::new(false), Mishap::NeverResends, 1),
    ] {
        let (_, mut runs) = sweep(&project, folder_in_memory().path(), mishap);
        runs.retain(|run| !run.settings.nemesis.faults.is_empty());
        assert_eq!(runs.len(), 2 * timeouts, "{mishap:?}");
    }
}

#[test]
fn slow_the_last_screen_says_why_maelstrom_could_not_check_the_result() {
    let project = Project::new(true).under_maelstrom();
    let (_, runs) = sweep(&project, folder_in_memory().path(), Mishap::None);
    let first = runs
        .iter()
        .position(|run| run.engine == EngineKind::Maelstrom)
        .unwrap();

    for (name, mishap) in [
        ("late", Mishap::Late(first)),
        ("no-java", Mishap::NoStart(first)),
    ] {
        let folder = folder_in_memory();
        sweep(&project, folder.path(), mishap);

        let mut runs = Snapshot::read(folder.path())
            .and_then(|stored| stored.runs())
            .unwrap();
        runs.notes_mut().patch_base.as_mut().unwrap().sweep = "out".into();
        insta::assert_snapshot!(
            name,
            short::render(&conclude(&runs, View::new(&*LIMITS)), Path::new("out"), 80)
        );
    }
}
