//! The user's settings: the strategy and the batch timeout.

use std::time::Duration;

/// How values spread from the node that accepted them to all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum StrategyKind {
    /// The baseline for comparisons, a published tutorial's protocol: a leader in the middle of a grid, a
    /// free-running ticker on every node, every internal message acknowledged.
    Tree,
    /// Two hops: every value goes to one hub, and from there, once a period, to all others.
    #[default]
    Hub,
    /// One hop: the origin sends to every other node.
    Direct,
    /// Chooses `hub` or `direct`, and the batch timeout, to meet a target. The first node decides once, from
    /// the rate and latency that it measures.
    Auto(Target),
}

/// The limit that [`StrategyKind::Auto`] stays within, while it minimises the other quantity.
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
    pub const ALL: [StrategyKind; 3] = [StrategyKind::Tree, StrategyKind::Hub, StrategyKind::Direct];

    /// Returns the name used on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            StrategyKind::Tree => "tree",
            StrategyKind::Hub => "hub",
            StrategyKind::Direct => "direct",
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
    /// `tree`: the period of each node's ticker, counted from the process start. `direct`: the length of the
    /// window that the first pending value opens. `hub`: the period of the hub's flush.
    /// `auto`: that period, until the first node has chosen.
    pub batch_timeout: Duration,
}

/// Longer batch timeouts are clamped to this.
pub(crate) const MAX_BATCH_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

impl Default for Config {
    /// Returns `hub` at 300 ms, which is well within challenge 3d (median < 400 ms, maximum < 600 ms) at 100
    /// ms latency. A period of 200 ms would be unstable: the median then depends on the phase between flushes
    /// and client requests, and varies from 130 to 260 ms between runs.
    fn default() -> Config {
        Config { strategy: StrategyKind::Hub, batch_timeout: Duration::from_millis(300) }
    }
}
