//! The consistency models that transaction workloads are checked against.

use std::fmt;
use std::str::FromStr;

use adya::model;

use crate::named::InvalidSetting;

/// The consistency models that a history must all satisfy. The text form is a comma-separated list of names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsistencyModels(Vec<&'static str>);

/// The only model name that contains `+`. It needs special handling, because `+` also separates names in a
/// CSV cell.
const PL_2_PLUS: &str = "PL-2+";

/// Model names from the literature that Maelstrom accepts but the `adya` crate does not. Each is paired with
/// the name that `adya` uses for the same model.
const ALIASES: [(&str, &str); 10] = [
    (PL_2_PLUS, "consistent-view"),
    ("PL-2L", "monotonic-view"),
    ("PL-3U", "update-serializable"),
    ("PL-CS", "cursor-stability"),
    ("PL-FCV", "forward-consistent-view"),
    ("PL-MSR", "monotonic-snapshot-read"),
    ("strong-PL-1", "strong-read-uncommitted"),
    ("strong-PL-2", "strong-read-committed"),
    ("strong-session-PL-1", "strong-session-read-uncommitted"),
    ("strong-session-PL-2", "strong-session-read-committed"),
];

impl ConsistencyModels {
    /// Returns the models' canonical names.
    pub(crate) fn names(&self) -> &[&'static str] {
        &self.0
    }

    /// Formats the models for a CSV cell, joined by `+` because a comma would need quoting.
    pub fn cell(&self) -> String {
        self.0.join("+")
    }
}

impl Default for ConsistencyModels {
    /// Returns Maelstrom's default, strict serializability.
    fn default() -> ConsistencyModels {
        ConsistencyModels(vec!["strict-serializable"])
    }
}

impl fmt::Display for ConsistencyModels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0.join(","))
    }
}

impl ConsistencyModels {
    /// Returns the models of both.
    #[must_use]
    pub fn and(self, other: ConsistencyModels) -> ConsistencyModels {
        ConsistencyModels(self.0.into_iter().chain(other.0).collect())
    }
}

impl FromStr for ConsistencyModels {
    type Err = InvalidSetting;

    /// Parses names separated by commas, as in a flag, or by `+`, as in a CSV cell.
    fn from_str(text: &str) -> Result<ConsistencyModels, InvalidSetting> {
        let names = text.split(',').map(str::trim).flat_map(|name| match name {
            // This `+` is part of the name, not a separator.
            PL_2_PLUS => vec![name],
            _ => name.split('+').collect(),
        });
        names
            .map(|name| parse_model(name.trim()))
            .collect::<Result<_, _>>()
            .map(ConsistencyModels)
    }
}

fn parse_model(name: &str) -> Result<&'static str, InvalidSetting> {
    let other = ALIASES
        .iter()
        .find(|(other, _)| other.eq_ignore_ascii_case(name));
    let name = other.map_or(name, |(_, model)| model);
    let cases = [name, &name.to_lowercase(), &name.to_uppercase()];
    cases.into_iter().find_map(model::canonical).ok_or_else(|| {
        let all = model::all_models();
        let similarity = |model: &&str| strsim::jaro_winkler(model, name);
        let nearest = all
            .into_iter()
            .max_by(|a, b| similarity(a).total_cmp(&similarity(b)));
        let nearest = nearest.unwrap_or_default();
        InvalidSetting(format!(
            "no consistency model is called {name:?}; the most similar name is {nearest}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_models_are_read_with_and_without_spaces() {
        let models: ConsistencyModels = "read-committed,serializable".parse().unwrap();
        assert_eq!(models.names(), ["read-committed", "serializable"]);
        for text in [
            "read-committed , serializable",
            "read-committed+serializable",
            "PL-2, PL-3",
            "pl-2,Serializable",
        ] {
            assert_eq!(text.parse(), Ok(models.clone()), "{text}");
        }
        assert_eq!(models.to_string().parse(), Ok(models));
        for (other, model) in ALIASES {
            assert_eq!(other.parse::<ConsistencyModels>().unwrap().names(), [model]);
        }
    }

    /// The names are those that Maelstrom lists when it is given an unknown model.
    #[test]
    fn all_names_of_maelstrom_are_known() {
        for name in "1SR PL-1 PL-2 PL-2+ PL-2.99 PL-2L PL-3 PL-3U PL-CS PL-FCV PL-MSR PL-SI PL-SS PRAM causal \
                     causal-cerone conflict-serializable consistent-view cursor-stability forward-consistent-view \
                     linearizable monotonic-atomic-view monotonic-reads monotonic-snapshot-read monotonic-view \
                     monotonic-writes parallel-snapshot-isolation prefix read-atomic read-committed read-uncommitted \
                     read-your-writes repeatable-read sequential serializable session-serializable snapshot-isolation \
                     strict-serializable strong-PL-1 strong-PL-2 strong-read-committed strong-read-uncommitted \
                     strong-serializable strong-session-PL-1 strong-session-PL-2 strong-session-read-committed \
                     strong-session-read-uncommitted strong-session-serializable strong-session-snapshot-isolation \
                     strong-snapshot-isolation update-atomic update-serializable view-serializable \
                     writes-follow-reads"
            .split_whitespace()
        {
            let models = name.parse::<ConsistencyModels>().unwrap();
            assert_eq!(models.names().len(), 1, "{name}");
            assert_eq!(models.cell().parse(), Ok(models), "{name}");
        }
    }

    #[test]
    fn a_wrong_name_is_refused_with_the_right_one() {
        for (wrong, right) in [
            ("serialisable", "serializable"),
            ("strict-serialisable", "strict-serializable"),
            ("snapshot", "snapshot-isolation"),
            ("read-comitted", "read-committed"),
        ] {
            let error = format!("read-atomic,{wrong}")
                .parse::<ConsistencyModels>()
                .unwrap_err()
                .to_string();
            assert!(
                error.ends_with(&format!("{wrong:?}; the most similar name is {right}")),
                "{error}"
            );
        }
    }
}
