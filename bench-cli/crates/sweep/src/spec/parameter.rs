//! The parameters of a run: the batch timeout, the strategy, each setting, and those that a user adds.

use std::hash::{Hash, Hasher};

use anyhow::{Context as _, Error, bail, ensure};
use bench_test::options::durations::DefaultUnit;
use bench_test::options::list;
use bench_test::options::list::Choice;
use bench_test::options::setting_table::{SettingDef, ValueKind, spaced};
use bench_test::options::value::Value;
use node::StrategyKind;

use super::run::RunSpec;

/// The parameter that is the node's batch timeout.
pub const BATCH_TIMEOUT: &str = "batch_timeout";
/// The value of [`BATCH_TIMEOUT`] for a node that has none.
pub const NO_BATCH_TIMEOUT: &str = "none";
/// The parameter that is the strategy of this repository's node.
pub const STRATEGY: &str = "strategy";

/// The parameter that somebody may have meant by a name that is not one, as the end of an error message.
pub(super) fn did_you_mean(name: &str) -> String {
    /// As similar as `nodes` and `node_count`. Parameters of users' own, such as `fanout`, are less so.
    const SIMILAR: f64 = 0.8;
    let known =
        [BATCH_TIMEOUT, STRATEGY].into_iter().chain(SettingDef::ALL.iter().map(|setting| setting.name));
    let similarity = |known: &str| match known.contains(name.trim_end_matches('s')) {
        true => 1.0,
        false => strsim::jaro_winkler(known, name),
    };
    let best = known.map(|known| (similarity(known), known)).max_by(|a, b| a.0.total_cmp(&b.0));
    let best = best.filter(|(similarity, _)| name.len() > 2 && *similarity >= SIMILAR);
    best.map_or_else(String::new, |(_, known)| format!("; did you mean {known}?"))
}

/// Anything that a sweep varies from one run to another, except for the repetition.
#[derive(Clone, Debug)]
pub enum Parameter {
    /// How long the node batches.
    BatchTimeout,
    /// The strategy of this repository's node.
    Strategy,
    /// Network, workload and faults.
    Setting(&'static SettingDef),
    /// A parameter that the user added.
    User(String),
}

impl PartialEq for Parameter {
    fn eq(&self, other: &Parameter) -> bool {
        self.name() == other.name()
    }
}

impl Eq for Parameter {}

impl Hash for Parameter {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name().hash(state);
    }
}

impl Parameter {
    /// The parameter of this name; one that is not built in is the user's.
    ///
    /// # Errors
    /// If the name cannot be a placeholder and a column.
    pub fn named(name: &str) -> anyhow::Result<Parameter> {
        match name {
            BATCH_TIMEOUT => return Ok(Parameter::BatchTimeout),
            STRATEGY => return Ok(Parameter::Strategy),
            _ => {}
        }
        if let Some(setting) = SettingDef::named(name) {
            return Ok(Parameter::Setting(setting));
        }
        let plain = |c: char| c.is_ascii_alphanumeric() || c == '_';
        ensure!(
            name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(plain),
            "{name:?} is not a name for a parameter; write letters, digits and _, such as fanout{}",
            did_you_mean(name)
        );
        if let Some(bare) = name.strip_suffix("_ms").or_else(|| name.strip_suffix("_s")) {
            bail!(
                "the name {name:?} ends in a unit; leave it out and write the unit at the values, as in {bare}=50ms: \
                 {{{bare}_ms}} and {{{bare}_s}} are the value as a number"
            );
        }
        Ok(Parameter::User(name.to_owned()))
    }

    /// Reads a list of its values; the list of a node without a batch timeout is empty.
    ///
    /// # Errors
    /// If the list cannot be read, or one is not a value of this parameter.
    pub fn read(&self, list: &str) -> anyhow::Result<Vec<Choice>> {
        match self {
            Parameter::BatchTimeout if list.eq_ignore_ascii_case(NO_BATCH_TIMEOUT) => Ok(Vec::new()),
            Parameter::BatchTimeout => list::choices(list, Some(DefaultUnit::Milliseconds)),
            Parameter::Strategy => {
                let mut values: Vec<Choice> = Vec::new();
                for name in list.split(',') {
                    let value = Value::word(strategy(name).map_err(Error::msg)?.name()).into();
                    if !values.contains(&value) {
                        values.push(value);
                    }
                }
                Ok(values)
            }
            Parameter::Setting(setting) => {
                Ok(setting.parse_list(list)?.into_iter().map(|value| self.choice(value)).collect())
            }
            Parameter::User(_) => list::choices(list, None),
        }
    }

    /// A value with the text that one would type.
    pub(crate) fn choice(&self, value: Value) -> Choice {
        match self {
            Parameter::Setting(setting) => Choice { text: setting.text(&value), value },
            _ => value.into(),
        }
    }

    /// Gives a run this value, which [`Parameter::read`] has checked.
    pub(super) fn set(&self, run: &mut RunSpec, choice: &Choice) {
        match self {
            Parameter::BatchTimeout => run.batch_timeout = choice.value.as_duration(),
            Parameter::Strategy => run.strategy = strategy(&choice.text).ok(),
            Parameter::Setting(setting) => {
                setting
                    .apply(&mut run.settings, &choice.value)
                    .expect("values are checked before they are kept");
            }
            Parameter::User(name) => run.parameters.push((name.clone(), choice.value.clone())),
        }
    }

    /// The parameters of some runs: batch timeout, strategy, those of the user by name, settings.
    pub fn all<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Vec<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let mut users: Vec<&str> =
            runs.iter().flat_map(|run| &run.parameters).map(|(name, _)| name.as_str()).collect();
        users.sort_unstable();
        users.dedup();
        let built_in = [Parameter::BatchTimeout, Parameter::Strategy];
        let built_in =
            built_in.into_iter().filter(|parameter| runs.iter().any(|run| parameter.of(run).is_some()));
        let users = users.into_iter().map(|name| Parameter::User(name.to_owned()));
        built_in.chain(users).chain(SettingDef::ALL.iter().map(Parameter::Setting)).collect()
    }

    /// Those of [`Parameter::all`] that do not have the same value in every run.
    pub fn varying<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Vec<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let varies =
            |parameter: &Parameter| runs.iter().any(|run| parameter.of(run) != parameter.of(runs[0]));
        Parameter::all(runs.iter().copied()).into_iter().filter(varies).collect()
    }

    /// The parameter that is the horizontal axis of fits and plots unless somebody asks for another: the
    /// batch timeout, else the first numeric parameter of the user's, else the first numeric setting, those
    /// that vary first.
    pub fn default_axis<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Parameter {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let all = Parameter::all(runs.iter().copied());
        if runs.is_empty() || all.contains(&Parameter::BatchTimeout) {
            return Parameter::BatchTimeout;
        }
        let numeric = |parameter: &&Parameter| parameter.is_numeric(&runs);
        let varying = Parameter::varying(runs.iter().copied());
        let first = varying.iter().find(numeric).or_else(|| all.iter().find(numeric));
        first.cloned().unwrap_or(Parameter::BatchTimeout)
    }

    /// The parameter of this name, if runs can be placed on a horizontal axis by it.
    ///
    /// # Errors
    /// If the runs have no such parameter, or not all have a number or a duration for it.
    pub fn axis<'a>(name: &str, runs: impl IntoIterator<Item = &'a RunSpec>) -> anyhow::Result<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let mut all = Parameter::all(runs.iter().copied());
        all.retain(|parameter| parameter.is_numeric(&runs));
        let varying = Parameter::varying(runs.iter().copied());
        all.iter().find(|parameter| parameter.name() == name).cloned().with_context(|| {
            let names = varying.iter().filter(|parameter| all.contains(parameter)).map(Parameter::name);
            let numeric = names.collect::<Vec<_>>().join(", ");
            format!("--x {name:?} is not a numeric parameter of these runs; those that vary are: {numeric}")
        })
    }

    /// Whether every one of these runs has a number or a duration for it.
    pub fn is_numeric(&self, runs: &[&RunSpec]) -> bool {
        runs.iter().all(|run| self.number(run).is_some())
    }

    /// Its name, as `--param` and `sweep.toml` have it.
    pub fn name(&self) -> &str {
        match self {
            Parameter::BatchTimeout => BATCH_TIMEOUT,
            Parameter::Strategy => STRATEGY,
            Parameter::Setting(setting) => setting.name,
            Parameter::User(name) => name,
        }
    }

    /// Its name in words.
    pub fn words(&self) -> String {
        self.name().replace('_', " ")
    }

    /// The title of an axis with its values: the name with the unit of [`Parameter::number`].
    pub fn axis_title(&self, run: &RunSpec) -> String {
        let unit = self.unit(run);
        if unit.is_empty() { self.words() } else { format!("{} ({unit})", self.words()) }
    }

    /// The unit of its numbers; empty if they have none.
    pub fn unit(&self, run: &RunSpec) -> &'static str {
        match (self, self.of(run)) {
            (Parameter::Setting(setting), _) if setting.kind == ValueKind::Seconds => "s",
            (Parameter::Setting(setting), _) if setting.unit == "1/s" => "1/s",
            (_, Some(Value::Duration(_))) => "ms",
            _ => "",
        }
    }

    /// Its value in a run, if the run has it.
    pub fn of(&self, run: &RunSpec) -> Option<Value> {
        match self {
            Parameter::BatchTimeout => run.batch_timeout.map(Value::Duration),
            Parameter::Strategy => run.strategy.map(|strategy| Value::word(strategy.name())),
            Parameter::Setting(setting) => Some((setting.get)(&run.settings)),
            Parameter::User(name) => {
                run.parameters.iter().find(|(own, _)| own == name).map(|(_, value)| value.clone())
            }
        }
    }

    /// Its value in a run as a number in the axis's unit: milliseconds for durations, but seconds for
    /// settings that Maelstrom has in seconds. `None` for words.
    pub fn number(&self, run: &RunSpec) -> Option<f64> {
        match self.of(run)? {
            Value::Duration(duration) if self.unit(run) == "s" => Some(duration.as_secs_f64()),
            value => value.size(),
        }
    }

    /// Its value in a run, in words that tell runs apart: `50 ms`, `hub`, `25 nodes`, `fanout 3`.
    pub fn label(&self, run: &RunSpec) -> String {
        match self {
            Parameter::BatchTimeout => {
                run.batch_timeout_ms().map_or_else(String::new, |ms| format!("{ms} ms"))
            }
            Parameter::Strategy => run.strategy.map_or_else(String::new, |one| one.name().to_owned()),
            Parameter::Setting(setting) => setting.label_of(&run.settings),
            Parameter::User(_) => self.of(run).map_or_else(
                || format!("no {}", self.words()),
                |value| format!("{} {}", self.words(), shown(&value)),
            ),
        }
    }

    /// Its value in a run without its name: `50 ms`, `3`, `grid`.
    pub fn shown(&self, run: &RunSpec) -> String {
        match (self, self.of(run)) {
            (Parameter::Setting(setting), Some(value @ Value::Duration(_))) => spaced(&setting.text(&value)),
            (_, value) => value.as_ref().map_or_else(|| "–".to_owned(), shown),
        }
    }
}

/// A value for people.
fn shown(value: &Value) -> String {
    match value {
        Value::Duration(duration) => format!("{} ms", duration.as_millis()),
        _ => value.to_string(),
    }
}

/// The strategy of this name.
///
/// # Errors
/// If there is none; the message lists them.
pub fn strategy(text: &str) -> Result<StrategyKind, String> {
    let named = |strategy: &StrategyKind| strategy.name().eq_ignore_ascii_case(text.trim());
    StrategyKind::ALL.into_iter().find(named).ok_or_else(|| {
        format!(
            "choose from {}; other nodes take --bin",
            StrategyKind::ALL.map(StrategyKind::name).join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_are_nearly_built_in_are_recognised() {
        for (typed, meant) in [
            ("batch_timeouts", "batch_timeout"),
            ("batch-timeout", "batch_timeout"),
            ("timeout", "batch_timeout"),
            ("nodes", "node_count"),
            ("node-count", "node_count"),
            ("strategies", "strategy"),
        ] {
            assert_eq!(did_you_mean(typed), format!("; did you mean {meant}?"));
        }
        for own in ["fanout", "k", "period", "wait", "gossip_interval", "buffer", "s"] {
            assert_eq!(did_you_mean(own), "", "{own}");
        }
    }

    #[test]
    fn a_name_is_a_placeholder_and_a_column() {
        let error = |name| Parameter::named(name).unwrap_err().to_string();
        assert!(error("fan-out").contains("letters, digits and _"), "{}", error("fan-out"));
        assert!(error("").contains("not a name") && error("2x").contains("not a name"));
        assert!(error("period_ms").contains("as in period=50ms"), "{}", error("period_ms"));
        let read = |list| Parameter::named("fan_out").unwrap().read(list);
        assert!(read("").unwrap_err().to_string().contains("a value is missing"));
        assert_eq!(read("1..=5").unwrap().len(), 5);
    }
}
