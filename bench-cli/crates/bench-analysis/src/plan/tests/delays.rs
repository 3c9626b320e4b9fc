//! Where the search goes after a timeout has missed the limit on the max latency.

use std::time::Duration;

use bench_data::examples::failed;
use bench_data::record::{Metric, RunRecord, Status};
use bench_data::spec::RunSpec;

use crate::Proof;
use crate::check::MAX_CHECKS;
use crate::conclusions::Grade;
use crate::plan::examples::models::{go_node, measure, normal, with_lost_values};
use crate::plan::examples::rows::ExampleSweep;
use crate::proof::{Blame, CLEAN_RUNS};
use crate::runs::Purpose;
use crate::{View, conclude};

const SEEDS: u64 = 40;

fn with_max(record: RunRecord, max_ms: f64) -> RunRecord {
    record.with(|record| record.stable_mut().max = Some(Duration::from_millis(max_ms as u64)))
}

/// Returns an approximately standard normal number for `run`, which also differs between timeouts.
fn luck(run: &RunSpec) -> f64 {
    normal(run.seed.unwrap_or(0) % (1 << 30) * 4099 + run.batch_timeout_ms().unwrap_or(0))
}

/// Measures a node that delivers a value 3 s late in a third of its runs, whatever its timeout.
fn rarely_late(run: RunSpec) -> RunRecord {
    let is_late = luck(&run) > 0.43;
    let record = measure(run, |ms| (300.0 / ms, ms / 2.0), 0.003);
    if is_late {
        with_max(record, 3000.0)
    } else {
        record
    }
}

/// Measures gossip to a random peer, which needs few messages, and whose max varies much.
fn gossip(run: RunSpec) -> RunRecord {
    let factor = 3.4 * (0.2 * luck(&run)).exp();
    let max_ms = factor * run.batch_timeout_ms().unwrap_or(0) as f64;
    with_max(measure(run, |ms| (260.0 / ms, 1.2 * ms), 0.02), max_ms)
}

fn shortest_delayed_ms(sweep: &ExampleSweep) -> Option<u64> {
    let mut attempts = sweep.attempts.attempts();
    attempts.retain(|attempt| {
        attempt.length.is_none()
            && bench_evidence::judge::has_healthy_network(attempt.record.settings())
            && Metric::Max.of(attempt.record) == Some(3000.0)
    });
    let timeouts = attempts
        .iter()
        .filter_map(|attempt| attempt.record.batch_timeout_ms());
    timeouts.min()
}

#[test]
fn slow_a_rare_delay_is_not_taken_for_one_that_a_longer_timeout_cures() {
    let mut delayed = 0;
    let mut passed_above = 0;
    for seed in 0..SEEDS {
        let sweep = ExampleSweep::with_timer(200, 1000 * seed).answer_only();
        let sweep = sweep.searched(&rarely_late);
        if let Some(delayed_ms) = shortest_delayed_ms(&sweep) {
            delayed += 1;
            passed_above += u64::from(sweep.answer_ms().is_some_and(|ms| ms >= delayed_ms));
        }
    }

    println!("{passed_above} of {delayed} sweeps have passed above a delay");
    assert!(delayed >= SEEDS / 2);
    assert_eq!(passed_above, 0);
}

#[test]
fn a_node_whose_own_timer_is_10_ms_gets_a_longer_one() {
    let sweep = ExampleSweep::with_timer(10, 1).searched(&|run| measure(run, go_node, 0.003));
    assert!(sweep.answer_ms().is_some_and(|ms| ms > 500));
}

#[test]
fn slow_gossip_with_messages_to_spare_gets_a_timeout_that_is_short_enough() {
    let without_answer: Vec<u64> = (0..SEEDS)
        .filter(|seed| {
            let sweep = ExampleSweep::with_timer(1000, 1000 * seed).answer_only();
            sweep.searched(&gossip).answer_ms().is_none()
        })
        .collect();
    assert_eq!(without_answer, [0_u64; 0]);
}

#[test]
fn slow_no_patch_needs_more_messages_than_code_that_passes() {
    let mut kept = 0;
    for seed in 0..SEEDS {
        let sweep = ExampleSweep::with_timer(400, 1000 * seed).answer_only();
        let sweep = sweep.searched(&gossip);
        let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
        let answer = &conclusions.answers()[0];

        if answer.current_grade() == Grade::Passed {
            assert!(sweep.answer_ms() >= Some(400), "seed {seed}");
            kept += u64::from(sweep.answer_ms() == Some(400));
        }
    }
    assert!(kept > 0);
}

/// Loses values unless the run has a longer recovery, as a control run does.
fn with_late_values(record: RunRecord) -> RunRecord {
    if record.settings().recovery > Duration::from_secs(10) {
        record
    } else {
        with_lost_values(record)
    }
}

/// Measures a node with a queue that it empties every `period_ms`, and that grows throughout a run if the timer is shorter.
fn queued(run: RunSpec, period_ms: f64) -> RunRecord {
    let ms = run.batch_timeout_ms().unwrap_or(0) as f64;
    let backlog_ms = (period_ms / ms - 1.0).max(0.0) * run.settings.time_limit.as_millis() as f64;
    let record = measure(run, |ms| (300.0 / ms, 200.0 + ms), 0.003).with(|record| {
        *record.stable_mut().p50.as_mut().unwrap() += Duration::from_millis(backlog_ms as u64 / 2);
        *record.stable_mut().max.as_mut().unwrap() += Duration::from_millis(backlog_ms as u64);
    });
    if backlog_ms > record.settings().recovery.as_millis() as f64 {
        with_lost_values(record)
    } else {
        record
    }
}

fn grade(sweep: &ExampleSweep) -> Grade {
    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    conclusions.answers()[0].outcome.grade()
}

#[test]
fn slow_an_overloaded_node_gets_a_longer_timeout() {
    for (period_ms, seed) in [(200, 1), (400, 2), (500, 3)] {
        for own_ms in [
            10,
            25,
            50,
            100,
            period_ms / 2,
            period_ms * 5 / 8,
            period_ms * 7 / 8,
        ] {
            let sweep = ExampleSweep::with_timer(own_ms, seed).answer_only();
            let sweep = sweep.searched(&|run| queued(run, period_ms as f64));
            let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
            let answer = &conclusions.answers()[0];

            let case = format!("{own_ms} ms of {period_ms}: {:#?}", sweep.waves);
            assert_eq!(answer.outcome.grade(), Grade::Passed, "{case}");
            assert!(sweep.answer_ms() > Some(period_ms), "{case}");
            assert_ne!(answer.current_grade(), Grade::Passed, "{case}");
        }
    }
}

#[test]
fn checks_that_were_spent_below_an_overload_leave_some_for_a_longer_timeout() {
    // Short runs are fast enough, and the more so at shorter timeouts, so that the search goes down first.
    // Above the overload they are too fast as well, so that it needs several checks there.
    let misleads = |run: RunSpec| {
        let ms = run.batch_timeout_ms().unwrap_or(0) as f64;
        let is_whole = run.settings.time_limit.as_secs() >= 20;
        match (ms < 300.0, is_whole) {
            (true, true) => with_max(measure(run, |_| (2.0, 1200.0), 0.003), 2600.0),
            (true, false) => with_max(measure(run, |_| (2.0, 500.0), 0.003), 1000.0 + 8.0 * ms),
            (false, true) => measure(run, |ms| (300.0 / ms, 500.0 + ms), 0.003),
            (false, false) => measure(run, |ms| (300.0 / ms, ms / 2.0), 0.003),
        }
    };
    let sweep = ExampleSweep::with_timer(100, 1)
        .answer_only()
        .searched(&misleads);
    assert!(
        sweep.attempts.checks().len() > MAX_CHECKS,
        "{:#?}",
        sweep.waves
    );
    assert!(sweep.answer_ms() > Some(300), "{:#?}", sweep.waves);
}

/// Measures an overloaded node whose first short run passes. With `has_bug`, its full runs lose values at any timeout.
fn keeps_up_at_first(run: RunSpec, has_bug: bool) -> RunRecord {
    let time_limit = run.settings.time_limit;
    if time_limit <= Duration::from_secs(3) {
        with_max(measure(run, |ms| (300.0 / ms, 550.0), 0.003), 2000.0)
    } else if has_bug && time_limit >= Duration::from_secs(20) {
        with_lost_values(queued(run, 400.0))
    } else {
        queued(run, 400.0)
    }
}

#[test]
fn a_replay_that_is_overloaded_too_does_not_blame_the_node() {
    for (has_bug, expected) in [(false, Grade::Passed), (true, Grade::Failed)] {
        // The first short run passes, so a loss at 60 ms is replayed at the code's own 50 ms.
        let sweep = ExampleSweep::with_timer(50, 1).answer_only();
        let sweep = sweep.searched(&|run| keeps_up_at_first(run, has_bug));

        assert_eq!(grade(&sweep), expected, "{:#?}", sweep.waves);
        assert!(has_bug || sweep.answer_ms() > Some(400));
    }
}

#[test]
fn a_high_median_in_one_run_gets_a_second_run_before_it_counts_as_an_overload() {
    for (slow_runs, expected) in [(1, Grade::Undecided), (2, Grade::Passed)] {
        let pauses = |run: RunSpec| {
            let is_whole = run.settings.time_limit.as_secs() >= 20;
            let is_paused =
                run.batch_timeout_ms() == Some(50) && is_whole && run.repetition <= slow_runs;
            let record = measure(run, |ms| (1100.0 / ms, ms / 2.0), 0.003);
            if is_paused {
                with_max(record, 9000.0)
                    .with(|record| record.stable_mut().p50 = Some(Duration::from_secs(2)))
            } else {
                record
            }
        };
        let sweep = ExampleSweep::with_timer(50, 1)
            .answer_only()
            .searched(&pauses);
        assert_eq!(grade(&sweep), expected, "{:#?}", sweep.waves);
    }
}

#[test]
fn a_longer_timeout_that_is_only_lucky_does_not_clear_a_slow_node_that_loses_values() {
    let loses_per_tick = |run: RunSpec| {
        let has_many_ticks = run.batch_timeout_ms() < Some(400);
        let record = measure(run, |ms| (300.0 / ms, 600.0 + ms / 10.0), 0.003);
        if has_many_ticks {
            with_lost_values(record)
        } else {
            record
        }
    };

    let sweep = ExampleSweep::with_timer(50, 1)
        .answer_only()
        .searched(&loses_per_tick);
    let attempts = sweep.attempts.attempts();
    assert!(
        attempts.iter().any(|attempt| attempt.record.is_ok()),
        "no longer timeout was tried"
    );
    assert_eq!(grade(&sweep), Grade::Failed);
}

#[test]
fn a_crash_in_a_control_run_for_a_loss_is_judged_like_any_other() {
    let sweep_crashing = |crashes: &dyn Fn(u64) -> bool| {
        let node = |run: RunSpec| {
            let is_control = run.settings.recovery > Duration::from_secs(10);
            let is_crash = is_control && crashes(run.batch_timeout_ms().unwrap_or(0));
            let record = queued(run, 200.0);
            if is_crash { crashed(record) } else { record }
        };
        ExampleSweep::with_timer(50, 1)
            .answer_only()
            .searched(&node)
    };

    assert_eq!(grade(&sweep_crashing(&|_| false)), Grade::Passed);
    assert_eq!(grade(&sweep_crashing(&|ms| ms == 50)), Grade::Failed);

    // At a tried timeout, the crash gets control runs of its own, and these do not count in turn.
    let sweep = sweep_crashing(&|ms| ms < 50);
    let failures = Proof::new(&sweep.attempts).failures();
    let mut crashes = failures
        .iter()
        .filter(|failure| failure.attempt.purpose == Purpose::Control);
    assert!(crashes.clone().count() > 0, "{:#?}", sweep.waves);
    assert!(
        crashes.all(|crash| crash.blame == Blame::Configuration),
        "{:#?}",
        sweep.waves
    );
}

fn crashed(record: RunRecord) -> RunRecord {
    let mut crash = failed(0, 1, Status::Crashed);
    crash.run = record.run;
    crash
}

#[test]
fn a_rare_pause_that_only_a_short_timeout_meets_is_no_overload() {
    let holds_rarely = |run: RunSpec| {
        let is_held = run.batch_timeout_ms() == Some(50) && run.settings.time_limit.as_secs() >= 20;
        let record = measure(run, |ms| (300.0 / ms, ms / 2.0), 0.003);
        if is_held {
            with_late_values(with_max(record, 17_000.0))
        } else {
            record
        }
    };

    let sweep = ExampleSweep::with_timer(50, 1)
        .answer_only()
        .searched(&holds_rarely);
    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    assert_eq!(conclusions.answers()[0].outcome.grade(), Grade::Failed);
}

#[test]
fn a_delay_in_a_short_run_asks_for_clean_runs_below_it() {
    let runs_at_answer = |node: &dyn Fn(RunSpec) -> RunRecord| {
        let sweep = ExampleSweep::with_timer(100, 1)
            .answer_only()
            .searched(node);
        let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
        let answer = &conclusions.answers()[0];
        let is_named = answer.decision.unwrap().delay_by_chance().is_some();
        (answer.outcome.passed().unwrap().best.runs.len(), is_named)
    };
    let is_long_probe = |run: &RunSpec| {
        run.settings.time_limit.as_secs() < 20 && run.batch_timeout_ms() > Some(500)
    };

    let held_once = |run: RunSpec| {
        let is_held = is_long_probe(&run);
        let record = measure(run, |ms| (300.0 / ms, ms / 2.0), 0.003);
        if is_held {
            with_max(record, 3500.0)
        } else {
            record
        }
    };
    let (runs, is_named) = runs_at_answer(&held_once);
    assert!(runs >= CLEAN_RUNS && is_named, "{runs}");

    // Its short runs miss the limit by far too, but only because their timeouts are long.
    let steep = |run: RunSpec| measure(run, |ms| (300.0 / ms, 12.0 * ms), 0.003);
    let (runs, is_named) = runs_at_answer(&steep);
    assert!(runs < CLEAN_RUNS && !is_named, "{runs}");
}
