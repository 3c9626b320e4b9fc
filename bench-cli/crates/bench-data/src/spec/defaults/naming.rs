//! The flags that a command must repeat, because the stored sweep may not choose them.
//!
//! A program is always named with `--bin`. Whatever else decides which code runs (the source, its build command, the
//! node's arguments and environment, and the words that fill their placeholders) is kept only if it has been typed on this machine.

use bench_evidence::options::shell;
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;

use super::stored_flag::{StoredFlag, is_passed_to};
use super::{StoredDefaults, TypedCommand, read_values};
use crate::spec::description::Description;
use crate::spec::parameter::{Parameter, STRATEGY};

/// The flags without which a command would run other code than its sweep has measured.
#[derive(Debug, thiserror::Error)]
#[error("{reason}; add {}", shell::join(flags))]
pub struct NodeNotNamed {
    reason: &'static str,
    pub flags: Vec<String>,
}

impl TypedCommand {
    pub(super) fn names_node(&self) -> bool {
        let file = &self.description.file;
        file.node.bin.is_some() || file.parameters.contains_key(STRATEGY)
    }
}

impl StoredDefaults {
    /// Lists the flags that decide which code runs, each with its value.
    pub fn launch_flags(&self) -> Vec<Vec<String>> {
        let stored = self
            .flags()
            .into_iter()
            .filter(|flag| self.is_left_to_folder(flag, &TypedCommand::default()));
        self.program_flag()
            .into_iter()
            .chain(stored.map(|flag| flag.words()))
            .collect()
    }

    /// Lists the flags for code that `--spec` would run, and that the user may never have seen.
    pub fn unseen_flags(&self) -> Vec<Vec<String>> {
        let mut flags = if self.untyped_flags.is_empty() {
            Vec::new()
        } else {
            self.launch_flags()
        };
        // Only `--spec` runs the build command of a program, so that has no note.
        flags.extend(self.build_flag());
        flags
    }

    /// Returns the flag that builds the program of `--bin`.
    fn build_flag(&self) -> Option<Vec<String>> {
        let command = self.description.build.command()?;
        (!self.has_source()).then(|| StoredFlag::Build(command.to_owned()).words())
    }

    fn program_flag(&self) -> Option<Vec<String>> {
        let program = self.description.file.node.bin.as_ref()?;
        (!self.has_source()).then(|| vec!["--bin".to_owned(), shell::path_argument(program)])
    }

    pub(super) fn ensure_node_is_named(&self, command: &TypedCommand) -> Result<(), NodeNotNamed> {
        let mut flags = Vec::new();
        if !command.names_node()
            && let Some(program) = self.program_flag()
        {
            flags = program;
            // A clone has yet to build the program.
            if !self.untyped_flags.is_empty() && command.description.build.command.is_none() {
                flags.extend(self.build_flag().into_iter().flatten());
            }
        }
        let mut reason = "it has measured your program, and this command names none";

        let mut left = self.flags();
        left.retain(|flag| self.is_left_to_folder(flag, command));
        let is_untyped = left
            .iter()
            .any(|flag| self.untyped_flags.contains(&flag.words()));
        let has_secret = left
            .iter()
            .any(|flag| matches!(flag, StoredFlag::Variable(variable) if variable.is_secret()));
        if is_untyped || has_secret {
            flags.extend(
                left.into_iter()
                    .flat_map(|flag| with_typed_values(flag, command).words()),
            );
            reason = if is_untyped {
                "its sweep.toml names code that has not been typed on this machine"
            } else {
                "the value of a secret is not stored, so type it in place of the asterisks"
            };
        }

        if flags.is_empty() {
            Ok(())
        } else {
            Err(NodeNotNamed { reason, flags })
        }
    }

    /// Returns whether `flag` chooses code, and `command` would take it from the stored sweep.
    fn is_left_to_folder(&self, flag: &StoredFlag, command: &TypedCommand) -> bool {
        let Description { file, build, .. } = &command.description;
        let names_node = command.names_node();
        let builds_source = self.has_source() && (!names_node || build.source.is_some());
        let is_continued = !names_node || self.has_same_path(&command.description);

        match flag {
            StoredFlag::Source(_) => !names_node,
            StoredFlag::Build(_) => builds_source && build.command.is_none(),
            StoredFlag::BuiltProgram(_) => {
                builds_source && build.source.iter().all(|table| table.bin.is_none())
            }
            StoredFlag::Arguments(arguments) => {
                is_continued && !arguments.is_empty() && file.node.args.is_none()
            }
            StoredFlag::Variable(_) => {
                is_continued && !command.clears_variables && file.node.env.is_empty()
            }
            // A word that fills a placeholder may name a script.
            StoredFlag::Parameter(name, stored) => {
                let listed = file
                    .parameters
                    .get(name)
                    .map(|list| words(name, list))
                    .unwrap_or_default();
                is_continued
                    && is_passed_to(&self.description.file.node, name)
                    && words(name, stored)
                        .iter()
                        .any(|word| !listed.contains(word))
            }
            _ => false,
        }
    }

    pub(super) fn has_source(&self) -> bool {
        self.description.file.node.bin.is_some() && self.description.build.source.is_some()
    }

    /// Returns whether `description` names the stored node's path. A source may be named by the repository that
    /// contains it.
    pub(super) fn has_same_path(&self, description: &Description) -> bool {
        let (stored, named) = (&self.description.file.node, &description.file.node);
        match (stored.absolute_path(), named.absolute_path()) {
            (None, None) => true,
            _ if self.has_source() != description.build.source.is_some() => false,
            (Some(stored), Some(named)) if self.has_source() => stored.starts_with(named),
            (stored, named) => stored == named,
        }
    }
}

/// Returns the values in the `list` of a `--param` that are neither numbers nor durations.
fn words(parameter: &str, list: &ValueList) -> Vec<ParameterValue> {
    let choices = read_values(&Parameter::User(parameter.to_owned()), &list.0);
    let values = choices.into_iter().map(|choice| choice.value);
    values
        .filter(|value| matches!(value, ParameterValue::Word(_)))
        .collect()
}

/// Adds the values that `command` lists to a stored `--param`, whose flag would otherwise override them.
fn with_typed_values(flag: StoredFlag, command: &TypedCommand) -> StoredFlag {
    let StoredFlag::Parameter(name, stored) = flag else {
        return flag;
    };
    let parameter = Parameter::User(name.clone());
    let known = read_values(&parameter, &stored.0);
    let typed = command.description.file.parameters.get(&name);

    let mut list = stored.0;
    for choice in typed
        .iter()
        .flat_map(|typed| read_values(&parameter, &typed.0))
    {
        if !known.contains(&choice) {
            list = format!("{list},{}", choice.text);
        }
    }
    StoredFlag::Parameter(name, ValueList(list))
}
