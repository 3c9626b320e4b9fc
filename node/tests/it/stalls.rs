//! A short stall delays the hub's values by about its length, and being prepared for one costs few messages.

use std::collections::BTreeSet;
use std::time::Duration;

use node::{Config, Request, StrategyKind, Time};
use proptest::prelude::*;

use crate::props;
use crate::sim::{Latency, MS, Network, Sim, Stall};

const NODES: usize = 25;

/// Schedules broadcasts as Maelstrom does with the settings of challenge 3e.
fn cluster(period: Duration, latency: Latency, length: Duration, seed: u64) -> Sim {
    let config = Config {
        strategy: StrategyKind::Hub,
        batch_timeout: period,
    };
    let mut sim = Sim::new(config, NODES, Network::perfect(latency), seed);

    let mut at = sim.now + MS * 100;
    let end = at + length;
    for operation in 0i64.. {
        if at >= end {
            break;
        }
        if sim.dice.unit() < 0.5 {
            let node = operation as usize % NODES;
            sim.request(at, node, Request::Broadcast(operation.into()));
        }
        at = at + (MS * 20).mul_f64(sim.dice.unit());
    }
    sim
}

fn finish(mut sim: Sim) -> Sim {
    assert!(sim.run(Time::ZERO + MS * 120_000), "never comes to rest");
    assert_eq!(sim.complaint(), None);
    sim
}

#[derive(Clone, Debug)]
enum Victim {
    Hub,
    Network,
    Machine,
    /// These leaves, each of which resumes after its own share of the stall.
    Leaves(Vec<(usize, f64)>),
}

/// A stall near the moment at which a round of batches leaves or arrives. At any other time it would be harmless.
#[derive(Clone, Debug)]
struct Mishap {
    victim: Victim,
    length: Duration,
    /// The index of the hub's flush.
    round: usize,
    /// How long before that moment the stall begins, as a share of its length.
    lead: f64,
    hits_departure: bool,
}

impl Mishap {
    fn start(&self, flushes: &[Time], latency: Duration) -> Time {
        let arrival = flushes[self.round] - MS * 11;
        let moment = match self.hits_departure {
            true => arrival - latency,
            false => arrival,
        };
        moment - self.length.mul_f64(self.lead)
    }

    fn stalls(&self, from: Time) -> Vec<Stall> {
        let stall = |node, share| Stall {
            node,
            from,
            until: from + self.length.mul_f64(share),
        };
        match &self.victim {
            Victim::Hub => vec![stall(Some(0), 1.0)],
            Victim::Network => vec![stall(None, 1.0)],
            Victim::Machine => (0..NODES).map(|node| stall(Some(node), 1.0)).collect(),
            Victim::Leaves(leaves) => {
                let first = stall(Some(leaves[0].0), 1.0);
                let others = leaves
                    .iter()
                    .map(|(leaf, share)| stall(Some(*leaf), *share));
                others.chain([first]).collect()
            }
        }
    }
}

fn mishap() -> impl Strategy<Value = Mishap> {
    let victim = prop_oneof![
        Just(Victim::Hub),
        Just(Victim::Network),
        Just(Victim::Machine),
        prop::collection::vec((1..NODES, 0.0..1.0), 1..NODES).prop_map(Victim::Leaves),
    ];
    let parts = (victim, 1..=100u32, 0..7usize, 0.0..1.0, any::<bool>());
    parts.prop_map(|(victim, ms, round, lead, hits_departure)| Mishap {
        victim,
        length: MS * ms,
        round,
        lead,
        hits_departure,
    })
}

/// Returns the times at which the hub has sent messages.
fn flushes(sim: &Sim) -> Vec<Time> {
    let from_hub = sim.sent.iter().filter(|(_, from, ..)| from.0 == 0);
    let mut times: Vec<Time> = from_hub.map(|(at, ..)| *at).collect();
    times.dedup();
    times
}

/// Returns the time for which the stalls can delay one value.
///
/// Two stalls add up if they can both hit a value on its way. They also do if one falls in the first two rounds, since a
/// leaf has nothing with which to compare its first measurements.
fn delay(mishaps: &[Mishap], flushes: &[Time], latency: Duration) -> Duration {
    let [first, second] = mishaps else {
        return mishaps[0].length;
    };
    let precedes_closely = |earlier: &Mishap, later: &Mishap| {
        let start = earlier.start(flushes, latency);
        let delivered = start + earlier.length + latency * 2 + MS * 40;
        (start..delivered).contains(&later.start(flushes, latency))
    };

    let hit_one_value = precedes_closely(first, second) || precedes_closely(second, first);
    if hit_one_value || first.round.min(second.round) < 2 {
        first.length + second.length
    } else {
        first.length.max(second.length)
    }
}

proptest! {
    #![proptest_config(props::config(300))]

    #[test]
    fn slow_one_or_two_stalls_cost_their_length_and_not_a_period(
        period_ms in 250..=2000u32,
        latency_ms in prop_oneof![Just(100), 5..100u32],
        mishaps in prop::collection::vec(mishap(), 1..=2),
        seed in any::<u64>(),
    ) {
        let period = MS * period_ms;
        let latency = MS * latency_ms;
        let start = || cluster(period, Latency::Constant(latency_ms), period * 10, seed);
        let flushes = flushes(&finish(start()));

        let mut sim = start();
        for mishap in &mishaps {
            sim.network.stalls.extend(mishap.stalls(mishap.start(&flushes, latency)));
        }

        let longest = *finish(sim).delivery_times().last().unwrap();
        let limit = period + latency * 2 + delay(&mishaps, &flushes, latency) + MS * 30;
        prop_assert!(longest < limit, "{longest:?}, but the limit is {limit:?}");
    }
}

/// Returns the mean number of messages in runs of 20 s.
fn mean_messages(period: Duration, latency: Latency) -> f64 {
    const RUNS: u64 = 20;
    let run = |seed| finish(cluster(period, latency, MS * 20_000, seed));
    let total: usize = (0..RUNS).map(|seed| run(seed).sent.len()).sum();
    total as f64 / RUNS as f64
}

#[test]
fn extra_flushes_cost_few_messages() {
    // The means of a hub that makes one extra flush in eight periods at most, and so survives hardly any stall.
    for (period_ms, baseline) in [(250, 2898.0), (800, 1196.0), (2000, 538.0)] {
        let mean = mean_messages(MS * period_ms, Latency::Constant(100));
        assert!(mean <= baseline * 1.02, "at {period_ms} ms: {mean}");
    }
}

/// Returns the messages and the median delivery time of a star that gets the values of `sim`. Its leaves send each
/// value at once, and its centre forwards them once in each `period`.
fn star(sim: &mut Sim, period: Duration, latency: Latency) -> (usize, Duration) {
    let mut ticks = BTreeSet::new();
    let mut to_centre = 0;
    let mut times = Vec::new();
    for (&value, &accepted) in &sim.accepted {
        let mut arrival = accepted;
        if !(value as usize).is_multiple_of(NODES) {
            to_centre += 1;
            arrival = arrival + latency.draw(&mut sim.dice);
        }

        let tick = arrival
            .saturating_since(Time::ZERO)
            .div_duration_f64(period)
            .ceil() as u32;
        let slowest = (1..NODES)
            .map(|_| latency.draw(&mut sim.dice))
            .max()
            .unwrap();
        ticks.insert(tick);
        times.push((Time::ZERO + period * tick + slowest).saturating_since(accepted));
    }

    times.sort();
    (
        to_centre + ticks.len() * (NODES - 1),
        times[times.len() / 2],
    )
}

#[test]
fn with_varying_latencies_the_hub_is_about_as_fast_as_a_star_and_no_dearer() {
    for latency in [Latency::Uniform(100), Latency::Exponential(100)] {
        for (period_ms, share_of_messages) in [(300, 1.05), (800, 1.05), (1500, 0.8)] {
            let period = MS * period_ms;
            let mut messages = [0.0; 2];
            let mut medians = [Duration::ZERO; 2];
            for seed in 0..10 {
                let mut sim = finish(cluster(period, latency, MS * 20_000, seed));
                let times = sim.delivery_times();
                let (messages_of_star, median_of_star) = star(&mut sim, period, latency);

                messages[0] += sim.sent.len() as f64;
                messages[1] += messages_of_star as f64;
                medians[0] += times[times.len() / 2];
                medians[1] += median_of_star;
            }

            let case = format!("{latency:?} at {period_ms} ms: {messages:?}, {medians:?}");
            assert!(messages[0] <= share_of_messages * messages[1], "{case}");
            assert!(medians[0] <= medians[1].mul_f64(1.2), "{case}");
        }
    }
}

#[test]
fn the_bound_holds_if_a_round_trip_takes_about_a_period() {
    for (period_ms, latency_ms) in [(900, 400), (1000, 500), (2000, 1000)] {
        for seed in 0..6 {
            let period = MS * period_ms;
            let sim = finish(cluster(
                period,
                Latency::Constant(latency_ms),
                period * 10,
                seed,
            ));

            let longest = *sim.delivery_times().last().unwrap();
            let limit = period + MS * (2 * latency_ms + 11);
            assert!(
                longest <= limit,
                "{longest:?} at {period_ms} ms, with a latency of {latency_ms} ms"
            );
        }
    }
}
