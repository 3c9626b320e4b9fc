//! Consistency models: what a database may promise about transactions.

use std::fmt;
use std::str::FromStr;

use adya::model;

use crate::named::InvalidSetting;

/// Consistency models that must hold together. As text, their names with commas between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsistencyModels(Vec<&'static str>);

/// The only name with a character that separates names.
const PL_2_PLUS: &str = "PL-2+";

/// Names from the literature that Maelstrom accepts and `adya` does not.
const OTHER_NAMES: [(&str, &str); 10] = [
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
    /// Their names.
    pub fn names(&self) -> &[&'static str] {
        &self.0
    }

    /// The models as a CSV cell, where a comma would need quotes.
    pub fn cell(&self) -> String {
        self.0.join("+")
    }
}

impl Default for ConsistencyModels {
    /// Maelstrom's default: transactions happen one after another, each between its request and its reply.
    fn default() -> ConsistencyModels {
        ConsistencyModels(vec!["strict-serializable"])
    }
}

impl fmt::Display for ConsistencyModels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0.join(","))
    }
}

impl FromStr for ConsistencyModels {
    type Err = InvalidSetting;

    /// Reads the form of a flag and that of a CSV cell.
    fn from_str(text: &str) -> Result<ConsistencyModels, InvalidSetting> {
        let names = text.split(',').map(str::trim).flat_map(|name| match name {
            // Not two names of a cell.
            PL_2_PLUS => vec![name],
            _ => name.split('+').collect(),
        });
        names.map(|name| model_of(name.trim())).collect::<Result<_, _>>().map(ConsistencyModels)
    }
}

fn model_of(name: &str) -> Result<&'static str, InvalidSetting> {
    let other = OTHER_NAMES.iter().find(|(other, _)| other.eq_ignore_ascii_case(name));
    let name = other.map_or(name, |(_, model)| model);
    let cases = [name, &name.to_lowercase(), &name.to_uppercase()];
    cases.into_iter().find_map(model::canonical).ok_or_else(|| {
        let all = model::all_models();
        let similarity = |model: &&str| strsim::jaro_winkler(model, name);
        let nearest = all.into_iter().max_by(|a, b| similarity(a).total_cmp(&similarity(b)));
        let nearest = nearest.unwrap_or_default();
        InvalidSetting(format!("no consistency model is called {name:?}; the most similar name is {nearest}"))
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
        for (other, model) in OTHER_NAMES {
            assert_eq!(other.parse::<ConsistencyModels>().unwrap().names(), [model]);
        }
    }

    /// Maelstrom lists them if it does not know one.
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
            let error = format!("read-atomic,{wrong}").parse::<ConsistencyModels>().unwrap_err().to_string();
            assert!(error.ends_with(&format!("{wrong:?}; the most similar name is {right}")), "{error}");
        }
    }
}
