//! Upper limits on a run's metrics, from a Gossip Glomers challenge or from the user.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;
use std::time::Duration;

use bench_evidence::challenge::{Challenge, ChallengeStage, EfficiencyLimits, RunLimits};
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::setting_table::SettingDef;
use bench_harness::settings::Settings;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::record::{Metric, Quantile, RunRecord};
use crate::spec::run::are_known;

/// Exclusive upper bounds on the metrics of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(into = "LimitsTable")]
pub struct Limits {
    /// The challenge whose bounds are among these, such as `3d`.
    pub challenge: Option<&'static str>,
    /// The settings in which the runs differ from the challenge, such as `5 nodes`.
    pub deviations: String,
    /// Each bound is in its metric's unit. They are in the order of [`Metric::ALL`], so equal limits have equal lists.
    pub bounds: Vec<(Metric, f64)>,
}

impl From<RunLimits> for Limits {
    fn from(limits: RunLimits) -> Limits {
        Limits::default()
            .with(Metric::MsgsPerOp, limits.msgs_per_op)
            .with(Metric::P50, limits.median.map(milliseconds))
            .with(Metric::Max, limits.max.map(milliseconds))
    }
}

impl Limits {
    /// Returns the limits of challenges 3d and 3e.
    pub fn challenges() -> &'static [Limits; 2] {
        static BOTH: LazyLock<[Limits; 2]> = LazyLock::new(|| [Limits::of_3d(), Limits::of_3e()]);
        &BOTH
    }

    pub fn of_3d() -> Limits {
        Limits::from_challenge("3d", EfficiencyLimits::CHALLENGE_3D)
    }

    pub fn of_3e() -> Limits {
        Limits::from_challenge("3e", EfficiencyLimits::CHALLENGE_3E)
    }

    fn from_challenge(name: &'static str, limits: EfficiencyLimits) -> Limits {
        Limits {
            challenge: Some(name),
            ..RunLimits::from(limits).into()
        }
    }

    pub fn bound(&self, metric: Metric) -> Option<f64> {
        self.bounds
            .iter()
            .find(|(limited, _)| *limited == metric)
            .map(|(_, limit)| *limit)
    }

    /// Adds or replaces the bound on `metric`, if there is a `limit`.
    #[must_use]
    pub fn with(mut self, metric: Metric, limit: Option<f64>) -> Limits {
        if let Some(limit) = limit {
            self.bounds.retain(|(limited, _)| *limited != metric);
            self.bounds.push((metric, limit));
            self.bounds.sort_by_key(|(metric, _)| *metric);
        }
        self
    }

    pub fn msgs_per_op(&self) -> Option<f64> {
        self.bound(Metric::MsgsPerOp)
    }

    pub fn median(&self) -> Option<Duration> {
        self.bound(Metric::P50).map(from_milliseconds)
    }

    pub fn max(&self) -> Option<Duration> {
        self.bound(Metric::Max).map(from_milliseconds)
    }

    pub fn is_empty(&self) -> bool {
        self.bounds.is_empty()
    }

    /// Returns whether `run` is correct and below every bound. A metric that was not measured meets none.
    pub fn are_met_by(&self, run: &RunRecord) -> bool {
        run.is_ok()
            && !run.has_unknown_verdict()
            && self
                .bounds
                .iter()
                .all(|(metric, limit)| metric.of(run).is_some_and(|value| value < *limit))
    }

    /// Returns whether any metric of `run` is at or above its bound. A metric that was not measured exceeds none.
    pub fn are_exceeded_by(&self, run: &RunRecord) -> bool {
        !self.missed_by(&[run]).is_empty()
    }

    /// Returns whether `run` meets the limits, but is so short that [its cut](RunLimits::with_room_for_cut) may be why.
    pub fn may_be_met_by_cut(&self, run: &RunRecord) -> bool {
        self.are_met_by(run) && self.with_room_for_cut(run).are_exceeded_by(run)
    }

    /// Returns the limits that `run` must meet to count as a pass. They are lower than these only for a shortened run.
    #[must_use]
    pub fn with_room_for_cut(&self, run: &RunRecord) -> Limits {
        if !run.run.has_settings() {
            return self.clone();
        }

        let latencies = run.latency(Quantile::Max).zip(run.latency(Quantile::P50));
        let spread = latencies.map_or(Duration::ZERO, |(max, median)| max.saturating_sub(median));
        self.with_bounds_of(
            &self
                .run_limits()
                .with_room_for_cut(run.settings(), spread)
                .into(),
        )
    }

    /// Returns the highest ratio of each metric to its bound in `runs`, highest first.
    pub fn loads(&self, runs: &[&RunRecord]) -> Vec<(Metric, f64)> {
        let load = |&(metric, limit): &(Metric, f64)| {
            let highest = metric.spread(runs.iter().copied())?.max;
            Some((
                metric,
                if limit > 0.0 {
                    highest / limit
                } else {
                    f64::INFINITY
                },
            ))
        };
        let mut loads: Vec<_> = self.bounds.iter().filter_map(load).collect();
        loads.sort_by(|a, b| b.1.total_cmp(&a.1));
        loads
    }

    /// Lists the metrics in which any of `runs` reaches its bound, worst first.
    pub fn missed_by(&self, runs: &[&RunRecord]) -> Vec<Metric> {
        self.loads(runs)
            .into_iter()
            .filter(|(_, load)| *load >= 1.0)
            .map(|(metric, _)| metric)
            .collect()
    }

    /// Names the challenge, as in `3d with 5 nodes`. Empty for the user's own bounds.
    pub fn label(&self) -> String {
        match self.challenge {
            Some(name) if !self.deviations.is_empty() => format!("{name} with {}", self.deviations),
            name => name.unwrap_or_default().to_owned(),
        }
    }

    /// Returns a heading: the challenge with the bounds that the user has set, or else all bounds.
    pub fn title(&self) -> String {
        match (self.challenge, self.own()) {
            (None, _) => self.to_string(),
            (_, own) if own.is_empty() => self.label(),
            (_, own) => format!("{}, {own}", self.label()),
        }
    }

    fn of_challenge(&self) -> Limits {
        self.challenge
            .and_then(|name| name.parse().ok())
            .unwrap_or_default()
    }

    /// Returns the bounds that are not those of the challenge.
    fn own(&self) -> Limits {
        let of_challenge = self.of_challenge().bounds;
        let own = self
            .bounds
            .iter()
            .filter(|bound| !of_challenge.contains(bound));
        Limits {
            bounds: own.copied().collect(),
            ..Limits::default()
        }
    }

    /// Replaces each bound that `own` has too, adds its others, and keeps the rest.
    #[must_use]
    pub fn with_bounds_of(&self, own: &Limits) -> Limits {
        (own.bounds.iter()).fold(self.clone(), |limits, &(metric, limit)| {
            limits.with(metric, Some(limit))
        })
    }

    /// Lays the limits of flags, `over`, on those of a challenge or a stored sweep. A challenge replaces them all, and the
    /// user's own bounds replace only the bounds on their metrics.
    pub fn overlaid(under: &[Limits], over: &[Limits]) -> Vec<Limits> {
        match over {
            [own] if own.challenge.is_none() && !under.is_empty() => {
                let mut joined: Vec<Limits> = under
                    .iter()
                    .map(|limits| limits.with_bounds_of(own))
                    .collect();
                joined.dedup();
                joined
            }
            [] => Limits::with_bytes_joined(under),
            _ => Limits::with_bytes_joined(over),
        }
    }

    /// Adds a table of `sweep.toml` that limits only bytes to the challenges beside it, since it means nothing alone.
    fn with_bytes_joined(all: &[Limits]) -> Vec<Limits> {
        let is_bytes = |limits: &&Limits| matches!(limits.bounds[..], [(Metric::BytesPerOp, _)]);
        let (bytes, others): (Vec<&Limits>, Vec<&Limits>) = all.iter().partition(is_bytes);
        match bytes.first() {
            Some(bytes) if others.iter().any(|limits| limits.challenge.is_some()) => others
                .iter()
                .map(|limits| limits.with_bounds_of(bytes))
                .collect(),
            _ => all.to_vec(),
        }
    }

    fn run_limits(&self) -> RunLimits {
        RunLimits {
            msgs_per_op: self.msgs_per_op(),
            median: self.median(),
            max: self.max(),
        }
    }

    fn stage(&self) -> Option<&'static ChallengeStage> {
        Challenge::find(self.challenge?).map(Challenge::last_stage)
    }

    /// Notes how `runs` differ from the challenge's settings, so that no table or plot passes them off as the challenge.
    #[must_use]
    pub fn at<'a>(&self, runs: impl IntoIterator<Item = &'a Settings>) -> Limits {
        Limits {
            deviations: self.differences(runs).join(", "),
            ..self.clone()
        }
    }

    /// Describes each setting in which `runs` differ from the challenge, if these are the limits of one.
    pub fn differences<'a>(&self, runs: impl IntoIterator<Item = &'a Settings>) -> Vec<String> {
        let Some(stage) = self.stage() else {
            return Vec::new();
        };
        let mut distinct: Vec<&Settings> = runs.into_iter().filter(|run| are_known(run)).collect();
        distinct.dedup();
        let differing: BTreeSet<&str> = distinct
            .iter()
            .flat_map(|run| stage.differences(run))
            .map(|setting| setting.name)
            .collect();
        let describe = |setting: &SettingDef| {
            let labels: BTreeMap<_, _> = distinct
                .iter()
                .map(|run| ((setting.get)(run), setting.label_of(run)))
                .collect();
            let labels: Vec<String> = labels.into_values().collect();
            match &labels[..] {
                // Words are no range.
                [_, _, _, ..] if setting.name == "topology" => "each topology".to_owned(),
                [first, _, .., last] => format!("{first} to {last}"),
                _ => labels.join(" or "),
            }
        };
        let settings = SettingDef::ALL
            .iter()
            .filter(|setting| differing.contains(setting.name));
        settings.map(describe).collect()
    }

    /// Says that `runs` are not those of the challenge, in the words of `test`, if so.
    pub fn disclaimer<'a>(&self, runs: impl IntoIterator<Item = &'a Settings>) -> Option<String> {
        let (challenge, stage) = (self.challenge?, self.stage()?);
        let runs: Vec<&Settings> = runs.into_iter().collect();
        if !runs.iter().all(|run| are_known(run)) {
            return Some(format!(
                "not known to be challenge {challenge}, since the settings are unknown"
            ));
        }
        let mut flags = runs
            .iter()
            .map(|run| stage.deviations(run, None))
            .max_by_key(String::len)?;
        let mut loosened = self.of_challenge();
        loosened
            .bounds
            .retain(|&(metric, limit)| self.bound(metric) > Some(limit));
        for (flag, value) in loosened.run_limits().flags() {
            flags = format!("{flags} --{flag} {value}");
        }
        if runs.iter().any(|run| self.is_too_short(run)) {
            let seconds = stage.settings().time_limit.as_secs();
            flags = format!(
                "{flags} --time-limit {seconds}; a shorter run inflates the msgs/op of a timer"
            );
        }
        (!flags.is_empty())
            .then(|| format!("not challenge {challenge}, which has {}", flags.trim()))
    }

    /// Returns whether `run` is shorter than the challenge. A timer also ticks during the recovery, and its messages are
    /// then divided among fewer operations.
    pub fn is_too_short(&self, run: &Settings) -> bool {
        are_known(run)
            && self
                .stage()
                .is_some_and(|stage| run.time_limit < stage.settings().time_limit)
    }

    /// Returns [`Limits::flags`] as the words of a command.
    pub fn words(limits: &[Limits]) -> Vec<String> {
        (Limits::flags(limits).into_iter())
            .flat_map(|(name, value)| [format!("--{name}"), value])
            .collect()
    }

    /// Returns the command-line flags, with their values, that select the limits in `several`. Flags can
    /// express only one set of user-defined limits, so any further sets are dropped.
    pub fn flags(several: &[Limits]) -> Vec<(&'static str, String)> {
        let mut flags = Vec::new();

        let challenges: Vec<&str> = several
            .iter()
            .filter_map(|limits| limits.challenge)
            .collect();
        if !challenges.is_empty() {
            flags.push(("limit", challenges.join(",")));
        }

        // Beside a challenge, the flags change its bounds.
        let mut changed: Vec<&Limits> = several
            .iter()
            .filter(|limits| limits.challenge.is_some())
            .collect();
        if changed.is_empty() {
            changed.extend(several.first());
        }
        let own = changed.iter().fold(Limits::default(), |all, limits| {
            all.with_bounds_of(&limits.own())
        });
        flags.extend(own.run_limits().flags());

        let bytes = several
            .iter()
            .find_map(|limits| limits.bound(Metric::BytesPerOp));
        flags.extend(bytes.map(|limit| ("max-bytes-per-op", limit.to_string())));
        flags
    }

    /// Returns the longest batch timeout that could meet the limits, or `None` if latency is unlimited.
    ///
    /// The median latency is at least half the timeout, and the maximum at least the whole timeout.
    pub fn timeout_bound_ms(&self) -> Option<u64> {
        let from_median = self.median().map(|median| median * 2);
        let bound = self.max().into_iter().chain(from_median).min()?;
        u64::try_from(bound.as_millis()).ok()
    }
}

fn from_milliseconds(ms: f64) -> Duration {
    Duration::from_nanos((ms * 1e6).round() as u64)
}

/// A `[[limits]]` table of `sweep.toml`: a challenge's name, explicit limits, or both.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct LimitsTable {
    challenge: Option<String>,
    msgs_per_op: Option<f64>,
    median_ms: Option<u64>,
    max_ms: Option<u64>,
    bytes_per_op: Option<f64>,
}

impl<'de> Deserialize<'de> for Limits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Limits, D::Error> {
        let LimitsTable {
            challenge,
            msgs_per_op,
            median_ms,
            max_ms,
            bytes_per_op,
        } = Deserialize::deserialize(deserializer)?;
        let [median, max] = [median_ms, max_ms].map(|ms| ms.map(Duration::from_millis));
        let own = Limits::from(RunLimits {
            msgs_per_op,
            median,
            max,
        });
        let of_challenge = challenge
            .map_or(Ok(Limits::default()), |name| name.parse())
            .map_err(D::Error::custom)?;
        Ok(of_challenge
            .with_bounds_of(&own)
            .with(Metric::BytesPerOp, bytes_per_op))
    }
}

impl From<Limits> for LimitsTable {
    fn from(limits: Limits) -> LimitsTable {
        let own = limits.own();
        let whole_ms = |limit: Duration| limit.as_millis() as u64;
        LimitsTable {
            challenge: limits.challenge.map(str::to_owned),
            msgs_per_op: own.msgs_per_op(),
            median_ms: own.median().map(whole_ms),
            max_ms: own.max().map(whole_ms),
            bytes_per_op: own.bound(Metric::BytesPerOp),
        }
    }
}

impl FromStr for Limits {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Limits, &'static str> {
        let challenge = Limits::challenges().iter().find(|limits| {
            limits
                .challenge
                .is_some_and(|name| name.eq_ignore_ascii_case(text))
        });
        challenge.cloned().ok_or(
            "choose 3d or 3e, or set limits by --max-msgs-per-op, --max-median and --max-latency",
        )
    }
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = |&(metric, limit): &(Metric, f64)| {
            let limit = if metric == Metric::BytesPerOp {
                limit.to_string()
            } else {
                metric.show(limit)
            };
            format!("{} < {limit}", metric.label())
        };
        let bounds = self.bounds.iter().map(bound).collect::<Vec<_>>().join(", ");
        match self.challenge {
            Some(_) => write!(f, "{} ({bounds})", self.label()),
            None => f.write_str(&bounds),
        }
    }
}

#[cfg(test)]
mod tests;
