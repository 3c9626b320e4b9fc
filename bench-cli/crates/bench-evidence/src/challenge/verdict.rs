//! Whether a valid run passes a challenge.

use std::fmt;
use std::time::Duration;

use bench_harness::address::{Address, Service};
use bench_harness::checker;
use bench_harness::history::History;
use bench_harness::settings::Settings;

use super::{Challenge, ChallengeStage, EfficiencyLimits};
use crate::config::TestConfig;
use crate::judge::{Cause, Finding};
use crate::measure::Measurements;
use crate::options::durations;
use crate::store::journal::Journal;

/// The verdict on a valid run of one stage. Displays as a sentence.
#[derive(Clone, Debug, PartialEq)]
pub struct ChallengeVerdict {
    pub challenge: &'static Challenge,
    pub outcome: StageVerdict,
}

#[derive(Clone, Debug, PartialEq)]
pub enum StageVerdict {
    Passed,
    /// Passed, but probably by accident: the nodes never communicated.
    PassedWithoutMessages,
    /// The run overrode these flags of the challenge, so it proves nothing about the challenge.
    Deviates(String),
    /// The measured message count and latencies of a broadcast run, whether or not they meet the limits.
    Efficiency {
        limits: EfficiencyLimits,
        msgs_per_op: f64,
        median_ms: f64,
        max_ms: f64,
    },
    /// The run passed challenge 5c, which asks for a low message count but sets no limit on it.
    LogCost {
        msgs_per_op: f64,
        lin_kv_per_op: f64,
        median_ms: f64,
        p95_ms: f64,
    },
}

impl ChallengeVerdict {
    /// Judges a run. Where the user's `own` limits are looser, they count, and the run proves nothing about the challenge.
    pub fn new(
        (challenge, stage): (&'static Challenge, &ChallengeStage),
        own: RunLimits,
        config: &TestConfig,
        history: &History,
        journal: &Journal,
        measured: &Measurements,
    ) -> ChallengeVerdict {
        let in_force = challenge.limits.map(|limits| loosened(limits, own));
        let outcome = match in_force {
            Some(limits) => efficiency(limits, measured),
            None if challenge.name == "5c" => log_cost(history, journal, measured),
            None => StageVerdict::Passed,
        };
        let mut deviations = stage.deviations(&config.settings, config.max_operations);
        let flags = |limits: Option<EfficiencyLimits>| {
            limits
                .into_iter()
                .flat_map(|limits| RunLimits::from(limits).flags())
        };
        let pairs = flags(challenge.limits).zip(flags(in_force));
        for ((flag, value), _) in pairs.filter(|(asked, in_force)| asked != in_force) {
            deviations = format!("{deviations} --{flag} {value}")
                .trim_start()
                .to_owned();
        }
        let outcome = match outcome {
            failed if !failed.is_passed() => failed,
            _ if !deviations.is_empty() => StageVerdict::Deviates(deviations),
            _ if measured.never_communicated(&config.settings) => {
                StageVerdict::PassedWithoutMessages
            }
            passed => passed,
        };
        ChallengeVerdict { challenge, outcome }
    }

    pub fn is_passed(&self) -> bool {
        self.outcome.is_passed()
    }

    /// Returns the finding of a run that misses a limit.
    pub fn finding(&self) -> Option<Finding> {
        (!self.is_passed()).then(|| Finding::new(Cause::Limits, self.outcome.shown_metrics()))
    }
}

fn loosened(limits: EfficiencyLimits, own: RunLimits) -> EfficiencyLimits {
    EfficiencyLimits {
        msgs_per_op: limits.msgs_per_op.max(own.msgs_per_op.unwrap_or_default()),
        median_latency: limits.median_latency.max(own.median.unwrap_or_default()),
        max_latency: limits.max_latency.max(own.max.unwrap_or_default()),
    }
}

impl StageVerdict {
    fn is_passed(&self) -> bool {
        self.limited_metrics().iter().all(Metric::is_within_limit)
    }

    /// Words the figures that the challenge asks about, if it has any.
    pub fn figures(&self) -> Option<String> {
        match self {
            StageVerdict::Efficiency { .. } => Some(self.shown_metrics()),
            StageVerdict::LogCost {
                msgs_per_op,
                lin_kv_per_op,
                median_ms,
                p95_ms,
            } => Some(format!(
                "{msgs_per_op:.2} msgs/op, {lin_kv_per_op:.2} of them requests to lin-kv; \
                 median latency {median_ms:.1} ms, 95th percentile {p95_ms:.1} ms"
            )),
            _ => None,
        }
    }

    /// Lists the metrics that exceed their limits, or all if none does.
    fn shown_metrics(&self) -> String {
        let metrics = self.limited_metrics();
        let shown = metrics
            .iter()
            .filter(|metric| self.is_passed() || !metric.is_within_limit());
        shown
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    }

    fn limited_metrics(&self) -> Vec<Metric> {
        let StageVerdict::Efficiency {
            limits,
            msgs_per_op,
            median_ms,
            max_ms,
        } = *self
        else {
            return Vec::new();
        };
        RunLimits::from(limits).metrics([msgs_per_op, median_ms, max_ms])
    }
}

/// Exclusive upper bounds on a run's msgs/op and latencies. `None` means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RunLimits {
    pub msgs_per_op: Option<f64>,
    pub median: Option<Duration>,
    pub max: Option<Duration>,
}

impl From<EfficiencyLimits> for RunLimits {
    fn from(
        EfficiencyLimits {
            msgs_per_op,
            median_latency,
            max_latency,
        }: EfficiencyLimits,
    ) -> RunLimits {
        RunLimits {
            msgs_per_op: Some(msgs_per_op),
            median: Some(median_latency),
            max: Some(max_latency),
        }
    }
}

impl RunLimits {
    /// Returns the limits that a run meets if it meets both `self` and `other`.
    pub fn and(self, other: RunLimits) -> RunLimits {
        RunLimits {
            msgs_per_op: self
                .msgs_per_op
                .into_iter()
                .chain(other.msgs_per_op)
                .reduce(f64::min),
            median: self.median.into_iter().chain(other.median).min(),
            max: self.max.into_iter().chain(other.max).min(),
        }
    }

    /// Takes each limit from `other` that `self` does not have.
    #[must_use]
    pub fn or(self, other: RunLimits) -> RunLimits {
        RunLimits {
            msgs_per_op: self.msgs_per_op.or(other.msgs_per_op),
            median: self.median.or(other.median),
            max: self.max.or(other.max),
        }
    }

    /// Returns the flags that set these limits, with their values.
    pub fn flags(self) -> impl Iterator<Item = (&'static str, String)> {
        let flags = [
            (
                "max-msgs-per-op",
                self.msgs_per_op.map(|limit| limit.to_string()),
            ),
            ("max-median", self.median.map(durations::typed)),
            ("max-latency", self.max.map(durations::typed)),
        ];
        flags
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
    }

    /// Returns the finding of a run that misses a limit.
    pub fn finding(self, measured: &Measurements) -> Option<Finding> {
        let missed = self
            .metrics(figures(measured))
            .into_iter()
            .filter(|metric| !metric.is_within_limit());
        let missed: Vec<String> = missed.map(|metric| metric.to_string()).collect();
        (!missed.is_empty()).then(|| Finding::new(Cause::Limits, missed.join(", ")))
    }

    /// Returns whether a run meets these limits, but is so short that [its cut](RunLimits::with_room_for_cut) may be why.
    pub fn may_be_met_by_cut(self, settings: &Settings, measured: &Measurements) -> bool {
        let Some(ms) = measured.stable_latencies else {
            return false;
        };
        let with_room = self.with_room_for_cut(settings, Duration::from_millis(ms.max - ms.median));
        self.finding(measured).is_none() && with_room.finding(measured).is_some()
    }

    fn metrics(self, [msgs_per_op, median_ms, max_ms]: [f64; 3]) -> Vec<Metric> {
        let latency = |name, value, limit: Duration| Metric {
            name,
            value,
            text: format!("{name} {value} ms"),
            limit: durations::milliseconds(limit),
        };
        let text = format!("{msgs_per_op:.2} msgs/op");
        let metrics = [
            self.msgs_per_op.map(|limit| Metric {
                name: "msgs/op",
                value: msgs_per_op,
                text,
                limit,
            }),
            self.median.map(|limit| latency("median", median_ms, limit)),
            self.max.map(|limit| latency("max", max_ms, limit)),
        ];
        metrics.into_iter().flatten().collect()
    }
}

/// A measurement and its exclusive upper bound.
struct Metric {
    name: &'static str,
    value: f64,
    /// The value with its name and unit.
    text: String,
    limit: f64,
}

impl Metric {
    fn is_within_limit(&self) -> bool {
        self.value < self.limit
    }
}

impl fmt::Display for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Metric {
            name,
            value,
            text,
            limit,
        } = self;
        match value {
            value if value.is_infinite() => write!(f, "{name} not measured (limit {limit})"),
            value if value == limit => write!(f, "{text} (must be below {limit})"),
            _ => write!(f, "{text} (limit {limit})"),
        }
    }
}

/// Returns a run's msgs/op, and its median and max latency in ms. A missing measurement is treated as infinite,
/// and so exceeds its limit.
fn figures(measured: &Measurements) -> [f64; 3] {
    let [median_ms, max_ms] = measured
        .stable_latencies
        .map_or([f64::INFINITY; 2], |ms| [ms.median as f64, ms.max as f64]);
    [
        measured.msgs_per_op().unwrap_or(f64::INFINITY),
        median_ms,
        max_ms,
    ]
}

fn efficiency(limits: EfficiencyLimits, measured: &Measurements) -> StageVerdict {
    let [msgs_per_op, median_ms, max_ms] = figures(measured);
    StageVerdict::Efficiency {
        limits,
        msgs_per_op,
        median_ms,
        max_ms,
    }
}

fn log_cost(history: &History, journal: &Journal, measured: &Measurements) -> StageVerdict {
    let lin_kv = Address::Service(Service::LinKv);
    let to_lin_kv = journal
        .messages()
        .iter()
        .filter(|message| message.dest == lin_kv)
        .count();
    let [median_ms, p95_ms] = checker::operation_latencies(history).map_or([0.0; 2], |all| {
        [all.median, all.p95].map(|ns| ns as f64 / 1e6)
    });
    StageVerdict::LogCost {
        msgs_per_op: measured.msgs_per_op().unwrap_or_default(),
        lin_kv_per_op: to_lin_kv as f64 / measured.operations.max(1) as f64,
        median_ms,
        p95_ms,
    }
}

impl fmt::Display for ChallengeVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.challenge.name;
        match &self.outcome {
            StageVerdict::Passed => write!(f, "Challenge {name} is passed."),
            StageVerdict::PassedWithoutMessages => {
                write!(
                    f,
                    "Challenge {name} is passed, although no node sent a message to another one."
                )
            }
            StageVerdict::Deviates(flags) => {
                write!(
                    f,
                    "This run is valid, but it is not challenge {name}, which has {flags}."
                )
            }
            StageVerdict::Efficiency { .. } => {
                let verb = if self.is_passed() {
                    "is passed"
                } else {
                    "failed"
                };
                write!(
                    f,
                    "Challenge {name} {verb}: {}",
                    self.outcome.shown_metrics()
                )
            }
            StageVerdict::LogCost { .. } => write!(
                f,
                "Challenge {name} is passed: {}",
                self.outcome.figures().unwrap_or_default()
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::checker::set_full::Quantiles;

    use super::*;

    fn verdict(name: &str, server_messages: u64, max: Option<u64>) -> ChallengeVerdict {
        let challenge = Challenge::from_name(name).expect("a challenge");
        let stable_latencies = max.map(|max| Quantiles {
            min: 0,
            median: 300,
            p95: 300,
            p99: 300,
            max,
        });
        let measured = Measurements {
            operations: 10,
            server_messages,
            stable_latencies,
        };
        ChallengeVerdict {
            challenge,
            outcome: efficiency(challenge.limits.expect("limits"), &measured),
        }
    }

    #[test]
    fn limits_are_exclusive_and_a_missing_latency_exceeds_them() {
        assert!(verdict("3d", 299, Some(599)).is_passed());
        assert!(!verdict("3d", 300, Some(599)).is_passed());
        assert!(!verdict("3d", 299, Some(600)).is_passed());
        assert!(!verdict("3d", 299, None).is_passed());
    }

    #[test]
    fn the_sentence_has_the_metrics_and_the_limits() {
        assert_eq!(
            verdict("3e", 40, Some(500)).to_string(),
            "Challenge 3e is passed: 4.00 msgs/op (limit 20), median 300 ms (limit 1000), max 500 ms (limit 2000)"
        );
    }

    #[test]
    fn a_failure_names_only_the_missed_limits() {
        let sentence = |messages, max| verdict("3d", messages, max).to_string();
        assert_eq!(
            sentence(40, Some(1220)),
            "Challenge 3d failed: max 1220 ms (limit 600)"
        );
        assert_eq!(
            sentence(300, Some(500)),
            "Challenge 3d failed: 30.00 msgs/op (must be below 30)"
        );
        assert!(sentence(40, None).ends_with("max not measured (limit 600)"));
    }
}
