//! `lww-kv`: an eventually consistent, last-write-wins store with two replicas.
//!
//! Each request first merges one randomly chosen replica into another, and is then answered by a random
//! replica. Writes carry Lamport timestamps. The two replicas can assign the same timestamp to different
//! writes, or a lower timestamp to the later write, so updates can be lost.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::key_value::evaluate;
use crate::json::Object;
use crate::rng_streams::RngStream;

/// The state of `lww-kv`.
#[derive(Debug, Default)]
pub(super) struct Eventual {
    replicas: [Replica; 2],
}

#[derive(Clone, Debug, Default)]
struct Replica {
    /// The Lamport time of the next write.
    clock: u64,
    /// Each key's value, with the Lamport time of its write.
    values: BTreeMap<String, (u64, Json)>,
}

impl Eventual {
    /// Returns the key-value pairs of both replicas.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&String, &Json)> {
        self.replicas
            .iter()
            .flat_map(|replica| &replica.values)
            .map(|(key, (_, value))| (key, value))
    }

    /// Merges one random replica into another, and lets a random replica answer the request.
    pub(super) fn handle(
        &mut self,
        key: String,
        request: &Object,
        rng: &mut RngStream,
    ) -> Option<Json> {
        let (source, dest) = (
            rng.index(self.replicas.len()),
            rng.index(self.replicas.len()),
        );
        if source != dest {
            let source = self.replicas[source].clone();
            self.replicas[dest].merge(source);
        }
        self.replicas[rng.index(self.replicas.len())].handle(key, request)
    }
}

impl Replica {
    fn handle(&mut self, key: String, request: &Object) -> Option<Json> {
        let (answer, change) = evaluate(request, self.values.get(&key).map(|(_, value)| value))?;
        if let Some(value) = change {
            self.values.insert(key, (self.clock, value));
            self.clock += 1;
        }
        Some(answer)
    }

    /// Merges `other` into this replica. The later write wins, and `other` wins ties.
    fn merge(&mut self, other: Replica) {
        self.clock = self.clock.max(other.clock);
        for (key, (time, value)) in other.values {
            if self.values.get(&key).is_none_or(|(ours, _)| *ours <= time) {
                self.values.insert(key, (time, value));
            }
        }
    }
}
