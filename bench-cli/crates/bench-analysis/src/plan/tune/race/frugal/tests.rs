//! Searches of a model of a program node, over many seeds.

use std::time::Duration;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;
use node::StrategyKind;

use super::*;
use crate::plan::examples::models::{
    LIMITS, Model, go_node, in_groups, measure, spread, with_outliers,
};
use crate::plan::examples::rows::ExampleSweep;
use crate::plan::room_for_maelstrom;
use crate::plan::tune::race::Cost;
use crate::plan::tune::space::Space;

const CHECK_RUNS: usize = 4;

/// Searches and checks as `tune` does. Returns the confirmed timeout, the number of runs, and the race.
fn tune(model: Model, noise: f64, seed: u64) -> (Option<f64>, usize, Race) {
    let race = race(&[25, 50, 100, 200, 400, 800, 1600, 1937], None, seed);
    let first = Next::Try(race.space.coarse(100));
    search(race, first, &|run| measure(run, model, noise))
}

fn race(timeouts: &[u64], own: Option<u64>, seed: u64) -> Race {
    let timeouts: Vec<Duration> = timeouts
        .iter()
        .copied()
        .chain(own)
        .map(Duration::from_millis)
        .collect();
    let sweep = SweepSpec {
        seed,
        ..SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts)
    };
    let own = own.map(|ms| {
        (
            "batch_timeout".to_owned(),
            ParameterValue::Duration(Duration::from_millis(ms)),
        )
    });
    Race::new(
        Space::new(&sweep, own.as_slice()),
        &LIMITS,
        Metric::MsgsPerOp,
        Cost::Seconds,
    )
}

fn search(
    mut race: Race,
    mut next: Next,
    measure: &dyn Fn(RunSpec) -> RunRecord,
) -> (Option<f64>, usize, Race) {
    loop {
        let wanted = match next {
            Next::Try(points) => race
                .enter(points)
                .unwrap()
                .into_iter()
                .map(|index| (index, 1))
                .collect(),
            Next::Repeat(wanted) => wanted,
            Next::Settled => {
                let runs = race.records().count() + race.checked;
                let Some(leader) = race.leader() else {
                    return (None, runs, race);
                };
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

/// Regret is measured against the longest timeout at which 95 % of all runs meet the limits, with room for Maelstrom.
fn assert_few_runs_and_little_regret(seeds: u64) {
    for (noise, max_median_regret) in [(0.005, 5.0), (0.025, 8.0), (0.05, 14.0)] {
        let best = go_node(
            (1000.0
                / (1.0
                    + room_for_maelstrom(bench_evidence::options::engine::EngineKind::Simulated)
                        .max(1.645 * noise))
                + 15.0)
                / 1.457,
        )
        .0;
        let outcome = |seed| {
            let (timeout, runs, _) = tune(go_node, noise, 1000 * seed);
            (
                runs as f64,
                (go_node(timeout.unwrap()).0 / best - 1.0) * 100.0,
            )
        };
        let (runs, regret): (Vec<f64>, Vec<f64>) = (0..seeds).map(outcome).unzip();
        let (runs, regret) = (spread(runs), spread(regret));
        println!("noise {noise}: runs {runs:?}, regret {regret:.1?} %");
        assert!(
            runs[3] <= 40.0 && regret[1] < max_median_regret,
            "{noise}: {runs:?} {regret:?}"
        );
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
        assert!(
            (450..700).contains(&one.records[0].batch_timeout_ms().unwrap()),
            "{:?}",
            one.point
        );
    }
}

#[test]
fn a_minimum_between_the_given_values_is_found() {
    let (timeout, runs, _) = tune(|ms| (1.0 + ((ms - 560.0) / 560.0).powi(2), 100.0), 0.02, 1);
    assert!(
        (450.0..=670.0).contains(&timeout.unwrap()) && runs <= 40,
        "{timeout:?} {runs}"
    );
}

#[test]
fn a_step_in_the_latency_is_found() {
    let (timeout, runs, _) = tune(
        |ms| (go_node(ms).0, if ms < 700.0 { 300.0 } else { 9000.0 }),
        0.02,
        1,
    );
    assert!(
        (620.0..700.0).contains(&timeout.unwrap()) && runs <= 40,
        "{timeout:?} {runs}"
    );
}

#[test]
fn a_failed_check_eliminates_nearby_timeouts_but_not_that_of_the_source() {
    for (own, is_eliminated) in [(None, true), (Some(600), false)] {
        let mut race = race(&[100, 600, 610], own, 1);
        for index in race.enter(race.space.coarse(100)).unwrap() {
            let run = race.space.run(&race.candidates[index].point, 1).unwrap();
            race.take([measure(run, go_node, 0.0)]);
        }
        let at = |race: &Race, ms| {
            (0..race.candidates.len())
                .find(|&index| race.value(0, index) == ms)
                .unwrap()
        };

        race.refute(at(&race, 610.0), 0.04);
        assert_eq!(race.is_out(at(&race, 600.0)), is_eliminated);
    }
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
        assert!(
            race.has_headroom(best),
            "{seed}: {:?}",
            race.candidates[best].point
        );
    }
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
        let sweep = ExampleSweep::with_timer(120, seed + 1).finished(measure);
        let swept = sweep.answer_ms().map(|ms| ms as f64);
        let [tuned, swept] = [tuned, swept].map(|timeout| go_node(timeout.unwrap()).0);
        let has_rejected_check = if tuned > swept {
            tune.candidates.iter().any(|candidate| candidate.is_refuted)
        } else {
            sweep.attempts.checks().len() > sweep.attempts.confirmations().len()
        };
        if tuned.max(swept) <= 1.15 * tuned.min(swept) {
            close += 1;
        } else if has_rejected_check {
            explained += 1;
        }
    }
    (close, explained)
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
