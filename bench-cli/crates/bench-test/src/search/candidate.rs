//! One run of a search, and what drew it.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use bench_evidence::challenge::{Challenge, ChallengeStage, maelstrom_defaults};
use bench_harness::schedule::Plan;
use bench_harness::settings::Settings;

use super::Trial;
use super::aimed::Probes;
use super::strategy::Strategy;

/// One run of a search.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) trial: Trial,
    pub(super) plan: Option<Arc<Plan>>,
    /// Whether the run is long and mild enough to be judged as `bench-cli test` would judge it. Other runs
    /// are checked only for incorrect behaviour, such as anomalies and crashes.
    pub(super) is_full_test: bool,
    pub(super) challenge: Option<(&'static Challenge, &'static ChallengeStage)>,
    /// The requests to add for a second run, if this one passes.
    pub(super) probes: Option<Probes>,
    /// Whether this is such a second run.
    pub(super) is_follow_up: bool,
    pub(super) strategy: Strategy,
    /// The names of the tactics that drew the run.
    pub(super) tactics: Vec<&'static str>,
}

impl Candidate {
    /// Returns a hash of all that decides the run.
    pub(super) fn fingerprint(&self) -> u64 {
        BuildHasherDefault::<DefaultHasher>::default()
            .hash_one(format!("{:?} {:?}", self.trial, self.plan))
    }

    pub(super) fn seeded(trial: Trial) -> Candidate {
        Candidate {
            trial,
            plan: None,
            is_full_test: false,
            challenge: None,
            probes: None,
            is_follow_up: false,
            strategy: Strategy::Random,
            tactics: Vec::new(),
        }
    }

    /// Resets the settings that a plan replaces, so that its file has no flag without effect.
    pub(super) fn planned(trial: Trial, plan: Plan) -> Candidate {
        let Settings {
            rate,
            time_limit,
            key_count,
            max_txn_length,
            max_writes_per_key,
            nemesis,
            ..
        } = maelstrom_defaults();
        let settings = Settings {
            rate,
            time_limit,
            key_count,
            max_txn_length,
            max_writes_per_key,
            nemesis,
            ..trial.settings
        };
        let trial = Trial {
            settings,
            operations: None,
            output_kill: None,
            ..trial
        };
        Candidate {
            plan: Some(Arc::new(plan)),
            ..Candidate::seeded(trial)
        }
    }
}
