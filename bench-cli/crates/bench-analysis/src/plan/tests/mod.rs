//! The sequences of waves, on rows that models make.

mod answers;
mod delays;
mod dip;
mod late_by_chance;
mod overload;
mod own_timeout;
mod service;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;
use bench_evidence::causes::{Causes, Defect, Explanation};
use bench_evidence::options::engine::EngineKind;

use super::examples::models::{Model, go_node, measure, with_lost_values};
use super::examples::rows::{ExampleSweep, Measure};
use super::{SkipReason, UnfinishedStep, plan};
use crate::Proof;
use crate::SweepRuns;
use crate::check::FRESH_RUNS;
use crate::runs::{Purpose, RunCount, Searcher};

fn quiet(model: Model) -> impl Fn(RunSpec) -> RunRecord {
    move |run| measure(run, model, 0.003)
}

const PARTITIONS_AND_ROW: &str = "1 Partitions + 1 Partitions + 1 Grid";

/// Forwards each value at once, unless it is behind a batcher.
fn unbatched(run: RunSpec) -> RunRecord {
    measure(
        run,
        |ms| {
            if ms == 0.0 {
                (56.0, 450.0)
            } else {
                (3000.0 / (ms + 50.0), 450.0 + 2.5 * ms)
            }
        },
        0.003,
    )
}

#[test]
fn the_answer_comes_before_the_listed_values() {
    let sweep = ExampleSweep::with_timer(120, 1).finished(&quiet(go_node));
    assert_eq!(
        sweep.waves,
        [
            "1 Probe",
            "2 Probe",
            "4 Check + 1 Partitions + 1 Partitions + 1 Grid",
            "1 Partitions + 1 Partitions",
            "23 Grid"
        ]
    );
    assert_eq!(sweep.first_answer, Some((12, sweep.answer_ms())));
    assert!(
        (620..=660).contains(&sweep.answer_ms().unwrap()),
        "{:?}",
        sweep.answer_ms()
    );
}

#[test]
fn under_maelstrom_the_answer_takes_at_most_ten_runs_and_two_of_the_unmodified_code() {
    let sweep = ExampleSweep::new(Some(200), 1, EngineKind::Maelstrom).finished(&quiet(go_node));
    assert!(
        sweep
            .first_answer
            .is_some_and(|(runs, ms)| runs <= 12 && ms.is_some()),
        "{:?}",
        sweep.waves
    );
}

#[test]
fn the_listed_values_can_be_skipped_and_made_later() {
    let sweep = ExampleSweep::with_timer(120, 1).answer_only();
    let mut sweep = sweep.finished(&quiet(go_node));
    assert_eq!(
        (sweep.run_count(), sweep.skip_reason),
        (12, Some(SkipReason::OnRequest))
    );
    sweep.request.planning.answer_only = false;
    assert_eq!(sweep.finished(&quiet(go_node)).attempts.grid().len(), 24);
}

#[test]
fn given_timeouts_keep_their_full_product_and_come_first() {
    let mut sweep = ExampleSweep::with_timer(120, 1);
    sweep.request.planning.may_choose_timeouts = false;
    let sweep = sweep.finished(&quiet(go_node));
    assert_eq!(
        sweep.waves,
        [
            "24 Grid",
            "1 Partitions + 1 Partitions",
            "1 Partitions + 1 Partitions"
        ]
    );
}

#[test]
fn a_forecast_repeats_no_run_that_has_lost() {
    let sweep = ExampleSweep::new(None, 1, EngineKind::Simulated).finished(&unbatched);
    let probe = "1 Probe with a batcher";
    let check =
        "4 Check with a batcher + 1 Partitions with a batcher + 1 Partitions with a batcher";
    assert_eq!(
        sweep.waves,
        [
            "1 Probe",
            PARTITIONS_AND_ROW,
            probe,
            probe,
            check,
            "2 Grid",
            "6 Grid with a batcher"
        ]
    );
    assert!(
        (180..=200).contains(&sweep.answer_ms().unwrap()),
        "{:?}",
        sweep.answer_ms()
    );
}

#[test]
fn a_defect_that_would_spoil_the_forecast_ends_the_sweep_with_the_rows_as_written() {
    for (defect, messages) in [(Defect::ForwardsKnown, 400.0), (Defect::ClientWaits, 56.0)] {
        let sweep = ExampleSweep::new(None, 1, EngineKind::Simulated).finished(&|run| {
            unbatched(run).with(|record| {
                record.metrics_mut().msgs_per_op = Some(messages);
                let causes = Causes(vec![Explanation {
                    defect,
                    percent: 80,
                    text: String::new(),
                }]);
                record.measured.details.causes = causes;
            })
        });
        let mut waves = sweep.waves.iter().filter(|wave| *wave != "1 Partitions");
        assert!(
            waves
                .all(|wave| ["1 Probe", PARTITIONS_AND_ROW, "1 Grid", "2 Grid"]
                    .contains(&wave.as_str())),
            "{defect:?}"
        );
        assert_eq!(sweep.attempts.grid().len(), 3);
    }
}

#[test]
fn a_node_that_fails_every_fresh_run_gets_two_checks() {
    let fails = |run: RunSpec| {
        let is_fresh = run.has_batcher() && run.settings.time_limit.as_secs() == 20;
        if is_fresh {
            with_lost_values(unbatched(run))
        } else {
            unbatched(run)
        }
    };
    let sweep = ExampleSweep::new(None, 1, EngineKind::Simulated).finished(&fails);
    assert_eq!(sweep.attempts.forecasts()[0].checks().len(), 2);
    assert!(
        sweep.attempts.forecasts()[0].grid().is_empty(),
        "{:?}",
        sweep.waves
    );
}

/// Forecasts [`unbatched`], whose whole runs behind a batcher are those of `whole_run`.
fn forecast_with_whole_runs(whole_run: Measure<'_>) -> ExampleSweep {
    let measure = |run: RunSpec| {
        let is_fresh = run.has_batcher() && run.settings.time_limit.as_secs() == 20;
        if is_fresh {
            whole_run(run)
        } else {
            unbatched(run)
        }
    };
    let mut sweep = ExampleSweep::new(None, 1, EngineKind::Simulated);
    // As in a real sweep, a check that misses ends before its runs with partitions.
    while sweep.step(FRESH_RUNS as usize, &measure) {}
    sweep
}

/// As for a node with 50 workers: the first check misses narrowly, and a shorter timeout is far worse.
fn starving(run: RunSpec) -> RunRecord {
    let model: Model = match (run.batch_timeout_ms(), run.repetition) {
        (Some(180..), 2) => |ms| (3000.0 / (ms + 50.0), 820.0),
        (Some(180..), _) => |ms| (3000.0 / (ms + 50.0), 1100.0),
        _ => |ms| (3000.0 / (ms + 50.0), 2100.0),
    };
    quiet(model)(run)
}

#[test]
fn a_node_that_starves_behind_the_batcher_gets_two_checks_and_nothing_more() {
    let sweep = forecast_with_whole_runs(&starving);
    let forecast = &sweep.attempts.forecasts()[0];
    assert_eq!(
        (forecast.checks().len(), sweep.answer_ms()),
        (2, None),
        "{:?}",
        sweep.waves
    );
    assert!(
        forecast.grid().is_empty() && !forecast.has_run_with_partitions(),
        "{:?}",
        sweep.waves
    );
}

#[test]
fn a_node_that_is_only_slower_in_whole_runs_still_gets_a_forecast() {
    let sweep = forecast_with_whole_runs(&quiet(|ms| (3000.0 / (ms + 50.0), 550.0 + 2.5 * ms)));
    assert!(
        sweep.attempts.forecasts()[0].checks().len() > 1,
        "{:?}",
        sweep.waves
    );
    assert!(
        sweep.answer_ms().is_some_and(|ms| ms < 180),
        "{:?}",
        sweep.waves
    );
}

/// Measures a node whose latency hardly falls with its timeout in full runs, so that several checks are too close to the limit.
fn close_to_the_limit(run: RunSpec) -> RunRecord {
    if run.settings.time_limit.as_secs() == 20 && run.batch_timeout_ms() > Some(560) {
        quiet(|ms| (go_node(ms).0, 985.0))(run)
    } else {
        quiet(go_node)(run)
    }
}

#[test]
fn after_a_rejected_check_only_the_answer_is_tested_with_partitions() {
    let sweep = ExampleSweep::with_timer(120, 1).answer_only();
    let sweep = sweep.finished(&close_to_the_limit);

    let checks = sweep.attempts.checks();
    let tested_ms: Vec<u64> = checks
        .iter()
        .filter(|check| sweep.attempts.has_passed_partitions(&check.runs[0].run))
        .map(|check| check.timeout_ms())
        .collect();
    assert!(checks.len() > 2, "{:?}", sweep.waves);
    assert_eq!(
        tested_ms,
        [checks[0].timeout_ms(), sweep.answer_ms().unwrap()]
    );
}

#[test]
fn postponed_partitions_count_among_the_remaining_runs() {
    let mut sweep = ExampleSweep::with_timer(120, 1).answer_only();
    while sweep.attempts.checks().is_empty() {
        assert!(sweep.step(usize::MAX, &close_to_the_limit));
    }

    let next = plan(&sweep.request, &sweep.attempts).unwrap();
    assert_eq!(
        next.missing,
        [UnfinishedStep::Search, UnfinishedStep::Partitions]
    );
    assert_eq!(next.runs_after, 2);
}

#[test]
fn a_timeout_that_fails_its_postponed_partitions_is_not_the_answer() {
    let sweep = ExampleSweep::with_timer(120, 1).answer_only();
    let lossy_ms = sweep.clone().finished(&close_to_the_limit).answer_ms();

    let sweep = sweep.finished(&|run| {
        let is_too_early = run.settings.recovery.as_secs() <= 10;
        if run.batch_timeout_ms() == lossy_ms
            && !run.settings.nemesis.faults.is_empty()
            && is_too_early
        {
            with_lost_values(close_to_the_limit(run))
        } else {
            close_to_the_limit(run)
        }
    });
    assert!(sweep.answer_ms().is_some(), "{:?}", sweep.waves);
    assert_ne!(sweep.answer_ms(), lossy_ms);
}

#[test]
fn a_node_that_passes_as_it_is_written_gets_no_forecast() {
    let sweep =
        ExampleSweep::new(None, 1, EngineKind::Simulated).finished(&quiet(|_| (12.0, 300.0)));
    assert_eq!(sweep.waves, ["1 Probe", PARTITIONS_AND_ROW, "2 Grid"]);
}

#[test]
fn an_initial_run_that_fails_again_at_full_length_ends_the_sweep() {
    let sweep = ExampleSweep::new(None, 1, EngineKind::Simulated)
        .finished(&|run| with_lost_values(unbatched(run)));
    assert_eq!(
        (sweep.run_count(), sweep.skip_reason),
        (2, Some(SkipReason::Fails))
    );
}

#[test]
fn a_loss_is_searched_unless_its_cause_is_fatal() {
    for defect in [Defect::Hangs, Defect::Crashes, Defect::SendsNothing] {
        let sweep = ExampleSweep::with_timer(60_000, 1).finished(&|run| {
            let mut record = quiet(go_node)(run);
            if record.batch_timeout_ms() != Some(60_000) {
                return record;
            }

            let causes = Causes(vec![Explanation {
                defect,
                percent: 0,
                text: String::new(),
            }]);
            record.measured.details.causes = causes;
            with_lost_values(record)
        });

        if defect == Defect::SendsNothing {
            assert!(sweep.answer_ms().is_some(), "{:?}", sweep.waves);
        } else {
            assert_eq!(sweep.skip_reason, Some(SkipReason::Fails));
            assert!(sweep.run_count() <= 2, "{:?}", sweep.waves);
        }
    }
}

#[test]
fn a_failure_under_both_engines_is_fatal() {
    let mut sweep = ExampleSweep::new(Some(200), 1, EngineKind::Maelstrom);
    let mut simulated = SweepRuns::default();
    simulated.missing_data_mut().skip_reason = Some(SkipReason::Fails);
    sweep.attempts.set_simulated(Some(simulated));

    let sweep = sweep.finished(&|run| with_lost_values(quiet(go_node)(run)));
    assert_eq!(sweep.skip_reason, Some(SkipReason::Fails));
    assert_eq!(sweep.waves, ["1 Grid", "1 Control"]);
}

#[test]
fn a_value_that_only_a_short_run_loses_is_a_failure() {
    let sweep = ExampleSweep::with_timer(120, 1).finished(&|run| {
        assert!(run.settings.recovery.as_secs() >= 10);
        let is_initial_run = run.settings.time_limit.as_secs() == 3;
        let record = quiet(go_node)(run);
        if is_initial_run {
            with_lost_values(record)
        } else {
            record
        }
    });
    let purposes: Vec<Purpose> = Proof::new(&sweep.attempts)
        .failures()
        .iter()
        .map(|failure| failure.attempt.purpose)
        .collect();
    assert_eq!(purposes, [Purpose::Probe]);
    assert_eq!(sweep.skip_reason, Some(SkipReason::Fails));
}

#[test]
fn a_loss_at_long_timeouts_gets_an_answer_whether_or_not_a_longer_recovery_cures_it() {
    for is_cured in [true, false] {
        let sweep = ExampleSweep::with_timer(50, 1)
            .answer_only()
            .finished(&|run| {
                let is_affected =
                    run.settings.time_limit.as_secs() == 20 && run.batch_timeout_ms() > Some(300);
                let has_arrived = is_cured && run.settings.recovery.as_secs() > 10;
                let record = quiet(go_node)(run);
                if is_affected && !has_arrived {
                    with_lost_values(record)
                } else {
                    record
                }
            });
        assert!(
            sweep.answer_ms().is_some_and(|ms| (51..=300).contains(&ms)),
            "{:?}",
            sweep.waves
        );
    }
}

#[test]
fn a_later_run_that_loses_values_withdraws_the_answer() {
    let mut sweep = ExampleSweep::with_timer(120, 1);
    while sweep.first_answer.is_none() {
        sweep.step(usize::MAX, &quiet(go_node));
    }
    let fresh = sweep.attempts.checks()[0].runs[0].clone();
    sweep
        .attempts
        .add(Purpose::Confirm, [with_lost_values(fresh)]);
    let sweep = sweep.finished(&quiet(go_node));
    assert_eq!(sweep.answer_ms(), None);
}

/// Measures a node whose only timer is for retransmissions.
fn retries(run: RunSpec) -> RunRecord {
    match run.parameters.first() {
        Some(_) => unbatched(run),
        None => measure(run, |ms| (45.0 + 5000.0 / ms, 450.0), 0.003),
    }
}

#[test]
fn a_sweep_that_was_stopped_in_its_forecast_does_not_lack_the_runs_that_it_skips() {
    let mut sweep = ExampleSweep::with_timer(100, 1).answer_only();
    while sweep.attempts.forecasts().is_empty() {
        assert!(sweep.step(usize::MAX, &retries));
    }

    let mut stored = sweep.attempts;
    stored.notes_mut().planning = Some(sweep.request.planning);
    stored.missing_data_mut().unfinished_search = Some(Searcher::Sweep);
    stored.missing_data_mut().unfinished_grid = Some(RunCount {
        done: 1,
        planned: 18,
    });
    assert_eq!(
        UnfinishedStep::all(&stored, &sweep.request.limits),
        [UnfinishedStep::Rest]
    );
}

#[test]
fn a_timer_that_cannot_reach_the_limits_gets_a_batcher() {
    let sweep = ExampleSweep::with_timer(100, 1).finished(&retries);
    assert_eq!(
        sweep.skip_reason,
        Some(SkipReason::NoBatchTimeout),
        "{:?}",
        sweep.waves
    );
    assert!(
        sweep.answer_ms().is_some() && sweep.run_count() <= 26,
        "{:?}",
        sweep.waves
    );
}

#[test]
fn a_long_retry_timer_is_only_measured_as_it_is_written() {
    let retries = |run: RunSpec| match run.parameters.first() {
        Some(_) => unbatched(run),
        None => measure(run, |ms| (24.0 + 4800.0 / ms, 80.0), 0.003),
    };
    let sweep = ExampleSweep::with_timer(1000, 1).finished(&retries);
    assert_eq!(
        (sweep.skip_reason, sweep.attempts.grid().len()),
        (Some(SkipReason::NoBatchTimeout), 3)
    );
}

#[test]
fn a_timer_that_sends_values_one_by_one_gets_a_batcher_also_with_given_timeouts() {
    let one_by_one = |run: RunSpec| {
        if run.has_batcher() {
            return unbatched(run);
        }
        measure(run, |ms| (45.0, 300.0 + 2.0 * ms), 0.003).with(|record| {
            let cause = Explanation {
                defect: Defect::SendsOneByOne,
                percent: 80,
                text: String::new(),
            };
            record.measured.details.causes = Causes(vec![cause]);
        })
    };
    for (own_ms, is_open) in [(120, true), (700, true), (120, false)] {
        let mut sweep = ExampleSweep::with_timer(own_ms, 1);
        sweep.request.planning.may_choose_timeouts = is_open;
        let sweep = sweep.finished(&one_by_one);
        assert!(
            sweep.answer_ms().is_some() && sweep.attempts.checks().is_empty(),
            "{:?}",
            sweep.waves
        );
    }
}

#[test]
fn a_timer_that_delays_nothing_is_followed_while_messages_fall() {
    let sweep =
        ExampleSweep::with_timer(100, 1).finished(&quiet(|ms| (12.0 + 12_000.0 / ms, 450.0)));
    assert!(
        sweep.answer_ms() > Some(1500),
        "{:?} {:?}",
        sweep.answer_ms(),
        sweep.waves
    );
}

#[test]
fn a_sweep_that_is_stopped_after_each_run_ends_with_the_same_answer() {
    let timer = quiet(go_node);
    let cases: [(Option<u64>, Measure<'_>); 2] = [(Some(120), &timer), (None, &unbatched)];
    for (own_ms, measure) in cases {
        let mut stopped = ExampleSweep::new(own_ms, 1, EngineKind::Simulated);
        let whole = stopped.clone().finished(measure);
        while stopped.step(1, measure) {
            let next = plan(&stopped.request, &stopped.attempts).unwrap();
            assert_eq!(next.wave.is_some(), !next.missing.is_empty());
        }
        assert_eq!(
            (stopped.answer_ms(), stopped.run_count()),
            (whole.answer_ms(), whole.run_count())
        );
    }
}

#[test]
fn a_sweep_that_is_stopped_before_its_last_run_expects_no_further_search() {
    let mut sweep = ExampleSweep::with_timer(120, 1).answer_only();
    let total = sweep.clone().finished(&quiet(go_node)).run_count();
    while sweep.run_count() + 1 < total {
        assert!(sweep.step(1, &quiet(go_node)));
    }

    assert_eq!(
        plan(&sweep.request, &sweep.attempts).unwrap().runs_left(),
        1
    );
}

#[test]
fn the_first_wave_knows_the_size_of_the_plan_within_a_factor_of_two() {
    let sweep = ExampleSweep::with_timer(120, 1);
    let first = plan(&sweep.request, &sweep.attempts).unwrap();
    let made = sweep.finished(&quiet(go_node)).run_count();
    assert!(
        (made / 2..made * 2).contains(&first.runs_after),
        "{} of {made}",
        first.runs_after
    );
    std::assert_matches!(
        first.missing[..],
        [UnfinishedStep::Search, UnfinishedStep::Listed(_)],
        "{:?}",
        first.missing
    );
}

#[test]
fn three_fanouts_cost_less_than_three_sweeps_and_the_best_one_is_proven() {
    let plain = ExampleSweep::with_timer(120, 1)
        .answer_only()
        .finished(&quiet(go_node));
    for (loses_at_24, winner) in [(false, "24"), (true, "5")] {
        let mut sweep = ExampleSweep::with_timer(120, 1).answer_only();
        sweep.request.spec_with_batcher = None;
        sweep.request.spec.env.push("K={fanout}".parse().unwrap());
        sweep.request.spec.grid.give("fanout", "2,24,5").unwrap();
        sweep
            .request
            .source_values
            .extend(sweep.request.spec.first_run().unwrap().parameters);
        sweep
            .attempts
            .notes_mut()
            .source_values
            .clone_from(&sweep.request.source_values);
        sweep.attempts.notes_mut().spec = Some(sweep.request.spec.clone());

        let sweep = sweep.finished(&|run| match run.parameters[0].1.to_string().as_str() {
            "2" => quiet(|ms| (900.0 / ms, 600.0 + 3.0 * ms))(run),
            "5" => quiet(|ms| (900.0 / ms, 400.0 + 2.0 * ms))(run),
            _ if loses_at_24 => with_lost_values(quiet(go_node)(run)),
            _ => quiet(|ms| (900.0 / ms, 200.0 + ms))(run),
        });
        let proven = &sweep.attempts.confirmations().last().unwrap().runs[0].run;
        assert_eq!(
            proven.parameters[0].1.to_string(),
            winner,
            "{:?}",
            sweep.waves
        );
        assert_eq!(sweep.answer_ms(), proven.batch_timeout_ms());
        assert!(
            sweep.run_count() <= 3 * plain.run_count(),
            "{:?}",
            sweep.waves
        );
    }
}
