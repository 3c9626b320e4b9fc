//! Measured delays that simulated runs reproduce: those of the host (pipe reads, process wake-ups, timers),
//! and those of Maelstrom's threads.
//!
//! # Machines
//!
//! The tables in `data/host-delays.toml` are measured; no value was tuned to make results agree. An
//! instrumented node and runner logged the times of every message on one clock. The set-up was a 2-core
//! machine with 25 real processes under the embedded runner, at 100 op/s.
//!
//! - **Idle**: one run after the other and nothing else. Three runs each of hub at 200 and 490 ms, two of
//!   tree at 100 ms.
//! - **Busy**: an endless loop for each core at the same time. Four runs each of hub at 200 and 490 ms in
//!   parallel, and one alone.
//!
//! The first 1.5 s of each run are excluded. Starting 25 processes occupies the runner for up to 47 ms,
//! during which the nodes' output waits. That happens once, to all nodes, and before the first operation. If
//! the tables included these delays, one in five simulated hub runs at 200 ms would have a maximum latency
//! that is 20 ms too high. None of 42 real runs shows such a latency.
//!
//! ## Quiet and crowded
//!
//! A client's request usually arrives while the machine is quiet, and the hub usually flushes at a quiet
//! moment too. After a flush, 24 nodes wake at once and share the cores. Each stage therefore has two tables:
//! *crowded*, if 4 successive receivers got messages within the last 400 µs, and *quiet* otherwise. With a
//! single table, a lone request would be as slow as one of 24:
//!
//! | what a request takes if it is not held up (hub, 200 ms) | median (µs) | p95 (µs) |
//! |---|---:|---:|
//! | simulated, one table | 136 | 708 |
//! | simulated, two tables | 101 | 369 |
//! | real, one run at a time | 141 | 270 |
//! | real, six runs at a time | 85 | 215 |
//!
//! In reality, the messages of one burst wait for each other, so their delays are correlated. The simulation
//! draws each delay independently.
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

/// A distribution of durations, given as its quantile in microseconds at each probability in [`SHARES`].
#[derive(Debug, Deserialize)]
pub struct DelayDistribution([u64; SHARES.len()]);

/// The cumulative probabilities, in millionths, at which each [`DelayDistribution`] lists a quantile.
const SHARES: [u32; 13] = [
    0, 50_000, 100_000, 250_000, 500_000, 750_000, 900_000, 950_000, 975_000, 990_000, 999_000,
    999_900, 1_000_000,
];

impl DelayDistribution {
    /// Returns `start` plus a random duration.
    pub fn after(&self, start: Time, rng: &mut RngStream) -> Time {
        Time::from_nanos(start.as_nanos().saturating_add(self.nanos(rng)))
    }

    /// Draws a duration in nanoseconds, interpolating linearly between the quantiles.
    pub fn nanos(&self, rng: &mut RngStream) -> u64 {
        let share = rng.below(1_000_000) as u32;
        // For so few shares, counting is faster than a binary search.
        let next = SHARES
            .iter()
            .map(|&listed| u32::from(listed <= share))
            .sum::<u32>() as usize;
        let [low, high] = [next - 1, next].map(|at| self.0[at] * 1_000);
        low + (high - low) * u64::from(share - SHARES[next - 1])
            / u64::from(SHARES[next] - SHARES[next - 1])
    }
}

/// The measured delays of a host at one [`Noise`] level.
#[derive(Debug, Deserialize)]
pub struct HostDelays {
    /// How much longer than requested a thread that delivers messages sleeps.
    pub(crate) overshoot: DelayDistribution,
    /// The delay from a node's timer deadline until the node acts on it.
    pub timer: DelayDistribution,
    quiet: StageDelays,
    crowded: StageDelays,
}

/// The delays of the three stages through which a message enters a node and its response leaves.
#[derive(Debug, Deserialize)]
pub struct StageDelays {
    /// From a message's delivery until the node's blocked reader thread has read it.
    pub stdin: DelayDistribution,
    /// From reading the message until the idle node starts to handle it.
    pub wakeup: DelayDistribution,
    /// From the start of handling until the node's first outgoing message is on the network. This covers the
    /// node's work, the pipe and the runner's read.
    pub stdout: DelayDistribution,
}

impl HostDelays {
    /// Returns the delays measured at this noise level.
    pub fn of(noise: Noise) -> &'static HostDelays {
        static BY_NOISE: LazyLock<BTreeMap<String, HostDelays>> = LazyLock::new(|| {
            toml::from_str(include_str!("../../data/host-delays.toml"))
                .expect("a test reads the file")
        });
        &BY_NOISE[noise.name()]
    }

    /// Returns the stage delays that apply at `now`: the crowded or the quiet ones.
    pub fn stages(&self, now: Time, recent: &RecentDeliveries) -> &StageDelays {
        if recent.is_crowded(now) {
            &self.crowded
        } else {
            &self.quiet
        }
    }
}

/// Tracks the latest deliveries, to tell whether several nodes are competing for the processors.
#[derive(Debug, Default)]
pub struct RecentDeliveries {
    /// The receiver of the latest delivery.
    latest: Option<NodeId>,
    /// The times at which the last [`CROWD`] deliveries stop counting as recent, latest first. Consecutive
    /// deliveries to the same node count as one.
    recent_until: [Time; CROWD],
}

/// The machine is crowded if this many successive receivers got messages within [`RECENT`].
const CROWD: usize = 4;
/// How long a delivery counts as recent. The bound is exclusive, so the extra nanosecond makes a delivery
/// that is exactly 400 µs old still count.
const RECENT: Duration = Duration::from_nanos(400_001);

impl RecentDeliveries {
    /// Records a delivery to `node`.
    pub fn on_delivery(&mut self, now: Time, node: NodeId) {
        if self.latest.replace(node) != Some(node) {
            self.recent_until.rotate_right(1);
            self.recent_until[0] = now + RECENT;
        }
    }

    fn is_crowded(&self, now: Time) -> bool {
        now < self.recent_until[CROWD - 1]
    }
}

/// The timing of the thread that delivers messages to a node.
///
/// Every driver imitates Maelstrom's JVM threads, whose timers are less precise than the operating system's.
/// This matters when the timers of a sender and a receiver fire at almost the same time: a tenth of a
/// millisecond then decides whether two messages end up in one batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeliveryTiming {
    /// The delay from sending a message to an idle node until its delivery thread takes the message. The
    /// thread then sleeps for the rest of the latency, rounded down to whole milliseconds. Any nonzero delay
    /// therefore turns a latency of 100 ms into a sleep of 99 ms.
    pub(crate) take_delay: Duration,
    /// How much longer than requested a sleep takes.
    pub(crate) overshoot: Option<&'static DelayDistribution>,
}

impl DeliveryTiming {
    /// Returns the timing of real Maelstrom at this noise level.
    pub(crate) fn maelstrom(noise: Noise) -> DeliveryTiming {
        DeliveryTiming {
            take_delay: Self::TAKE_DELAY,
            overshoot: Some(&HostDelays::of(noise).overshoot),
        }
    }

    /// An estimate of how long it takes to wake a thread. The exact value does not matter: sleeps are rounded
    /// down to whole milliseconds, so any small nonzero delay shortens the sleep by one millisecond.
    const TAKE_DELAY: Duration = Duration::from_micros(50);
}

/// The delay from an operation's scheduled time until Jepsen's interpreter dispatches it.
///
/// Each interval between operations is a uniform time from 0 to 2/rate plus this delay, because it is counted
/// from the actual dispatch of the previous operation. The delay can therefore be derived from recorded
/// intervals. Their density below 1 ms is proportional to the delay's distribution function, and the share of
/// intervals above 2/rate gives its tail. The table is based on 23,268 intervals from 12 runs. The mean delay
/// was 0.31 ms (0.06 to 0.70 ms in single runs), which lowers a rate of 100 op/s to 97.
pub(crate) static DISPATCH_LATENESS: DelayDistribution = DelayDistribution([
    50, 65, 80, 110, 170, 250, 400, 800, 1_800, 3_000, 10_000, 19_000, 20_000,
]);

/// Returns the factor by which to scale [`DISPATCH_LATENESS`] at `rate` operations per second.
///
/// The table holds for up to 100 op/s. Five published runs of `unique-ids` with 3 nodes at 1,000 op/s issued
/// 24,838, 24,902, 27,311, 27,796 and 28,203 of 30,000 operations. Their mean lateness was thus 0.06 to 0.21
/// ms, including waits for busy clients. Scaling by the inverse square root of the rate gives 0.1 ms.
pub(crate) fn dispatch_lateness_share(rate: f64) -> f64 {
    const MEASURED_AT: f64 = 100.0;
    (MEASURED_AT / rate).sqrt().min(1.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng_streams::StreamPurpose;

    fn sample(distribution: &DelayDistribution) -> Vec<Duration> {
        let mut rng = RngStream::new(1, StreamPurpose::Dispatch);
        let mut sample: Vec<Duration> = (0..100_000)
            .map(|_| Duration::from_nanos(distribution.nanos(&mut rng)))
            .collect();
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
        let crowded = |recent: &RecentDeliveries, at| {
            std::ptr::eq(delays.stages(us(at), recent), &delays.crowded)
        };
        let mut recent = RecentDeliveries::default();
        // Messages to a single node never make the machine crowded.
        for at in 0..10 {
            recent.on_delivery(us(at), NodeId(7));
        }
        assert!(!crowded(&recent, 10));
        for (at, node) in [(100, 1), (200, 2), (300, 3)] {
            recent.on_delivery(us(at), NodeId(node));
        }
        assert!(
            crowded(&recent, 400) && !crowded(&recent, 401),
            "the first of them was at 0"
        );
    }

    #[test]
    fn a_sample_has_the_quantiles_of_the_table() {
        let of_hosts = [Noise::Idle, Noise::Busy]
            .map(HostDelays::of)
            .into_iter()
            .flat_map(|host| {
                [&host.overshoot]
                    .into_iter()
                    .chain(of_stages(&host.quiet))
                    .chain(of_stages(&host.crowded))
            });
        for distribution in of_hosts.chain([&DISPATCH_LATENESS]) {
            let sample = sample(distribution);
            // Skip the extreme quantiles: only ten samples lie beyond 99.99 %.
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
        assert!(
            sample[0] >= Duration::from_micros(50) && sample[99_999] <= Duration::from_millis(20)
        );
    }

    #[test]
    fn the_mean_lateness_is_the_recorded_one() {
        let mean = sample(&DISPATCH_LATENESS).iter().sum::<Duration>() / 100_000;
        assert!((290..350).contains(&mean.as_micros()), "{mean:?}");
    }
}
