//! Generates random soak cases, shrinks them, and formats the command that reproduces them.

use std::time::Duration;

use bench_evidence::options::command_line::CommandLine;
use bench_evidence::options::usage::setting_flags;
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use bench_harness::run::SetupError;
use bench_harness::settings::{
    Concurrency, Fault, Faults, Latency, LatencyDistribution, MessageFaults, Nemesis, Noise,
    Settings, Topology,
};
use node::StrategyKind;

use crate::engine::in_process::{InProcessRun, SimulatedRun, Storage};

/// Everything needed to reproduce one simulated run of the bundled node.
#[derive(Clone, Debug, PartialEq)]
pub struct Case {
    /// Network, workload and faults.
    pub settings: Settings,
    /// Strategy and batch timeout of every node.
    pub config: node::Config,
    /// Where nodes keep their values, which determines what survives a kill.
    pub storage: Storage,
    pub seed: u64,
    /// The maximum number of messages between nodes; `None` to derive it from the strategy and settings.
    pub budget: Option<u64>,
}

impl Case {
    /// Generates a random case that uses one of `strategies`. `number` is the seed.
    pub fn draw(number: u64, strategies: &[StrategyKind]) -> Case {
        let mut rng = RngStream::new(number, StreamPurpose::Soak);
        let strategy = strategies[rng.index(strategies.len())];
        let batch_timeout =
            Duration::from_millis(one_of(&mut rng, &[0, 1, 10, 50, 100, 200, 450, 1_000]));
        let most = one_of(&mut rng, &[3, 10, 50]);
        let node_count = 1 + rng.index(most);
        let mut settings = Settings {
            node_count,
            concurrency: Concurrency::Clients(1 + rng.index(2 * node_count)),
            rate: one_of(&mut rng, &[1.0, 10.0, 100.0, 500.0]),
            time_limit: Duration::from_secs(one_of(&mut rng, &[1, 3, 10])),
            latency: Latency {
                mean: Duration::from_millis(one_of(&mut rng, &[0, 1, 10, 100, 200])),
                distribution: one_of(&mut rng, LatencyDistribution::ALL),
            },
            topology: one_of(&mut rng, Topology::ALL),
            nemesis: Nemesis {
                faults: one_of(&mut rng, &[Faults::NONE, Faults::partition()]),
                interval: Duration::from_millis(one_of(&mut rng, &[300, 1_000, 3_000])),
            },
            message_faults: MessageFaults {
                loss: one_of(&mut rng, &[0.0, 0.0, 0.02, 0.2]),
                duplication: one_of(&mut rng, &[0.0, 0.0, 0.1]),
            },
            ..Settings::default()
        };
        let mut process_faults = Vec::new();
        for fault in [Fault::Kill, Fault::Pause] {
            if rng.chance(0.4) {
                process_faults.push(fault);
            }
        }
        settings.nemesis.faults = Faults::of(settings.nemesis.faults.kinds().chain(process_faults));
        settings.noise = one_of(&mut rng, Noise::ALL);
        let config = node::Config {
            strategy,
            batch_timeout,
        };
        Case {
            settings,
            config,
            storage: Storage::Log,
            seed: number,
            budget: None,
        }
    }

    /// Executes the run. If `with_journal` is set, also records every message.
    ///
    /// # Errors
    /// If a node does not answer during set-up.
    pub fn simulate(&self, with_journal: bool) -> Result<SimulatedRun, SetupError> {
        let simulation = self.simulation();
        let mut simulation = if with_journal {
            simulation.with_journal()
        } else {
            simulation
        };
        simulation.run_to_end()?;
        Ok(simulation.finish(&self.settings))
    }

    /// Sets up the simulation without starting it.
    pub(super) fn simulation(&self) -> InProcessRun {
        InProcessRun::new(&self.settings, self.config, self.seed).with_storage(self.storage)
    }

    /// Returns variants of this case with one setting simplified, biggest simplification first.
    pub(super) fn shrink_candidates(&self) -> Vec<Case> {
        let mut cases = Vec::new();
        for &fault in Fault::ALL {
            cases.push(self.changed(|case| {
                case.settings.nemesis.faults = case.settings.nemesis.faults.without(fault)
            }));
        }
        cases.extend([
            self.changed(|case| case.settings.message_faults.loss = 0.0),
            self.changed(|case| case.settings.message_faults.duplication = 0.0),
            self.changed(|case| case.settings.noise = Noise::Idle),
            self.changed(|case| case.settings.latency.distribution = LatencyDistribution::Constant),
            self.changed(|case| case.settings.node_count = case.settings.node_count.div_ceil(2)),
            // Remove one node, but keep at least two: a single node sends no messages.
            self.changed(|case| {
                case.settings.node_count -= usize::from(case.settings.node_count > 2)
            }),
            self.changed(|case| case.settings.concurrency = Concurrency::PerNode(1)),
            self.changed(|case| case.settings.time_limit = Duration::from_secs(1)),
            self.changed(|case| {
                case.settings.rate = 1.0_f64.max((case.settings.rate / 2.0).floor())
            }),
            self.changed(|case| case.settings.topology = Topology::Grid),
        ]);
        cases.retain(|case| case != self);
        cases
    }

    fn changed(&self, change: impl FnOnce(&mut Case)) -> Case {
        let mut case = self.clone();
        change(&mut case);
        case
    }

    /// Returns the command that reruns and checks this case.
    pub fn command(&self) -> CommandLine {
        let command = CommandLine::new("simulate")
            .with_switch("--check")
            .with("--strategy", self.config.strategy.name())
            .with(
                "--batch-timeout",
                format!("{}ms", self.config.batch_timeout.as_millis()),
            )
            .with("--seed", self.seed)
            .with_flags(setting_flags(&self.settings));
        if self.storage == Storage::Memory {
            return command.with_switch("--no-log");
        }
        command
    }
}

fn one_of<T: Copy>(rng: &mut RngStream, choices: &[T]) -> T {
    choices[rng.index(choices.len())]
}
