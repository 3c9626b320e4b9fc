//! Finds a value that the final reads lack. Maelstrom's checker misses one that the very last read has.

use std::collections::BTreeMap;

use bench_harness::address::NodeId;
use bench_harness::history::{Element, History, Op, OpType, OpValue};
use rustc_hash::FxHashSet;

/// The first acknowledged value that some nodes never showed.
pub(super) struct Gap {
    /// The node that got it from a client.
    pub(crate) origin: NodeId,
    /// The nodes that no value of `origin` has reached.
    pub(crate) unreached: Vec<NodeId>,
    /// A node that lacks a value of any origin, but has one which that origin got later.
    pub(crate) skipping: Option<NodeId>,
}

impl Gap {
    pub(super) fn find(history: &History) -> Option<Gap> {
        let (mut broadcasts, mut final_reads) = (broadcasts(history), final_reads(history));
        let is_missing = |value| final_reads.values().any(|read| !read.contains(value));
        let origin = broadcasts.iter().find(|one| is_missing(&one.value))?.origin;

        broadcasts.retain(|one| one.origin == origin);
        final_reads.retain(|_, read| !broadcasts.iter().any(|one| read.contains(&one.value)));
        Some(Gap {
            origin,
            skipping: overtaken(history).map(|(node, _)| node).next(),
            unreached: final_reads.into_keys().collect(),
        })
    }
}

/// Lists the values that a node's final read lacks, although it has one which their origin got later.
pub(crate) fn overtaken(history: &History) -> impl Iterator<Item = (NodeId, Element)> {
    let broadcasts = broadcasts(history);
    final_reads(history)
        .into_iter()
        .flat_map(move |(node, read)| {
            let (present, missing): (Vec<&Broadcast>, Vec<&Broadcast>) =
                broadcasts.iter().partition(|one| read.contains(&one.value));
            let mut newest: BTreeMap<NodeId, u32> = BTreeMap::new();
            for one in present {
                let invoked = newest.entry(one.origin).or_default();
                *invoked = one.invoked.max(*invoked);
            }

            // Of two concurrent broadcasts, either may have come first.
            let is_overtaken = |one: &&Broadcast| newest.get(&one.origin) > Some(&one.acknowledged);
            let overtaken = missing.into_iter().filter(is_overtaken);
            overtaken.map(|one| (node, one.value)).collect::<Vec<_>>()
        })
}

/// An acknowledged broadcast, with the places of its two events in the history.
struct Broadcast {
    value: Element,
    origin: NodeId,
    invoked: u32,
    acknowledged: u32,
}

fn broadcasts(history: &History) -> Vec<Broadcast> {
    let broadcast = |(index, op): (u32, &Op)| match (op.kind, &op.value) {
        (OpType::Ok, &OpValue::Element(value)) => Some(Broadcast {
            value,
            origin: history.node_named(&history.node_of(op.process))?,
            invoked: op.invocation,
            acknowledged: index,
        }),
        _ => None,
    };
    (0..).zip(history.events()).filter_map(broadcast).collect()
}

fn final_reads(history: &History) -> BTreeMap<NodeId, FxHashSet<Element>> {
    let read = |op: &Op| match (op.kind, &op.value) {
        (OpType::Ok, &OpValue::Read(read)) if history.event(op.invocation).is_final => Some((
            history.node_named(&history.node_of(op.process))?,
            history.values(read).iter().copied().collect(),
        )),
        _ => None,
    };
    history.events().iter().filter_map(read).collect()
}
