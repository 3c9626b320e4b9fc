//! The user's settings: the strategy and the batch timeout.

use std::time::Duration;

/// How values spread from the node that accepted them to all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum StrategyKind {
    /// The baseline for comparisons, a published tutorial's protocol: a leader in the middle of a grid, a
    /// free-running ticker on every node, every internal message acknowledged.
    Tree,
    /// Two hops: every value goes to one hub node, which periodically sends a batch to all other nodes.
    #[default]
    Hub,
    /// One hop: the node that accepted a value sends it to every other node.
    Direct,
    /// Along Maelstrom's topology: at each timeout, a node sends its new values to its neighbours.
    Gossip,
    /// Chooses `hub` or `direct`, and the batch timeout, to meet a target. The first node decides once, from
    /// the rate and latency that it measures.
    Auto(Target),
}

/// The limit for [`StrategyKind::Auto`]. Under a message limit it minimises latency, and under a latency
/// limit it minimises messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    /// The maximum number of messages between nodes per client operation.
    MsgsPerOp {
        /// The limit, multiplied by 1,000.
        thousandths: u32,
    },
    /// The longest time from a value's acceptance until every node has it.
    Latency(Duration),
}

impl StrategyKind {
    /// All strategies that need no target, in the order in which help texts list them.
    pub const ALL: [StrategyKind; 4] = [
        StrategyKind::Tree,
        StrategyKind::Hub,
        StrategyKind::Direct,
        StrategyKind::Gossip,
    ];

    /// Returns whether values travel along Maelstrom's topology. The other strategies choose their own routes.
    pub const fn follows_topology(self) -> bool {
        matches!(self, StrategyKind::Gossip)
    }

    /// Returns the name used on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            StrategyKind::Tree => "tree",
            StrategyKind::Hub => "hub",
            StrategyKind::Direct => "direct",
            StrategyKind::Gossip => "gossip",
            StrategyKind::Auto(_) => "auto",
        }
    }
}

/// A node's settings. They must be equal on all nodes of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// How values are routed between nodes.
    pub strategy: StrategyKind,
    /// How long the node collects values before it sends them to other nodes. Zero sends at once.
    ///
    /// With `tree` and `gossip`, this is the interval between each node's sends, counted from its process start. With
    /// `direct`, it is how long a node waits after its first unsent value. With `hub`, it is the interval
    /// between the hub's sends. `auto` runs as `hub` with this interval until it has chosen its own.
    pub batch_timeout: Duration,
}

/// Longer batch timeouts are clamped to this.
pub(crate) const MAX_BATCH_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

impl Default for Config {
    /// Returns `hub` at 300 ms, which is well within challenge 3d (median < 400 ms, maximum < 600 ms) at 100
    /// ms latency. A period of 200 ms would be unstable: the median then depends on the phase between flushes
    /// and client requests, and varies from 130 to 260 ms between runs.
    fn default() -> Config {
        Config {
            strategy: StrategyKind::Hub,
            batch_timeout: Duration::from_millis(300),
        }
    }
}
