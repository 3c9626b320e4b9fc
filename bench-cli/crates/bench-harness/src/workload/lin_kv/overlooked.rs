//! Wrong replies that Maelstrom's checker lets pass, since it ignores failed operations and reads of `nil`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use super::explain::witness;
use super::key_and_value;
use crate::checker::counterexample::seconds;
use crate::workload::prelude::*;

/// Finds a reply that a key does not exist, after another has shown that it does. Also finds a read of a value that
/// no client had written, which the checker misses if it gives up.
pub(in super::super) fn find(history: &History) -> Option<Counterexample> {
    let (mut first_success, mut written) = (BTreeMap::new(), BTreeSet::new());
    for (index, event) in (0..).zip(history.events()) {
        let Some((key, value)) = key_and_value(&event.value) else {
            continue;
        };
        let is_read = (event.function, event.kind) == (Function::Read, OpType::Ok);
        let is_missing = event
            .failure
            .as_ref()
            .is_some_and(|failure| failure.is_error("key-does-not-exist"));
        let found = |name: &str, since: u64, witnesses| {
            let details: [(&str, &dyn Display); 5] = [
                ("node", &history.node_at(index)),
                ("key", &key),
                ("value", value),
                ("time", &seconds(event.time)),
                ("since", &seconds(since)),
            ];
            Some(Counterexample::new(name, &details, witnesses))
        };
        if event.kind == OpType::Invoke {
            // The last item of a `cas` is its new value.
            let new = value.items().and_then(<[Value]>::last).unwrap_or(value);
            written.insert((key, new.to_string()));
        } else if is_missing || is_read && *value == Value::Nil {
            if let Some(&shown) = first_success
                .get(&key)
                .filter(|&&shown| shown < event.invocation)
            {
                let witnesses = vec![witness(history, shown), witness(history, index)];
                return found("vanished-key", history.event(shown).time, witnesses);
            }
        } else if is_read && !written.contains(&(key, value.to_string())) {
            return found("unwritten-value", 0, vec![witness(history, index)]);
        } else if event.kind == OpType::Ok {
            first_success.entry(key).or_insert(index);
        }
    }
    None
}
