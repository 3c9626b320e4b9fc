//! Parses the nodes' JSON as Maelstrom does, and converts between JSON and EDN.
//!
//! Maelstrom takes the first value of a line and ignores the rest. Strings may contain control characters,
//! and whole numbers have any size. Numbers keep the digits that the node wrote.

use serde_json::{Map, Value};

use crate::edn;

pub type Object = Map<String, Value>;

/// The error for text that does not begin with a JSON value.
#[derive(Debug, thiserror::Error)]
pub enum NotJson {
    /// Arrays and objects nest deeper than Maelstrom's parser allows.
    #[error("arrays and objects nest deeper than {MAX_DEPTH} levels")]
    TooDeep,
    /// A syntax error.
    #[error("{0}")]
    Syntax(serde_json::Error),
}

/// The maximum nesting depth of arrays and objects, as in Maelstrom's parser.
const MAX_DEPTH: usize = 1_000;

/// Returns whether `text` has enough opening brackets that it might exceed the nesting limit. This is a cheap
/// pre-check: if it returns false, the text is certainly within the limit.
pub fn may_be_too_deep(text: &str) -> bool {
    text.len() > MAX_DEPTH && memchr::memchr2_iter(b'[', b'{', text.as_bytes()).count() > MAX_DEPTH
}

/// Parses the first JSON value in `text` and ignores the rest.
///
/// # Errors
/// If the text does not begin with a value.
pub fn first_value(text: &str) -> Result<Value, NotJson> {
    if may_be_too_deep(text) && depth(text) > MAX_DEPTH {
        return Err(NotJson::TooDeep);
    }
    let first = |text: &str| {
        let mut reader = serde_json::Deserializer::from_str(text);
        // By default, `serde_json` allows only 127 levels of nesting, fewer than Maelstrom does.
        reader.disable_recursion_limit();
        reader.into_iter().next()
    };
    let read =
        first(text).map(|read| read.or_else(|error| first(&escaped(text)).unwrap_or(Err(error))));
    read.unwrap_or_else(|| serde_json::from_str(text))
        .map_err(NotJson::Syntax)
}

/// Returns the nesting depth of the first array or object in `text`.
fn depth(text: &str) -> usize {
    let (mut depth, mut deepest, mut is_string, mut is_escape) = (0_usize, 0, false, false);
    for byte in text.bytes() {
        match byte {
            b'"' if !is_escape => is_string = !is_string,
            b'[' | b'{' if !is_string => depth += 1,
            b']' | b'}' if !is_string => depth = depth.saturating_sub(1),
            _ => {}
        }
        deepest = deepest.max(depth);
        is_escape = byte == b'\\' && !is_escape;
        if depth == 0 && deepest > 0 {
            break;
        }
    }
    deepest
}

/// Escapes control characters inside string literals, which Maelstrom accepts and `serde_json` rejects.
fn escaped(text: &str) -> String {
    let (mut escaped, mut is_string, mut is_escape) =
        (String::with_capacity(text.len()), false, false);
    for character in text.chars() {
        if is_string && character < ' ' {
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            escaped.push(character);
        }
        is_string ^= character == '"' && !is_escape;
        is_escape = character == '\\' && !is_escape;
    }
    escaped
}

/// Formats `text` as a JSON string literal.
pub fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// Converts JSON to EDN. Object keys stay strings.
pub fn to_edn(value: &Value) -> edn::Value {
    match value {
        Value::Null => edn::Value::Nil,
        Value::Bool(value) => edn::Value::Bool(*value),
        Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(int), _) => edn::Value::Int(int),
            (None, Some(float)) if !is_whole(number) => edn::Value::Float(float),
            _ => edn::Value::Number(number.to_string()),
        },
        Value::String(text) => edn::Value::Str(text.clone()),
        Value::Array(items) => edn::Value::Vector(items.iter().map(to_edn).collect()),
        Value::Object(fields) => {
            let entry =
                |(key, value): (&String, &Value)| (edn::Value::Str(key.clone()), to_edn(value));
            edn::Value::Map(fields.iter().map(entry).collect())
        }
    }
}

/// Converts EDN to JSON. Keywords become strings, and forms that JSON lacks become their EDN text.
pub fn from_edn(value: &edn::Value) -> Value {
    match value {
        edn::Value::Nil => Value::Null,
        edn::Value::Bool(value) => Value::Bool(*value),
        edn::Value::Int(int) => Value::from(*int),
        edn::Value::Float(float) => Value::from(*float),
        edn::Value::Str(text) => Value::from(text.as_str()),
        edn::Value::Keyword(name) => Value::from(&**name),
        edn::Value::List(items) | edn::Value::Vector(items) | edn::Value::Set(items) => {
            items.iter().map(from_edn).collect()
        }
        edn::Value::Map(entries) => {
            let key = |key: &edn::Value| match key {
                edn::Value::Str(text) => text.clone(),
                other => other.to_string().trim_start_matches(':').to_owned(),
            };
            entries
                .iter()
                .map(|(name, value)| (key(name), from_edn(value)))
                .collect()
        }
        other => Value::from(other.to_string()),
    }
}

/// Converts an object to an EDN map with keyword keys, as Maelstrom prints messages. Keys that are not valid
/// keywords stay strings.
pub(crate) fn record(fields: &Object) -> edn::Value {
    let is_name = |key: &str| {
        let is_fit = |c: char| c.is_alphanumeric() || "-_?!*+.".contains(c);
        key.starts_with(char::is_alphabetic) && key.chars().all(is_fit)
    };
    let key = |key: &str| match is_name(key) {
        true => edn::Value::Keyword(key.to_owned().into()),
        false => edn::Value::Str(key.to_owned()),
    };
    edn::Value::Map(
        fields
            .iter()
            .map(|(name, value)| (key(name), to_edn(value)))
            .collect(),
    )
}

/// Returns whether a number is written without a decimal point or an exponent.
pub fn is_whole(number: &serde_json::Number) -> bool {
    number
        .as_str()
        .bytes()
        .all(|byte| byte == b'-' || byte.is_ascii_digit())
}

/// Normalizes floats so that equal values serialize identically: `1.00` becomes `1.0`. Object keys are
/// already sorted.
pub(crate) fn canonical(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(canonical).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .map(|(key, value)| (key, canonical(value)))
            .collect(),
        Value::Number(number) if !is_whole(&number) => {
            // Adding zero makes negative zero positive.
            number
                .as_f64()
                .map_or(Value::Number(number), |float| Value::from(float + 0.0))
        }
        scalar => scalar,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text(input: &str) -> String {
        first_value(input).map_or_else(
            |error| format!("not JSON: {error}"),
            |value| value.to_string(),
        )
    }

    #[test]
    fn the_first_value_of_a_line_counts() {
        for (input, written) in [
            (r#"{"a":1},"#, r#"{"a":1}"#),
            (r#"{"a":1}{"a":2}"#, r#"{"a":1}"#),
            ("[1] nonsense", "[1]"),
            (
                r#" {"b":1,"a":2,"b":{"c":4,"c":5}}"#,
                r#"{"a":2,"b":{"c":5}}"#,
            ),
            ("\"a\tb\u{1}c\\\"\t\"", r#""a\tb\u0001c\"\t""#),
        ] {
            assert_eq!(text(input), written, "{input}");
        }
    }

    #[test]
    fn numbers_keep_their_digits() {
        let digits = "123456789".repeat(20);
        for (number, edn) in [
            ("9223372036854775808", "9223372036854775808"),
            (digits.as_str(), digits.as_str()),
            ("-7", "-7"),
            ("1.50", "1.5"),
            ("2e+3", "2000.0"),
        ] {
            assert_eq!(text(number), number);
            assert_eq!(to_edn(&first_value(number).unwrap()).to_string(), edn);
        }
    }

    #[test]
    fn other_text_is_refused_with_a_reason() {
        for (input, reason) in [
            ("", "EOF"),
            ("this is not json", "expected"),
            ("{a:1}", "key must be a string"),
            ("[1,]", "trailing comma"),
            ("NaN", "expected"),
            (&"[".repeat(1_001), "nest deeper than 1000 levels"),
        ] {
            assert!(
                text(input).starts_with("not JSON: ") && text(input).contains(reason),
                "{}",
                text(input)
            );
        }
    }

    /// Parsing, converting and printing all recurse, so each must cope with the maximum depth.
    #[test]
    fn values_may_nest_as_deep_as_in_maelstrom() {
        let check = || {
            let deep = "{\"a\":".repeat(MAX_DEPTH - 1) + "{}" + &"}".repeat(MAX_DEPTH - 1);
            let value = first_value(&format!("{deep}[[{deep}]]")).unwrap();
            assert_eq!(value.to_string(), deep);
            let edn = to_edn(&value);
            assert_eq!(crate::edn::parse(&edn.pretty()), Ok(edn.clone()));
            assert_eq!(from_edn(&edn), canonical(value));
        };
        // An unoptimized build needs more stack than a test thread has.
        std::thread::Builder::new()
            .stack_size(16 << 20)
            .spawn(check)
            .unwrap()
            .join()
            .unwrap();
    }

    #[test]
    fn equal_values_have_one_form() {
        let form = |text: &str| canonical(first_value(text).unwrap()).to_string();
        assert_eq!(
            form(r#"{"b":[1.00,-0.0],"a":null}"#),
            form(r#"{"a":null,"b":[1.0,0.0]}"#)
        );
        assert_ne!(form("1"), form("1.0"));
    }

    #[test]
    fn odd_keys_of_a_record_stay_strings() {
        let Ok(Value::Object(fields)) = first_value(r#"{"type":"x","my key":1,"größe":2,"@a":3}"#)
        else {
            panic!("an object");
        };
        assert_eq!(
            record(&fields).to_string(),
            r#"{"@a" 3, :größe 2, "my key" 1, :type "x"}"#
        );
        crate::edn::parse(&record(&fields).to_string()).unwrap();
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(256))]

        #[test]
        fn any_text_is_read_or_refused(text in r#"([\[\]{}":,0-9a\\ \t-]|null|\PC){0,40}"#) {
            if let Ok(value) = first_value(&text) {
                prop_assert_eq!(first_value(&value.to_string()).unwrap(), value);
            }
        }
    }
}
