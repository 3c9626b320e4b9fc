//! One run of a sweep: a value for each parameter, a repetition and a seed.

use std::time::Duration;

use bench_evidence::options::batcher::WITH_A_BATCHER;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::Node;
use bench_evidence::options::shell;
use bench_evidence::options::size_limits;
use bench_evidence::options::source_flags::SourceFlags;
use bench_evidence::options::usage::{BATCH_TIMEOUT_VARIABLE, UsageError};
use bench_evidence::options::value::ParameterValue;
use bench_harness::settings::Settings;
use node::StrategyKind;

use crate::spec::backend::Backend;

/// The complete description of one run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RunSpec {
    pub engine: EngineKind,
    pub node: Node,
    /// The user's name for the run's series.
    pub label: Option<String>,
    /// The bundled node's strategy; `None` for any other node.
    pub strategy: Option<StrategyKind>,
    /// The node's batch timeout, a whole number of milliseconds; `None` if it has none.
    pub batch_timeout: Option<Duration>,
    /// The values of the user's parameters, by name.
    pub parameters: Vec<(String, ParameterValue)>,
    /// Network, workload and faults.
    pub settings: Settings,
    /// The node's arguments.
    pub args: Vec<String>,
    /// The user's additions to the node's environment.
    pub env: Vec<(String, String)>,
    /// Present if `--source` builds the node.
    pub source: Option<SourceFlags>,
    /// The timeout of the batcher, if the node runs behind one.
    pub batcher: Option<Duration>,
    /// The repetition number within the run's grid point, starting at 1.
    pub repetition: u32,
    /// The seed, for engines that take one.
    pub seed: Option<u64>,
}

/// What the runs of one configuration of a node have in common, whatever their engine, label and repetition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConfigurationId {
    strategy: Option<StrategyKind>,
    values: Vec<(String, ParameterValue)>,
    settings: Settings,
    has_batcher: bool,
}

impl RunSpec {
    /// Fails if this run is too large to be made. A stored one may be larger.
    pub fn ensure_size_can_run(&self) -> Result<(), UsageError> {
        let of_strategy = |strategy| size_limits::ensure_strategy_can_run(strategy, &self.settings);
        size_limits::ensure_size_can_run(&self.settings, None)
            .and(self.strategy.map_or(Ok(()), of_strategy))
            .map_err(|error| UsageError::new(error.0))
    }

    pub fn configuration(&self) -> ConfigurationId {
        ConfigurationId {
            strategy: self.strategy,
            values: self.values(),
            settings: self.settings.clone(),
            has_batcher: self.has_batcher(),
        }
    }

    /// Returns the run's place in its grid.
    pub fn slot(&self) -> (ConfigurationId, u32) {
        (self.configuration(), self.repetition)
    }

    /// Returns whether the two configurations differ at most in their batch timeouts.
    pub fn differs_only_in_timeout(&self, other: &RunSpec) -> bool {
        self.strategy == other.strategy
            && self.parameters == other.parameters
            && self.settings == other.settings
            && self.has_batcher() == other.has_batcher()
    }

    /// Returns whether the node's parameters have all of `values`, and there are any.
    pub fn has_values(&self, values: &[(String, ParameterValue)]) -> bool {
        let own = self.values();
        !values.is_empty() && values.iter().all(|value| own.contains(value))
    }

    /// Returns how this run is executed.
    pub const fn backend(&self) -> Backend {
        Backend::new(self.engine, &self.node)
    }

    /// Creates an unseeded first repetition with default settings and no parameters.
    pub fn of(engine: EngineKind, node: Node) -> RunSpec {
        RunSpec {
            engine,
            node,
            label: None,
            strategy: None,
            batch_timeout: None,
            parameters: Vec::new(),
            settings: Settings::default(),
            args: Vec::new(),
            env: Vec::new(),
            source: None,
            batcher: None,
            repetition: 1,
            seed: None,
        }
    }

    /// Creates a run whose settings and engine nobody recorded, as in a typed table or a bare `results.edn`.
    pub fn without_settings(node: Node) -> RunSpec {
        let settings = Settings {
            node_count: UNKNOWN_NODE_COUNT,
            ..Settings::default()
        };
        RunSpec {
            settings,
            ..RunSpec::of(EngineKind::Maelstrom, node)
        }
    }

    /// Returns whether `settings` are those of the run, and not placeholders.
    pub fn has_settings(&self) -> bool {
        are_known(&self.settings)
    }

    /// Returns whether `engine` is that of the run, and not a placeholder.
    pub fn has_engine(&self) -> bool {
        self.has_settings() || self.engine != EngineKind::Maelstrom
    }

    /// Returns the run without its seed and label, as a key that identifies it within a sweep.
    pub fn identity(&self) -> RunSpec {
        RunSpec {
            seed: None,
            label: None,
            ..self.clone()
        }
    }

    /// Returns the name of the run's series: the user's label, else the strategy, else the program's name.
    pub fn series(&self) -> String {
        let name = match (&self.label, self.strategy) {
            (Some(label), _) => label.clone(),
            (None, Some(strategy)) => strategy.name().to_owned(),
            (None, None) => self.node.program_name(),
        };
        if self.has_batcher() && !name.contains(WITH_A_BATCHER) {
            name + WITH_A_BATCHER
        } else {
            name
        }
    }

    /// Returns whether the batch timeout is that of a batcher in front of the node.
    pub fn has_batcher(&self) -> bool {
        self.batcher.is_some()
    }

    pub fn batch_timeout_ms(&self) -> Option<u64> {
        self.batch_timeout
            .map(|timeout| u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX))
    }

    /// Returns the bundled node's configuration, or `None` for any other node.
    pub fn config(&self) -> Option<node::Config> {
        let (strategy, batch_timeout) = self.strategy.zip(self.batch_timeout)?;
        Some(node::Config {
            strategy,
            batch_timeout,
        })
    }

    /// Returns the node's arguments, quoted for a shell.
    pub fn args_shown(&self) -> String {
        shell::join(&self.args)
    }

    /// Returns the values of the node's own parameters, by name.
    pub fn values(&self) -> Vec<(String, ParameterValue)> {
        let timeout = self.batch_timeout.map(|timeout| {
            (
                super::parameter::BATCH_TIMEOUT.to_owned(),
                ParameterValue::Duration(timeout),
            )
        });
        timeout
            .into_iter()
            .chain(self.parameters.iter().cloned())
            .collect()
    }

    /// Returns the variables to add to the node's environment: the batch timeout, then the user's.
    pub fn environment(&self) -> Vec<(String, String)> {
        if self.has_batcher() {
            return self.env.clone();
        }
        let batch_timeout = self
            .batch_timeout_ms()
            .map(|ms| (BATCH_TIMEOUT_VARIABLE.to_owned(), ms.to_string()));
        batch_timeout
            .into_iter()
            .chain(self.env.iter().cloned())
            .collect()
    }
}

/// The node count that marks all settings but the workload as unknown. No run has so few nodes.
pub(crate) const UNKNOWN_NODE_COUNT: usize = 0;

pub fn are_known(settings: &Settings) -> bool {
    settings.node_count != UNKNOWN_NODE_COUNT
}
