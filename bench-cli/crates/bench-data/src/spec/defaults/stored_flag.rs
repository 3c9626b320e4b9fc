//! The values of a stored sweep, one for each flag that could have given it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::shell;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::Settings;
use node::StrategyKind;

use super::are_default_timeouts;
use super::{StoredDefaults, includes_default_timeouts, read_timeouts, read_values, unquoted};
use crate::spec::command::parameter_flag;
use crate::spec::description::{Description, SourceTable};
use crate::spec::file::{DEFAULT_BATCH_TIMEOUTS, DEFAULT_REPETITIONS, NodeTable, SpecFile};
use crate::spec::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT, STRATEGY};
use crate::spec::template::{ArgsTemplate, EnvTemplate};
use crate::spec::{FitRange, Grid, Limits, Parameter};

#[derive(Clone, Debug)]
pub(super) enum StoredFlag {
    Source(PathBuf),
    Build(String),
    /// The program that the build of a source writes.
    BuiltProgram(PathBuf),
    Strategies(ValueList),
    Arguments(ArgsTemplate),
    Variable(EnvTemplate),
    Batcher,
    /// A `--param` that the node's arguments or variables use.
    Parameter(String, ValueList),
    /// A `--param` that is a constant in the node's source.
    Constant(String, ValueList),
    Timeouts(ValueList),
    NoTimeout,
    Runs(u32),
    Sample(u32),
    Setting(&'static SettingDef, ValueList),
    Seed(u64),
    Engine(EngineKind),
    Limits(Vec<Limits>),
    Label(String),
    Axis(String),
    FitRange(FitRange),
}

impl StoredDefaults {
    /// Lists the stored values. Whether one is kept may depend on those before it, but not on those after it.
    pub(super) fn flags(&self) -> Vec<StoredFlag> {
        let Description {
            file, fit_range, ..
        } = &self.description;
        let mut flags = self.flags_of_node();

        flags.extend(self.timeouts());
        flags.extend(file.repetitions.map(StoredFlag::Runs));
        flags.extend(file.sample.map(StoredFlag::Sample));
        for setting in SettingDef::ALL {
            if let Some(values) = file.parameters.get(setting.name) {
                flags.push(StoredFlag::Setting(setting, values.clone()));
            }
        }
        flags.extend(file.seed.map(StoredFlag::Seed));
        flags.extend(file.engine.map(StoredFlag::Engine));

        if !file.limits.is_empty() {
            flags.push(StoredFlag::Limits(file.limits.clone()));
        }
        flags.extend(file.node.label.clone().map(StoredFlag::Label));
        flags.extend(file.x.clone().map(StoredFlag::Axis));
        flags.extend(fit_range.map(StoredFlag::FitRange));
        flags
    }

    fn flags_of_node(&self) -> Vec<StoredFlag> {
        let Description { file, build, .. } = &self.description;
        let source = file.node.bin.as_ref().zip(build.source.as_ref());
        let mut flags = Vec::new();

        if let Some((path, _)) = source {
            flags.push(StoredFlag::Source(path.clone()));
        }
        flags.extend(build.command().map(str::to_owned).map(StoredFlag::Build));
        if let Some((_, table)) = source {
            flags.extend(table.bin.clone().map(StoredFlag::BuiltProgram));
        }
        let strategies = file.parameters.get(STRATEGY);
        flags.extend(strategies.cloned().map(StoredFlag::Strategies));

        flags.extend(file.node.args.clone().map(StoredFlag::Arguments));
        flags.extend(file.node.env.iter().cloned().map(StoredFlag::Variable));
        if file.node.has_batcher {
            flags.push(StoredFlag::Batcher);
        }

        for name in user_parameters(file) {
            let values = file.parameters[&name].clone();
            if source.is_some() && !is_passed_to(&file.node, &name) {
                flags.push(StoredFlag::Constant(name, values));
            } else {
                flags.push(StoredFlag::Parameter(name, values));
            }
        }
        flags
    }

    /// Returns the stored timeouts, without those that a sweep of the default ones has added from the source.
    fn timeouts(&self) -> Option<StoredFlag> {
        let Description { file, build, .. } = &self.description;
        let of_batcher = build
            .source
            .as_ref()
            .and_then(|source| source.batcher_timeouts.as_ref());
        let stored = of_batcher.or(file.parameters.get(BATCH_TIMEOUT))?;
        if is_none(stored) {
            return Some(StoredFlag::NoTimeout);
        }
        if !includes_default_timeouts(stored) {
            return Some(StoredFlag::Timeouts(stored.clone()));
        }

        let defaults = read_timeouts(DEFAULT_BATCH_TIMEOUTS);
        let chosen: Vec<String> = read_timeouts(&stored.0)
            .into_iter()
            .filter(|timeout| defaults.contains(timeout) || !self.is_from_source(timeout))
            .map(|timeout| timeout.text)
            .collect();
        Some(StoredFlag::Timeouts(ValueList(chosen.join(","))))
    }

    pub fn is_from_source(&self, timeout: &Choice) -> bool {
        let is_former = self
            .former_timeouts_ms
            .iter()
            .any(|&ms| timeout.value.size() == Some(ms as f64));
        let in_source = self.description.build.source_values();
        is_former || in_source.contains(&(BATCH_TIMEOUT.to_owned(), timeout.value.clone()))
    }
}

impl StoredFlag {
    /// Returns the words that would give this value on a command line.
    pub(crate) fn words(&self) -> Vec<String> {
        let flag = |name: &str, value: String| vec![format!("--{name}"), value];
        match self {
            StoredFlag::Source(path) => vec!["--source".to_owned(), shell::path_argument(path)],
            StoredFlag::Build(command) => flag("build", command.clone()),
            StoredFlag::BuiltProgram(path) => vec!["--bin".to_owned(), shell::path_argument(path)],
            StoredFlag::Strategies(values) => list_flag(&Parameter::Strategy, values),
            StoredFlag::Arguments(arguments) => flag("node-args", arguments.to_string()),
            StoredFlag::Variable(variable) => flag("node-env", variable.to_string()),
            StoredFlag::Batcher => vec!["--batcher".to_owned()],
            StoredFlag::Parameter(name, values) | StoredFlag::Constant(name, values) => {
                flag("param", format!("{name}={}", values.0))
            }
            StoredFlag::Timeouts(values) => list_flag(&Parameter::BatchTimeout, values),
            StoredFlag::NoTimeout => flag("batch-timeout", NO_BATCH_TIMEOUT.to_owned()),
            StoredFlag::Runs(runs) => flag("runs", runs.to_string()),
            StoredFlag::Sample(count) => flag("sample", count.to_string()),
            StoredFlag::Setting(setting, values) => list_flag(&Parameter::Setting(setting), values),
            StoredFlag::Seed(seed) => flag("seed", seed.to_string()),
            StoredFlag::Engine(engine) => flag("engine", engine.name().to_owned()),
            StoredFlag::Limits(limits) => Limits::flags(limits)
                .into_iter()
                .flat_map(|(name, value)| flag(name, value))
                .collect(),
            StoredFlag::Label(label) => flag("label", label.clone()),
            StoredFlag::Axis(name) => flag("x", name.clone()),
            StoredFlag::FitRange(range) => flag("fit-range", range.to_string()),
        }
    }

    /// Returns whether the flag is worth naming: without it, `description` would get other runs or figures.
    pub(crate) fn differs_from_default(
        &self,
        description: &Description,
        stored: &StoredDefaults,
    ) -> bool {
        let file = &description.file;
        match self {
            // The build command of a program is only stored for `--spec`. A resumed sweep does not run it.
            StoredFlag::Build(_) => description.build.source.is_some(),
            StoredFlag::Strategies(values) => {
                unquoted(&Parameter::Strategy, &values.0) != StrategyKind::default().name()
            }
            StoredFlag::Arguments(arguments) => !arguments.is_empty(),
            StoredFlag::Timeouts(values) => !are_default_timeouts(values) || !uses_defaults(file),
            StoredFlag::NoTimeout => uses_defaults(file),
            StoredFlag::Runs(runs) => *runs != DEFAULT_REPETITIONS,
            StoredFlag::Setting(setting, values) => !is_default_setting(setting, values),
            StoredFlag::Seed(_) => {
                let engine = file.engine.or(stored.description.file.engine);
                engine.is_none_or(EngineKind::takes_seed) || file.sample.is_some()
            }
            _ => true,
        }
    }

    pub(crate) fn apply(self, description: &mut Description) {
        let Description {
            file,
            build,
            fit_range,
            ..
        } = description;
        match self {
            StoredFlag::Source(path) => {
                file.node.bin = Some(path);
                build.source = Some(SourceTable::default());
            }
            StoredFlag::Build(command) => build.command = Some(command),
            StoredFlag::BuiltProgram(path) => build.source.get_or_insert_default().bin = Some(path),
            StoredFlag::Strategies(values) => set(file, STRATEGY, values),
            StoredFlag::Arguments(arguments) => file.node.args = Some(arguments),
            StoredFlag::Variable(variable) => file.node.env.push(variable),
            StoredFlag::Batcher => file.node.has_batcher = true,
            StoredFlag::Parameter(name, values) | StoredFlag::Constant(name, values) => {
                set(file, &name, values);
            }
            // The default timeouts stay unlisted, so that the sweep remains free to choose among them.
            StoredFlag::Timeouts(values)
                if read_timeouts(&values.0) == read_timeouts(DEFAULT_BATCH_TIMEOUTS)
                    && uses_defaults(file) => {}
            StoredFlag::Timeouts(values) => set(file, BATCH_TIMEOUT, values),
            StoredFlag::NoTimeout if !uses_defaults(file) => {}
            StoredFlag::NoTimeout => {
                set(file, BATCH_TIMEOUT, ValueList(NO_BATCH_TIMEOUT.to_owned()))
            }
            StoredFlag::Runs(runs) => file.repetitions = Some(runs),
            StoredFlag::Sample(count) => file.sample = Some(count),
            StoredFlag::Setting(setting, values) => set(file, setting.name, values),
            StoredFlag::Seed(seed) => file.seed = Some(seed),
            StoredFlag::Engine(engine) => file.engine = Some(engine),
            StoredFlag::Limits(limits) => file.limits = Limits::overlaid(&limits, &file.limits),
            StoredFlag::Label(label) => file.node.label = Some(label),
            StoredFlag::Axis(name) => file.x = Some(name),
            StoredFlag::FitRange(range) => *fit_range = Some(range),
        }
    }
}

fn set(file: &mut SpecFile, name: &str, values: ValueList) {
    file.parameters.insert(name.to_owned(), values);
}

fn list_flag(parameter: &Parameter, values: &ValueList) -> Vec<String> {
    parameter_flag(parameter, &unquoted(parameter, &values.0)).to_vec()
}

/// Returns whether `file` gets the default timeouts if it lists none.
fn uses_defaults(file: &SpecFile) -> bool {
    // No command has typed the constants that a stored source varies.
    let mut typed = file.clone();
    typed.node.source = None;
    typed.has_default_timeouts()
}

pub(super) fn is_none(timeouts: &ValueList) -> bool {
    unquoted(&Parameter::BatchTimeout, &timeouts.0).eq_ignore_ascii_case(NO_BATCH_TIMEOUT)
}

pub(super) fn is_default_setting(setting: &'static SettingDef, values: &ValueList) -> bool {
    let parameter = Parameter::Setting(setting);
    read_values(&parameter, &values.0) == Grid::of(&Settings::default()).values(&parameter)
}

/// Returns whether the arguments or the variables that the user has given to `node` have a placeholder for `parameter`.
pub(super) fn is_passed_to(node: &NodeTable, parameter: &str) -> bool {
    node.args.iter().any(|arguments| arguments.uses(parameter))
        || node.env.iter().any(|variable| variable.uses(parameter))
}

pub(super) fn user_parameters(file: &SpecFile) -> BTreeSet<String> {
    let names = file.parameters.keys();
    names
        .filter(|name| matches!(Parameter::named(name), Ok(Parameter::User(_))))
        .cloned()
        .collect()
}
