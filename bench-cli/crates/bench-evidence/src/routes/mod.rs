//! Why a broadcast takes as long as it does: follows each value to the last node that learns it.
//!
//! [`Tracer`] builds the routes from deliveries. `bodies` finds the values among the `numbers` in the messages of any
//! node, and checks the result against the clients' `reads`.

mod bodies;
mod numbers;
mod reads;
mod tracer;

use std::path::Path;

use bench_harness::history::History;
use bench_harness::plural::count;
use bench_harness::settings::WorkloadKind;
use serde::{Deserialize, Serialize};

pub use self::bodies::follow;
pub use self::tracer::Tracer;
use crate::optional_file;

/// The file in a run's directory that holds its [`RoutesResult`].
pub const ROUTES_FILE: &str = "routes.json";

/// The routes of a run, or why they are unknown, as a clause that can follow "since".
pub type RoutesResult = Result<Routes, String>;

/// The summary of a run's routes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routes {
    /// The median over all values of each part of the route.
    pub median: Cost,
    /// The part of the median's wait that is spent in the value's first node. The rest is spent in the nodes that forward it.
    #[serde(default)]
    pub first_wait_ms: Option<u64>,
    /// The mean time from a value's arrival at the end of its route until reads there show it.
    #[serde(default)]
    pub last_wait_ms: u64,
    pub slowest: Slowest,
    pub messages: MessageUses,
}

/// The parts of a route, from the delivery of a client's request to the delivery to the last node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cost {
    pub hops: u32,
    /// The time between a node's receiving the value and its sending it on, summed over the hops.
    pub waited_ms: u64,
    /// The time between sending and delivery, summed over the hops.
    pub network_ms: u64,
}

/// The value that took longest to reach its last node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slowest {
    pub value: i64,
    /// The names of the nodes on its route.
    pub nodes: Vec<String>,
    pub cost: Cost,
}

/// The delivered messages between nodes, by what they brought their receivers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageUses {
    /// Messages with at least one value that the receiver did not have.
    pub new: u64,
    /// Messages whose values the receiver all had.
    pub known: u64,
    /// Messages without any value.
    pub empty: u64,
    /// The most frequent type among the messages without a value.
    pub empty_type: String,
}

impl Routes {
    /// Returns how long a typical value waits in each node, if that shows a timer or a queue, and not just a busy node.
    pub fn wait_in_each_node_ms(&self) -> Option<u64> {
        const MIN_WAIT_MS: u64 = 15;
        self.median
            .waited_ms
            .checked_div(self.median.hops.into())
            .filter(|ms| *ms >= MIN_WAIT_MS)
    }

    /// Returns the part of the median's wait that is spent in the nodes that forward the value.
    pub fn forward_wait_ms(&self) -> Option<u64> {
        Some(self.median.waited_ms.saturating_sub(self.first_wait_ms?))
    }

    /// Describes the routes in three sentences.
    pub fn describe(&self) -> String {
        let Slowest { value, nodes, cost } = &self.slowest;
        let last_wait = match self.last_wait_ms {
            0 => String::new(),
            ms => format!(" The last node shows it to reads {ms} ms later."),
        };
        format!(
            "The median value takes {}: it waits {} ms in nodes, and {} ms on the network.{last_wait} {}\nThe slowest value, {value}, \
             went {}: {} ms in nodes, and {} ms on the network.",
            count(self.median.hops as usize, "hop"),
            self.median.waited_ms,
            self.median.network_ms,
            self.messages.sentence(),
            nodes.join(" → "),
            cost.waited_ms,
            cost.network_ms,
        )
    }
}

impl MessageUses {
    /// Says how many of the messages were of no use to their receivers.
    pub fn sentence(&self) -> String {
        /// Smaller shares, in per cent, are not worth a word.
        const MIN_SHARE: f64 = 5.0;
        let percent = |part: u64| {
            (100.0 * part as f64 / (self.new + self.known + self.empty).max(1) as f64).round()
        };
        let share = |part: u64| {
            if (percent(part) - 50.0).abs() <= 1.0 {
                "Half".to_owned()
            } else {
                format!("{} %", percent(part))
            }
        };
        let no_value = format!(
            "{} of the messages carry no value ({})",
            share(self.empty),
            self.empty_type
        );
        match (
            percent(self.empty) >= MIN_SHARE,
            percent(self.known) >= MIN_SHARE,
        ) {
            (true, true) => format!(
                "{no_value}, and {} % only known values.",
                percent(self.known)
            ),
            (true, false) => format!("{no_value}."),
            (false, true) => format!(
                "{} of the messages carry only known values.",
                share(self.known)
            ),
            (false, false) => format!("{} of the messages bring a new value.", share(self.new)),
        }
    }
}

/// Returns whether a valid run with this history has routes to follow.
pub fn exist_in(history: &History) -> bool {
    history.workload() == WorkloadKind::Broadcast && history.nodes().len() > 1
}

/// Says in one line that the routes are unknown, and `why`.
pub fn unknown(why: &str) -> String {
    format!("Values cannot be followed, since {why}.")
}

/// Reads the routes of the run in `directory`. Only valid runs of `broadcast` on several nodes have them.
pub fn read(directory: &Path) -> Option<RoutesResult> {
    let path = directory.join(ROUTES_FILE);
    let json = optional_file::read(&path, crate::text::read)?;
    optional_file::parsed(&path, serde_json::from_str(&json))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_shares_that_matter_are_named() {
        let said = |new, known, empty| {
            MessageUses {
                new,
                known,
                empty,
                empty_type: "ack".to_owned(),
            }
            .sentence()
        };
        assert_eq!(
            said(50, 0, 50),
            "Half of the messages carry no value (ack)."
        );
        assert_eq!(
            said(20, 10, 70),
            "70 % of the messages carry no value (ack), and 10 % only known values."
        );
        assert_eq!(
            said(20, 79, 1),
            "79 % of the messages carry only known values."
        );
        assert_eq!(said(97, 1, 2), "97 % of the messages bring a new value.");
    }
}
