//! The parameters of a run: the batch timeout, the strategy, each setting, and those that a user adds.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use anyhow::{Context as _, Error, bail, ensure};
use bench_evidence::options::durations::{DefaultUnit, milliseconds};
use bench_evidence::options::list;
use bench_evidence::options::list::Choice;
use bench_evidence::options::setting_table::{SettingDef, ValueKind, spaced};
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value::ParameterValue;
use node::StrategyKind;

use super::run::RunSpec;

/// The name of the batch timeout parameter.
pub const BATCH_TIMEOUT: &str = super::template::BATCH_TIMEOUT;
/// The settings that only say how long a run lasts.
pub const RUN_LENGTH: [&str; 2] = ["time_limit", "recovery"];
/// The value of [`BATCH_TIMEOUT`] for a node that has none.
pub const NO_BATCH_TIMEOUT: &str = "none";
/// The name of the bundled node's strategy parameter.
pub const STRATEGY: &str = "strategy";

/// Returns `; did you mean …?` if `name` resembles a built-in parameter, and an empty string otherwise.
pub(super) fn did_you_mean(name: &str) -> String {
    /// The minimum Jaro-Winkler similarity at which a name counts as a typo of a built-in parameter. Genuine
    /// user parameters such as `fanout` score lower.
    const MIN_SIMILARITY: f64 = 0.8;
    let known = [BATCH_TIMEOUT, STRATEGY]
        .into_iter()
        .chain(SettingDef::ALL.iter().map(|setting| setting.name));
    let similarity = |known: &str| match known.contains(name.trim_end_matches('s')) {
        true => 1.0,
        false => strsim::jaro_winkler(known, name),
    };
    let best = known
        .map(|known| (similarity(known), known))
        .max_by(|a, b| a.0.total_cmp(&b.0));
    let best = best.filter(|(similarity, _)| name.len() > 2 && *similarity >= MIN_SIMILARITY);
    best.map_or_else(String::new, |(_, known)| format!("; did you mean {known}?"))
}

/// Anything that a sweep varies from one run to another, except for the repetition.
#[derive(Clone, Debug)]
pub enum Parameter {
    /// How long the node collects values before sending them.
    BatchTimeout,
    /// The bundled node's broadcast strategy.
    Strategy,
    /// A setting of the network, the workload or the nemesis.
    Setting(&'static SettingDef),
    /// A user-defined parameter, passed to the node through a placeholder.
    User(String),
}

/// A column of a user's table may have one of our names, such as `strategy`, and is still another parameter.
impl PartialEq for Parameter {
    fn eq(&self, other: &Parameter) -> bool {
        discriminant(self) == discriminant(other) && self.name() == other.name()
    }
}

impl Eq for Parameter {}

impl Hash for Parameter {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name().hash(state);
    }
}

impl Parameter {
    /// Looks up a parameter by name. A name that is not built in denotes a user parameter.
    ///
    /// # Errors
    /// If the name is not usable as a placeholder and column name.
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
                "the name {name:?} ends in a unit; leave it out and put the unit on the values, as in {bare}=50ms: \
                 {{{bare}_ms}} and {{{bare}_s}} are the value as a number"
            );
        }
        Ok(Parameter::User(name.to_owned()))
    }

    /// Parses a list of values. For the batch timeout, `none` yields an empty list.
    ///
    /// # Errors
    /// If the list is malformed or a value is invalid for this parameter.
    pub fn read(&self, list: &str) -> anyhow::Result<Vec<Choice>> {
        match self {
            Parameter::BatchTimeout if list.eq_ignore_ascii_case(NO_BATCH_TIMEOUT) => {
                Ok(Vec::new())
            }
            Parameter::BatchTimeout => list::choices(list, Some(DefaultUnit::Milliseconds)),
            Parameter::Strategy => {
                let mut values: Vec<Choice> = Vec::new();
                for name in list.split(',') {
                    let value =
                        ParameterValue::word(strategy(name).map_err(Error::msg)?.name()).into();
                    if !values.contains(&value) {
                        values.push(value);
                    }
                }
                Ok(values)
            }
            Parameter::Setting(setting) => Ok(setting
                .parse_list(list)?
                .into_iter()
                .map(|value| self.choice(value))
                .collect()),
            Parameter::User(_) => list::choices(list, None),
        }
    }

    /// Pairs `value` with its command-line spelling.
    pub(crate) fn choice(&self, value: ParameterValue) -> Choice {
        match self {
            Parameter::Setting(setting) => Choice {
                text: setting.text(&value),
                value,
            },
            _ => value.into(),
        }
    }

    /// Sets this parameter in `run`. Fails if the value, though valid alone, is too large together with the others.
    pub(super) fn set(&self, run: &mut RunSpec, choice: &Choice) -> Result<(), UsageError> {
        match self {
            Parameter::BatchTimeout => run.batch_timeout = choice.value.as_duration(),
            Parameter::Strategy => run.strategy = strategy(&choice.text).ok(),
            Parameter::Setting(setting) => {
                setting
                    .apply(&mut run.settings, &choice.value)
                    .map_err(|error| UsageError::new(error.0))?;
            }
            Parameter::User(name) => run.parameters.push((name.clone(), choice.value.clone())),
        }
        Ok(())
    }

    /// Returns the parameters of `runs` in this order: batch timeout, strategy, user parameters by name,
    /// settings.
    pub fn all<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Vec<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let mut users: Vec<&str> = runs
            .iter()
            .flat_map(|run| &run.parameters)
            .map(|(name, _)| name.as_str())
            .collect();
        users.sort_unstable();
        users.dedup();
        let built_in = [Parameter::BatchTimeout, Parameter::Strategy];
        let built_in = built_in
            .into_iter()
            .filter(|parameter| runs.iter().any(|run| parameter.of(run).is_some()));
        let users = users
            .into_iter()
            .map(|name| Parameter::User(name.to_owned()));
        let has_settings = runs.is_empty() || runs.iter().any(|run| run.has_settings());

        let mut parameters: Vec<Parameter> = built_in.chain(users).collect();
        if has_settings {
            parameters.extend(SettingDef::ALL.iter().map(Parameter::Setting));
        }
        parameters
    }

    /// Returns the parameters whose value differs between `runs`.
    pub fn varying<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Vec<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let varies = |parameter: &Parameter| {
            // The node count alone sets runs with unknown settings apart, which keeps names short.
            let needs_settings =
                matches!(parameter, Parameter::Setting(setting) if setting.name != "node_count");
            let mut values = runs
                .iter()
                .filter(|run| !needs_settings || run.has_settings())
                .map(|run| parameter.of(run));
            values
                .next()
                .is_some_and(|first| values.any(|value| value != first))
        };
        Parameter::all(runs.iter().copied())
            .into_iter()
            .filter(varies)
            .collect()
    }

    /// Chooses the default horizontal axis of fits and plots: the batch timeout if the runs have one,
    /// otherwise the first numeric parameter of [`Parameter::all`], preferring one that varies.
    pub fn default_axis<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Parameter {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let all = Parameter::all(runs.iter().copied());
        if runs.is_empty() || all.contains(&Parameter::BatchTimeout) {
            return Parameter::BatchTimeout;
        }
        let numeric = |parameter: &&Parameter| parameter.is_numeric(&runs);
        let varying = Parameter::varying(runs.iter().copied());
        let first = varying
            .iter()
            .find(numeric)
            .or_else(|| all.iter().find(numeric));
        first.cloned().unwrap_or(Parameter::BatchTimeout)
    }

    /// Looks up the parameter that `--x` names as the horizontal axis. It may be spelled like its flag, with hyphens.
    ///
    /// # Errors
    /// If the runs have no such parameter, or if it is neither numeric nor varies among words.
    pub fn axis<'a>(
        name: &str,
        runs: impl IntoIterator<Item = &'a RunSpec>,
    ) -> anyhow::Result<Parameter> {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let mut all = Parameter::all(runs.iter().copied());
        let varying = Parameter::varying(runs.iter().copied());
        all.retain(|parameter| {
            parameter.is_numeric(&runs) || parameter.has_words(&runs) && varying.contains(parameter)
        });
        all.iter()
            .find(|parameter| [name, &name.replace('-', "_")].contains(&parameter.name()))
            .cloned()
            .with_context(|| {
                let names = varying
                    .iter()
                    .filter(|parameter| all.contains(parameter))
                    .map(Parameter::name);
                let others = match &*names.collect::<Vec<_>>().join(", ") {
                    "" => "no parameter varies, so leave it out".to_owned(),
                    names => format!("those that vary are: {names}"),
                };
                format!("--x {name:?} cannot be the axis of these runs; {others}")
            })
    }

    /// Returns whether every run has this parameter, and some value is a word.
    pub fn has_words(&self, runs: &[&RunSpec]) -> bool {
        runs.iter().all(|run| self.of(run).is_some()) && !self.is_numeric(runs)
    }

    /// Returns whether this parameter is a number or a duration in every run.
    pub fn is_numeric(&self, runs: &[&RunSpec]) -> bool {
        runs.iter().all(|run| self.number(run).is_some())
    }

    /// Returns the name used by `--param` and `sweep.toml`.
    pub fn name(&self) -> &str {
        match self {
            Parameter::BatchTimeout => BATCH_TIMEOUT,
            Parameter::Strategy => STRATEGY,
            Parameter::Setting(setting) => setting.name,
            Parameter::User(name) => name,
        }
    }

    /// Returns the name with spaces instead of underscores.
    pub fn words(&self) -> String {
        self.name().replace('_', " ")
    }

    /// Returns the title of a plot axis: the name and the unit of [`Parameter::number`].
    pub fn axis_title(&self, run: &RunSpec) -> String {
        let unit = self.unit(run);
        if unit.is_empty() {
            self.words()
        } else {
            format!("{} ({unit})", self.words())
        }
    }

    /// Returns the unit of [`Parameter::number`]; empty if there is none.
    pub fn unit(&self, run: &RunSpec) -> &'static str {
        match (self, self.of(run)) {
            (Parameter::Setting(setting), _) if setting.kind == ValueKind::Seconds => "s",
            (Parameter::Setting(setting), _) if setting.unit == "1/s" => "1/s",
            (_, Some(ParameterValue::Duration(_))) => "ms",
            _ => "",
        }
    }

    /// Returns this parameter's value in `run`, if the run has it.
    pub fn of(&self, run: &RunSpec) -> Option<ParameterValue> {
        match self {
            Parameter::BatchTimeout => run.batch_timeout.map(ParameterValue::Duration),
            Parameter::Strategy => run
                .strategy
                .map(|strategy| ParameterValue::word(strategy.name())),
            Parameter::Setting(setting) => run.has_settings().then(|| (setting.get)(&run.settings)),
            Parameter::User(name) => run
                .parameters
                .iter()
                .find(|(own, _)| own == name)
                .map(|(_, value)| value.clone()),
        }
    }

    /// Returns the value in `run` as a number, or `None` for a word. Durations are in milliseconds, except
    /// for settings that Maelstrom takes in seconds.
    pub fn number(&self, run: &RunSpec) -> Option<f64> {
        match self.of(run)? {
            ParameterValue::Duration(duration) if self.unit(run) == "s" => {
                Some(bench_evidence::options::durations::seconds(duration))
            }
            value => value.size(),
        }
    }

    /// Formats the value in `run` for the name of a series: `50 ms`, `hub`, `25 nodes`, `fanout 3`.
    pub fn label(&self, run: &RunSpec) -> String {
        match self {
            Parameter::BatchTimeout => self.of(run).as_ref().map_or_else(String::new, shown),
            Parameter::Strategy => run
                .strategy
                .map_or_else(String::new, |one| one.name().to_owned()),
            Parameter::Setting(_) if !run.has_settings() => "unknown settings".to_owned(),
            Parameter::Setting(setting) => setting.label_of(&run.settings),
            Parameter::User(_) => self.of(run).map_or_else(
                || format!("no {}", self.words()),
                |value| format!("{} {}", self.words(), shown(&value)),
            ),
        }
    }

    /// Formats the value in `run` without the parameter's name: `50 ms`, `3`, `grid`.
    pub fn shown(&self, run: &RunSpec) -> String {
        match (self, self.of(run)) {
            (Parameter::Setting(setting), Some(value @ ParameterValue::Duration(_))) => {
                spaced(&setting.text(&value))
            }
            (_, value) => value.as_ref().map_or_else(|| "–".to_owned(), shown),
        }
    }
}

/// Formats a value for display, with a space before `ms`.
fn shown(value: &ParameterValue) -> String {
    match value {
        ParameterValue::Duration(duration) => format!("{} ms", milliseconds(*duration)),
        _ => value.to_string(),
    }
}

/// Parses a strategy name, ignoring case. The error lists the valid names.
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
        for own in [
            "fanout",
            "k",
            "period",
            "wait",
            "gossip_interval",
            "buffer",
            "s",
        ] {
            assert_eq!(did_you_mean(own), "", "{own}");
        }
    }

    #[test]
    fn a_name_is_a_placeholder_and_a_column() {
        let error = |name| Parameter::named(name).unwrap_err().to_string();
        assert!(
            error("fan-out").contains("letters, digits and _"),
            "{}",
            error("fan-out")
        );
        assert!(error("").contains("not a name") && error("2x").contains("not a name"));
        assert!(
            error("period_ms").contains("as in period=50ms"),
            "{}",
            error("period_ms")
        );
        let read = |list| Parameter::named("fan_out").unwrap().read(list);
        assert!(
            read("")
                .unwrap_err()
                .to_string()
                .contains("a value is missing")
        );
        assert_eq!(read("1..=5").unwrap().len(), 5);
    }
}
