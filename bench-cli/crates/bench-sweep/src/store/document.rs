//! The content of any TOML file of a sweep. `toml::Table` cannot hold a seed above `i64::MAX`.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(super) type Table = BTreeMap<String, Value>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Value {
    Unsigned(u64),
    Table(Table),
    Array(Vec<Value>),
    Other(toml::Value),
}

impl Value {
    pub(crate) fn text(text: &str) -> Value {
        Value::Other(text.into())
    }
}

pub(super) fn parse<T: DeserializeOwned>(table: Table) -> anyhow::Result<T> {
    Ok(toml::from_str(&toml::to_string(&table)?)?)
}

/// Spells the seed as a string, so that every reader of TOML accepts the table.
pub(super) fn quote_seed(mut table: Table) -> Table {
    if let Some(Value::Unsigned(seed)) = table.get("seed") {
        table.insert("seed".to_owned(), Value::text(&seed.to_string()));
    }
    table
}

pub(super) fn unquote_seed(mut table: Table) -> Table {
    if let Some(Value::Other(toml::Value::String(text))) = table.get("seed")
        && let Ok(seed) = text.parse()
    {
        table.insert("seed".to_owned(), Value::Unsigned(seed));
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_seed_survives_standard_toml() {
        let table: Table = toml::from_str("seed = 18446744073709551615\nrate = [0.5, -1]").unwrap();
        let standard: toml::Table = parse(quote_seed(table.clone())).unwrap();
        assert_eq!(unquote_seed(standard.try_into().unwrap()), table);
    }
}
