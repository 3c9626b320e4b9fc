//! Trials: how a search draws the settings of a run, and how it simplifies them.

use std::time::Duration;

use bench_evidence::config::{CrashPoint, ensure_valid_settings};
use bench_evidence::options::setting_table::SettingDef;
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use bench_harness::settings::{
    Concurrency, Fault, Faults, Latency, LatencyDistribution, MessageFaults, Nemesis, Noise,
    Settings, Topology, WorkloadKind, node_names,
};

use super::{FailedTrial, Search};

/// The maximum number of nodes, unless the user sets the count. Larger clusters are slower to run, and rarely
/// reveal more bugs.
const MAX_NODES: usize = 5;

/// The maximum number of clients per node.
const MAX_CLIENTS_PER_NODE: usize = 10;

/// The approximate maximum number of operations in a trial. The echo and unique-ids workloads are cheap to
/// run, and get ten times as many.
const MAX_OPERATIONS: u64 = 1_000;

/// A run that `bench-cli test` can repeat.
#[derive(Clone, Debug, PartialEq)]
pub struct Trial {
    /// Network, workload and faults.
    pub settings: Settings,
    /// The maximum number of client operations, excluding the final ones after recovery.
    pub(crate) operations: Option<u64>,
    /// The point at which to kill a node, if any.
    pub(crate) output_kill: Option<CrashPoint>,
    pub(crate) seed: u64,
}

impl Search {
    /// Draws the trial with index `number`. The first trials are the mildest.
    pub(crate) fn draw(&self, number: u64) -> Trial {
        /// The number of trials at each intensity level at the start of a search, while the level rises.
        const TRIALS_PER_LEVEL: u64 = 8;
        /// The number of intensity levels. Level 0 is the mildest.
        const LEVELS: u64 = 4;
        let seed = self.seed.wrapping_add(number);
        let mut rng = RngStream::new(seed, StreamPurpose::Soak);
        let level = if number < LEVELS * TRIALS_PER_LEVEL {
            number / TRIALS_PER_LEVEL
        } else {
            1 + number % (LEVELS - 1)
        };
        let level = level as usize;
        let has_faults = level > 0 && self.allows_faults() && rng.chance(0.75);
        let chosen = pick(&mut rng, level, &[2, 3, 1, MAX_NODES]);
        let node_count = if self.has_all_nodes {
            MAX_NODES
        } else {
            chosen
        }
        .min(self.settings.node_count);
        // Choose the run's length. Going below a second would save little time, since starting the nodes
        // costs more than a few hundred requests. Runs with faults must be longer, because clients wait up to
        // 5 s for a reply before they try again.
        let seconds = if has_faults { [10, 20, 5] } else { [1, 5, 2] };
        let seconds = pick(&mut rng, level, &seconds);
        // These workloads have short replies and little other traffic, so they can afford a higher rate.
        let is_cheap = matches!(
            self.settings.workload,
            WorkloadKind::Echo | WorkloadKind::UniqueIds
        );
        let factor = if is_cheap { 10.0 } else { 1.0 };
        let rate = pick::<f64>(&mut rng, level, &[20.0, 100.0, 300.0, 1_000.0])
            .min((MAX_OPERATIONS / seconds) as f64);
        let latency = Latency {
            // Include high latencies, to trigger the one-second retransmission timeout that many nodes use.
            mean: pick(
                &mut rng,
                level + 1,
                &[0, 10, 100, 300].map(Duration::from_millis),
            ),
            // Include random distributions, since messages are only reordered if their latencies vary.
            distribution: pick(&mut rng, 2 * level, LatencyDistribution::ALL),
        };
        // Limit the clients, so that a node that handles requests sequentially can still answer in time.
        let max = 600 / latency.mean.as_millis().max(1) as usize / node_count;
        let mut settings = Settings {
            node_count,
            concurrency: Concurrency::PerNode(pick(&mut rng, level, &[1, 2, 3, 5]).min(max.max(1))),
            rate: factor * rate,
            time_limit: Duration::from_secs(seconds),
            latency,
            topology: pick(
                &mut rng,
                level,
                &[Topology::Grid, Topology::Total, Topology::Line],
            ),
            noise: pick(&mut rng, level, Noise::ALL),
            nemesis: Nemesis::default(),
            message_faults: MessageFaults::default(),
            ..self.settings.clone()
        };
        if has_keys(&settings) {
            settings.key_count = pick(&mut rng, level + 1, &[10, 2, 1]);
        }
        self.apply_fixed(&mut settings);
        let mut trial = Trial {
            settings,
            operations: None,
            output_kill: None,
            seed,
        };
        if has_faults {
            self.add_faults(&mut trial, &mut rng, level);
        }
        self.normalise(trial)
    }

    pub(super) fn allows_faults(&self) -> bool {
        !self.settings.nemesis.faults.is_empty() || self.settings.message_faults.any()
    }

    /// Injects faults that the node must tolerate: up to `level` nemesis faults, and possibly message faults.
    fn add_faults(&self, trial: &mut Trial, rng: &mut RngStream, level: usize) {
        let allowed: Vec<Fault> = self.settings.nemesis.faults.kinds().collect();
        let MessageFaults { loss, duplication } = self.settings.message_faults;
        let settings = &mut trial.settings;
        settings.nemesis.faults = self
            .settings
            .nemesis
            .faults
            .only((0..level).filter_map(|_| allowed.get(rng.index(allowed.len())).copied()));
        settings.message_faults = MessageFaults {
            loss: if rng.chance(0.5) { loss } else { 0.0 },
            duplication: if rng.chance(0.5) { duplication } else { 0.0 },
        };
        settings.nemesis.interval = pick(
            rng,
            level,
            &[10_000, 3_000, 1_000, 300].map(Duration::from_millis),
        );
        let faults = settings.nemesis.faults;
        if faults.contains(Fault::Kill) && !faults.has_power_loss() && rng.chance(0.6) {
            settings.nemesis.faults = settings.nemesis.faults.without(Fault::Kill);
            // Pick a crash point below a bound that is itself random, which makes early crash points more
            // likely.
            let operations =
                settings.rate * settings.time_limit.as_secs_f64() / settings.node_count as f64;
            let max = 1 + rng.below(3 * operations as u64);
            let node = node_names(settings.node_count).swap_remove(rng.index(settings.node_count));
            trial.output_kill = Some(CrashPoint {
                node,
                outputs: rng.below(max),
            });
        }
    }

    /// Copies the settings named in `self.fixed` into `settings`.
    fn apply_fixed(&self, settings: &mut Settings) {
        for setting in SettingDef::ALL
            .iter()
            .filter(|setting| self.fixed.contains(setting.name))
        {
            let value = (setting.get)(&self.settings);
            setting
                .apply(settings, &value)
                .expect("a value that was valid before");
        }
    }

    /// Applies the fixed settings to a trial, and adjusts the settings that depend on others.
    pub(super) fn normalise(&self, mut trial: Trial) -> Trial {
        let settings = &mut trial.settings;
        self.apply_fixed(settings);
        *settings = without_idle_distribution(settings);
        // Availability cannot be demanded while nodes are killed or paused, or messages are faulty.
        let is_away = settings.nemesis.faults.contains(Fault::Kill)
            || settings.nemesis.faults.contains(Fault::Pause);
        if (is_away || trial.output_kill.is_some() || settings.message_faults.any())
            && !self.fixed.contains("availability")
        {
            settings.availability = None;
        }
        // Add clients until there are as many as the workload requires.
        while let Concurrency::PerNode(clients @ ..MAX_CLIENTS_PER_NODE) = settings.concurrency
            && ensure_valid_settings(settings).is_err()
        {
            settings.concurrency = Concurrency::PerNode(clients + 1);
        }
        trial
    }

    /// Returns variants of a failed trial that are simpler in one respect, the largest steps first.
    pub(super) fn shrink_candidates(
        &self,
        FailedTrial { trial, failure }: &FailedTrial,
    ) -> Vec<Trial> {
        let mut trials: Vec<Trial> = Vec::new();
        // First try stopping the same run earlier, since that is the most likely to reproduce the failure.
        let now = trial.operations.unwrap_or(failure.operations as u64);
        for operations in [now / 4, now / 2, now * 3 / 4, now.saturating_sub(1)] {
            let simpler = Trial {
                operations: Some(operations),
                ..trial.clone()
            };
            if operations < now && !trials.contains(&simpler) {
                trials.push(simpler);
            }
        }
        let mut with = |change: &dyn Fn(&mut Settings)| {
            let mut simpler = trial.clone();
            change(&mut simpler.settings);
            let simpler = self.normalise(simpler);
            if simpler != *trial && simpler.is_valid() && !trials.contains(&simpler) {
                trials.push(simpler);
            }
        };
        for &fault in Fault::ALL {
            with(&|settings| settings.nemesis.faults = settings.nemesis.faults.without(fault));
        }
        with(&|settings| settings.nemesis.faults = Faults::of(settings.nemesis.faults.kinds()));
        with(&|settings| settings.message_faults.loss = 0.0);
        with(&|settings| settings.message_faults.duplication = 0.0);
        with(&|settings| settings.time_limit = Duration::from_secs(1));
        // A node that needs the full cluster may crash in a smaller one for an unrelated reason.
        if !self.has_all_nodes || !failure.is_crash() {
            with(&|settings| settings.node_count = 1);
            with(&|settings| settings.node_count = settings.node_count.min(2));
            with(&|settings| settings.node_count = (settings.node_count - 1).max(1));
        }
        // Try the default interval between faults. It is long, so the run often has just one long fault.
        with(&|settings| settings.nemesis.interval = Nemesis::default().interval);
        with(&|settings| settings.concurrency = Concurrency::PerNode(1));
        with(&|settings| {
            if let Concurrency::PerNode(clients) = settings.concurrency {
                settings.concurrency = Concurrency::PerNode((clients - 1).max(1));
            }
        });
        with(&|settings| settings.noise = Noise::Idle);
        with(&|settings| settings.topology = Topology::Grid);
        with(&|settings| settings.latency.distribution = LatencyDistribution::Constant);
        with(&|settings| settings.latency.mean = Duration::ZERO);
        if has_keys(&trial.settings) {
            with(&|settings| settings.key_count = 1);
            with(&|settings| settings.max_txn_length = settings.max_txn_length.div_ceil(2));
        }
        if trial.output_kill.is_some() {
            trials.insert(
                0,
                self.normalise(Trial {
                    output_kill: None,
                    ..trial.clone()
                }),
            );
        }
        trials
    }
}

impl Trial {
    pub(super) fn is_valid(&self) -> bool {
        let exists = |kill: &CrashPoint| node_names(self.settings.node_count).contains(&kill.node);
        ensure_valid_settings(&self.settings).is_ok()
            && self.output_kill.as_ref().is_none_or(exists)
    }

    /// Returns `count` copies of the trial with consecutive seeds, starting with the trial itself.
    pub(super) fn variants(self, count: u64) -> impl Iterator<Item = Trial> {
        (0..count).map(move |number| {
            let seed = self.seed.wrapping_add(number);
            let mut rng = RngStream::new(seed, StreamPurpose::Soak);
            // In a smaller run, the critical moment comes after fewer outputs, so try earlier crash points.
            let output_kill = self.output_kill.clone().map(|kill| match number {
                0 => kill,
                _ => CrashPoint {
                    outputs: rng.below(kill.outputs + 1),
                    ..kill
                },
            });
            Trial {
                output_kill,
                seed,
                ..self.clone()
            }
        })
    }
}

/// Makes a latency of 0 constant, so that a plan names no distribution that has no effect.
pub(super) fn without_idle_distribution(settings: &Settings) -> Settings {
    let mut settings = settings.clone();
    if settings.latency.mean.is_zero() {
        settings.latency.distribution = LatencyDistribution::Constant;
    }
    settings
}

/// Returns whether the `key_count` setting applies to this workload.
pub(super) fn has_keys(settings: &Settings) -> bool {
    SettingDef::named("key_count").is_some_and(|setting| setting.scope.includes(settings))
}

pub(super) fn choose<T: Copy>(rng: &mut RngStream, choices: &[T]) -> T {
    choices[rng.index(choices.len())]
}

/// Picks one of the first `level + 1` choices at random. `choices` is ordered from mild to harsh.
fn pick<T: Copy>(rng: &mut RngStream, level: usize, choices: &[T]) -> T {
    choices[rng.index(choices.len().min(level + 1))]
}

/// Picks a choice with a probability in proportion to its weight. Returns `None` if all weights are 0.
pub(super) fn choose_weighted<T>(
    rng: &mut RngStream,
    choices: impl IntoIterator<Item = (T, u64)>,
) -> Option<T> {
    let choices: Vec<(T, u64)> = choices.into_iter().collect();
    let mut rest = rng.below(choices.iter().map(|(_, weight)| weight).sum::<u64>().max(1));
    choices.into_iter().find_map(|(choice, weight)| {
        let is_chosen = rest < weight;
        rest = rest.saturating_sub(weight);
        is_chosen.then_some(choice)
    })
}

#[cfg(test)]
pub(super) mod tests {
    use bench_evidence::judge::Cause;
    use bench_evidence::options::node::NodeCommand;

    use super::*;
    use crate::search::failure::TrialFailure;

    pub(in crate::search) fn search(workload: WorkloadKind, faults: &[Fault]) -> Search {
        let nemesis = Nemesis {
            faults: Faults::of(faults.iter().copied()),
            ..Nemesis::default()
        };
        Search {
            jobs: std::num::NonZeroUsize::MIN,
            node: NodeCommand {
                bin: "node".into(),
                ..NodeCommand::default()
            },
            settings: Settings {
                workload,
                nemesis,
                ..Settings::default()
            },
            fixed: ["recovery"].into(),
            has_all_nodes: false,
            seed: 0,
            runs: None,
            time: None,
        }
    }

    #[test]
    fn mild_trials_come_first_and_only_allowed_faults_are_injected() {
        let faultless = search(WorkloadKind::Kafka, &[]);
        let kills = search(WorkloadKind::LinKv, &[Fault::Kill]);
        for number in 0..500 {
            let trial = faultless.draw(number);
            assert!(
                trial.settings.nemesis.faults.is_empty() && trial.output_kill.is_none(),
                "{trial:?}"
            );
            let trial = kills.draw(number);
            assert!(
                trial.is_valid() && !trial.settings.message_faults.any(),
                "{trial:?}"
            );
            let has_faults =
                !trial.settings.nemesis.faults.is_empty() || trial.output_kill.is_some();
            assert!(number >= 8 || !has_faults, "{trial:?}");
        }
        let killed_at_outputs = (0..500)
            .filter(|number| kills.draw(*number).output_kill.is_some())
            .count();
        assert!(
            (100..400).contains(&killed_at_outputs),
            "{killed_at_outputs}"
        );
    }

    #[test]
    fn a_cluster_that_is_always_whole_stays_so_for_crashes() {
        let search = Search {
            has_all_nodes: true,
            ..search(WorkloadKind::Broadcast, &[])
        };
        let nodes = |kind| {
            let trial = search.draw(0);
            assert_eq!(trial.settings.node_count, MAX_NODES);
            let failing = FailedTrial {
                trial,
                failure: TrialFailure {
                    operations: 9,
                    ..TrialFailure::new(vec![kind])
                },
            };
            search
                .shrink_candidates(&failing)
                .iter()
                .map(|trial| trial.settings.node_count)
                .min()
        };
        assert_eq!(
            [Cause::Crash, Cause::Availability].map(nodes),
            [Some(MAX_NODES), Some(1)]
        );
    }

    #[test]
    fn each_trial_becomes_the_smallest_in_few_steps() {
        let search = search(WorkloadKind::TxnListAppend, Fault::ALL);
        for number in 0..200 {
            let failure = TrialFailure {
                operations: 1_000,
                faults: 1,
                ..TrialFailure::new(vec![Cause::Availability])
            };
            let mut failing = FailedTrial {
                trial: search.draw(number),
                failure,
            };
            let mut steps = 0;
            while let Some(trial) = search.shrink_candidates(&failing).into_iter().next() {
                failing.trial = trial;
                steps += 1;
            }
            let Trial {
                settings,
                operations,
                output_kill,
                ..
            } = failing.trial;
            assert_eq!(
                (settings.node_count, operations, output_kill),
                (1, Some(0), None)
            );
            assert!(settings.nemesis.faults.is_empty() && steps < 40, "{steps}");
        }
    }
}
