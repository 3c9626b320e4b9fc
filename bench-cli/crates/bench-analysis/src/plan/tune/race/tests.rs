//! Races on synthetic metrics.

use std::time::Duration;

use bench_data::examples::example;
use bench_data::spec::SweepSpec;
use bench_evidence::challenge::RunLimits;
use bench_evidence::options::engine::EngineKind;
use node::StrategyKind;

use super::*;

/// Runs a race on synthetic `(messages, max latency)` metrics with 2 % noise. Returns the race and its
/// run count.
fn race(limits: &Limits, metrics: fn(StrategyKind, f64) -> (f64, f64)) -> (Race, usize) {
    let timeouts = [0, 100, 200, 400, 800, 1600].map(Duration::from_millis);
    let sweep = SweepSpec::bundled(EngineKind::Simulated, &StrategyKind::ALL, &timeouts);
    let mut race = Race::new(
        Space::new(&sweep, &[]),
        limits,
        Metric::MsgsPerOp,
        Cost::Milliseconds,
    );
    let mut next = Next::Try(race.space.coarse(100));
    loop {
        let wanted: Vec<(usize, u32)> = match next {
            Next::Settled => {
                let runs = race.records().count();
                return (race, runs);
            }
            Next::Try(points) => race
                .enter(points)
                .unwrap()
                .into_iter()
                .map(|one| (one, 1))
                .collect(),
            Next::Repeat(wanted) => wanted,
        };
        for (index, most) in wanted {
            let one = race.candidates[index].clone();
            let measure = |repetition| {
                let run = race.space.run(&one.point, repetition).unwrap();
                let timeout = run.batch_timeout_ms().unwrap() as f64;
                let (messages, max) = metrics(run.strategy.unwrap(), timeout);
                let noise = 0.98 + (run.seed.unwrap() % 41) as f64 / 1000.0;
                RunRecord {
                    run,
                    ..example(100, 1)
                }
                .with(|record| {
                    record.metrics_mut().msgs_per_op = Some(messages * noise);
                    record.stable_mut().max = Some(Duration::from_millis((max * noise) as u64));
                })
            };
            let records: Vec<RunRecord> =
                (one.records.len() as u32 + 1..=most).map(measure).collect();
            race.take(records);
        }
        next = race.next(usize::MAX);
    }
}

fn leader(race: &Race) -> (StrategyKind, u64) {
    let run = &race.candidates[race.leader().unwrap()].records[0].run;
    (run.strategy.unwrap(), run.batch_timeout_ms().unwrap())
}

fn below(ms: u64) -> Limits {
    Limits::from(RunLimits {
        max: Some(Duration::from_millis(ms)),
        ..RunLimits::default()
    })
}

/// The hub sends fewer messages than the others and is slower.
fn hub_and_others(strategy: StrategyKind, ms: f64) -> (f64, f64) {
    match strategy {
        StrategyKind::Hub => (300.0 / (ms + 10.0), ms + 100.0),
        _ => (900.0 / (ms + 10.0), ms + 50.0),
    }
}

#[test]
fn the_longest_timeout_within_a_limit_is_found_in_few_runs() {
    let (race, runs) = race(&below(600), hub_and_others);
    let (strategy, timeout) = leader(&race);
    assert_eq!(strategy, StrategyKind::Hub);
    // 488 ms is the longest timeout at which every run stays below 600 ms.
    assert!((460..=488).contains(&timeout), "{timeout}");
    assert!(runs < 100, "{runs}");
}

#[test]
fn a_best_value_between_those_given_is_found() {
    let valley = |_: StrategyKind, ms: f64| (1.0 + ((ms - 560.0) / 560.0).powi(2), 100.0);
    let (_, timeout) = leader(&race(&below(600), valley).0);
    assert!((450..=670).contains(&timeout), "{timeout}");
}

/// With 10 % noise, runs cannot distinguish timeouts such as 306 and 312 ms.
#[test]
fn no_steps_are_finer_than_the_noise() {
    let tried = |noise: f64| {
        let (mut race, _) = race(&below(600), hub_and_others);
        race.most = 8;
        race.noise = Some(RunScatter {
            relative: noise,
            degrees_of_freedom: 20.0,
        });
        race.min_gap()
    };
    assert_eq!(tried(0.001), MIN_DIFFERENCE);
    assert!((0.08..0.09).contains(&tried(0.1)), "{}", tried(0.1));
}

#[test]
fn refuted_settings_and_their_neighbours_are_out() {
    let (mut race, _) = race(&below(600), |_, ms| (300.0 / (ms + 10.0), ms + 100.0));
    let (strategy, timeout) = leader(&race);
    race.refute(race.leader().unwrap(), f64::INFINITY);
    let (other, shorter) = leader(&race);
    assert!(
        other != strategy || (shorter as f64) <= 0.96 * timeout as f64,
        "{shorter} {timeout}"
    );
}

#[test]
fn a_check_that_misses_by_little_takes_little_out() {
    let (mut race, _) = race(&below(600), hub_and_others);
    let (_, timeout) = leader(&race);
    race.refute(race.leader().unwrap(), 0.001);
    let (_, shorter) = leader(&race);
    assert!(
        shorter < timeout && shorter as f64 > 0.94 * timeout as f64,
        "{shorter} {timeout}"
    );
}
