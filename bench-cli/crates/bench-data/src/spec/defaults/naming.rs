//! The flags that a command must repeat, because the stored sweep may not choose them.
//!
//! A program is always named with `--bin`. Whatever else decides which code runs (the source, its build command, the
//! node's arguments and environment) comes only from a sweep that has run in this folder.

use bench_runner::options::shell;

use super::stored_flag::{StoredFlag, user_variables};
use super::{StoredDefaults, TypedCommand};
use crate::spec::description::Description;
use crate::spec::parameter::STRATEGY;

/// The flags without which a command would run other code than its sweep has measured.
#[derive(Debug, thiserror::Error)]
#[error("{reason}; add {flags}")]
pub struct NodeNotNamed {
    reason: &'static str,
    pub(super) flags: String,
}

impl TypedCommand {
    pub(super) fn names_node(&self) -> bool {
        let file = &self.description.file;
        file.node.bin.is_some() || file.parameters.contains_key(STRATEGY)
    }
}

impl StoredDefaults {
    pub(super) fn ensure_node_is_named(&self, command: &TypedCommand) -> Result<(), NodeNotNamed> {
        let mut missing = Vec::new();
        if let Some(program) = &self.description.file.node.bin
            && !self.has_source()
            && !command.names_node()
        {
            missing.extend(["--bin".to_owned(), shell::path_argument(program)]);
        }
        if self.is_cloned {
            for flag in self.flags() {
                if self.is_missing_in_clone(&flag, command) {
                    missing.extend(flag.words());
                }
            }
        }

        if missing.is_empty() {
            return Ok(());
        }
        Err(NodeNotNamed {
            reason: if self.is_cloned {
                "its runs were made elsewhere, so its sweep.toml does not decide which code runs here"
            } else {
                "it has measured your program, and this command names none"
            },
            flags: shell::join(&missing),
        })
    }

    fn is_missing_in_clone(&self, flag: &StoredFlag, command: &TypedCommand) -> bool {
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
                is_continued
                    && !command.clears_variables
                    && user_variables(&file.node).next().is_none()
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
