//! How often whole sweeps mistake a bug that strikes by chance for the effect of a timeout, and the reverse.

use bench_runner::causes::{Causes, Defect, Explanation};

use super::Symptom;
use crate::analysis::plan::tests::models::{go_node, measure, normal, with_lost_values};
use crate::analysis::plan::tests::rows::Sweep;
use crate::analysis::runs::{Purpose, Searcher};
use crate::record::{Distribution, RunRecord, Status};
use crate::spec::RunSpec;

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
            record.metrics_mut().fail_count = 50;
        }),
        _ => record.with(|record| {
            record.measured.status = Status::Unknown;
            let cause = Explanation {
                defect: Defect::FallsBehind,
                percent: 0,
                text: String::new(),
            };
            Distribution::set_causes(&mut record.measured.distribution, Causes(vec![cause]));
        }),
    };
    assert_eq!(Symptom::of(&failed), symptom);
    failed
}

/// Sweeps a node that fails on a healthy network with the probability that `risk` gives for its timeout.
fn sweep(seed: u64, symptom: Symptom, risk: impl Fn(f64) -> f64) -> Sweep {
    let node = |run: RunSpec| {
        // The seed alone decides, so a run that is repeated fails again.
        let draw = (normal(run.seed.unwrap() + 7).to_bits() % 1009) as f64 / 1009.0;
        let fails = run.settings.nemesis.faults.is_empty()
            && draw < risk(run.batch_timeout_ms().unwrap() as f64);
        let record = measure(run, go_node, 0.003);
        if fails {
            with_symptom(record, symptom)
        } else {
            record
        }
    };

    let mut sweep = Sweep::with_timer(OWN_MS, 1000 * seed);
    // One sweep in four also measures the listed timeouts.
    sweep.request.planning.answer_only = !seed.is_multiple_of(4);
    sweep.attempts.missing_data.unfinished_search = Some(Searcher::Sweep);
    let mut sweep = sweep.finished(&node);
    sweep.attempts.missing_data.unfinished_search = None;
    sweep
}

fn has_passed(sweep: &Sweep) -> bool {
    let blames_only_values = sweep
        .attempts
        .failures()
        .iter()
        .all(|failure| failure.blame.is_value());
    blames_only_values && sweep.answer_ms().is_some()
}

fn assert_chance_is_not_excused(seeds: u64) {
    for symptom in SYMPTOMS {
        for risk in [0.05, 0.1, 0.3] {
            let sweeps = (0..seeds).map(|seed| sweep(seed, symptom, |_| risk));
            let met: Vec<Sweep> = sweeps
                .filter(|sweep| !sweep.attempts.failures().is_empty())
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
            for seed in 0..seeds {
                let begin = 150.0 + (seed * 37 % 450) as f64;
                let risk = |ms: f64| (ms - begin) / (begin * (width - 1.0)).max(0.001);
                let sweep = sweep(seed, symptom, risk);
                failed += u64::from(!has_passed(&sweep));

                let failures = sweep.attempts.failures();
                let shortest = failures
                    .iter()
                    .filter_map(|failure| failure.run().batch_timeout_ms())
                    .min();
                assert!(
                    shortest.is_none() || sweep.answer_ms() < shortest,
                    "seed {seed}: {:?}",
                    sweep.waves
                );
            }

            println!(
                "{symptom:?} over a factor of {width}: {failed} of {seeds} sweeps did not pass"
            );
            assert!(failed <= allowed);
        }
    }
}

#[test]
fn a_bug_that_strikes_by_chance_is_not_blamed_on_the_timeout() {
    assert_chance_is_not_excused(12);
}

#[test]
fn a_timeout_that_breaks_the_node_rejects_only_its_side() {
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
        has_passed(&sweep) && !sweep.attempts.failures().is_empty(),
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
