//! Detects histories that Elle, Maelstrom's transaction checker, refuses to check.
//!
//! Elle throws on values that break its assumptions, and Maelstrom's verdict is then unknown. `adya` ignores
//! such values, so without these checks a node that mixes up its keys would pass.

use std::fmt::Display;
use std::mem::discriminant;

use adya::history::{Id, Mop, OpType, ReadValue};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{KeyType, explain, registers};
use crate::workload::prelude::*;

/// A transaction's history index, a key, and the key or value that Elle rejects.
type Uncheckable = (u32, Id, Id);

/// Returns an unknown verdict if Elle would refuse the history, otherwise `None`.
pub(super) fn verdict(
    store: KeyType,
    transactions: &adya::History,
    history: &History,
) -> Option<WorkloadResult> {
    let show = |id| transactions.show(id);
    let (name, (index, key, found), reason) = match store {
        KeyType::Lists => {
            let refused @ (_, key, found) = invented_element(transactions)?;
            let reason = format!(
                "key {} had {}, which nobody appended",
                show(key),
                show(found)
            );
            ("invented-element", refused, reason)
        }
        KeyType::Registers => {
            if let Some(refused @ (_, key, _)) = odd_key(transactions) {
                (
                    "odd-key",
                    refused,
                    format!("the key {} has another type than those before", show(key)),
                )
            } else {
                let refused @ (_, key, found) = registers::ambiguous_read(transactions)?;
                let (key, found) = (show(key), show(found));
                let reason =
                    format!("key {key} had {found}, which several transactions had written");
                ("repeated-write", refused, reason)
            }
        }
    };
    let node = history.node_at(index);
    let details: [(&str, &dyn Display); 3] =
        [("node", &node), ("key", show(key)), ("found", show(found))];
    let counterexample =
        Counterexample::new(name, &details, vec![explain::witness(history, index, 1, 1)]);
    let reason = reason + "; Maelstrom does not check such transactions";
    Some(WorkloadResult::unknown(&reason).with([counterexample], [reason]))
}

/// Finds the first key whose type differs from that of the earlier keys.
fn odd_key(history: &adya::History) -> Option<Uncheckable> {
    let mut keys = history
        .ops
        .iter()
        .flat_map(|op| op.value.iter().map(|mop| (op.index as u32, mop.key())));
    let kind = |key| discriminant(history.show(key));
    let (_, first) = keys.next()?;
    keys.find(|(_, key)| kind(*key) != kind(first))
        .map(|(index, key)| (index, key, key))
}

/// Finds an element of a key's longest list that no transaction appended. Elle looks only at the longest
/// list.
fn invented_element(history: &adya::History) -> Option<Uncheckable> {
    // Take each transaction's appends from its completion, or from its invocation if the history ends before
    // the transaction completes.
    let ended = history
        .ops
        .iter()
        .zip(&history.pair)
        .filter(|(op, pair)| op.kind != OpType::Invoke || pair.is_none());
    let appended: FxHashSet<(Id, Id)> = ended
        .flat_map(|(op, _)| &op.value)
        .filter_map(|mop| {
            if let Mop::Append { key, value } = mop {
                Some((*key, *value))
            } else {
                None
            }
        })
        .collect();
    let mut longest: FxHashMap<Id, (usize, Option<Uncheckable>)> = FxHashMap::default();
    for op in history.ops.iter().filter(|op| op.kind == OpType::Ok) {
        for mop in &op.value {
            let Mop::Read {
                key,
                value: ReadValue::List(list),
            } = mop
            else {
                continue;
            };
            let known = longest.entry(*key).or_default();
            let invented = list
                .iter()
                .find(|element| !appended.contains(&(*key, **element)));
            // Among equally long lists, prefer one without invented elements, which can be checked.
            if list.len() > known.0 || list.len() == known.0 && invented.is_none() {
                *known = (
                    list.len(),
                    invented.map(|element| (op.index as u32, *key, *element)),
                );
            }
        }
    }
    longest
        .into_values()
        .filter_map(|(_, invented)| invented)
        .min()
}
