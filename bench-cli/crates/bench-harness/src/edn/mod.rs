//! EDN, the notation in which Maelstrom writes `results.edn` and `history.edn`.
//!
//! [`parse`] reads a [`Value`]. [`Display`](std::fmt::Display) and [`Value::pretty`] print one as Maelstrom
//! does.

mod read;
mod write;

use std::borrow::Cow;

pub use self::read::{ReadError, parse};

/// An EDN value.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// `nil`
    Nil,
    /// `true` or `false`
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A floating-point number. Maelstrom prints 32-bit floats; convert those with [`shortest`].
    Float(f64),
    /// A ratio, or an integer beyond 64 bits, as text.
    Number(String),
    /// A string, without quotes and escapes.
    Str(String),
    /// A keyword, without its colon.
    Keyword(Cow<'static, str>),
    /// A symbol.
    Symbol(String),
    /// `( … )`
    List(Vec<Value>),
    /// `[ … ]`
    Vector(Vec<Value>),
    /// `#{ … }`
    Set(Vec<Value>),
    /// `{ … }`, in the order written.
    Map(Vec<(Value, Value)>),
    /// A tagged value, `#tag value`. It is used only for output, because [`parse`] drops tags.
    Tagged(&'static str, Box<Value>),
}

impl Value {
    /// Creates a keyword. `name` has no leading colon.
    pub(crate) const fn keyword(name: &'static str) -> Value {
        Value::Keyword(Cow::Borrowed(name))
    }

    /// Creates a map with keyword keys.
    pub fn record(entries: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
        Value::Map(
            entries
                .into_iter()
                .map(|(key, value)| (Value::keyword(key), value))
                .collect(),
        )
    }

    /// Looks up a map key by its EDN text, such as `:valid?` or `0.5`.
    pub fn get(&self, key: &str) -> Option<&Value> {
        let is_key = |candidate: &Value| match candidate {
            Value::Keyword(name) => key.strip_prefix(':') == Some(name),
            other => other.to_string() == key,
        };
        self.entries()?
            .iter()
            .find(|(candidate, _)| is_key(candidate))
            .map(|(_, value)| value)
    }

    /// Follows a path of keys through nested maps, like Clojure's `get-in`. See [`Value::get`].
    pub fn at(&self, path: &[&str]) -> Option<&Value> {
        path.iter().try_fold(self, |value, key| value.get(key))
    }

    /// Returns the value of an [`Int`](Value::Int). Does not convert floats.
    pub fn as_int(&self) -> Option<i64> {
        if let Value::Int(int) = self {
            Some(*int)
        } else {
            None
        }
    }

    /// Returns the value of a float, or of an integer converted to a float.
    pub fn as_float(&self) -> Option<f64> {
        match self {
            Value::Int(int) => Some(*int as f64),
            Value::Float(float) => Some(*float),
            _ => None,
        }
    }

    /// Returns the entries of a map, in the order written.
    pub fn entries(&self) -> Option<&[(Value, Value)]> {
        if let Value::Map(entries) = self {
            Some(entries)
        } else {
            None
        }
    }

    /// Returns the items of a list or a vector, but not of a set.
    pub fn items(&self) -> Option<&[Value]> {
        if let Value::List(items) | Value::Vector(items) = self {
            Some(items)
        } else {
            None
        }
    }
}

/// Converts to the `f64` that prints with the same digits: `0.1`, not `0.10000000149011612`.
pub(crate) fn shortest(value: f32) -> f64 {
    value.to_string().parse().unwrap_or(f64::from(value))
}
