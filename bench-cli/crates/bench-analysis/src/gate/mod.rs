//! Gates: the checks that a merge can depend on. Each answers pass, fail or undecided.
//!
//! | gate | flag or command |
//! |---|---|
//! | `conditions`, `results` | `--fail-if` |
//! | `regression`, `answers` | `--fail-on-regression` |
//! | `parity` | `parity` |
//!
//! A gate records what it checked in [`Checks`], which alone can construct a pass. `failures` says what a failed
//! attempt does to all of them.

mod answers;
mod baseline;
mod conditions;
mod failures;
mod parity;
mod regression;
mod results;
mod status;
mod sweep;

use bench_evidence::options::command_line::CommandLine;

pub use self::baseline::Required;
pub use self::conditions::{Condition, conditions, unmet};
pub use self::failures::{has_failed, unexplained_failure};
pub use self::parity::parity;
pub use self::regression::regression;
pub use self::status::{Task, exit_status};
pub use self::sweep::{GatedSweep, GridProgress, Planned};

/// The answer of a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gate {
    Pass(Covered),
    /// The reasons, each of which completes `FAILED, since …`.
    Fail(Vec<String>),
    Undecided(GateDoubt),
}

impl Gate {
    pub const FAILED_STATUS: u8 = 3;
    pub const UNDECIDED_STATUS: u8 = 4;

    fn status(&self) -> u8 {
        match self {
            Gate::Pass(_) => 0,
            Gate::Fail(_) => Gate::FAILED_STATUS,
            Gate::Undecided(_) => Gate::UNDECIDED_STATUS,
        }
    }
}

/// The sentences that say what a pass covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Covered(Vec<String>);

impl Covered {
    pub fn sentences(&self) -> &[String] {
        &self.0
    }
}

/// Evidence that a gate lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GateDoubt {
    /// What is missing.
    pub missing: String,
    /// The commands that supply it. Empty if the sweep does not say how it was made.
    pub commands: Vec<Command>,
}

/// A command that adds runs to a sweep.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    pub line: CommandLine,
    /// Present if the command would be refused, since the node is no longer that of its sweep: what to do first.
    pub obstacle: Option<String>,
}

impl Command {
    fn with(mut self, flag: &str, value: impl ToString) -> Command {
        self.line = self.line.with(flag, value);
        self
    }
}

/// The outcomes of a gate's checks so far.
#[derive(Debug, Default)]
struct Checks {
    /// The number of measured values that passed.
    passed: usize,
    failures: Vec<String>,
    /// Only the first doubt is kept, since later ones often follow from it.
    doubt: Option<GateDoubt>,
    /// What does not decide the gate, such as `2 failed runs of the search`.
    uncovered: Vec<String>,
    /// Those of them that are failures, which even an undecided gate names.
    other_failures: Vec<String>,
}

impl Checks {
    fn doubt(&mut self, missing: String, commands: impl IntoIterator<Item = Command>) {
        let (commands, refused): (Vec<Command>, Vec<Command>) = commands
            .into_iter()
            .partition(|command| command.obstacle.is_none());
        let obstacles = refused.into_iter().filter_map(|command| command.obstacle);
        let missing = [missing]
            .into_iter()
            .chain(obstacles)
            .collect::<Vec<_>>()
            .join("; ");
        self.doubt.get_or_insert(GateDoubt { missing, commands });
    }

    /// Answers. A failure stands whatever is missing; a pass needs a value that passed, and no doubt.
    fn close(self, mut covered: Vec<String>) -> Gate {
        match self {
            Checks { failures, .. } if !failures.is_empty() => Gate::Fail(failures),
            Checks {
                doubt: Some(mut doubt),
                other_failures,
                ..
            } => {
                if !other_failures.is_empty() {
                    doubt.missing = format!(
                        "{}, and the gate does not cover {}",
                        doubt.missing,
                        other_failures.join(" and ")
                    );
                }
                Gate::Undecided(doubt)
            }
            Checks { passed: 0, .. } => Gate::Undecided(GateDoubt {
                missing: "no run has a value to check".to_owned(),
                commands: Vec::new(),
            }),
            Checks { uncovered, .. } => {
                if let Some(last) = covered.last_mut()
                    && !uncovered.is_empty()
                {
                    *last = format!(
                        "{}. This does not cover {}.",
                        last.trim_end_matches('.'),
                        uncovered.join(" and ")
                    );
                }
                Gate::Pass(Covered(covered))
            }
        }
    }
}

/// The number of configurations that a sentence names before it counts the rest.
const MAX_NAMED: usize = 3;

#[cfg(test)]
mod tests;
