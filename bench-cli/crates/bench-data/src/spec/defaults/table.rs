//! Decides whether a stored value is kept.
//!
//! The first of these rules that applies counts:
//!
//! 1. A typed flag replaces the stored one.
//! 2. A stored value is dropped once it has expired. Its [`Kind`] says when.
//! 3. A stored value is dropped if it cannot be combined with the rest of the command.
//! 4. It is kept.

use std::fmt;
use std::path::PathBuf;

use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::setting_table::SettingDef;

use super::are_default_timeouts;
use super::stored_flag::{StoredFlag, is_default_setting, is_none, is_passed_to, user_parameters};
use super::{CodeChange, StoredDefaults, TypedCommand, includes_default_timeouts, read_values};
use crate::spec::description::Description;
use crate::spec::file::SpecFile;
use crate::spec::parameter::{BATCH_TIMEOUT, STRATEGY};
use crate::spec::{Limits, Parameter};

/// What a flag says, which decides how long it is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// How the node is measured. This is always kept, except that another challenge replaces the settings and limits.
    Measurement,
    /// How the node is started. This is kept for the same program or source, also after an edit.
    Launch,
    /// What describes the code. This is kept until the code changes, and a constant as long as the code has it.
    Code,
}

impl StoredFlag {
    pub(crate) fn kind(&self) -> Kind {
        match self {
            StoredFlag::Timeouts(_)
            | StoredFlag::Runs(_)
            | StoredFlag::Sample(_)
            | StoredFlag::Setting(..)
            | StoredFlag::Seed(_)
            | StoredFlag::Engine(_)
            | StoredFlag::Limits(_)
            | StoredFlag::Label(_)
            | StoredFlag::Axis(_)
            | StoredFlag::FitRange(_) => Kind::Measurement,

            StoredFlag::Source(_)
            | StoredFlag::Build(_)
            | StoredFlag::BuiltProgram(_)
            | StoredFlag::Strategies(_)
            | StoredFlag::Arguments(_)
            | StoredFlag::Variable(_)
            | StoredFlag::Parameter(..) => Kind::Launch,

            StoredFlag::Batcher | StoredFlag::NoTimeout | StoredFlag::Constant(..) => Kind::Code,
        }
    }

    /// Returns whether `command` has a value of its own for this flag.
    fn is_typed(&self, command: &TypedCommand) -> bool {
        let Description { file, build, .. } = &command.description;
        match self {
            StoredFlag::Source(_) => command.names_node(),
            StoredFlag::Build(_) => build.command.is_some(),
            StoredFlag::BuiltProgram(_) => build.source.iter().any(|table| table.bin.is_some()),
            StoredFlag::Strategies(_) => file.parameters.contains_key(STRATEGY),
            StoredFlag::Arguments(_) => file.node.args.iter().any(|words| !words.is_empty()),
            StoredFlag::Variable(stored) => file
                .node
                .env
                .iter()
                .any(|typed| typed.name() == stored.name()),
            StoredFlag::Batcher => file.node.has_batcher,
            StoredFlag::Parameter(name, _) | StoredFlag::Constant(name, _) => {
                file.parameters.contains_key(name)
            }
            StoredFlag::Timeouts(_) | StoredFlag::NoTimeout => {
                file.parameters.contains_key(BATCH_TIMEOUT)
            }
            StoredFlag::Runs(_) => file.repetitions.is_some(),
            StoredFlag::Sample(_) => file.sample.is_some(),
            StoredFlag::Setting(setting, _) => file.parameters.contains_key(setting.name),
            StoredFlag::Seed(_) => file.seed.is_some(),
            StoredFlag::Engine(_) => command.engine.is_some(),
            // A limit on bytes alone adds to the stored limits.
            StoredFlag::Limits(stored) => Limits::overlaid(stored, &file.limits) == file.limits,
            StoredFlag::Label(_) => file.node.label.is_some(),
            StoredFlag::Axis(_) => file.x.is_some(),
            StoredFlag::FitRange(_) => command.description.fit_range.is_some(),
        }
    }

    fn is_part_of_grid(&self) -> bool {
        matches!(
            self,
            StoredFlag::Strategies(_)
                | StoredFlag::Timeouts(_)
                | StoredFlag::NoTimeout
                | StoredFlag::Runs(_)
                | StoredFlag::Sample(_)
        )
    }
}

pub(super) enum Decision {
    Typed,
    Keep,
    Drop(Reason),
    /// The command has no use for the value, and the user has never chosen it.
    Irrelevant,
}

/// Why a stored value is not kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    OtherChallenge,
    OtherNode,
    CodeChanged,
    ConstantRemoved,
    OtherConstants,
    MeasuredWithout(PathBuf),
    Cleared,
    NotRebuilt,
    OtherVariables,
    OtherParameters,
    Unused,
    /// It cannot be combined with this flag.
    ConflictsWith(String),
    LackedBy(EngineKind),
    OtherAxis,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::OtherChallenge => write!(f, "this challenge has its own settings"),
            Reason::OtherNode => write!(f, "the command names another node"),
            Reason::CodeChanged => write!(f, "the code has changed"),
            Reason::ConstantRemoved => write!(f, "the code no longer has that constant"),
            Reason::OtherConstants => write!(f, "the command varies other constants"),
            Reason::MeasuredWithout(version) => write!(
                f,
                "the command has no --param, and so returns to {}",
                version.display()
            ),
            Reason::Cleared => write!(f, "the command clears it"),
            Reason::NotRebuilt => {
                write!(f, "a program is only rebuilt if the command has that flag")
            }
            Reason::OtherVariables => write!(f, "the command lists other variables"),
            Reason::OtherParameters => write!(f, "the command varies other parameters"),
            Reason::Unused => write!(f, "nothing uses that parameter any more"),
            Reason::ConflictsWith(flag) => write!(f, "it cannot be combined with {flag}"),
            Reason::LackedBy(engine) => write!(f, "the engine {engine} lacks that setting"),
            Reason::OtherAxis => write!(f, "the horizontal axis has changed"),
        }
    }
}

impl StoredDefaults {
    /// Applies the rules of this module to `flag`. `so_far` is the command with the values that were kept before `flag`.
    pub(super) fn decide(
        &self,
        flag: &StoredFlag,
        command: &TypedCommand,
        change: &CodeChange,
        so_far: &Description,
    ) -> Decision {
        if flag.is_typed(command) {
            return Decision::Typed;
        }
        if self.is_irrelevant(flag, command, so_far) {
            return Decision::Irrelevant;
        }

        let reason = self
            .expiry(flag, command, change, so_far)
            .or_else(|| self.conflict(flag, command, change, so_far));
        reason.map_or(Decision::Keep, Decision::Drop)
    }

    fn is_irrelevant(
        &self,
        flag: &StoredFlag,
        command: &TypedCommand,
        so_far: &Description,
    ) -> bool {
        match flag {
            _ if command.chooses_grid && flag.is_part_of_grid() => true,
            // Default timeouts belong to the grid for which they were chosen.
            StoredFlag::Timeouts(values) => {
                are_default_timeouts(values) && self.varies_other_parameters(so_far)
            }
            // The command adds runs to one series. The folder keeps its axis by itself.
            StoredFlag::Axis(name) => {
                so_far.file.parameters.contains_key(name) && !can_be_axis(name, &so_far.file)
            }
            _ => false,
        }
    }

    fn varies_other_parameters(&self, description: &Description) -> bool {
        user_parameters(&description.file) != user_parameters(&self.description.file)
    }

    fn expiry(
        &self,
        flag: &StoredFlag,
        command: &TypedCommand,
        change: &CodeChange,
        so_far: &Description,
    ) -> Option<Reason> {
        match (flag.kind(), flag) {
            (_, StoredFlag::Setting(..) | StoredFlag::Limits(_)) if command.changes_challenge => {
                Some(Reason::OtherChallenge)
            }
            (Kind::Measurement, _) => None,

            // A source that has only moved is still built in the same way.
            (_, StoredFlag::Build(_) | StoredFlag::BuiltProgram(_))
                if self.has_source() && so_far.build.source.is_some() =>
            {
                None
            }
            (_, StoredFlag::Source(_)) => None,
            _ if !self.has_same_path(so_far) => Some(Reason::OtherNode),
            (Kind::Launch, _) => None,

            (_, StoredFlag::Constant(name, _)) => change
                .removed_constants
                .contains(name)
                .then_some(Reason::ConstantRemoved),
            (Kind::Code, _) => change.is_edited.then_some(Reason::CodeChanged),
        }
    }

    fn conflict(
        &self,
        flag: &StoredFlag,
        command: &TypedCommand,
        change: &CodeChange,
        so_far: &Description,
    ) -> Option<Reason> {
        let typed = &command.description.file;
        let has_no_timeout = typed.parameters.get(BATCH_TIMEOUT).is_some_and(is_none);
        let with = |other: &str| Some(Reason::ConflictsWith(other.to_owned()));

        match flag {
            StoredFlag::Arguments(_) if typed.node.args.is_some() => Some(Reason::Cleared),
            StoredFlag::Variable(_) if !typed.node.env.is_empty() => Some(Reason::OtherVariables),
            StoredFlag::Variable(_) if command.clears_variables => Some(Reason::Cleared),
            StoredFlag::Arguments(arguments) if has_no_timeout && arguments.uses(BATCH_TIMEOUT) => {
                with("--batch-timeout none")
            }
            StoredFlag::Variable(variable) if has_no_timeout && variable.uses(BATCH_TIMEOUT) => {
                with("--batch-timeout none")
            }
            StoredFlag::Batcher if has_no_timeout => with("--batch-timeout none"),

            StoredFlag::Timeouts(values)
                if command.wants_search && !includes_default_timeouts(values) =>
            {
                with("--answer-only")
            }
            StoredFlag::NoTimeout if command.wants_search => with("--answer-only"),
            StoredFlag::Sample(_) if command.wants_search => with("--answer-only"),
            StoredFlag::Sample(_) if self.varies_other_parameters(so_far) => {
                Some(Reason::OtherParameters)
            }
            StoredFlag::NoTimeout if typed.node.has_batcher => with("--batcher"),
            StoredFlag::NoTimeout if is_passed_to(&typed.node, BATCH_TIMEOUT) => {
                with("a placeholder for the timeout")
            }

            StoredFlag::Parameter(name, _) if !is_passed_to(&so_far.file.node, name) => {
                Some(Reason::Unused)
            }
            StoredFlag::Constant(..) => self.conflict_of_constant(typed, change),

            StoredFlag::Setting(setting, _) => command
                .engine
                .filter(|engine| !setting.engines.contains(engine))
                .map(Reason::LackedBy),
            StoredFlag::Engine(engine) => {
                let setting = setting_lacked_by(*engine, typed)?;
                with(&format!("--{}", setting.flag()))
            }

            StoredFlag::Axis(name) if !can_be_axis(name, &so_far.file) => Some(Reason::Unused),
            StoredFlag::FitRange(_) if self.has_other_axis(so_far) => Some(Reason::OtherAxis),
            _ => None,
        }
    }

    /// A sweep of other constants is a version of its own, instead of a grid of all constants that were ever tried.
    fn conflict_of_constant(&self, typed: &SpecFile, change: &CodeChange) -> Option<Reason> {
        let given = user_parameters(typed);
        if given.is_empty() {
            let version = change.version_without_constants.clone();
            version.map(Reason::MeasuredWithout)
        } else if given.is_subset(&user_parameters(&self.description.file)) {
            None
        } else {
            Some(Reason::OtherConstants)
        }
    }

    fn has_other_axis(&self, description: &Description) -> bool {
        match &description.file.x {
            Some(name) => !self.description.has_axis(name),
            None => {
                let stored = self.description.file.x.as_ref();
                stored.is_some_and(|name| !description.file.parameters.contains_key(name))
            }
        }
    }
}

/// Finds a setting to which `file` gives another value than the only one that `engine` has.
fn setting_lacked_by(engine: EngineKind, file: &SpecFile) -> Option<&'static SettingDef> {
    SettingDef::ALL.iter().find(|setting| {
        let values = file.parameters.get(setting.name);
        !setting.engines.contains(&engine)
            && values.is_some_and(|values| !is_default_setting(setting, values))
    })
}

/// Returns whether `file` gives the parameter `name` numbers, or several words.
fn can_be_axis(name: &str, file: &SpecFile) -> bool {
    let (Ok(parameter), Some(list)) = (Parameter::named(name), file.parameters.get(name)) else {
        return name == BATCH_TIMEOUT && file.has_default_timeouts();
    };
    let values = read_values(&parameter, &list.0);
    values.len() > 1 || values.iter().any(|choice| choice.value.size().is_some())
}
