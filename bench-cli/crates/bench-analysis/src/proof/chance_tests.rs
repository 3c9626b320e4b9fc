//! How often whole sweeps mistake a bug that strikes by chance for the effect of a timeout, and the reverse.

use std::cell::RefCell;
use std::time::Duration;

use bench_data::record::{RunRecord, Status};
use bench_data::spec::RunSpec;
use bench_evidence::causes::{Causes, Defect, Explanation};
use bench_harness::settings::Settings;

use super::Symptom;
use crate::Proof;
use crate::plan::examples::models::{go_node, measure, normal, with_lost_values};
use crate::plan::examples::rows::{ExampleSweep, Measure};
use crate::runs::Purpose;

const SYMPTOMS: [Symptom; 4] = [
    Symptom::Crash,
    Symptom::Loss,
    Symptom::Refusal,
    Symptom::Backlog,
];
const OWN_MS: u64 = 120;

fn with_symptom(record: RunRecord, symptom: Symptom) -> RunRecord {
    let failed = match symptom {
        Symptom::Loss => with_lost_values(record),
        Symptom::Crash => record.with(|record| record.measured.status = Status::Crashed),
        Symptom::Refusal => record.with(|record| {
            record.measured.status = Status::Unknown;
            record.metrics_mut().fail_count = Some(50);
        }),
        _ => record.with(|record| {
            record.measured.status = Status::Unknown;
            let cause = Explanation {
                defect: Defect::FallsBehind,
                percent: 0,
                text: String::new(),
            };
            record.measured.details.causes = Causes(vec![cause]);
        }),
    };
    assert_eq!(Symptom::of(&failed), symptom);
    failed
}

/// The seed alone decides, so a run that is repeated is struck again.
fn is_struck(run: &RunSpec, risk: f64) -> bool {
    let draw = (normal(run.seed.unwrap() % (1 << 40) + 7).to_bits() % 1009) as f64 / 1009.0;
    run.settings.nemesis.faults.is_empty() && draw < risk
}

/// Measures a node whose slowest value takes `delay`. Reads show a delay only while there are operations.
fn with_delay(run: RunSpec, delay: Duration) -> RunRecord {
    let record = measure(run, go_node, 0.003);
    let Settings {
        recovery,
        time_limit,
        ..
    } = *record.settings();
    if delay > recovery {
        with_lost_values(record)
            .with(|record| record.stable_mut().max = Some(delay.min(recovery + time_limit / 2)))
    } else {
        record.with(|record| {
            let stable = record.stable_mut();
            stable.max = stable.max.max(Some(delay.min(time_limit)));
        })
    }
}

/// Sweeps a node that fails on a healthy network with the probability that `risk` gives for its timeout.
fn sweep(seed: u64, symptom: Symptom, risk: impl Fn(f64) -> f64) -> ExampleSweep {
    let node = |run: RunSpec| {
        let fails = is_struck(&run, risk(run.batch_timeout_ms().unwrap() as f64));
        let record = measure(run, go_node, 0.003);
        if fails {
            with_symptom(record, symptom)
        } else {
            record
        }
    };
    sweep_of(seed, &node)
}

fn sweep_of(seed: u64, node: Measure<'_>) -> ExampleSweep {
    sweep_with_timer(OWN_MS, seed, node)
}

fn sweep_with_timer(own_ms: u64, seed: u64, node: Measure<'_>) -> ExampleSweep {
    let mut sweep = ExampleSweep::with_timer(own_ms, 1000 * seed);
    // One sweep in four also measures the listed timeouts.
    sweep.request.planning.answer_only = !seed.is_multiple_of(4);
    sweep.searched(node)
}

fn has_passed(sweep: &ExampleSweep) -> bool {
    let blames_only_values = Proof::new(&sweep.attempts)
        .failures()
        .iter()
        .all(|failure| failure.blame.is_value());
    blames_only_values && sweep.answer_ms().is_some()
}

fn assert_chance_is_not_excused(seeds: u64) {
    for symptom in SYMPTOMS {
        for risk in [0.05, 0.1, 0.3] {
            let sweeps = (0..seeds).map(|seed| sweep(seed, symptom, |_| risk));
            let met: Vec<ExampleSweep> = sweeps
                .filter(|sweep| !Proof::new(&sweep.attempts).failures().is_empty())
                .collect();
            let passed = met.iter().filter(|sweep| has_passed(sweep)).count();

            println!(
                "{symptom:?} in {risk} of the runs: {passed} of {} sweeps passed",
                met.len()
            );
            assert!(!met.is_empty() && passed * 50 <= met.len());
        }
    }
}

/// The failures begin between the source's own timeout and the best one, and are certain at `width` times that.
fn assert_timeouts_are_excused(seeds: u64) {
    for symptom in SYMPTOMS {
        for (width, allowed) in [(1.0, 0), (1.5, seeds / 50), (2.0, seeds / 50)] {
            let mut failed = 0;
            let mut risks_of_answers = Vec::new();
            for seed in 0..seeds {
                let begin = 150.0 + (seed * 37 % 450) as f64;
                let risk = |ms: f64| (ms - begin) / (begin * (width - 1.0)).max(0.001);
                let sweep = sweep(seed, symptom, risk);
                failed += u64::from(!has_passed(&sweep));

                let failures = Proof::new(&sweep.attempts).failures();
                let shortest = failures
                    .iter()
                    .filter_map(|failure| failure.run().batch_timeout_ms())
                    .min();
                if let Some((failed_ms, answer_ms)) = shortest.zip(sweep.answer_ms()) {
                    assert!(
                        answer_ms == OWN_MS || 2 * answer_ms <= failed_ms,
                        "seed {seed}: {:?}",
                        sweep.waves
                    );
                    risks_of_answers.push(risk(answer_ms as f64).clamp(0.0, 1.0));
                }
            }

            assert!(!risks_of_answers.is_empty(), "no sweep saw a failure");
            let mean_risk = risks_of_answers.iter().sum::<f64>() / risks_of_answers.len() as f64;
            println!(
                "{symptom:?} over a factor of {width}: {failed} of {seeds} sweeps did not pass; after the {} that saw a \
                 failure, {:.1} % of the runs at the recommended timeout would fail",
                risks_of_answers.len(),
                100.0 * mean_risk
            );
            assert!(mean_risk <= 0.02);
            assert!(failed <= allowed);
        }
    }
}

/// Returns how many sweeps saw a value that was 30 s late in a share `risk` of the runs, and how many of them passed.
fn sweeps_of_rare_delay(seeds: u64, risk: f64) -> (usize, usize) {
    let node = |run: RunSpec| {
        let seconds = if is_struck(&run, risk) { 30 } else { 0 };
        with_delay(run, Duration::from_secs(seconds))
    };
    let met: Vec<ExampleSweep> = (0..seeds)
        .map(|seed| sweep_of(seed, &node))
        .filter(|sweep| !Proof::new(&sweep.attempts).failures().is_empty())
        .collect();
    let passed = met.iter().filter(|sweep| has_passed(sweep)).count();

    println!(
        "late by chance in {risk} of the runs: {passed} of {} sweeps passed",
        met.len()
    );
    (met.len(), passed)
}

#[test]
fn a_value_that_is_late_by_chance_is_not_blamed_on_the_timeout() {
    let (met, passed) = sweeps_of_rare_delay(24, 0.1);
    assert!(met >= 10 && passed <= 1, "{passed} of {met}");
}

#[test]
fn slow_values_that_a_long_timeout_makes_late_reject_only_that_timeout() {
    let node = |run: RunSpec| {
        let is_slow = run.settings.nemesis.faults.is_empty() && run.batch_timeout_ms() >= Some(500);
        with_delay(run, Duration::from_secs(if is_slow { 12 } else { 0 }))
    };
    for seed in 0..4 {
        let sweep = sweep_of(seed, &node);
        assert!(
            has_passed(&sweep) && !Proof::new(&sweep.attempts).failures().is_empty(),
            "{:?}",
            sweep.waves
        );
    }
}

#[test]
fn control_runs_with_a_second_symptom_have_failed_alike() {
    let node = |run: RunSpec| {
        let ms = run
            .batch_timeout_ms()
            .filter(|_| run.settings.nemesis.faults.is_empty());
        let record = measure(run, go_node, 0.003);
        match ms {
            Some(1000..) => with_lost_values(with_symptom(record, Symptom::Refusal)),
            Some(500..) => with_symptom(record, Symptom::Refusal),
            _ => record,
        }
    };
    let sweep = sweep_of(1, &node);
    assert!(
        has_passed(&sweep) && !Proof::new(&sweep.attempts).failures().is_empty(),
        "{:?}",
        sweep.waves
    );
}

#[test]
fn an_own_timeout_near_a_failure_passes_only_if_it_survives_the_same_seed() {
    const NEAR_MS: u64 = 500;

    for symptom in SYMPTOMS {
        for is_chance in [false, true] {
            // Chance may strike in every run at a longer timeout. Those seeds then fail at any timeout.
            let failed_seeds = RefCell::new(Vec::new());
            let node = |run: RunSpec| {
                let is_struck_again = is_chance && failed_seeds.borrow().contains(&run.seed);
                let fails = run.batch_timeout_ms() > Some(NEAR_MS) || is_struck_again;
                let record = measure(run, go_node, 0.003);
                if fails {
                    failed_seeds.borrow_mut().push(record.run.seed);
                    with_symptom(record, symptom)
                } else {
                    record
                }
            };

            let mut sweep = sweep_with_timer(NEAR_MS, 1, &node);
            assert_eq!(
                has_passed(&sweep),
                !is_chance,
                "{symptom:?}: {:?}",
                sweep.waves
            );

            // The blame stays if the user then edits the timeout.
            sweep.attempts.notes_mut().source_values = ExampleSweep::with_timer(OWN_MS, 0)
                .attempts
                .notes()
                .source_values
                .clone();
            let failures = Proof::new(&sweep.attempts).failures();
            let is_excused = failures.iter().all(|failure| failure.blame.is_value());
            assert_eq!(is_excused, !is_chance, "{symptom:?}");
        }
    }
}

#[test]
fn a_crash_under_partitions_passes_only_if_a_longer_timeout_crashes_without_them() {
    for (healthy_limit_ms, should_pass) in [(800, true), (u64::MAX, false)] {
        let node = |run: RunSpec| {
            let is_healthy = run.settings.nemesis.faults.is_empty();
            let limit_ms = if is_healthy { healthy_limit_ms } else { 400 };
            let crashes = run.batch_timeout_ms() > Some(limit_ms);
            let record = measure(run, go_node, 0.003);
            if crashes {
                with_symptom(record, Symptom::Crash)
            } else {
                record
            }
        };

        let sweep = sweep_of(1, &node);
        let failures = Proof::new(&sweep.attempts).failures();
        assert!(
            failures
                .iter()
                .any(|failure| failure.partition_kind().is_some()),
            "{:?}",
            sweep.waves
        );
        assert_eq!(has_passed(&sweep), should_pass, "{:?}", sweep.waves);
    }
}

#[test]
fn slow_a_bug_that_strikes_by_chance_is_not_blamed_on_the_timeout() {
    assert_chance_is_not_excused(12);
}

#[test]
fn slow_a_timeout_that_breaks_the_node_rejects_only_its_side() {
    assert_timeouts_are_excused(6);
}

#[test]
fn a_short_timeout_that_floods_the_node_rejects_only_its_side() {
    let sweep = sweep(0, Symptom::Backlog, |ms| f64::from(ms < 60.0));
    let attempts = sweep.attempts.attempts();
    let controls = attempts
        .iter()
        .filter(|attempt| attempt.purpose == Purpose::Control);

    assert!(
        has_passed(&sweep) && !Proof::new(&sweep.attempts).failures().is_empty(),
        "{:?}",
        sweep.waves
    );
    assert_eq!(controls.count(), 2);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_chance_and_timeouts_are_told_apart() {
    assert_chance_is_not_excused(300);
    assert_timeouts_are_excused(300);
}

/// A sweep is misled if every run that it compares with is late too. That is so rare that 300 sweeps would not tell 1 %
/// from 2 %.
#[test]
#[ignore = "slow: make statistical"]
fn statistical_chance_delays_are_not_blamed_on_the_timeout() {
    let counts = [0.05, 0.1, 0.3].map(|risk| sweeps_of_rare_delay(3000, risk));
    for (met, passed) in counts {
        assert!(met > 0 && passed * 50 <= met, "{passed} of {met}");
    }
}
