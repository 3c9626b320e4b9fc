//! What a stored sweep supplies to the command that resumes it.
//!
//! The grid and the settings come from `sweep.toml`, unless the command gives them. Whatever decides which code runs
//! (the source, its build command, the node's arguments and environment) is supplied only by a sweep that has run in
//! this folder, so that a cloned file cannot start anything. A program is always named with `--bin`.

use std::collections::BTreeSet;

use bench_runner::options::engine::EngineKind;
use bench_runner::options::list::Choice;
use bench_runner::options::setting_table::SettingDef;
use bench_runner::options::shell;
use bench_runner::options::value_list::ValueList;

use super::Parameter;
use super::description::{Build, Description, SourceTable};
use super::file::{DEFAULT_BATCH_TIMEOUTS, NodeTable, SpecFile};
use super::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT, STRATEGY};
use super::template::EnvTemplate;

/// A stored sweep, as the lowest layer of a command's description.
#[derive(Clone, Debug, Default)]
pub struct StoredDefaults {
    pub description: Description,
    /// Whether the folder has only what git or a copy has brought, and so may be someone else's.
    pub is_cloned: bool,
    /// The timeouts that are in the grid only because the source had them before it was patched.
    pub former_timeouts_ms: BTreeSet<u64>,
}

/// How a command relates to the sweep in its folder.
#[derive(Clone, Copy, Debug, Default)]
pub struct Continuation {
    /// The engine that the command names.
    pub engine: Option<EngineKind>,
    /// Whether the command names another challenge, which has settings and limits of its own.
    pub changes_challenge: bool,
    /// Whether an earlier version varied no constant but the timeout. A command without `--param` returns to that one.
    pub has_version_without_parameters: bool,
    /// Whether the command has its own defaults for the timeouts, the strategies and the runs, as `tune` has.
    pub chooses_grid: bool,
}

/// The flags without which a command would run other code than its sweep has measured.
#[derive(Debug, thiserror::Error)]
#[error("{reason}; add {flags}")]
pub struct NodeNotNamed {
    reason: &'static str,
    flags: String,
}

impl StoredDefaults {
    /// Fills in what `command` leaves out.
    ///
    /// # Errors
    /// If `command` leaves out something that `sweep.toml` must not choose.
    pub fn complete(
        &self,
        mut command: Description,
        continuation: Continuation,
    ) -> Result<Description, NodeNotNamed> {
        let stored = &self.description;
        self.ensure_node_is_named(&command, continuation)?;

        if !names_node(&command) && stored.build.source.is_some() && !self.is_cloned {
            command.file.node.bin.clone_from(&stored.file.node.bin);
            command.build.source = Some(SourceTable::default());
        }
        command.build.start_date = stored.build.start_date;
        if stored.file.x.is_some() {
            // The stored axis stays even if this command alone does not vary it; see `resume::extended`.
            command.order.clear();
        }

        let mut limits = stored.file.limits.clone();
        if continuation.changes_challenge {
            limits.retain(|limits| limits.challenge().is_empty());
        }
        let mut build = stored.build.clone();
        if stored.file.node.bin.is_none() {
            build.source = None;
        }
        // The engine is that of the recorded runs, which `--engine auto` keeps too.
        let lowest_layer = Description {
            file: SpecFile {
                seed: stored.file.seed,
                limits,
                node: NodeTable {
                    label: stored.file.node.label.clone(),
                    bin: command.file.node.bin.clone(),
                    ..NodeTable::default()
                },
                ..SpecFile::default()
            },
            build,
            order: Vec::new(),
        };
        let mut description = lowest_layer.overlaid(command);

        if !continuation.changes_challenge {
            self.supply_settings(&mut description.file, continuation.engine);
            if self.has_same_node(&description) {
                self.supply_arguments(&mut description.file.node);
                self.supply_parameters(&mut description, continuation);
            }
        }
        if !continuation.chooses_grid {
            self.supply_grid(&mut description, continuation);
        }
        Ok(description)
    }

    fn ensure_node_is_named(
        &self,
        command: &Description,
        continuation: Continuation,
    ) -> Result<(), NodeNotNamed> {
        let Description { file, build, .. } = &self.description;
        let mut missing = Vec::new();
        if let Some(program) = &file.node.bin
            && !names_node(command)
        {
            match build.source {
                None => missing.push(["--bin".to_owned(), shell::path_argument(program)]),
                Some(_) if self.is_cloned => {
                    missing.push(["--source".to_owned(), shell::path_argument(program)])
                }
                Some(_) => {}
            }
        }

        let is_continued = !names_node(command) || self.has_same_node(command);
        if self.is_cloned {
            if !names_node(command) || command.build.source.is_some() {
                missing.extend(missing_build_flags(build, &command.build));
            }
            if is_continued && !continuation.changes_challenge {
                missing.extend(missing_launch_flags(&file.node, &command.file.node));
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
            flags: shell::join(missing.as_flattened()),
        })
    }

    /// Returns whether `command` names the stored node. A source may be named by the repository that contains it.
    fn has_same_node(&self, command: &Description) -> bool {
        let stored = &self.description;
        let absolute = |node: &NodeTable| std::path::absolute(node.bin.as_ref()?).ok();
        let is_source = stored.build.source.is_some();

        match (absolute(&stored.file.node), absolute(&command.file.node)) {
            (None, None) => true,
            _ if is_source != command.build.source.is_some() => false,
            (Some(stored), Some(named)) if is_source => stored.starts_with(named),
            (stored, named) => stored == named,
        }
    }

    /// Supplies the settings, except those that a newly named `engine` lacks.
    fn supply_settings(&self, file: &mut SpecFile, engine: Option<EngineKind>) {
        for (name, values) in &self.description.file.parameters {
            let is_wanted = SettingDef::named(name).is_some_and(|setting| {
                engine.is_none_or(|engine| setting.engines.contains(&engine))
            });
            if is_wanted {
                supply(file, name, values);
            }
        }
    }

    fn supply_arguments(&self, node: &mut NodeTable) {
        let stored = &self.description.file.node;
        if !self.is_cloned {
            if node.args.is_none() {
                node.args.clone_from(&stored.args);
            }
            if user_variables(node).next().is_none() {
                node.env.extend(user_variables(stored).cloned());
            }
        }
        if stored.has_batcher() && !node.has_batcher() {
            node.env
                .insert(0, bench_runner::options::batcher::template());
        }
    }

    /// Supplies the values of `--param`, unless the command varies other constants of a source, which is a new version.
    fn supply_parameters(&self, description: &mut Description, continuation: Continuation) {
        let stored = &self.description.file;
        let given = user_parameters(&description.file);
        let returns_to_earlier_version =
            given.is_empty() && continuation.has_version_without_parameters;
        let varies_other_constants = description.build.source.is_some()
            && (returns_to_earlier_version || !given.is_subset(&user_parameters(stored)));
        if varies_other_constants {
            return;
        }

        for name in user_parameters(stored) {
            supply(&mut description.file, &name, &stored.parameters[&name]);
        }
    }

    fn supply_grid(&self, description: &mut Description, continuation: Continuation) {
        let stored = &self.description.file;
        let file = &mut description.file;
        file.repetitions = file.repetitions.or(stored.repetitions);

        if let Some(strategies) = stored.parameters.get(STRATEGY)
            && file.node.bin.is_none()
            && !continuation.changes_challenge
        {
            supply(file, STRATEGY, strategies);
        }

        if user_parameters(file) != user_parameters(stored) {
            return;
        }
        file.sample = file.sample.or(stored.sample);
        if let Some(timeouts) = self.timeouts_to_supply(file) {
            supply(file, BATCH_TIMEOUT, &timeouts);
        }
    }

    /// Returns the stored timeouts, or `None` if the defaults of `file` say the same. New code then gets those anew.
    fn timeouts_to_supply(&self, file: &SpecFile) -> Option<ValueList> {
        let timeouts = self.chosen_timeouts()?;
        let default = if file.has_default_timeouts() {
            DEFAULT_BATCH_TIMEOUTS
        } else {
            NO_BATCH_TIMEOUT
        };
        (read_timeouts(&timeouts.0) != read_timeouts(default)).then_some(timeouts)
    }

    /// Returns the stored timeouts, without those that a sweep of the default ones has added from the source.
    fn chosen_timeouts(&self) -> Option<ValueList> {
        let Description { file, build, .. } = &self.description;
        let of_batcher = build
            .source
            .as_ref()
            .and_then(|source| source.batcher_timeouts.as_ref());
        let stored = of_batcher.or(file.parameters.get(BATCH_TIMEOUT))?;
        if !includes_default_timeouts(stored) {
            return Some(stored.clone());
        }

        let defaults = read_timeouts(DEFAULT_BATCH_TIMEOUTS);
        let chosen: Vec<String> = read_timeouts(&stored.0)
            .into_iter()
            .filter(|timeout| defaults.contains(timeout) || !self.is_from_source(timeout))
            .map(|timeout| timeout.text)
            .collect();
        Some(ValueList(chosen.join(",")))
    }

    fn is_from_source(&self, timeout: &Choice) -> bool {
        let is_former = self
            .former_timeouts_ms
            .iter()
            .any(|&ms| timeout.value.size() == Some(ms as f64));
        let in_source = self.description.build.source_values();
        is_former || in_source.contains(&(BATCH_TIMEOUT.to_owned(), timeout.value.clone()))
    }
}

/// Returns whether `timeouts` has all the default ones, which leaves a sweep free to choose among them.
pub fn includes_default_timeouts(timeouts: &ValueList) -> bool {
    let timeouts = read_timeouts(&timeouts.0);
    read_timeouts(DEFAULT_BATCH_TIMEOUTS)
        .iter()
        .all(|default| timeouts.contains(default))
}

/// An invalid list is empty here. Resolving the description reports it.
fn read_timeouts(list: &str) -> Vec<Choice> {
    let list = list.replace('"', "");
    Parameter::BatchTimeout.read(&list).unwrap_or_default()
}

fn supply(file: &mut SpecFile, name: &str, values: &ValueList) {
    file.parameters
        .entry(name.to_owned())
        .or_insert_with(|| values.clone());
}

fn names_node(command: &Description) -> bool {
    command.file.node.bin.is_some() || command.file.parameters.contains_key(STRATEGY)
}

fn user_parameters(file: &SpecFile) -> BTreeSet<String> {
    let names = file.parameters.keys();
    names
        .filter(|name| matches!(Parameter::named(name), Ok(Parameter::User(_))))
        .cloned()
        .collect()
}

/// Iterates over the variables of `--node-env`.
fn user_variables(node: &NodeTable) -> impl Iterator<Item = &EnvTemplate> {
    node.env.iter().filter(|variable| variable.is_from_user())
}

/// Lists the flags that say how the stored source was built, as far as `given` lacks them.
fn missing_build_flags(stored: &Build, given: &Build) -> Vec<[String; 2]> {
    let Some(source) = &stored.source else {
        return Vec::new();
    };

    let mut missing = Vec::new();
    if let Some(command) = stored.command()
        && given.command.is_none()
    {
        missing.push(["--build".to_owned(), command.to_owned()]);
    }
    if let Some(program) = &source.bin
        && given
            .source
            .as_ref()
            .is_none_or(|given| given.bin.is_none())
    {
        missing.push(["--bin".to_owned(), shell::path_argument(program)]);
    }
    missing
}

/// Lists the flags with the stored node's arguments and environment, as far as `given` lacks them.
fn missing_launch_flags(stored: &NodeTable, given: &NodeTable) -> Vec<[String; 2]> {
    let mut missing = Vec::new();
    if let Some(arguments) = stored.args.as_ref().filter(|args| !args.is_empty())
        && given.args.is_none()
    {
        missing.push(["--node-args".to_owned(), arguments.to_string()]);
    }
    if user_variables(given).next().is_none() {
        for variable in user_variables(stored) {
            missing.push(["--node-env".to_owned(), variable.to_string()]);
        }
    }
    missing
}

#[cfg(test)]
mod tests;
