//! Finds a value that the final reads lack. Maelstrom's checker misses one that the very last read has.

use std::collections::BTreeMap;

use bench_harness::address::NodeId;
use bench_harness::history::{History, OpType, OpValue};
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
        let mut final_reads = BTreeMap::new();
        let mut broadcasts = Vec::new();
        for op in history.events().iter().filter(|op| op.kind == OpType::Ok) {
            let node = || history.node_named(&history.node_of(op.process));
            match op.value {
                OpValue::Element(value) => broadcasts.push((value, node()?)),
                OpValue::Read(read) if history.event(op.invocation).is_final => {
                    final_reads.insert(
                        node()?,
                        history.values(read).iter().collect::<FxHashSet<_>>(),
                    );
                }
                _ => {}
            }
        }
        let &(_, origin) = broadcasts
            .iter()
            .find(|(value, _)| final_reads.values().any(|read| !read.contains(value)))?;
        let skipping = final_reads.iter().find_map(|(&node, read)| {
            let mut lacks_value_of = FxHashSet::default();
            let has_later_value = broadcasts.iter().any(|(value, origin)| {
                if !read.contains(value) {
                    lacks_value_of.insert(origin);
                }
                read.contains(value) && lacks_value_of.contains(origin)
            });
            has_later_value.then_some(node)
        });

        broadcasts.retain(|(_, node)| *node == origin);
        final_reads.retain(|_, read| !broadcasts.iter().any(|(value, _)| read.contains(value)));
        Some(Gap {
            origin,
            skipping,
            unreached: final_reads.into_keys().collect(),
        })
    }
}
