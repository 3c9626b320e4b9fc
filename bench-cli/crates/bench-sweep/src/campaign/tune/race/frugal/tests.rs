//! Searches of a model of a program node, over many seeds.

use std::time::Duration;

use bench_test::options::engine::EngineKind;
use node::StrategyKind;

use super::*;
use crate::analysis::Metric;
use crate::campaign::tune::race::Cost;
use crate::campaign::tune::race::headroom::ROOM_FOR_MAELSTROM;
use crate::campaign::tune::space::Space;
use crate::examples::example;
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};

const LIMITS: Limits = Limits::CHALLENGES[1];
const CHECK_RUNS: usize = 4;

/// Maps a batch timeout to messages per operation and the median latency.
type Model = fn(f64) -> (f64, f64);

/// Follows a sweep of a Go node under challenge 3e.
fn go_node(ms: f64) -> (f64, f64) {
    (0.45 + 650.0 / (ms + 22.0), (1.457 * ms - 15.0).max(190.0))
}

/// Returns an approximately standard normal number that depends only on `seed`.
fn normal(seed: u64) -> f64 {
    let uniform = |index: u64| {
        let bits = (seed * 12 + index).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        ((bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb) >> 11) as f64 / (1_u64 << 53) as f64
    };
    (0..12).map(uniform).sum::<f64>() - 6.0
}

fn measure(run: RunSpec, model: Model, noise: f64) -> RunRecord {
    let (messages, median) = model(run.batch_timeout_ms().unwrap() as f64);
    let seed = run.seed.unwrap() % (1 << 40);
    let median = Duration::from_millis((median * (1.0 + noise * normal(2 * seed))) as u64);
    RunRecord { run, ..example(100, 1) }.with(|record| {
        record.metrics_mut().msgs_per_op = Some(messages * (1.0 + 0.01 * normal(2 * seed + 1)));
        record.stable_mut().p50 = median;
        record.stable_mut().max = median.mul_f64(1.45);
    })
}

/// Searches and checks as `tune` does. Returns the confirmed timeout, the number of runs, and the race.
fn tune(model: Model, noise: f64, seed: u64) -> (Option<f64>, usize, Race) {
    let race = race(&[25, 50, 100, 200, 400, 800, 1600, 1937], None, seed);
    let first = Next::Try(race.space.coarse(100));
    search(race, first, &|run| measure(run, model, noise))
}

fn race(timeouts: &[u64], own: Option<u64>, seed: u64) -> Race {
    let timeouts: Vec<Duration> = timeouts.iter().copied().chain(own).map(Duration::from_millis).collect();
    let sweep =
        SweepSpec { seed, ..SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts) };
    let own = own.map(|ms| ("batch_timeout".to_owned(), Value::Duration(Duration::from_millis(ms))));
    Race::new(Space::new(&sweep, own.as_slice()), LIMITS, Metric::MsgsPerOp, Cost::Seconds)
}

/// Measures the default grid, and follows its line as `sweep` does. Counts only the further runs.
fn follow(own: u64, seed: u64, measure: &dyn Fn(RunSpec) -> RunRecord) -> (Option<f64>, usize) {
    let (timeout, runs, _) = follow_race(own, seed, measure);
    (timeout, runs)
}

fn follow_race(own: u64, seed: u64, measure: &dyn Fn(RunSpec) -> RunRecord) -> (Option<f64>, usize, Race) {
    const GRID: [u64; 6] = [50, 100, 150, 300, 500, 800];
    let mut race = race(&GRID, Some(own), seed);
    let points =
        GRID.into_iter().chain([own]).map(|ms| vec![Value::Duration(Duration::from_millis(ms)).into()]);
    let grid: Vec<_> = race.enter(points.collect()).unwrap().into_iter().map(|index| (index, 3)).collect();
    (race.follows_grid, race.space.is_open, race.reused) = (true, true, 3 * grid.len());
    search(race, Next::Repeat(grid), measure)
}

fn search(
    mut race: Race,
    mut next: Next,
    measure: &dyn Fn(RunSpec) -> RunRecord,
) -> (Option<f64>, usize, Race) {
    loop {
        let wanted = match next {
            Next::Try(points) => {
                race.enter(points).unwrap().into_iter().map(|index| (index, race.first_runs())).collect()
            }
            Next::Repeat(wanted) => wanted,
            Next::Settled => {
                let runs = race.records().count() - race.reused + race.checked;
                let Some(leader) = race.leader() else { return (None, runs, race) };
                let point = &race.candidates[leader].point;
                let fresh: Vec<_> = (100..)
                    .take(CHECK_RUNS)
                    .map(|repetition| measure(race.space.run(point, repetition).unwrap()))
                    .collect();
                race.take_fresh(leader, &fresh);
                if race.has_headroom(leader) {
                    return (Some(race.value(0, leader)), runs + CHECK_RUNS, race);
                }
                race.refute(leader, 0.0);
                race.extend_after_refutation(leader);
                Vec::new()
            }
        };
        for (index, most) in wanted {
            let point = &race.candidates[index].point;
            let records: Vec<_> = (race.runs(index) + 1..=most)
                .map(|repetition| measure(race.space.run(point, repetition).unwrap()))
                .collect();
            race.take(records);
        }
        next = race.next(usize::MAX);
    }
}

/// Measures [`go_node`], except that `percent` of the runs are a third faster.
fn in_groups(run: RunSpec, noise: f64, percent: u64) -> RunRecord {
    let is_fast = normal(run.seed.unwrap() + 7).to_bits() % 101 < percent;
    measure(run, if is_fast { |ms| (go_node(ms).0, go_node(ms).1 * 0.68) } else { go_node }, noise)
}

/// Asserts how often the answer passes fresh runs, and what it costs beside the longest timeout at which 95 % pass.
fn assert_answers_pass(seeds: u64) {
    const FRESH: u32 = 20;
    for (noise, fast) in [(0.005, 0), (0.025, 0), (0.05, 0), (0.01, 30), (0.01, 60)] {
        let best = go_node((1000.0 / (1.0 + 1.645 * noise) + 15.0) / 1.457).0;
        let (mut passed, mut runs, mut regret) = (0, Vec::new(), Vec::new());
        for seed in 0..seeds {
            let (timeout, further) = follow(120, 1000 * seed, &|run| in_groups(run, noise, fast));
            let space = race(&[timeout.unwrap() as u64], None, 1000 * seed + 1).space;
            let fresh = (1..=FRESH)
                .map(|repetition| in_groups(space.run(&Vec::new(), repetition).unwrap(), noise, fast));
            passed += fresh.filter(|run| LIMITS.are_met_by(run)).count();
            runs.push(further as f64);
            regret.push((go_node(timeout.unwrap()).0 / best - 1.0) * 100.0);
        }
        let (rate, runs, regret) =
            (passed as f64 / f64::from(FRESH) / seeds as f64, spread(runs), spread(regret));
        println!(
            "noise {noise}, {fast} % fast: {:.1} % pass, further runs {runs:?}, regret {regret:.1?} %",
            100.0 * rate
        );
        assert!(rate >= 0.95 && runs[1] < 15.0 && regret[2] < 15.0);
    }
}

#[test]
fn recommended_values_pass() {
    assert_answers_pass(8);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_recommended_values_pass() {
    assert_answers_pass(300);
}

#[test]
fn the_line_is_followed_beyond_both_ends_of_the_grid_and_into_a_narrow_window() {
    let cases: [(Model, _); 3] = [
        (|ms| (go_node(ms).0, 100.0 + 0.5 * ms), 1500.0..=1700.0),
        (|ms| (go_node(ms).0 / 2.0, 800.0 + 5.0 * ms), 20.0..=30.0),
        (|ms| (7000.0 / ms, 2.2 * ms), 380.0..=430.0),
    ];
    for (model, expected) in cases {
        let (timeout, runs) = follow(120, 1, &|run| measure(run, model, 0.01));
        assert!(expected.contains(&timeout.unwrap()) && runs < 15, "{timeout:?} {runs}");
    }
}

#[test]
fn the_value_of_the_source_yields_only_to_a_better_one_or_if_it_fails() {
    let answer = |own, model: Model| follow(own, 1, &|run| measure(run, model, 0.003)).0.unwrap();
    assert_eq!(answer(683, go_node), 683.0);
    assert_eq!(answer(120, |ms| (5.0, ms)), 120.0);
    assert!((600.0..680.0).contains(&answer(720, go_node)));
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
        assert!(follow(670, 1000 * seed, &noisy).0.unwrap() >= 670.0, "{seed}");
    }
}

/// Returns the minimum, median, 90th percentile and maximum.
fn spread(mut values: Vec<f64>) -> [f64; 4] {
    values.sort_by(f64::total_cmp);
    [0, 50, 90, 100].map(|percent| values[(values.len() - 1) * percent / 100])
}

/// Regret is measured against the longest timeout at which 95 % of all runs meet the limits, with room for Maelstrom.
fn assert_few_runs_and_little_regret(seeds: u64) {
    for (noise, max_median_regret) in [(0.005, 5.0), (0.025, 8.0), (0.05, 14.0)] {
        let best = go_node((1000.0 / (1.0 + ROOM_FOR_MAELSTROM.max(1.645 * noise)) + 15.0) / 1.457).0;
        let outcome = |seed| {
            let (timeout, runs, _) = tune(go_node, noise, 1000 * seed);
            (runs as f64, (go_node(timeout.unwrap()).0 / best - 1.0) * 100.0)
        };
        let (runs, regret): (Vec<f64>, Vec<f64>) = (0..seeds).map(outcome).unzip();
        let (runs, regret) = (spread(runs), spread(regret));
        println!("noise {noise}: runs {runs:?}, regret {regret:.1?} %");
        assert!(runs[3] <= 40.0 && regret[1] < max_median_regret, "{noise}: {runs:?} {regret:?}");
    }
}

#[test]
fn one_parameter_takes_at_most_40_runs() {
    assert_few_runs_and_little_regret(30);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_one_parameter_takes_at_most_40_runs() {
    assert_few_runs_and_little_regret(500);
}

#[test]
fn plainly_worse_configurations_are_not_repeated() {
    let (_, _, race) = tune(go_node, 0.025, 1);
    for one in race.candidates.iter().filter(|one| one.records.len() > 1) {
        assert!((450..700).contains(&one.records[0].batch_timeout_ms().unwrap()), "{:?}", one.point);
    }
}

#[test]
fn a_minimum_between_the_given_values_is_found() {
    let (timeout, runs, _) = tune(|ms| (1.0 + ((ms - 560.0) / 560.0).powi(2), 100.0), 0.02, 1);
    assert!((450.0..=670.0).contains(&timeout.unwrap()) && runs <= 40, "{timeout:?} {runs}");
}

#[test]
fn a_step_in_the_latency_is_found() {
    let (timeout, runs, _) = tune(|ms| (go_node(ms).0, if ms < 700.0 { 300.0 } else { 9000.0 }), 0.02, 1);
    assert!((620.0..700.0).contains(&timeout.unwrap()) && runs <= 40, "{timeout:?} {runs}");
}

#[test]
fn unreachable_limits_end_the_search() {
    let (timeout, runs, _) = tune(|ms| (go_node(ms).0, 1200.0 + ms), 0.02, 1);
    assert!(timeout.is_none() && runs <= 40, "{timeout:?} {runs}");
}

#[test]
fn the_best_so_far_is_no_abandoned_candidate() {
    for seed in 0..20 {
        let (_, _, race) = tune(go_node, 0.025, 1000 * seed);
        let best = race.best_so_far().unwrap();
        assert!(race.has_headroom(best), "{seed}: {:?}", race.candidates[best].point);
    }
}

#[test]
fn no_timeout_is_tried_that_has_too_many_messages() {
    let (timeout, runs) = follow(120, 1, &|run| {
        assert!(run.batch_timeout_ms() >= Some(25), "{run:?}");
        measure(run, |ms| (500.0 / ms, 1010.0 + 2.0 * ms), 0.01)
    });
    assert!(timeout.is_none() && runs <= 4, "{timeout:?} {runs}");
}

/// Counts the seeds for which `sweep` and `tune` end within 15 % of each other's messages, and those for which they do
/// not, but a rejected check says why.
fn agreement(seeds: u64, measure: &dyn Fn(RunSpec) -> RunRecord) -> (u64, u64) {
    let mut close = 0;
    let mut explained = 0;
    for seed in (0..seeds).map(|seed| 1000 * seed) {
        let from_scratch = race(&[25, 50, 100, 200, 400, 800, 1600, 1937], Some(120), seed);
        let first = Next::Try(from_scratch.space.coarse(100));
        let (tuned, _, tune) = search(from_scratch, first, measure);
        let (swept, _, sweep) = follow_race(120, seed + 1, measure);
        let [tuned, swept] = [tuned, swept].map(|timeout| go_node(timeout.unwrap()).0);
        let worse = if tuned > swept { tune } else { sweep };
        if tuned.max(swept) <= 1.15 * tuned.min(swept) {
            close += 1;
        } else if worse.candidates.iter().any(|candidate| candidate.is_refuted) {
            explained += 1;
        }
    }
    (close, explained)
}

/// Measures [`go_node`], except that one run in twelve is a fifth slower.
fn with_outliers(run: RunSpec) -> RunRecord {
    let is_slow = normal(run.seed.unwrap() + 7).to_bits() % 101 < 8;
    measure(run, if is_slow { |ms| (go_node(ms).0, go_node(ms).1 * 1.2) } else { go_node }, 0.01)
}

fn assert_sweep_and_tune_agree(seeds: u64) {
    let models: [(&str, &dyn Fn(RunSpec) -> RunRecord); 5] = [
        ("noise 0.5 %", &|run| in_groups(run, 0.005, 0)),
        ("noise 2.5 %", &|run| in_groups(run, 0.025, 0)),
        ("noise 5 %", &|run| in_groups(run, 0.05, 0)),
        ("30 % fast runs", &|run| in_groups(run, 0.01, 30)),
        ("8 % slow runs", &with_outliers),
    ];
    let mut short = Vec::new();
    for (name, measure) in models {
        let (close, explained) = agreement(seeds, measure);
        println!(
            "{name}: of {seeds} seeds, {close} within 15 %, {explained} more explained by a rejected check"
        );
        short.extend((20 * (close + explained) < 19 * seeds).then_some(name));
    }
    assert_eq!(short, Vec::<&str>::new());
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_sweep_and_tune_agree() {
    assert_sweep_and_tune_agree(200);
}
