//! Chooses the nodes to kill or pause, as Jepsen's combined nemesis does.

use crate::address::NodeId;
use crate::edn::Value;
use crate::named;
use crate::rng_streams::RngStream;

/// How many nodes a kill or a pause affects. The nemesis picks each variant with equal probability.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Targets {
    /// Any number of nodes from one to all, each number equally likely.
    Some,
    /// One node.
    One,
    /// As many nodes as possible while staying below a third of the cluster. This is zero if the cluster has
    /// fewer than four nodes.
    MinorityThird,
    /// One node less than a majority.
    Minority,
    /// The smallest possible majority of the nodes.
    Majority,
    /// Every node.
    All,
}

named!(Targets, "target",
    Some => "some", One => "one", MinorityThird => "minority-third", Minority => "minority",
    Majority => "majority", All => "all");

impl Targets {
    /// Returns the `:value` of the nemesis's invocation: a keyword, or nil for [`Targets::Some`].
    pub(crate) fn edn(self) -> Value {
        if self == Targets::Some {
            Value::Nil
        } else {
            Value::keyword(self.name())
        }
    }

    /// Draws the target nodes at random from a cluster of `nodes` nodes.
    pub(crate) fn choose(self, nodes: usize, rng: &mut RngStream) -> Vec<NodeId> {
        let mut order: Vec<NodeId> = (0..nodes as u32).map(NodeId).collect();
        if self == Targets::All {
            return order;
        }
        rng.shuffle(&mut order);
        let count = match self {
            Targets::Some => 1 + rng.index(nodes),
            Targets::One => 1,
            Targets::MinorityThird => nodes.saturating_sub(1) / 3,
            Targets::Minority => nodes / 2,
            Targets::Majority => nodes / 2 + 1,
            Targets::All => nodes,
        };
        order.truncate(count);
        order
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng_streams::StreamPurpose;

    #[test]
    fn each_choice_has_its_number_of_different_nodes() {
        let mut rng = RngStream::new(1, StreamPurpose::ProcessFaults);
        for (nodes, counts) in [
            (1, [1, 0, 0, 1, 1]),
            (3, [1, 0, 1, 2, 3]),
            (5, [1, 1, 2, 3, 5]),
            (25, [1, 8, 12, 13, 25]),
        ] {
            for (targets, count) in Targets::ALL[1..].iter().zip(counts) {
                let mut chosen = targets.choose(nodes, &mut rng);
                chosen.sort_unstable();
                chosen.dedup();
                assert_eq!(chosen.len(), count, "{targets:?} of {nodes}");
            }
        }
        let counts: Vec<usize> = (0..300)
            .map(|_| Targets::Some.choose(3, &mut rng).len())
            .collect();
        for count in 1..=3 {
            let times = counts.iter().filter(|&&found| found == count).count();
            assert!(
                (70..130).contains(&times),
                "{count} nodes were chosen {times} times"
            );
        }
    }
}
