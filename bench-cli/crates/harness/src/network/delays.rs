//! Delays, as measured: those of a machine, which reads pipes, wakes processes and expires timers, and those
//! of Maelstrom that its source does not state.
//!
//! # Machines
//!
//! The tables in `data/host-delays.toml` are measured, and no value was tuned to make results agree. An
//! instrumented node and runner noted the times of every message on one clock, on a machine with 2 cores: 25
//! nodes, 100 op/s, real processes under the embedded runner.
//!
//! - **Idle**: one run after the other and nothing else. Three runs each of hub at 200 and 490 ms, two of
//!   tree at 100 ms.
//! - **Busy**: an endless loop for each core at the same time. Four runs each of hub at 200 and 490 ms in
//!   parallel, and one alone.
//!
//! The first 1.5 s of each run are left out. While 25 processes start, the runner is busy with that for up to
//! 47 ms, and whatever a node has written waits. It happens once, to all nodes, and before the first
//! operation. If the tables included these delays, the maximum of one simulated hub run in five would be 20
//! ms too long at 200 ms. Of 42 real ones, none is.
//!
//! ## Quiet and crowded
//!
//! A client's request mostly comes alone, and so does the moment at which the hub flushes. After the flush,
//! 24 nodes wake at once and share the cores. So each stage has two tables: one for a machine on which 4
//! nodes in a row have got messages within the last 400 µs, and one for all other moments. With one table
//! for all, a lone request would be as slow as one of 24:
//!
//! | what a request takes if it is not held up (hub, 200 ms) | median (µs) | p95 (µs) |
//! |---|---:|---:|
//! | simulated, one table | 136 | 708 |
//! | simulated, two tables | 101 | 369 |
//! | real, one run at a time | 141 | 270 |
//! | real, six runs at a time | 85 | 215 |
//!
//! Messages of one burst wait for each other, so their delays are alike. The simulation chooses each
//! independently.
//!
//! # Maelstrom
//!
//! [`DeliveryTiming`] and [`DISPATCH_LATENESS`] come from runs of Maelstrom v0.2.4 (jepsen 0.3.7, Java 17, 25
//! nodes, 100 op/s) on a 2-core machine. They state how much time its threads and the operating system add to
//! the times in its source.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use node::Time;
use serde::Deserialize;

use crate::address::NodeId;
use crate::rng_streams::RngStream;
use crate::settings::Noise;

/// A distribution of durations: for each of [`SHARES`], the duration in microseconds that this share does not
/// exceed. Both rise.
#[derive(Debug, Deserialize)]
pub struct DelayDistribution([u64; SHARES.len()]);

/// The shares that every distribution is given for, in millionths.
const SHARES: [u64; 13] = [
    0, 50_000, 100_000, 250_000, 500_000, 750_000, 900_000, 950_000, 975_000, 990_000, 999_000, 999_900,
    1_000_000,
];

impl DelayDistribution {
    /// The time that is a random duration after `start`. Between two quantiles all durations are equally
    /// likely.
    pub fn after(&self, start: Time, rng: &mut RngStream) -> Time {
        Time::from_nanos(start.as_nanos().saturating_add(self.nanos(rng)))
    }

    /// A random duration in nanoseconds.
    pub fn nanos(&self, rng: &mut RngStream) -> u64 {
        let share = rng.below(1_000_000);
        let next = SHARES.partition_point(|&quantile| quantile <= share);
        let [low, high] = [next - 1, next].map(|at| self.0[at] * 1_000);
        low + (high - low) * (share - SHARES[next - 1]) / (SHARES[next] - SHARES[next - 1])
    }
}

/// A machine's delays.
#[derive(Debug, Deserialize)]
pub struct HostDelays {
    /// How much longer than requested a thread that delivers messages sleeps.
    pub overshoot: DelayDistribution,
    /// From a node's deadline until it acts.
    pub timer: DelayDistribution,
    quiet: StageDelays,
    crowded: StageDelays,
}

/// How long a message's way into a node and out of it takes.
#[derive(Debug, Deserialize)]
pub struct StageDelays {
    /// From a message's delivery until the node's sleeping reader has it.
    pub stdin: DelayDistribution,
    /// From then until the sleeping node acts.
    pub wakeup: DelayDistribution,
    /// From then until the first message that the node sends is on the network: the node's work, the pipe and
    /// the reader at its other end.
    pub stdout: DelayDistribution,
}

impl HostDelays {
    /// Those of such a machine.
    pub fn of(noise: Noise) -> &'static HostDelays {
        static BY_NOISE: LazyLock<BTreeMap<String, HostDelays>> = LazyLock::new(|| {
            toml::from_str(include_str!("../../data/host-delays.toml")).expect("a test reads the file")
        });
        &BY_NOISE[noise.name()]
    }

    /// How long nodes take at a time.
    pub fn stages(&self, now: Time, recent: &RecentDeliveries) -> &StageDelays {
        if recent.is_crowded(now) { &self.crowded } else { &self.quiet }
    }
}

/// The deliveries that decide whether nodes compete for the machine.
#[derive(Debug, Default)]
pub struct RecentDeliveries {
    /// The node of the latest delivery.
    latest: Option<NodeId>,
    /// Until when the first message in a row to each of the last nodes counts as recent, latest first.
    recent_until: [Time; CROWD],
}

/// A machine is crowded while so many nodes in a row have got messages within the last 400 µs.
const CROWD: usize = 4;
/// A message counts as recent for less than this, and so up to 400 µs.
const RECENT: Duration = Duration::from_nanos(400_001);

impl RecentDeliveries {
    /// A message is delivered to a node now.
    pub fn on_delivery(&mut self, now: Time, node: NodeId) {
        if self.latest.replace(node) != Some(node) {
            self.recent_until.rotate_right(1);
            self.recent_until[0] = now + RECENT;
        }
    }

    /// Whether the machine is crowded now.
    fn is_crowded(&self, now: Time) -> bool {
        now < self.recent_until[CROWD - 1]
    }
}

/// How the thread that delivers messages to a node keeps time.
///
/// Both engines imitate Maelstrom's. The operating system's timers are more precise than those of a JVM
/// thread. Where both ends of a hop tick in phase, a tenth of a millisecond decides whether two messages
/// become one batch.
#[derive(Clone, Copy, Debug)]
pub struct DeliveryTiming {
    /// From sending to an idle node until its delivery thread looks at the message. The thread then sleeps
    /// for the rest of the latency, rounded down to whole milliseconds. So with any delay at all, it sleeps
    /// 99 ms for a message of 100 ms.
    pub take_delay: Duration,
    /// How much longer than requested a sleep takes.
    pub overshoot: Option<&'static DelayDistribution>,
}

impl DeliveryTiming {
    /// As in real Maelstrom on such a machine.
    pub fn maelstrom(noise: Noise) -> DeliveryTiming {
        DeliveryTiming { take_delay: Self::TAKE_DELAY, overshoot: Some(&HostDelays::of(noise).overshoot) }
    }

    /// A round figure for waking a thread. Its size does not matter, since any delay costs the same
    /// millisecond.
    const TAKE_DELAY: Duration = Duration::from_micros(50);
}

/// From the time that jepsen's generator sets for an operation until its interpreter dispatches it.
///
/// Intervals between operations are uniform from 0 to 2/rate plus this lateness, since each interval is
/// counted from the actual dispatch of the previous operation. Hence the density of the recorded intervals
/// below 1 ms is proportional to the lateness's distribution function, and the share of intervals above
/// 2/rate gives its tail. Measured on 23,268 intervals of 12 recorded runs. Their mean lateness was 0.31 ms
/// (0.06 to 0.70 ms in single runs), which lowers the rate from 100 op/s to 97.
pub static DISPATCH_LATENESS: DelayDistribution =
    DelayDistribution([50, 65, 80, 110, 170, 250, 400, 800, 1_800, 3_000, 10_000, 19_000, 20_000]);

/// The part of [`DISPATCH_LATENESS`] that applies at a rate, in operations per second.
///
/// The table is for up to 100 op/s. Five published runs of `unique-ids` with 3 nodes and 1,000 op/s issued
/// 24,838, 24,902, 27,311, 27,796 and 28,203 of 30,000 operations, so they were late by 0.06 to 0.21 ms on
/// average, waits for busy clients included. The root of the rate gives 0.1 ms there.
pub fn dispatch_lateness_share(rate: f64) -> f64 {
    const MEASURED_AT: f64 = 100.0;
    (MEASURED_AT / rate).sqrt().min(1.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng_streams::Purpose;

    fn sample(distribution: &DelayDistribution) -> Vec<Duration> {
        let mut rng = RngStream::new(1, Purpose::Dispatch);
        let mut sample: Vec<Duration> =
            (0..100_000).map(|_| Duration::from_nanos(distribution.nanos(&mut rng))).collect();
        sample.sort_unstable();
        sample
    }

    fn of_stages(stages: &StageDelays) -> [&DelayDistribution; 3] {
        [&stages.stdin, &stages.wakeup, &stages.stdout]
    }

    #[test]
    fn a_machine_is_crowded_while_several_nodes_have_just_got_messages() {
        let delays = HostDelays::of(Noise::Idle);
        let us = |us: u64| Time::ZERO + Duration::from_micros(us);
        let crowded =
            |recent: &RecentDeliveries, at| std::ptr::eq(delays.stages(us(at), recent), &delays.crowded);
        let mut recent = RecentDeliveries::default();
        // One node may get as many messages as it likes.
        for at in 0..10 {
            recent.on_delivery(us(at), NodeId(7));
        }
        assert!(!crowded(&recent, 10));
        for (at, node) in [(100, 1), (200, 2), (300, 3)] {
            recent.on_delivery(us(at), NodeId(node));
        }
        assert!(crowded(&recent, 400) && !crowded(&recent, 401), "the first of them was at 0");
    }

    #[test]
    fn a_sample_has_the_quantiles_of_the_table() {
        let of_hosts = [Noise::Idle, Noise::Busy].map(HostDelays::of).into_iter().flat_map(|host| {
            [&host.overshoot].into_iter().chain(of_stages(&host.quiet)).chain(of_stages(&host.crowded))
        });
        for distribution in of_hosts.chain([&DISPATCH_LATENESS]) {
            let sample = sample(distribution);
            // Of the rarest ten-thousandth the sample has ten.
            for (share, micros) in SHARES.into_iter().zip(distribution.0).skip(1).take(10) {
                let sampled = sample[share as usize / 10].as_micros() as f64;
                let off = (sampled - micros as f64).abs() / micros as f64;
                assert!(off < 0.15, "{share}/1000000: {sampled} µs, not {micros}");
            }
        }
    }

    #[test]
    fn samples_stay_within_the_table() {
        let sample = sample(&DISPATCH_LATENESS);
        assert!(sample[0] >= Duration::from_micros(50) && sample[99_999] <= Duration::from_millis(20));
    }

    #[test]
    fn the_mean_lateness_is_the_recorded_one() {
        let mean = sample(&DISPATCH_LATENESS).iter().sum::<Duration>() / 100_000;
        assert!((290..350).contains(&mean.as_micros()), "{mean:?}");
    }
}
