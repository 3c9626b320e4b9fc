//! `seq-kv`: a sequentially consistent store, in which reads may be stale.
//!
//! Every change creates a new, numbered state of the store. A request that changes nothing is answered from a
//! random state that is at least as new as the last one that the client saw. Any other request is applied to
//! the newest state.

use std::collections::{BTreeMap, VecDeque};

use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use super::key_value::evaluate;
use crate::address::Address;
use crate::json::Object;
use crate::rng_streams::RngStream;

/// The number of most recent states that remain readable.
const RETAINED: u64 = 32;

/// The state of `seq-kv`.
#[derive(Debug, Default)]
pub(super) struct Sequential {
    /// Each key's versions, oldest first, as `(number of the first state that has the value, value)`.
    versions: BTreeMap<String, VecDeque<(u64, Json)>>,
    /// The number of the newest state. State 0 is empty.
    newest: u64,
    /// The last state that each client saw.
    seen: FxHashMap<Address, u64>,
}

impl Sequential {
    /// Applies a request from `client` and returns the reply, or `None` for an unknown request type.
    pub(super) fn handle(
        &mut self,
        client: Address,
        key: String,
        request: &Object,
        rng: &mut RngStream,
    ) -> Option<Json> {
        let seen = self.seen.get(&client).copied().unwrap_or(0);
        let chosen = seen + rng.below(self.newest - seen + 1);
        let past = self.value(&key, self.retained(chosen));
        let (answer, change) = evaluate(request, past)?;
        if change.is_none() || change.as_ref() == past {
            self.seen.insert(client, chosen);
            return Some(answer);
        }
        let (answer, change) = evaluate(request, self.value(&key, self.newest))?;
        self.newest += 1;
        self.seen.insert(client, self.newest);
        if let Some(value) = change {
            self.set(key, value);
        }
        Some(answer)
    }

    /// Returns all retained versions as key-value pairs.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&String, &Json)> {
        self.versions
            .iter()
            .flat_map(|(key, versions)| versions.iter().map(move |(_, value)| (key, value)))
    }

    /// Returns the number of the state to read in place of state `chosen`, which may no longer be retained.
    /// Maelstrom keeps the states in a ring buffer and wraps around if a state is too old, so a client that
    /// has been idle for a long time may read any retained state.
    fn retained(&self, chosen: u64) -> u64 {
        let count = (self.newest + 1).min(RETAINED);
        let age = self.newest + 1 - chosen;
        let oldest = self.newest + 1 - count;
        oldest + (count - age % count) % count
    }

    fn value(&self, key: &str, state: u64) -> Option<&Json> {
        let versions = self.versions.get(key)?;
        versions
            .iter()
            .rev()
            .find(|&&(since, _)| since <= state)
            .map(|(_, value)| value)
    }

    /// Sets a key in the newest state, and discards its versions that can no longer be read.
    fn set(&mut self, key: String, value: Json) {
        let oldest = (self.newest + 1).saturating_sub(RETAINED);
        let versions = self.versions.entry(key).or_default();
        versions.push_back((self.newest, value));
        while versions.get(1).is_some_and(|&(since, _)| since <= oldest) {
            versions.pop_front();
        }
    }
}
