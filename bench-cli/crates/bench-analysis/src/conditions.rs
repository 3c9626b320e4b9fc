//! Decides from the settings of runs which models, limits and published results apply to them.

use bench_data::model::Cluster;
use bench_data::record::RunRecord;
use bench_data::spec::run::are_known;
use bench_harness::settings::{LatencyDistribution, Settings};

/// A classification of a run's settings, strictest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conditions {
    /// The settings of challenges 3d and 3e. Their limits and published results apply, as do the models.
    Challenge,
    /// The settings that the models assume: broadcasts, constant latency, no faults, and one client per node.
    Regular,
    /// Any other settings. Such runs are comparable only with runs that have the same settings.
    Other,
}

impl Conditions {
    /// Classifies the settings of one run.
    pub fn of(settings: &Settings) -> Conditions {
        let is_regular = are_known(settings)
            && settings.workload.has_stable_latencies()
            && settings.latency.distribution == LatencyDistribution::Constant
            && settings.nemesis.faults.is_empty()
            && !settings.message_faults.any()
            && settings.client_count() == settings.node_count;
        if !is_regular {
            return Conditions::Other;
        }
        let default = Settings::default();
        let is_challenge = cluster(settings) == Cluster::CHALLENGE
            && settings.time_limit == default.time_limit
            && settings.recovery == default.recovery;
        if is_challenge {
            Conditions::Challenge
        } else {
            Conditions::Regular
        }
    }

    /// Returns the strictest conditions that all runs satisfy, or `Other` if there are no runs.
    pub(crate) fn of_all<'a>(records: impl IntoIterator<Item = &'a RunRecord>) -> Conditions {
        let conditions = records
            .into_iter()
            .map(|record| Conditions::of(record.settings()));
        conditions.max().unwrap_or(Conditions::Other)
    }

    /// Returns whether the models in [`bench_data::model`] apply.
    pub(crate) fn are_regular(self) -> bool {
        self <= Conditions::Regular
    }
}

/// Extracts the settings that the models depend on.
pub(crate) fn cluster(settings: &Settings) -> Cluster {
    Cluster {
        node_count: settings.node_count,
        rate: settings.rate,
        latency: settings.latency.mean,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, with_loss};
    use bench_harness::settings::{Concurrency, Faults, WorkloadKind};

    use super::*;

    fn with(change: impl FnOnce(&mut Settings)) -> Conditions {
        let mut settings = Settings::default();
        change(&mut settings);
        Conditions::of(&settings)
    }

    #[test]
    fn only_the_challenge_is_the_challenge_and_models_want_regular_runs() {
        assert_eq!(with(|_| ()), Conditions::Challenge);
        assert_eq!(
            with(|settings| settings.concurrency = Concurrency::Clients(25)),
            Conditions::Challenge
        );
        for regular in [
            with(|settings| settings.node_count = 5),
            with(|settings| settings.rate = 50.0),
            with(|settings| settings.latency.mean = Duration::from_millis(10)),
            with(|settings| settings.time_limit = Duration::from_secs(5)),
        ] {
            assert_eq!(regular, Conditions::Regular);
        }
        for other in [
            with(|settings| settings.workload = WorkloadKind::PnCounter),
            with(|settings| settings.latency.distribution = LatencyDistribution::Uniform),
            with(|settings| settings.nemesis.faults = Faults::partition()),
            with(|settings| settings.message_faults.loss = 0.1),
            with(|settings| settings.message_faults.duplication = 0.1),
            with(|settings| settings.concurrency = Concurrency::PerNode(2)),
            with(|settings| settings.concurrency = Concurrency::Clients(10)),
        ] {
            assert_eq!(other, Conditions::Other);
        }
    }

    #[test]
    fn one_run_of_another_kind_is_enough() {
        let records = [example(100, 1), with_loss(100)];
        assert_eq!(Conditions::of_all(&records[..1]), Conditions::Challenge);
        assert_eq!(Conditions::of_all(&records), Conditions::Other);
        assert_eq!(Conditions::of_all([]), Conditions::Other);
    }
}
