//! Counts, latencies and settings that a table lacks.
//!
//! The public fields that hold them are not `Option`s, so the type's maximum stands for a missing value, as NaN does
//! among floats. Read them through [`MaybeMissing::known`].

use std::time::Duration;

use super::{Metrics, StableLatencies};

pub(crate) trait MaybeMissing: Copy + PartialEq {
    const MISSING: Self;

    fn known(self) -> Option<Self> {
        (self != Self::MISSING).then_some(self)
    }
}

impl MaybeMissing for u64 {
    const MISSING: u64 = u64::MAX;
}

impl MaybeMissing for Duration {
    const MISSING: Duration = Duration::MAX;
}

impl MaybeMissing for StableLatencies {
    const MISSING: StableLatencies = {
        let missing = Duration::MISSING;
        StableLatencies {
            p0: missing,
            p50: missing,
            p95: missing,
            p99: missing,
            max: missing,
        }
    };
}

impl Metrics {
    /// Returns the metrics of a row before any of its cells is read.
    pub(super) fn missing() -> Metrics {
        Metrics {
            operations: u64::MISSING,
            fail_count: u64::MISSING,
            info_count: u64::MISSING,
            ..Metrics::default()
        }
        .with_value_counts(u64::MISSING)
    }

    /// Sets all counts that only `broadcast` and `g-set` have.
    pub(super) fn with_value_counts(self, count: u64) -> Metrics {
        Metrics {
            attempt_count: count,
            stable_count: count,
            lost_count: count,
            never_read_count: count,
            ..self
        }
    }
}
