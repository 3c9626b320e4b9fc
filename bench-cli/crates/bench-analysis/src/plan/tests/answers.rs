//! How good the planner's answers are, over many seeds.

use bench_data::spec::RunSpec;
use bench_evidence::measure::budget::MessageCount;

use crate::plan::examples::models::{LIMITS, Model, go_node, in_groups, measure, normal, spread};
use crate::plan::examples::rows::{ExampleSweep, Measure};
use crate::plan::wave::at_timeouts;
use crate::runs::PartitionKind;

/// Returns the final answer, and the number of runs beside the listed ones.
fn follow(own_ms: u64, seed: u64, measure: Measure<'_>) -> (Option<u64>, usize) {
    let sweep = ExampleSweep::with_timer(own_ms, seed).finished(measure);
    (
        sweep.answer_ms(),
        sweep.run_count() - sweep.attempts.grid().len(),
    )
}

/// Asserts how often the answer passes fresh runs, and what it costs beside the longest timeout at which 95 % pass.
fn assert_answers_pass(seeds: u64, answer_only: bool) {
    const FRESH: u32 = 20;
    for (noise, fast) in [(0.005, 0), (0.025, 0), (0.05, 0), (0.01, 30), (0.01, 60)] {
        let best = go_node((1000.0 / (1.0 + 1.645 * noise) + 15.0) / 1.457).0;
        let mut passed = 0;
        let mut runs = Vec::new();
        let mut regret = Vec::new();
        for seed in 0..seeds {
            let mut sweep = ExampleSweep::with_timer(120, 1000 * seed);
            sweep.request.planning.answer_only = answer_only;
            let sweep = sweep.finished(&|run| in_groups(run, noise, fast));
            let timeout = sweep.answer_ms().unwrap();
            let mut fresh = at_timeouts(&sweep.request.spec, &[timeout], FRESH);
            fresh.seed += 500;
            let fresh = fresh
                .runs()
                .unwrap()
                .into_iter()
                .map(|run| in_groups(run, noise, fast));
            passed += fresh.filter(|run| LIMITS.are_met_by(run)).count();
            let attempts = sweep.attempts.attempts();
            let long_partitions = attempts
                .iter()
                .filter(|attempt| PartitionKind::of(&attempt.record.run) == PartitionKind::Long)
                .count();
            runs.push((sweep.run_count() - sweep.attempts.grid().len() - long_partitions) as f64);
            regret.push((go_node(timeout as f64).0 / best - 1.0) * 100.0);
        }
        let rate = passed as f64 / f64::from(FRESH) / seeds as f64;
        let runs = spread(runs);
        let regret = spread(regret);
        println!(
            "noise {noise}, {fast} % fast: {:.1} % pass, further runs {runs:?}, regret {regret:.1?} %",
            100.0 * rate
        );
        assert!(rate >= 0.95 && runs[1] < 15.0 && regret[2] < 15.0);
    }
}

#[test]
fn slow_recommended_values_pass() {
    assert_answers_pass(8, false);
}

#[test]
fn first_answers_pass() {
    assert_answers_pass(8, true);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_recommended_values_pass() {
    assert_answers_pass(300, false);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_first_answers_pass() {
    assert_answers_pass(300, true);
}

#[test]
fn slow_the_line_is_followed_beyond_both_ends_of_the_grid_and_into_a_narrow_window() {
    let cases: [(Model, _); 3] = [
        (|ms| (go_node(ms).0, 100.0 + 0.5 * ms), 1500..=1700),
        (|ms| (go_node(ms).0 / 2.0, 800.0 + 5.0 * ms), 20..=30),
        (|ms| (7000.0 / ms, 2.2 * ms), 380..=430),
    ];
    for (model, expected) in cases {
        let answers: Vec<_> = (1..=15)
            .map(|seed| follow(120, seed, &|run| measure(run, model, 0.01)))
            .collect();
        let timeout = spread(
            answers
                .iter()
                .map(|(timeout, _)| timeout.unwrap() as f64)
                .collect(),
        )[1];
        let runs = spread(answers.iter().map(|(_, runs)| *runs as f64).collect())[1];
        assert!(
            expected.contains(&(timeout as u64)) && runs < 15.0,
            "{answers:?}"
        );
    }
}

#[test]
fn the_value_of_the_source_yields_only_to_a_better_one_or_if_it_fails() {
    let answer = |own, model: Model| follow(own, 1, &|run| measure(run, model, 0.003)).0.unwrap();
    assert_eq!(answer(683, go_node), 683);
    assert_eq!(answer(120, |ms| (5.0, ms)), 120);
    assert!((600..680).contains(&answer(720, go_node)));
}

#[test]
fn noisy_messages_do_not_shorten_the_timeout_of_the_source() {
    for seed in 0..30 {
        let noisy = |run: RunSpec| {
            let factor = 1.0 + 0.15 * normal(run.seed.unwrap() + 3);
            let record = measure(run, go_node, 0.003);
            let messages = record.msgs_per_op().map(|messages| messages * factor);
            record.with(|record| record.metrics_mut().msgs_per_op = messages)
        };
        let (timeout, _) = follow(670, 1000 * seed, &noisy);
        assert!(timeout >= Some(670), "{seed}: {timeout:?}");
    }
}

#[test]
fn no_timeout_is_checked_that_has_too_many_messages() {
    let sweep = ExampleSweep::with_timer(120, 1)
        .finished(&|run| measure(run, |ms| (500.0 / ms, 1010.0 + 2.0 * ms), 0.01));
    assert!(
        sweep.answer_ms().is_none() && sweep.attempts.checks().is_empty(),
        "{:?}",
        sweep.waves
    );
}

/// Under Maelstrom, a short run is expected to read too many messages. Those of this node grow with the run instead.
#[test]
fn no_shorter_timeout_is_checked_after_one_with_too_many_messages() {
    let sweep = ExampleSweep::new(
        Some(100),
        1,
        bench_evidence::options::engine::EngineKind::Maelstrom,
    )
    .finished(&|run| measure(run, |ms| (4300.0 / ms, 4.8 * ms), 0.003));
    let checked: Vec<u64> = sweep
        .attempts
        .checks()
        .iter()
        .map(|check| check.timeout_ms())
        .collect();
    assert!(!checked.is_empty() && checked.is_sorted(), "{checked:?}");
}

#[test]
fn the_timeout_of_the_source_is_not_checked_after_a_longer_one_has_too_many_messages() {
    let sweep = ExampleSweep::with_timer(100, 1).finished(&|run| {
        // Most messages are retries in the recovery, so a longer run seems to need fewer for each operation.
        let message_count = MessageCount {
            messages: 1000,
            messages_before_recovery: 100,
            ..MessageCount::default()
        };
        measure(run, |ms| (20.0 + 3000.0 / ms, 3.0 * ms), 0.003)
            .with(|record| record.measured.details.message_count = Some(message_count))
    });
    let checked: Vec<u64> = sweep
        .attempts
        .checks()
        .iter()
        .map(|check| check.timeout_ms())
        .collect();
    assert!(
        !checked.is_empty() && !checked.contains(&100),
        "{checked:?} {:?}",
        sweep.waves
    );
}
