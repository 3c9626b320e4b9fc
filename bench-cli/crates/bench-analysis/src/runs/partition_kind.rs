//! The two runs with partitions that stand for challenge 3c, on which 3d and 3e build.

use std::time::Duration;

use bench_data::spec::RunSpec;
use bench_harness::settings::{Faults, Nemesis, WorkloadKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionKind {
    /// Random partitions, which heal while values flow.
    Short,
    /// A node is cut off from the first operation through the last.
    Long,
}

impl PartitionKind {
    pub(crate) const ALL: [PartitionKind; 2] = [PartitionKind::Short, PartitionKind::Long];

    /// Tells the kind of a run that [`PartitionKind::apply`] has returned.
    pub(crate) fn of(run: &RunSpec) -> PartitionKind {
        if run.settings.nemesis.interval == run.settings.time_limit {
            PartitionKind::Long
        } else {
            PartitionKind::Short
        }
    }

    /// Returns the run that tries the configuration of `run` with this kind of partitions, unless it has faults already.
    pub fn apply(self, run: &RunSpec) -> Option<RunSpec> {
        let mut settings = run.settings.clone();
        let applies = settings.nemesis.faults.is_empty()
            && settings.workload == WorkloadKind::Broadcast
            && settings.node_count > 1;
        settings.nemesis.faults = Faults::partition();
        match self {
            // At the default interval, a run may end before its first partition heals.
            PartitionKind::Short => {
                settings.nemesis.interval =
                    Duration::from_millis(settings.time_limit.as_millis().div_ceil(5) as u64);
            }
            // Maelstrom's partitions last up to twice their default interval.
            PartitionKind::Long => {
                settings.time_limit = settings.time_limit.min(2 * Nemesis::default().interval);
                settings.nemesis.interval = settings.time_limit;
            }
        }
        applies.then(|| RunSpec {
            settings,
            repetition: 1,
            seed: None,
            ..run.clone()
        })
    }

    /// Returns whether `partitioned` tries the series of `run`, at any timeout.
    pub(crate) fn tries_series(partitioned: &RunSpec, run: &RunSpec) -> bool {
        PartitionKind::of(partitioned)
            .apply(run)
            .is_some_and(|run| partitioned.differs_only_in_timeout(&run))
    }

    /// Names the faults of `run`, after the word "with".
    pub fn describe(run: &RunSpec) -> String {
        match PartitionKind::of(run) {
            PartitionKind::Short => "network partitions".to_owned(),
            PartitionKind::Long => format!(
                "one node cut off for {} s",
                run.settings.time_limit.as_secs_f64()
            ),
        }
    }
}
