//! A list of values as the user typed it, and its TOML form.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The unparsed, comma-separated values of a parameter. In TOML, either an array or a single value in the
/// flag's syntax: `["50ms", "100ms"]`, `5`, `"50..=400:50"`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueList(pub String);

impl ValueList {
    /// Adds up the lists of a repeated flag. Returns `None` if there are none.
    pub fn joined<'a>(lists: impl IntoIterator<Item = &'a ValueList>) -> Option<ValueList> {
        let texts: Vec<&str> = lists.into_iter().map(|list| list.0.as_str()).collect();
        (!texts.is_empty()).then(|| ValueList(texts.join(",")))
    }
}

/// Converts one value to a TOML number if possible, and to a string otherwise.
fn to_toml(text: &str) -> toml::Value {
    let number = |number: f64| number.is_finite().then_some(toml::Value::Float(number));
    let whole = text.parse().ok().map(toml::Value::Integer);
    let number = whole.or_else(|| text.parse().ok().and_then(number));
    // Write a TOML number only if it reads back as the same text, because placeholders expand to the text as
    // the user typed it.
    number
        .filter(|number| from_toml(number).as_deref() == Some(text))
        .unwrap_or_else(|| text.into())
}

/// Converts a TOML scalar or array to the flag's syntax. Returns `None` for tables and dates.
fn from_toml(value: &toml::Value) -> Option<String> {
    // Quote an element that contains a comma, so that parsing can reject it instead of silently splitting it.
    let quoted = |text: String| {
        if text.contains(',') {
            format!("{text:?}")
        } else {
            text
        }
    };
    match value {
        toml::Value::Integer(number) => Some(number.to_string()),
        toml::Value::Float(number) => Some(number.to_string()),
        toml::Value::Boolean(flag) => Some(flag.to_string()),
        toml::Value::String(text) => Some(text.clone()),
        toml::Value::Array(list) => Some(
            list.iter()
                .map(|one| from_toml(one).map(quoted))
                .collect::<Option<Vec<_>>>()?
                .join(","),
        ),
        _ => None,
    }
}

impl Serialize for ValueList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.split(',').map(to_toml))
    }
}

impl<'de> Deserialize<'de> for ValueList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ValueList, D::Error> {
        let list = from_toml(&toml::Value::deserialize(deserializer)?).map(ValueList);
        list.ok_or_else(|| {
            D::Error::custom("write a number, a text such as \"50ms\", or a list of them")
        })
    }
}
