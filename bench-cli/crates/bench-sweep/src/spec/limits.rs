//! Upper limits on a run's metrics, from a Gossip Glomers challenge or from the user.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bench_harness::settings::Settings;
use bench_runner::challenge::{Challenge, EfficiencyLimits, RunLimits, Stage};
use bench_runner::options::setting_table::SettingDef;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::analysis::{Goal, MetricDef};
use crate::spec::run::are_known;

/// Exclusive upper limits on a run's metrics. `None` means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[serde(into = "LimitsTable")]
pub struct Limits {
    /// The challenge's name for `--limit`, such as `3d`; empty for user-defined limits. In a report on
    /// other settings than the challenge's, the difference follows: `3d at 5 nodes`. A limit on bytes comes
    /// last: `max-bytes-per-op=200`.
    pub name: &'static str,
    /// The limit on messages between nodes per operation.
    pub msgs_per_op: Option<f64>,
    /// The limit on the median stable latency, which is the time until a value is visible in all reads.
    pub median: Option<Duration>,
    /// The limit on the maximum stable latency.
    pub max: Option<Duration>,
}

impl Limits {
    /// The limits of challenges 3d and 3e.
    pub const CHALLENGES: [Limits; 2] = [
        Limits::from_challenge("3d", EfficiencyLimits::CHALLENGE_3D),
        Limits::from_challenge("3e", EfficiencyLimits::CHALLENGE_3E),
    ];

    const fn from_challenge(name: &'static str, limits: EfficiencyLimits) -> Limits {
        let EfficiencyLimits {
            msgs_per_op,
            median_latency,
            max_latency,
        } = limits;
        Limits {
            name,
            msgs_per_op: Some(msgs_per_op),
            median: Some(median_latency),
            max: Some(max_latency),
        }
    }

    pub fn goal(&self) -> Goal {
        Goal::from(*self)
    }

    /// Returns the challenge's name alone.
    pub fn challenge(&self) -> &'static str {
        self.goal().challenge.unwrap_or_default()
    }

    fn stage(&self) -> Option<&'static Stage> {
        Challenge::find(self.challenge()).map(Challenge::last_stage)
    }

    /// Adds to a challenge's name how `runs` differ from its settings, so that no table or plot passes them off as the
    /// challenge.
    #[must_use]
    pub fn at<'a>(self, runs: impl IntoIterator<Item = &'a Settings>) -> Limits {
        Goal {
            deviations: self.differences(runs).join(", "),
            ..self.goal()
        }
        .into()
    }

    /// Describes each setting in which `runs` differ from the challenge, if these are the limits of one.
    pub(crate) fn differences<'a>(
        &self,
        runs: impl IntoIterator<Item = &'a Settings>,
    ) -> Vec<String> {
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
        let stage = self.stage()?;
        let runs: Vec<&Settings> = runs.into_iter().collect();
        if !runs.iter().all(|run| are_known(run)) {
            return Some(format!(
                "not known to be challenge {}, since the settings are unknown",
                self.challenge()
            ));
        }
        let mut flags = runs
            .iter()
            .map(|run| stage.deviations(run, None))
            .max_by_key(String::len)?;
        if runs.iter().any(|run| self.is_too_short(run)) {
            let seconds = stage.settings().time_limit.as_secs();
            flags = format!(
                "{flags} --time-limit {seconds}; a shorter run inflates the msgs/op of a timer"
            );
        }
        (!flags.is_empty()).then(|| {
            format!(
                "not challenge {}, which has {}",
                self.challenge(),
                flags.trim()
            )
        })
    }

    /// Returns whether `run` is shorter than the challenge. A timer also ticks during the recovery, and its messages are
    /// then divided among fewer operations.
    pub(crate) fn is_too_short(&self, run: &Settings) -> bool {
        are_known(run)
            && self
                .stage()
                .is_some_and(|stage| run.time_limit < stage.settings().time_limit)
    }

    pub fn is_empty(&self) -> bool {
        self.goal().bounds.is_empty()
    }

    /// Returns the command-line flags, with their values, that select the limits in `several`. Flags can
    /// express only one set of user-defined limits, so any further sets are dropped.
    pub fn flags(several: &[Limits]) -> Vec<(&'static str, String)> {
        let (own, challenges): (Vec<&Limits>, Vec<&Limits>) = several
            .iter()
            .partition(|limits| limits.challenge().is_empty());
        let names = challenges
            .iter()
            .map(|limits| limits.challenge())
            .collect::<Vec<_>>()
            .join(",");
        let own = own.first().copied().copied().unwrap_or_default();
        let bytes = several
            .iter()
            .find_map(|limits| limits.goal().bound(MetricDef::BYTES_PER_OP));
        let bytes = bytes.map(|limit| ("max-bytes-per-op", limit.to_string()));
        let own = RunLimits {
            msgs_per_op: own.msgs_per_op,
            median: own.median,
            max: own.max,
        };
        (!names.is_empty())
            .then_some(("limit", names))
            .into_iter()
            .chain(own.flags())
            .chain(bytes)
            .collect()
    }

    /// Returns a heading: the challenge's name, or else the limits themselves.
    pub fn short(&self) -> String {
        self.goal().title()
    }

    /// Returns the longest batch timeout that could meet the limits, or `None` if latency is unlimited.
    ///
    /// The median latency is at least half the timeout, and the maximum at least the whole timeout.
    pub fn timeout_bound_ms(&self) -> Option<u64> {
        let from_median = self.median.map(|median| median * 2);
        let bound = self.max.into_iter().chain(from_median).min()?;
        u64::try_from(bound.as_millis()).ok()
    }
}

/// A `[[limits]]` table of `sweep.toml`: either a challenge's name or explicit limits.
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
        let own = Limits {
            name: "",
            msgs_per_op,
            median,
            max,
        };
        if challenge.is_some() && !own.is_empty() {
            return Err(D::Error::custom(
                "a challenge has its own limits; put yours below another [[limits]]",
            ));
        }
        let limits = challenge
            .map_or(Ok(own), |name| name.parse())
            .map_err(D::Error::custom)?;
        Ok(limits
            .goal()
            .with(MetricDef::BYTES_PER_OP, bytes_per_op)
            .into())
    }
}

impl From<Limits> for LimitsTable {
    fn from(
        limits @ Limits {
            msgs_per_op,
            median,
            max,
            ..
        }: Limits,
    ) -> LimitsTable {
        let bytes_per_op = limits.goal().bound(MetricDef::BYTES_PER_OP);
        if let Some(name) = limits.goal().challenge {
            return LimitsTable {
                challenge: Some(name.to_owned()),
                bytes_per_op,
                ..LimitsTable::default()
            };
        }
        let [median_ms, max_ms] =
            [median, max].map(|limit| limit.map(|limit| limit.as_millis() as u64));
        LimitsTable {
            challenge: None,
            msgs_per_op,
            median_ms,
            max_ms,
            bytes_per_op,
        }
    }
}

impl FromStr for Limits {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Limits, &'static str> {
        let challenge = Limits::CHALLENGES
            .into_iter()
            .find(|limits| limits.name.eq_ignore_ascii_case(text));
        challenge.ok_or(
            "choose 3d or 3e, or set limits by --max-msgs-per-op, --max-median and --max-latency",
        )
    }
}

impl fmt::Display for Limits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.goal().fmt(f)
    }
}

/// [`Limits`] can get no field for bytes, so its released `name` ends with this and the bound.
const BYTES_IN_NAME: &str = "max-bytes-per-op=";

impl From<Limits> for Goal {
    fn from(limits: Limits) -> Goal {
        let (label, bytes) = limits
            .name
            .split_once(BYTES_IN_NAME)
            .unwrap_or((limits.name, ""));
        let (name, deviations) = label.split_once(" at ").unwrap_or((label, ""));
        let goal = Goal {
            challenge: Some(name.trim_end()).filter(|name| !name.is_empty()),
            deviations: deviations.trim_end().to_owned(),
            bounds: limits
                .bounds()
                .into_iter()
                .map(|(metric, limit)| (metric.def(), limit))
                .collect(),
        };
        goal.with(MetricDef::BYTES_PER_OP, bytes.parse().ok())
    }
}

impl From<Goal> for Limits {
    fn from(goal: Goal) -> Limits {
        let bytes = goal
            .bound(MetricDef::BYTES_PER_OP)
            .map(|limit| format!("{BYTES_IN_NAME}{limit}"));
        let time = |metric| {
            goal.bound(metric)
                .map(|ms| Duration::from_nanos((ms * 1e6).round() as u64))
        };
        Limits {
            name: interned(
                format!("{} {}", released_label(&goal), bytes.unwrap_or_default()).trim(),
            ),
            msgs_per_op: goal.bound(MetricDef::MSGS_PER_OP),
            median: time(MetricDef::MEDIAN),
            max: time(MetricDef::MAX),
        }
    }
}

/// Names the challenge as `Limits::name` and the JSON of `compare` do: `3d at 5 nodes`.
fn released_label(
    Goal {
        challenge,
        deviations,
        ..
    }: &Goal,
) -> String {
    let name = challenge.unwrap_or_default();
    if name.is_empty() || deviations.is_empty() {
        name.to_owned()
    } else {
        format!("{name} at {deviations}")
    }
}

/// Returns a text that lives for ever, as the name of [`Limits`] must. A process has only a few of them.
fn interned(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    let text = texts
        .get(text)
        .copied()
        .unwrap_or_else(|| text.to_owned().leak());
    texts.insert(text);
    text
}

impl Limits {
    /// Like [`Limits::short`], in the words that files have.
    pub fn stored_label(&self) -> String {
        let goal = self.goal();
        goal.title()
            .replacen(&goal.label(), &released_label(&goal), 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_challenge_or_own_limits() {
        let limits: Limits = "3d".parse().unwrap();
        assert_eq!(
            limits.to_string(),
            "3d (msgs/op < 30.00, median < 400 ms, max < 600 ms)"
        );
        let own = Limits {
            max: Some(Duration::from_secs(2)),
            ..Limits::default()
        };
        assert_eq!(own.to_string(), "max < 2000 ms");
        assert_eq!("3D".parse(), Ok(limits));
        assert!("3f".parse::<Limits>().unwrap_err().contains("3d or 3e"));
    }

    #[test]
    fn a_limit_on_bytes_is_shown_stored_and_repeated() {
        let limits = Limits {
            msgs_per_op: Some(2.0),
            ..Limits::default()
        };
        let limits = Limits::from(limits.goal().with(MetricDef::BYTES_PER_OP, Some(200.5)));
        assert_eq!(limits.short(), "msgs/op < 2.00, bytes/op < 200.5");
        assert_eq!(
            (limits.at([&Settings::default()]), limits.challenge()),
            (limits, "")
        );
        assert_eq!(
            Limits::flags(&[limits])[1],
            ("max-bytes-per-op", "200.5".to_owned())
        );
        let stored = toml::to_string(&limits).unwrap();
        assert_eq!(stored, "msgs_per_op = 2.0\nbytes_per_op = 200.5\n");
        assert_eq!(toml::from_str::<Limits>(&stored).unwrap(), limits);
        let joined = "challenge = \"3e\"\nbytes_per_op = 1.0\n";
        assert_eq!(
            toml::to_string(&toml::from_str::<Limits>(joined).unwrap()).unwrap(),
            joined
        );
        assert!(toml::from_str::<Limits>("challenge = '3e'\nmax_ms = 1").is_err());
    }

    #[test]
    fn a_challenge_is_named_with_the_settings_that_differ_from_it() {
        let [_, limits] = Limits::CHALLENGES;
        let nodes = |node_count| Settings {
            node_count,
            time_limit: Duration::from_secs(30),
            ..Settings::default()
        };
        assert_eq!(
            (limits.at([&nodes(25)]), limits.disclaimer([&nodes(25)])),
            (limits, None)
        );
        let short = Settings {
            time_limit: Duration::from_secs(3),
            ..nodes(25)
        };
        assert_eq!(limits.at([&short]), limits);
        assert!(
            limits
                .disclaimer([&short])
                .unwrap()
                .starts_with("not challenge 3e, which has --time-limit 20;")
        );
        let smaller = limits.at([&nodes(25), &nodes(5)]);
        assert_eq!(smaller.short(), "3e with 5 nodes or 25 nodes");
        assert_eq!(
            [smaller.name, &smaller.stored_label()],
            ["3e at 5 nodes or 25 nodes"; 2]
        );
        assert_eq!(
            smaller.disclaimer([&nodes(5)]).unwrap(),
            "not challenge 3e, which has --node-count 25"
        );
        assert_eq!(Limits::flags(&[smaller]), [("limit", "3e".to_owned())]);
        assert_eq!(smaller.at([&nodes(25)]), limits);
    }
}
