//! The sweep that a command finds in its output folder.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bench_runner::options::engine::EngineKind;
use bench_sweep::campaign::sweep::{CSV_FILE, CannotResume, Existing};
use bench_sweep::spec::defaults::{Continuation, StoredDefaults};
use bench_sweep::spec::description::Description;
use bench_sweep::store::folder;
use bench_sweep::store::versions::{History, Version};

/// The sweep that a command resumes, if there is one.
#[derive(Debug, Default)]
pub(crate) struct Resumed {
    pub defaults: Option<StoredDefaults>,
    /// The folder of `defaults`.
    folder: PathBuf,
    /// The engine of its recorded runs.
    pub engine: Option<EngineKind>,
    /// Present if an edit of the node starts a new version of the sweep.
    pub history: Option<History>,
    /// The challenge that it was made for.
    challenge: Option<String>,
    /// The value of `--maelstrom` with which its runs were made.
    pub maelstrom: Option<PathBuf>,
    /// See [`Continuation::chooses_grid`].
    pub command_chooses_grid: bool,
}

impl Resumed {
    /// Reads the first of `folders` that holds a sweep, unless that is to be replaced.
    pub(crate) fn read(folders: &[&Path], existing: Existing) -> anyhow::Result<Resumed> {
        if existing == Existing::Replace {
            return Ok(Resumed::default());
        }

        let mut resumed = Resumed {
            engine: folders.iter().find_map(|folder| folder::engine_in(folder)),
            maelstrom: folders
                .iter()
                .find_map(|folder| folder::maelstrom_in(folder)),
            challenge: folders
                .iter()
                .find_map(|folder| Version::challenge_in(folder)),
            ..Resumed::default()
        };
        for folder in folders {
            if let Some(defaults) = StoredDefaults::read(folder)? {
                resumed.defaults = Some(defaults);
                resumed.folder = folder.to_path_buf();
                break;
            }
        }
        Ok(resumed)
    }

    pub(crate) fn description(&self) -> Option<&Description> {
        Some(&self.defaults.as_ref()?.description)
    }

    /// Fills in what `command` leaves out. `challenge` and `engine` are those that it names.
    pub(super) fn complete(
        &self,
        command: Description,
        challenge: Option<&str>,
        engine: Option<EngineKind>,
    ) -> anyhow::Result<Description> {
        let Some(defaults) = &self.defaults else {
            return Ok(command);
        };

        let both_challenges = challenge.zip(self.challenge.as_deref());
        let mut earlier_versions = self.history.iter().flat_map(|history| &history.earlier);
        let continuation = Continuation {
            engine,
            changes_challenge: both_challenges.is_some_and(|(now, before)| now != before),
            has_version_without_parameters: earlier_versions.any(|version| {
                version.is_moved_aside && version.spec.grid.users().next().is_none()
            }),
            chooses_grid: self.command_chooses_grid,
        };
        defaults
            .complete(command, continuation)
            .with_context(|| CannotResume(self.folder.join(CSV_FILE)))
    }
}
