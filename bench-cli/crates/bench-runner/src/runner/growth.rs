//! Detects broadcast nodes whose messages multiply in size, because they keep every copy of a value.

use bench_evidence::error::RunError;
use bench_evidence::store::journal::Message;
use rustc_hash::FxHashSet;
use serde_json::Value as Json;

/// Shorter messages are not parsed.
const MIN_BYTES: usize = 1024;

/// A list has multiplied if it has this many entries for each operation of the run. One copy from each peer, or a
/// value that is spelled out in bytes, gives far fewer.
const MAX_ENTRIES_PER_OPERATION: usize = 200;

/// A list of fewer different numbers may be a bitmap.
const MIN_VALUES: usize = 3;

/// Examines a message whenever one is twice as long as the last that it has examined.
#[derive(Debug, Default)]
pub(super) struct GrowthGuard {
    seen_messages: usize,
    longest_bytes: usize,
    longest_list: Option<usize>,
}

impl GrowthGuard {
    /// Fails if a list in `messages` has grown far beyond what the `operations` so far can explain.
    pub(super) fn check(
        &mut self,
        messages: &[Message],
        operations: usize,
    ) -> Result<(), RunError> {
        let seen = std::mem::replace(&mut self.seen_messages, messages.len());
        messages
            .iter()
            .skip(seen)
            .try_for_each(|message| self.examine(&message.body, operations))
    }

    fn examine(&mut self, body: &str, operations: usize) -> Result<(), RunError> {
        if body.len() < MIN_BYTES.max(2 * self.longest_bytes) {
            return Ok(());
        }
        self.longest_bytes = body.len();

        let list = longest_list(&serde_json::from_str(body).unwrap_or_default());
        let values: FxHashSet<u64> = list.iter().copied().collect();
        // Clients count their values up from 0.
        if values.len() < MIN_VALUES || values.iter().any(|value| *value > 2 * operations as u64) {
            return Ok(());
        }

        let has_grown = self
            .longest_list
            .replace(list.len())
            .is_some_and(|before| before < list.len());
        if !has_grown || list.len() < MAX_ENTRIES_PER_OPERATION * operations {
            return Ok(());
        }
        let what = format!(
            "messages repeat the same values and keep growing (one has {} entries, but only {} different values). \
             Store each value once, for example in a set",
            list.len(),
            values.len()
        );
        Err(RunError::Limit { what })
    }
}

fn longest_list(json: &Json) -> Vec<u64> {
    let lists: Vec<Vec<u64>> = match json {
        Json::Array(items) if items.iter().all(Json::is_u64) => {
            return items.iter().filter_map(Json::as_u64).collect();
        }
        Json::Array(items) => items.iter().map(longest_list).collect(),
        Json::Object(fields) => fields.values().map(longest_list).collect(),
        _ => Vec::new(),
    };
    lists.into_iter().max_by_key(Vec::len).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends lists of these `lengths`, which cycle through `values` numbers, after 40 operations.
    fn is_stopped(lengths: &[usize], values: u64) -> bool {
        let mut guard = GrowthGuard::default();
        lengths.iter().any(|length| {
            let list: Vec<u64> = (0..values).cycle().take(*length).collect();
            guard
                .examine(&serde_json::json!({ "values": list }).to_string(), 40)
                .is_err()
        })
    }

    #[test]
    fn only_values_that_multiply_end_a_run() {
        assert!(is_stopped(&[1_000, 3_000, 9_000], 20));
        assert!(
            !is_stopped(&[480, 1_000], 20),
            "a few copies from each peer"
        );
        assert!(!is_stopped(&[1_000, 3_000, 9_000], 2), "a bitmap");
        assert!(!is_stopped(&[1_000, 3_000, 9_000], 256), "bytes");
        assert!(!is_stopped(&[9_000, 9_000], 20), "a table of fixed size");
    }
}
