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

/// Returns the minimum, median, 90th percentile and maximum.
pub fn spread(mut values: Vec<f64>) -> [f64; 4] {
    values.sort_by(f64::total_cmp);
    [0, 50, 90, 100].map(|percent| values[(values.len() - 1) * percent / 100])
}
