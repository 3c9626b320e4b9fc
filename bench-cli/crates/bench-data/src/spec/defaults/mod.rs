//! What a stored sweep supplies to the command that resumes it.
//!
//! The stored sweep is taken apart into one value for each flag. A value that the command has typed is never touched.
//! For each of the others, the [`table`] says whether it is kept, and the [`Inheritance`] records the decision, so that
//! the screen can show it.
//!
//! | module | its job |
//! |---|---|
//! | `stored_flag` | the stored values, as flags and as parts of a description |
//! | `table` | how long each flag is kept |
//! | `naming` | the flags that a command must repeat, because `sweep.toml` may not choose them |
//! | `inheritance` | what was taken and what was dropped, for the screen |

mod inheritance;
mod naming;
mod stored_flag;
mod table;

use std::collections::BTreeSet;
use std::path::PathBuf;

use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::list::Choice;
use bench_evidence::options::value_list::ValueList;

pub use self::inheritance::Inheritance;
pub use self::naming::NodeNotNamed;
use self::stored_flag::StoredFlag;
pub use self::table::Kind;
use self::table::{Decision, Reason};
use super::Parameter;
use super::description::Description;
use super::file::DEFAULT_BATCH_TIMEOUTS;

/// A stored sweep, as the lowest layer of a command's description.
#[derive(Clone, Debug, Default)]
pub struct StoredDefaults {
    pub description: Description,
    /// Those of the [launch flags](StoredDefaults::launch_flags) that nobody has typed on this machine.
    pub untyped_flags: Vec<Vec<String>>,
    /// The timeouts that are in the grid only because the source had them before it was patched.
    pub former_timeouts_ms: BTreeSet<u64>,
}

/// What the user has typed. The values of `--spec` and `--challenge` count as typed.
#[derive(Clone, Debug, Default)]
pub struct TypedCommand {
    pub description: Description,
    /// The engine that the command names, with `--maelstrom` for example.
    pub engine: Option<EngineKind>,
    /// Whether the command names another challenge than that of the stored sweep.
    pub changes_challenge: bool,
    /// Whether the command has `--node-env ''`.
    pub clears_variables: bool,
    /// Whether the command has `--answer-only`.
    pub wants_search: bool,
    /// Whether the command has its own defaults for the timeouts, the strategies and the runs, as `tune` has.
    pub chooses_grid: bool,
}

/// How today's code compares with the code that the stored sweep has measured. The default is unchanged code.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CodeChange {
    pub is_edited: bool,
    /// The stored parameters whose constants the source no longer has.
    pub removed_constants: BTreeSet<String>,
    /// An earlier version that has measured today's source, and has varied no constant but the timeout.
    pub version_without_constants: Option<PathBuf>,
}

impl StoredDefaults {
    /// Fills in what `command` leaves out.
    ///
    /// # Errors
    /// If `command` leaves out something that `sweep.toml` must not choose.
    pub fn complete(
        &self,
        command: &TypedCommand,
        change: &CodeChange,
    ) -> Result<(Description, Inheritance), NodeNotNamed> {
        self.ensure_node_is_named(command)?;

        let mut description = command.description.clone();
        let mut inheritance = Inheritance::default();
        for flag in self.flags() {
            match self.decide(&flag, command, change, &description) {
                Decision::Typed | Decision::Irrelevant => {}
                Decision::Keep => {
                    if flag.differs_from_default(&description, self) {
                        inheritance.take(flag.kind(), flag.words());
                    } else if let StoredFlag::Build(_) = flag {
                        inheritance.drop_flag(flag.kind(), flag.words(), Reason::NotRebuilt);
                    }
                    flag.apply(&mut description);
                }
                Decision::Drop(reason) => {
                    if flag.differs_from_default(&self.description, self) {
                        inheritance.drop_flag(flag.kind(), flag.words(), reason);
                    }
                }
            }
        }

        self.supply_findings(&mut description);
        Ok((description, inheritance))
    }

    /// Supplies what the stored sweep has decided or found out by itself, for which there is no flag.
    fn supply_findings(&self, description: &mut Description) {
        let stored = &self.description;
        let file = &mut description.file;
        file.dates = file.dates.or(stored.file.dates);

        let build = &mut description.build;
        if let (Some(table), Some(stored)) = (&mut build.source, &stored.build.source) {
            if table.vary.is_empty() {
                table.vary.clone_from(&stored.vary);
                table.other_timers.clone_from(&stored.other_timers);
            }
            if table.batcher_timeouts.is_none() {
                table.batcher_timeouts.clone_from(&stored.batcher_timeouts);
            }
        }

        // The stored axis stays even if this command alone does not vary it; see `resume::extended`.
        if stored.file.x.is_some() {
            description.order.clear();
        }
    }

    /// Lists the parameters that the stored sweep has varied in the node's source.
    pub fn constants(&self) -> Vec<String> {
        let mut names = Vec::new();
        for flag in self.flags() {
            if let StoredFlag::Constant(name, _) = flag {
                names.push(name);
            }
        }
        names
    }
}

/// The default timeouts of stored sweeps that predate 400 ms. Such a sweep keeps its grid.
pub(super) const EARLIER_DEFAULT_TIMEOUTS: &str = "50,100,150,300,500,800";

/// Returns whether `timeouts` has all the default ones, which leaves a sweep free to choose among them.
pub fn includes_default_timeouts(timeouts: &ValueList) -> bool {
    let timeouts = read_timeouts(&timeouts.0);
    read_timeouts(EARLIER_DEFAULT_TIMEOUTS)
        .iter()
        .all(|default| timeouts.contains(default))
}

/// Returns whether `timeouts` are the default ones, of today or of a stored sweep.
pub fn are_default_timeouts(timeouts: &ValueList) -> bool {
    [DEFAULT_BATCH_TIMEOUTS, EARLIER_DEFAULT_TIMEOUTS]
        .map(read_timeouts)
        .contains(&read_timeouts(&timeouts.0))
}

fn read_timeouts(list: &str) -> Vec<Choice> {
    read_values(&Parameter::BatchTimeout, list)
}

/// Reads a stored list. An invalid one is empty here, and is reported when the description is resolved.
fn read_values(parameter: &Parameter, list: &str) -> Vec<Choice> {
    parameter
        .read(&unquoted(parameter, list))
        .unwrap_or_default()
}

/// Removes the quotes that reading `sweep.toml` has put around the values of a built-in parameter.
fn unquoted(parameter: &Parameter, list: &str) -> String {
    match parameter {
        Parameter::User(_) => list.to_owned(),
        _ => list.replace('"', ""),
    }
}

#[cfg(test)]
mod tests;
