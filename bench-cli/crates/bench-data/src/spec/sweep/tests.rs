use std::collections::{BTreeSet, HashMap};

use super::*;
use crate::spec::names::Names;

fn spec(timeouts: &[u64], repetitions: u32) -> SweepSpec {
    let timeouts: Vec<Duration> = timeouts
        .iter()
        .copied()
        .map(Duration::from_millis)
        .collect();
    let strategies = [StrategyKind::Hub, StrategyKind::Tree];
    let mut spec = SweepSpec::bundled(EngineKind::Embedded, &strategies, &timeouts);
    spec.grid.repetitions = repetitions;
    spec.seed = 100;
    spec
}

fn directories(runs: &[RunSpec]) -> Vec<String> {
    let names = Names::among(runs);
    runs.iter().map(|run| names.directory(run)).collect()
}

#[test]
fn the_whole_grid_comes_before_any_repetition() {
    let runs = spec(&[50, 100], 2).runs().unwrap();
    assert_eq!(
        directories(&runs),
        [
            "hub-50ms-r1",
            "hub-100ms-r1",
            "tree-50ms-r1",
            "tree-100ms-r1",
            "hub-50ms-r2",
            "hub-100ms-r2",
            "tree-50ms-r2",
            "tree-100ms-r2"
        ]
    );
}

#[test]
fn every_combination_of_settings_has_a_directory_of_its_own() {
    let mut spec = spec(&[50], 1);
    spec.grid.give("node_count", "5,25").unwrap();
    spec.grid.give("rate", "0.5,100").unwrap();
    let runs = spec.runs().unwrap();
    let names = directories(&runs);
    assert_eq!(names[0], "hub-5nodes-0.5op_s-50ms-r1");
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), 8);
    assert_eq!(
        Names::among(&runs).run(&runs[0]),
        "hub 50 ms #1 (5 nodes, 0.5 op/s)"
    );
}

#[test]
fn a_node_hears_its_timeout_by_flag_and_environment() {
    let run = &spec(&[50], 1).runs().unwrap()[1];
    assert_eq!(run.args, ["--batch-timeout", "50ms", "--strategy", "tree"]);
    assert_eq!(
        run.environment(),
        [("BATCH_TIMEOUT_MS".to_owned(), "50".to_owned())]
    );
    let other = SweepSpec {
        node: Node::Program("my nodes/batch it.py".into()),
        env: vec!["FLUSH={batch_timeout_s}".parse().unwrap()],
        args: "--ms {batch_timeout_ms}".parse().unwrap(),
        ..spec(&[50], 1)
    };
    let run = &other.runs().unwrap()[0];
    assert_eq!(run.args, ["--ms", "50"]);
    let variable = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(
        run.environment(),
        [
            variable("BATCH_TIMEOUT_MS", "50"),
            variable("FLUSH", "0.05")
        ]
    );
    assert_eq!(run.series(), "batch it");
    assert_eq!(directories(std::slice::from_ref(run)), ["batch_it-50ms-r1"]);
}

#[test]
fn a_seed_follows_from_the_run_and_does_not_depend_on_the_others() {
    let seeds = |spec: &SweepSpec| -> HashMap<RunSpec, Option<u64>> {
        spec.runs()
            .unwrap()
            .iter()
            .map(|run| (run.identity(), run.seed))
            .collect()
    };
    let (before, after) = (seeds(&spec(&[50, 100], 1)), seeds(&spec(&[50, 75, 100], 2)));
    assert_eq!(after.len(), 12);
    assert!(before.iter().all(|(run, seed)| after[run] == *seed));
    assert_eq!(after.values().collect::<BTreeSet<_>>().len(), 12);
    let other = SweepSpec {
        seed: 101,
        ..spec(&[50, 75, 100], 2)
    };
    assert!(
        seeds(&other)
            .values()
            .all(|seed| !after.values().any(|one| one == seed))
    );
    // These seeds come from a released version and must not change.
    let known: Vec<u64> = spec(&[50], 2)
        .runs()
        .unwrap()
        .iter()
        .filter_map(|run| run.seed)
        .collect();
    assert_eq!(known, [3625056377, 1170290271, 2113075255, 3296612887]);
}

#[test]
fn a_label_names_the_series_and_makes_no_other_run() {
    let labelled = |strategies: &[StrategyKind]| {
        let mut spec = SweepSpec::bundled(
            EngineKind::Embedded,
            strategies,
            &[Duration::from_millis(50)],
        );
        let before = spec.runs().unwrap()[0].identity();
        spec.label = Some("main".to_owned());
        assert_eq!(spec.runs().unwrap()[0].identity(), before);
        Names::among(&spec.runs().unwrap()).series(&spec.runs().unwrap()[0])
    };
    assert_eq!(labelled(&[StrategyKind::Hub]), "main");
    assert_eq!(
        labelled(&[StrategyKind::Hub, StrategyKind::Tree]),
        "main hub"
    );
}

#[test]
fn a_run_is_known_by_its_values() {
    let runs = spec(&[50], 1).runs().unwrap();
    assert_eq!(runs[0], runs[0].clone());
    assert_ne!(runs[0].identity(), runs[1].identity());
    let single = runs[0].as_sweep().unwrap().runs().unwrap();
    assert_eq!(single[0].identity(), runs[0].identity());
}

#[test]
fn lists_and_ranges_give_every_combination() {
    use bench_harness::settings::LatencyDistribution;

    let combinations = |lists: &[(&str, &str)]| -> Vec<Settings> {
        let mut sweep = SweepSpec::bundled(
            EngineKind::Simulated,
            &[StrategyKind::Hub],
            &[Duration::ZERO],
        );
        sweep.grid.repetitions = 1;
        for (name, list) in lists {
            sweep.grid.give(name, list).unwrap();
        }
        sweep
            .runs()
            .unwrap()
            .into_iter()
            .map(|run| run.settings)
            .collect()
    };
    let all = combinations(&[
        ("node_count", "5..=15:5,25"),
        ("latency", "10,1s"),
        ("latency_dist", "constant,uniform"),
    ]);
    assert_eq!(all.len(), 4 * 2 * 2);
    let last = all.last().unwrap();
    assert_eq!(
        (last.node_count, last.latency.mean),
        (25, Duration::from_secs(1))
    );
    assert_eq!(last.latency.distribution, LatencyDistribution::Uniform);
    let rates: Vec<f64> = combinations(&[("rate", "0.1..=0.5:0.2")])
        .iter()
        .map(|settings| settings.rate)
        .collect();
    assert_eq!(rates, [0.1, 0.3, 0.5]);
}
