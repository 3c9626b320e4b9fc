//! The kinds of network partition that Jepsen's nemesis chooses from.

use crate::address::NodeId;
use crate::named;
use crate::rng_streams::RngStream;

/// A partition as Jepsen describes it: a list that pairs each node with the senders whose messages it drops.
pub(crate) type Grudge = Vec<(NodeId, Vec<NodeId>)>;

/// The kinds of partition that Jepsen's combined nemesis chooses from. All are equally likely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PartitionKind {
    /// One node is isolated from the rest.
    One,
    /// Less than a third of the nodes is split from the rest.
    MinorityThird,
    /// Two halves; the smaller has ⌊n/2⌋ nodes.
    Majority,
    /// Every node can reach a majority, but the majorities differ and overlap.
    MajoritiesRing,
}

named!(PartitionKind, "partition",
    One => "one", MinorityThird => "minority-third", Majority => "majority",
    MajoritiesRing => "majorities-ring");

impl PartitionKind {
    /// Draws a random partition of this kind for a cluster of `nodes` nodes.
    pub(crate) fn grudge(self, nodes: usize, rng: &mut RngStream) -> Grudge {
        let mut order: Vec<NodeId> = (0..nodes as u32).map(NodeId).collect();
        if self == PartitionKind::MajoritiesRing {
            return if nodes <= 5 {
                ring(order, rng)
            } else {
                woven_majorities(nodes, rng)
            };
        }
        rng.shuffle(&mut order);
        let small = match self {
            PartitionKind::One => 1,
            PartitionKind::MinorityThird => nodes.saturating_sub(1) / 3,
            PartitionKind::Majority | PartitionKind::MajoritiesRing => nodes / 2,
        };
        split(&order, small)
    }
}

/// Cuts all links between the first `small` nodes of `order` and the rest.
fn split(order: &[NodeId], small: usize) -> Grudge {
    let (left, right) = order.split_at(small.min(order.len()));
    let of = |side: &[NodeId], other: &[NodeId]| -> Vec<(NodeId, Vec<NodeId>)> {
        side.iter().map(|&node| (node, other.to_vec())).collect()
    };
    let mut grudge = of(left, right);
    grudge.extend(of(right, left));
    grudge
}

/// Returns the size of the smallest majority.
fn majority(nodes: usize) -> usize {
    nodes / 2 + 1
}

/// Arranges the nodes in a random ring. Each node accepts messages only from its nearest neighbours, which
/// together with the node itself form a majority.
fn ring(mut order: Vec<NodeId>, rng: &mut RngStream) -> Grudge {
    rng.shuffle(&mut order);
    let nodes = order.len();
    let size = majority(nodes);
    let around = (0..nodes).map(|start| {
        let member = |i: usize| order[(start + i) % nodes];
        let outside = (size..nodes).map(member).collect();
        (member(size / 2), outside)
    });
    around.collect()
}

/// Builds a partition in which every node can reach a majority. Links are added between the least connected
/// nodes until that holds, and all other links are cut.
fn woven_majorities(nodes: usize, rng: &mut RngStream) -> Grudge {
    let size = majority(nodes);
    let mut linked = vec![vec![false; nodes]; nodes];
    let mut degree = vec![1_usize; nodes];
    for (node, links) in linked.iter_mut().enumerate() {
        links[node] = true;
    }
    let mut order: Vec<usize> = (0..nodes).collect();
    loop {
        rng.shuffle(&mut order);
        order.sort_by_key(|&node| degree[node]);
        let a = order[0];
        if degree[a] >= size {
            break;
        }
        let b = order.iter().copied().find(|&b| !linked[a][b]);
        let b = b.expect("a node that sees less than a majority is not yet linked with everyone");
        for (from, to) in [(a, b), (b, a)] {
            linked[from][to] = true;
            degree[from] += 1;
        }
    }
    let cut = |node: usize| {
        (0..nodes)
            .filter(|&other| !linked[node][other])
            .map(|i| NodeId(i as u32))
            .collect()
    };
    (0..nodes)
        .map(|node| (NodeId(node as u32), cut(node)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng_streams::StreamPurpose;

    fn rng() -> RngStream {
        RngStream::new(11, StreamPurpose::Nemesis)
    }

    /// Returns, in ascending order, how many senders each node drops messages from.
    fn sizes(grudge: &Grudge) -> Vec<usize> {
        let mut sizes: Vec<usize> = grudge.iter().map(|(_, dropped)| dropped.len()).collect();
        sizes.sort_unstable();
        sizes
    }

    #[test]
    fn clean_splits_have_the_right_sides() {
        assert_eq!(
            sizes(&PartitionKind::One.grudge(5, &mut rng())),
            [1, 1, 1, 1, 4]
        );
        assert_eq!(
            sizes(&PartitionKind::MinorityThird.grudge(5, &mut rng())),
            [1, 1, 1, 1, 4]
        );
        assert_eq!(
            sizes(&PartitionKind::Majority.grudge(5, &mut rng())),
            [2, 2, 2, 3, 3]
        );
        assert_eq!(
            sizes(&PartitionKind::MinorityThird.grudge(3, &mut rng())),
            [0, 0, 0]
        );
    }

    #[test]
    fn in_a_ring_everyone_sees_a_majority() {
        for nodes in 2..30 {
            let grudge = PartitionKind::MajoritiesRing.grudge(nodes, &mut rng());
            assert_eq!(grudge.len(), nodes);
            for (node, dropped) in &grudge {
                assert!(
                    nodes - dropped.len() >= majority(nodes),
                    "{nodes} nodes: {grudge:?}"
                );
                assert!(!dropped.contains(node));
            }
        }
        assert_eq!(
            sizes(&PartitionKind::MajoritiesRing.grudge(5, &mut rng())),
            [2; 5]
        );
    }
}
