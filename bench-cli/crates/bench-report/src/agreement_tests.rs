//! Whatever reads the runs of a sweep gives it, and each of its configurations, the same result.

use std::time::Duration;

use bench_analysis::advice::LimitVerdict;
use bench_analysis::compare::answers::{ComparisonBasis, changes, side_by_side};
use bench_analysis::compare::standings;
use bench_analysis::compare::versions::{NamedVersion, VersionAnswer};
use bench_analysis::conclusions::RowVerdict;
use bench_analysis::conclusions::combined::{Combined, CombinedSweep};
use bench_analysis::conclusions::ranking::Ranking;
use bench_analysis::runs::{PartitionKind, Purpose};
use bench_analysis::{Series, SweepRuns, Today, View, conclude};
use bench_data::examples::{example, failed, of_program, with_max};
use bench_data::record::{RunRecord, Status};
use bench_data::spec::Limits;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;
use node::StrategyKind;
use proptest::collection::vec;
use proptest::prelude::*;

use crate::formats::data::answer;
use crate::formats::markdown::summary;
use crate::formats::terminal::block;
use crate::tables::ranking;

const TIMEOUTS_MS: [u64; 3] = [200, 400, 800];

/// The runs at one timeout, each as its max latency in ms. `None` has lost values.
#[derive(Clone, Debug)]
struct Configuration {
    rows: Vec<Option<u64>>,
    further: Vec<Option<u64>>,
    is_correct_with_partitions: Option<bool>,
}

fn configuration() -> impl Strategy<Value = Configuration> {
    // Challenge 3e allows 2000 ms.
    let max_ms = prop_oneof![12 => 1100..1110_u64, 2 => 1900..2100_u64, 1 => 3000..3010_u64];
    let run = prop::option::weighted(0.98, max_ms);
    let partitions = prop::option::weighted(0.8, prop::bool::weighted(0.9));
    (vec(run.clone(), 1..4), vec(run, 0..4), partitions).prop_map(
        |(rows, further, is_correct_with_partitions)| Configuration {
            rows,
            further,
            is_correct_with_partitions,
        },
    )
}

fn record(timeout_ms: u64, repetition: u32, max_ms: Option<u64>) -> RunRecord {
    let Some(max_ms) = max_ms else {
        return failed(timeout_ms, repetition, Status::LostValues);
    };
    with_max(timeout_ms, repetition, max_ms)
        .with(|record| record.metrics_mut().msgs_per_op = Some(1000.0 / timeout_ms as f64))
}

fn sweep(configurations: &[Configuration], engine: EngineKind) -> SweepRuns {
    let (mut rows, mut further, mut partitioned) = (Vec::new(), Vec::new(), Vec::new());
    for (ms, configuration) in TIMEOUTS_MS.into_iter().zip(configurations) {
        rows.extend(
            (1..)
                .zip(&configuration.rows)
                .map(|(index, max)| record(ms, index, *max)),
        );
        further.extend(
            (11..)
                .zip(&configuration.further)
                .map(|(index, max)| record(ms, index, *max)),
        );
        if let Some(is_correct) = configuration.is_correct_with_partitions {
            for kind in [PartitionKind::Short, PartitionKind::Long] {
                let mut record = record(ms, 1, is_correct.then_some(1100));
                record.run = kind.apply(&record.run).unwrap();
                partitioned.push(record);
            }
        }
    }
    for record in rows.iter_mut().chain(&mut further).chain(&mut partitioned) {
        record.run.engine = engine;
    }

    let mut runs = SweepRuns::from_rows(&rows);
    runs.add(Purpose::Search, further);
    runs.add(Purpose::Partitions, partitioned);
    runs
}

fn steady(max_ms: u64, is_correct_with_partitions: bool) -> [Configuration; 1] {
    [Configuration {
        rows: vec![Some(max_ms); 3],
        further: Vec::new(),
        is_correct_with_partitions: Some(is_correct_with_partitions),
    }]
}

fn rankings<'a>(runs: &'a SweepRuns, limits: &[Limits]) -> Vec<Ranking<'a>> {
    let part = CombinedSweep {
        label: "mine",
        runs,
        today: Today::UNCHANGED,
        axis: None,
    };
    Combined::new(&[part], View::new(limits)).rankings()
}

/// Checks the readers of `runs` against its `answer.json`.
fn assert_agreement(runs: &SweepRuns) {
    let limits = [Limits::of_3e()];
    let conclusions = conclude(runs, View::new(&limits));
    let json = answer::json(&conclusions.answers()).unwrap();
    let json = &serde_json::from_str::<serde_json::Value>(&json).unwrap()[0];
    let result = json["result"].as_str().unwrap();
    let verdict = match result {
        "passed" => LimitVerdict::Pass,
        "undecided" => LimitVerdict::Unclear,
        _ => LimitVerdict::Fail,
    };
    let best_ms = json["batch_timeout_ms"].as_f64();

    for report in [
        block::for_report(&conclusions, usize::MAX),
        summary::render(&conclusions, None),
    ] {
        assert!(
            report.contains(&format!("Challenge 3e: {result}")),
            "{report}"
        );
    }

    let entry = rankings(runs, &limits).remove(0).entries.remove(0);
    assert_eq!(
        entry.verdict.as_ref().map(RowVerdict::verdict),
        Some(verdict),
        "plot"
    );
    assert_eq!(
        entry.runs[0].batch_timeout_ms().map(|ms| ms as f64),
        best_ms
    );

    let versions = [NamedVersion {
        runs: runs.clone(),
        ..NamedVersion::default()
    }];
    let version = VersionAnswer::all(&versions, &limits).remove(0);
    assert_eq!(
        version.answer.unwrap().verdict.verdict(),
        verdict,
        "plot --versions"
    );

    // Beside a sweep that fails everywhere, `compare` lists each configuration that does not.
    let rival = SweepRuns::from_rows(&TIMEOUTS_MS.map(|ms| failed(ms, 1, Status::Invalid)));
    let series = [runs, &rival].map(|sweep| Series::group(sweep.grid()));
    let standing = standings(&limits, [&series[0], &series[1]], [runs, &rival]).remove(0);
    let best = standing.best[0].as_ref().map(|best| best.x);
    assert_eq!(
        best,
        if verdict == LimitVerdict::Pass {
            best_ms
        } else {
            None
        },
        "compare"
    );

    for row in conclusions.curves()[0].table_rows() {
        let name = format!("hub at {}", row.point.label);
        let change = standing
            .changes
            .iter()
            .find(|change| change.configuration == name);
        let compared = change.map_or(LimitVerdict::Fail, |change| change.before);
        let expected = if row.is_recommended() {
            verdict
        } else if runs.has_source_values(&row.runs[0].run) && json["current"]["result"] == "passed"
        {
            LimitVerdict::Pass
        } else {
            row.verdicts[0].verdict()
        };
        assert_eq!(compared, expected, "compare, {name}");
    }
}

proptest! {
    #![proptest_config(test_helpers::props::config(64))]

    #[test]
    fn all_readers_give_each_configuration_the_same_result(
        configurations in vec(configuration(), 1..=TIMEOUTS_MS.len()),
        has_source in any::<bool>(),
    ) {
        let mut runs = sweep(&configurations, EngineKind::Embedded);
        if has_source {
            let timeout = ParameterValue::Duration(Duration::from_millis(TIMEOUTS_MS[0]));
            runs.notes_mut().source_values = vec![(BATCH_TIMEOUT.to_owned(), timeout)];
        }
        assert_agreement(&runs);
    }
}

#[test]
fn a_bug_in_simulated_time_fails_a_sweep_of_maelstrom_for_all_readers() {
    let mut runs = sweep(&steady(1100, true), EngineKind::Maelstrom);
    runs.set_simulated(Some(sweep(&steady(1100, false), EngineKind::Simulated)));

    let limits = [Limits::of_3e()];
    assert_eq!(
        conclude(&runs, View::new(&limits)).answers()[0]
            .outcome
            .name(),
        "failed"
    );
    assert_agreement(&runs);
}

#[test]
fn correct_runs_with_partitions_are_shown_beside_a_missed_limit() {
    let runs = sweep(&steady(3000, true), EngineKind::Embedded);
    let table = ranking::joined(&rankings(&runs, &[Limits::of_3e()]));
    assert!(
        table.rows[0].ends_with(&["missed: max".to_owned(), "correct".to_owned()]),
        "{:?}",
        table.rows
    );
}

#[test]
fn two_best_timeouts_are_compared_whatever_else_the_sweeps_have() {
    let mine =
        [1, 2, 3].map(|index| of_program("mine", 650).with(|row| row.run.repetition = index));
    let mut bundled = Vec::new();
    for strategy in [StrategyKind::Hub, StrategyKind::Tree] {
        bundled.extend(
            (1..=3).map(|index| example(400, index).with(|row| row.run.strategy = Some(strategy))),
        );
    }
    let [mine, bundled] = [&mine[..], &bundled].map(SweepRuns::from_rows);

    let at_best = side_by_side([&mine, &bundled], &[Limits::of_3e()], false);
    let [change] = &at_best[..] else {
        panic!("{at_best:?}")
    };
    let timeouts = [&change.before, &change.after].map(|side| side.batch_timeout_ms());
    assert_eq!(
        (change.basis, timeouts),
        (ComparisonBasis::Answers, [Some(650), Some(400)])
    );
}

#[test]
fn the_gate_pairs_two_nodes_at_a_timeout_that_they_share() {
    let mine = SweepRuns::from_rows(&[of_program("mine", 200), of_program("mine", 650)]);
    let bundled = SweepRuns::from_rows(&[example(200, 1), example(400, 1)]);

    let change = changes(&mine, &bundled, &[Limits::of_3e()])
        .unwrap()
        .remove(0);
    let timeouts = [&change.before, &change.after].map(|side| side.batch_timeout_ms());
    assert_eq!(
        (change.basis, timeouts),
        (ComparisonBasis::EqualTimeouts, [Some(200); 2])
    );
}
