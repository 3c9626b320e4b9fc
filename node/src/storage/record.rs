//! The log's line format: a checksum, a space, and the record.

use serde_json::value::RawValue;

use crate::message::Incarnation;
use crate::values::{Value, Values};

/// The CRC-32 of a line and of the checksum before it; zero at the file's start.
///
/// Chaining makes a line valid at only one position, so leftovers of an older file are not read as part of
/// this log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checksum(u32);

impl Checksum {
    const DIGITS: usize = 8;

    fn then(self, body: &[u8]) -> Checksum {
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&self.0.to_le_bytes());
        hasher.update(body);
        Checksum(hasher.finalize())
    }

    /// Formats `body` as the next line of the log, and advances `self` to that line's checksum.
    pub fn line(&mut self, body: &str) -> String {
        *self = self.then(body.as_bytes());
        format!("{:08x} {body}\n", self.0)
    }
}

/// The valid contents of a log.
#[derive(Clone, Debug, Default)]
pub struct Held {
    /// The values, each once, in the order in which they were written.
    pub values: Values,
    /// The incarnation that the node's most recent start recorded, if any.
    pub incarnation: Option<Incarnation>,
    /// The length in bytes of all lines up to the first that is torn or corrupt.
    pub length: usize,
    /// The checksum of the last valid line.
    pub checksum: Checksum,
}

/// Reads a log up to the first line that is torn or corrupt.
pub fn read(bytes: &[u8]) -> Held {
    let mut held = Held::default();
    while let Some(length) = bytes[held.length..].iter().position(|byte| *byte == b'\n') {
        let line = &bytes[held.length..held.length + length];
        let Some(checksum) = held.take(line) else {
            break;
        };
        held.checksum = checksum;
        held.length += length + 1;
    }
    held
}

/// Returns whether a file begins as a log does: with a `life` record, which may be torn or corrupt. A power failure can
/// leave zeros in the place of any bytes.
pub fn begins_as_log(bytes: &[u8]) -> bool {
    const NAME: &[u8] = b" life ";
    let line = bytes
        .split(|byte| *byte == b'\n')
        .next()
        .unwrap_or_default();
    let fits = |(index, byte): (usize, &u8)| match index.checked_sub(Checksum::DIGITS) {
        _ if *byte == 0 => true,
        None => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
        Some(index) => NAME
            .get(index)
            .map_or(byte.is_ascii_digit(), |letter| letter == byte),
    };

    let is_torn = line.len() == bytes.len();
    let has_all_parts = line.len() > Checksum::DIGITS + NAME.len();
    (is_torn || has_all_parts) && line.iter().enumerate().all(fits)
}

impl Held {
    /// Verifies and applies a line without its newline. Returns its checksum, or `None` if it is corrupt.
    fn take(&mut self, line: &[u8]) -> Option<Checksum> {
        let (digits, body) = line.split_at_checked(Checksum::DIGITS)?;
        let body = body.strip_prefix(b" ")?;
        let checksum = self.checksum.then(body);
        if digits != format!("{:08x}", checksum.0).as_bytes() {
            return None;
        }
        let body = std::str::from_utf8(body).ok()?;
        if let Some(number) = body.strip_prefix("life ") {
            self.incarnation = Some(Incarnation(number.parse().ok()?));
        } else {
            let list: Vec<&RawValue> = serde_json::from_str(body.strip_prefix("values ")?).ok()?;
            for value in list {
                self.values.insert(&Value::from_canonical(value.get()));
            }
        }
        Some(checksum)
    }
}

/// Formats the `life` record, which a node appends at each start to store its new incarnation number.
pub fn life(incarnation: Incarnation) -> String {
    format!("life {}", incarnation.0)
}

/// Formats a record of values. Canonical JSON has no newlines, so it fits on one line.
pub fn values(values: &[Value]) -> String {
    "values ".to_owned() + &serde_json::to_string(values).expect("values have a JSON form")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Encodes a log with one line per batch.
    fn log(batches: &[Vec<Value>]) -> Vec<u8> {
        let mut checksum = Checksum::default();
        let mut log = checksum.line(&life(Incarnation(7)));
        batches
            .iter()
            .for_each(|batch| log += &checksum.line(&values(batch)));
        log.into_bytes()
    }

    fn value() -> impl Strategy<Value = Value> {
        prop_oneof![
            any::<i64>().prop_map(Value::Int),
            ".{0,12}".prop_map(|text| {
                Value::from_json(&serde_json::to_string(&text).expect("a string")).expect("a value")
            }),
        ]
    }

    fn batches() -> impl Strategy<Value = Vec<Vec<Value>>> {
        prop::collection::vec(prop::collection::vec(value(), 0..5), 0..8)
    }

    fn distinct(batches: &[Vec<Value>]) -> Vec<Value> {
        let mut values = Values::default();
        for value in batches.iter().flatten() {
            values.insert(value);
        }
        values.as_slice().to_vec()
    }

    #[test]
    fn the_format_is_pinned() {
        let text = String::from_utf8(log(&[vec![
            Value::Int(1000),
            Value::from_json("\"x\"").unwrap(),
        ]]))
        .unwrap();
        assert_eq!(text, "75f692d2 life 7\n77ce5256 values [1000,\"x\"]\n");
    }

    proptest! {
        #![proptest_config(crate::props::config(400))]

        #[test]
        fn a_log_is_read_back(batches in batches()) {
            let bytes = log(&batches);
            let held = read(&bytes);
            prop_assert_eq!(held.values.as_slice(), distinct(&batches));
            prop_assert_eq!((held.length, held.incarnation), (bytes.len(), Some(Incarnation(7))));
        }

        /// Simulates a crash during a write by cutting the log at any byte. Only complete lines may be
        /// recovered.
        #[test]
        fn a_truncated_log_holds_whole_batches(batches in batches(), cut in any::<prop::sample::Index>()) {
            let mut bytes = log(&batches);
            bytes.truncate(cut.index(bytes.len() + 1));
            let held = read(&bytes);
            let whole = bytes.iter().filter(|byte| **byte == b'\n').count().saturating_sub(1);
            prop_assert_eq!(held.values.as_slice(), distinct(&batches[..whole]));
        }

        /// Simulates disk corruption with random bytes. The recovered values must be a prefix of those
        /// written.
        #[test]
        fn a_corrupt_log_holds_a_prefix(
            batches in batches(),
            at in any::<prop::sample::Index>(),
            garbage in prop::collection::vec(any::<u8>(), 1..40),
            keep_the_rest in any::<bool>(),
        ) {
            let sound = log(&batches);
            let at = at.index(sound.len() + 1);
            let mut bytes = sound[..at].to_vec();
            bytes.extend_from_slice(&garbage);
            if keep_the_rest {
                bytes.extend_from_slice(&sound[(at + garbage.len()).min(sound.len())..]);
            }
            let held = read(&bytes);
            prop_assert!(distinct(&batches).starts_with(held.values.as_slice()));
            prop_assert!(held.length <= bytes.len());
        }

        /// After a crash, a file system may return misplaced lines. They must be rejected.
        #[test]
        fn a_repeated_or_missing_line_ends_the_log(
            batches in batches(),
            line in any::<prop::sample::Index>(),
        ) {
            let sound = log(&batches);
            let lines: Vec<&[u8]> = sound.split_inclusive(|byte| *byte == b'\n').collect();
            let line = line.index(lines.len());
            let mut repeated = lines.clone();
            repeated.insert(line, lines[line]);
            let held = read(&repeated.concat());
            prop_assert_eq!(held.length, lines[..=line].concat().len());
            let missing = [&lines[..line], &lines[line + 1..]].concat();
            prop_assert_eq!(read(&missing.concat()).length, lines[..line].concat().len());
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let held = read(&bytes);
            prop_assert!(held.length <= bytes.len());
        }
    }
}
