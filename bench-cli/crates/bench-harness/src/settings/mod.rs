//! The settings of a run: its workload, network and faults, and the node command.
//!
//! Command-line flags, CSV columns and Maelstrom's arguments all derive from these types. Names follow
//! Maelstrom's options.

pub(crate) mod consistency_models;
mod faults;
pub(crate) mod workload_kind;

use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::time::Duration;

use crate::named;
pub use crate::named::InvalidSetting;
pub use crate::settings::consistency_models::ConsistencyModels;
pub use crate::settings::faults::{Fault, FaultKind, Faults};
pub use crate::settings::workload_kind::WorkloadKind;

/// The parameters of one run, except for the node command. Most are options of `maelstrom test`.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// The workload, which determines the clients' operations and the checker.
    pub workload: WorkloadKind,
    /// How many nodes run (`n0`, `n1`, …). At least 1.
    pub node_count: usize,
    /// How many clients run.
    pub concurrency: Concurrency,
    /// Operations per second over all clients. With zero, only the final operations run.
    pub rate: f64,
    /// How long operations are generated.
    pub time_limit: Duration,
    /// How long a message between two nodes takes.
    pub latency: Latency,
    /// The quiet period between the main phase and the final operations. Maelstrom waits 10 s.
    pub recovery: Duration,
    /// The layout of neighbours that nodes receive in the `topology` message.
    pub topology: Topology,
    /// The faults that are injected.
    pub nemesis: Nemesis,
    /// The probabilities of losing and duplicating a message between nodes.
    pub message_faults: MessageFaults,
    /// The fraction of operations that must succeed. `None` sets no requirement.
    pub availability: Option<Availability>,
    /// The background load of the simulated host.
    pub noise: Noise,
    /// How many keys transactions use at a time. At least 1.
    pub key_count: usize,
    /// The maximum number of micro-operations in a transaction. At least 1.
    pub max_txn_length: usize,
    /// The number of writes after which a key is retired and replaced by a new one. At least 1.
    pub max_writes_per_key: usize,
    /// The consistency models that transactions must satisfy.
    pub consistency_models: ConsistencyModels,
}

impl Eq for Settings {}

/// Hashes only the settings that sweeps commonly vary. Omitting the others is valid, because `Hash` only
/// requires that equal values have equal hashes.
impl Hash for Settings {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // -0.0 and 0.0 are equal but have different bits. Adding zero turns -0.0 into 0.0, so that both have
        // the same hash.
        let fractions =
            [self.rate, self.message_faults.loss].map(|number| (number + 0.0).to_bits());
        let durations = [self.time_limit, self.latency.mean, self.nemesis.interval];
        (
            self.workload,
            self.node_count,
            self.topology.name(),
            self.nemesis.faults,
            fractions,
            durations,
        )
            .hash(state);
    }
}

impl Default for Settings {
    /// Returns the settings of Gossip Glomers challenges 3d and 3e: 25 nodes, 100 op/s, 20 s, 100 ms latency.
    fn default() -> Settings {
        Settings {
            workload: WorkloadKind::Broadcast,
            node_count: 25,
            concurrency: Concurrency::PerNode(1),
            rate: 100.0,
            time_limit: Duration::from_secs(20),
            latency: Latency {
                mean: Duration::from_millis(100),
                distribution: LatencyDistribution::Constant,
            },
            recovery: Duration::from_secs(10),
            topology: Topology::Grid,
            nemesis: Nemesis::default(),
            message_faults: MessageFaults::default(),
            availability: None,
            noise: Noise::Idle,
            key_count: 10,
            max_txn_length: 4,
            max_writes_per_key: 16,
            consistency_models: ConsistencyModels::default(),
        }
    }
}

impl Settings {
    /// Returns whether a nemesis or the network injects any fault.
    pub fn has_faults(&self) -> bool {
        !self.nemesis.faults.is_empty() || self.message_faults.any()
    }

    /// Returns the total number of clients.
    pub fn client_count(&self) -> usize {
        self.concurrency.among(self.node_count)
    }
}

/// Returns Maelstrom's names for `count` nodes: `n0`, `n1`, …
pub fn node_names(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("n{number}")).collect()
}

/// The number of clients: `10`, or `2n` for two per node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concurrency {
    /// A fixed number of clients.
    Clients(usize),
    /// A number of clients for each node.
    PerNode(usize),
}

impl Concurrency {
    /// Returns the total number of clients for `node_count` nodes.
    pub(crate) fn among(self, node_count: usize) -> usize {
        match self {
            Concurrency::Clients(clients) => clients,
            Concurrency::PerNode(clients) => clients * node_count,
        }
    }
}

/// How long a message from one node to another takes; messages from and to clients take no time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latency {
    /// The mean of the distribution, a whole number of milliseconds.
    pub mean: Duration,
    pub distribution: LatencyDistribution,
}

/// The probability distribution of message latencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LatencyDistribution {
    /// Always the mean.
    Constant,
    /// Uniform from 0 to twice the mean.
    Uniform,
    /// Exponential with the given mean.
    Exponential,
}

/// The neighbours that nodes receive in `topology`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    /// A roughly square grid, at most 4 neighbours each.
    Grid,
    /// All nodes in a line.
    Line,
    /// A binary tree.
    Tree,
    /// A binary tree (the same as `Tree`).
    Tree2,
    /// A tree with three children per node.
    Tree3,
    /// A tree with four children per node.
    Tree4,
    /// Every node is a neighbour of every other.
    Total,
}

/// The faults that are injected while operations run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Nemesis {
    /// The kinds of fault to inject.
    pub faults: Faults,
    /// The mean time from one fault operation to the next.
    pub interval: Duration,
}

impl Default for Nemesis {
    /// Returns a nemesis without faults, with Maelstrom's interval of 10 s.
    fn default() -> Nemesis {
        Nemesis {
            faults: Faults::NONE,
            interval: Duration::from_secs(10),
        }
    }
}

/// Random loss and duplication of messages between nodes, throughout the run. Real Maelstrom has no such
/// options, so both probabilities must be zero for runs that use it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MessageFaults {
    /// The probability that a message is lost, from 0 to 1.
    pub loss: f64,
    /// The probability that a message is delivered twice, from 0 to 1.
    pub duplication: f64,
}

impl MessageFaults {
    /// Returns whether either probability is nonzero.
    pub fn any(&self) -> bool {
        *self != MessageFaults::default()
    }
}

/// The background load of the simulated host, which determines how late processes wake and timers expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Noise {
    /// No other programs.
    Idle,
    /// Other programs keep every core busy.
    Busy,
}

/// The value of `--availability`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Availability {
    /// Every request must succeed.
    Total,
    /// At least this fraction of operations must succeed, from 0 to 1.
    Fraction(f64),
}

named!(LatencyDistribution, "latency distribution",
    Constant => "constant", Uniform => "uniform", Exponential => "exponential");
named!(Noise, "noise", Idle => "idle", Busy => "busy");
named!(Topology, "topology",
    Grid => "grid", Line => "line", Tree => "tree", Tree2 => "tree2", Tree3 => "tree3", Tree4 => "tree4",
    Total => "total");

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Concurrency::Clients(clients) => write!(f, "{clients}"),
            Concurrency::PerNode(clients) => write!(f, "{clients}n"),
        }
    }
}

impl FromStr for Concurrency {
    type Err = InvalidSetting;

    fn from_str(text: &str) -> Result<Concurrency, InvalidSetting> {
        let (digits, per_node) = match text.strip_suffix(['n', 'N']) {
            Some(digits) => (digits, true),
            None => (text, false),
        };
        match digits.parse::<usize>() {
            Ok(clients) if clients > 0 && per_node => Ok(Concurrency::PerNode(clients)),
            Ok(clients) if clients > 0 => Ok(Concurrency::Clients(clients)),
            _ => Err(InvalidSetting(format!(
                "{text:?} is not a valid concurrency; give a number of clients such as 10, or clients per node such as 2n"
            ))),
        }
    }
}

impl fmt::Display for Availability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Availability::Total => f.write_str("total"),
            Availability::Fraction(fraction) => write!(f, "{fraction}"),
        }
    }
}

impl FromStr for Availability {
    type Err = InvalidSetting;

    fn from_str(text: &str) -> Result<Availability, InvalidSetting> {
        if text.eq_ignore_ascii_case("total") {
            return Ok(Availability::Total);
        }
        match text.parse::<f64>() {
            Ok(fraction) if (0.0..=1.0).contains(&fraction) => Ok(Availability::Fraction(fraction)),
            _ => Err(InvalidSetting(format!(
                "{text:?} must be either 'total' or a number between 0 and 1"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_read_back() {
        for &topology in Topology::ALL {
            assert_eq!(topology.to_string().parse(), Ok(topology));
        }
        for &distribution in LatencyDistribution::ALL {
            assert_eq!(distribution.to_string().parse(), Ok(distribution));
        }
    }

    #[test]
    fn concurrency_is_a_number_or_so_many_a_node() {
        assert_eq!("10".parse(), Ok(Concurrency::Clients(10)));
        assert_eq!("2n".parse(), Ok(Concurrency::PerNode(2)));
        assert!("0".parse::<Concurrency>().is_err());
        assert!("n".parse::<Concurrency>().is_err());
        assert_eq!(
            Settings {
                concurrency: Concurrency::PerNode(2),
                ..Settings::default()
            }
            .client_count(),
            50
        );
    }

    #[test]
    fn a_wrong_name_lists_the_right_ones() {
        let error = "ring".parse::<Topology>().unwrap_err().to_string();
        assert_eq!(
            error,
            r#"no topology is called "ring"; choose one of grid, line, tree, tree2, tree3, tree4, total"#
        );
    }
}
