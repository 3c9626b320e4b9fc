//! What Maelstrom does without flags.

use std::time::Duration;

use bench_harness::settings::{Latency, Settings};

/// Returns the default settings of `maelstrom test`. Only the workload differs: Maelstrom's default is
/// `lin-kv`.
pub(crate) fn default_settings() -> Settings {
    Settings {
        node_count: 5,
        rate: 5.0,
        time_limit: Duration::from_secs(60),
        latency: Latency {
            mean: Duration::ZERO,
            ..Settings::default().latency
        },
        ..Settings::default()
    }
}
