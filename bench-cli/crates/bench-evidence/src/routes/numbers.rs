//! Reduces message bodies to their numbers, grouped by field.

use std::fmt;
use std::hash::{BuildHasher as _, Hash};
use std::ops::Range;

use rustc_hash::{FxBuildHasher, FxHashMap};
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// The hash of a message type and a path.
pub(super) type Field = u64;

/// The index of a number that no client has broadcast.
const NO_VALUE: u32 = u32::MAX;

/// The numbers of all bodies so far.
#[derive(Default)]
pub(super) struct Scanned {
    /// The index of each number that a client has broadcast.
    pub(super) indices: FxHashMap<i64, u32>,
    /// Each run of numbers in one field, as a range of `values`.
    pub(super) fields: Vec<(Field, Range<usize>)>,
    pub(super) values: Vec<u32>,
    /// The type of the body that is being scanned.
    kind: String,
}

impl Scanned {
    /// Adds the numbers of a body. Returns its type, and its range of `fields`.
    pub(super) fn add(&mut self, body: &str) -> (String, Range<usize>) {
        let first = self.fields.len();
        let root = Part {
            scanned: self,
            path: 0,
            depth: 0,
            first,
            is_in_list: false,
        };
        // A body that is nested too deeply keeps the numbers that were found until then.
        let _ = root.deserialize(&mut serde_json::Deserializer::from_str(body));
        let kind = std::mem::take(&mut self.kind);
        self.fields[first..]
            .iter_mut()
            .for_each(|(field, _)| *field = extended(*field, &kind));
        (kind, first..self.fields.len())
    }
}

fn extended(path: Field, step: impl Hash) -> Field {
    FxBuildHasher.hash_one((path, step))
}

/// A part of a body that is about to be scanned.
struct Part<'a> {
    scanned: &'a mut Scanned,
    path: Field,
    depth: u32,
    /// The index of the body's first entry in `fields`.
    first: usize,
    is_in_list: bool,
}

impl Part<'_> {
    fn child(&mut self, step: impl Hash, is_in_list: bool) -> Part<'_> {
        let (path, depth) = (extended(self.path, step), self.depth + 1);
        Part {
            scanned: self.scanned,
            path,
            depth,
            first: self.first,
            is_in_list,
        }
    }

    fn push(self, number: Option<i64>) {
        let Scanned {
            indices,
            fields,
            values,
            ..
        } = self.scanned;
        values.push(
            number
                .and_then(|number| indices.get(&number).copied())
                .unwrap_or(NO_VALUE),
        );
        match fields[self.first..].last_mut() {
            Some((field, range)) if *field == self.path => range.end += 1,
            _ => fields.push((self.path, values.len() - 1..values.len())),
        }
    }
}

impl<'de> DeserializeSeed<'de> for Part<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Part<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON value")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, number: i64) -> Result<(), E> {
        self.push(Some(number));
        Ok(())
    }

    fn visit_u64<E>(self, number: u64) -> Result<(), E> {
        self.push(number.try_into().ok());
        Ok(())
    }

    fn visit_f64<E>(self, number: f64) -> Result<(), E> {
        self.push((number.fract() == 0.0).then_some(number as i64));
        Ok(())
    }

    fn visit_str<E>(self, text: &str) -> Result<(), E> {
        if let Ok(number) = text.parse() {
            self.push(Some(number));
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<(), A::Error> {
        /// A list in a list may be a tuple such as `[value, sequence number]`, whose places are different fields.
        const MAX_TUPLE: usize = 4;
        let last = if self.is_in_list { MAX_TUPLE } else { 0 };
        let mut place = 0;
        while items.next_element_seed(self.child(place, true))?.is_some() {
            place = last.min(place + 1);
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut entries: A) -> Result<(), A::Error> {
        while let Some(Key(key)) = entries.next_key()? {
            match &*key {
                // With the feature `arbitrary_precision`, this is how a float or a big integer arrives.
                "$serde_json::private::Number" => {
                    return self
                        .visit_f64(entries.next_value::<String>()?.parse().unwrap_or(f64::NAN));
                }
                "type" if self.depth == 0 => self.scanned.kind = entries.next_value()?,
                "msg_id" | "in_reply_to" => drop(entries.next_value::<IgnoredAny>()?),
                // Such a key is data, such as a value or the name of a node.
                _ if key.contains(|letter: char| letter.is_ascii_digit()) => {
                    self.child("key", false).visit_str::<A::Error>(&key)?;
                    entries.next_value_seed(self.child("entry", false))?;
                }
                name => entries.next_value_seed(self.child(name, false))?,
            }
        }
        Ok(())
    }
}

/// A key that is copied only if it has escapes.
#[derive(serde::Deserialize)]
#[serde(transparent)]
struct Key<'a>(#[serde(borrow)] std::borrow::Cow<'a, str>);
