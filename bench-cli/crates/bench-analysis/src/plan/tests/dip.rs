//! The laws by which runs overrule the line, on nodes whose latency dips just above that of the network, and on others.

use std::time::Duration;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_evidence::options::engine::EngineKind;
use proptest::prelude::*;

use crate::conclusions::{Grade, Reason};
use crate::plan::examples::models::{LIMITS, measure, uniform};
use crate::plan::examples::rows::ExampleSweep;
use crate::plan::line::Sample;
use crate::runs::Purpose;
use crate::{View, conclude};

/// The latency of the network in every [`ExampleSweep`].
const NETWORK_MS: f64 = 100.0;
const ABOVE_NETWORK_MS: u64 = 125;

/// When the timers of a cluster fire.
#[derive(Clone, Copy, Debug)]
enum Timers {
    /// A batch leaves half a timeout after its first value, so latency rises steadily.
    OnDemand,
    /// All fire together, so a hop takes the first multiple of the timeout after the network's latency.
    Together,
    /// Each has a phase that depends on the seed, so the dip comes and goes.
    RandomPhases,
}

/// A node whose values make `hops` hops, and spend `fixed_ms` whatever the timeout.
#[derive(Clone, Copy, Debug)]
struct Node {
    timers: Timers,
    hops: u32,
    fixed_ms: f64,
    /// The msgs/op at a timeout of 100 ms.
    messages: f64,
}

impl Node {
    fn median_ms(self, timeout_ms: f64, seed: u64) -> f64 {
        let hop_ms = |hop: u32| match self.timers {
            Timers::OnDemand => NETWORK_MS + timeout_ms / 2.0,
            Timers::Together => ((NETWORK_MS / timeout_ms).floor() + 1.0) * timeout_ms,
            Timers::RandomPhases => {
                NETWORK_MS + uniform(seed % (1 << 40) * 16 + u64::from(hop)) * timeout_ms
            }
        };
        self.fixed_ms + (0..self.hops).map(hop_ms).sum::<f64>()
    }

    fn measure(self, run: RunSpec) -> RunRecord {
        let ms = run.batch_timeout_ms().unwrap() as f64;
        let median_ms = self.median_ms(ms, run.seed.unwrap_or(0));
        // This gives the noise and the bias of a run, as factors on a median of one second and on one msg/op.
        measure(run, |_| (1.0, 1000.0), 0.005).with(|record| {
            let messages = record.msgs_per_op().unwrap() * self.messages * 150.0 / (ms + 50.0);
            let median = record.stable_mut().p50.unwrap().mul_f64(median_ms / 1000.0);
            record.metrics_mut().msgs_per_op = Some(messages);
            record.stable_mut().p50 = Some(median);
            record.stable_mut().max = Some(median.mul_f64(1.2));
        })
    }

    fn search(self, own_ms: u64, seed: u64) -> ExampleSweep {
        let mut sweep = ExampleSweep::with_timer(own_ms, 1000 * seed).answer_only();
        sweep.request.spec_with_batcher = None;
        sweep.searched(&|run| self.measure(run))
    }

    fn miss_rate(self, sweep: &ExampleSweep, ms: u64) -> f64 {
        const RUNS: u64 = 400;
        let mut run = sweep.request.spec.first_run().unwrap();
        run.batch_timeout = Some(Duration::from_millis(ms));
        let misses = (0..RUNS).filter(|seed| {
            run.seed = Some(*seed);
            !LIMITS.are_met_by(&self.measure(run.clone()))
        });
        misses.count() as f64 / RUNS as f64
    }
}

/// Six hops take 1200 ms at a timeout of 100 ms, 750 ms at 125 ms, and meet the limit again only far below the network's latency.
const DIPPING: Node = Node {
    timers: Timers::Together,
    hops: 6,
    fixed_ms: 100.0,
    messages: 6.0,
};

fn result(sweep: &ExampleSweep) -> (Grade, Reason) {
    let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
    let answer = &conclusions.answers()[0];
    (answer.outcome.grade(), answer.reason())
}

/// Lists the runs on a healthy network.
fn samples(sweep: &ExampleSweep) -> Vec<Sample<'_>> {
    let mut attempts = sweep.attempts.attempts();
    attempts.retain(|attempt| attempt.purpose != Purpose::Partitions);
    attempts.iter().map(Sample::of).collect()
}

fn samples_at<'a>(samples: &[Sample<'a>], ms: u64) -> Vec<Sample<'a>> {
    let mut at = samples.to_vec();
    at.retain(|sample| sample.record.batch_timeout_ms() == Some(ms));
    at
}

/// Returns the mean msgs/op of the whole runs among `samples`, or else that which the short ones predict.
fn messages(samples: &[Sample<'_>]) -> f64 {
    let has_whole = samples.iter().any(|sample| sample.length.is_none());
    let values: Vec<f64> = samples
        .iter()
        .filter(|sample| sample.length.is_none() == has_whole)
        .filter_map(|sample| sample.value(Metric::MsgsPerOp))
        .collect();
    values.iter().sum::<f64>() / values.len() as f64
}

fn searches() -> impl Strategy<Value = ExampleSweep> {
    let timers = prop::sample::select(&[Timers::OnDemand, Timers::Together, Timers::RandomPhases]);
    let node = (timers, 2..=9_u32, 0.0..300.0, 1.0..16.0).prop_map(
        |(timers, hops, fixed_ms, messages)| Node {
            timers,
            hops,
            fixed_ms,
            messages,
        },
    );
    let own_ms = prop::sample::select(&[20_u64, 50, 100, 300, 1000]);
    (node, own_ms, 0..1000_u64).prop_map(|(node, own_ms, seed)| node.search(own_ms, seed))
}

proptest! {
    #![proptest_config(test_helpers::props::config(48))]

    #[test]
    fn a_short_timeout_or_none_is_the_result_only_after_a_run_above_the_latency(sweep in searches()) {
        if sweep.answer_ms() < Some(ABOVE_NETWORK_MS) {
            prop_assert!(!samples_at(&samples(&sweep), ABOVE_NETWORK_MS).is_empty());
        }
    }

    #[test]
    fn too_slow_needs_a_whole_run_that_misses_at_the_shortest_possible_timeout(sweep in searches()) {
        if result(&sweep) == (Grade::Missed, Reason::TooSlow) {
            let is_proof = |sample: &Sample<'_>| {
                let has_no_messages_to_spare = sample.record.msgs_per_op() > Some(17.0);
                sample.length.is_none()
                    && sample.missed(&LIMITS, 1.0).contains(&Metric::P50)
                    && (sample.timeout_ms() <= 5.0 || has_no_messages_to_spare)
            };
            prop_assert!(samples(&sweep).iter().any(is_proof));
        }
    }

    #[test]
    fn a_timeout_that_met_the_limits_with_fewer_messages_has_been_checked(sweep in searches()) {
        let samples = samples(&sweep);
        let recommended = sweep.answer_ms().map_or(0.0, |ms| messages(&samples_at(&samples, ms)));
        for ms in samples.iter().filter_map(|sample| sample.record.batch_timeout_ms()) {
            let runs = samples_at(&samples, ms);
            let is_cheaper = messages(&runs) < 0.9 * recommended;
            if is_cheaper && runs.iter().all(|run| run.missed(&LIMITS, 1.0).is_empty()) {
                let mut checks = sweep.attempts.checks().iter();
                prop_assert!(checks.any(|check| check.timeout_ms() == ms), "{ms} ms");
            }
        }
    }

    #[test]
    fn a_search_that_is_undecided_has_made_a_check_and_names_further_runs(sweep in searches()) {
        if result(&sweep).0 == Grade::Undecided {
            let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
            let (_, decision) = conclusions.decisions().next().unwrap();
            prop_assert!(!sweep.attempts.checks().is_empty());
            prop_assert!(decision.worth_repeating().is_some() || !decision.advice().next.is_empty());
        }
    }
}

#[test]
fn the_search_finds_the_dip_from_either_side() {
    for own_ms in [20, 50, 100, 300, 1000] {
        let sweep = DIPPING.search(own_ms, 1);
        let is_in_dip = sweep
            .answer_ms()
            .is_some_and(|ms| (105..=150).contains(&ms));
        assert!(is_in_dip, "{own_ms}: {sweep:?}");
    }
}

#[test]
fn a_node_that_passes_only_near_zero_is_not_too_slow() {
    let node = Node {
        timers: Timers::OnDemand,
        hops: 8,
        fixed_ms: 90.0,
        messages: 3.0,
    };
    for own_ms in [50, 300] {
        assert_eq!(result(&node.search(own_ms, 1)).0, Grade::Passed);
    }

    let too_far = Node { hops: 10, ..node };
    assert_eq!(
        result(&too_far.search(50, 1)),
        (Grade::Missed, Reason::TooSlow)
    );
}

#[test]
fn a_median_of_zero_at_two_nearby_timeouts_does_not_end_the_search() {
    let mut sweep = ExampleSweep::with_timer(200, 1).answer_only();
    sweep.request.source_values.clear();
    sweep.request.spec.grid.give("rate", "10").unwrap();
    sweep.attempts.notes_mut().source_values.clear();
    sweep.attempts.notes_mut().spec = Some(sweep.request.spec.clone());

    let sweep = sweep.searched(&|run| {
        let ms = run.batch_timeout_ms().unwrap();
        // By chance, the longer of the first two timeouts needs more messages.
        let model = |ms: f64| (f64::min(0.5 + ms / 800.0, 320.0 / ms), 0.0);
        measure(run, model, 0.0).with(|record| {
            record.stable_mut().p50 = Some(Duration::from_millis(ms.saturating_sub(300) / 2));
            record.stable_mut().max = Some(Duration::from_millis(ms + 100));
        })
    });
    assert!(sweep.answer_ms() > Some(1400), "{sweep:?}");
}

#[test]
fn if_maelstrom_rejects_the_dip_the_search_returns_below_it() {
    let mut sweep = ExampleSweep::new(Some(50), 1, EngineKind::Maelstrom).answer_only();
    sweep.request.spec_with_batcher = None;
    let simulated = DIPPING.search(50, 1);
    assert!(simulated.answer_ms() > Some(100));
    sweep.attempts.set_simulated(Some(simulated.attempts));

    // Under Maelstrom, the timers are too far apart for the dip. Latency meets its limit up to 65 ms.
    let without_dip = Node {
        timers: Timers::OnDemand,
        fixed_ms: 200.0,
        ..DIPPING
    };
    let sweep = sweep.searched(&|run| without_dip.measure(run));
    let is_below = sweep.answer_ms().is_some_and(|ms| (40..=65).contains(&ms));
    assert!(is_below, "{sweep:?}");
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_a_dip_that_comes_and_goes_adds_no_false_passes() {
    const SEARCHES: u64 = 72;
    // The hops, and the false passes, as results/statistics.md has them.
    for (hops, most) in [(4, 5), (5, 0), (6, 2)] {
        let node = Node {
            timers: Timers::RandomPhases,
            hops,
            fixed_ms: 830.0 - 120.0 * f64::from(hops),
            messages: 6.0,
        };
        let (mut false_passes, mut false_failures, mut runs) = (0, 0, 0);
        for (seed, own_ms) in (0..SEARCHES).zip([50, 300, 1000].into_iter().cycle()) {
            let sweep = node.search(own_ms, seed);
            false_failures += usize::from(result(&sweep).0 == Grade::Missed);
            let miss_rate = sweep.answer_ms().map(|ms| node.miss_rate(&sweep, ms));
            false_passes += usize::from(miss_rate > Some(0.05));
            runs += sweep.run_count();
        }
        println!(
            "{hops} hops: {false_passes} false passes, {false_failures} false failures, {runs} runs"
        );
        assert!(false_passes <= most && false_failures == 0);
    }
}
