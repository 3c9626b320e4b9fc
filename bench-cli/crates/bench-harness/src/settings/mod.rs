//! The settings of a run: its workload, network and faults, and the node command.
//!
//! Command-line flags, CSV columns and Maelstrom's arguments all derive from these types. Names follow
//! Maelstrom's options.

pub mod consistency_models;
pub mod workload_kind;

use std::fmt;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use crate::named;
pub use crate::named::InvalidSetting;
pub use crate::settings::consistency_models::ConsistencyModels;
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
        let fractions = [self.rate, self.message_faults.loss].map(|number| (number + 0.0).to_bits());
        let durations = [self.time_limit, self.latency.mean, self.nemesis.interval];
        (self.workload, self.node_count, self.topology.name(), self.nemesis.faults, fractions, durations)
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
    pub fn among(self, node_count: usize) -> usize {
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

/// A kind of fault that the nemesis can inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The network loses all messages between some nodes.
    Partition,
    /// Nodes are killed, and started again.
    Kill,
    /// Nodes are suspended, and later resumed.
    Pause,
}

/// A set of fault kinds. The text form is `none` or a comma-separated list, such as `partition,kill`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Faults(u8);

impl Faults {
    pub const NONE: Faults = Faults(0);
    /// Kills that also lose what the node has not synced. They count as [`Fault::Kill`].
    #[doc(hidden)]
    pub const POWER: Faults = Faults(1 << 7);

    /// Collects fault kinds into a set.
    pub fn of(kinds: impl IntoIterator<Item = Fault>) -> Faults {
        Faults(kinds.into_iter().fold(0, |set, kind| set | 1 << kind as u8))
    }

    /// Returns the set that contains only [`Fault::Partition`].
    pub const fn partition() -> Faults {
        Faults(1 << Fault::Partition as u8)
    }

    const fn mask(kind: Fault) -> u8 {
        1 << kind as u8 | if matches!(kind, Fault::Kill) { Faults::POWER.0 } else { 0 }
    }

    pub const fn contains(self, kind: Fault) -> bool {
        self.0 & Faults::mask(kind) != 0
    }

    #[doc(hidden)]
    pub const fn has_power_loss(self) -> bool {
        self.0 & Faults::POWER.0 != 0
    }

    /// Returns whether some kills leave the node's files as they are.
    #[doc(hidden)]
    pub const fn has_plain_kills(self) -> bool {
        self.0 & 1 << Fault::Kill as u8 != 0
    }

    #[doc(hidden)]
    #[must_use]
    pub const fn union(self, other: Faults) -> Faults {
        Faults(self.0 | other.0)
    }

    /// Returns the faults of this set that are of one of these kinds.
    #[doc(hidden)]
    #[must_use]
    pub fn only(self, kinds: impl IntoIterator<Item = Fault>) -> Faults {
        Faults(self.0 & kinds.into_iter().fold(0, |set, kind| set | Faults::mask(kind)))
    }

    /// Returns the set without `kind`.
    pub const fn without(self, kind: Fault) -> Faults {
        Faults(self.0 & !Faults::mask(kind))
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Iterates over the fault kinds in the set.
    pub fn kinds(self) -> impl Iterator<Item = Fault> {
        Fault::ALL.iter().copied().filter(move |kind| self.contains(*kind))
    }

    /// Formats the set for a CSV cell, where a comma would need quoting: `partition+kill`, or `none`.
    pub fn cell(self) -> String {
        self.joined("+")
    }

    fn joined(self, separator: &str) -> String {
        let plain = Faults(self.0 & !Faults::POWER.0).kinds().map(Fault::name);
        let names: Vec<&str> = plain.chain(self.has_power_loss().then_some(POWER_LOSS)).collect();
        if names.is_empty() { NO_FAULTS.to_owned() } else { names.join(separator) }
    }
}

/// The empty set of faults as text.
const NO_FAULTS: &str = "none";
const POWER_LOSS: &str = "power";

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
        Nemesis { faults: Faults::NONE, interval: Duration::from_secs(10) }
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

/// The command that starts a node: a program, its arguments and extra environment variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeCommand {
    /// The program, resolved against the caller's directory; `PATH` is not searched.
    pub bin: PathBuf,
    /// The arguments, passed directly and never through a shell.
    pub args: Vec<String>,
    /// Variables added to the inherited environment.
    pub env: Vec<(String, String)>,
}

named!(LatencyDistribution, "latency distribution",
    Constant => "constant", Uniform => "uniform", Exponential => "exponential");
named!(Noise, "noise", Idle => "idle", Busy => "busy");
named!(Fault, "fault", Partition => "partition", Kill => "kill", Pause => "pause");
named!(Topology, "topology",
    Grid => "grid", Line => "line", Tree => "tree", Tree2 => "tree2", Tree3 => "tree3", Tree4 => "tree4",
    Total => "total");

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.joined(","))
    }
}

impl FromStr for Faults {
    type Err = InvalidSetting;

    /// Parses names separated by commas, as in a flag, or by `+`, as in a CSV cell.
    fn from_str(text: &str) -> Result<Faults, InvalidSetting> {
        if text.eq_ignore_ascii_case(NO_FAULTS) {
            return Ok(Faults::NONE);
        }
        text.split([',', '+']).map(str::trim).try_fold(Faults::NONE, |all, name| {
            let is_power = name.eq_ignore_ascii_case(POWER_LOSS);
            let with_power = |InvalidSetting(error)| InvalidSetting(format!("{error}, {POWER_LOSS}"));
            Ok(all.union(if is_power {
                Faults::POWER
            } else {
                Faults::of([name.parse().map_err(with_power)?])
            }))
        })
    }
}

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
            _ => Err(InvalidSetting(format!("{text:?} must be either 'total' or a number between 0 and 1"))),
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
    fn faults_are_a_set() {
        for (text, cell) in
            [("none", "none"), ("kill", "kill"), ("partition,kill,pause", "partition+kill+pause")]
        {
            let faults: Faults = text.parse().unwrap();
            assert_eq!((faults.to_string(), faults.cell()), (text.to_owned(), cell.to_owned()));
            assert_eq!(cell.parse(), Ok(faults));
        }
        let power: Faults = "Power, pause".parse().unwrap();
        assert!(power.contains(Fault::Kill) && !power.has_plain_kills() && power.cell() == "pause+power");
        assert_eq!(
            (power.only([Fault::Kill]), power.without(Fault::Kill)),
            (Faults::POWER, Faults::of([Fault::Pause]))
        );
        assert_eq!("pause, kill".parse(), Ok(Faults::of([Fault::Kill, Fault::Pause])));
        assert_eq!(Faults::partition().without(Fault::Partition), Faults::NONE);
        let error = "kill,flood".parse::<Faults>().unwrap_err().to_string();
        assert!(error.contains("flood") && error.contains("partition, kill, pause"), "{error}");
    }

    #[test]
    fn concurrency_is_a_number_or_so_many_a_node() {
        assert_eq!("10".parse(), Ok(Concurrency::Clients(10)));
        assert_eq!("2n".parse(), Ok(Concurrency::PerNode(2)));
        assert!("0".parse::<Concurrency>().is_err());
        assert!("n".parse::<Concurrency>().is_err());
        assert_eq!(
            Settings { concurrency: Concurrency::PerNode(2), ..Settings::default() }.client_count(),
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
