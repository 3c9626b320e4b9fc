//! A list of values as the user typed it, and its TOML form.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The values of a parameter, each as it is typed. In a file it is a list, or one value, which may be a list
/// or a range as its flag takes it: `["50ms", "100ms"]`, `5`, `"50..=400:50"`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueList(pub String);

/// A number as a number, everything else as text.
fn written(text: &str) -> toml::Value {
    let number = |number: f64| number.is_finite().then_some(toml::Value::Float(number));
    let whole = text.parse().ok().map(toml::Value::Integer);
    let number = whole.or_else(|| text.parse().ok().and_then(number));
    // Only if it reads back as it was typed: placeholders stand for the text.
    number.filter(|number| typed(number).as_deref() == Some(text)).unwrap_or_else(|| text.into())
}

/// The value as it would be typed, if it is one or a list of some.
fn typed(value: &toml::Value) -> Option<String> {
    // A comma would divide a part of a list, so that it gets quotes, which no value may have.
    let quoted = |text: String| if text.contains(',') { format!("{text:?}") } else { text };
    match value {
        toml::Value::Integer(number) => Some(number.to_string()),
        toml::Value::Float(number) => Some(number.to_string()),
        toml::Value::Boolean(flag) => Some(flag.to_string()),
        toml::Value::String(text) => Some(text.clone()),
        toml::Value::Array(list) => {
            Some(list.iter().map(|one| typed(one).map(quoted)).collect::<Option<Vec<_>>>()?.join(","))
        }
        _ => None,
    }
}

impl Serialize for ValueList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.split(',').map(written))
    }
}

impl<'de> Deserialize<'de> for ValueList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ValueList, D::Error> {
        let list = typed(&toml::Value::deserialize(deserializer)?).map(ValueList);
        list.ok_or_else(|| D::Error::custom("write a number, a text such as \"50ms\", or a list of them"))
    }
}
