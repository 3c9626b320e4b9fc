//! JSON values, and the log of those that a node knows.

use std::ops::Range;
use std::sync::Mutex;

use rustc_hash::{FxBuildHasher, FxHashSet};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

/// The maximum size of a value in bytes of canonical JSON; longer values are rejected. The limit ensures that
/// a retransmission probe, which holds up to 64 values, fits into one input line.
pub const MAX_VALUE: usize = 512 << 10;

/// Any JSON value, in a compact form that is cheap to compare. Two values are equal if their canonical texts
/// are. White space, the order of an object's keys and the escapes in a string do not matter. If a key occurs
/// twice, the last one counts. Numbers keep the digits in which they were written, so that none loses
/// precision: `1`, `1.0` and `1e0` are three values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Value {
    /// An integer that fits in an `i64`; by far the most common value.
    Int(i64),
    /// Any other value, as canonical compact JSON. The text is interned for the life of the process, since a
    /// node never forgets a value. This makes `Value` `Copy`.
    Other(&'static str),
}

const _: () = assert!(size_of::<Value>() == 16);

impl Value {
    /// Reads one JSON value.
    ///
    /// # Errors
    /// If `text` is not JSON, is nested more than 127 deep, is longer than [`MAX_VALUE`], or holds a string
    /// that is not Unicode.
    pub fn from_json(text: &str) -> serde_json::Result<Value> {
        serde_json::from_str(text)
    }

    /// Creates a value from JSON text that is already canonical.
    pub(crate) fn from_canonical(text: &str) -> Value {
        match text.parse() {
            Ok(int) if text != "-0" => Value::Int(int),
            _ => Value::Other(intern(text)),
        }
    }

    /// Returns an upper bound on the length of the value's JSON text.
    fn length(&self) -> usize {
        match self {
            // The longest `i64` has 19 digits and a sign.
            Value::Int(_) => 20,
            Value::Other(text) => text.len(),
        }
    }
}

impl From<i64> for Value {
    fn from(int: i64) -> Value {
        Value::Int(int)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
        let text = <&RawValue>::deserialize(deserializer)?.get();
        if text.parse::<i64>().is_ok() {
            return Ok(Value::from_canonical(text));
        }
        let parsed: serde_json::Value = serde_json::from_str(text).map_err(D::Error::custom)?;
        let canonical = parsed.to_string();
        if canonical.len() > MAX_VALUE {
            return Err(D::Error::custom(format_args!(
                "a value is longer than {MAX_VALUE} bytes"
            )));
        }
        Ok(Value::Other(intern(&canonical)))
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Int(int) => int.serialize(serializer),
            Value::Other(text) => {
                let text: &RawValue = serde_json::from_str(text).expect("it was read as JSON");
                text.serialize(serializer)
            }
        }
    }
}

fn intern(text: &str) -> &'static str {
    static ALL: Mutex<FxHashSet<&str>> = Mutex::new(FxHashSet::with_hasher(FxBuildHasher));
    let mut all = ALL.lock().expect("nothing panics while it has the lock");
    all.get(text).copied().unwrap_or_else(|| {
        let text = Box::leak(Box::from(text));
        all.insert(text);
        text
    })
}

/// Returns how many leading `values` fit into `bytes` as comma-separated JSON. At least one, unless empty.
pub(crate) fn fitting(values: &[Value], bytes: usize) -> usize {
    if values.len() <= bytes / (MAX_VALUE + 1) {
        return values.len();
    }
    let mut length = 0;
    let fits = |value: &&Value| {
        length += value.length() + 1;
        length <= bytes
    };
    values
        .iter()
        .take_while(fits)
        .count()
        .max(1)
        .min(values.len())
}

/// The values that a node knows, without duplicates, in the order in which they arrived.
///
/// Costs 16 bytes per value for the log. The duplicate filter adds one byte for each number up to the largest
/// below [`FLAGS`], rounded up to a power of two, and 20 to 40 bytes for any other value.
#[derive(Clone, Debug, Default)]
pub struct Values {
    log: Vec<Value>,
    known: Known,
}

impl Values {
    /// Adds `value` unless it is known. Returns its index in the log if it was new.
    pub fn insert(&mut self, value: &Value) -> Option<u32> {
        let new = self.insert_all(std::slice::from_ref(value));
        (!new.is_empty()).then_some(new.start)
    }

    /// Adds the `values` that are not yet known. Returns their indices in the log.
    pub fn insert_all(&mut self, values: &[Value]) -> Range<u32> {
        let before = log_index(self.log.len());
        self.log
            .extend(values.iter().filter(|value| self.known.insert(**value)));
        before..log_index(self.log.len())
    }

    /// Returns the number of values.
    #[expect(clippy::len_without_is_empty, reason = "nothing asks")]
    pub fn len(&self) -> usize {
        self.log.len()
    }

    /// Returns whether `value` is known.
    pub fn contains(&self, value: &Value) -> bool {
        match *value {
            Value::Int(int @ 0..FLAGS) => self.known.flags.get(int as usize) == Some(&true),
            _ => self.known.others.contains(value),
        }
    }

    /// Returns all values in order of arrival. The log only grows, so a prefix of it never changes.
    pub fn as_slice(&self) -> &[Value] {
        &self.log
    }
}

fn log_index(position: usize) -> u32 {
    u32::try_from(position).expect("memory ends before 2^32 values")
}

/// Non-negative integers below this are tracked by a one-byte flag instead of a hash entry, which is twenty
/// times as large. The bound limits the flags to 1 MiB, whatever numbers clients choose.
const FLAGS: i64 = 1 << 20;

/// The set of known values, for filtering duplicates.
#[derive(Clone, Debug, Default)]
struct Known {
    /// Whether each integer in `0..FLAGS` is known. Grows on demand.
    flags: Vec<bool>,
    others: FxHashSet<Value>,
}

impl Known {
    /// Adds a value. Returns whether it is new.
    fn insert(&mut self, value: Value) -> bool {
        let Value::Int(int @ 0..FLAGS) = value else {
            return self.others.insert(value);
        };
        let index = int as usize;
        if index >= self.flags.len() {
            self.flags.resize((index + 1).next_power_of_two(), false);
        }
        !std::mem::replace(&mut self.flags[index], true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> String {
        serde_json::to_string(&Value::from_json(text).expect("valid"))
            .expect("a value has a JSON form")
    }

    #[test]
    fn integers_are_compact_and_others_keep_their_digits() {
        for int in [0, 1, -1, 42, i64::MAX, i64::MIN] {
            assert_eq!(Value::from_json(&int.to_string()).unwrap(), Value::Int(int));
            assert_eq!(json(&int.to_string()), int.to_string());
        }
        for text in [
            "9223372036854775808",
            "-0",
            "1.0",
            "1e+0",
            "123456789012345678901234567890.10",
            "null",
            "true",
        ] {
            assert!(
                matches!(Value::from_json(text), Ok(Value::Other(_))),
                "{text}"
            );
            assert_eq!(json(text), text);
        }
        assert_ne!(
            Value::from_json("1").unwrap(),
            Value::from_json("1.0").unwrap()
        );
    }

    #[test]
    fn spelling_does_not_matter() {
        assert_eq!(
            json(r#" { "b" : [ 1 , {} ] , "a" : "\u0041\/" } "#),
            r#"{"a":"A/","b":[1,{}]}"#
        );
        assert_eq!(json(r#"{"a":1,"b":2}"#), json(r#"{"b":2, "a":1}"#));
        assert_eq!(json(r#"{"a":1,"a":2}"#), r#"{"a":2}"#);
        assert_eq!(json(r#""ü\n\u0000""#), r#""ü\n\u0000""#);
    }

    #[test]
    fn invalid_values_are_refused() {
        for text in [
            "",
            "  ",
            "01",
            "+1",
            "[1",
            "{\"a\"}",
            "\"\\ud800\"",
            "nul",
            "1 2",
            "NaN",
        ] {
            assert!(Value::from_json(text).is_err(), "{text:?}");
        }
        let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(Value::from_json(&nested(127)).is_ok());
        assert!(Value::from_json(&nested(128)).is_err());
        assert!(Value::from_json(&nested(100_000)).is_err());
    }

    #[test]
    fn values_that_are_too_long_are_refused() {
        let string = |bytes: usize| format!("\"{}\"", "x".repeat(bytes - 2));
        assert!(Value::from_json(&string(MAX_VALUE)).is_ok());
        assert!(
            Value::from_json(&string(MAX_VALUE + 1))
                .unwrap_err()
                .to_string()
                .contains("longer")
        );
    }

    #[test]
    fn a_batch_is_measured_by_the_length_of_its_text() {
        let values: Vec<Value> = (0..10).map(|_| Value::Other("xxxxxxxxx")).collect();
        assert_eq!(fitting(&values, 100), 10);
        assert_eq!(fitting(&values, 99), 9);
        assert_eq!(fitting(&values, 1), 1);
        assert_eq!(fitting(&[], 1), 0);
    }

    #[test]
    fn numbers_are_known_wherever_they_are_stored() {
        let mut values = Values::default();
        let numbers = [0, 63, 64, 7, FLAGS - 1, FLAGS, i64::MAX, -1, i64::MIN];
        for (index, number) in (0..).zip(numbers) {
            assert!(!values.contains(&number.into()));
            assert_eq!(values.insert(&number.into()), Some(index));
            assert!(values.contains(&number.into()));
            assert_eq!(values.insert(&number.into()), None);
        }
        assert!(!values.contains(&65.into()) && !values.contains(&(-64).into()));
    }

    #[test]
    fn batches_with_known_values_add_the_others() {
        let mut values = Values::default();
        let batch = |numbers: &[i64]| numbers.iter().copied().map(Value::Int).collect::<Vec<_>>();
        for (numbers, new) in [
            (&[][..], 0..0),
            (&[3], 0..1),
            (&[3], 1..1),
            (&[1, 3, 3, 2, 5000], 1..4),
            (&[2, 1], 4..4),
        ] {
            assert_eq!(values.insert_all(&batch(numbers)), new, "{numbers:?}");
        }
        assert_eq!(values.as_slice(), batch(&[3, 1, 2, 5000]));
    }

    #[test]
    fn the_log_keeps_order_and_drops_duplicates() {
        let mut values = Values::default();
        assert_eq!(values.insert(&Value::Int(5)), Some(0));
        assert_eq!(values.insert(&Value::Int(5)), None);
        assert_eq!(values.insert(&Value::from_json("\"5\"").unwrap()), Some(1));
        assert_eq!(values.len(), 2);
    }
}
