//! Models of nodes, which turn a planned run into its row.

use std::sync::LazyLock;
use std::time::Duration;

use bench_data::examples::example;
use bench_data::record::{RunRecord, Status};
use bench_data::spec::{Limits, RunSpec};

pub static LIMITS: LazyLock<Limits> = LazyLock::new(Limits::of_3e);

/// Maps a batch timeout to messages per operation and the median latency.
pub type Model = fn(f64) -> (f64, f64);

/// Follows a sweep of a Go node under challenge 3e.
pub fn go_node(ms: f64) -> (f64, f64) {
    (0.45 + 650.0 / (ms + 22.0), (1.457 * ms - 15.0).max(190.0))
}

/// Returns a number from 0 to 1 that depends only on `seed`.
pub fn uniform(seed: u64) -> f64 {
    let bits = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    ((bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb) >> 11) as f64 / (1_u64 << 53) as f64
}

/// Returns an approximately standard normal number that depends only on `seed`.
pub fn normal(seed: u64) -> f64 {
    (0..12).map(|index| uniform(seed * 12 + index)).sum::<f64>() - 6.0
}

/// A short run is noisier, and biased as those of a published node were: at 6 s, the median is 4 % low and the messages
/// 10 % high; at 3 s, 12 % and 20 %.
pub fn measure(run: RunSpec, model: Model, noise: f64) -> RunRecord {
    let (messages, median) = model(run.batch_timeout_ms().unwrap_or(0) as f64);
    let seconds = run.settings.time_limit.as_secs_f64();
    let (of_messages, of_median) = match seconds {
        ..=3.0 => (1.2, 0.88),
        ..20.0 => (1.1, 0.96),
        _ => (1.0, 1.0),
    };
    let noise = noise * (20.0 / seconds).sqrt();
    let seed = run.seed.unwrap_or(u64::from(run.repetition)) % (1 << 40);
    let median =
        Duration::from_millis((median * of_median * (1.0 + noise * normal(2 * seed))) as u64);
    let max = median.mul_f64(1.45);
    RunRecord {
        run,
        ..example(100, 1)
    }
    .with(|record| {
        record.metrics_mut().msgs_per_op =
            Some(messages * of_messages * (1.0 + 0.01 * normal(2 * seed + 1)));
        record.stable_mut().p50 = Some(median);
        record.stable_mut().p95 = Some((median + max) / 2);
        record.stable_mut().max = Some(max);
    })
}

pub fn with_lost_values(record: RunRecord) -> RunRecord {
    record.with(|record| {
        record.measured.status = Status::LostValues;
        record.metrics_mut().lost_count = Some(3);
    })
}

/// Measures [`go_node`], except that `percent` of the runs are a third faster.
pub fn in_groups(run: RunSpec, noise: f64, percent: u64) -> RunRecord {
    let is_fast = normal(run.seed.unwrap() + 7).to_bits() % 101 < percent;
    measure(
        run,
        if is_fast {
            |ms| (go_node(ms).0, go_node(ms).1 * 0.68)
        } else {
            go_node
        },
        noise,
    )
}

/// Measures [`go_node`], except that one run in twelve is a fifth slower.
pub fn with_outliers(run: RunSpec) -> RunRecord {
    let is_slow = normal(run.seed.unwrap() + 7).to_bits() % 101 < 8;
    measure(
        run,
        if is_slow {
            |ms| (go_node(ms).0, go_node(ms).1 * 1.2)
        } else {
            go_node
        },
        0.01,
    )
}

/// A node that may be late by chance.
#[derive(Clone, Copy, Debug)]
pub enum LateNode {
    /// One tick in `ticks` stops the sending for `pause_ms`, whatever the timeout.
    Pauses { ticks: f64, pause_ms: f64 },
    /// Gossip to a random peer, whose tail grows with its timeout, and varies much.
    RandomGossip,
    /// A queue grows at timeouts below 200 ms.
    Overloaded,
    /// The same, and one tick in 2,000 stops the sending for 3 s.
    OverloadedWithPauses,
    /// The node is never late, but the machine stalls in one run of twenty, for up to 2.2 s.
    OnStallingMachine,
}

impl LateNode {
    pub const ALL: [LateNode; 9] = [
        LateNode::Pauses {
            ticks: 20.0,
            pause_ms: 3000.0,
        },
        LateNode::Pauses {
            ticks: 200.0,
            pause_ms: 3000.0,
        },
        LateNode::Pauses {
            ticks: 2000.0,
            pause_ms: 3000.0,
        },
        // These miss the limit only narrowly.
        LateNode::Pauses {
            ticks: 200.0,
            pause_ms: 1900.0,
        },
        LateNode::Pauses {
            ticks: 2000.0,
            pause_ms: 1900.0,
        },
        LateNode::RandomGossip,
        LateNode::Overloaded,
        LateNode::OverloadedWithPauses,
        LateNode::OnStallingMachine,
    ];

    pub fn measure(self, run: RunSpec) -> RunRecord {
        let ms = run.batch_timeout_ms().unwrap_or(1).max(1) as f64;
        let length_ms = run.settings.time_limit.as_millis() as f64;
        let seed = run.seed.unwrap_or(0) % (1 << 30) * 4099 + ms as u64;
        let plain = [ms / 2.0, 0.95 * ms, ms].map(|wait| wait + 100.0);
        let queued = || {
            let backlog = ((200.0 / ms - 1.0) * length_ms).clamp(0.0, 9000.0);
            [
                plain[0] + backlog / 2.0,
                plain[1] + backlog,
                plain[2] + backlog,
            ]
        };

        let latencies = match self {
            LateNode::Pauses { ticks, pause_ms } => {
                with_pauses(plain, (ms * ticks, pause_ms), length_ms, seed)
            }
            LateNode::RandomGossip => [1.2 * ms, 2.4 * ms, 3.4 * ms * (0.2 * normal(seed)).exp()],
            LateNode::Overloaded => queued(),
            LateNode::OverloadedWithPauses => {
                with_pauses(queued(), (ms * 2000.0, 3000.0), length_ms, seed)
            }
            LateNode::OnStallingMachine if uniform(seed) < 0.05 => {
                [plain[0], plain[1], plain[2] + 2200.0 * uniform(seed + 1)]
            }
            LateNode::OnStallingMachine => plain,
        };
        let noise = 1.0 + 0.01 * normal(seed + 2);
        let [p50, p95, max] = latencies.map(|ms| Some(Duration::from_millis((ms * noise) as u64)));
        measure(run, |ms| (300.0 / ms, 0.0), 0.0).with(|record| {
            let stable = record.stable_mut();
            (stable.p50, stable.p95, stable.p99, stable.max) = (p50, p95, p95, max);
        })
    }
}

/// Adds to the median, p95 and max of a run on three nodes, each of which pauses once in `interval_ms` on average.
fn with_pauses(
    latencies: [f64; 3],
    (interval_ms, pause_ms): (f64, f64),
    length_ms: f64,
    seed: u64,
) -> [f64; 3] {
    const SLOTS: u64 = 60;
    let slot_ms = 3.0 * length_ms / SLOTS as f64;
    let is_paused = |slot: &u64| uniform(seed * SLOTS + slot) < slot_ms / (interval_ms + pause_ms);
    let delayed_share = (0..SLOTS).filter(is_paused).count() as f64 * pause_ms / (3.0 * length_ms);
    let wait = |share_above: f64| {
        if delayed_share > share_above {
            pause_ms * (1.0 - share_above / delayed_share)
        } else {
            0.0
        }
    };
    [
        latencies[0] + wait(0.5),
        latencies[1] + wait(0.05),
        latencies[2] + wait(0.0),
    ]
}

/// Returns the minimum, median, 90th percentile and maximum.
pub fn spread(mut values: Vec<f64>) -> [f64; 4] {
    values.sort_by(f64::total_cmp);
    [0, 50, 90, 100].map(|percent| values[(values.len() - 1) * percent / 100])
}
