//! The Gossip Glomers challenges, with the settings and limits from <https://fly.io/dist-sys/>.

mod shortened;
mod verdict;

use std::fmt;
use std::time::Duration;

use bench_harness::settings::{
    Availability, Concurrency, ConsistencyModels, Faults, Latency, Nemesis, Settings, WorkloadKind,
};

pub use self::shortened::WHOLE_RUN_SECONDS;
pub use self::verdict::{ChallengeVerdict, RunLimits, StageVerdict};
use crate::options::setting_table::SettingDef;
use crate::options::usage::UsageError;

/// A challenge. A node passes it by passing every stage.
#[derive(Debug, PartialEq)]
pub struct Challenge {
    pub name: &'static str,
    pub stages: &'static [ChallengeStage],
    pub limits: Option<EfficiencyLimits>,
}

/// One `maelstrom test` command of a challenge. Challenge 6b has two stages, and all others have one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ChallengeStage {
    workload: WorkloadKind,
    nodes: usize,
    clients_per_node: usize,
    seconds: u64,
    /// Operations per second, if not Maelstrom's default.
    rate: Option<u32>,
    latency_ms: u64,
    total_availability: bool,
    consistency_model: Option<&'static str>,
    partitions: bool,
}

/// Exclusive upper bounds on the messages per operation and the latencies of a broadcast run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct EfficiencyLimits {
    pub msgs_per_op: f64,
    pub median_latency: Duration,
    pub max_latency: Duration,
}

impl EfficiencyLimits {
    pub const CHALLENGE_3D: EfficiencyLimits = EfficiencyLimits::new(30.0, 400, 600);
    pub const CHALLENGE_3E: EfficiencyLimits = EfficiencyLimits::new(20.0, 1_000, 2_000);

    const fn new(msgs_per_op: f64, median_ms: u64, max_ms: u64) -> EfficiencyLimits {
        EfficiencyLimits {
            msgs_per_op,
            median_latency: Duration::from_millis(median_ms),
            max_latency: Duration::from_millis(max_ms),
        }
    }
}

impl fmt::Display for EfficiencyLimits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [median, max] = [self.median_latency, self.max_latency].map(|limit| limit.as_millis());
        write!(
            f,
            "msgs/op < {:.2}, median < {median} ms, max < {max} ms",
            self.msgs_per_op
        )
    }
}

const EFFICIENT_BROADCAST: ChallengeStage = ChallengeStage {
    latency_ms: 100,
    ..ChallengeStage::new(WorkloadKind::Broadcast, 25, 100)
};
const LOG: ChallengeStage = ChallengeStage {
    clients_per_node: 2,
    ..ChallengeStage::new(WorkloadKind::Kafka, 2, 1000)
};
const TRANSACTIONS: ChallengeStage = ChallengeStage {
    workload: WorkloadKind::TxnRwRegister,
    consistency_model: Some("read-uncommitted"),
    ..LOG
};
const AVAILABLE_TRANSACTIONS: ChallengeStage = ChallengeStage {
    total_availability: true,
    partitions: true,
    ..TRANSACTIONS
};

impl Challenge {
    pub const ALL: &[Challenge] = &[
        Challenge::new(
            "1",
            &[ChallengeStage {
                seconds: 10,
                rate: None,
                ..ChallengeStage::new(WorkloadKind::Echo, 1, 0)
            }],
        ),
        Challenge::new(
            "2",
            &[ChallengeStage {
                seconds: 30,
                total_availability: true,
                partitions: true,
                ..ChallengeStage::new(WorkloadKind::UniqueIds, 3, 1000)
            }],
        ),
        Challenge::new("3a", &[ChallengeStage::new(WorkloadKind::Broadcast, 1, 10)]),
        Challenge::new("3b", &[ChallengeStage::new(WorkloadKind::Broadcast, 5, 10)]),
        Challenge::new(
            "3c",
            &[ChallengeStage {
                partitions: true,
                ..ChallengeStage::new(WorkloadKind::Broadcast, 5, 10)
            }],
        ),
        Challenge {
            name: "3d",
            stages: &[EFFICIENT_BROADCAST],
            limits: Some(EfficiencyLimits::CHALLENGE_3D),
        },
        Challenge {
            name: "3e",
            stages: &[EFFICIENT_BROADCAST],
            limits: Some(EfficiencyLimits::CHALLENGE_3E),
        },
        Challenge::new(
            "4",
            &[ChallengeStage {
                partitions: true,
                ..ChallengeStage::new(WorkloadKind::GCounter, 3, 100)
            }],
        ),
        Challenge::new("5a", &[ChallengeStage { nodes: 1, ..LOG }]),
        Challenge::new("5b", &[LOG]),
        Challenge::new("5c", &[LOG]),
        Challenge::new(
            "6a",
            &[ChallengeStage {
                nodes: 1,
                total_availability: true,
                ..TRANSACTIONS
            }],
        ),
        Challenge::new("6b", &[TRANSACTIONS, AVAILABLE_TRANSACTIONS]),
        Challenge::new(
            "6c",
            &[ChallengeStage {
                consistency_model: Some("read-committed"),
                ..AVAILABLE_TRANSACTIONS
            }],
        ),
    ];

    const fn new(name: &'static str, stages: &'static [ChallengeStage]) -> Challenge {
        Challenge {
            name,
            stages,
            limits: None,
        }
    }

    /// Looks up a challenge, ignoring case. The error lists all challenges.
    pub fn from_name(name: &str) -> Result<&'static Challenge, UsageError> {
        Challenge::find(name).ok_or_else(|| {
            let list = Challenge::list();
            UsageError::new(format!(
                "there is no challenge {name:?}; choose one of these:\n{}",
                list.trim_end()
            ))
        })
    }

    /// Like [`Challenge::from_name`], for a name that need not be that of a challenge.
    pub fn find(name: &str) -> Option<&'static Challenge> {
        Challenge::ALL
            .iter()
            .find(|challenge| challenge.name.eq_ignore_ascii_case(name))
    }

    /// Looks up a list of challenges, such as `3b,3c`, and drops duplicates.
    pub fn from_names(names: &str) -> Result<Vec<&'static Challenge>, UsageError> {
        let mut challenges = Vec::new();
        for name in names.split(',') {
            let challenge = Challenge::from_name(name.trim())?;
            if !challenges.contains(&challenge) {
                challenges.push(challenge);
            }
        }
        Ok(challenges)
    }

    /// Returns one line per stage: the name of its challenge, and its flags.
    pub fn list() -> String {
        let lines = |challenge: &'static Challenge| {
            challenge
                .stages
                .iter()
                .map(|stage| format!("{:3} {}\n", challenge.name, stage.flags()))
        };
        Challenge::ALL.iter().flat_map(lines).collect()
    }

    /// Returns whether the challenge's text demands that a node survives partitions, although no stage has them.
    pub fn demands_partitions(&self) -> bool {
        self.limits.is_some()
    }

    /// Returns the hardest stage, which sweeps and searches use.
    pub fn last_stage(&self) -> &'static ChallengeStage {
        self.stages.last().expect("every challenge has a stage")
    }
}

impl ChallengeStage {
    const fn new(workload: WorkloadKind, nodes: usize, rate: u32) -> ChallengeStage {
        ChallengeStage {
            workload,
            nodes,
            clients_per_node: 1,
            seconds: 20,
            rate: Some(rate),
            latency_ms: 0,
            total_availability: false,
            consistency_model: None,
            partitions: false,
        }
    }

    pub fn settings(&self) -> Settings {
        let defaults = maelstrom_defaults();
        let faults = if self.partitions {
            Faults::partition()
        } else {
            Faults::NONE
        };
        Settings {
            workload: self.workload,
            node_count: self.nodes,
            concurrency: Concurrency::PerNode(self.clients_per_node),
            time_limit: Duration::from_secs(self.seconds),
            rate: self.rate.map_or(defaults.rate, f64::from),
            latency: Latency {
                mean: Duration::from_millis(self.latency_ms),
                ..defaults.latency
            },
            availability: self.total_availability.then_some(Availability::Total),
            consistency_models: (self.consistency_model)
                .map_or_else(ConsistencyModels::default, |name| {
                    name.parse().expect("a known model")
                }),
            nemesis: Nemesis {
                faults,
                ..defaults.nemesis
            },
            ..defaults
        }
    }

    /// Returns the names and values of the settings that the challenge's web page states explicitly.
    pub fn explicit_settings(&self) -> Vec<(&'static str, String)> {
        let all = [
            ("workload", Some(self.workload.to_string())),
            ("node_count", Some(self.nodes.to_string())),
            (
                "concurrency",
                (self.clients_per_node > 1).then(|| format!("{}n", self.clients_per_node)),
            ),
            ("time_limit", Some(self.seconds.to_string())),
            ("rate", self.rate.map(|rate| rate.to_string())),
            (
                "latency",
                (self.latency_ms > 0).then(|| self.latency_ms.to_string()),
            ),
            (
                "availability",
                self.total_availability.then(|| "total".to_owned()),
            ),
            (
                "consistency_models",
                self.consistency_model.map(str::to_owned),
            ),
            ("nemesis", self.partitions.then(|| "partition".to_owned())),
        ];
        all.into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    }

    /// Returns the flags of `maelstrom test` for this stage.
    pub fn flags(&self) -> String {
        let flag = |(name, value): (&str, String)| match name {
            "workload" => format!("-w {value}"),
            _ => format!("--{} {value}", name.replace('_', "-")),
        };
        self.explicit_settings()
            .into_iter()
            .map(flag)
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Iterates over the settings in which a run differs from this stage. A different time limit does not count.
    pub fn differences(
        &self,
        settings: &Settings,
    ) -> impl Iterator<Item = &'static SettingDef> + use<> {
        let official = self.settings();
        let actual = Settings {
            time_limit: official.time_limit,
            ..settings.clone()
        };
        SettingDef::ALL
            .iter()
            .filter(move |setting| (setting.get)(&official) != (setting.get)(&actual))
    }

    /// Returns the flags of this stage that a run overrode.
    pub fn deviations(&self, settings: &Settings, max_operations: Option<u64>) -> String {
        let official = self.settings();
        let flag =
            |setting: &SettingDef| format!("--{} {}", setting.flag(), setting.text_of(&official));
        let mut flags: Vec<String> = self.differences(settings).map(flag).collect();
        flags.extend(max_operations.map(|_| "no --max-operations".to_owned()));
        flags.join(" ")
    }
}

/// Returns the default settings of `maelstrom test`. Only the workload differs: Maelstrom's default is
/// `lin-kv`.
pub fn maelstrom_defaults() -> Settings {
    crate::options::maelstrom::default_settings()
}

/// Returns the error for a command line with neither a challenge nor a workload.
pub fn nothing_to_test() -> UsageError {
    let workloads = WorkloadKind::ALL
        .iter()
        .map(|workload| workload.name())
        .collect::<Vec<_>>()
        .join(", ");
    UsageError::new(format!(
        "say what to test: a challenge, such as --challenge 3b, or a workload: -w {workloads}"
    ))
}

/// Returns the settings that a search of `workload` starts from: the faults and the consistency models of its
/// challenges.
pub fn workload_settings(workload: WorkloadKind) -> Settings {
    let similar = match workload {
        WorkloadKind::GSet => WorkloadKind::Broadcast,
        WorkloadKind::PnCounter => WorkloadKind::GCounter,
        workload => workload,
    };
    let mut settings = maelstrom_defaults();
    let stages = Challenge::ALL
        .iter()
        .flat_map(|challenge| challenge.stages)
        .map(|stage| stage.settings());
    for stage in stages.filter(|stage| stage.workload == similar) {
        settings.nemesis.faults = Faults::of(
            settings
                .nemesis
                .faults
                .kinds()
                .chain(stage.nemesis.faults.kinds()),
        );
        settings.consistency_models = stage.consistency_models;
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_ignore_case_and_an_unknown_name_lists_all() {
        assert_eq!(Challenge::from_name("5B").expect("a challenge").name, "5b");
        assert!(
            Challenge::from_name("9")
                .unwrap_err()
                .to_string()
                .contains("g-counter")
        );
    }

    #[test]
    fn overridden_flags_are_deviations_except_the_time_limit() {
        let stage = Challenge::from_name("3c")
            .expect("a challenge")
            .last_stage();
        let deviations = |changes: &[(&str, &str)], max_operations| {
            let mut settings = stage.settings();
            for (name, text) in changes {
                let setting = SettingDef::named(name).unwrap();
                setting
                    .apply(&mut settings, &setting.parse_list(text).unwrap()[0])
                    .unwrap();
            }
            stage.deviations(&settings, max_operations)
        };
        assert_eq!(deviations(&[("time_limit", "2")], None), "");
        assert_eq!(deviations(&[], Some(20)), "no --max-operations");
        assert_eq!(
            deviations(&[("nemesis", "none"), ("rate", "1")], None),
            "--rate 10 --nemesis partition"
        );
        assert_eq!(deviations(&[("recovery", "1s")], None), "--recovery 10s");
    }
}
