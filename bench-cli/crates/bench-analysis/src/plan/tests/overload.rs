//! Whether a search tells an overload from a rare delay, on models that give each value of a run its own latency.

use std::time::Duration;

use bench_data::record::RunRecord;
use bench_data::spec::RunSpec;

use crate::conclusions::Grade;
use crate::plan::examples::models::{measure, uniform, with_lost_values};
use crate::plan::examples::rows::ExampleSweep;
use crate::proof::CLEAN_RUNS;
use crate::{View, conclude};

const SEEDS: u64 = 3;
const MS_BETWEEN_VALUES: u64 = 50;
const ORIGINS: u64 = 4;

/// One broadcast value in a run.
struct Value {
    seed: u64,
    timeout_ms: u64,
    sent_at_ms: u64,
    origin: u64,
}

impl Value {
    /// Returns a number from 0 to 1 that is the same for all values of the run and origin which pass the same `key`.
    fn draw(&self, key: u64) -> f64 {
        uniform((self.seed << 24) + key * ORIGINS + self.origin)
    }

    fn tick(&self) -> u64 {
        self.sent_at_ms / self.timeout_ms
    }

    /// Returns the latency of two hops, each of which waits for a timer.
    fn usual_ms(&self) -> f64 {
        let key = 1_000_000 + self.sent_at_ms;
        200.0 + (self.draw(key) + self.draw(key + 1)) * self.timeout_ms as f64
    }

    /// Returns the wait in a queue that takes `period_ms` for each batch, and merges batches that have waited `max_ms`.
    fn queued_ms(&self, period_ms: f64, max_ms: f64) -> f64 {
        let growth = (period_ms / self.timeout_ms as f64 - 1.0).max(0.0);
        (growth * self.sent_at_ms as f64).min(max_ms)
    }

    /// Returns the rest of a pause of 3 s, which each tick begins with this `probability`.
    fn paused_ms(&self, probability: f64) -> f64 {
        let first = self.sent_at_ms.saturating_sub(3000) / self.timeout_ms + 1;
        match (first..=self.tick()).rfind(|tick| self.draw(*tick) < probability) {
            Some(tick) => (tick * self.timeout_ms + 3000 - self.sent_at_ms) as f64,
            None => 0.0,
        }
    }
}

/// Returns how much later than usual a value arrives. It is infinite for one that is lost.
type Node = fn(&Value) -> f64;

fn when(condition: bool, ms: f64) -> f64 {
    if condition { ms } else { 0.0 }
}

fn run_node(run: RunSpec, node: Node) -> RunRecord {
    let timeout_ms = run.batch_timeout_ms().unwrap();
    let length_ms = run.settings.time_limit.as_millis() as u64;
    let end_ms = (length_ms + run.settings.recovery.as_millis() as u64) as f64;
    let seed = (run.seed.unwrap_or(0) % (1 << 24)) * 4099 + timeout_ms;

    let count = length_ms / MS_BETWEEN_VALUES;
    let mut latencies = Vec::new();
    for index in 0..count {
        let value = Value {
            seed,
            timeout_ms,
            sent_at_ms: index * MS_BETWEEN_VALUES,
            origin: index % ORIGINS,
        };
        let latency_ms = value.usual_ms() + node(&value);
        if value.sent_at_ms as f64 + latency_ms < end_ms {
            latencies.push(Duration::from_millis(latency_ms as u64));
        }
    }
    latencies.sort();

    let quantile = |percent: usize| Some(latencies[(latencies.len() - 1) * percent / 100]);
    let record = measure(run, |ms| (300.0 / ms, 0.0), 0.0).with(|record| {
        let stable = record.stable_mut();
        [stable.p50, stable.p95, stable.p99, stable.max] = [50, 95, 99, 100].map(quantile);
    });
    if (latencies.len() as u64) < count {
        with_lost_values(record)
    } else {
        record
    }
}

/// Sweeps `node` with several seeds, from each of three timers that are too short for a queue.
fn sweeps(node: Node) -> Vec<ExampleSweep> {
    let mut sweeps = Vec::new();
    for own_ms in [20, 50, 150] {
        for seed in 0..SEEDS {
            let sweep = ExampleSweep::with_timer(own_ms, 1000 * seed).answer_only();
            sweeps.push(sweep.searched(&|run| run_node(run, node)));
        }
    }
    sweeps
}

fn has_passed(sweep: &ExampleSweep) -> bool {
    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    conclusions.answers()[0].outcome.grade() == Grade::Passed
}

fn count_passed(node: Node) -> usize {
    sweeps(node)
        .iter()
        .filter(|sweep| has_passed(sweep))
        .count()
}

/// The values of one origin wait for up to 4 s if the timer is shorter than 300 ms. The median stays low.
fn one_origin_queues(value: &Value) -> f64 {
    when(value.origin == 0, value.queued_ms(300.0, 4000.0))
}

#[test]
fn an_overload_that_leaves_the_median_alone_gets_a_longer_timeout_with_twelve_clean_runs() {
    for sweep in sweeps(one_origin_queues) {
        assert!(has_passed(&sweep), "{:#?}", sweep.waves);
        assert!(sweep.answer_ms() > Some(300));

        let mut runs = sweep.attempts.attempts();
        runs.retain(|attempt| {
            attempt.length.is_none() && attempt.record.batch_timeout_ms() == sweep.answer_ms()
        });
        assert!(runs.len() >= CLEAN_RUNS, "{:#?}", sweep.waves);
    }
}

#[test]
fn a_node_is_too_slow_only_after_a_long_timeout_was_tried() {
    for sweep in sweeps(|value| when(value.origin == 0, 3000.0)) {
        let attempts = sweep.attempts.attempts();
        let timeouts = attempts
            .iter()
            .map(|attempt| attempt.record.batch_timeout_ms());
        assert!(timeouts.max().unwrap() > Some(660), "{:#?}", sweep.waves);
        assert!(!has_passed(&sweep));
    }
}

#[test]
fn a_late_batch_in_every_run_is_no_overload() {
    assert_eq!(
        count_passed(|value| when(value.draw(value.tick()) < 0.005, 3000.0)),
        0
    );
}

#[test]
fn an_overload_of_one_origin_excuses_no_loss() {
    let loses_batches = |value: &Value| {
        one_origin_queues(value) + when(value.draw(value.tick()) < 0.005, f64::INFINITY)
    };
    assert_eq!(count_passed(loses_batches), 0);
}

#[test]
fn pauses_that_look_like_an_overload_at_a_short_timeout_do_not_pass_at_a_long_one() {
    // At 750 ms, about nine runs in ten have a pause.
    assert_eq!(count_passed(|value| value.paused_ms(0.02)), 0);
}
