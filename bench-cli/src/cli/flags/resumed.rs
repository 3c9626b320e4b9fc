//! The sweep that a command finds in its output folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::anyhow;
use bench_data::spec::defaults::{CodeChange, Inheritance, StoredDefaults, TypedCommand};
use bench_data::spec::description::Description;
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::EngineKind;
use bench_source::Source;
use bench_sweep::campaign::sweep::{CSV_FILE, CannotResume, Existing};
use bench_sweep::store::versions::{Version, VersionHistory};
use bench_sweep::store::{
    Snapshot, compare_program, compare_source, measured_code, read_defaults, typed_here,
};

use crate::cli::output::invocation;

/// The sweep that a command resumes, if there is one.
#[derive(Debug, Default)]
pub(crate) struct Resumed {
    pub defaults: Option<StoredDefaults>,
    /// The folder of `defaults`.
    stored: Option<Arc<Snapshot>>,
    /// The engine of its recorded runs.
    pub engine: Option<EngineKind>,
    /// Present if an edit of the node starts a new version of the sweep.
    pub history: Option<VersionHistory>,
    /// The challenge that it was made for.
    challenge: Option<String>,
    /// Whether the screen says what the command takes from the sweep.
    pub is_announced: bool,
    /// Whether the stored plan gives the command's lists fewer runs than the stored `--runs`, which is then not named.
    pub withholds_runs: bool,
}

impl Resumed {
    /// Reads the first of `folders` that holds a sweep, unless that is to be replaced.
    pub(crate) fn read(
        folders: &[&Snapshot],
        existing: Existing,
        history: Option<VersionHistory>,
    ) -> anyhow::Result<Resumed> {
        let mut resumed = Resumed::default();
        if existing == Existing::Replace {
            return Ok(resumed);
        }

        let mut folders = folders.to_vec();
        folders.extend(
            history
                .as_ref()
                .and_then(VersionHistory::version_being_replaced),
        );
        resumed.engine = folders.iter().find_map(|folder| folder.engine());
        for folder in folders {
            if let Some(defaults) = read_defaults(folder)? {
                resumed.defaults = Some(defaults);
                resumed.challenge = Version::challenge_in(folder);
                resumed.stored = Some(folder.share());
                break;
            }
        }
        resumed.history = history;
        Ok(resumed)
    }

    pub(crate) fn description(&self) -> Option<&Description> {
        Some(&self.defaults.as_ref()?.description)
    }

    pub(super) fn folder(&self) -> Option<&Path> {
        self.stored.as_deref().map(Snapshot::path)
    }

    /// Gives the paths in `description` the stored spelling, if they name the stored node.
    pub(super) fn respell_paths(&self, description: &mut Description) {
        let Some(stored) = self.description() else {
            return;
        };
        respell(
            &mut description.file.node.bin,
            stored.file.node.bin.as_ref(),
        );
        if let (Some(table), Some(stored)) = (&mut description.build.source, &stored.build.source) {
            respell(&mut table.bin, stored.bin.as_ref());
        }
    }

    /// Returns the `--source` of the sweep, and the code that it has measured there.
    pub(super) fn measured_source(&self) -> Option<(&Path, Vec<PathBuf>)> {
        let stored = self
            .description()
            .filter(|stored| stored.build.source.is_some())?;
        let path = stored.file.node.bin.as_deref()?;
        Some((path, measured_code(self.stored.as_ref()?, path)))
    }

    pub(super) fn has_other_challenge(&self, named: Option<&str>) -> bool {
        let both = named.zip(self.challenge.as_deref());
        both.is_some_and(|(named, stored)| named != stored)
    }

    /// Fills in what `command` leaves out.
    pub(super) fn complete(
        &self,
        command: &TypedCommand,
        change: &CodeChange,
    ) -> anyhow::Result<(Description, Inheritance)> {
        let (Some(defaults), Some(folder)) = (&self.defaults, self.folder()) else {
            return Ok((command.description.clone(), Inheritance::default()));
        };
        defaults.complete(command, change).map_err(|refusal| {
            let command = invocation::typed()
                .with_flags(refusal.flags.clone())
                .render(Reader::User);
            let advice = if defaults.untyped_flags.is_empty() {
                ""
            } else {
                typed_here::advice_on_cache()
            };
            anyhow!("{refusal}. If that is what you want to run:\n  {command}{advice}")
                .context(CannotResume(folder.join(CSV_FILE)))
        })
    }

    /// Compares the node's `source`, or else its program, with what the sweep has measured. A command that cannot start
    /// a new version treats the code as unchanged, and is refused later if it is not.
    pub(super) fn compare_code(&self, source: Option<&mut Source>) -> anyhow::Result<CodeChange> {
        let (Some(defaults), Some(stored), Some(history)) =
            (&self.defaults, &self.stored, &self.history)
        else {
            return Ok(CodeChange::default());
        };
        match source {
            Some(source) => Ok(compare_source(defaults, stored, history, source)),
            None => compare_program(stored),
        }
    }

    pub(super) fn announce(&self, mut inheritance: Inheritance) {
        if self.withholds_runs {
            inheritance.split_off("--runs");
        }
        self.print(&inheritance);
    }

    /// Names a withheld `--runs` after all, for a command that does not go on with the stored plan.
    pub(crate) fn announce_withheld_runs(&self, mut inheritance: Inheritance) {
        if self.withholds_runs {
            self.print(&inheritance.split_off("--runs"));
        }
    }

    fn print(&self, inheritance: &Inheritance) {
        if self.is_announced
            && let Some(folder) = self.folder()
        {
            for line in inheritance.lines(folder) {
                errln!("{line}");
            }
        }
    }
}

fn respell(typed: &mut Option<PathBuf>, stored: Option<&PathBuf>) {
    if typed.as_deref().map(program_identity) == stored.map(|path| program_identity(path)) {
        *typed = stored.cloned();
    }
}

/// Returns the program's real path and its virtual environment, if it has one.
///
/// A link to Python in a virtual environment is another node than its target. A program may not be built yet.
fn program_identity(path: &Path) -> (Option<PathBuf>, Option<PathBuf>) {
    let environment = path.with_file_name("../pyvenv.cfg").canonicalize().ok();
    (
        path.canonicalize()
            .or_else(|_| std::path::absolute(path))
            .ok(),
        environment,
    )
}

#[cfg(test)]
mod tests;
