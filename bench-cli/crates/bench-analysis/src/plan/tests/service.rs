//! What a patch must gain, and what it may cost the clients.

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;

use crate::conclusions::Reason;
use crate::plan::examples::models::{go_node, measure, normal};
use crate::plan::examples::rows::ExampleSweep;
use crate::{View, conclude};

/// Measures [`go_node`]. `service` maps a timeout to the shares of the operations that clients make, and that fail.
fn serving(service: fn(f64) -> (f64, f64)) -> impl Fn(RunSpec) -> RunRecord {
    move |run| {
        let (made, failed) = service(run.batch_timeout_ms().unwrap() as f64);
        let mean = made * run.settings.rate * run.settings.time_limit.as_secs_f64();
        let operations = mean + (mean / 3.0).sqrt() * normal(run.seed.unwrap() % (1 << 40));

        measure(run, go_node, 0.003).with(|record| {
            record.metrics_mut().operations = Some(operations as u64);
            record.metrics_mut().fail_count = Some((failed * operations) as u64);
        })
    }
}

fn reason(sweep: &ExampleSweep) -> Reason {
    conclude(&sweep.attempts, View::new(&sweep.request.limits)).answers()[0].reason()
}

#[test]
fn the_search_stays_below_timeouts_that_refuse_clients_or_keep_them_waiting() {
    let refuses = serving(|ms| (1.0, ms / 4000.0));
    let holds_up = serving(|ms| ((300.0 / ms).min(1.0), 0.0));

    for seed in 1..=5 {
        for sweep in [
            ExampleSweep::with_timer(120, seed),
            ExampleSweep::with_timer(120, seed).answer_only(),
        ] {
            for node in [&refuses, &holds_up] {
                let sweep = sweep.clone().finished(node);
                let answer_ms = sweep.answer_ms().unwrap();
                assert!((150..=333).contains(&answer_ms), "{answer_ms} ms");
                assert_eq!(reason(&sweep), Reason::MeetsLimits);
            }
        }
    }
}

#[test]
fn poor_service_at_every_timeout_changes_neither_the_answer_nor_the_runs() {
    for seed in 1..=10 {
        let sweep = ExampleSweep::with_timer(120, seed).answer_only();
        let flawless = sweep.clone().finished(&serving(|_| (1.0, 0.0)));
        let poor = sweep.finished(&serving(|_| (0.5, 0.12)));

        assert!(flawless.answer_ms() > Some(600));
        assert_eq!(flawless.run_count(), 12);
        assert_eq!(
            (poor.answer_ms(), poor.waves),
            (flawless.answer_ms(), flawless.waves)
        );
    }
}

#[test]
fn the_code_stays_if_every_longer_timeout_serves_less() {
    let node = serving(|ms| (1.0, if ms > 120.0 { 0.2 } else { 0.0 }));
    let sweep = ExampleSweep::with_timer(120, 1)
        .answer_only()
        .finished(&node);
    assert_eq!(sweep.answer_ms(), Some(120), "{:?}", sweep.waves);
}

#[test]
fn a_node_that_meets_the_limits_only_by_serving_less_is_undecided() {
    let node = serving(|ms| (1.0, if ms > 5.0 { 0.2 } else { 0.0 }));
    let sweep = ExampleSweep::with_timer(5, 1).finished(&node);

    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    let answer = &conclusions.answers()[0];
    assert_eq!(answer.reason(), Reason::ServesLess);
    assert!(answer.patches.is_empty());
}

#[test]
fn a_listed_timeout_that_serves_less_is_not_recommended() {
    let mut sweep = ExampleSweep::with_timer(120, 1);
    sweep.request.planning.may_choose_timeouts = false;
    let sweep = sweep.finished(&serving(|ms| (1.0, ms / 4000.0)));
    assert_eq!(sweep.answer_ms(), Some(300));
}

/// Returns, for each step at which a patch is recommended, whether its gain is known.
fn known_gains(own_ms: u64) -> Vec<bool> {
    let mut sweep = ExampleSweep::with_timer(own_ms, 1).answer_only();
    let mut gains = Vec::new();
    while sweep.step(usize::MAX, &serving(|_| (1.0, 0.0))) {
        let mut attempts = sweep.clone();
        attempts.step(0, &serving(|_| (1.0, 0.0)));
        let conclusions = conclude(&attempts.attempts, View::new(&sweep.request.limits));
        for answer in conclusions.answers() {
            let patch = answer
                .outcome
                .passed()
                .filter(|best| !best.has_source_values);
            gains.extend(patch.map(|best| best.has_known_gain()));
        }
    }
    gains.dedup();
    gains
}

#[test]
fn a_small_gain_is_known_only_once_the_code_as_written_is_confirmed() {
    assert_eq!(known_gains(120), [true]);
    assert_eq!(known_gains(5), [true]);
    assert_eq!(known_gains(590), [false, true]);
}
